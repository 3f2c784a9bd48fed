/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the pending signals, wait channels, threads and children of processes
 * from /proc. Only lockrun needs these facts; base/proc.h reads the more
 * general ones.
 */
#ifndef HF_PROCESS_PROC_H
#define HF_PROCESS_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "process/pids.h"

/*
 * Whether the process is effectively stopped, although the kernel has not
 * reported a stop. That is so if it has a stop signal pending, or if it waits
 * in vfork(2) for a child that was stopped before execve(). Returns false if
 * /proc cannot tell.
 */
bool proc_is_stopping(pid_t pid);
/*
 * Whether the process runs no more of its program's code, because each of its
 * threads has exited, is exiting, or has a SIGKILL pending. Returns true if
 * there is no such process. For a process that /proc hides, returns true only
 * once that process has exited.
 */
bool proc_is_ending(pid_t pid);
/*
 * Whether the process exists although /proc does not show it. If /proc is
 * mounted with the option hidepid, it hides the processes of other users, and
 * also our user's processes that are not dumpable, such as ssh-agent.
 */
bool proc_is_hidden(pid_t pid);
/* Whether all threads of the process have exited, and nobody has reaped it.
 * This also works for a process that /proc hides. */
bool proc_is_zombie(pid_t pid);
/* Adds the ids of the threads of a process to `to`. Adds nothing if the process
 * has exited or /proc hides it. */
void proc_threads(pid_t pid, struct pids *to);
/* Puts the name of the kernel function in which the process sleeps into `to`,
 * or "" if that is unknown. */
void proc_wait_channel(pid_t pid, char to[64]);
/* Adds the children of all threads of a process to `to`. Returns false if /proc
 * does not provide the lists of children. */
bool proc_children(pid_t pid, struct pids *to);
/*
 * Adds the children of the processes in `tree`, by reading the parent of every
 * process in /proc once. Some further descendants may be added too. This is
 * slower than proc_children, but also finds the children of a hidden process,
 * and cannot miss a process that moves from one parent in `tree` to another.
 */
void proc_scan_once(struct pids *tree);
/*
 * Adds all descendants of the processes in `tree`, by reading the parent of
 * every process in /proc. This is the slow fallback for kernels whose /proc
 * does not list children.
 */
void proc_scan(struct pids *tree);

#endif
