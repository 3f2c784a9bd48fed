/* SPDX-License-Identifier: Apache-2.0 */
/* The third step of a run, which starts the job and stops it before its lease
 * ends. Each function performs the action that is named beside it; see
 * fsm/action.h. */
#ifndef LOCKRUN_SUPERVISE_H
#define LOCKRUN_SUPERVISE_H

#include "cmd/lockrun/run/run.h"

void run_start_job(struct run *run);        /* ACTION_START_JOB */
void run_watch_job(struct run *run);        /* ACTION_WATCH_JOB */
void run_set_deadlines(struct run *run);    /* ACTION_SET_DEADLINES */
void run_write_state(struct run *run);      /* ACTION_WRITE_STATE */
void run_report_doubt(struct run *run);     /* ACTION_REPORT_DOUBT */
void run_report_renewal(struct run *run);   /* ACTION_REPORT_RENEWAL */
void run_terminate_job(struct run *run);    /* ACTION_TERMINATE_JOB */
void run_kill_job(struct run *run);         /* ACTION_KILL_JOB */
void run_end_job(struct run *run);          /* ACTION_END_JOB */
void run_report_outcome(struct run *run);   /* ACTION_REPORT_OUTCOME */
void run_report_survivors(struct run *run); /* ACTION_REPORT_SURVIVORS */
void run_record_job_gone(struct run *run);  /* ACTION_RECORD_JOB_GONE */
void run_report_release(struct run *run);   /* ACTION_REPORT_RELEASE */
void run_report_lost_job_gone(
    struct run *run); /* ACTION_REPORT_LOST_JOB_GONE */

#endif
