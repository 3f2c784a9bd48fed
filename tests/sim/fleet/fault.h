/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Injects the faults that the simulation's scenario (plan.h) lists. Each fault
 * has a task (a coroutine, see task.h), which injects the fault at its start
 * time. If the fault has a duration, the task removes the fault afterwards. The
 * task also reports to the checker (checker.h, paths.h) which guarantees do not
 * apply meanwhile.
 */
#ifndef TESTS_SIM_FLEET_FAULT_H
#define TESTS_SIM_FLEET_FAULT_H

/* Start one task for each fault in fleet.plan. */
void faults_begin(void);

#endif
