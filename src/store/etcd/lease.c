/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leases of this handle, and the etcd leases that serve as their backing
 * leases. A backing lease lives for a day and is kept alive, so that no time of
 * etcd's counts; when a lease is over, scan.c decides. Backing leases are
 * granted ahead, and used again when they are certainly empty.
 */
#include <stdlib.h>
#include <string.h>

#include "store/etcd/state.h"

enum {
    BACKING_TTL_S = 24 * 60 * 60,
    BACKINGS_MOST =
        256, /* that are ready, when they were used up several times */
    BACKINGS_KEPT = 4096, /* more than these are left to lapse */
    KEPT_TOGETHER = 1000
};

#define KEEP_EVERY hf_span_ms(4 * 60 * 60 * 1000)
#define LOOK_EVERY hf_span_ms(1000)

struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id)
{
    return hf_table_find(&etcd->leases, id);
}

/* ---- backing leases
 * ---------------------------------------------------------------- */

static void add_backing(struct hf_etcd *etcd, hf_lease_id id)
{
    if (etcd->backing_count == etcd->backing_room) {
        size_t room = etcd->backing_room ? 2 * etcd->backing_room
                                         : HF_ETCD_BACKINGS_FIRST;
        hf_lease_id *backings =
            room <= BACKINGS_KEPT
                ? realloc(etcd->backings, room * sizeof(*backings))
                : NULL;

        if (!backings)
            return;
        etcd->backings = backings;
        etcd->backing_room = room;
    }
    etcd->backings[etcd->backing_count++] = id;
    etcd->has_news = true;
}

static void ask_for_backing(struct hf_etcd *etcd)
{
    struct hf_task *task = hf_task_new(etcd, HF_TASK_BACKING,
                                       "/etcdserverpb.Lease/LeaseGrant", false);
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
    (void)hf_task_once(etcd, task, &grant.base);
}

void hf_etcd_backing_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->backings_asked--;
    /* If the answer was lost, there may be a backing lease that nobody uses. */
    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        add_backing(etcd, task->lease);
    else
        etcd->backings_at = hf_time_add(etcd->now, LOOK_EVERY);
    hf_task_free(task);
}

static void need_backings(struct hf_etcd *etcd)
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

/* ---- keeping them alive -------------------------------------------------- */

/* Nobody's answer is awaited here but to learn that a backing lease is gone. */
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
        etcd->keep_at = hf_time_add(etcd->now, hf_span_ms(60000));
    hf_task_free(task);
}

struct keeping {
    struct hf_etcd *etcd;
    struct hf_task *task;
    size_t count;
};

static void keep_end(struct keeping *keeping)
{
    if (!keeping->task)
        return;
    keeping->task->call.is_out_over = true;
    hf_task_send(keeping->etcd, keeping->task);
    keeping->task = NULL;
    keeping->count = 0;
}

static void keep(struct keeping *keeping, hf_lease_id id)
{
    Hf__LeaseKeepAlive message;

    if (!keeping->task)
        keeping->task =
            hf_task_new(keeping->etcd, HF_TASK_KEEP,
                        "/etcdserverpb.Lease/LeaseKeepAlive", false);
    if (!keeping->task)
        return;
    hf__lease_keep_alive__init(&message);
    message.id = (int64_t)(id >> 16);
    (void)hf_etcd_pack(&keeping->task->call, &message.base);
    if (++keeping->count == KEPT_TOGETHER)
        keep_end(keeping);
}

/* All backing leases that anybody uses: whoever granted one may be gone. */
static void keep_all(struct hf_etcd *etcd)
{
    struct keeping keeping = {.etcd = etcd};
    const struct hf_etcd_mark *mark;
    const struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((mark = hf_table_next(&etcd->marks, &at)))
        keep(&keeping, mark->id);
    at = 0;
    while ((lease = hf_table_next(&etcd->leases, &at))) {
        if (!hf_table_find(&etcd->marks, lease->id))
            keep(&keeping, lease->id);
    }
    for (size_t i = 0; i < etcd->backing_count; i++)
        keep(&keeping, etcd->backings[i]);
    keep_end(&keeping);
}

/* ---- leases -------------------------------------------------------------- */

bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_store_request *request = task->request;
    struct hf_etcd_lease *lease;

    if (!etcd->backing_count) {
        if (!etcd->backings_asked && etcd->leases.count &&
            etcd->backing_goal < BACKINGS_MOST)
            etcd->backing_goal *= 2;
        need_backings(etcd);
        return false;
    }
    lease = calloc(1, sizeof(*lease));
    if (lease) {
        lease->id = etcd->backings[etcd->backing_count - 1];
        lease->ttl_ms = request->ttl_ms;
        lease->lapses = hf_time_add(etcd->now, hf_span_ms(request->ttl_ms));
    }
    if (!lease || !hf_table_add(&etcd->leases, lease->id, lease)) {
        free(lease);
        return false;
    }
    etcd->backing_count--;
    request->lease = lease->id;
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
    return true;
}

void hf_etcd_lease_drop(struct hf_etcd *etcd, hf_lease_id id)
{
    struct hf_etcd_lease *lease = hf_table_remove(&etcd->leases, id);

    if (!lease)
        return;
    hf_etcd_keys_drop(etcd, lease);
    free(lease);
}

void hf_etcd_lease_recycle(struct hf_etcd *etcd, struct hf_etcd_lease *lease)
{
    hf_lease_id id = lease->id;
    bool is_clean = !lease->is_spoilt && !lease->is_unsure && !lease->keys;

    hf_etcd_lease_drop(etcd, id);
    if (is_clean && (id & UINT16_MAX) != UINT16_MAX)
        add_backing(etcd, id + 1);
    else
        hf_etcd_revoke_send(etcd, id, NULL);
}

/* Leases that never got a key end here, since nobody else knows them. */
static void look_for_unused(struct hf_etcd *etcd)
{
    struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        if (!lease->created && !lease->is_unsure && !lease->flights &&
            hf_time_reached(lease->lapses, etcd->now)) {
            hf_etcd_lease_recycle(etcd, lease);
            at = at ? at - 1 : 0; /* another one may have its place now */
        }
    }
}

struct hf_time hf_etcd_leases_tend(struct hf_etcd *etcd)
{
    need_backings(etcd);
    if (hf_time_reached(etcd->look_at, etcd->now)) {
        etcd->look_at = hf_time_add(etcd->now, LOOK_EVERY);
        look_for_unused(etcd);
    }
    /* Only a scan tells which backing leases are in use. Its answer will wake
     * us. */
    if (!etcd->scanned_at.ns)
        return etcd->look_at;
    if (hf_time_reached(etcd->keep_at, etcd->now)) {
        etcd->keep_at = hf_time_add(etcd->now, KEEP_EVERY);
        keep_all(etcd);
    }
    return hf_time_min(etcd->keep_at,
                       etcd->leases.count ? etcd->look_at : HF_TIME_NEVER);
}

void hf_etcd_leases_free(struct hf_etcd *etcd)
{
    struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        hf_etcd_keys_drop(etcd, lease);
        free(lease);
    }
    hf_table_clear(&etcd->leases);
    hf_table_clear(&etcd->keys);
    free(etcd->backings);
}
