/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The admin is a simulated operator who advances the epoch. The admin does so
 * at planned times, and also when a server store refuses all grants until it
 * gets a new epoch.
 */
#ifndef HF_TESTS_SIM_ADMIN_H
#define HF_TESTS_SIM_ADMIN_H

#include "tests/sim/run.h"

/* Create the admin in `run`. */
void sim_admin_init(struct sim_run *run);
/* Free the admin of `run`. */
void sim_admin_clear(struct sim_run *run);
/* Return the simulated time at which the admin next has work. */
struct hf_time sim_admin_wake_at(const struct sim_run *run);
/* Do the work that is due. */
void sim_admin_turn(struct sim_run *run);
/* Return whether no epoch advance is in progress, and none is needed. */
bool sim_admin_is_done(const struct sim_run *run);
/*
 * Return whether an advance with --now, which does not wait for the deadlines
 * of the holders, may be in progress.
 */
bool sim_admin_may_skip_deadlines(const struct sim_run *run);

#endif
