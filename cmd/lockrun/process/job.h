/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job, which is the command and all its descendants, until the last of them
 * has exited. This module forwards signals to the job, notices the command's
 * exit, ends the job on request, and reports processes that do not end. It
 * knows nothing of leases; its caller, supervise.c, does.
 *
 * *Leftovers* are processes of the job that are still running after the command
 * has exited.
 */
#ifndef LOCKRUN_JOB_H
#define LOCKRUN_JOB_H

#include <stdbool.h>

#include "base/err.h"
#include "base/time.h"
#include "cmd/lockrun/messages/say.h"
#include "cmd/lockrun/options/leftover.h"
#include "process/daemons.h"
#include "process/guardian.h"
#include "process/signals.h"
#include "process/spawn.h"
#include "process/termination.h"
#include "process/tree.h"

/* How far the job is from its end. The state only moves down this list, and may
 * skip entries. */
enum job_state {
    JOB_RUNNING,
    /* The command has exited, and nobody is ending the rest of the job. */
    JOB_LEFTOVERS,
    JOB_TERMINATING, /* the job is being ended with SIGTERM */
    JOB_KILLED,      /* SIGKILL was sent to all processes */
    /* Some processes survived SIGKILL, and we have stopped waiting for them. */
    JOB_GIVEN_UP,
    /* No process of the job is left, or the remaining ones were deliberately
     * left running. */
    JOB_GONE
};

struct job {
    enum job_state state;
    const struct say *say;
    struct tree tree;
    struct guardian guardian;
    struct hf_duration grace; /* between SIGTERM and SIGKILL */
    enum leftover leftover;

    pid_t pid; /* of the command itself */
    /* The command has exited; other processes of the job may still be
     * running. */
    bool has_ended;
    int status;  /* the command's exit status, 128+n after signal n */
    int died_of; /* the signal that killed the command, or 0 */

    struct termination termination;
    /* When SIGKILL follows SIGTERM; HF_TIME_NEVER if that is left to a call of
     * job_kill. */
    struct hf_time kill_at;
    struct hf_time retry_at; /* when to repeat SIGKILL */
    /* When to report processes that survived SIGKILL. */
    struct hf_time stuck_at;
    /* When to stop waiting for processes that survived SIGKILL; HF_TIME_NEVER
     * to wait forever. */
    struct hf_time give_up_at;
    /* The processes that we have already reported because we could not end
     * them. */
    struct pids reported;
    /* We have said that we are not permitted to signal some process. */
    bool has_reported_refusal;

    /* The guardian began to end the job, because lockrun did not act in
     * time. */
    bool was_ended_by_guardian;

    bool has_leftovers; /* Leftovers were still running at `leftovers_at`. */
    /* When to report the leftovers and, with --leftover=kill, to end them. */
    struct hf_time leftovers_at;
    /* When to print a postponed message about leftovers. The message is
     * postponed under cron if all leftovers have left the job's POSIX session.
     */
    struct hf_time report_at;
    struct daemons daemons;
    /* When to check again whether all leftovers are daemons. */
    struct hf_time daemons_at;
    /* The interval between those checks, which doubles each time. */
    struct hf_duration daemons_pause;
    /* The cgroup's event file while we wait for leftovers, or -1. */
    int events_fd;

    /* The command was started as the leader of a new process group. */
    bool has_own_group;
    sigset_t received; /* the signals that were passed to job_signal */
    int end_request;   /* the last SIGTERM, SIGINT or SIGQUIT of them, or 0 */
    /* The process group that has got such a request, from lockrun or from the
     * terminal; or 0. */
    pid_t signalled_group;

    bool is_stopped; /* The command was stopped by job control, as by ^Z. */
    /* The command was stopped by a SIGSTOP that did not follow a ^Z or a
     * similar signal. lockrun does not stop itself for such a stop. */
    bool has_plain_stop;
    /* If SIGSTOP stops the command before this time, we assume that the command
     * has caught a ^Z and stopped itself, and so lockrun stops too. */
    struct hf_time stop_until;
    /* When to check whether the command hangs in vfork(2) after a stop signal.
     * The kernel does not report that as a stop. */
    struct hf_time stop_check_at;
    /* The command has just been stopped by job control, so lockrun must stop
     * too. */
    bool must_stop_self;
    /* lockrun has stopped itself, and has not yet handled the SIGCONT that
     * resumes it. */
    bool has_stopped_self;
    /*
     * The value of guardian.seen, the guardian's latest report about the
     * command, at the time when lockrun stopped itself. If guardian.seen
     * differs from this later, the command's state has changed in the meantime.
     */
    uint64_t change_at_stop;
    /* When to resume the job, if it is still stopped after lockrun was
     * resumed. */
    struct hf_time resume_at;
};

/* Initialises the job and makes lockrun a subreaper. `say` is borrowed. */
void job_init(struct job *job, const struct say *say, enum leftover leftover);
/* Frees the job. If processes are left, the guardian stays behind to end
 * them. */
void job_clear(struct job *job);

/*
 * Creates a cgroup for the job and returns its path, or NULL if no cgroup can
 * be created. Call this first, then report the path to the store, and then call
 * job_start.
 */
const char *job_make_cgroup(struct job *job, const char *session);
/* Removes the cgroup; job_start then runs the job without one. */
void job_drop_cgroup(struct job *job);

/*
 * Fills in `cgroup_fd`, `marker_fd` and `has_own_group` of `spawn`, and starts
 * a guardian, which starts the command. `words_added` is the size of the LOCK_*
 * variables in bytes. It is used only in the error message about an environment
 * that is too large.
 *
 * Returns 0 on success. On failure, returns an exit status and sets `error`;
 * the command then never ran, and no process of it is left. If the kernel
 * refuses to create a process in the cgroup, starts nothing, sets
 * *needs_no_cgroup and returns 0. Then call job_drop_cgroup and try again.
 */
int job_start(struct job *job, const struct guardian_options *options,
              struct spawn *spawn, size_t words_added, bool *needs_no_cgroup,
              struct hf_error *error);

/* Handles a signal that lockrun received (other than SIGCHLD). */
void job_signal(struct job *job, const struct arrived *arrived,
                struct hf_time now);
/*
 * Whether a signal to lockrun has asked for the end of the run. SIGTERM, SIGINT
 * and SIGQUIT always count. Another signal counts only if the command has died
 * of it, because a service may handle a signal such as SIGHUP and keep running.
 * For an all-zero struct job, the result is false.
 */
bool job_was_told_to_end(const struct job *job);
/* Handles the state changes of the job's processes. Call this after SIGCHLD or
 * an event of the cgroup. */
void job_handle_changes(struct job *job, struct hf_time now);
/*
 * Begins to send SIGTERM to all processes, in the order of
 * process/termination.h. Does nothing if that has already begun. The caller
 * must call job_kill once the duration `left` has passed.
 */
void job_terminate(struct job *job, struct hf_duration left,
                   struct hf_time now);
/* Like job_terminate, but job_tick kills the job by itself when the grace
 * period is over. */
void job_end(struct job *job, struct hf_time now);
/* Sends SIGKILL to all processes. If some are still there at `give_up_at`,
 * job_tick moves to JOB_GIVEN_UP. */
void job_kill(struct job *job, struct hf_time give_up_at, struct hf_time now);

/* Returns when job_tick is due, or HF_TIME_NEVER. */
struct hf_time job_wake_at(const struct job *job);
/* While we wait for leftovers, returns a descriptor to poll; otherwise returns
 * -1. The descriptor reports POLLHUP when the leftovers may all have become
 * daemons (process/daemons.h); call job_tick then. For an all-zero struct job,
 * the result is -1. */
int job_hangup_fd(const struct job *job);
/* Does the work whose time has come, such as repeating
 * SIGKILL and reporting leftovers. */
void job_tick(struct job *job, struct hf_time now);

/* Whether job control has just stopped the command, so that lockrun must stop
 * too. Returns true only once for each stop. */
bool job_wants_stop(struct job *job, struct hf_time now);
/* Stops lockrun until it gets SIGCONT. */
void job_stop_self(struct job *job);

#endif
