/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The guardian is a small process between lockrun and the job. It ends the job
 * when lockrun cannot, because lockrun was killed, is stopped or is stuck. The
 * guardian is the command's parent, and reports the command's state changes to
 * lockrun.
 *
 * This header is lockrun's interface to the guardian, and is used by
 * cmd/lockrun/process/job.c. The guardian process itself is in
 * guardian_watch.c. docs/internals/process-tree.md explains the rules.
 */
#ifndef HF_PROCESS_GUARDIAN_H
#define HF_PROCESS_GUARDIAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/sys.h"
#include "process/spawn.h"
#include "process/tree.h"

struct guardian_page;

/* The deadlines that the guardian enforces unless lockrun moves them. */
struct guardian_limits {
    struct hf_time term_at; /* when the job is due for SIGTERM */
    struct hf_time kill_at; /* when the job is due for SIGKILL */
    /* When the lease expires, so that others can get the key. */
    struct hf_time expires_at;
};

struct guardian_options {
    struct hf_sys *sys;
    /* The session file, in which a local store records whether the job is
     * running; -1 if there is no such file. */
    int state_fd;
    /* The time between SIGTERM and SIGKILL if lockrun dies. */
    struct hf_duration grace;
    /* The deadlines that apply until guardian_set_limits is called. */
    struct guardian_limits limits;
    /* Whether to leave the job's other processes running when the command exits
     * (--leftover=leave). */
    bool leaves_running;
};

struct guardian {
    struct guardian_page *page; /* NULL until the guardian is started */
    pid_t pid; /* 0 before the start and after the guardian has exited */
    /* The command's state change that guardian_next_change reported last,
     * encoded as in page->change. */
    uint64_t seen;
    /* When the guardian was stopped by a signal; HF_TIME_NEVER while it
     * runs. */
    struct hf_time stopped_at;
    /* The command was killed before its execve() had completed. */
    bool was_late;
};

/*
 * Forks the guardian, which starts the command in the cgroup of `tree` and then
 * watches the job. Blocks until the command is running or has failed to start.
 * Returns 0, or the errno of the failure to create a process, or ETIME if
 * `kill_at` had already passed and nothing was started.
 *
 * A result of 0 covers three cases. Normally *job is the command's pid and
 * *exec_errnum is 0. If execve() failed, *exec_errnum says why, and the
 * guardian has exited. If *job and *exec_errnum are both 0, the guardian was
 * killed during the start, and processes of the job may exist.
 */
int guardian_start(struct guardian *guardian,
                   const struct guardian_options *options,
                   const struct spawn *spawn, struct tree *tree, pid_t *job,
                   int *exec_errnum);
/*
 * Unmaps the page that lockrun shares with the guardian. If the guardian has
 * finished watching (see guardian_saw_all_gone), first waits for the guardian
 * to exit. Otherwise the guardian keeps running, and ends the rest of the job
 * when lockrun has exited.
 */
void guardian_clear(struct guardian *guardian);

/* Puts the command's latest state change into *change. Returns false if there
 * has been no change since the last call. */
bool guardian_next_change(struct guardian *guardian,
                          struct tree_change *change);
/*
 * Whether lockrun can rely on the guardian to report the end of the job.
 * Returns false if the guardian exited without that report; the job's processes
 * have then become lockrun's own children.
 */
bool guardian_is_in_charge(const struct guardian *guardian);
/* Whether the guardian has finished watching, because the last process of the
 * job has exited or the remaining ones were left running. */
bool guardian_saw_all_gone(const struct guardian *guardian);
/* Whether the guardian has left the job's remaining processes running, because
 * of `leaves_running` or guardian_leave_running. */
bool guardian_has_left_running(const struct guardian *guardian);
/* Whether the guardian has sent SIGTERM or SIGKILL to the job, because lockrun
 * did not act in time. */
bool guardian_has_intervened(const struct guardian *guardian);
/* Whether the guardian has sent SIGKILL to the job because lockrun did not act
 * in time. */
bool guardian_has_killed(const struct guardian *guardian);

/* Call this when waitid() reports a state change of the guardian itself. */
void guardian_changed(struct guardian *guardian,
                      const struct tree_change *change, struct hf_time now);
/* Returns when guardian_tick is due, or HF_TIME_NEVER if the guardian is not
 * stopped. */
struct hf_time guardian_wake_at(const struct guardian *guardian);
/* Resumes the guardian if it has been stopped for a second. */
void guardian_tick(struct guardian *guardian, struct hf_time now);

/* Sets the deadlines that the guardian enforces unless lockrun sets later ones
 * in time. */
void guardian_set_limits(struct guardian *guardian,
                         const struct guardian_limits *limits);
/* Tells the guardian that lockrun is ending the job. The guardian then sends no
 * SIGTERM of its own while lockrun lives. */
void guardian_note_termination(struct guardian *guardian);
/*
 * Asks the guardian to exit and leave the job's remaining processes running.
 * Call this after the command has exited. The guardian ignores the request if
 * the job is being ended; guardian_has_left_running tells whether it has
 * complied.
 */
void guardian_leave_running(struct guardian *guardian);

#endif
