/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --slots N, which lets up to N jobs run at once, by choosing the
 * key that the run requests next. A job runs while it holds one of N *slots*.
 * Each slot is an ordinary exclusive key (api/key.h), so a mistake in this
 * module cannot let too many jobs run.
 *
 * A job that finds no free slot looks again after a random pause. See
 * "A slot is a key" in docs/decisions.md.
 */
#ifndef LOCKRUN_SLOTS_H
#define LOCKRUN_SLOTS_H

#include <stdbool.h>

#include "api/request.h"
#include "cmd/lockrun/options/options.h"

/* The size, including the NUL, of the base key from which the keys of slots
 * are derived. It leaves room for a suffix such as "/slot-3". */
enum { SLOTS_KEY_SIZE = 401 };

/* The state of the search for a slot. Initialise it to all zero. */
struct slots {
    unsigned count; /* the number of slots, or 0 if this run uses none */
    char key[SLOTS_KEY_SIZE];
    struct hf_time until;   /* when to give up waiting; set by the caller */
    struct hf_time poll_at; /* when to list the slots again */
    uint64_t random;        /* for the next pause; seeded by the caller */
    int64_t pause_max_ms;   /* the limit of the last pause, or 0 */
    /* The key that we request or wait for, or "" if none was chosen yet. */
    char chosen_key[HF_KEY_SIZE];
    /* During a pause: a hold that blocks us. Its key is "" if we know
     * none. */
    struct hf_hold_info blocker;
    /* If the requested key is busy, the run gives up with this reason. If this
     * is NULL, the run requests another key instead. */
    const char *why_busy;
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
/* Whether the record no longer blocks the key, because its holder is known to
 * be dead or its lease has expired or is gone. */
bool hold_is_stale(const struct hf_hold_info *info);
/* Returns the record in `list` that blocks the slot with this number, or NULL
 * if the slot is free. */
const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot);

/*
 * Decides from the list of slots what to do. Returns true to request
 * `chosen_key`, and false to pause until `poll_at`. When the time to wait is
 * over, we request a slot even if it looks taken, so that the store makes the
 * final decision and names the holder.
 */
bool slots_choose(struct slots *slots, const struct hf_request *list,
                  struct hf_time now);
/*
 * Whether to keep waiting after this error; if so, schedules the next poll.
 * Like a waiter for an ordinary key, we wait through an outage, an overload, a
 * seal or a freeze for as long as our time lasts.
 */
bool slots_wait_after_error(struct slots *slots, enum hf_err err,
                            struct hf_time now);

#endif
