/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The page of memory that lockrun shares with its guardian. Each member is
 * written by only one of the two processes, as noted below. After the guardian
 * has written a report, it wakes lockrun with SIGCHLD. Only guardian.c and
 * guardian_watch.c include this header.
 */
#ifndef HF_PROCESS_GUARDIAN_PAGE_H
#define HF_PROCESS_GUARDIAN_PAGE_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#include "process/guardian.h"

enum guardian_stage {
    GUARDIAN_STARTING,
    /* No job was started; spawn_errnum or exec_errnum says why. */
    GUARDIAN_FAILED,
    GUARDIAN_STARTED
};

/* The most severe action that the guardian has taken on its own. */
enum guardian_action {
    GUARDIAN_DID_NOTHING,
    GUARDIAN_TERMINATED, /* sent SIGTERM to the job */
    GUARDIAN_KILLED
};

struct guardian_page {
    /* The guardian writes the following members. The first three are valid once
     * `stage` is no longer GUARDIAN_STARTING. */
    int spawn_errnum;
    int exec_errnum;
    pid_t job;
    _Atomic int stage;  /* enum guardian_stage */
    _Atomic int action; /* enum guardian_action */
    /* The command was killed before its execve() had completed. The guardian
     * sets this before it changes `stage`. */
    _Atomic bool was_late;
    /*
     * The command's latest state change, packed into one word: a counter from
     * bit 24 upward, then 8 bits for `what` of struct tree_change, one bit for
     * `by_signal` and 15 bits for `status`. The guardian stores an exit here
     * before it reaps the command. So the command's pid cannot have been reused
     * as long as this word shows no exit.
     */
    _Atomic uint64_t change;
    /*
     * The guardian has finished watching. Either no process of the job is left,
     * or the command has exited and the other processes were left running. In
     * the second case has_left_running is set first.
     */
    _Atomic bool is_gone;
    _Atomic bool has_left_running;

    /* lockrun writes the following members. The times are those of struct
     * guardian_limits, in nanoseconds of the steady clock of struct hf_sys. */
    _Atomic int64_t term_at;
    _Atomic int64_t kill_at;
    _Atomic int64_t expires_at;
    /* lockrun has sent SIGTERM or SIGKILL to the job. */
    _Atomic bool lockrun_is_ending_job;
    /* Only daemons are left, so the guardian may exit without ending them. */
    _Atomic bool may_leave_running;
};

#endif
