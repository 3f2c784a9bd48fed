/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Erratic clients obey the safety rules of docs/protocol.md, but none of its
 * advice. They send each request to a random arbiter, renew in bursts or just
 * as the lease expires, give up on answers early, repeat old releases, and
 * often fall silent. lockrun renews early and releases its key, so it seldom
 * relies on a promise to its end. These clients do so all the time.
 *
 * Now and then they send a request that must be refused: a renewal with a wrong
 * token, or a release under another identity.
 *
 * They have keys of their own, and only the checks of promise.h and invariant.h
 * apply to them.
 */
#ifndef TESTS_SIM_FLEET_ERRATIC_H
#define TESTS_SIM_FLEET_ERRATIC_H

#include "tests/sim/fleet/plan.h"

/*
 * The fault ERRATIC: start some clients, which open sessions for as long as the
 * fault lasts. A plan has at most one such fault.
 */
void erratic_clients(struct fault *fault);

#endif
