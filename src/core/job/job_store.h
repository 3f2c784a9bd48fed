/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the record of a job (core/job/job.h). An operation reads the
 * record, changes a copy of it, and puts that copy on condition that the record
 * is unchanged. Private to the core.
 */
#ifndef HF_CORE_JOB_STORE_H
#define HF_CORE_JOB_STORE_H

#include "core/job/job.h"
#include "core/record.h"

struct hf_op;

#define HF_PATH_JOBS HF_PATH_ROOT "job/"
/* Says when a job last ran without getting a record, in the format of a job. */
#define HF_PATH_UNRECORDED HF_PATH_ROOT "unrecorded"

/* What an operation knows of the record at op->paths.job. Until it has read the
 * record, it assumes that there is none. */
struct hf_stored_job {
    bool is_read;
    /* It is from the index of jobs or the cache of grants, and may be out of
     * date. So it may only be used for a write with hf_job_guard, and never for
     * an answer. */
    bool is_cached;
    /* The record cannot be parsed. A write replaces it. */
    bool is_damaged;
    uint64_t revision;     /* of the record's last change; 0 if it is absent */
    struct hf_job *stored; /* allocated; NULL if it is absent or damaged */
    struct hf_value value; /* what the operation has last put */
};

/*
 * Decode a record below HF_PATH_JOBS, and put its key into job->last.key.
 * Errors: NOMEM, DAMAGED. After an error `job` is zero, except for the key if
 * the path has a valid one.
 */
enum hf_err hf_job_decode(const struct hf_record *record, struct hf_job *job);

/* The same, but use and fill `cache`, which may be NULL. */
enum hf_err hf_job_cache_decode(struct hf_field_cache *cache,
                                const struct hf_record *record,
                                struct hf_job *job);

/* Return false if the record certainly lacks `has_new_outcome`. This is much
 * faster than decoding it. */
bool hf_job_may_have_new_outcome(const struct hf_record *record);

/* Encode a record, replacing *to. Errors: NOMEM. */
enum hf_err hf_job_encode(const struct hf_job *job, struct hf_value *to);

/*
 * Remember in op->job the record that was just read, which is NULL if there is
 * none. Errors: NOMEM; the record then counts as not read.
 */
enum hf_err hf_job_remember(struct hf_op *op, const struct hf_record *record);

/* Forget the remembered record, so that it counts as not read. */
void hf_job_forget(struct hf_op *op);

/* Get a copy of the remembered record, for the caller to change. */
void hf_job_get(const struct hf_op *op, struct hf_job *job);

/* Return whether a write would create a record that the caller of op->request
 * has no room for. */
bool hf_job_has_no_room(const struct hf_op *op);

/* Fail the operation for that reason. */
void hf_job_fail_for_room(struct hf_op *op);

/* Add the condition that the record is still the remembered one. */
void hf_job_guard(struct hf_op *op);

/*
 * Set the version and the time of `job`, and add its put at `path` to the THEN
 * side of the transaction. Errors: NOMEM; nothing is added then.
 */
enum hf_err hf_job_put(struct hf_op *op, const char *path, struct hf_job *job);

/* Set op->paths for `key`, and send a transaction that only reads its record.
 */
void hf_job_send_read(struct hf_op *op, const char *key);

/* Send a transaction that only puts `job`, if its record and the epoch record
 * are unchanged. Fails the operation if out of memory. */
void hf_job_send_write(struct hf_op *op, struct hf_job *job);

/* Free the memory of `state`. */
void hf_stored_job_clear(struct hf_stored_job *state);

#endif
