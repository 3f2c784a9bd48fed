/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds timekeepers that have died, so that their leases are adopted. Safety
 * does not rest on this: adoption is always safe, and only restarts a timer.
 *
 * Each handle has an etcd lease without keys. Its heartbeat is a keep-alive of
 * that lease, and the others ask etcd how long ago the last one was. etcd's
 * leader answers both from its memory, so neither is a commit.
 */
#include "store/etcd/lease/heartbeat.h"

#include <stdlib.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"

#define BEAT_EVERY hf_span_ms(500)
enum {
    /* Only so that etcd removes the lease of a dead handle some time. */
    HEARTBEAT_TTL_S = 60 * 60,
    /* A heartbeat does not wait for the answer to the one before, so that a
     * slow link is not taken for a death. So many may be on their way. */
    BEATS_MAX = 16,
    /* A peer is dead if so many answers in a row show no heartbeat in the last
     * second. */
    MISSED_MAX = 4
};

/* The ids of backing leases are odd. */
int64_t hf_etcd_heartbeat_id(uint64_t name)
{
    return (int64_t)((name >> 18 | 1) << 1);
}

/* ---- our own heartbeat --------------------------------------------------- */

static void grant(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_BEAT_GRANT, "/etcdserverpb.Lease/LeaseGrant");
    Hf__LeaseGrantRequest message = HF__LEASE_GRANT_REQUEST__INIT;

    if (!task)
        return;
    message.id = hf_etcd_heartbeat_id(etcd->name);
    message.ttl = HEARTBEAT_TTL_S;
    etcd->is_granting_heartbeat = true;
    (void)hf_task_once(etcd, task, &message.base);
}

/* If the grant has failed, the next heartbeat finds no lease and asks again. */
void hf_etcd_beat_grant_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->is_granting_heartbeat = false;
    hf_task_free(task);
}

static void beat(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_BEAT, "/etcdserverpb.Lease/LeaseKeepAlive");
    Hf__LeaseKeepAlive message = HF__LEASE_KEEP_ALIVE__INIT;

    if (!task)
        return;
    message.id = hf_etcd_heartbeat_id(etcd->name);
    etcd->beats++;
    (void)hf_task_once(etcd, task, &message.base);
}

void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__LeaseKeepAliveResponse *answer = hf_etcd_unpack(
        &task->call, &hf__lease_keep_alive_response__descriptor, &task->memory);

    etcd->beats--;
    if (answer && answer->ttl <= 0 && etcd->is_ready && !etcd->has_alarm &&
        !etcd->is_granting_heartbeat)
        grant(etcd);
    hf_task_free(task);
}

/* ---- the heartbeats of the others ---------------------------------------- */

static struct hf_etcd_peer *find_peer(struct hf_etcd *etcd, uint64_t name)
{
    struct hf_etcd_peer *peer = etcd->peers;

    while (peer && peer->name != name)
        peer = peer->next;
    return peer;
}

struct hf_etcd_peer *hf_etcd_peer(struct hf_etcd *etcd, uint64_t name)
{
    struct hf_etcd_peer *peer = find_peer(etcd, name);

    if (peer || name == etcd->name)
        return peer;
    peer = malloc(sizeof(*peer));
    if (peer) {
        *peer = (struct hf_etcd_peer){.next = etcd->peers, .name = name};
        etcd->peers = peer;
    }
    return peer;
}

static void check_peer(struct hf_etcd *etcd, struct hf_etcd_peer *peer)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_PEER, "/etcdserverpb.Lease/LeaseTimeToLive");
    Hf__LeaseTimeToLiveRequest message = HF__LEASE_TIME_TO_LIVE_REQUEST__INIT;

    if (!task)
        return;
    task->peer = peer->name;
    message.id = hf_etcd_heartbeat_id(peer->name);
    peer->is_checked = true;
    (void)hf_task_once(etcd, task, &message.base);
}

/* Ask about each peer that keeps leases, and forget the others. */
static void check_peers(struct hf_etcd *etcd)
{
    struct hf_etcd_peer **at = &etcd->peers;

    while (*at) {
        struct hf_etcd_peer *peer = *at;

        if (!peer->leases) {
            *at = peer->next;
            free(peer);
            continue;
        }
        if (!peer->is_checked)
            check_peer(etcd, peer);
        at = &peer->next;
    }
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

/* etcd rounds what is left down to whole seconds. It says -1 if there is no
 * such lease. */
static bool shows_heartbeat(const Hf__LeaseTimeToLiveResponse *answer)
{
    return answer->ttl >= HEARTBEAT_TTL_S - 1;
}

void hf_etcd_peer_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_peer *peer = find_peer(etcd, task->peer);
    const Hf__LeaseTimeToLiveResponse *answer = hf_etcd_unpack(
        &task->call, &hf__lease_time_to_live_response__descriptor,
        &task->memory);

    if (peer)
        peer->is_checked = false;
    if (peer && answer && shows_heartbeat(answer)) {
        peer->missed = 0;
        peer->is_dead = false;
    } else if (peer && answer && !peer->is_dead && !etcd->has_alarm &&
               ++peer->missed >= MISSED_MAX) {
        declare_dead(etcd, peer);
    }
    hf_task_free(task);
}

/* The first heartbeat is sent at the start, to get the lease. After that a
 * store without leases has none. */
struct hf_time hf_etcd_beat_tend(struct hf_etcd *etcd)
{
    bool is_first = !etcd->beat_at.ns;

    if (!is_first && !etcd->leases.count)
        return HF_TIME_NEVER;
    if (!hf_time_reached(etcd->beat_at, etcd->now))
        return etcd->beat_at;
    etcd->beat_at = hf_time_add(etcd->now, BEAT_EVERY);
    /* A keep-alive may succeed where writes do not. The others must then take
     * over. */
    if (etcd->beats < BEATS_MAX && !hf_etcd_timers_are_stuck(etcd))
        beat(etcd);
    check_peers(etcd);
    return etcd->beat_at;
}
