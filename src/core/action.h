/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record "action": what an operator did, where no hold shows it. It is put
 * in the same transaction as the change, and the next action overwrites it. No
 * decision depends on it: WATCH reports it, and so it gets into the trail.
 * Private to the core.
 */
#ifndef HF_CORE_ACTION_H
#define HF_CORE_ACTION_H

#include "core/record.h"

#define HF_PATH_ACTION HF_PATH_ROOT "action"

struct hf_op;

/* Who did it, and to which prefix, is taken from the request. `kind` is
 * HF_EVENT_FROZEN or a later one. Errors: NOMEM. */
enum hf_err hf_action_encode(const struct hf_op *op, enum hf_event_kind kind,
                             const char *why, struct hf_value *to);
bool hf_action_is_news(const struct hf_change *change);
/* Fills all of `event`. Errors: USAGE (it is no such record), NOMEM. */
enum hf_err hf_action_decode(const struct hf_record *record,
                             struct hf_event *event);

#endif
