/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated lockrun: the real session, deadline, transport and failover,
 * around a job that only takes time. It does with each piece of news what
 * cmd/lockrun does. */
#ifndef TESTS_SIM_FLEET_LOCKRUN_H
#define TESTS_SIM_FLEET_LOCKRUN_H

#include "tests/sim/fleet/judge.h"

/* Run the line in the current task. True: nothing is left in the store. */
bool lockrun(struct run *run);

#endif
