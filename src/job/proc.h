/* SPDX-License-Identifier: Apache-2.0 */
/* What lockrun needs to know from /proc beyond base/proc.h. */
#ifndef HF_JOB_PROC_H
#define HF_JOB_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "job/pids.h"

/* Whether this signal is pending for the process; false if that is unknown. */
bool proc_is_pending(pid_t pid, int number);
/*
 * Whether the process is as good as stopped, though the kernel has not reported
 * it. Either it will stop as soon as it can handle signals, or it is in
 * vfork(2) and its child was stopped before execve(). False if that is unknown.
 */
bool proc_is_to_stop(pid_t pid);
/* The kernel function in which it waits; "" if unknown. */
void proc_wait_channel(pid_t pid, char to[64]);
/* Adds the children of all threads of a process. False: unreadable. */
bool proc_children(pid_t pid, struct pids *to);
/* Adds all descendants of the processes in `tree`, by scanning /proc: the slow
 * way, for kernels whose /proc does not list children. */
void proc_scan(struct pids *tree);

#endif
