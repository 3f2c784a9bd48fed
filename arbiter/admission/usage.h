/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts what each identity has created in the store through this arbiter:
 * sessions, their holds, and records that outlive a session. The counts are
 * kept in memory, so each arbiter counts separately. A session can move between
 * arbiters or outlive an arbiter, so its number of holds is corrected with the
 * store's own count. If memory runs out, the counts are too low.
 */
#ifndef ARBITER_ADMISSION_USAGE_H
#define ARBITER_ADMISSION_USAGE_H

#include <sys/queue.h>

#include "arbiter/shard/shard.h"
#include "base/hash_table.h"
#include "base/timers.h"

/* A limit that applies to each identity. The option --identity-NAME sets it,
 * where NAME is `name`. */
struct identity_limit {
    const char *name;
    unsigned int most;
};

enum usage_kind {
    USAGE_SESSIONS,
    USAGE_RECORDS,
    USAGE_WITHDRAWALS,
    USAGE_JOBS,
    USAGES
};

/* What one identity has in the store. The struct must not be moved or freed
 * while any of its counts is above zero. */
struct usage_account {
    uint64_t id; /* a hash of the identity */
    uint64_t used[USAGES];
    /* The jobs that may be evicted once their periods are over, oldest first.
     * The list is initialized at its first use. */
    TAILQ_HEAD(usage_jobs, usage_job) evictable_jobs;
};

/* To initialize this struct, set the first three members and zero the
 * others. */
struct usage {
    const struct arbiter_context *context;
    const struct shard_list *shards;

    struct identity_limit limits[USAGES];

    struct hf_table charges;
    struct hf_timers timers;
};

/* Return the limit that the request would exceed, or NULL if there is none. */
const struct identity_limit *usage_check(const struct usage *usage,
                                         const struct usage_account *account,
                                         const struct hf_request *request);
/*
 * If the request may create the record of a job, and the identity has as many
 * as it may, choose an old job whose record the caller must evict. Returns the
 * shard of that job, and writes its key to `key`; it is counted until
 * usage_end_eviction. Otherwise returns NULL. If room is needed and no job can
 * make it, sets request->is_at_job_limit.
 */
const struct shard *usage_make_room(struct usage *usage,
                                    struct usage_account *account,
                                    struct hf_request *request,
                                    char key[HF_KEY_SIZE]);
/* Handle the answer to an eviction. A record that has stayed goes on counting.
 */
void usage_end_eviction(struct usage *usage, const struct hf_request *request);
/* Has the session with this lease reached HF_SESSION_HOLDS_MAX holds? */
bool usage_session_is_full(const struct usage *usage,
                           const struct usage_account *account,
                           hf_lease_id lease);
/* Update the counts with what an answered request has added to the store of
 * `shard` or removed from it. */
void usage_update(struct usage *usage, struct usage_account *account,
                  const struct shard *shard, const struct hf_request *request);
/* Like usage_update, for an identity that has no limits. Nothing is charged,
 * but the request may have changed a job of another identity. */
void usage_update_exempt(struct usage *usage, const struct shard *shard,
                         const struct hf_request *request);
/* Stop counting the sessions and records that have expired by now. */
void usage_expire(struct usage *usage);
/* Free all memory, and set the counts of all accounts to zero. */
void usage_clear(struct usage *usage);

#endif
