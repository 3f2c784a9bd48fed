/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says how a job is doing, from its record and its hold. `lockctl jobs`, the
 * page and the metrics all show this answer, and add no judgement of their own.
 * The functions are pure.
 */
#ifndef HF_CORE_JOB_STATUS_H
#define HF_CORE_JOB_STATUS_H

#include "core/job/job.h"

/* The part of a job's record that decides its state. It is small, because an
 * arbiter has it in memory for every job. */
struct hf_job_facts {
    struct hf_due due;
    int64_t healthy_ms; /* as in struct hf_job */
    bool is_damaged;    /* The record cannot be parsed. */
    bool
        is_unfinished; /* A run was granted the key, and has not released it. */
    bool has_outcome;  /* The last run has reported how it ended. */
    bool has_failures;
};

/* Get the facts of a decoded record. */
struct hf_job_facts hf_job_facts_of(const struct hf_job *job);

/* Return `due` with its age at `now_ms`, and with whether it is overdue. */
struct hf_due hf_due_at(struct hf_due due, int64_t now_ms);

/*
 * Return the state of a job. `is_held` says whether its unfinished run still
 * has the key. A failure comes before everything else, so that neither time nor
 * the start of another run ends its alert, unless that run is a healthy
 * service.
 */
enum hf_job_state hf_job_state_of(const struct hf_job_facts *facts,
                                  bool is_held, int64_t now_ms);

/*
 * Describe a job for people. This sets all of `to`, but leaves `has_output`,
 * `cluster` and `alias` empty. `freeze` is the freeze that covers the key, or
 * NULL.
 */
void hf_job_describe(const struct hf_job *job, bool is_held,
                     const struct hf_freeze *freeze, int64_t now_ms,
                     struct hf_job_info *to);

/*
 * Return whether the answer to a LEASE_SHOW shows that the holder is dead. A
 * store without a server keeps the hold of a dead run until the next run.
 */
bool hf_lease_is_dead(const struct hf_store_request *shown);

#endif
