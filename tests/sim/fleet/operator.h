/* SPDX-License-Identifier: Apache-2.0 */
/* What operators do, with the requests that lockctl sends. Each function is one
 * fault of the plan, and runs in the task of that fault. Operators do not give
 * up on an advance, a restore or a move. */
#ifndef TESTS_SIM_FLEET_OPERATOR_H
#define TESTS_SIM_FLEET_OPERATOR_H

#include "tests/sim/fleet/plan.h"

/* Start a task that gives each cluster its first epoch, and its shard map. */
void operator_set_up(void);
bool operator_has_set_up(void);

void operator_apply(struct fault *fault);
void operator_revoke(struct fault *fault);
void operator_freeze(struct fault *fault);
void operator_force(struct fault *fault);
void operator_advance(struct fault *fault);
void operator_restore(struct fault *fault);
void operator_rebuild(struct fault *fault);
void operator_mend(struct fault *fault);
void operator_move(struct fault *fault);

#endif
