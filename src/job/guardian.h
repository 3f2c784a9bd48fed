/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The guardian: a small process between lockrun and the job. It ends the job
 * when lockrun cannot, because lockrun was killed or stopped or is stuck. It is
 * the command's parent and reports its state changes. This is lockrun's side
 * (guardian.c), used by job.c only. The guardian's own code is
 * guardian_watch.c; the rules are in docs/internals/process-tree.md.
 */
#ifndef HF_JOB_GUARDIAN_H
#define HF_JOB_GUARDIAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/sys.h"
#include "job/spawn.h"
#include "job/tree.h"

struct guardian_page;

/* The deadlines that the guardian enforces unless lockrun moves them. */
struct guardian_limits {
    struct hf_time term_at;
    struct hf_time kill_at;
    struct hf_time over_at; /* the lease expires: others can get the key */
};

struct guardian_orders {
    struct hf_sys *sys;
    int state_fd; /* the session file; -1: none */
    struct hf_span grace;
    struct guardian_limits limits; /* initial ones */
    bool leaves; /* LEFTOVER_LEAVE: do not end processes that outlive the
                    command */
};

struct guardian {
    struct guardian_page *page; /* NULL: not started yet */
    pid_t pid;                  /* 0: none, or it has exited */
    uint64_t seen;              /* the last change that was reported */
    struct hf_time stopped_at;
    bool was_late; /* the command was killed during its start */
};

/*
 * Forks the guardian, which starts the command in the cgroup of `tree` and from
 * then on watches the tree. Waits until the command runs. Returns 0, or the
 * errno of creating a process, or ETIME: `kill_at` has passed and nothing was
 * started.
 *
 * After 0, *job is the command's pid and *exec_errnum is 0. If execve() failed,
 * *exec_errnum says why, and the guardian has exited. If both are 0, the
 * guardian was killed during the start, and processes of the job may exist.
 */
int guardian_start(struct guardian *guardian,
                   const struct guardian_orders *orders,
                   const struct spawn *spawn, struct tree *tree, pid_t *job,
                   int *exec_errnum);
/* If the guardian has seen the last process of the job exit, waits for it.
 * Otherwise it stays, and ends the rest of the job when lockrun has exited. */
void guardian_clear(struct guardian *guardian);

/* The command's next state change. False: no new one. */
bool guardian_next_change(struct guardian *guardian,
                          struct tree_change *change);
/*
 * Whether the guardian is responsible for reporting on the job. False if it
 * exited without reporting the job's end: then all its processes have become
 * lockrun's children.
 */
bool guardian_is_there(const struct guardian *guardian);
/* It has seen the last process of the job exit. */
bool guardian_saw_all_gone(const struct guardian *guardian);
/* It has left the command's remaining processes running, as ordered. */
bool guardian_has_let_go(const struct guardian *guardian);
/* It sent SIGTERM to the job, or killed it, because lockrun did not respond. */
bool guardian_has_asked(const struct guardian *guardian);
bool guardian_has_killed(const struct guardian *guardian);

/*
 * Whether `sender` has also sent signal `number` to the guardian since `since`.
 * The guardian is outside of the job's process group and session, so this means
 * that the sender signalled every process.
 */
bool guardian_got(const struct guardian *guardian, int number, pid_t sender,
                  struct hf_time since);

/* Call this when waitid() reports a state change of the guardian itself. */
void guardian_changed(struct guardian *guardian,
                      const struct tree_change *change, struct hf_time now);
/* If the guardian is stopped: when to resume it, and resuming it. */
struct hf_time guardian_wake_at(const struct guardian *guardian);
void guardian_tick(struct guardian *guardian, struct hf_time now);

/* The deadlines that it enforces if it does not hear from lockrun again. */
void guardian_set_limits(struct guardian *guardian,
                         const struct guardian_limits *limits);
/* lockrun has sent SIGTERM or SIGKILL to the job. */
void guardian_note_asked(struct guardian *guardian);
/* The command has exited: have the guardian leave the other processes running,
 * unless the job is being ended. guardian_has_let_go tells when it has. */
void guardian_let_go(struct guardian *guardian);

#endif
