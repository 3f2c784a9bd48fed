/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the leases that the watch has missed, and the keys that dead arbiters
 * have left. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_LEASE_SWEEP_H
#define HF_STORE_ETCD_LEASE_SWEEP_H

#include "base/hash_table.h"
#include "store/etcd/task.h"

/* Reads all lease records, and then perhaps all keys, at one revision. */
struct hf_etcd_sweep {
    enum { HF_SWEEP_IDLE, HF_SWEEP_LEASES, HF_SWEEP_KEYS } step;
    unsigned int number;
    struct hf_task *task; /* the page that is on its way */
    uint64_t revision;
    char after[HF_STORE_KEY_BYTES_MAX]; /* the last key that was read */
    size_t after_size;
    struct hf_table backings; /* that have a record, or were revoked */
    struct hf_table changed;  /* hashes of keys that the live feed has had */
    struct hf_time began;
    struct hf_time page_at;
    struct hf_time leases_at; /* when the next one begins */
    struct hf_time keys_at;   /* the same for one that reads the keys */
    bool is_wide;             /* the next page must not be narrowed */
    bool reads_keys;
    bool keeps_alive; /* the backing leases are due for that */
    bool fills_cache;
    /* Requests for HF_LEASE_ALL that wait for the next one, and for this one.
     */
    struct hf_task_list waiting;
    struct hf_task_list served;
};

/* There may be keys whose lease has no record. */
void hf_etcd_sweep_soon(struct hf_etcd *etcd);
/* Give up the one that is running; another one follows soon. */
void hf_etcd_sweep_abort(struct hf_etcd *etcd);
struct hf_time hf_etcd_sweep_tend(struct hf_etcd *etcd);
void hf_etcd_sweep_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
