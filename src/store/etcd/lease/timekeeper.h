/* SPDX-License-Identifier: Apache-2.0 */
/* Which handle ends a lease, and when. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_LEASE_TIMEKEEPER_H
#define HF_STORE_ETCD_LEASE_TIMEKEEPER_H

#include "store/etcd/lease/lease.h"
#include "store/etcd/pb.h"

/* A put of the record, which names this handle. */
Hf__Op *hf_build_lease_put(struct hf_build *build,
                           const struct hf_etcd_lease *lease);
/* etcd has answered that put of `task`. */
void hf_etcd_lease_written(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                           const struct hf_task *task);
/* When the timekeeper looks at it next; HF_TIME_NEVER: not at all. */
void hf_etcd_set_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease,
                       struct hf_time at);
void hf_etcd_restart_timer(struct hf_etcd *etcd, struct hf_etcd_lease *lease);
/* A read or the watch shows this record. NULL: it is damaged, or no memory. */
struct hf_etcd_lease *hf_etcd_lease_seen(struct hf_etcd *etcd,
                                         const Hf__KeyValue *kv);
/* The lease had no record at this revision. */
void hf_etcd_lease_absent(struct hf_etcd *etcd, hf_lease_id id,
                          uint64_t revision);
/* Of the known leases that are not fixed; 0 if there are none. */
int64_t hf_etcd_longest_ttl_ms(const struct hf_etcd *etcd);
struct hf_time hf_etcd_timers_tend(struct hf_etcd *etcd);
/* Is this handle unable to end its leases, because its writes fail or hang? */
bool hf_etcd_timers_are_stuck(const struct hf_etcd *etcd);
void hf_etcd_timers_answer(struct hf_etcd *etcd, struct hf_task *task);

/* See hand_over in struct hf_store_traits; `context` is the handle. */
bool hf_etcd_hand_over(void *context);
/* Frees the task. */
void hf_etcd_hand_over_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
