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
    size_t leases;       /* whose records name it */
    bool is_checked;     /* a question about its heartbeat is on the way */
    unsigned int missed; /* so many answers in a row have shown no heartbeat */
    bool is_dead;
};

/* Find or add a peer. NULL: it is this handle, or there is no memory. */
struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name);
/* The id of the etcd lease that the handle with this name keeps alive. */
int64_t hf_etcd_heartbeat_id(uint64_t name);
/* Do what is due, and return when to call this again. */
struct hf_time hf_etcd_beat_tend(struct hf_etcd *etcd);
/* Each of these takes the answer to one kind of task, and frees the task. */
void hf_etcd_beat_grant_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_peer_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
