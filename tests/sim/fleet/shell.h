/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs lockrun's state machine (cmd/lockrun/fsm/fsm.h) on a simulated host.
 * This shell decides nothing: it performs the machine's actions, and reports
 * them to the checker. Its job does nothing but take time.
 */
#ifndef TESTS_SIM_FLEET_SHELL_H
#define TESTS_SIM_FLEET_SHELL_H

#include "tests/sim/fleet/checker.h"

/*
 * Run lockrun in the current task (task.h), until it exits or is killed. With
 * --restart, `run` describes one run after the other.
 */
void lockrun(struct run *run);

#endif
