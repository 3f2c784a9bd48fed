/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --slots N, which lets up to N jobs run at once, by choosing the
 * key that the run requests next. A job runs while it holds one of N *slots*.
 * Each slot is an ordinary exclusive key (api/key.h), so a mistake in this
 * module cannot let too many jobs run.
 *
 * A job that finds no free slot queues for a *turn*, which is an ordinary key
 * as well. Only the job that holds the turn polls the slots, and it releases
 * the turn when it has got a slot. With --one-per-host, a job first needs the
 * turn of its host. See docs/internals/slots.md.
 */
#ifndef LOCKRUN_SLOTS_H
#define LOCKRUN_SLOTS_H

#include <stdbool.h>

#include "api/request.h"
#include "base/sys.h"
#include "client/session.h"
#include "cmd/lockrun/options.h"

struct run;

/* The size, including the NUL, of the base key from which the keys of slots and
 * turns are derived. It leaves room for a suffix such as "/slot-3". */
enum { SLOTS_KEY_SIZE = 401 };
/* The two kinds of turn (the right to be next to take a slot), in the order in
 * which a job acquires them: first among the jobs of this host, then among all
 * jobs. */
enum turn_kind { TURN_OF_HOST, TURN_OF_ALL, TURN_COUNT };

/* The connection and the session that hold a turn. Both are NULL while we do
 * not hold that turn. */
struct turn {
    struct hf_transport *transport;
    struct hf_session *session;
};

/* The state of the search for a slot. Initialise it to all zero. */
struct slots {
    unsigned count; /* the number of slots, or 0 if this run uses none */
    bool is_one_per_host;
    char key[SLOTS_KEY_SIZE];
    char host[HF_HOST_SIZE];
    struct hf_time until; /* when to give up waiting; set by the caller */
    /* The run's session is open, and slots_tick must choose the key that it
     * requests. Set by the caller. */
    bool is_choosing;
    struct hf_time poll_at; /* when to list the slots again */
    struct turn turns[TURN_COUNT];
    /* The turn (see the top of this file) whose key we have requested, or NULL
     * if we have requested a slot. */
    struct turn *asked_turn;
    /* If the requested key is busy, the run gives up with this reason. If this
     * is NULL, the run requests another key instead. */
    const char *why_busy;
    /*
     * A request of ours has failed with an error, as during an outage. From now
     * on we request a slot only while we hold the turn, even if a slot is free.
     * Only one job holds the turn at a time, so the waiting jobs do not all
     * repeat their requests for a slot.
     */
    bool was_refused;
    /* The slots that we have requested since the last pause, indexed by
     * number. */
    bool tried[HF_SLOTS_MAX + 1];
};

/* Prepares the search for a slot of the base key `key`. Errors: USAGE if the
 * key is too long. */
enum hf_err slots_init(struct slots *slots,
                       const struct lockrun_options *options,
                       const struct hf_class *rules, const char *key,
                       struct hf_error *error);
/* Reads the records of all slots into `list`. The caller clears `list`, even
 * after an error. Errors: those of hf_call. */
enum hf_err slots_list(const struct slots *slots, struct hf_sys *sys,
                       struct hf_transport *transport, struct hf_request *list,
                       struct hf_error *error);
/* Returns the record in `list` that blocks the slot with this number, or NULL
 * if the slot is free. */
const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot);

/*
 * Renews the turns that we hold, and requests a slot or a turn if that is due.
 * Call this whenever the session has nothing to report. Returns 0, or an exit
 * status after printing the error.
 */
int slots_tick(struct run *run);
/* Returns when slots_tick is due, or HF_TIME_NEVER. */
struct hf_time slots_wake_at(const struct slots *slots);
/* Returns the descriptor of a turn's session, or -1. Call slots_tick when it is
 * readable. */
int slots_fd(const struct slots *slots, enum turn_kind kind);
/*
 * Handles HF_SESSION_GRANTED. Sets *is_held if the run now holds a slot that it
 * can use; otherwise the run continues with a new session. Returns 0, or an
 * exit status after printing the error.
 */
int slots_granted(struct run *run, bool *is_held);
/* Handles HF_SESSION_FAILED. Returns true if the run should try again with a
 * new session. */
bool slots_may_retry(struct run *run);
/* Releases the turns that we hold, and waits until that is done. */
void slots_end_turns(struct run *run);

#endif
