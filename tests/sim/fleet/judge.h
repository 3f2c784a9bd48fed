/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The checks. They judge what users see, and never look at a record of the
 * store:
 *
 *   overlap   two jobs of one line are at work at once
 *   unlocked  a job runs without a lock, although somebody can decide
 *   stopped   a job loses its lock, although its host has a healthy path
 *   renewed   a renewal succeeds, although a job of a later epoch has started
 *   advanced  an advance without --now ends while an earlier job is at work
 *   min-hold  a job starts before the minimum hold of the one before has ended
 *   duplicate a job starts in the duplicate window of another host
 *   refused   a job gets an error, although its host has a healthy path
 *   busy      a key is said to be taken, although nobody can have it
 *   wait      a wait goes on, although nobody can have the key
 *   fence     a fenced counter loses an increment, or refuses the newest holder
 *
 * auditor.h has the checks of the history.
 *
 * Clients report what they do, and faults and operators what they have caused.
 */
#ifndef TESTS_SIM_FLEET_JUDGE_H
#define TESTS_SIM_FLEET_JUDGE_H

#include <sys/queue.h>

#include "tests/sim/fleet/fleet.h"

/* One attempt of one host to run a line. */
struct run {
    TAILQ_ENTRY(run) entry;
    struct line *line;
    struct host *host;
    struct task *task;
    char name[48]; /* for the story */
    struct hf_sim_random random;
    int64_t wait; /* 0: it tries once */
    bool is_shared;
    bool is_curl;
    bool has_sigterm;
    char key[HF_KEY_SIZE]; /* that it has asked for */

    /* The client sets these two while it has the key. */
    uint64_t token;
    int64_t deadline;
    struct hf_result result; /* that it is going to report */
    size_t deed;             /* the auditor's own */

    /* The judge's own. */
    enum { RUN_ASKING, RUN_WORKING, RUN_FINISHING } stage;
    int64_t asked_at;
    int64_t waited_in_vain; /* since the last disturbance */
    bool is_unlocked;
    int64_t counter_read;
};

struct line {
    const struct line_plan *plan;
    char key[32]; /* in CLASS_NAMED: the path of its command */
    TAILQ_HEAD(, run) runs;

    /*
     * What operators have done to it. Each is NEVER while the action is going
     * on or its outcome is unknown, and then the time at which it has ended.
     */
    int64_t frozen_until;
    int64_t may_stop_until;    /* runs that have begun by then may be stopped */
    int64_t may_overlap_until; /* and these may overlap, for one more TTL */

    /* The judge's own. */
    int64_t held_at;         /* the last time that a client was using the key */
    int64_t abandoned_until; /* a lease that nobody renews may have the key */
    bool has_strays; /* a client has gone without knowing what became of a
                        request */
    int64_t waiter_died_at;
    int64_t granted_at; /* when an arbiter has last sent the key to a client */
    int grants_under_way;        /* of those that were sent about then */
    int64_t kept_until;          /* by the minimum hold */
    int64_t kept_since;          /* when the run that has set it began */
    const struct host *kept_for; /* that has the duplicate window */
    uint32_t epoch;              /* the latest in which a job has started */
    int64_t epoch_since;
    uint64_t mark;   /* of the fence */
    int64_t counter; /* behind the fence */
};

extern struct line lines[LINES_MAX]; /* as many as the plan has */

void judge_begin(void);

/* Something has happened that may restart the timers of leases, or may leave a
 * client's request behind: any change of a fault, but for the next two. */
void judge_disturbance(void);
/* An arbiter stops cleanly, which may leave requests behind, but prolongs no
 * lease. */
void judge_clean_stop(void);
/* A copy of a request for this key arrives, and nobody waits for its answer.
 * `may_take_key`: the arbiters cannot know that. */
void judge_stray_request(struct line *line, bool may_take_key);
/* An arbiter answers a request for this path with a grant. */
void judge_grant_sent(const char *path);
/* An advance that was to wait for all holders has begun this epoch. */
void judge_advanced(const struct cluster *cluster, uint32_t epoch);
/* The process of this run is about to be killed. */
void judge_killed(struct run *run);

/* The client has begun to ask; */
void judge_asks(struct run *run);
/* and has exactly one of these four outcomes, unless it gives up by itself. */
void judge_busy(const struct run *run);
void judge_refused(const struct run *run, const struct hf_error *error);
void judge_not_started(struct run *run); /* although it has got the key */
void judge_starts(struct run *run);
/* The job starts or goes on without a lock. */
void judge_unlocked(struct run *run, const struct hf_error *why);
/* The job writes its result. It may have been paused for any time before. */
void judge_writes(struct run *run);
/* A renewal that was sent at this time has succeeded. */
void judge_renewed(const struct run *run, int64_t sent_at);
/* The job is told to stop. */
void judge_stopped(const struct run *run, const struct hf_error *why);
void judge_job_ends(struct run *run);
/* The client exits. `is_clean`: it knows that it has left nothing in the store.
 */
void judge_exits(struct run *run, bool is_clean);

#endif
