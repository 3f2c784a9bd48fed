/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller causes external events in a simulated run: it pauses clients,
 * fills the store, and restores older states.
 */
#ifndef HF_TESTS_SIM_CONTROL_H
#define HF_TESTS_SIM_CONTROL_H

#include "tests/sim/run.h"

/* Create the controller in `run`. */
void sim_control_init(struct sim_run *run);
/* Free the controller of `run`. */
void sim_control_clear(struct sim_run *run);
/* Return the simulated time at which the controller next has work. */
struct hf_time sim_control_wake_at(const struct sim_run *run);
/* Do the work that is due. */
void sim_control_turn(struct sim_run *run);

/*
 * Tell the controller that a key has just been granted. That is the most
 * dangerous moment for a restore, so the controller reschedules some restores
 * to happen soon after a grant.
 */
void sim_control_granted(struct sim_run *run);

#endif
