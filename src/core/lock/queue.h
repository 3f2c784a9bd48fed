/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interprets the queue of a key, as it was read from the store. Each waiter has
 * one record in the queue, called its row. Private to the core.
 */
#ifndef HF_CORE_QUEUE_H
#define HF_CORE_QUEUE_H

#include "api/request.h"

struct hf_acquire;
struct hf_op;

/*
 * Set acquire->ahead to the rows that must be gone before the owner of the row
 * `mine` may get the key: an exclusive waiter waits for all rows ahead of it,
 * and a shared waiter only for the exclusive rows ahead of it. `rows` is the
 * head of the queue, oldest first. At most HF_AHEAD_MAX rows are stored; if
 * there may be more, acquire->is_far_back is set.
 */
void hf_queue_ahead(struct hf_acquire *acquire, const char *mine,
                    enum hf_mode mode, const struct hf_action_result *rows);

/*
 * Set release->next_holders to the waiters that get the key next. Their holds
 * are not encoded yet. The waiters are the head of the queue and, if that
 * waiter is shared, the shared waiters directly behind it, up to
 * HF_HANDOFF_MAX. There are none if memory runs out, or if the job's record
 * does not plainly allow the run of the first waiter; the waiters then find the
 * free key when they poll.
 */
void hf_queue_next_holders(struct hf_op *op,
                           const struct hf_action_result *rows);

#endif
