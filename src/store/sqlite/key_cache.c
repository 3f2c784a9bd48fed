/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A key cache is a process's copy of the keys of one of its leases; see
 * key_cache.h. A renewal reads the keys from the cache, so that it need not
 * take the store lock. After a loss of data the keys are written back to the
 * database from the cache.
 *
 * While its caches have keys, a process holds a liveness lock. That is a kernel
 * lock on the store's directory, whose offset shows other processes which
 * revision this process relies on.
 */
#include "store/sqlite/key_cache.h"

#include <sys/param.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/liveness_lock.h"
#include "store/sqlite/record.h"
#include "store/sqlite/session.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/txn.h"

/* The header of one record in a cache. The key and the value follow it. */
struct entry {
    uint64_t created;
    uint64_t changed;
    uint32_t key_size;
    uint32_t value_size;
};

void hf_sqlite_cache_add(struct hf_buf *cache, const struct hf_record *record)
{
    struct entry entry = {record->created, record->changed,
                          (uint32_t)record->key.size,
                          (uint32_t)record->value.size};

    cache->limit = HF_SQLITE_CACHE_MAX;
    (void)hf_buf_add(cache, &entry, sizeof(entry));
    (void)hf_buf_add(cache, record->key.data, entry.key_size);
    (void)hf_buf_add(cache, record->value.data, entry.value_size);
}

bool hf_sqlite_cache_next(const struct hf_buf *cache, size_t *at,
                          struct hf_record *record)
{
    struct entry entry;
    const char *key;

    if (*at + sizeof(entry) > cache->size)
        return false;
    memcpy(&entry, cache->data + *at, sizeof(entry));
    key = cache->data + *at + sizeof(entry);
    *at += sizeof(entry) + entry.key_size + entry.value_size;
    if (entry.key_size > HF_STORE_KEY_BYTES_MAX ||
        entry.value_size > HF_STORE_VALUE_BYTES_MAX || *at > cache->size)
        return false;
    *record =
        (struct hf_record){.key = {key, entry.key_size},
                           .value = {key + entry.key_size, entry.value_size},
                           .created = entry.created,
                           .changed = entry.changed};
    return true;
}

bool hf_sqlite_cache_find(const struct hf_buf *cache, struct hf_bytes key,
                          struct hf_record *record)
{
    for (size_t at = 0; hf_sqlite_cache_next(cache, &at, record);) {
        if (hf_bytes_is_equal(record->key, key))
            return true;
    }
    return false;
}

/* ---- filling ---- */

static void update_cache_of(struct hf_sqlite *sq, struct hf_sqlite_lease *own)
{
    sqlite3_stmt *rows = hf_db_keys_of(&sq->db, own->id);
    struct hf_bytes old = {own->cache.data, own->cache.size};
    struct hf_buf cache = {.size = 0};
    struct hf_db_row row;

    while (hf_db_next(&sq->db, rows, &row))
        hf_sqlite_cache_add(&cache, &row.record);
    if (hf_db_check(&sq->db, cache.failed ? SQLITE_NOMEM : SQLITE_OK) &&
        !hf_bytes_is_equal(old, (struct hf_bytes){cache.data, cache.size}) &&
        hf_sqlite_session_write_cache(sq, own->fd, &cache)) {
        hf_buf_clear(&own->cache);
        own->cache = cache;
        sq->liveness_is_old = true;
    } else {
        hf_buf_clear(&cache);
    }
}

bool hf_sqlite_cache_update(struct hf_sqlite *sq)
{
    int64_t ttl_ms = 0;

    sq->cached = 0;
    for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next) {
        update_cache_of(sq, own);
        if (own->cache.size)
            ttl_ms = MAX(ttl_ms, own->ttl_ms);
    }
    if (!hf_db_ok(&sq->db))
        return false;
    if (!ttl_ms)
        hf_sqlite_liveness_unlock(sq);
    else if (sq->liveness_is_old &&
             !hf_sqlite_liveness_lock(sq, sq->db.meta.revision, ttl_ms))
        return false;
    sq->liveness_is_old = false;
    sq->cached = sq->commit.highest;
    return true;
}

bool hf_sqlite_cache_refresh(struct hf_sqlite *sq)
{
    uint64_t before = sq->liveness;

    /* Skip the update if the caches are current, or if our leases have no keys.
     * Other processes learn of a lease only from its keys, so they cannot have
     * changed a lease that has none.
     *
     * Having no liveness lock normally shows that we have no keys. It does not
     * after a failed commit (`cached` is 0), because that commit may have taken
     * effect and given us keys. */
    if ((!before && (sq->cached || !sq->leases)) ||
        sq->cached == sq->commit.highest)
        return hf_db_ok(&sq->db);
    /* If the update has moved our liveness lock, check that the database file
     * was not replaced. If it was, another process may be recovering the store
     * at this moment. That process may have searched for liveness locks before
     * we moved ours, and so would not know that we rely on the keys that we
     * have just read from the old file. */
    return hf_sqlite_cache_update(sq) &&
           (sq->liveness == before || hf_sqlite_check_in_place(sq, false));
}

void hf_sqlite_cache_epoch(struct hf_sqlite *sq,
                           const struct hf_store_request *request)
{
    for (size_t i = 0; i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];
        size_t count;
        const struct hf_action *side = hf_db_side(branch, &count);

        for (size_t j = 0; j < count; j++) {
            const struct hf_record *record = branch->results[j].records;

            if (side[j].kind == HF_DO_GET && record &&
                hf_is_epoch_key(record->key)) {
                hf_buf_reset(&sq->epoch_cache);
                hf_sqlite_cache_add(&sq->epoch_cache, record);
                sq->epoch_cached_at = sq->commit.epoch_changed;
            }
        }
    }
}

/* ---- using ---- */

bool hf_sqlite_cache_is_valid(struct hf_sqlite *sq,
                              const struct hf_sqlite_lease *own)
{
    struct hf_sqlite_session session;

    return (sq->cached || !own->has_keys) &&
           hf_sqlite_session_is_intact(sq, own, &session) &&
           session.changed <= sq->cached;
}

static bool find_cached(struct hf_sqlite *sq, struct hf_bytes key,
                        struct hf_record *record)
{
    for (struct hf_sqlite_lease *own = sq->leases; own; own = own->next) {
        if (hf_sqlite_cache_find(&own->cache, key, record)) {
            record->lease = own->id;
            return hf_sqlite_cache_is_valid(sq, own);
        }
    }
    return sq->epoch_cached_at == sq->commit.epoch_changed &&
           hf_sqlite_cache_find(&sq->epoch_cache, key, record);
}

/*
 * After a renewal the lock logic in src/core reads the keys of the lease, and
 * the key that has the epoch. Like the renewal itself, that read must not wait
 * for the store lock.
 */
bool hf_sqlite_cache_answers(struct hf_sqlite *sq,
                             struct hf_store_request *request)
{
    struct hf_branch *branch = request->branches;
    struct hf_action_result *results;
    struct hf_record record;

    if (request->branch_count != 1 || branch->condition_count ||
        !branch->then_count || !hf_sqlite_is_undisturbed(sq) ||
        !hf_db_is_expected(&sq->db, request))
        return false;
    results = hf_store_alloc(request, branch->then_count * sizeof(*results));
    for (size_t i = 0; i < branch->then_count; i++) {
        if (!results || branch->then[i].kind != HF_DO_GET ||
            !find_cached(sq, branch->then[i].key, &record))
            return false;
        hf_db_result(&sq->db, request, &record, &results[i]);
    }
    branch->held = true;
    branch->results = results;
    return true;
}

/*
 * The keys of an expired lease are not written back, because other processes
 * may have been granted locks that conflict with those keys. If two leases
 * write back the same key, the record with the later revision wins.
 */
void hf_sqlite_reclaim_keys(struct hf_sqlite *sq,
                            const struct hf_sqlite_lease *lease)
{
    struct hf_db *db = &sq->db;
    struct hf_record record;
    struct hf_db_row row;

    if (hf_time_reached(lease->expires, db->now))
        return;
    db->skips_history = true;
    for (size_t at = 0; hf_sqlite_cache_next(&lease->cache, &at, &record) &&
                        record.key.size;) {
        record.lease = lease->id;
        if (!hf_db_get(db, record.key, &row) ||
            (row.record.lease && row.record.changed < record.changed))
            hf_db_put(db, record, lease->ttl_ms);
    }
}
