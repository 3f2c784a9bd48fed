/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Freezes: prefixes below which nothing is granted for a while. One record
 * lists them all. The core reads it together with the epoch record, and each
 * change of it puts that one again; see docs/internals/limits.md. Private to
 * the core.
 */
#ifndef HF_CORE_FREEZE_H
#define HF_CORE_FREEZE_H

#include "core/record.h"

#define HF_PATH_FREEZES HF_PATH_ROOT "freezes"

struct hf_op;

/* Starts zeroed. The owner frees `list`. */
struct hf_freezes {
    uint32_t version;
    struct hf_freeze *list;
    size_t count;
};

/* Replace *freezes with the record, which may be NULL. One that cannot be
 * parsed freezes all keys. Errors: NOMEM; *freezes is then unchanged. */
enum hf_err hf_freezes_decode(const struct hf_record *found,
                              struct hf_freezes *freezes,
                              struct hf_error *error);
/* Errors: NOMEM, USAGE (they do not fit into a record). */
enum hf_err hf_freezes_encode(const struct hf_freezes *freezes,
                              struct hf_value *to);

/* Is the key in op->paths frozen, as of the epoch record that the core knows?
 */
bool hf_is_frozen(const struct hf_op *op);
/* If the key of the request is frozen: FROZEN, with who, why and until when. */
enum hf_err hf_freeze_check(const struct hf_op *op, struct hf_error *error);
/* The request has failed with its `error`. If that would start a job without a
 * lock (quorum_loss: open) although its key is frozen, say that instead. */
void hf_freeze_stay_closed(struct hf_op *op);

#endif
