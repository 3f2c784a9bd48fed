/* SPDX-License-Identifier: Apache-2.0 */
/* Puts the status of a job (core/job/job_status.h) into words and figures. */
#ifndef HF_CORE_JOB_DESCRIBE_H
#define HF_CORE_JOB_DESCRIBE_H

#include "core/job/job_status.h"

/*
 * Describe a job for people. This sets all of `to`, but leaves `has_output`,
 * `cluster` and `is_hidden` empty. The function is pure.
 */
void hf_job_describe(const struct hf_job *job,
                     const struct hf_job_situation *situation,
                     struct hf_job_info *to);

#endif
