/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The workload starts the runs of the plan's command lines on the hosts. A line
 * that does not wait for its key is started periodically, as by cron. A line
 * that waits is run in a loop.
 */
#ifndef TESTS_SIM_FLEET_WORKLOAD_H
#define TESTS_SIM_FLEET_WORKLOAD_H

#include "tests/sim/fleet/checker.h"

/* Schedule the first run of each line on each of its hosts. */
void workload_begin(void);
/*
 * Pick one of the runs in progress at random, or return NULL if there is none.
 * With `only_waiters`, pick among the runs that have no key yet.
 */
struct run *workload_pick(struct hf_sim_random *random, bool only_waiters);

/* Return the run that the current task carries out, or NULL. */
struct run *workload_current(void);

#endif
