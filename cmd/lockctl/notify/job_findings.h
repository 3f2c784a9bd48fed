/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a poller's round (poller.h) that is about jobs. */
#ifndef LOCKCTL_NOTIFY_JOB_FINDINGS_H
#define LOCKCTL_NOTIFY_JOB_FINDINGS_H

#include "cmd/lockctl/notify/poller.h"

/* Reads the jobs that have a problem, or have had one, a skip or a miss, and
 * passes that to the tracker. Errors: those of jobs_read. */
enum hf_err job_findings_read(struct poller *poller, struct hf_error *error);

#endif
