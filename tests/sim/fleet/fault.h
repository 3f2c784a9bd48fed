/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Injects the faults of the plan. Each fault is a task that sleeps until its
 * start time, injects the fault, sleeps for its duration, and then removes it.
 * The task also reports to the checker (checker.h, paths.h) which guarantees do
 * not apply meanwhile.
 */
#ifndef TESTS_SIM_FLEET_FAULT_H
#define TESTS_SIM_FLEET_FAULT_H

/* Start one task for each fault in fleet.plan. */
void faults_begin(void);

#endif
