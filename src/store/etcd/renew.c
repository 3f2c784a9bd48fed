/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renewing, showing and ending leases. A lease is renewed by putting its record
 * again, which changes nothing but its revision; whoever wants to end it sees
 * that. Renewals that come together share one transaction.
 */
#include <stdlib.h>
#include <string.h>

#include "store/etcd/state.h"

/* A transaction with one child for each of `count` leases. */
struct common {
    struct hf_build build;
    void *memory;
    Hf__TxnRequest *txn;
};

static bool common_begin(struct hf_etcd *etcd, struct common *common,
                         size_t count)
{
    size_t size = (count + 2) * 6 * (HF_BUILD_OP + strlen(etcd->prefix));

    *common = (struct common){.build = {.etcd = etcd, .left = size}};
    common->build.at = hf_etcd_alloc(&common->memory, size);
    if (common->build.at)
        common->txn = hf_build_txn(&common->build, 1, count, 1);
    return common->txn != NULL;
}

static void common_send(struct hf_etcd *etcd, struct common *common,
                        struct hf_ask *ask)
{
    if (common->txn)
        (void)hf_etcd_pack(&ask->call, &common->txn->base);
    else
        ask->call.out.failed = HF_ERR_NOMEM;
    hf_etcd_free(&common->memory);
    ask->call.is_out_over = true;
    hf_ask_send(etcd, ask);
}

static const Hf__TxnResponse *answer_of(struct hf_ask *ask)
{
    const Hf__TxnResponse *answer = NULL;

    if (ask->call.end == HF_RPC_ANSWERED && ask->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&ask->call, &hf__txn_response__descriptor,
                                &ask->memory);
    return answer && answer->header ? answer : NULL;
}

static const Hf__TxnResponse *child_of(const Hf__TxnResponse *answer,
                                       size_t place)
{
    static const Hf__TxnResponse none = HF__TXN_RESPONSE__INIT;
    const Hf__OpResponse *child =
        place < answer->n_responses ? answer->responses[place] : NULL;

    return child && child->is_case == HF__OP_RESPONSE__IS_TXN ? child->txn
                                                              : &none;
}

/* ---- renewing ------------------------------------------------------------ */

bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, ask->request->lease);

    if (lease && lease->is_moving)
        return false;
    if (lease && !lease->created && !lease->is_unsure) {
        lease->lapses = hf_time_add(etcd->now, hf_span_ms(lease->ttl_ms));
        ask->request->ttl_ms = lease->ttl_ms;
        hf_ask_refuse(etcd, ask, HF_REFUSED_NOT);
    } else {
        hf_ask_append(&etcd->renewals, ask);
    }
    return true;
}

static void add_renewal(struct common *common, hf_lease_id id)
{
    struct hf_build *build = &common->build;
    const struct hf_etcd_lease *lease = hf_table_find(&build->etcd->leases, id);
    /* Its record may have gone while the renewal waited. To put a key again
     * that does not exist would fail the renewals of all the others. */
    bool is_known = lease && !lease->is_unsure && lease->created;
    ProtobufCBinaryData key = hf_build_lease_key(build, "lease/", id);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 2, 0);
    Hf__Op *put = hf_build_put(build, key, (ProtobufCBinaryData){0, NULL}, 0);

    put->put->ignore_value = true;
    put->put->ignore_lease = true;
    hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_CREATE,
                is_known ? HF__COMPARE_RESULT__COMPARE_EQUAL
                         : HF__COMPARE_RESULT__COMPARE_GREATER,
                is_known ? lease->created : 0);
    txn->success[txn->n_success++] = put;
    txn->success[txn->n_success++] = hf_build_range(build, key);
    common->txn->success[common->txn->n_success++] =
        hf_build_txn_op(build, txn);
}

/* Is the same lease renewed already? etcd takes each key only once. */
static bool has_member(const struct hf_ask *ask, hf_lease_id lease)
{
    const struct hf_ask *member = ask->members;

    while (member && member->lease != lease)
        member = member->next;
    return member != NULL;
}

/* Take the requests for the next transaction; returns how many. */
static size_t gather(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct hf_ask_list left = {.end = &left.first};
    struct hf_ask **end = &ask->members;
    struct hf_ask *member;
    size_t count = 0;

    while ((member = hf_ask_take(&etcd->renewals))) {
        if (!member->request) {
            hf_ask_free(member);
            continue;
        }
        /* The store may have been sealed while it waited. */
        if (!hf_ask_is_expected(etcd, member)) {
            hf_ask_again(etcd, member);
            continue;
        }
        member->lease = member->request->lease;
        if (count == HF_ETCD_TOGETHER_MAX || has_member(ask, member->lease)) {
            hf_ask_append(&left, member);
            continue;
        }
        *end = member;
        end = &member->next;
        *end = NULL;
        count++;
    }
    while ((member = hf_ask_take(&left)))
        hf_ask_append(&etcd->renewals, member);
    return count;
}

void hf_etcd_renew_send(struct hf_etcd *etcd)
{
    struct hf_ask *ask;
    struct common common;
    size_t count;

    if (etcd->is_renewing || !etcd->renewals.first)
        return;
    ask = hf_ask_new(etcd, HF_ASK_RENEW, "/etcdserverpb.KV/Txn", false);
    if (!ask)
        return;
    count = gather(etcd, ask);
    if (!count) {
        hf_ask_free(ask);
        return;
    }
    etcd->is_renewing = true;
    if (common_begin(etcd, &common, count)) {
        struct hf_build *build = &common.build;
        ProtobufCBinaryData store =
            hf_build_key(build, "store", (struct hf_bytes){0});

        hf_build_if(build, common.txn, store, HF__COMPARE_TARGET__COMPARE_MOD,
                    HF__COMPARE_RESULT__COMPARE_EQUAL, etcd->identity_revision);
        common.txn->failure[common.txn->n_failure++] =
            hf_build_range(build, store);
        for (const struct hf_ask *member = ask->members; member;
             member = member->next)
            add_renewal(&common, member->lease);
    }
    common_send(etcd, &common, ask);
}

static void renewed(struct hf_etcd *etcd, struct hf_ask *member,
                    const Hf__TxnResponse *child)
{
    const Hf__RangeResponse *range =
        child->n_responses == 2 &&
                child->responses[1]->is_case == HF__OP_RESPONSE__IS_RANGE
            ? child->responses[1]->range
            : NULL;
    const struct hf_etcd_mark *mark =
        range && range->n_kvs ? hf_etcd_mark(etcd, range->kvs[0]) : NULL;
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, member->lease);

    if (!child->succeeded && lease &&
        (lease->is_moving || (!lease->created && !lease->is_unsure))) {
        hf_ask_again(etcd, member); /* its last key was just deleted */
        return;
    }
    if (!child->succeeded) {
        hf_etcd_lease_drop(etcd, member->lease);
        hf_ask_refuse(etcd, member, HF_REFUSED_LEASE);
        return;
    }
    hf_etcd_witness_renewal(etcd, member->lease, member->revision);
    if (mark && member->request)
        member->request->ttl_ms = mark->ttl_ms;
    hf_ask_refuse(etcd, member, HF_REFUSED_NOT);
}

void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const Hf__TxnResponse *answer = answer_of(ask);
    struct hf_ask *next;
    size_t place = 0;

    etcd->is_renewing = false;
    if (answer) {
        hf_etcd_see(etcd, ask, answer->header);
        if (!answer->succeeded)
            (void)hf_etcd_identify(etcd, hf_etcd_identity_in(answer));
    }
    for (struct hf_ask *member = ask->members; member; member = next) {
        next = member->next;
        member->revision = ask->revision;
        if (answer && answer->succeeded)
            renewed(etcd, member, child_of(answer, place++));
        else if (answer || ask->call.end == HF_RPC_UNSENT)
            hf_ask_again(etcd, member);
        else
            hf_ask_fail(etcd, member, &ask->call);
    }
    ask->members = NULL;
    hf_ask_free(ask);
}

/* ---- showing ------------------------------------------------------------- */

void hf_etcd_show_send(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct hf_build build = {.etcd = etcd,
                             .left = 2 * HF_BUILD_OP + strlen(etcd->prefix)};
    void *memory = NULL;

    hf_ask_reset(ask, HF_ASK_SHOW, "/etcdserverpb.KV/Range", false);
    ask->is_reading = true;
    ask->lease = ask->request->lease;
    build.at = hf_etcd_alloc(&memory, build.left);
    if (build.at) {
        const Hf__Op *op = hf_build_range(
            &build, hf_build_lease_key(&build, "lease/", ask->lease));

        (void)hf_etcd_pack(&ask->call, &op->range->base);
    } else {
        ask->call.out.failed = HF_ERR_NOMEM;
    }
    hf_etcd_free(&memory);
    ask->call.is_out_over = true;
    hf_ask_send(etcd, ask);
}

void hf_etcd_show_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, ask->lease);
    const struct hf_etcd_mark *mark = NULL;
    const Hf__RangeResponse *answer = NULL;
    struct hf_time lapses;

    if (ask->call.end == HF_RPC_ANSWERED && ask->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&ask->call, &hf__range_response__descriptor,
                                &ask->memory);
    if (!answer || !answer->header) {
        if (ask->call.end == HF_RPC_ANSWERED)
            hf_ask_fail(etcd, ask, &ask->call);
        else
            hf_ask_again(etcd, ask);
        return;
    }
    hf_etcd_see(etcd, ask, answer->header);
    if (answer->n_kvs)
        mark = hf_etcd_mark(etcd, answer->kvs[0]);
    if (!ask->request || (!mark && (!lease || lease->created))) {
        hf_ask_refuse(etcd, ask, HF_REFUSED_LEASE);
        return;
    }
    ask->request->ttl_ms = mark ? mark->ttl_ms : lease->ttl_ms;
    lapses = mark ? hf_time_add(mark->since, hf_span_ms(mark->ttl_ms))
                  : lease->lapses;
    ask->request->remaining_ms =
        hf_time_since(lapses, etcd->now).ns / INT64_C(1000000);
    hf_ask_refuse(etcd, ask, HF_REFUSED_NOT);
}

/* ---- ending -------------------------------------------------------------- */

bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, ask->request->lease);

    if (lease && (lease->is_moving || lease->flights))
        return false;
    if (lease && !lease->created && !lease->is_unsure) {
        hf_etcd_lease_recycle(etcd, lease);
        hf_ask_refuse(etcd, ask, HF_REFUSED_NOT);
        return true;
    }
    free(ask->endings);
    ask->endings = calloc(1, sizeof(*ask->endings));
    if (!ask->endings)
        return false;
    ask->endings[0].id = ask->request->lease;
    ask->ending_count = 1;
    hf_etcd_end_send(etcd, ask);
    return true;
}

void hf_etcd_end_send(struct hf_etcd *etcd, struct hf_ask *ask)
{
    struct common common;

    hf_ask_reset(ask, HF_ASK_END, "/etcdserverpb.KV/Txn", false);
    if (common_begin(etcd, &common, ask->ending_count)) {
        for (size_t i = 0; i < ask->ending_count; i++) {
            const struct hf_etcd_ending *ending = &ask->endings[i];
            struct hf_build *build = &common.build;
            ProtobufCBinaryData key =
                hf_build_lease_key(build, "lease/", ending->id);
            Hf__TxnRequest *txn = hf_build_txn(build, 1, 1, 0);

            hf_build_if(build, txn, key, HF__COMPARE_TARGET__COMPARE_MOD,
                        ending->changed ? HF__COMPARE_RESULT__COMPARE_EQUAL
                                        : HF__COMPARE_RESULT__COMPARE_GREATER,
                        ending->changed);
            txn->success[txn->n_success++] = hf_build_delete(build, key);
            common.txn->success[common.txn->n_success++] =
                hf_build_txn_op(build, txn);
        }
    }
    common_send(etcd, &common, ask);
}

/* The record is gone, by us: so the keys may go, and nobody else ends it. */
static void ended(struct hf_etcd *etcd, hf_lease_id lease, struct hf_ask *ask)
{
    hf_etcd_lease_drop(etcd, lease);
    free(hf_table_remove(&etcd->marks, lease));
    hf_etcd_revoke_send(etcd, lease, ask);
}

static void not_ended(struct hf_etcd *etcd, hf_lease_id lease)
{
    struct hf_etcd_mark *mark = hf_table_find(&etcd->marks, lease);

    if (mark)
        mark->is_ending = false;
}

void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const Hf__TxnResponse *answer = answer_of(ask);
    bool is_for_request = ask->is_for_request;
    hf_lease_id lease = ask->endings[0].id;

    if (answer)
        hf_etcd_see(etcd, ask, answer->header);
    if (!is_for_request) {
        for (size_t i = 0; i < ask->ending_count; i++) {
            if (answer && child_of(answer, i)->succeeded)
                ended(etcd, ask->endings[i].id, NULL);
            else
                not_ended(etcd, ask->endings[i].id);
        }
        hf_ask_free(ask);
    } else if (ask->call.end == HF_RPC_UNSENT) {
        hf_ask_again(etcd, ask);
    } else if (!answer) {
        struct hf_etcd_lease *own = hf_etcd_lease_find(etcd, lease);

        if (own)
            own->is_unsure = own->is_spoilt = true;
        hf_ask_fail(etcd, ask, &ask->call);
    } else if (child_of(answer, 0)->succeeded) {
        ended(etcd, lease, ask);
    } else {
        hf_etcd_lease_drop(etcd, lease);
        hf_ask_refuse(etcd, ask, HF_REFUSED_LEASE);
    }
}

void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_ask *ask)
{
    const char *path = "/etcdserverpb.Lease/LeaseRevoke";
    Hf__LeaseRevokeRequest revoke;

    if (ask)
        hf_ask_reset(ask, HF_ASK_REVOKE, path, false);
    else
        ask = hf_ask_new(etcd, HF_ASK_REVOKE, path, false);
    if (!ask)
        return; /* the next sweep will find the keys */
    hf__lease_revoke_request__init(&revoke);
    revoke.id = (int64_t)(lease >> 16);
    (void)hf_ask_once(etcd, ask, &revoke.base);
}

void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const struct hf_rpc *call = &ask->call;
    const Hf__LeaseRevokeResponse *answer;

    if (call->end == HF_RPC_ANSWERED && call->status == HF_RPC_OK) {
        answer = hf_etcd_unpack(
            &ask->call, &hf__lease_revoke_response__descriptor, &ask->memory);
        if (answer)
            hf_etcd_see(etcd, ask, answer->header);
    } else if (call->end != HF_RPC_ANSWERED ||
               call->status != HF_RPC_NOT_FOUND) {
        /* Nobody uses the bag any more. Look soon whether keys are left. */
        etcd->sweep_at = hf_time_min(etcd->sweep_at,
                                     hf_time_add(etcd->now, hf_span_ms(2000)));
        hf_ask_fail(etcd, ask, call);
        return;
    }
    hf_ask_refuse(etcd, ask, HF_REFUSED_NOT);
}
