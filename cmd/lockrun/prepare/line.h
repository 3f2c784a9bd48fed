/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a run is that of a listed crontab line. */
#ifndef LOCKRUN_PREPARE_LINE_H
#define LOCKRUN_PREPARE_LINE_H

#include "cmd/lockrun/run/run.h"

/* Call this once the store is open. With an arbiter, it tells the state machine
 * the times of our line, or that we are a bystander (struct hf_job_run). */
void run_find_line(struct run *run);

/* Performs ACTION_CHECK_LINE. */
void run_check_line(struct run *run);

#endif
