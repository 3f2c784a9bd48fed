/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of the leases that a handle knows, and the granting and revoking of
 * leases. Only for src/store/etcd; state.h explains the other terms.
 *
 * The keys of each lease are attached to a long-lived etcd lease, its backing
 * lease, so that one revocation deletes them all. A backing lease that is known
 * to be empty is reused for another lease.
 *
 * A lease that has keys also has a lease record, the etcd key PREFIX/lease/ID,
 * and is valid while that record exists. Several handles share one cluster. The
 * handle that wrote the record last is the timekeeper, which runs the timer of
 * the lease.
 */
#ifndef HF_STORE_ETCD_LEASE_LEASE_H
#define HF_STORE_ETCD_LEASE_LEASE_H

#include "base/timers.h"
#include "store/etcd/task.h"

/*
 * How many keys are remembered for each lease. Two are enough for a client that
 * uses one lock. One key describes the client's session. The other key says
 * either that the client holds the lock or that it waits for the lock.
 */
enum { HF_ETCD_KEYS_KNOWN = 2 };

/*
 * A lease that this handle has granted, or whose lease record it has seen. The
 * id of the lease is the id of its backing lease times 65536, plus the number
 * of times that the backing lease was used before.
 */
struct hf_etcd_lease {
    /* Must be the first member. When it fires, handle_timer in timekeeper.c
     * decides whether to expire, adopt or forget the lease. */
    struct hf_timer timer;
    hf_lease_id id;
    int64_t ttl_ms;
    bool is_fixed;
    /* The newest known revision of the lease record, or 0 if none is known. */
    uint64_t changed;
    /* The other handle that the lease record names as timekeeper. NULL if that
     * is this handle, or if the lease has no timekeeper. */
    struct hf_etcd_peer *keeper;
    unsigned int sweep; /* the number of the last sweep that saw the record */

    /* While this handle is the timekeeper, the revision at which it wrote the
     * lease record. Otherwise 0. */
    uint64_t own_revision;
    /* True if a closing handle has written the remaining time of the lease into
     * the lease record. Every handle then counts that time down. */
    bool has_remainder;
    /* When the client last renewed the lease through this handle, or 0. */
    struct hf_time renewed_at;
    /* The timer of the lease has run out. This is cleared if a newer lease
     * record is seen. */
    bool has_lapsed;
    /* What a renewal returns as `lease_version` (store.h). When the client sees
     * a new value, it reads the keys of this lease again. */
    uint64_t version;
    /* The number of transactions that disturb this lease and whose outcome is
     * not known. A transaction disturbs a lease if it changes the keys in a way
     * that the client must learn of (`disturbs` in store.h). */
    unsigned int disturbed;

    /* The remaining members are used only if this handle has granted the
     * lease. */
    bool is_own;
    bool has_record;
    /* A transaction in flight creates or deletes the lease record. */
    bool is_record_changing;
    /* A transaction that creates or deletes the lease record had an unknown
     * outcome, so the lease record may or may not exist. */
    bool is_record_unknown;
    /* The backing lease may have keys that this handle does not know of. */
    bool forbids_reuse;
    unsigned int in_flight; /* how many transactions in flight use the lease */
    /* The hashes of the keys on the lease, with 0 in unused entries. The hashes
     * tell whether a transaction deletes the last keys, so that the backing
     * lease can be reused. */
    uint64_t keys[HF_ETCD_KEYS_KNOWN];
};

/*
 * Returns whether only this handle knows the lease: it granted the lease, and
 * the lease certainly has no record in etcd. `lease` may be NULL.
 */
static inline bool hf_etcd_is_private(const struct hf_etcd_lease *lease)
{
    return lease && lease->is_own && !lease->has_record &&
           !lease->is_record_unknown;
}

/* Return the lease with this id, or NULL if the handle does not know it. */
struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id);
/* Return the lease with this id if this handle has granted it, or else NULL. */
struct hf_etcd_lease *hf_etcd_lease_own(struct hf_etcd *etcd, hf_lease_id id);
/*
 * Add a zeroed lease with this id to the table, which owns it. Returns NULL if
 * memory ran out.
 */
struct hf_etcd_lease *hf_etcd_lease_add(struct hf_etcd *etcd, hf_lease_id id);
/*
 * Remove a lease from the table and free it, if it is there. Nothing changes in
 * etcd.
 */
void hf_etcd_lease_drop(struct hf_etcd *etcd, hf_lease_id id);
/*
 * Drop a lease of this handle that has no lease record. Its backing lease is
 * kept for reuse if it is known to be empty, and is revoked otherwise.
 */
void hf_etcd_lease_recycle(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/*
 * These two start a LEASE_GRANT and a LEASE_REVOKE request. They answer it or
 * send its call, and return false if the request has to wait instead.
 */
bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_task *task);
bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Revoke the backing lease of `lease`, which deletes its keys. If the lease is
 * renewable (not `is_fixed`) and has a lease record, the caller must delete
 * that record first. `task` is the task of the request to answer afterwards, or
 * NULL for a revocation in the background.
 */
void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_task *task);
/*
 * Note that the watch has reported a put or, with `is_gone`, a delete of the
 * key ended/ID. That key marks an expired lease whose backing lease is not
 * revoked yet.
 */
void hf_etcd_ended_seen(struct hf_etcd *etcd, hf_lease_id id, bool is_gone);
/* Send keep-alives for the backing leases of these lease records. */
void hf_etcd_keep_alive(struct hf_etcd *etcd, const Hf__RangeResponse *records);
/*
 * These four handle etcd's answers to, in this order: the grant of a backing
 * lease, keep-alives for backing leases, the deletion of a lease record, and
 * the revocation of a backing lease. Each takes ownership of the task.
 */
void hf_etcd_backing_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_keep_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Do the background work that is due: grant backing leases in advance, keep
 * them alive, and revoke those of expired leases. Returns when to call this
 * function again.
 */
struct hf_time hf_etcd_leases_tick(struct hf_etcd *etcd);
/* Forget all leases, their timers, the unused backing leases and all peers. */
void hf_etcd_leases_clear(struct hf_etcd *etcd);

#endif
