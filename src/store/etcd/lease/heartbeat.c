/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects that a timekeeper has died, so that another handle can adopt its
 * leases; see heartbeat.h. Safety does not depend on this detection. Adopting a
 * lease is safe at any time, because it only restarts the timer of the lease.
 *
 * Each handle has an etcd lease without keys, and its heartbeat is a keep-alive
 * of that lease. The other handles ask etcd for the remaining TTL, which shows
 * when the last keep-alive arrived. etcd's leader answers both calls from
 * memory, so neither costs a commit.
 *
 * The other handles on the same etcd cluster are called peers. To adopt a lease
 * is to become its timekeeper.
 */
#include "store/etcd/lease/heartbeat.h"

#include <stdlib.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"

#define BEAT_EVERY hf_duration_ms(500)
enum {
    /* The only purpose of this TTL is that etcd eventually removes the
     * heartbeat lease of a dead handle. */
    HEARTBEAT_TTL_S = 60 * 60,
    /* The most heartbeats in flight. A heartbeat does not wait for the answer
     * to the previous one, so that a handle on a slow link does not look
     * dead. */
    BEATS_MAX = 16,
    /* A peer counts as dead if this many answers in a row show that it has sent
     * no heartbeat in the last second. */
    MISSED_MAX = 4
};

/*
 * The id of a heartbeat lease is even, so it cannot collide with the odd ids of
 * the etcd leases to which keys are attached (backing leases; see lease.h).
 */
int64_t hf_etcd_heartbeat_id(uint64_t name)
{
    return (int64_t)((name >> 18 | 1) << 1);
}

/* ---- our own heartbeat --------------------------------------------------- */

static void grant_heartbeat_lease(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_BEAT_GRANT, "/etcdserverpb.Lease/LeaseGrant");
    Hf__LeaseGrantRequest message = HF__LEASE_GRANT_REQUEST__INIT;

    if (!task)
        return;
    message.id = hf_etcd_heartbeat_id(etcd->name);
    message.ttl = HEARTBEAT_TTL_S;
    etcd->is_granting_heartbeat = true;
    (void)hf_task_send_message(etcd, task, &message.base);
}

/*
 * A failed grant needs no handling here. The next heartbeat finds that the
 * lease is missing, and asks for it again.
 */
void hf_etcd_beat_grant_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->is_granting_heartbeat = false;
    hf_task_free(task);
}

static void send_heartbeat(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_BEAT, "/etcdserverpb.Lease/LeaseKeepAlive");
    Hf__LeaseKeepAlive message = HF__LEASE_KEEP_ALIVE__INIT;

    if (!task)
        return;
    message.id = hf_etcd_heartbeat_id(etcd->name);
    etcd->beats++;
    (void)hf_task_send_message(etcd, task, &message.base);
}

void hf_etcd_beat_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__LeaseKeepAliveResponse *answer = hf_etcd_unpack(
        &task->call, &hf__lease_keep_alive_response__descriptor, &task->memory);

    etcd->beats--;
    if (answer && answer->ttl <= 0 && etcd->is_ready && !etcd->has_alarm &&
        !etcd->is_granting_heartbeat)
        grant_heartbeat_lease(etcd);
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
    (void)hf_task_send_message(etcd, task, &message.base);
}

/*
 * Query the heartbeat of each peer that is the timekeeper of some lease, and
 * forget all other peers.
 */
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

/*
 * Mark the peer as dead, and make the timers of its leases fire now.
 * timekeeper.c then adopts those leases.
 */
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

/*
 * Returns whether the peer has sent a heartbeat within the last second. Each
 * heartbeat resets the remaining TTL to HEARTBEAT_TTL_S. etcd rounds the
 * remaining TTL down to whole seconds, so it reports HEARTBEAT_TTL_S - 1 for
 * the second after a heartbeat. It reports -1 if the lease does not exist.
 */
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

/*
 * The first heartbeat is sent at the start, so that the heartbeat lease gets
 * created. After that, heartbeats are sent only while the store has leases.
 */
struct hf_time hf_etcd_beat_tick(struct hf_etcd *etcd)
{
    bool is_first = !etcd->beat_at.ns;

    if (!is_first && !etcd->leases.count)
        return HF_TIME_NEVER;
    if (!hf_time_reached(etcd->beat_at, etcd->now))
        return etcd->beat_at;
    etcd->beat_at = hf_time_add(etcd->now, BEAT_EVERY);
    /* If this handle cannot expire its leases because its writes fail or hang,
     * send no heartbeat. The other handles then take this handle for dead, and
     * adopt the leases. */
    if (etcd->beats < BEATS_MAX && !hf_etcd_timers_are_stuck(etcd))
        send_heartbeat(etcd);
    check_peers(etcd);
    return etcd->beat_at;
}
