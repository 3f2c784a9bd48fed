/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The loss of two of three servers, and a restore onto the survivor. The lost
 * servers are switched off or only cut off, and come back at any step of the
 * restore, with or without the disks of their arbiters. The survivor may have
 * missed an epoch, and operators advance the epoch on both sides. Or they
 * restore on both sides of a partition, and the later restore counts.
 *
 * The other checks know only one copy of the data, so this plan has its own
 * clients and checks. A run fails if a key has two holders or if the epoch of
 * the tokens falls, unless the two sides could not reach each other. It also
 * fails unless all arbiters serve the restored cluster in the end.
 *
 * The operator does not look for the former members, as lockctl does. So the
 * arbiters alone must keep these promises.
 */
#ifndef TESTS_SIM_FLEET_SURVIVOR_H
#define TESTS_SIM_FLEET_SURVIVOR_H

#include "tests/sim/fleet/plan.h"

/* The fault SURVIVOR. It needs three arbiters and three members. */
void survivor_run(struct fault *fault);
/* Return whether survivor_run has finished. */
bool survivor_is_over(void);

#endif
