/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages and events about the job's processes: which ones are left, and which
 * do not end. Decides nothing and sends no signals. Used by job.c only.
 */
#ifndef LOCKRUN_JOB_MESSAGES_H
#define LOCKRUN_JOB_MESSAGES_H

#include "cmd/lockrun/job.h"

/* Reports each process that could not be signalled, once. Empties the list. */
void job_tell_refused(struct job *job, struct pids *refused);
/* Reports each process that is still there after SIGKILL, once. */
void job_tell_stuck(struct job *job);
/* Reports processes that are still running after the command has exited. */
void job_tell_leftovers(struct job *job);
/* The --json event for the command's exit. */
void job_event_ended(const struct job *job);

#endif
