/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Roaming clients let the arbiter open their session, wait for a key, and send
 * each long poll to a random arbiter. So several copies of one request wait in
 * different sessions, and the key may be passed to any of them.
 *
 * They have a key of their own. The checks of promise.h and invariant.h apply
 * to them, and two more:
 *
 * self: while there is no fault, a client is told to keep waiting, although a
 * copy of its request has had the key for some seconds.
 *
 * spare: a copy has left the queue to adopt the session of another, and its own
 * session is closed without being abandoned first. A session that has been in
 * the queue may have got the key, and been given to the client elsewhere.
 */
#ifndef TESTS_SIM_FLEET_ROAMING_H
#define TESTS_SIM_FLEET_ROAMING_H

#include "tests/sim/etcd/data.h"
#include "tests/sim/fleet/plan.h"

/*
 * The fault ROAMING: start some clients, which take turns with their key for as
 * long as the fault lasts. A plan has at most one such fault.
 */
void roaming_clients(struct fault *fault);

/* Report that an adoption has just deleted `row`, which was of `session`. */
void roaming_note_spare(const Hf__KeyValue *row, const char *session);

/* Check the latest commit. Call this when `data` has got a new revision. */
void roaming_check_commit(const struct etcd_data *data);

#endif
