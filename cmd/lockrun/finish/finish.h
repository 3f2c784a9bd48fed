/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of a run, which reports it, and then restarts or exits. Each
 * function performs the action that is named beside it; see fsm/action.h. */
#ifndef LOCKRUN_FINISH_H
#define LOCKRUN_FINISH_H

#include "cmd/lockrun/run/run.h"

void run_finish(struct run *run);         /* ACTION_FINISH */
void run_report_restart(struct run *run); /* ACTION_REPORT_RESTART */
void run_pause(struct run *run);          /* ACTION_PAUSE */
_Noreturn void run_exit(struct run *run); /* ACTION_EXIT */

#endif
