/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A key cache is a buffer with the records of one lease, as its holder last saw
 * them. It lets a renewal read its keys without the store lock, and lets the
 * holder restore them after a loss of data. embedded.h explains the terms, and
 * how errors are reported.
 */
#ifndef HF_STORE_SQLITE_KEY_CACHE_H
#define HF_STORE_SQLITE_KEY_CACHE_H

#include "store/sqlite/embedded.h"

/* The largest size of a key cache, in bytes. */
enum { HF_SQLITE_CACHE_MAX = 64 * 1024 * 1024 };

/*
 * Append a copy of `record`. If memory runs out, cache->failed is set. This
 * function and the next two work only in memory, and need no lock.
 */
void hf_sqlite_cache_add(struct hf_buf *cache, const struct hf_record *record);

/*
 * Read the record at the offset *at, which starts as 0, and advance the offset.
 * The record points into the cache. Returns false at the end.
 */
bool hf_sqlite_cache_next(const struct hf_buf *cache, size_t *at,
                          struct hf_record *record);

/* Find the record of `key`. Returns false if the cache does not have it. */
bool hf_sqlite_cache_find(const struct hf_buf *cache, struct hf_bytes key,
                          struct hf_record *record);

/*
 * Read the keys of our leases in the open transaction, and update the key
 * caches. Also update what other processes use to recover those keys after a
 * loss of data: the copy of each cache in the lease's session file, and the
 * kernel lock that shows which revision we rely on (liveness_lock.h). This must
 * happen before the client is told that it has a key.
 */
bool hf_sqlite_cache_update(struct hf_sqlite *sq);

/* Call hf_sqlite_cache_update if another process may have changed our keys. */
bool hf_sqlite_cache_refresh(struct hf_sqlite *sq);

/*
 * If this TXN request has read the key with the epoch, keep a copy of that key,
 * because it is read after each renewal.
 */
void hf_sqlite_cache_epoch(struct hf_sqlite *sq,
                           const struct hf_store_request *request);

/*
 * Returns whether the key cache of a lease of ours is still current. This does
 * not need the store lock, and false is not an error.
 */
bool hf_sqlite_cache_is_valid(struct hf_sqlite *sq,
                              const struct hf_sqlite_lease *own);

/*
 * Answer a TXN request from the caches, without the store lock. This works only
 * if the request consists of GETs of cached keys, and the caches are current.
 * Otherwise the result is false, which is not an error.
 */
bool hf_sqlite_cache_answers(struct hf_sqlite *sq,
                             struct hf_store_request *request);

/*
 * Write the cached keys of `lease` back to the database, with their old
 * revisions. Does nothing if the lease has expired.
 */
void hf_sqlite_reclaim_keys(struct hf_sqlite *sq,
                            const struct hf_sqlite_lease *lease);

#endif
