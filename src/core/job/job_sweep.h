/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the records of jobs that no longer run. Private to the core. */
#ifndef HF_CORE_JOB_SWEEP_H
#define HF_CORE_JOB_SWEEP_H

#include "core/op.h"

/*
 * Examine the next few records in the background, and delete those that had
 * expired at `now_ms` (hf_job_has_expired). Does nothing if a sweep is in
 * progress or has recently seen all records, or if out of memory.
 */
void hf_job_sweep(struct hf_core *core, int64_t now_ms);

#endif
