/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The decisions of lockrun, as a finite state machine without I/O. Events go
 * in through the functions below, and actions (action.h) come out of fsm_next.
 * The *shell* is the code that performs the actions. Like a session, the
 * machine reaches the store only through a transport that it is given. It is
 * not thread-safe. docs/internals/lockrun.md has a picture of the phases.
 */
#ifndef LOCKRUN_FSM_H
#define LOCKRUN_FSM_H

#include <stdbool.h>
#include <stdint.h>

#include "api/schedule.h"
#include "client/session/session.h"
#include "cmd/lockrun/fsm/action.h"
#include "cmd/lockrun/fsm/outcome.h"
#include "cmd/lockrun/fsm/slots.h"
#include "cmd/lockrun/options/options.h"

enum phase {
    PHASE_NEW,
    PHASE_CONNECTING,    /* A new session is needed. */
    PHASE_READING_RULES, /* The session reads the rules of the class. */
    PHASE_NAMING,        /* The shell derives the key from the rules. */
    PHASE_CHOOSING_SLOT,
    PHASE_ASKING,       /* A key or a slot has been requested. */
    PHASE_LEAVING,      /* We leave the queue. */
    PHASE_REFUSED,      /* The answer is "busy". */
    PHASE_FAILED,       /* The answer is an error, or there is none. */
    PHASE_FAILING_OPEN, /* The job is going to start without a lock. */
    PHASE_GRANTED,
    PHASE_STARTING,
    PHASE_RUNNING,
    PHASE_VERIFYING, /* The job was found gone only after its deadline. */
    PHASE_RETRYING,  /* between two attempts of --retry */
    PHASE_JOB_GONE,
    PHASE_RELEASING,
    PHASE_ENDING,   /* The exit status is known. */
    PHASE_FINISHED, /* The shell reports the outcome. */
    PHASE_PAUSING,  /* between two runs of --restart */
    PHASE_OVER
};

/* What protects the job. */
enum protection {
    PROTECTION_NO_JOB,
    PROTECTION_HELD,
    PROTECTION_LOST,    /* the job is being ended because of its lease */
    PROTECTION_UNLOCKED /* the job runs without a lock */
};

/* When the job gets SIGTERM and SIGKILL, and when its lease expires. */
struct fsm_deadlines {
    struct hf_time term_at;
    struct hf_time kill_at;
    struct hf_time expires_at;
};

enum { FSM_ACTIONS_MAX = 8 };

/* The shell may read all members, and writes none. */
struct fsm {
    const struct lockrun_options *options;
    enum phase phase;
    /* The actions that fsm_next returns before it takes another step. */
    enum action actions[FSM_ACTIONS_MAX];
    size_t action_count;
    struct hf_time now;
    struct hf_wall wall;

    uint64_t random;
    struct hf_duration delay; /* of --jitter, or before a restart or retry */
    /* when CONNECTING, RETRYING, PAUSING or a hurried RELEASING ends */
    struct hf_time resume_at;
    struct hf_duration back_off; /* of --restart; 0 in the first run */

    bool has_tried_store;
    struct hf_transport *transport; /* NULL until the store is open */
    struct hf_session *session;     /* may be NULL */
    /* The rules of the lock's class. Their name is "" until they are known. */
    struct hf_class rules;
    char key[HF_KEY_SIZE];
    /* What the service is told of this run. It is the same in all sessions. */
    struct hf_job_run job_run;
    struct slots slots;
    /* When the run created its first session, or HF_TIME_NEVER. The time to
     * wait counts from here. */
    struct hf_time began_at;
    struct hf_time asked_at; /* when the key was requested */
    /* We have waited for the job of a killed holder to end, and have asked for
     * the key again. */
    bool has_seen_dying;
    /* We have had to wait for the key, and have reported that. */
    bool has_begun_waiting;
    /* An arbiter has refused a request of this run. That stays in effect during
     * a later outage, so the job does not start without a lock. */
    bool has_seen_refusal;
    /* The times of our crontab line. All zeros unless cron has started it. */
    struct hf_schedule_times schedule;
    /* The run has met an outage or a freeze that delays, and keeps trying until
     * `delayed_until`. That is `delayed_until_ms` on the wall clock, which also
     * counts while the machine is suspended. */
    bool is_delayed;
    struct hf_time delayed_until;
    int64_t delayed_until_ms;

    enum protection protection;
    struct hf_time granted_at;
    struct hf_time max_run_at;
    bool is_over_max_run;
    unsigned int retries;  /* how many attempts of --retry came before this */
    enum hf_ending ending; /* of the last attempt, for the job's record */

    struct hf_error error;
    struct outcome outcome;
};

/* Initialises the machine. `options` is borrowed. */
void fsm_init(struct fsm *fsm, const struct lockrun_options *options);
/* Returns the next action. With a local store this can block, as
 * hf_session_next does. */
enum action fsm_next(struct fsm *fsm);

/* ---- facts: these store a value, and decide nothing ---------------------- */

/* Call this before fsm_next, and before an event if time has passed. */
void fsm_set_time(struct fsm *fsm, struct hf_time now, struct hf_wall wall);
/* The machine owns the transport until ACTION_FINISH. */
void fsm_set_transport(struct fsm *fsm, struct hf_transport *transport);
/* These four copy their argument. */
void fsm_set_schedule(struct fsm *fsm, struct hf_schedule_times schedule);
void fsm_set_rules(struct fsm *fsm, const struct hf_class *rules);
void fsm_set_key(struct fsm *fsm, const char *key);
void fsm_set_job_run(struct fsm *fsm, const struct hf_job_run *job_run);

/* ---- events -------------------------------------------------------------- */

/* An action has failed, and the job will not start. */
void fsm_fail(struct fsm *fsm, const struct hf_error *error);
/* Like fsm_fail, for a failure that the shell has reported itself. `cause` is a
 * static string or NULL, as in struct outcome. */
void fsm_abort(struct fsm *fsm, int status, const char *cause);
/* A signal that would end an ordinary program has arrived while no job runs. */
void fsm_signal(struct fsm *fsm, int number);
/* Such a signal has ended the wait for hooks. */
void fsm_hooks_interrupted(struct fsm *fsm, int number);
/* The wall clock was set, as happens after a hypervisor's pause. */
void fsm_clock_was_set(struct fsm *fsm);

/* The program exists. All delays of the run are derived from `random`. */
void fsm_prepared(struct fsm *fsm, uint64_t random);
/* Creates the session. Only `holder` and `random` of `given` need be set. */
void fsm_open_session(struct fsm *fsm, const struct hf_session_options *given);
/* `list` has passed slots_filter_list, unless `error` is not NULL. */
void fsm_slots_listed(struct fsm *fsm, const struct hf_request *list,
                      const struct hf_error *error);
/* The crontab line of a delayed run is gone. */
void fsm_line_removed(struct fsm *fsm);
/* The store has confirmed that the holder which blocked us is dead. */
void fsm_holder_died(struct fsm *fsm);
/* We run inside the job that holds the key. */
void fsm_outer_found(struct fsm *fsm);
/* The command has been started. */
void fsm_job_started(struct fsm *fsm);
/* No process of the job is left, or those that are left cannot be killed. */
void fsm_job_ended(struct fsm *fsm, const struct job_end *end);

/* ---- the arguments of actions -------------------------------------------- */

/* Returns when fsm_next is due at the latest, or HF_TIME_NEVER. */
struct hf_time fsm_wake_at(const struct fsm *fsm);
/* Whether the run has a session, and is trying to get its key. */
bool fsm_is_acquiring(const struct fsm *fsm);
/* Whether the run waits for its key, instead of trying once. */
bool fsm_waits(const struct fsm *fsm);
/* Returns the first holder or waiter that blocks our request, or NULL. */
struct hf_hold_info *fsm_first_blocker(const struct fsm *fsm);
/* Whether the job runs without a lock. */
bool fsm_is_unlocked(const struct fsm *fsm);
/* Returns the time from SIGTERM to SIGKILL. */
struct hf_duration fsm_grace(const struct fsm *fsm);
/* Returns the job's deadlines, which may be HF_TIME_NEVER. */
struct fsm_deadlines fsm_deadlines(const struct fsm *fsm);
/* Sets the class and the key of a request that writes the job's record. */
void fsm_address_record(const struct fsm *fsm, struct hf_request *request);
/* Makes the request that records the interval of --expect-every, and whether
 * this run has succeeded or was refused. */
void fsm_expect_request(const struct fsm *fsm, struct hf_request *request);

#endif
