/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out the faults of the plan. Each is a task, which begins the fault,
 * sleeps, and heals it. It tells the judge what users now have to put up with.
 */
#ifndef TESTS_SIM_FLEET_FAULT_H
#define TESTS_SIM_FLEET_FAULT_H

void faults_begin(void);

#endif
