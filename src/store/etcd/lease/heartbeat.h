/* SPDX-License-Identifier: Apache-2.0 */
/* Finds timekeepers that have died, so that their leases are adopted. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_LEASE_HEARTBEAT_H
#define HF_STORE_ETCD_LEASE_HEARTBEAT_H

#include "store/etcd/task.h"

/* Another handle of the same store, usually another arbiter. */
struct hf_etcd_peer {
    struct hf_etcd_peer *next;
    uint64_t name;
    size_t leases;        /* whose records name it */
    uint64_t heartbeat;   /* its revision; 0: there is none */
    struct hf_time since; /* it has stood still since then, */
    unsigned int missed;  /* while so many of ours were committed */
    bool is_dead;
};

/* Find or add a peer. NULL: it is this handle, or there is no memory. */
struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name);
/* A read or the watch shows this key, which may be a heartbeat. */
void hf_etcd_beat_seen(struct hf_etcd *etcd, const Hf__KeyValue *kv);
struct hf_time hf_etcd_beat_tend(struct hf_etcd *etcd);
void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
