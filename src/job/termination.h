/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends SIGTERM to a job from the top down, so that a program can stop its own
 * children in order, as Terraform does with its providers. The command gets the
 * signal first. When it has exited, each other process gets it as soon as its
 * parent has exited too. After half of the grace period, all the rest get it.
 *
 * Each process gets it once. What a process starts after its SIGTERM is its
 * cleanup, and gets none. SIGKILL is left to the caller.
 */
#ifndef HF_JOB_TERMINATION_H
#define HF_JOB_TERMINATION_H

#include "base/time.h"
#include "job/tree.h"

/* An all-zero struct has nothing to do. */
struct termination {
    struct pids pending;    /* processes that have not got the signal yet */
    struct hf_time rest_at; /* when all of those get it */
    struct hf_time tick_at;
};

/*
 * Begins, or begins anew. `grace` is the time that the job has from `now` on.
 * Processes that we are not permitted to signal are added to `refused`.
 */
void termination_begin(struct termination *termination, struct tree *tree,
                       struct hf_span grace, struct hf_time now,
                       struct pids *refused);
/* Signals the processes whose turn has come. It may be called at any time. */
void termination_tick(struct termination *termination, struct tree *tree,
                      struct hf_time now, struct pids *refused);
/* When termination_tick is due; NEVER if all processes have got the signal. */
struct hf_time termination_wake_at(const struct termination *termination);
/* Frees the memory. No more signals are sent. */
void termination_clear(struct termination *termination);

#endif
