/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles ACQUIRE, which differs from the other requests in two ways:
 *
 * - If it names no session, the arbiter opens a session for it. The arbiter
 *   renews that session each time the client polls, and closes it if the key is
 *   not granted. So `curl` needs only one request to take a lock.
 * - A long wait is a series of long polls with the same grant id (a random id
 *   for one acquisition). The arbiter ends each poll with the status 202, and
 *   the client then repeats its request, as it also does after a lost
 *   connection. The wait continues for a short time between two polls, so that
 *   the client keeps its place in the queue. If no further poll comes, the wait
 *   is cancelled.
 *
 * This module is private to arbiter/dispatch. Each function may free `pending`.
 */
#ifndef ARBITER_DISPATCH_ACQUIRE_H
#define ARBITER_DISPATCH_ACQUIRE_H

#include "arbiter/dispatch/pending.h"

/* Handle an incoming ACQUIRE, which is either new or the next poll of a wait
 * that is in progress. */
void acquire_begin(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* Handle a RELEASE without a fencing token, with which a client cancels its
 * wait for a key. `pending` is the RELEASE, not the ACQUIRE. */
void acquire_withdraw(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Handle the lock service's answer to the ACQUIRE, or to the SESSION_OPEN that
 * the arbiter sent for it. */
void acquire_answered(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* The client of the ACQUIRE has disconnected. Keep its wait for a short time,
 * since it may reconnect. */
void acquire_disconnected(struct dispatcher *dispatcher,
                          struct pending_request *pending);
/*
 * Handle the expiry of pending->timer: cancel the wait if its client has not
 * come back. Otherwise end the current long poll with 202, or with 503 if the
 * store is slow or unreachable.
 */
void acquire_timer(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* If the client is in a long poll, answer it with 202 now, so that it polls
 * again. */
void acquire_end_poll(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Cancel the ACQUIRE and leave the key's queue. No HTTP request may be waiting
 * for the answer (pending->exchange is NULL). */
void acquire_give_up(struct dispatcher *dispatcher,
                     struct pending_request *pending);

#endif
