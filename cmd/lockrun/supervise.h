/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The second phase of a run, which starts the job and stops it before its lease
 * ends.
 */
#ifndef LOCKRUN_SUPERVISE_H
#define LOCKRUN_SUPERVISE_H

#include "cmd/lockrun/run.h"

/* Runs the job under the key, and releases the key. Returns
 * the exit status. */
int run_job(struct run *run);

#endif
