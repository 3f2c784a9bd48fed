/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the plain mistakes in how this machine's crontabs use lockrun. */
#ifndef LOCKCTL_CRONTAB_MISTAKES_H
#define LOCKCTL_CRONTAB_MISTAKES_H

#include "cmd/lockctl/crontab/user_jobs.h"

/*
 * Calls model->report for each mistake, and for each line that is not watched.
 * Sets *count to the number of lines that use lockrun. Errors: those of
 * host_jobs_read.
 */
enum hf_err cron_find_mistakes(const struct user_jobs *model, unsigned *count,
                               struct hf_error *error);

#endif
