/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two actors that cause external events in a simulated run. The controller
 * (control.c) pauses clients, fills the store, and restores older states. The
 * admin (admin.c) is an operator who advances the epoch, the counter that forms
 * the high part of every token. The admin does so at planned times, and also
 * when a server store refuses all grants until it gets a new epoch.
 *
 * Both have the same interface: _init creates the actor in the run, _clear
 * frees it, _wake_at returns the simulated time at which it next has work, and
 * _turn does the work that is due.
 */
#ifndef HF_TESTS_SIM_CONTROL_H
#define HF_TESTS_SIM_CONTROL_H

#include "tests/sim/run.h"

void sim_control_init(struct sim_run *run);
void sim_control_clear(struct sim_run *run);
struct hf_time sim_control_wake_at(const struct sim_run *run);
void sim_control_turn(struct sim_run *run);

/*
 * Tell the controller that a key has just been granted. That is the most
 * dangerous moment for a restore, so the controller reschedules some restores
 * to happen soon after a grant.
 */
void sim_control_granted(struct sim_run *run);

void sim_admin_init(struct sim_run *run);
void sim_admin_clear(struct sim_run *run);
struct hf_time sim_admin_wake_at(const struct sim_run *run);
void sim_admin_turn(struct sim_run *run);
/* Return whether no epoch advance is in progress, and none is needed. */
bool sim_admin_is_done(const struct sim_run *run);
/*
 * Return whether an advance with --now, which does not wait for the deadlines
 * of the holders, may be in progress.
 */
bool sim_admin_may_skip_deadlines(const struct sim_run *run);

#endif
