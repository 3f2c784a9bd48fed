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
 * Acquire the key of `run`, run its job and release the key, all in the current
 * task (task.h). Returns true if the client has left nothing behind in the
 * store. If the task is killed, the result may be true even though a lease
 * remains. The checker learns of that case through checker_killed.
 */
bool lockrun(struct run *run);

#endif
