/* SPDX-License-Identifier: Apache-2.0 */
/* The first step of a run, which finds the program and opens the store. Each
 * function performs the action that is named beside it; see fsm/action.h. */
#ifndef LOCKRUN_PREPARE_H
#define LOCKRUN_PREPARE_H

#include "cmd/lockrun/run/run.h"

void run_prepare(struct run *run);         /* ACTION_PREPARE */
void run_sleep_jitter(struct run *run);    /* ACTION_SLEEP_JITTER */
void run_capture_signals(struct run *run); /* ACTION_CAPTURE_SIGNALS */
void run_open_store(struct run *run);      /* ACTION_OPEN_STORE */
void run_open_session(struct run *run);    /* ACTION_OPEN_SESSION */

#endif
