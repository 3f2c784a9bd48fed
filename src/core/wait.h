/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The events of sleeping waiters, which have no operation that could handle
 * them. core.c calls these functions, and op_wait.c implements them. Private to
 * the core.
 */
#ifndef HF_CORE_WAIT_H
#define HF_CORE_WAIT_H

#include "core/wait_queues.h"

struct hf_core;
struct hf_op;

/*
 * Give the waiter an operation again, which polls, or leaves the queue if the
 * wait is over. Without memory, this is tried again after a second.
 */
void hf_wait_wake(struct hf_core *core, struct hf_waiter *waiter);

/*
 * The client of a sleeping waiter has gone: wake the waiter, so that it leaves
 * the queue.
 */
void hf_wait_gone(struct hf_core *core, struct hf_request *request);

/* The store has answered the watch of this queue: wake its first waiter. */
void hf_wait_changed(struct hf_core *core, struct hf_wait_queue *queue);

/*
 * An ACQUIRE is ending: free its waiter, if it has one, and let the next waiter
 * of the key take over the watching and polling.
 */
void hf_wait_over(struct hf_op *op);

#endif
