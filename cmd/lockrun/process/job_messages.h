/* SPDX-License-Identifier: Apache-2.0 */
/* The messages and --json events about the processes of a job, for job.c. These
 * functions only report: they decide nothing and send no signals. */
#ifndef LOCKRUN_JOB_MESSAGES_H
#define LOCKRUN_JOB_MESSAGES_H

#include "cmd/lockrun/process/job.h"

/* Reports the processes in `refused`, which we were not permitted to signal.
 * Prints at most one line per job. Empties `refused`. */
void job_report_refused(struct job *job, struct pids *refused);
/* Reports the processes that are still there after SIGKILL. Each process is
 * reported only once per job. */
void job_report_stuck(struct job *job);
/* Prints a message about the processes that are still running after the command
 * has exited. With --leftover=kill, the message appears only with --verbose. */
void job_report_leftovers(struct job *job);
/* If any processes have outlived the command, writes the --json event about
 * them and sets job->has_leftovers. */
void job_event_leftovers(struct job *job);
/* Writes the --json event for the command's exit. */
void job_event_ended(const struct job *job);

#endif
