/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ACQUIRE through an arbiter differs from other requests in two ways.
 *
 * - If it names no session, the arbiter opens one first. It renews that session
 *   each time the client asks again, and closes it if the key was not granted.
 *   So `curl` needs only one request for a lock.
 * - A long wait is a series of long polls with the same grant id. After a while
 *   the client is told to ask again (202), and after a lost connection it does
 *   so by itself. Its wait goes on for a moment between two polls, so that it
 *   keeps its place in the queue. If nobody asks again, the wait is given up.
 *
 * Only for arbiter/dispatch. Each function may free `pending`.
 */
#ifndef ARBITER_DISPATCH_ACQUIRE_H
#define ARBITER_DISPATCH_ACQUIRE_H

#include "arbiter/dispatch/pending.h"

/* A new ACQUIRE, or the repetition of one that is in progress. */
void acquire_begin(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* A RELEASE without a token: the client no longer wants the key for which it is
 * waiting. `pending` is that RELEASE. */
void acquire_withdraw(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* The service has answered the ACQUIRE, or opened its session. */
void acquire_answered(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Its client has disconnected, but may ask again. */
void acquire_disconnected(struct dispatcher *dispatcher,
                          struct pending_request *pending);
/* Its timer is due. */
void acquire_timer(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* If its client is in a long poll, tell it to ask again now. */
void acquire_end_poll(struct dispatcher *dispatcher,
                      struct pending_request *pending);
/* Leave the queue. The request has no exchange. */
void acquire_give_up(struct dispatcher *dispatcher,
                     struct pending_request *pending);

#endif
