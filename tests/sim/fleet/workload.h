/* SPDX-License-Identifier: Apache-2.0 */
/* What the hosts do all day: cron starts some lines, and loops run the others.
 */
#ifndef TESTS_SIM_FLEET_WORKLOAD_H
#define TESTS_SIM_FLEET_WORKLOAD_H

#include "tests/sim/fleet/judge.h"

void workload_begin(void);
/* One of the runs that are going on, or of those that have no key yet; or NULL.
 */
struct run *workload_pick(struct hf_sim_random *random, bool only_waiters);

/* The run of the current task, or NULL. */
struct run *workload_current(void);

#endif
