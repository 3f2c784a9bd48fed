/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The job: the command and all its descendants, until the last one has exited.
 * Forwards signals, reports the command's exit, ends the job on request, and
 * reports processes that do not end. Knows nothing of leases; supervise.c,
 * which calls it, does.
 */
#ifndef LOCKRUN_JOB_H
#define LOCKRUN_JOB_H

#include <stdbool.h>

#include "base/err.h"
#include "base/time.h"
#include "cmd/lockrun/leftover.h"
#include "cmd/lockrun/say.h"
#include "job/daemons.h"
#include "job/guardian.h"
#include "job/signal_sentinel.h"
#include "job/signals.h"
#include "job/spawn.h"
#include "job/termination.h"
#include "job/tree.h"

/* A signal that was perhaps sent to every process of the job. */
enum { HELD_KINDS = 7 };
struct held {
    struct arrived arrived;
    struct hf_time at; /* when to forward it; NEVER: there is none */
};

struct job {
    const struct say *say;
    struct tree tree;
    struct guardian guardian;
    struct hf_sys *sys;
    struct hf_span grace; /* between SIGTERM and SIGKILL */
    enum leftover leftover;

    pid_t pid;      /* of the command itself */
    bool has_ended; /* the command has exited; others may be running */
    int status;     /* then: its exit status, 128+n for signal n */
    int died_of;    /* that signal; 0: it exited by itself */
    bool is_gone;   /* no process is left, or they were left running */
    bool given_up;  /* some processes cannot be killed, and the time is up */

    struct termination termination;
    bool is_asked;             /* the job is being ended with SIGTERM */
    bool is_killed;            /* SIGKILL was sent to all */
    struct hf_time kill_at;    /* after SIGTERM; NEVER: only by job_kill */
    struct hf_time retry_at;   /* after SIGKILL: look again */
    struct hf_time stuck_at;   /* after SIGKILL: report survivors */
    struct hf_time give_up_at; /* after SIGKILL; NEVER: wait forever */
    struct pids told;          /* processes already reported as not ending */

    bool was_guarded; /* the guardian began to end the job */

    bool has_leftovers; /* after the command's exit: others are running */
    struct hf_time leftovers_at; /* then: when to record or end them */
    struct hf_time report_at;    /* then: when to tell people about them */
    bool ends_leftovers; /* then: they get the signal that ended the command */
    struct daemons daemons;
    struct hf_time daemons_at;    /* then: when to check for daemons */
    struct hf_span daemons_pause; /* between those checks; it grows */
    int events_fd;                /* then: of the cgroup; -1: none */
    struct held held[HELD_KINDS];
    struct sentinel sentinel;
    struct hf_time sentinel_at; /* when to start it */
    int passed_on;              /* the last signal forwarded to the command */
    bool was_told_to_end;       /* SIGTERM or SIGINT was forwarded */
    bool told_group; /* the last signal went to our whole process group */

    bool is_stopped;             /* the command, by job control */
    bool stopped_itself;         /* or by SIGSTOP, its own or somebody's */
    struct hf_time stop_until;   /* SIGSTOP counts as ^Z until then */
    struct hf_time stop_look_at; /* when to check for an unreported stop */
    bool stops_us;               /* lockrun must stop with it */
    bool stood_still;            /* and did so */
    uint64_t stood_at;      /* the guardian's change that made lockrun stop */
    struct hf_time wake_at; /* resume what is still stopped */
};

void job_init(struct job *job, const struct say *say, enum leftover leftover);
void job_clear(struct job *job);

/*
 * Creates a cgroup for the job; returns its path, or NULL if that is not
 * possible. Call this, and report the path to the store, before job_start.
 */
const char *job_make_cgroup(struct job *job, const char *session);
/* Removes the cgroup; job_start then runs the job without one. */
void job_drop_cgroup(struct job *job);

/*
 * Starts the command; fills in `spawn->cgroup_fd` and `spawn->marker_fd`.
 * Returns 0, or an exit status with a message in `error`: then the command
 * never ran and no process of it is left. If *needs_no_cgroup is set, the
 * kernel does not allow a process to be created in the cgroup, and nothing was
 * started: call job_drop_cgroup and try again.
 */
int job_start(struct job *job, const struct guardian_orders *orders,
              struct spawn *spawn, size_t words_added, bool *needs_no_cgroup,
              struct hf_error *error);

/* Handles a signal that lockrun received (other than SIGCHLD). */
void job_signal(struct job *job, const struct arrived *arrived,
                struct hf_time now);
/* Call this after SIGCHLD or a cgroup event: handles state changes. */
void job_look(struct job *job, struct hf_time now);
/* Begins to send SIGTERM to all processes, in the order of job/termination.h,
 * unless that has begun. The caller will call job_kill when `left` is over. */
void job_terminate(struct job *job, struct hf_span left, struct hf_time now);
/* The same, and the job is killed when its grace period is over. */
void job_end(struct job *job, struct hf_time now);
/* Sends SIGKILL to all processes; at `give_up_at` sets `given_up` if some are
 * still there. */
void job_kill(struct job *job, struct hf_time give_up_at, struct hf_time now);

struct hf_time job_wake_at(const struct job *job);
/* A descriptor whose POLLHUP makes job_tick due, or -1; also -1 for an all-zero
 * struct. */
int job_hangup_fd(const struct job *job);
/* Does what is due. */
void job_tick(struct job *job, struct hf_time now);

/* Whether job control has just stopped the command, so that lockrun must stop,
 * too. True only once per stop. */
bool job_wants_stop(struct job *job, struct hf_time now);
/* Stops lockrun until it gets SIGCONT. */
void job_stand_still(struct job *job);

/* ---- job_messages.c, for job.c: decides nothing and sends no signals ---- */

/* Reports each process that could not be signalled, once. Empties the list. */
void job_tell_refused(struct job *job, struct pids *refused);
/* Reports each process that is still there after SIGKILL, once. */
void job_tell_stuck(struct job *job);
/* Reports processes that are still running after the command has exited: to
 * people, and as the --json event. The latter sets `has_leftovers`. */
void job_tell_leftovers(struct job *job);
void job_event_leftovers(struct job *job);
/* The --json event for the command's exit. */
void job_event_ended(const struct job *job);

#endif
