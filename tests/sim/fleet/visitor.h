/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that take no lock of the workload: people and programs that ask
 * questions, and a client that has run wild. Nothing that they do may harm a
 * job. Each function is one fault of the plan, and runs in the task of that
 * fault. */
#ifndef TESTS_SIM_FLEET_VISITOR_H
#define TESTS_SIM_FLEET_VISITOR_H

#include "tests/sim/fleet/plan.h"

void visitor_look(struct fault *fault);
void visitor_flood(struct fault *fault);

#endif
