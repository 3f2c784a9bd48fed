/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leases of this handle, and the etcd leases that serve as their bags. A
 * bag lives for a day and is kept alive, so that no time of etcd's counts; when
 * a lease is over, scan.c decides. Bags are granted ahead, and used again when
 * they are certainly empty.
 */
#include <stdlib.h>
#include <string.h>

#include "store/etcd/state.h"

enum {
    BAG_TTL_S = 24 * 60 * 60,
    BAGS_MOST = 256,  /* that are ready, when they were used up several times */
    BAGS_KEPT = 4096, /* more than these are left to lapse */
    KEPT_TOGETHER = 1000
};

#define KEEP_EVERY hf_span_ms(4 * 60 * 60 * 1000)
#define LOOK_EVERY hf_span_ms(1000)

struct hf_etcd_lease *hf_etcd_lease_find(struct hf_etcd *etcd, hf_lease_id id)
{
    return hf_table_find(&etcd->leases, id);
}

/* ---- bags ---------------------------------------------------------------- */

static void add_bag(struct hf_etcd *etcd, hf_lease_id id)
{
    if (etcd->bag_count == etcd->bag_room) {
        size_t room = etcd->bag_room ? 2 * etcd->bag_room : HF_ETCD_BAGS_FIRST;
        hf_lease_id *bags = room <= BAGS_KEPT
                                ? realloc(etcd->bags, room * sizeof(*bags))
                                : NULL;

        if (!bags)
            return;
        etcd->bags = bags;
        etcd->bag_room = room;
    }
    etcd->bags[etcd->bag_count++] = id;
    etcd->has_news = true;
}

static void ask_for_bag(struct hf_etcd *etcd)
{
    struct hf_ask *ask =
        hf_ask_new(etcd, HF_ASK_BAG, "/etcdserverpb.Lease/LeaseGrant", false);
    Hf__LeaseGrantRequest grant;
    uint64_t id = 0;

    if (!ask || etcd->sys->random(etcd->sys, &id, sizeof(id))) {
        hf_ask_free(ask);
        return;
    }
    ask->lease = (id >> 17 | 1) << 16;
    hf__lease_grant_request__init(&grant);
    grant.ttl = BAG_TTL_S;
    grant.id = (int64_t)(ask->lease >> 16);
    etcd->bags_asked++;
    (void)hf_ask_once(etcd, ask, &grant.base);
}

void hf_etcd_bag_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    etcd->bags_asked--;
    /* If the answer was lost, there may be a bag that nobody uses. */
    if (ask->call.end == HF_RPC_ANSWERED && ask->call.status == HF_RPC_OK)
        add_bag(etcd, ask->lease);
    else
        etcd->bags_at = hf_time_add(etcd->now, LOOK_EVERY);
    hf_ask_free(ask);
}

static void need_bags(struct hf_etcd *etcd)
{
    if (!hf_time_reached(etcd->bags_at, etcd->now))
        return;
    if (etcd->bag_count + etcd->bags_asked > etcd->bag_goal / 2)
        return;
    while (etcd->bag_count + etcd->bags_asked < etcd->bag_goal) {
        size_t before = etcd->bags_asked;

        ask_for_bag(etcd);
        if (etcd->bags_asked == before)
            return;
    }
}

/* ---- keeping them alive -------------------------------------------------- */

/* Nobody's answer is awaited here but to learn that a bag is gone. */
void hf_etcd_keep_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    Hf__LeaseKeepAliveResponse *answer;

    while ((answer = hf_etcd_unpack(&ask->call,
                                    &hf__lease_keep_alive_response__descriptor,
                                    &ask->memory))) {
        for (size_t i = 0; answer->ttl <= 0 && i < etcd->bag_count; i++) {
            if (etcd->bags[i] >> 16 == (uint64_t)answer->id)
                etcd->bags[i--] = etcd->bags[--etcd->bag_count];
        }
    }
    if (ask->call.end != HF_RPC_ANSWERED || ask->call.status != HF_RPC_OK)
        etcd->keep_at = hf_time_add(etcd->now, hf_span_ms(60000));
    hf_ask_free(ask);
}

struct keeping {
    struct hf_etcd *etcd;
    struct hf_ask *ask;
    size_t count;
};

static void keep_end(struct keeping *keeping)
{
    if (!keeping->ask)
        return;
    keeping->ask->call.is_out_over = true;
    hf_ask_send(keeping->etcd, keeping->ask);
    keeping->ask = NULL;
    keeping->count = 0;
}

static void keep(struct keeping *keeping, hf_lease_id id)
{
    Hf__LeaseKeepAlive message;

    if (!keeping->ask)
        keeping->ask = hf_ask_new(keeping->etcd, HF_ASK_KEEP,
                                  "/etcdserverpb.Lease/LeaseKeepAlive", false);
    if (!keeping->ask)
        return;
    hf__lease_keep_alive__init(&message);
    message.id = (int64_t)(id >> 16);
    (void)hf_etcd_pack(&keeping->ask->call, &message.base);
    if (++keeping->count == KEPT_TOGETHER)
        keep_end(keeping);
}

/* All bags that anybody uses: whoever granted one may be gone. */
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
    for (size_t i = 0; i < etcd->bag_count; i++)
        keep(&keeping, etcd->bags[i]);
    keep_end(&keeping);
}

/* ---- leases -------------------------------------------------------------- */

bool hf_etcd_lease_grant(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct hf_store_request *request = ask->request;
    struct hf_etcd_lease *lease;

    if (!etcd->bag_count) {
        if (!etcd->bags_asked && etcd->leases.count &&
            etcd->bag_goal < BAGS_MOST)
            etcd->bag_goal *= 2;
        need_bags(etcd);
        return false;
    }
    lease = calloc(1, sizeof(*lease));
    if (lease) {
        lease->id = etcd->bags[etcd->bag_count - 1];
        lease->ttl_ms = request->ttl_ms;
        lease->lapses = hf_time_add(etcd->now, hf_span_ms(request->ttl_ms));
    }
    if (!lease || !hf_table_add(&etcd->leases, lease->id, lease)) {
        free(lease);
        return false;
    }
    etcd->bag_count--;
    request->lease = lease->id;
    hf_ask_refuse(etcd, ask, HF_REFUSED_NOT);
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
        add_bag(etcd, id + 1);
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
    need_bags(etcd);
    if (hf_time_reached(etcd->look_at, etcd->now)) {
        etcd->look_at = hf_time_add(etcd->now, LOOK_EVERY);
        look_for_unused(etcd);
    }
    /* Only a scan tells which bags are in use. Its answer will wake us. */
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
    free(etcd->bags);
}
