/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which handle ends a lease, and when. The handle that wrote the lease
 * record last is the timekeeper of the lease: it runs the timer, and expires
 * the lease. Only for src/store/etcd; state.h explains the other terms.
 *
 * A handle adopts a lease when it takes over from a dead timekeeper.
 */
#ifndef HF_STORE_ETCD_LEASE_TIMEKEEPER_H
#define HF_STORE_ETCD_LEASE_TIMEKEEPER_H

#include "store/etcd/lease/lease.h"
#include "store/etcd/pb.h"

/*
 * Build a put of the lease record that names this handle as timekeeper. The
 * record of a fixed-term lease names no timekeeper.
 */
Hf__Op *hf_build_lease_put(struct hf_build *build,
                           const struct hf_etcd_lease *lease);
/*
 * Note that etcd has committed a put from hf_build_lease_put, at
 * task->revision. If a newer revision of the record is already known, nothing
 * changes. Otherwise this handle restarts the timer and, except for a
 * fixed-term lease, becomes the timekeeper.
 */
void hf_etcd_lease_written(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                           const struct hf_task *task);
/*
 * Set the time at which the lease is next checked for expiry or adoption.
 * HF_TIME_NEVER cancels the timer.
 */
void hf_etcd_set_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                       struct hf_time at);
/* Set the timer of the lease to its full TTL plus 1 %, counted from now. */
void hf_etcd_restart_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/*
 * Update the table of leases from a lease record that a read or the watch has
 * returned. Returns the lease, or NULL if `kv` is not a valid lease record or
 * memory ran out.
 */
struct hf_etcd_lease *hf_etcd_lease_seen(struct hf_etcd *etcd,
                                         const Hf__KeyValue *kv);
/*
 * Note that the lease had no record at `revision`, and forget the lease. It is
 * kept in three cases: this handle knows a newer record; this handle is just
 * creating or deleting the record; or this handle has granted the lease and the
 * lease has no keys, so that it needs no record.
 */
void hf_etcd_lease_absent(struct hf_etcd *etcd, hf_lease_id id,
                          uint64_t revision);
/*
 * Return the longest TTL of the known renewable leases, or 0 if there are none.
 * Leases that certainly have no keys are not counted.
 */
int64_t hf_etcd_longest_ttl_ms(const struct hf_etcd *etcd);
/*
 * Expire or adopt the leases whose timers have fired. Returns when to call this
 * function again.
 */
struct hf_time hf_etcd_timers_tick(struct hf_etcd *etcd);
/*
 * Returns whether this handle is unable to expire its leases, because its
 * writes fail or hang.
 */
bool hf_etcd_timers_are_stuck(const struct hf_etcd *etcd);
/*
 * Handle etcd's answer to a transaction that expires or adopts leases, and free
 * the task.
 */
void hf_etcd_timers_answer(struct hf_etcd *etcd, struct hf_task *task);

/*
 * Before the handle closes, write the remaining time of its leases into their
 * records, except for those that were renewed recently. Also hand over the
 * leases of any timekeeper whose heartbeat has stopped. Returns true when no
 * such write is in flight any more. This is the function `hand_over` of struct
 * hf_store_traits. `context` is the handle.
 */
bool hf_etcd_hand_over(void *context);
/*
 * Handle etcd's answer to a write that hf_etcd_hand_over has sent, and free the
 * task.
 */
void hf_etcd_hand_over_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
