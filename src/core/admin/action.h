/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record "action" describes an operator's most recent change to something
 * other than a hold, such as a freeze. The transaction that makes the change
 * also puts the record, and the next action overwrites the record. No decision
 * depends on it. It exists so that WATCH reports the change, and the change
 * thus reaches the audit trail. Private to the core.
 */
#ifndef HF_CORE_ACTION_H
#define HF_CORE_ACTION_H

#include "core/record.h"

struct hf_op;

#define HF_PATH_ACTION HF_PATH_ROOT "action"

/*
 * Encode an action record. Who acted, and on which prefix, is taken from the
 * request. `kind` is HF_EVENT_FROZEN or a later value. Errors: NOMEM.
 */
enum hf_err hf_action_encode(const struct hf_op *op, enum hf_event_kind kind,
                             const char *why, struct hf_value *to);

/*
 * Return whether this change in the store puts the action record, or the head
 * record of the policy. The head record says who changed the policy.
 */
bool hf_action_is_event(const struct hf_change *change);

/*
 * Decode either of those records, filling all of `event`. Errors: USAGE (the
 * record is not valid), NOMEM.
 */
enum hf_err hf_action_decode(const struct hf_record *record,
                             struct hf_event *event);

#endif
