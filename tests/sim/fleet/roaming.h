/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Roaming clients let the arbiter open their session, wait for a key, and send
 * each long poll to a random arbiter. So several copies of one request wait in
 * different sessions, and the key may be passed to any of them.
 *
 * They have a key of their own. The checks of promise.h and invariant.h apply
 * to them, and one more:
 *
 * self: while there is no fault, a client is told to keep waiting, although a
 * copy of its request has had the key for some seconds.
 */
#ifndef TESTS_SIM_FLEET_ROAMING_H
#define TESTS_SIM_FLEET_ROAMING_H

#include "tests/sim/fleet/plan.h"

/*
 * The fault ROAMING: start some clients, which take turns with their key for as
 * long as the fault lasts. A plan has at most one such fault.
 */
void roaming_clients(struct fault *fault);

#endif
