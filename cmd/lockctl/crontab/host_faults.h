/* SPDX-License-Identifier: Apache-2.0 */
/* Finds all faults (fault.def) in this machine's crontabs. */
#ifndef LOCKCTL_CRONTAB_HOST_FAULTS_H
#define LOCKCTL_CRONTAB_HOST_FAULTS_H

#include "cmd/lockctl/crontab/user_jobs.h"

/*
 * Gives each fault to model->reporter, also those that concern several users or
 * the sync. Sets *count to the number of lines that use lockrun. Errors: those
 * of host_jobs_read.
 */
enum hf_err host_faults_find(const struct user_jobs *model, unsigned *count,
                             struct hf_error *error);

/* Reports only the keys that several users of a host of the fleet have. Error:
 * NOMEM. */
enum hf_err host_faults_among_users(struct host_jobs *all,
                                    struct hf_error *error);

#endif
