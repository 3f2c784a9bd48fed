/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects whether lockrun's output goes to cron. Cron mails whatever a job
 * prints, so lockrun prints fewer warnings there.
 */
#ifndef LOCKRUN_MAILED_H
#define LOCKRUN_MAILED_H

#include <stdbool.h>

/* Whether standard output and standard error both lead to the same pipe or
 * deleted file, as they do under cron. */
bool is_output_mailed(void);

/*
 * Whether standard error goes to cron, while the shell has connected standard
 * output to a pipe or has truncated a file for it. That has happened before
 * lockrun started, and so also if the job is skipped.
 */
bool is_output_outside_lock(void);

/* Whether standard output and error go to one place that is no terminal, so
 * that the job's output can take a detour through one pipe. */
bool is_output_one_stream(void);

#endif
