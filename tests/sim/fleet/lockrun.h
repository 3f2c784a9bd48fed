/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated lockrun. It uses the product's code for the session, the
 * deadline, the transport and the failover, and reacts to each event of the
 * session as cmd/lockrun does. Its job does nothing but take time.
 */
#ifndef TESTS_SIM_FLEET_LOCKRUN_H
#define TESTS_SIM_FLEET_LOCKRUN_H

#include "tests/sim/fleet/checker.h"

/*
 * Carry out `run` in the current task. Returns true if the client has left
 * nothing behind in the store. If the task is killed, the result may be true
 * anyway, because checker_killed accounts for what such a client leaves.
 */
bool lockrun(struct run *run);

#endif
