/* SPDX-License-Identifier: Apache-2.0 */
/* Performs the actions between two attempts of --retry (fsm/action.h). */
#ifndef LOCKRUN_RETRY_H
#define LOCKRUN_RETRY_H

#include "cmd/lockrun/run/run.h"

void run_report_attempt(struct run *run);
void run_clear_attempt(struct run *run);

#endif
