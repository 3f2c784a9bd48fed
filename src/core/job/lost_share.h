/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared runs that are lost. A job's record does not name the shared runs in
 * progress, because they would all contend for it. So such a run is known to be
 * lost only because its share has ended with its lease. The index of jobs
 * (core/job/job_index.h) notices that. Private to the core.
 */
#ifndef HF_CORE_LOST_SHARE_H
#define HF_CORE_LOST_SHARE_H

#include "core/job/job.h"

struct hf_core;

struct hf_lost_share {
    char key[HF_KEY_SIZE];
    struct hf_job_start start;
    /* When the run counts as lost, and the store whose revision that is. */
    uint64_t revision;
    struct hf_store_identity identity;
};

/* The losses that an arbiter has yet to record. All zeros mean none. */
struct hf_lost_shares {
    struct hf_lost_share *items; /* allocated */
    size_t count;
    size_t capacity;
    bool has_writer; /* An operation is recording them. */
};

/*
 * Make `lost` the last run of `job`, whose record was last changed at the
 * revision `changed`. Returns false, and changes nothing, if the job has had
 * another outcome since, or was retired since.
 */
bool hf_lost_share_apply(const struct hf_lost_share *lost, struct hf_job *job,
                         uint64_t changed);

/*
 * Write the loss into the job's record, if there is one. This happens in the
 * background, and is repeated while the store fails. Returns false if out of
 * memory.
 */
bool hf_lost_share_record(struct hf_core *core,
                          const struct hf_lost_share *lost);

#endif
