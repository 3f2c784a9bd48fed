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
#include "cmd/lockrun/fsm/turns.h"
#include "cmd/lockrun/options/options.h"

/* The size, including the NUL, of the base key from which the keys of slots and
 * turns are derived. It leaves room for a suffix such as "/slot-3". */
enum { SLOTS_KEY_SIZE = 401 };

/* What the run does next. */
enum slots_choice {
    SLOTS_POLL_AGAIN,
    SLOTS_SHOW_QUEUE, /* A slot looks free: find out whether others wait. */
    SLOTS_REQUEST_SLOT,
    SLOTS_REQUEST_TURN
};

/* The state of the search for a slot. Initialise it to all zero. */
struct slots {
    unsigned count; /* the number of slots, or 0 if this run uses none */
    bool is_one_per_host;
    char key[SLOTS_KEY_SIZE];
    char host[HF_HOST_SIZE]; /* set by the caller */
    struct hf_time until;    /* when to give up waiting; set by the caller */
    struct hf_time poll_at;  /* when to list the slots again */
    enum slots_choice choice;
    /* The key that we request or wait for, or "" if none was chosen yet. */
    char chosen_key[HF_KEY_SIZE];
    unsigned free_slot;        /* for SLOTS_SHOW_QUEUE */
    enum turn_kind asked_turn; /* for SLOTS_REQUEST_TURN */
    /* For SLOTS_POLL_AGAIN: a hold that blocks us. Its key is "" if we know
     * none. */
    struct hf_hold_info blocker;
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
/* Makes the request for the records of all slots. */
void slots_list_request(const struct slots *slots, struct hf_request *list);
/* Removes the records of other keys from its answer. Errors: UNAVAILABLE if the
 * answer is incomplete. */
enum hf_err slots_filter_list(const struct slots *slots,
                              struct hf_request *list, struct hf_error *error);
/* Makes the request that shows whether a job holds the turn or waits for it. */
void slots_queue_request(const struct slots *slots, struct hf_request *show);
/* Whether the record no longer blocks the key, because its holder is known to
 * be dead or its lease has expired or is gone. */
bool hold_is_stale(const struct hf_hold_info *info);
/* Returns the record in `list` that blocks the slot with this number, or NULL
 * if the slot is free. */
const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot);

/*
 * Decides from the list of slots whether to request a slot, request a turn, or
 * poll again later. When the time to wait is over, we request a slot even if it
 * looks taken, so that the store makes the final decision and names the holder.
 */
void slots_choose(struct slots *slots, struct turns *turns,
                  const struct hf_request *list, struct hf_time now);
/* Chooses again after SLOTS_SHOW_QUEUE. `is_empty` is false if it is not known.
 */
void slots_choose_by_queue(struct slots *slots, bool is_empty);
/*
 * Whether to keep waiting after this error; if so, schedules the next poll.
 * Like a waiter for an ordinary key, we wait through an outage, an overload or
 * a freeze for as long as our time lasts.
 */
bool slots_wait_after_error(struct slots *slots, enum hf_err err,
                            struct hf_time now);
/* Whether the run may use the slot that it was granted. Renew the turns first.
 */
bool slots_may_keep(const struct slots *slots, const struct turns *turns);

#endif
