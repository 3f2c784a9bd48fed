/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a small job under the real lockrun, so that `lockctl doctor` finds out
 * whether this host's kernel and seccomp filter allow what lockrun needs.
 */
#ifndef LOCKCTL_DOCTOR_TRIAL_JOB_H
#define LOCKCTL_DOCTOR_TRIAL_JOB_H

#include "base/err.h"

/*
 * Runs the job with a temporary store and without the host's settings, so that
 * it takes no real lock and triggers no hook. Returns the exit status of
 * lockrun, or -1 if the trial could not be set up. Unless the result is 0,
 * `error` says why.
 */
int trial_job_run(struct hf_error *error);

#endif
