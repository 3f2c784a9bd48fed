/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of which keys exist and which leases they are on. It may be outdated,
 * so it is used only to choose the cheaper kind of request, and never decides
 * the result of a request. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_WATCH_CACHE_H
#define HF_STORE_ETCD_WATCH_CACHE_H

#include "base/hash_table.h"
#include "store/etcd/task.h"

/*
 * Return a hash of the key, which is never 0 and differs from handle to handle.
 */
uint64_t hf_etcd_key_hash(const struct hf_etcd *etcd, struct hf_bytes key);
/*
 * Two estimates from the cache. hf_etcd_count_seen tells whether `key` exists
 * on a lease or, if `key` ends with "//", how many keys on leases begin with
 * `key`. hf_etcd_count_keys tells how many keys are on `lease`. These are the
 * functions `count_seen` and `count_keys` of struct hf_store_traits.
 */
uint64_t hf_etcd_count_seen(const void *etcd, struct hf_bytes key);
int64_t hf_etcd_count_keys(const void *etcd, hf_lease_id lease);
/*
 * Note that a transaction has shown `key` to be on `lease`. A `lease` of 0
 * means that the key has no lease or does not exist.
 */
void hf_etcd_cache_set(struct hf_etcd *etcd, struct hf_bytes key,
                       hf_lease_id lease);
/*
 * Add a record that the sweep (see lease/sweep.h) has read, unless the watch
 * has reported a newer state of its key.
 */
void hf_etcd_cache_fill(struct hf_etcd *etcd, const struct hf_record *record);
/*
 * Apply an event from the watch on all keys of the store (watch.c) to the cache
 * and to the table of leases.
 */
void hf_etcd_cache_take(struct hf_etcd *etcd, const Hf__Event *event);
/*
 * Add to `leases` each lease that has ended, but on which the cache still
 * counts keys. Its id is also the item. Some are left out if memory runs out.
 */
void hf_etcd_cache_find_ended(const struct hf_etcd *etcd,
                              struct hf_table *leases);
/* Count no keys any more on the leases in such a table. */
void hf_etcd_cache_drop_counts(struct hf_etcd *etcd,
                               const struct hf_table *leases);
/*
 * Empty the cache, because events may have been missed. Until a sweep has read
 * all keys again, hf_etcd_count_seen reports every key as existing, and
 * hf_etcd_count_keys returns -1.
 */
void hf_etcd_cache_reset(struct hf_etcd *etcd);

#endif
