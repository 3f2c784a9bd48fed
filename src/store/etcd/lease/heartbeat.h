/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects that another handle has died, so that this handle can take over the
 * expiry timers of the leases that the dead handle was timing. Only for
 * src/store/etcd; state.h explains the terms.
 */
#ifndef HF_STORE_ETCD_LEASE_HEARTBEAT_H
#define HF_STORE_ETCD_LEASE_HEARTBEAT_H

#include "store/etcd/task.h"

/* A peer: another handle of the same store, usually in another arbiter. */
struct hf_etcd_peer {
    struct hf_etcd_peer *next;
    uint64_t name;
    size_t leases;   /* how many lease records name it as timekeeper */
    bool is_checked; /* a query for its heartbeat is in flight */
    /* How many answers in a row have shown no recent heartbeat. */
    unsigned int missed;
    bool is_dead;
};

/*
 * Return the peer with this name, and add it if it is new. Returns NULL if the
 * name is that of this handle, or if memory ran out.
 */
struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name);
/*
 * Return the id of the etcd lease whose keep-alives are the heartbeat of the
 * handle `name`.
 */
int64_t hf_etcd_heartbeat_id(uint64_t name);
/*
 * Send our heartbeat and query those of the peers, if that is due. Returns when
 * to call this function again.
 */
struct hf_time hf_etcd_beat_tick(struct hf_etcd *etcd);
/*
 * These three handle the answers to HF_TASK_BEAT_GRANT, HF_TASK_BEAT and
 * HF_TASK_PEER. Each frees the task.
 */
void hf_etcd_beat_grant_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_peer_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
