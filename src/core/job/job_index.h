/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The index of jobs: a copy in memory of their records, and of whether their
 * keys are held. With it, JOB_LIST counts and searches any number of jobs
 * without reading them from the store. A grant and a release also start from
 * it, to save a read.
 *
 * An internal operation, the *loader*, fills the index page by page. In an
 * arbiter it then watches the store, and keeps the index up to date. Private to
 * the core.
 */
#ifndef HF_CORE_JOB_INDEX_H
#define HF_CORE_JOB_INDEX_H

#include "core/job/job_status.h"

struct hf_core;
struct hf_op;

/* One job. Its strings are in the same allocation. */
struct hf_job_entry {
    struct hf_job_facts facts;
    bool has_output;
    bool is_newly_overdue; /* It was seen overdue, and its record lacks that. */
    bool is_orphaned;      /* as hf_cron_is_orphaned last said */
    /* When the index first had the time from which facts.due counts. */
    struct hf_time due_seen_at;
    /* When the job was last seen in a list, or else first had facts.listed_ms.
     */
    struct hf_time listed_at;
    uint64_t changed; /* the revision of the record's last change */
    /* The run ids of the unfinished run, and of the exclusive holder. */
    uint8_t run_id[HF_GRANT_ID_SIZE];
    uint8_t holder_run_id[HF_GRANT_ID_SIZE];
    hf_lease_id holder_lease; /* 0 if nobody holds the key */
    /* When the index last got a change of the record or the hold, in ms since
     * 1970. A run that is lost was lost by then. */
    int64_t changed_ms;
    /* The host names and the identities of the last and the unfinished run, and
     * their programs. Each is followed by a newline. */
    const char *hosts;
    const char *programs;
    /* The encoded record, without its output. */
    const char *record;
    char key[];
};

/* An index of zeros is empty. */
struct hf_job_index {
    struct hf_job_entry **entries; /* ordered by key */
    size_t count;
    size_t capacity;
    struct hf_cron_index cron;
    bool is_loaded;
    /* Once it is loaded, the index has all changes up to this revision. */
    uint64_t revision;
    /* The revision of the last page. Until the watch has got that far, the
     * record and the hold of a job may be from different revisions. */
    uint64_t loaded_revision;
    /* The store and the epoch in which it was loaded. */
    struct hf_store_identity identity;
    uint32_t epoch;
    struct hf_op *loader;  /* NULL if it has ended */
    struct hf_error error; /* why the loader has ended; OK if it is done */
};

/*
 * Start the loader, unless it is running. `identity` is that of the store's
 * latest answer. If the store or the epoch has changed, the index is emptied
 * first. Outside an arbiter it always is, since nothing keeps it up to date.
 */
void hf_job_index_open(struct hf_core *core,
                       const struct hf_store_identity *identity);

/* What an operation waits for before it uses the index. */
struct hf_index_wait {
    uint64_t revision;
    struct hf_time give_up_at;
};

/* Return a wait for the revision at which the store has just answered `op`. */
struct hf_index_wait hf_index_wait_for_answer(const struct hf_op *op);

/*
 * Return true if the index is complete, and not older than that revision.
 * Otherwise the operation has failed, or its timer is set so that it can ask
 * again.
 */
bool hf_job_index_require(struct hf_op *op, const struct hf_index_wait *wait);

/* Without an arbiter: make the loaded index look as if `list` had been synced.
 * Returns false if out of memory. */
bool hf_job_index_add_crontabs(struct hf_core *core,
                               const struct hf_cron_list *list);

/*
 * Remember in op->job what the index has for `key`, with `is_cached` set.
 * op->paths must be those of `key`. Returns false if the record has to be read
 * from the store instead.
 */
bool hf_job_index_recall(struct hf_op *op, const char *key);

/*
 * Give the index the record that `op` has just committed at op->paths.job, so
 * that the next run need not wait for the watch. The record must have no
 * unfinished run, which would seem to be lost until the watch brings its hold.
 * `job` is what op->job.value encodes, which saves parsing that. It gets `key`,
 * and loses its output.
 */
void hf_job_index_put_written(struct hf_op *op, const char *key,
                              struct hf_job *job);

/* Return the entry of `key`, or NULL. */
struct hf_job_entry *hf_job_index_find(const struct hf_job_index *index,
                                       const char *key);

/* Return the position of the first entry whose key is not less than `key`. */
size_t hf_job_index_seek(const struct hf_job_index *index, const char *key);

/* Return whether the unfinished run of the job still holds its key. */
bool hf_job_entry_is_held(const struct hf_job_entry *entry);

/*
 * Return what is expected of the job. If the index has known its last success
 * for longer than is expected, the job is overdue, whatever date a fast clock
 * has given that success. The result then has a date that says so.
 */
struct hf_due hf_job_entry_due(const struct hf_core *core,
                               const struct hf_job_entry *entry);

/* Decode the entry's record, as hf_job_decode does. */
enum hf_err hf_job_entry_decode(const struct hf_job_entry *entry,
                                struct hf_job *job);

/* Free all entries. */
void hf_job_index_clear(struct hf_job_index *index);

#endif
