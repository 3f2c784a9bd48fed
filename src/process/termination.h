/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends SIGTERM to a job from the top of its process tree down, so that a
 * program can stop its own children in its own order, as Terraform does with
 * its providers. The command gets the signal first. After the command has
 * exited, each other process gets the signal as soon as its parent has exited.
 * After half of the grace period, all remaining processes get it.
 *
 * Each process gets SIGTERM once. If a process starts children after it has got
 * SIGTERM, those children are assumed to do cleanup work, and are not
 * signalled. Sending SIGKILL is up to the caller.
 */
#ifndef HF_PROCESS_TERMINATION_H
#define HF_PROCESS_TERMINATION_H

#include "base/time.h"
#include "process/tree.h"

/* The state of a termination. An all-zero struct means that none is in
 * progress. */
struct termination {
    struct pids pending;    /* processes that have not got the signal yet */
    struct hf_time rest_at; /* when all pending processes get the signal */
    struct hf_time tick_at; /* when termination_tick is due */
    pid_t signalled_group;  /* see termination_begin */
};

/*
 * Begins a termination, and abandons any earlier one. `grace` is the time from
 * `now` that the job has to exit. Processes that we are not permitted to signal
 * are added to `refused`.
 *
 * `signalled_group` is a process group that was already asked to end, or 0. Its
 * members may be cleaning up, which another signal could interrupt. So, except
 * for the command, they get SIGTERM only after half of the grace period.
 */
void termination_begin(struct termination *termination, struct tree *tree,
                       pid_t signalled_group, struct hf_duration grace,
                       struct hf_time now, struct pids *refused);
/* Signals the processes that are next in order. It does no harm to call this
 * more often than termination_wake_at asks for. */
void termination_tick(struct termination *termination, struct tree *tree,
                      struct hf_time now, struct pids *refused);
/* Returns when termination_tick is due, or HF_TIME_NEVER if all processes have
 * got the signal. */
struct hf_time termination_wake_at(const struct termination *termination);
/* Frees the memory. No more signals are sent. */
void termination_clear(struct termination *termination);

#endif
