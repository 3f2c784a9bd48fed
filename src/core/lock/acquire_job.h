/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of ACQUIRE that concerns the record of a job (core/job/job.h). For a
 * lock that is no job, these functions do nothing. Private to the core.
 */
#ifndef HF_CORE_ACQUIRE_JOB_H
#define HF_CORE_ACQUIRE_JOB_H

#include "core/op.h"

/*
 * Check the run that the request describes, and copy it to our holder record.
 * Our grant id must be set. Returns false if the operation has failed.
 */
bool hf_acquire_prepare_run(struct hf_op *op);

/* Return whether our grant may write the job's record. False if the client has
 * gone. */
bool hf_acquire_is_job(const struct hf_op *op);

/*
 * Return whether the record, as it was last read, keeps us from running: we are
 * a duplicate, or we have a period and the record is damaged or finds no room.
 */
bool hf_acquire_job_refuses(const struct hf_op *op);

/* Tell the client why that is so, and end the operation. We must have no row in
 * the queue. */
void hf_acquire_refuse_run(struct hf_op *op);

/*
 * Add the job's record, with our run, to a transaction that grants us the key.
 * If out of memory, fails the operation and returns false.
 */
bool hf_acquire_put_job(struct hf_op *op);

#endif
