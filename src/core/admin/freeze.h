/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A freeze stops new grants of the keys below a prefix until a given time. One
 * record in the store lists all freezes. The core reads it together with the
 * epoch record. Every grant is conditional on the epoch record being unchanged.
 * So each change of the list also rewrites the epoch record, which makes grants
 * notice the change. Private to the core.
 */
#ifndef HF_CORE_FREEZE_H
#define HF_CORE_FREEZE_H

#include "core/record.h"

struct hf_core;
struct hf_op;

#define HF_PATH_FREEZES HF_PATH_ROOT "freezes"
/* The freezes that were lifted or replaced, or dropped after their end, in the
 * same format and oldest first. They tell a skipped run from a missed one. */
#define HF_PATH_PAST_FREEZES HF_PATH_ROOT "past-freezes"

/*
 * The decoded list of freezes. Initialize it with zeros. The owner frees
 * `list`.
 */
struct hf_freezes {
    uint32_t version;
    struct hf_freeze *list;
    size_t count;
};

/*
 * Replace *freezes with the content of the record `found`; NULL gives an empty
 * list. A record that cannot be parsed gives one freeze that covers all keys.
 * Errors: NOMEM; *freezes is then unchanged.
 */
enum hf_err hf_freezes_decode(const struct hf_record *found,
                              struct hf_freezes *freezes,
                              struct hf_error *error);

/* Like hf_freezes_decode, for the past freezes: a record that cannot be parsed
 * gives an empty list. */
enum hf_err hf_freezes_decode_past(const struct hf_record *found,
                                   struct hf_freezes *past,
                                   struct hf_error *error);

/* The moments from `from_ms` to `to_ms`, in ms since 1970. */
struct hf_freeze_span {
    int64_t from_ms;
    int64_t to_ms;
};

/* Of the freezes that cover `key` at some moment of the span, return the one
 * that ends last, or NULL. */
const struct hf_freeze *hf_freezes_last(const struct hf_freezes *freezes,
                                        const char *key,
                                        struct hf_freeze_span span);

/* Return whether one of those freezes skips runs, and does not delay them. */
bool hf_freezes_skip(const struct hf_freezes *freezes, const char *key,
                     struct hf_freeze_span span);

/*
 * Encode the list as the value of its record. Errors: NOMEM, USAGE (the list is
 * too long for a record).
 */
enum hf_err hf_freezes_encode(const struct hf_freezes *freezes,
                              struct hf_value *to);

/*
 * Of the active freezes that cover this key, return the one that ends last, or
 * NULL. One that skips runs comes before all that delay them.
 */
const struct hf_freeze *hf_freeze_find(const struct hf_core *core,
                                       const char *key);

/*
 * Return whether the key in op->paths is frozen, according to the list that the
 * core read last.
 */
bool hf_is_frozen(const struct hf_op *op);

/*
 * If the key of the request is frozen, set `error` to say by whom, why and
 * until when, set the request's `may_pass`, and return FROZEN. Otherwise return
 * OK.
 */
enum hf_err hf_freeze_check(const struct hf_op *op, struct hf_error *error);

/*
 * Keep a frozen job from starting during an outage of the store. Call this when
 * a request has failed. In a class with "quorum_loss: open", the error
 * UNAVAILABLE for an ACQUIRE or a SESSION_OPEN makes the client start its job
 * without a lock. If the key is frozen and the client is allowed to see the
 * key, this function replaces that error with FROZEN, so that the job does not
 * start.
 */
void hf_freeze_stay_closed(struct hf_op *op);

#endif
