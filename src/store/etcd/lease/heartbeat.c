/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds timekeepers that have died, so that their leases are adopted. Safety
 * does not rest on this: adoption is always safe, and only restarts a timer.
 *
 * A handle writes the key alive/NAME while others keep leases, with a value
 * that asks them to write theirs, and while it is asked. So a single arbiter,
 * or a store without leases, has no heartbeats.
 */
#include "store/etcd/lease/heartbeat.h"

#include <stdlib.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"

#define BEAT_EVERY hf_span_ms(500)
/* Dead: silent for this long, while so many of our own beats were committed. A
 * slow etcd delays ours too. */
#define SILENCE hf_span_ms(2000)
enum { MISSED_MAX = 4 };
/* After a peer's last lease: it may die before it has revoked that. */
#define ASK_LONGER hf_span_ms(3000)

struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name)
{
    struct hf_etcd_peer *peer = etcd->peers;

    while (peer && peer->name != name)
        peer = peer->next;
    if (peer || name == etcd->name)
        return peer;
    peer = malloc(sizeof(*peer));
    if (peer) {
        *peer = (struct hf_etcd_peer){
            .next = etcd->peers, .name = name, .since = etcd->now};
        etcd->peers = peer;
    }
    return peer;
}

void hf_etcd_beat_seen(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    uint64_t name;
    struct hf_etcd_peer *peer = hf_etcd_id_of(etcd, kv, "alive/", &name)
                                    ? hf_etcd_peer(etcd, name)
                                    : NULL;

    if (!peer || (uint64_t)kv->mod_revision <= peer->heartbeat)
        return;
    peer->heartbeat = (uint64_t)kv->mod_revision;
    peer->since = etcd->now;
    peer->missed = 0;
    peer->is_dead = false;
    if (kv->value.len)
        etcd->asked_until = hf_time_add(etcd->now, SILENCE);
}

static bool is_asking(const struct hf_etcd *etcd)
{
    return !hf_time_reached(etcd->ask_until, etcd->now);
}

/* Forget one dead peer that has no leases, and return its name; or 0. */
static uint64_t forget_peer(struct hf_etcd *etcd)
{
    for (struct hf_etcd_peer **at = &etcd->peers; *at; at = &(*at)->next) {
        struct hf_etcd_peer *peer = *at;
        uint64_t name = peer->name;

        if (peer->is_dead && !peer->leases) {
            *at = peer->next;
            free(peer);
            return name;
        }
    }
    return 0;
}

static void beat(struct hf_etcd *etcd)
{
    uint8_t ask[] = "ask";
    struct hf_build build;
    Hf__TxnRequest *txn = hf_build_guarded(etcd, &build, 3);
    struct hf_task *task = txn ? hf_task_new(etcd, HF_TASK_BEAT, "") : NULL;
    uint64_t gone;

    if (!task)
        return;
    gone = forget_peer(etcd);
    if (gone)
        txn->success[txn->n_success++] =
            hf_build_delete(&build, hf_build_lease_key(&build, "alive/", gone));
    txn->success[txn->n_success++] = hf_build_put(
        &build, hf_build_lease_key(&build, "alive/", etcd->name),
        (ProtobufCBinaryData){is_asking(etcd) ? sizeof(ask) - 1 : 0, ask}, 0);
    txn->success[txn->n_success++] = hf_build_area(&build, "alive/");
    etcd->is_beating = true;
    hf_task_send_txn(etcd, task, txn);
}

struct hf_time hf_etcd_beat_tend(struct hf_etcd *etcd)
{
    if (!etcd->peers || etcd->is_beating)
        return HF_TIME_NEVER;
    if (!hf_time_reached(etcd->beat_at, etcd->now))
        return etcd->beat_at;
    etcd->beat_at = hf_time_add(etcd->now, BEAT_EVERY);
    for (const struct hf_etcd_peer *peer = etcd->peers; peer;
         peer = peer->next) {
        if (peer->leases)
            etcd->ask_until = hf_time_add(etcd->now, ASK_LONGER);
    }
    if (!etcd->has_alarm &&
        (is_asking(etcd) || !hf_time_reached(etcd->asked_until, etcd->now)))
        beat(etcd);
    return etcd->beat_at;
}

/* timekeeper.c adopts its leases when their timers ring. */
static void declare_dead(struct hf_etcd *etcd, struct hf_etcd_peer *peer)
{
    struct hf_etcd_lease *lease;
    size_t at = 0;

    peer->is_dead = true;
    while ((lease = hf_table_next(&etcd->leases, &at))) {
        if (lease->keeper == peer)
            hf_etcd_set_timer(etcd, lease, etcd->now);
    }
    hf_etcd_sweep_soon(etcd);
}

void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);
    const Hf__RangeResponse *all =
        answer ? hf_etcd_range_at(answer, answer->n_responses - 1) : NULL;

    etcd->is_beating = false;
    for (size_t i = 0; all && i < all->n_kvs; i++)
        hf_etcd_beat_seen(etcd, all->kvs[i]);
    for (struct hf_etcd_peer *peer = etcd->peers; all && peer;
         peer = peer->next) {
        if (!peer->is_dead && (peer->leases || is_asking(etcd)) &&
            ++peer->missed > MISSED_MAX &&
            hf_time_reached(hf_time_add(peer->since, SILENCE), etcd->now))
            declare_dead(etcd, peer);
    }
    hf_task_free(task);
}
