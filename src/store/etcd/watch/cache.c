/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of which keys exist and which leases they are on; see cache.h. The
 * live feed, which is the watch on all keys of the store (watch.c), tells this
 * handle which keys are on leases and which leases exist. etcd has had many
 * bugs that lose watch events, so this knowledge is not trusted. It influences
 * which requests are tried, and when, but the result of a request depends only
 * on the conditions of its transaction. In addition, sweep.c reads everything
 * again periodically.
 */
#include "store/etcd/watch/cache.h"

#include <string.h>

#include "base/siphash.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/sample.h"

uint64_t hf_etcd_key_hash(const struct hf_etcd *etcd, struct hf_bytes key)
{
    return hf_siphash(etcd->hash_key, key.size ? key.data : "", key.size) | 1;
}

/*
 * Return the hash under which the key is cached. All keys of a queue, which are
 * equal up to their first "//", share one entry. Deleting one of these keys
 * removes the entry, and the next read of the queue restores it.
 */
static uint64_t entry_of(const struct hf_etcd *etcd, struct hf_bytes key)
{
    const char *cut = key.size ? memmem(key.data, key.size, "//", 2) : NULL;

    if (cut)
        key.size = (size_t)(cut - key.data) + 2;
    return hf_etcd_key_hash(etcd, key);
}

uint64_t hf_etcd_count_seen(const void *context, struct hf_bytes key)
{
    const struct hf_etcd *etcd = context;
    uint64_t entry = entry_of(etcd, key);
    uintptr_t rows = (uintptr_t)hf_table_find(&etcd->row_counts, entry);

    return rows ? rows
                : etcd->sweep.fills_cache || hf_table_find(&etcd->seen, entry);
}

void hf_etcd_cache_set(struct hf_etcd *etcd, struct hf_bytes key,
                       hf_lease_id id)
{
    struct hf_etcd_lease *lease;

    if (id) {
        (void)hf_table_add(&etcd->seen, entry_of(etcd, key),
                           (void *)(uintptr_t)id);
        return;
    }
    /* The key is gone or has no lease. If it was on a lease, give that lease a
     * new lease_version (store.h), so that the holder reads its keys again
     * after the next renewal. If somebody deleted the key with etcdctl, nothing
     * else would tell the holder. */
    id = (uintptr_t)hf_table_remove(&etcd->seen, entry_of(etcd, key));
    lease = hf_etcd_lease_find(etcd, id);
    if (lease)
        lease->version = ++etcd->versions;
}

int64_t hf_etcd_count_keys(const void *context, hf_lease_id lease)
{
    const struct hf_etcd *etcd = context;
    int64_t count;

    if (etcd->sweep.fills_cache)
        return -1;
    count = (intptr_t)hf_table_find(&etcd->key_counts, lease);
    return count ? count : hf_table_find(&etcd->leases, lease) != NULL;
}

static void add_to_count(struct hf_table *counts, uint64_t id, int change)
{
    intptr_t count = (intptr_t)hf_table_remove(counts, id);

    if (count + change > 0)
        (void)hf_table_add(counts, id, (void *)(count + change));
}

static void attach(struct hf_etcd *etcd, const struct hf_record *record)
{
    uint64_t hash = hf_etcd_key_hash(etcd, record->key);
    uint64_t entry = entry_of(etcd, record->key);
    hf_lease_id former = (uintptr_t)hf_table_remove(&etcd->attached, hash);
    bool is_attached =
        record->lease &&
        hf_table_add(&etcd->attached, hash, (void *)(uintptr_t)record->lease);

    hf_etcd_cache_set(etcd, record->key, record->lease);
    add_to_count(&etcd->key_counts, former, -1);
    add_to_count(&etcd->key_counts, record->lease, is_attached);
    if (entry != hash)
        add_to_count(&etcd->row_counts, entry, is_attached - (former != 0));
}

/*
 * A sweep (sweep.c) reads at an older revision than the watch may have reached.
 * If the watch has reported a change of this key during the sweep, `record` may
 * be outdated, so it is ignored.
 */
void hf_etcd_cache_fill(struct hf_etcd *etcd, const struct hf_record *record)
{
    if (!hf_table_find(&etcd->sweep.changed,
                       hf_etcd_key_hash(etcd, record->key)))
        attach(etcd, record);
}

static void take_change(struct hf_etcd *etcd, const struct hf_record *record)
{
    attach(etcd, record);
    if (etcd->sweep.fills_cache && etcd->sweep.step != HF_SWEEP_IDLE)
        (void)hf_table_add(&etcd->sweep.changed,
                           hf_etcd_key_hash(etcd, record->key), etcd);
}

void hf_etcd_cache_take(struct hf_etcd *etcd, const Hf__Event *event)
{
    const Hf__KeyValue *kv = event->kv;
    struct hf_record record;
    hf_lease_id id;

    hf_etcd_sample(etcd, kv);
    if (hf_etcd_record(etcd, kv, &record))
        take_change(etcd, &record);
    else if (hf_etcd_id_of(etcd, kv, "ended/", &id))
        hf_etcd_ended_seen(etcd, id, event->is_delete);
    else if (!event->is_delete)
        (void)hf_etcd_lease_seen(etcd, kv);
    else if (hf_etcd_id_of(etcd, kv, "lease/", &id))
        hf_etcd_lease_absent(etcd, id, (uint64_t)kv->mod_revision);
}

void hf_etcd_cache_find_ended(const struct hf_etcd *etcd,
                              struct hf_table *leases)
{
    for (size_t i = 0; i < etcd->key_counts.room; i++) {
        const struct hf_table_row *row = &etcd->key_counts.rows[i];

        if (row->item && !hf_table_find(&etcd->leases, row->id))
            (void)hf_table_add(leases, row->id, (void *)(uintptr_t)row->id);
    }
}

void hf_etcd_cache_drop_counts(struct hf_etcd *etcd,
                               const struct hf_table *leases)
{
    hf_lease_id id;
    size_t at = 0;

    while ((id = (uintptr_t)hf_table_next(leases, &at)))
        (void)hf_table_remove(&etcd->key_counts, id);
}

void hf_etcd_cache_reset(struct hf_etcd *etcd)
{
    hf_table_clear(&etcd->seen);
    hf_table_clear(&etcd->attached);
    hf_table_clear(&etcd->key_counts);
    hf_table_clear(&etcd->row_counts);
    hf_etcd_sweep_abort(etcd);
    etcd->sweep.fills_cache = true;
}
