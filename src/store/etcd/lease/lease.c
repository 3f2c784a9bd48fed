/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Granting and revoking leases, and the pool of backing leases; see lease.h. A
 * backing lease has a TTL of a day and is kept alive, so etcd's clock never
 * ends one of our leases. timekeeper.c decides when a lease is over. Backing
 * leases are granted in advance, and are reused when they are certainly empty.
 */
#include "store/etcd/lease/lease.h"

#include <stdlib.h>

#include "base/array.h"
#include "store/etcd/lease/heartbeat.h"
#include "store/etcd/lease/sweep.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"

enum {
    BACKING_TTL_S = 24 * 60 * 60,
    BACKINGS_MOST = 256, /* the most backing leases granted in advance */
    /* Unused backing leases beyond this number are revoked, one at a time. */
    BACKINGS_KEPT = 4096,
    /* Revocations are throttled, because etcd does nothing else while it
     * revokes a lease. Afterwards each handle may also have to read the former
     * values of the deleted keys (watch/feed.c). Both take longer the more keys
     * the lease has, so the cost of a revocation is measured in keys. */
    REVOKE_COST = 32, /* the cost of a revocation besides its keys */
    /* The limit for the total cost of the revocations in flight, for each of
     * the two queues in etcd->revoke_queues. A queue that has reached the limit
     * sends no further revocation. */
    REVOKING_MAX = 500,
    /* The number of keys to assume for a lease whose keys cannot be counted
     * yet, because the cache of keys (watch/cache.h) is still being filled. */
    KEYS_UNKNOWN = 100,
    /* A lease with at most this many keys counts as small. When it expires, its
     * revocation is normally sent at once, without waiting in
     * etcd->revoke_queues. */
    KEYS_FEW = 16
};

#define KEEP_EVERY hf_duration_ms(60 * 60 * 1000)
#define RETRY_AFTER hf_duration_ms(1000)

struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id)
{
    return hf_table_find(&etcd->leases, id);
}

struct hf_etcd_lease *hf_etcd_lease_own(struct hf_etcd *etcd, hf_lease_id id)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, id);

    return lease && lease->is_own ? lease : NULL;
}

/* ---- backing leases ------------------------------------------------------ */

static void add_backing(struct hf_etcd *etcd, hf_lease_id id)
{
    if (!HF_ARRAY_RESERVE(etcd->backings, etcd->backing_count,
                          etcd->backing_room)) {
        hf_etcd_revoke_send(etcd, id, NULL);
        return;
    }
    etcd->backings[etcd->backing_count++] = id;
    etcd->recheck_waiting = true;
}

static void ask_for_backing(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_BACKING, "/etcdserverpb.Lease/LeaseGrant");
    Hf__LeaseGrantRequest grant;
    uint64_t id = 0;

    if (!task || etcd->sys->random(etcd->sys, &id, sizeof(id))) {
        hf_task_free(task);
        return;
    }
    task->lease = (id >> 17 | 1) << 16;
    hf__lease_grant_request__init(&grant);
    grant.ttl = BACKING_TTL_S;
    grant.id = (int64_t)(task->lease >> 16);
    etcd->backings_asked++;
    (void)hf_task_send_message(etcd, task, &grant.base);
}

void hf_etcd_backing_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->backings_asked--;
    /* If the answer was lost, etcd may have granted a backing lease that nobody
     * will use. It expires by itself. */
    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        add_backing(etcd, task->lease);
    else
        etcd->backings_at = hf_time_add(etcd->now, RETRY_AFTER);
    hf_task_free(task);
}

static void refill_backings(struct hf_etcd *etcd)
{
    if (!hf_time_reached(etcd->backings_at, etcd->now))
        return;
    if (etcd->backing_count + etcd->backings_asked > etcd->backing_goal / 2)
        return;
    while (etcd->backing_count + etcd->backings_asked < etcd->backing_goal) {
        size_t before = etcd->backings_asked;

        ask_for_backing(etcd);
        if (etcd->backings_asked == before)
            return;
    }
}

/* ---- keeping backing leases alive ---------------------------------------- */

/*
 * No request waits for the answers to keep-alives. They are read only to remove
 * from the pool any backing lease that etcd no longer has.
 */
void hf_etcd_keep_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    Hf__LeaseKeepAliveResponse *answer;

    while ((answer = hf_etcd_unpack(&task->call,
                                    &hf__lease_keep_alive_response__descriptor,
                                    &task->memory))) {
        for (size_t i = 0; answer->ttl <= 0 && i < etcd->backing_count; i++) {
            if (etcd->backings[i] >> 16 == (uint64_t)answer->id)
                etcd->backings[i--] = etcd->backings[--etcd->backing_count];
        }
    }
    if (task->call.end != HF_RPC_ANSWERED || task->call.status != HF_RPC_OK)
        etcd->keep_at = hf_time_add(etcd->now, hf_duration_ms(60000));
    hf_task_free(task);
}

static struct hf_task *keep_begin(struct hf_etcd *etcd)
{
    return hf_task_new(etcd, HF_TASK_KEEP,
                       "/etcdserverpb.Lease/LeaseKeepAlive");
}

static void add_keep_alive(struct hf_task *task, uint64_t backing)
{
    Hf__LeaseKeepAlive message = HF__LEASE_KEEP_ALIVE__INIT;

    message.id = (int64_t)backing;
    if (task)
        (void)hf_rpc_pack(&task->call, &message.base);
}

static void keep_send(struct hf_etcd *etcd, struct hf_task *task)
{
    if (!task || !task->call.out.size) {
        hf_task_free(task);
        return;
    }
    task->call.is_out_over = true;
    hf_task_send(etcd, task);
}

void hf_etcd_keep_alive(struct hf_etcd *etcd, const Hf__RangeResponse *records)
{
    struct hf_task *task = keep_begin(etcd);

    for (size_t i = 0; i < records->n_kvs; i++)
        add_keep_alive(task, (uint64_t)records->kvs[i]->lease);
    keep_send(etcd, task);
}

/*
 * Send keep-alives for all backing leases, in two steps. This function sends
 * them for the backing leases that have no lease record. It then starts a sweep
 * (see sweep.h), which sends one for each record that it reads.
 *
 * A backing lease is missed if its record still exists in the first step, but
 * is deleted before the sweep begins. That does no harm, because this function
 * runs every hour, and the TTL is 24 hours.
 */
static void keep_all_alive(struct hf_etcd *etcd)
{
    struct hf_task *task = keep_begin(etcd);
    const struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        if (hf_etcd_is_private(lease))
            add_keep_alive(task, lease->id >> 16);
    }
    for (size_t i = 0; i < etcd->backing_count; i++)
        add_keep_alive(task, etcd->backings[i] >> 16);
    keep_send(etcd, task);
    hf_etcd_sweep_abort(etcd);
    etcd->sweep.keeps_alive = true;
    etcd->sweep.leases_at = etcd->now;
}

/* ---- leases -------------------------------------------------------------- */

struct hf_etcd_lease *hf_etcd_lease_add(struct hf_etcd *etcd, hf_lease_id id)
{
    struct hf_etcd_lease *lease = calloc(1, sizeof(*lease));

    if (!lease || hf_timers_reserve(&etcd->timers[0], etcd->leases.count + 1) ||
        hf_timers_reserve(&etcd->timers[1], etcd->leases.count + 1) ||
        !hf_table_add(&etcd->leases, id, lease)) {
        free(lease);
        return NULL;
    }
    lease->id = id;
    return lease;
}

bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_store_request *request = task->request;
    struct hf_etcd_lease *lease;

    if (!etcd->backing_count) {
        if (!etcd->backings_asked && etcd->leases.count &&
            etcd->backing_goal < BACKINGS_MOST)
            etcd->backing_goal *= 2;
        refill_backings(etcd);
        return false;
    }
    if (!request->is_fixed &&
        hf_etcd_last_seen_allow_ttl(etcd, request->ttl_ms, &request->error)) {
        hf_task_answer(etcd, task, HF_OUTCOME_FAILED);
        return true;
    }
    lease = hf_etcd_lease_add(etcd, etcd->backings[etcd->backing_count - 1]);
    if (!lease)
        return false;
    lease->is_own = true;
    lease->ttl_ms = request->ttl_ms;
    lease->is_fixed = request->is_fixed;
    hf_etcd_restart_timer(etcd, lease);
    if (!lease->is_fixed)
        hf_etcd_last_seen_ttl(etcd, lease->ttl_ms);
    etcd->backing_count--;
    request->lease = lease->id;
    hf_task_complete(etcd, task);
    return true;
}

void hf_etcd_lease_drop(struct hf_etcd *etcd, hf_lease_id id)
{
    struct hf_etcd_lease *lease = hf_table_remove(&etcd->leases, id);

    if (!lease)
        return;
    hf_etcd_set_timer(etcd, lease, HF_TIME_NEVER);
    if (lease->keeper)
        lease->keeper->leases--;
    free(lease);
}

void hf_etcd_lease_recycle(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_lease_id id = lease->id;
    bool is_clean = !lease->forbids_reuse;

    hf_etcd_lease_drop(etcd, id);
    if (is_clean && (id & UINT16_MAX) != UINT16_MAX)
        add_backing(etcd, id + 1);
    else
        hf_etcd_revoke_send(etcd, id, NULL);
}

/*
 * A handle that expires a lease deletes the lease record and creates the key
 * ended/ID in one transaction (unless etcd is full, which allows only the
 * delete). Normally the same handle then revokes the backing lease at once,
 * which also deletes ended/ID. But that handle may die first. So this handle
 * checks again within about a second, and revokes the backing lease itself if
 * ended/ID still exists. Any handle may do that, because the backing lease of
 * an expired lease is never reused.
 */
void hf_etcd_ended_seen(struct hf_etcd *etcd, hf_lease_id id, bool is_gone)
{
    if (!etcd->ended.count)
        etcd->ended_at = hf_time_add(etcd->now, RETRY_AFTER);
    if (is_gone)
        (void)hf_table_remove(&etcd->ended, id);
    else
        (void)hf_table_add(&etcd->ended, id, (void *)(uintptr_t)id);
}

struct hf_time hf_etcd_leases_tick(struct hf_etcd *etcd)
{
    refill_backings(etcd);
    if (etcd->backing_count > BACKINGS_KEPT && !etcd->revokes &&
        !etcd->revoke_queues[0].sent && !etcd->revoke_queues[1].sent)
        hf_etcd_revoke_send(etcd, etcd->backings[--etcd->backing_count], NULL);
    if (hf_time_reached(etcd->keep_at, etcd->now)) {
        etcd->keep_at = hf_time_add(etcd->now, KEEP_EVERY);
        keep_all_alive(etcd);
    }
    if (etcd->ended.count && hf_time_reached(etcd->ended_at, etcd->now)) {
        const void *id;

        for (size_t at = 0; (id = hf_table_next(&etcd->ended, &at));)
            hf_etcd_revoke_send(etcd, (uintptr_t)id, NULL);
        hf_table_clear(&etcd->ended);
    }
    return etcd->ended.count ? hf_time_min(etcd->ended_at, etcd->keep_at)
                             : etcd->keep_at;
}

void hf_etcd_leases_clear(struct hf_etcd *etcd)
{
    struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at)))
        free(lease);
    hf_table_clear(&etcd->leases);
    hf_table_clear(&etcd->ended);
    hf_timers_clear(&etcd->timers[0]);
    hf_timers_clear(&etcd->timers[1]);
    etcd->backing_count = 0;
    while (etcd->peers) {
        struct hf_etcd_peer *peer = etcd->peers;

        etcd->peers = peer->next;
        free(peer);
    }
}

/* ---- revoking: first the record, then the backing lease ------------------ */

bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_own(etcd, task->request->lease);
    struct hf_build build;
    Hf__TxnRequest *txn;

    if (lease && lease->in_flight)
        return false;
    if (hf_etcd_is_private(lease)) {
        hf_etcd_lease_recycle(etcd, lease);
        hf_task_complete(etcd, task);
        return true;
    }
    if (lease)
        lease->forbids_reuse = true;
    task->kind = HF_TASK_END;
    task->lease = task->request->lease;
    txn = hf_build_guarded(etcd, &build, 1);
    if (txn)
        txn->success[txn->n_success++] = hf_build_delete(
            &build, hf_build_lease_key(&build, "lease/", task->lease));
    hf_task_send_txn(etcd, task, txn);
    return true;
}

void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);

    if (answer) {
        hf_etcd_lease_drop(etcd, task->lease);
        if (hf_etcd_has_deleted(answer, 0))
            hf_etcd_revoke_send(etcd, task->lease, task);
        else
            hf_task_refuse(etcd, task, HF_REFUSED_LEASE);
    } else if (task->call.end == HF_RPC_UNSENT) {
        hf_task_retry(etcd, task);
    } else {
        hf_etcd_sweep_soon(etcd);
        hf_task_fail(etcd, task, &task->call);
    }
}

static struct hf_etcd_revoke_queue *queue_of(struct hf_etcd *etcd,
                                             const struct hf_task *task)
{
    return &etcd->revoke_queues[task->cost > REVOKE_COST + KEYS_FEW];
}

static void send_revokes(struct hf_etcd *etcd,
                         struct hf_etcd_revoke_queue *queue)
{
    bool are_renewals_slow = !hf_time_reached(etcd->slow_until, etcd->now);
    struct hf_task *task;

    while (queue->sent < (are_renewals_slow ? 1 : REVOKING_MAX) &&
           (task = hf_task_take(&queue->waiting))) {
        queue->sent += task->cost;
        hf_task_send(etcd, task);
    }
}

void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_task *task)
{
    const char *path = "/etcdserverpb.Lease/LeaseRevoke";
    Hf__LeaseRevokeRequest revoke;
    int64_t counted = hf_etcd_count_keys(etcd, lease);
    int64_t keys = counted < 0 ? KEYS_UNKNOWN : counted;
    bool is_unqueued =
        !task && keys <= KEYS_FEW &&
        etcd->revokes < HF_ETCD_REVOKES_MAX + HF_ETCD_PAGE_OPS_MAX;

    if (task)
        hf_task_reset(task, HF_TASK_REVOKE, path);
    else
        task = hf_task_new(etcd, HF_TASK_REVOKE, path);
    if (!task)
        /* A later sweep (see sweep.h) finds the leftover keys and revokes their
         * backing lease. */
        return;
    task->lease = lease;
    task->is_unqueued = is_unqueued;
    etcd->revokes += is_unqueued;
    hf__lease_revoke_request__init(&revoke);
    revoke.id = (int64_t)(lease >> 16);
    if (is_unqueued) {
        (void)hf_task_send_message(etcd, task, &revoke.base);
        return;
    }
    (void)hf_rpc_pack(&task->call, &revoke.base);
    task->call.is_out_over = true;
    task->cost = (size_t)(REVOKE_COST + keys);
    hf_task_append(&queue_of(etcd, task)->waiting, task);
    send_revokes(etcd, queue_of(etcd, task));
}

void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_rpc *call = &task->call;
    const Hf__LeaseRevokeResponse *answer;

    etcd->revokes -= task->is_unqueued;
    queue_of(etcd, task)->sent -= task->cost;
    send_revokes(etcd, queue_of(etcd, task));
    if (call->end == HF_RPC_ANSWERED && call->status == HF_RPC_OK) {
        answer = hf_etcd_unpack(
            &task->call, &hf__lease_revoke_response__descriptor, &task->memory);
        if (answer)
            hf_etcd_note_header(etcd, task, answer->header);
    } else if (call->end != HF_RPC_ANSWERED ||
               call->status != HF_RPC_NOT_FOUND) {
        hf_etcd_sweep_soon(etcd);
        hf_task_fail(etcd, task, call);
        return;
    }
    hf_etcd_lease_drop(etcd, task->lease);
    hf_task_complete(etcd, task);
}
