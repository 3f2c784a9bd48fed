/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the records of jobs to the clusters that get their keys in a move. */
#ifndef HF_CLIENT_JOB_MOVE_H
#define HF_CLIENT_JOB_MOVE_H

#include "api/request.h"

/* Sends a request as root and waits for its answer. Returns whether it has
 * succeeded. */
typedef bool hf_job_move_call(void *context, struct hf_request *request);

/*
 * Move all records that config->map assigns to other clusters out of `cluster`.
 * Every cluster must have begun the move, and `cluster` must be drained. A
 * record is deleted only after it has been copied, so this can be interrupted
 * and repeated. Returns false if a call has failed.
 */
bool hf_jobs_move_out(const struct hf_map_config *config, const char *cluster,
                      hf_job_move_call *call, void *context);

#endif
