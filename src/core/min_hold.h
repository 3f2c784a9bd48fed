/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A minimum hold keeps a key taken for some time from its grant, even if the
 * holder releases the key or dies. The transaction that grants the key also
 * puts a copy of the hold's record at floor/KEY, on a fixed lease.
 *
 * A minimum hold normally keeps everybody out. One that is a *duplicate window*
 * lets its owner pass, and whoever waits or shares without a minimum hold of
 * their own. Its purpose is that a cron line on many hosts runs once. See
 * docs/internals/core.md. Private to the core.
 */
#ifndef HF_CORE_MIN_HOLD_H
#define HF_CORE_MIN_HOLD_H

#include "core/op.h"

/* The minimum hold that this ACQUIRE gets in this class; `ms` is 0 if it gets
 * none. The operation must still have its request. */
struct hf_min_hold hf_min_hold_of(const struct hf_op *op,
                                  const struct hf_class *class);

/* Is the client of the operation the owner of this minimum hold? `owner_id` is
 * what the client has sent. */
bool hf_min_hold_is_owner(const struct hf_op *op,
                          const uint8_t owner_id[HF_OWNER_ID_SIZE],
                          const struct hf_holder *who);

/* Does this minimum hold show that another owner has just run the job of this
 * ACQUIRE? Its client then need not tell anybody that it was refused. */
bool hf_min_hold_is_duplicate(const struct hf_op *op,
                              const struct hf_record *record);

/* May this minimum hold be ended because the job of `session` has not started?
 */
bool hf_min_hold_is_unused(const struct hf_holder *who, const char *session);

/* Is this record a duplicate window? If so, `who` is its content. `record` may
 * be NULL. A record that cannot be parsed keeps everybody out. */
bool hf_min_hold_is_window(const struct hf_record *record,
                           struct hf_holder *who);

/* Add the condition of each grant: the key has no minimum hold, or only the
 * duplicate window that was put at `window_revision`, unless that is 0. */
void hf_min_hold_guard(struct hf_op *op, uint64_t window_revision);

#endif
