/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts what each identity has left in the store through this arbiter:
 * sessions, their holds, and records that outlast them. It is in memory, so
 * each arbiter counts by itself. But a session may move between arbiters, or
 * outlive one, so its holds are compared with the count of the store. Without
 * memory, something is not counted.
 */
#ifndef ARBITER_ADMISSION_USAGE_H
#define ARBITER_ADMISSION_USAGE_H

#include "arbiter/shard/shard.h"
#include "base/hash_table.h"
#include "base/timers.h"

/* A limit for each identity. Its option is --identity-NAME. */
struct identity_limit {
    const char *name;
    unsigned int most;
};

enum usage_kind { USAGE_SESSIONS, USAGE_RECORDS, USAGE_RESULTS, USAGES };

/* What one identity has in the store. It must not move while it has anything.
 */
struct usage_account {
    uint64_t id; /* a hash of the identity */
    uint64_t used[USAGES];
};

/* Set the first three members, and zero the others. */
struct usage {
    const struct arbiter_context *context;
    const struct shard_list *shards;

    struct identity_limit limits[USAGES];

    struct hf_table charges;
    struct hf_timers timers;
};

/* Returns the limit that the request would exceed, or NULL. */
const struct identity_limit *usage_check(const struct usage *usage,
                                         const struct usage_account *account,
                                         const struct hf_request *request);
/* Does the session with this lease have as many holds as it may? */
bool usage_session_is_full(const struct usage *usage,
                           const struct usage_account *account,
                           hf_lease_id lease);
/* Count what a request that the service has answered has added or removed. */
void usage_note(struct usage *usage, struct usage_account *account,
                const struct hf_request *request);
/* Forget what is gone from the store by now. */
void usage_expire(struct usage *usage);
/* Forget everything, so that all accounts are empty. */
void usage_clear(struct usage *usage);

#endif
