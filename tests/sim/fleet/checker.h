/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The checker tests the guarantees of locks while the fleet runs. It checks
 * only what users can observe, and never reads a record of the store. The
 * simulated clients report to it what they do, and the faults and operators
 * report what they have caused. A violation ends the simulation through
 * verdict_fail.
 *
 * A "line" is one command line that several hosts run under the same key
 * (plan.h). A host has a "healthy path" if it can reach an arbiter that can
 * reach a quorum of etcd (paths.h). An operator's advance of the epoch ends all
 * holds, and waits for their jobs to stop unless it has the option --now.
 *
 * The names of the checks, and when each fails:
 *   twice, skipped: see once.h.
 *   overlap: two jobs of one line run at the same time, unless in different
 * slots. slots: more jobs run than there are slots.
 * impatient: lockrun fails because of an outage, although -w
 * has time left. unlocked: a job runs without a lock, although its host has a
 * healthy path. stopped: a job loses its lock, although its host has a healthy
 * path. renewed: a renewal succeeds after a later epoch has begun. advanced: an
 * epoch advance without --now finishes while a job of an earlier epoch is
 * running. removed: an apply removes the class of a running job. refused: a
 * client gets an error, although its host has a healthy path. busy: a key is
 * reported as taken, although nobody can be holding it. wait: a client keeps
 * waiting, although nobody can be holding the key. fence: a fenced counter
 * loses an increment, or refuses the newest holder.
 *
 * Three more checks keep lockrun from excusing itself:
 *   closed: a job runs without a lock, although its line's plan forbids that.
 *   deadline: a job goes on after the deadline that lockrun has named.
 *   lease: a run loses its place in the queue, gets its key too late to start,
 *     or cannot release it, although its host has a healthy path.
 *
 * auditor.h lists the checks of the recorded history, and promise.h and
 * invariant.h those of the data in etcd.
 */
#ifndef TESTS_SIM_FLEET_CHECKER_H
#define TESTS_SIM_FLEET_CHECKER_H

#include <sys/queue.h>

#include "tests/sim/fleet/fleet.h"

/* One attempt of one host to run a command line under its lock. */
struct run {
    TAILQ_ENTRY(run) entry;
    struct line *line;
    struct host *host;
    struct task *task;
    char name[48]; /* Identifies the run in log messages. */
    struct hf_sim_random random;
    /* How long the client waits for the key. With 0 it tries only once. */
    int64_t wait;
    int64_t jitter; /* the longest delay before it asks */
    bool is_shared;
    bool is_curl;
    bool has_sigterm;
    char key[HF_KEY_SIZE]; /* The key that the client has requested. */

    /* The client sets `token` and `deadline` while it holds the key. */
    uint64_t token;
    int64_t deadline;
    /* The result of the job, which the client is going to report. */
    struct hf_result result;
    /* Private to the auditor: 1 + the index of this run's record, or 0. */
    size_t job_record;
    /* These two are set by once_begin. */
    struct hf_job_run job_run;
    size_t attempt;

    /* The remaining members are maintained by the checker. */
    enum { RUN_ASKING, RUN_WORKING, RUN_FINISHING } stage;
    int64_t asked_at;
    /* How long the client has waited while the key was certainly free. */
    int64_t waited_while_free;
    bool is_unlocked;
    int64_t counter_read;
};

/* What the checker knows about one line and its key. */
struct line {
    const struct line_plan *plan;
    /*
     * The key of the line. If the line's class is CLASS_NAMED, its key is made
     * from a template, and this member is the text that replaces {command path}
     * in that template.
     */
    char key[32];
    TAILQ_HEAD(, run) runs;

    /*
     * Operators can freeze the line's key, stop its jobs, or cause its jobs to
     * overlap. The next three members hold the time until which each kind of
     * action may have an effect. A member is NEVER if that time is not known,
     * for example because the outcome of the action is unknown.
     */
    int64_t frozen_until;
    /* Runs that began before this time may be stopped. */
    int64_t may_stop_until;
    /*
     * A run that began before this time may overlap with other runs, until one
     * TTL after this time.
     */
    int64_t may_overlap_until;

    /* The remaining members are maintained by the checker. */
    int64_t held_at; /* The last time at which a client was using the key. */
    /* Until this time, a lease that nobody renews may still hold the key. */
    int64_t abandoned_until;
    /* A request may be in flight whose answer no client is waiting for. */
    bool has_stray_requests;
    int64_t waiter_died_at;
    /* When an arbiter last sent a grant of the key to a client. */
    int64_t granted_at;
    /* How many recent grants have not yet reached their clients. */
    int grants_under_way;
    /* The latest epoch seen so far, in an epoch advance or in a job's token. */
    uint32_t epoch;
    int64_t epoch_since;
    uint64_t mark; /* The highest token that the simulated fence has seen. */
    /* The resource that the fence protects. Each job increments it. */
    int64_t counter;
};

/* The first fleet.plan.line_count elements are in use. */
extern struct line lines[LINES_MAX];

/*
 * Initialize `lines` from the scenario in fleet.plan, and start the periodic
 * checks.
 */
void checker_begin(void);
/* Return whether the line's key may have had a hold at or after `since`. */
bool checker_may_be_taken_since(const struct line *line, int64_t since);

/*
 * Report an event after which a key that was in use may stay taken for longer
 * than usual. Such an event either restarts the timers of leases, or leaves a
 * request in flight for which no client waits. Call this at the start and the
 * end of each fault, except for those that are reported with checker_clean_stop
 * or checker_stray_request.
 */
void checker_disturbance(void);
/*
 * Report that an arbiter shuts down cleanly. This may leave requests in flight
 * without their clients, but it prolongs no lease.
 */
void checker_clean_stop(void);
/*
 * Report that a duplicate of a request for the key of `line` arrives, and that
 * no client waits for its answer. `may_take_key` is true if the arbiters cannot
 * recognize the duplicate, and so may grant it the key.
 */
void checker_stray_request(struct line *line, bool may_take_key);
/* Report that an arbiter answers a request for the URL `path` with a grant. */
void checker_grant_sent(const char *path);
/*
 * Report that the epoch of `cluster` was advanced to `epoch`. `has_waited` is
 * true for an advance without --now, which must not finish while a job of an
 * earlier epoch is running.
 */
void checker_advanced(const struct cluster *cluster, uint32_t epoch,
                      bool has_waited);
/* An apply has removed this class, so none of its jobs may have a lock. */
void checker_class_removed(enum class_kind class);
/* Report that the client of `run` is about to be killed. */
void checker_killed(struct run *run);

/*
 * Report that the client begins to request its key. Unless it gives up or is
 * killed, it then reports the outcome with one of the next four functions.
 */
void checker_key_requested(struct run *run);
/* The arbiter has answered that the key is taken. */
void checker_key_busy(const struct run *run);
/* The request for the key has failed with `error`. */
void checker_refused(const struct run *run, const struct hf_error *error);
/* The client has got the key, but could not start its job. */
void checker_job_not_started(struct run *run);
/* The job starts. */
void checker_job_starts(struct run *run);
/* Report that lockrun ends a run because of `error`. */
void checker_gives_up(const struct run *run, const struct hf_error *error);
/* Report that the job starts or continues without a lock, because of `why`. */
void checker_job_unlocked(struct run *run, const struct hf_error *why);
/*
 * Report that the job writes to the fenced counter. Its host may have been
 * suspended for any length of time before the write.
 */
void checker_job_writes(struct run *run);
/* Report that lockrun has seen the present time, and lets its job go on. */
void checker_job_goes_on(const struct run *run);
/* Report that the client could not keep or end its lease, as `what` says. */
void checker_lease_failed(const struct run *run, const char *what);
/* Report the success of a renewal that was sent at the time `sent_at`. */
void checker_renewed(const struct run *run, int64_t sent_at);
/* Report that the client tells its job to stop, because of `why`. */
void checker_job_stopped(const struct run *run, const struct hf_error *why);
/* Report that the job has ended, or that the client no longer wants the key. */
void checker_job_ends(struct run *run);
/*
 * Report that the client exits. `is_clean` means that the client knows that it
 * has left nothing behind in the store.
 */
void checker_client_exits(struct run *run, bool is_clean);

#endif
