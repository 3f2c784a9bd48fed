/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fault CRONTABS simulates hosts whose crons start jobs by equal schedules,
 * and send their lists every five minutes. An operator keeps asking how the
 * jobs and the hosts are doing. cron_plan.h has the scenario, and
 * cron_checker.h and cron_accounts.h the checks.
 */
#ifndef TESTS_SIM_FLEET_CRON_H
#define TESTS_SIM_FLEET_CRON_H

#include "tests/sim/fleet/plan.h"

/* Start the tasks of the scenario. They run until the simulation ends. */
void cron_begin(struct fault *fault);

#endif
