/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Waiting in a key's queue (op_wait.c), in which each waiter has one record,
 * called its row. An ACQUIRE joins, polls and leaves the queue. Between polls
 * its waiter sleeps and has no operation (struct hf_op), so core.c passes the
 * waiter's events to this module. "We" are the client of the operation, as in
 * acquire.h. Private to the core.
 */
#ifndef HF_CORE_WAIT_H
#define HF_CORE_WAIT_H

#include "core/lock/wait_queues.h"

struct hf_core;
struct hf_op;

/*
 * Give the waiter an operation again, which polls, or leaves the queue if the
 * wait is over. If out of memory, this is tried again after a second.
 */
void hf_wait_wake(struct hf_core *core, struct hf_waiter *waiter);

/*
 * The client of a sleeping waiter has gone: wake the waiter, so that it leaves
 * the queue.
 */
void hf_wait_gone(struct hf_core *core, struct hf_request *request);

/* The store has answered the watch of this queue. Unless the watch has failed,
 * wake the queue's first waiter. */
void hf_wait_changed(struct hf_core *core, struct hf_wait_queue *queue);

/*
 * An ACQUIRE is ending: free its waiter, if it has one, and let the next waiter
 * of the key take over the watching and polling.
 */
void hf_wait_over(struct hf_op *op);

/* Send the transaction that puts our row into the queue. */
void hf_wait_enqueue(struct hf_op *op);

/* Handle the store's answer to hf_wait_enqueue. */
void hf_wait_enqueued(struct hf_op *op);

/* Send one poll, which takes the key if it is our turn. */
void hf_wait_poll(struct hf_op *op);

/* Handle the store's answer to hf_wait_poll. */
void hf_wait_polled(struct hf_op *op);

/*
 * End the operation and keep only a sleeping waiter. If the wait is over or the
 * client has gone, leave the queue instead.
 */
void hf_wait_sleep(struct hf_op *op);

/* Send the transaction that deletes our row from the queue. */
void hf_wait_leave(struct hf_op *op);

/* Handle the store's answer to hf_wait_leave. */
void hf_wait_left(struct hf_op *op);

#endif
