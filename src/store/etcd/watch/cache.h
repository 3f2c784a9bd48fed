/* SPDX-License-Identifier: Apache-2.0 */
/* What the store probably contains. Only the cost of a request depends on it.
 * Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_WATCH_CACHE_H
#define HF_STORE_ETCD_WATCH_CACHE_H

#include "store/etcd/task.h"

/* Never 0. */
uint64_t hf_etcd_key_hash(const struct hf_etcd *etcd, struct hf_bytes key);
/* See struct hf_store_traits. */
uint64_t hf_etcd_count_seen(const void *etcd, struct hf_bytes key);
int64_t hf_etcd_count_keys(const void *etcd, hf_lease_id lease);
/* The key is on this lease; 0: on none, or it does not exist. */
void hf_etcd_cache_set(struct hf_etcd *etcd, struct hf_bytes key,
                       hf_lease_id lease);
/* The sweep has read this record. */
void hf_etcd_cache_fill(struct hf_etcd *etcd, const struct hf_record *record);
/* The live feed has this event. */
void hf_etcd_cache_take(struct hf_etcd *etcd, const Hf__Event *event);
/* Events may have been missed. Nothing is known until all keys were read. */
void hf_etcd_cache_reset(struct hf_etcd *etcd);

#endif
