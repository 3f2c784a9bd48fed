/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A minimum hold keeps a key taken for some time after its grant, even if the
 * holder releases the key or dies. The transaction that grants the key also
 * puts a copy of the hold's record at floor/KEY, on a fixed-term lease, which
 * is never renewed.
 *
 * An ordinary minimum hold blocks everybody. A *duplicate window* is a weaker
 * kind, which ensures that a cron job that is installed on many hosts runs on
 * only one of them. A window does not block three kinds of request: those from
 * its owner (the client that got the grant), shared requests, and waiting
 * requests that would get no minimum hold of their own. See
 * docs/internals/core.md. Private to the core.
 */
#ifndef HF_CORE_MIN_HOLD_H
#define HF_CORE_MIN_HOLD_H

#include "core/op.h"

/*
 * Return the minimum hold that this ACQUIRE gets in this class; `ms` is 0 if it
 * gets none. op->request must not be NULL.
 */
struct hf_min_hold hf_min_hold_of(const struct hf_op *op,
                                  const struct hf_class *class);

/*
 * Return whether the client of the operation owns the minimum hold `who`. An
 * arbiter decides by the identity and by `owner_id`, which the client has sent.
 * Without an arbiter the same user and root count as owners.
 */
bool hf_min_hold_is_owner(const struct hf_op *op,
                          const uint8_t owner_id[HF_OWNER_ID_SIZE],
                          const struct hf_holder *who);

/*
 * Return whether this minimum hold shows that another owner has just run the
 * same job as this ACQUIRE. The refusal is then expected, and the client need
 * not report it.
 */
bool hf_min_hold_is_duplicate(const struct hf_op *op,
                              const struct hf_record *record);

/*
 * Return whether `session`, whose job has not started, may end the minimum hold
 * `who`. The minimum hold must have come with this session's grant. Also, it
 * must not have overwritten the duplicate window of an earlier run, because
 * ending it would then let other hosts repeat that earlier run.
 */
bool hf_min_hold_is_unused(const struct hf_holder *who, const char *session);

/*
 * Return whether `record`, which may be NULL, is a duplicate window. If so,
 * `who` gets its content. A record that cannot be parsed counts as an ordinary
 * minimum hold, which blocks everybody.
 */
bool hf_min_hold_is_window(const struct hf_record *record,
                           struct hf_holder *who);

/*
 * Add the condition that every grant needs. If `window_revision` is 0, the key
 * must have no minimum hold. Otherwise it must still have the duplicate window
 * that was put at that revision.
 */
void hf_min_hold_guard(struct hf_op *op, uint64_t window_revision);

#endif
