/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sweep is a periodic scan of etcd. It finds leases that the watch has
 * missed, and keys that a dead arbiter has left behind. Only for
 * src/store/etcd; state.h explains the other terms.
 *
 * The sweep revokes a backing lease that has keys but no lease record.
 */
#ifndef HF_STORE_ETCD_LEASE_SWEEP_H
#define HF_STORE_ETCD_LEASE_SWEEP_H

#include "base/hash_table.h"
#include "store/etcd/task.h"

/*
 * The state of the sweep. A sweep first reads all lease records and then, if
 * `reads_keys`, all keys. It reads both in pages.
 */
struct hf_etcd_sweep {
    enum { HF_SWEEP_IDLE, HF_SWEEP_LEASES, HF_SWEEP_KEYS } step;
    unsigned int number;
    struct hf_task *task;               /* the page in flight, or NULL */
    uint64_t revision;                  /* that of the first page */
    char after[HF_STORE_KEY_BYTES_MAX]; /* the last key that was read */
    size_t after_size;
    /* The backing leases that this sweep must not revoke, because they have a
     * lease record or a key newer than `revision`, or because the sweep has
     * revoked them already. */
    struct hf_table backings;
    /* If this sweep fills the cache of keys (watch/cache.h), the hashes of the
     * keys that the watch has reported since the sweep began. What the sweep
     * reads about these keys may be older than the watch's report, so the sweep
     * must not overwrite their entries in the cache. */
    struct hf_table changed;
    /* The leases that have ended, and on which the cache counts keys although
     * this sweep has read none so far. The watch may have lost the deletes. */
    struct hf_table ended;
    struct hf_time began;
    struct hf_time page_at;
    struct hf_time leases_at; /* when the next sweep begins */
    struct hf_time keys_at; /* when the next sweep that reads the keys begins */
    /* The page that was just read must be read again, with its full key range.
     * hf_etcd_narrow (watch/sample.h) had shortened the range, and the page was
     * not full. That would look like the end of the keys, although more may
     * follow beyond the shortened range. */
    bool is_wide;
    bool reads_keys;
    /* This sweep also sends keep-alives for the backing leases. */
    bool keeps_alive;
    bool fills_cache;
    /* LEASE_SHOW requests about all leases (HF_LEASE_ALL), which a sweep
     * answers after it has read all lease records. Those in `waiting` need the
     * next sweep, and those in `served` are answered by the running sweep. */
    struct hf_task_list waiting;
    struct hf_task_list served;
};

/*
 * Schedule a sweep that reads the keys, within a second. Call this when there
 * may be keys whose lease has no record.
 */
void hf_etcd_sweep_soon(struct hf_etcd *etcd);
/* If a sweep is running, abort it and schedule another one within a second. */
void hf_etcd_sweep_abort(struct hf_etcd *etcd);
/*
 * Begin a sweep or read its next page, if that is due. Returns when to call
 * this function again.
 */
struct hf_time hf_etcd_sweep_tick(struct hf_etcd *etcd);
/* Process one page that the sweep has read from etcd, and free the task. */
void hf_etcd_sweep_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
