/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The caches with which an arbiter avoids reads of the store. Their size is
 * bounded, and a missing entry normally costs only a read. Private to the core.
 */
#ifndef HF_CORE_MEMO_H
#define HF_CORE_MEMO_H

#include "base/hash_table.h"
#include "core/record.h"

struct hf_core;
struct hf_op;

/* A hold that this core has granted. */
struct hf_memo_grant {
    /* A hash of the store's identity, the hold's path and the token. */
    uint64_t name;
    struct hf_value holder;
    struct hf_value job; /* the record of the job, if the grant has put one */
    bool has_session_record;
};

/*
 * A set of hashes that forgets old entries. It keeps at least the last 100,000
 * that were added.
 */
struct hf_memo_set {
    struct hf_table recent;
    struct hf_table older;
};

/* All caches of a core. Initialize it with zeros. */
struct hf_memo {
    struct hf_memo_grant *grants;
    struct hf_field_cache *records;
    struct hf_memo_set renewals;
    struct hf_memo_set finished;
};

/*
 * Remember the hold that this ACQUIRE has just put, so that neither its release
 * nor its first renewal has to read it. Takes ownership of the operation's
 * `holder_value` and `job.value`.
 */
void hf_memo_put_grant(struct hf_op *op);

/*
 * Return the remembered hold with this path and token, or NULL. The result is
 * valid until the next hf_memo_put_grant.
 */
const struct hf_memo_grant *hf_memo_grant(const struct hf_core *core,
                                          const char *path, uint64_t token);

/*
 * Return the cache of decoded records, creating it on first use. Returns
 * NULL outside an arbiter, or if out of memory.
 */
struct hf_field_cache *hf_memo_records(struct hf_core *core);

/*
 * Return the hash under which a successful renewal is cached. It covers the
 * session, the holds that the renewal lists, and the lease's `version`
 * (lease_version in store/store.h). The store changes the version when the
 * lease loses a hold. So if a later renewal has the same hash, its holds still
 * exist and need not be read.
 *
 * A `version` of 0 promises nothing. The result is then 0, which is never
 * cached.
 */
uint64_t hf_memo_digest(const struct hf_core *core, const char *session,
                        const struct hf_renew_in *renew, uint64_t version);

/*
 * Add a hash from hf_memo_digest to the cache, or look it up. A cached hash
 * means: while the lease has this version, all these holds exist and the
 * session is not revoked.
 */
void hf_memo_put_renewal(struct hf_memo *memo, uint64_t digest);
bool hf_memo_has_renewal(struct hf_memo *memo, uint64_t digest);

/*
 * Remember, or look up, that the job of this grant has reported its result. Any
 * further ACQUIRE with that grant id is then a copy that was delayed on its
 * way, and must not get the key. Only an arbiter remembers this.
 */
void hf_memo_put_finished(struct hf_core *core, const char *key,
                          const uint8_t grant[HF_GRANT_ID_SIZE]);
bool hf_memo_is_finished(const struct hf_core *core, const char *key,
                         const uint8_t grant[HF_GRANT_ID_SIZE]);

/* Free all caches. */
void hf_memo_clear(struct hf_memo *memo);

#endif
