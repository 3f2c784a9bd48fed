/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Visitors are clients that take none of the workload's locks: people and
 * programs that query the arbiters, and clients that flood them. Nothing that a
 * visitor does may harm a running job. Each function implements one kind of
 * fault in fault.def, and runs in the task of that fault.
 */
#ifndef TESTS_SIM_FLEET_VISITOR_H
#define TESTS_SIM_FLEET_VISITOR_H

#include "tests/sim/fleet/plan.h"

/* Send 20 random requests, valid and invalid, under various identities. */
void visitor_query(struct fault *fault);
/* Send requests to one arbiter over many connections at once. */
void visitor_flood(struct fault *fault);

#endif
