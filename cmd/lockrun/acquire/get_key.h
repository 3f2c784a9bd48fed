/* SPDX-License-Identifier: Apache-2.0 */
/* The second step of a run, which acquires the key. Each function performs the
 * action that is named beside it; see fsm/action.h. */
#ifndef LOCKRUN_GET_KEY_H
#define LOCKRUN_GET_KEY_H

#include "cmd/lockrun/run/run.h"

void run_wait_for_store(struct run *run);     /* ACTION_WAIT */
void run_choose_key(struct run *run);         /* ACTION_CHOOSE_KEY */
void run_list_slots(struct run *run);         /* ACTION_LIST_SLOTS */
void run_await_dying_holder(struct run *run); /* ACTION_AWAIT_DYING_HOLDER */
void run_find_outer(struct run *run);         /* ACTION_FIND_OUTER */
void run_look_up_outer(struct run *run);      /* ACTION_LOOK_UP_OUTER */
void run_join_outer(struct run *run);         /* ACTION_JOIN_OUTER */
void run_report_waiting(struct run *run);     /* ACTION_REPORT_WAITING */
void run_report_waiting_for_slot(
    struct run *run); /* ACTION_REPORT_WAITING_FOR_SLOT */
void run_report_place_lost(struct run *run); /* ACTION_REPORT_PLACE_LOST */
void run_report_retry(struct run *run);      /* ACTION_REPORT_RETRY */
void run_report_delay(struct run *run);
void run_report_signal(struct run *run); /* ACTION_REPORT_SIGNAL */
void run_report_busy(struct run *run);   /* ACTION_REPORT_BUSY */

#endif
