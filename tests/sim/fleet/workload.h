/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the simulated jobs on the hosts. A "line" is one job of the scenario
 * (plan.h): a command line that several hosts run under the same key. A "run"
 * is one attempt of one host to run a line. A line that does not wait for its
 * key is started periodically, as by cron. A line that waits is run in a loop.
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
