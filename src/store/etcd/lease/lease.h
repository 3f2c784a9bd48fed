/* SPDX-License-Identifier: Apache-2.0 */
/* The leases that a handle knows; granting and revoking them. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_LEASE_LEASE_H
#define HF_STORE_ETCD_LEASE_LEASE_H

#include "base/timers.h"
#include "store/etcd/task.h"

/* A job needs its hold or its row in the queue, and a session record. */
enum { HF_ETCD_KEYS_KNOWN = 2 };

/*
 * A lease that this handle has granted, or whose record it has seen. Its id is
 * that of an etcd lease, the backing lease, times 65536, and the number of
 * times that the backing lease was used before.
 */
struct hf_etcd_lease {
    struct hf_timer timer; /* first; see take_timer in timekeeper.c */
    hf_lease_id id;
    int64_t ttl_ms;
    bool is_fixed;
    uint64_t changed; /* the newest revision of its record; 0: it has none */
    struct hf_etcd_peer *keeper; /* whom the record names; NULL: this handle */
    unsigned int sweep;          /* the last one that has seen it */

    /* The revision of our own write while we are its timekeeper; else 0. */
    uint64_t kept;
    /* Its record says how much time was left, so every handle counts that down.
     */
    bool has_remainder;
    struct hf_time renewed_at; /* by its client, through this handle; or 0 */
    bool has_lapsed;        /* the time of the revision `changed` has run out */
    uint64_t version;       /* see lease_version in store.h */
    unsigned int disturbed; /* by so many transactions without an answer */

    /* The rest is for a lease that was granted here. */
    bool is_own;
    bool has_record;
    bool is_moving;       /* a transaction creates or deletes the record */
    bool is_unsure;       /* what became of one is unknown */
    bool is_spoilt;       /* its backing lease must not be used again */
    unsigned int flights; /* transactions on the way that use it */
    uint64_t keys[HF_ETCD_KEYS_KNOWN]; /* hashes of those on it; 0: none */
};

/* Does only this handle know of it? */
static inline bool hf_etcd_is_private(const struct hf_etcd_lease *lease)
{
    return lease && lease->is_own && !lease->has_record && !lease->is_unsure;
}

struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id);
/* The same, but only if this handle has granted it. */
struct hf_etcd_lease *hf_etcd_lease_own(struct hf_etcd *etcd, hf_lease_id id);
/* NULL: no memory. */
struct hf_etcd_lease *hf_etcd_lease_add(struct hf_etcd *etcd, hf_lease_id id);
void hf_etcd_lease_drop(struct hf_etcd *etcd, hf_lease_id id);
/* It has no record: use its backing lease again, or revoke that. */
void hf_etcd_lease_recycle(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/* Answer the request, or send it. False: it has to wait. */
bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_task *task);
bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_task *task);
/* Revoke the backing lease of a lease that is fixed, or has no record any more.
 * `task` has the request that wants it, or is NULL. */
void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_task *task);
/* The watch has seen the put or the delete of ended/ID. */
void hf_etcd_ended_seen(struct hf_etcd *etcd, hf_lease_id id, bool is_gone);
/* Keep the backing leases of these records alive. */
void hf_etcd_keep_alive(struct hf_etcd *etcd, const Hf__RangeResponse *records);
void hf_etcd_backing_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_keep_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Each function *_tend does what is due, and returns when to call it again. */
struct hf_time hf_etcd_leases_tend(struct hf_etcd *etcd);
/* Forget all leases, with their timers and timekeepers. */
void hf_etcd_leases_clear(struct hf_etcd *etcd);

#endif
