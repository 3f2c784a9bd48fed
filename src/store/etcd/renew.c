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
                        struct hf_task *task)
{
    if (common->txn)
        (void)hf_etcd_pack(&task->call, &common->txn->base);
    else
        task->call.out.failed = HF_ERR_NOMEM;
    hf_etcd_free(&common->memory);
    task->call.is_out_over = true;
    hf_task_send(etcd, task);
}

static const Hf__TxnResponse *answer_of(struct hf_task *task)
{
    const Hf__TxnResponse *answer = NULL;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__txn_response__descriptor,
                                &task->memory);
    return answer && answer->header ? answer : NULL;
}

static const Hf__TxnResponse *child_of(const Hf__TxnResponse *answer,
                                       size_t index)
{
    static const Hf__TxnResponse none = HF__TXN_RESPONSE__INIT;
    const Hf__OpResponse *child =
        index < answer->n_responses ? answer->responses[index] : NULL;

    return child && child->is_case == HF__OP_RESPONSE__IS_TXN ? child->txn
                                                              : &none;
}

/* ---- renewing ------------------------------------------------------------ */

bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_lease *lease =
        hf_etcd_lease_find(etcd, task->request->lease);

    if (lease && lease->is_moving)
        return false;
    if (lease && !lease->created && !lease->is_unsure) {
        lease->lapses = hf_time_add(etcd->now, hf_span_ms(lease->ttl_ms));
        task->request->ttl_ms = lease->ttl_ms;
        hf_task_refuse(etcd, task, HF_REFUSED_NOT);
    } else {
        hf_task_append(&etcd->renewals, task);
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
static bool has_member(const struct hf_task *task, hf_lease_id lease)
{
    const struct hf_task *member = task->members;

    while (member && member->lease != lease)
        member = member->next;
    return member != NULL;
}

/* Take the requests for the next transaction; returns how many. */
static size_t gather(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_task_list left = {.end = &left.first};
    struct hf_task **end = &task->members;
    struct hf_task *member;
    size_t count = 0;

    while ((member = hf_task_take(&etcd->renewals))) {
        if (!member->request) {
            hf_task_free(member);
            continue;
        }
        /* The store may have been sealed while it waited. */
        if (!hf_task_is_expected(etcd, member)) {
            hf_task_again(etcd, member);
            continue;
        }
        member->lease = member->request->lease;
        if (count == HF_ETCD_TOGETHER_MAX || has_member(task, member->lease)) {
            hf_task_append(&left, member);
            continue;
        }
        *end = member;
        end = &member->next;
        *end = NULL;
        count++;
    }
    while ((member = hf_task_take(&left)))
        hf_task_append(&etcd->renewals, member);
    return count;
}

void hf_etcd_renew_send(struct hf_etcd *etcd)
{
    struct hf_task *task;
    struct common common;
    size_t count;

    if (etcd->is_renewing || !etcd->renewals.first)
        return;
    task = hf_task_new(etcd, HF_TASK_RENEW, "/etcdserverpb.KV/Txn", false);
    if (!task)
        return;
    count = gather(etcd, task);
    if (!count) {
        hf_task_free(task);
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
        for (const struct hf_task *member = task->members; member;
             member = member->next)
            add_renewal(&common, member->lease);
    }
    common_send(etcd, &common, task);
}

static void renewed(struct hf_etcd *etcd, struct hf_task *member,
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
        hf_task_again(etcd, member); /* its last key was just deleted */
        return;
    }
    if (!child->succeeded) {
        hf_etcd_lease_drop(etcd, member->lease);
        hf_task_refuse(etcd, member, HF_REFUSED_LEASE);
        return;
    }
    hf_etcd_last_seen_renewal(etcd, member->lease, member->revision);
    if (mark && member->request)
        member->request->ttl_ms = mark->ttl_ms;
    hf_task_refuse(etcd, member, HF_REFUSED_NOT);
}

void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = answer_of(task);
    struct hf_task *next;
    size_t index = 0;

    etcd->is_renewing = false;
    if (answer) {
        hf_etcd_see(etcd, task, answer->header);
        if (!answer->succeeded)
            (void)hf_etcd_identify(etcd, hf_etcd_identity_in(answer));
    }
    for (struct hf_task *member = task->members; member; member = next) {
        next = member->next;
        member->revision = task->revision;
        if (answer && answer->succeeded)
            renewed(etcd, member, child_of(answer, index++));
        else if (answer || task->call.end == HF_RPC_UNSENT)
            hf_task_again(etcd, member);
        else
            hf_task_fail(etcd, member, &task->call);
    }
    task->members = NULL;
    hf_task_free(task);
}

/* ---- showing ------------------------------------------------------------- */

void hf_etcd_show_send(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_build build = {.etcd = etcd,
                             .left = 2 * HF_BUILD_OP + strlen(etcd->prefix)};
    void *memory = NULL;

    hf_task_reset(task, HF_TASK_SHOW, "/etcdserverpb.KV/Range", false);
    task->is_reading = true;
    task->lease = task->request->lease;
    build.at = hf_etcd_alloc(&memory, build.left);
    if (build.at) {
        const Hf__Op *op = hf_build_range(
            &build, hf_build_lease_key(&build, "lease/", task->lease));

        (void)hf_etcd_pack(&task->call, &op->range->base);
    } else {
        task->call.out.failed = HF_ERR_NOMEM;
    }
    hf_etcd_free(&memory);
    task->call.is_out_over = true;
    hf_task_send(etcd, task);
}

void hf_etcd_show_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, task->lease);
    const struct hf_etcd_mark *mark = NULL;
    const Hf__RangeResponse *answer = NULL;
    struct hf_time lapses;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__range_response__descriptor,
                                &task->memory);
    if (!answer || !answer->header) {
        if (task->call.end == HF_RPC_ANSWERED)
            hf_task_fail(etcd, task, &task->call);
        else
            hf_task_again(etcd, task);
        return;
    }
    hf_etcd_see(etcd, task, answer->header);
    if (answer->n_kvs)
        mark = hf_etcd_mark(etcd, answer->kvs[0]);
    if (!task->request || (!mark && (!lease || lease->created))) {
        hf_task_refuse(etcd, task, HF_REFUSED_LEASE);
        return;
    }
    task->request->ttl_ms = mark ? mark->ttl_ms : lease->ttl_ms;
    lapses = mark ? hf_time_add(mark->since, hf_span_ms(mark->ttl_ms))
                  : lease->lapses;
    task->request->remaining_ms =
        hf_time_since(lapses, etcd->now).ns / INT64_C(1000000);
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
}

/* ---- ending -------------------------------------------------------------- */

bool hf_etcd_lease_revoke(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_lease *lease =
        hf_etcd_lease_find(etcd, task->request->lease);

    if (lease && (lease->is_moving || lease->flights))
        return false;
    if (lease && !lease->created && !lease->is_unsure) {
        hf_etcd_lease_recycle(etcd, lease);
        hf_task_refuse(etcd, task, HF_REFUSED_NOT);
        return true;
    }
    free(task->endings);
    task->endings = calloc(1, sizeof(*task->endings));
    if (!task->endings)
        return false;
    task->endings[0].id = task->request->lease;
    task->ending_count = 1;
    hf_etcd_end_send(etcd, task);
    return true;
}

void hf_etcd_end_send(struct hf_etcd *etcd, struct hf_task *task)
{
    struct common common;

    hf_task_reset(task, HF_TASK_END, "/etcdserverpb.KV/Txn", false);
    if (common_begin(etcd, &common, task->ending_count)) {
        for (size_t i = 0; i < task->ending_count; i++) {
            const struct hf_etcd_ending *ending = &task->endings[i];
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
    common_send(etcd, &common, task);
}

/* The record is gone, by us: so the keys may go, and nobody else ends it. */
static void ended(struct hf_etcd *etcd, hf_lease_id lease, struct hf_task *task)
{
    hf_etcd_lease_drop(etcd, lease);
    free(hf_table_remove(&etcd->marks, lease));
    hf_etcd_revoke_send(etcd, lease, task);
}

static void not_ended(struct hf_etcd *etcd, hf_lease_id lease)
{
    struct hf_etcd_mark *mark = hf_table_find(&etcd->marks, lease);

    if (mark)
        mark->is_ending = false;
}

void hf_etcd_end_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = answer_of(task);
    bool is_for_request = task->is_for_request;
    hf_lease_id lease = task->endings[0].id;

    if (answer)
        hf_etcd_see(etcd, task, answer->header);
    if (!is_for_request) {
        for (size_t i = 0; i < task->ending_count; i++) {
            if (answer && child_of(answer, i)->succeeded)
                ended(etcd, task->endings[i].id, NULL);
            else
                not_ended(etcd, task->endings[i].id);
        }
        hf_task_free(task);
    } else if (task->call.end == HF_RPC_UNSENT) {
        hf_task_again(etcd, task);
    } else if (!answer) {
        struct hf_etcd_lease *own = hf_etcd_lease_find(etcd, lease);

        if (own)
            own->is_unsure = own->is_spoilt = true;
        hf_task_fail(etcd, task, &task->call);
    } else if (child_of(answer, 0)->succeeded) {
        ended(etcd, lease, task);
    } else {
        hf_etcd_lease_drop(etcd, lease);
        hf_task_refuse(etcd, task, HF_REFUSED_LEASE);
    }
}

void hf_etcd_revoke_send(struct hf_etcd *etcd, hf_lease_id lease,
                         struct hf_task *task)
{
    const char *path = "/etcdserverpb.Lease/LeaseRevoke";
    Hf__LeaseRevokeRequest revoke;

    if (task)
        hf_task_reset(task, HF_TASK_REVOKE, path, false);
    else
        task = hf_task_new(etcd, HF_TASK_REVOKE, path, false);
    if (!task)
        return; /* the next sweep will find the keys */
    hf__lease_revoke_request__init(&revoke);
    revoke.id = (int64_t)(lease >> 16);
    (void)hf_task_once(etcd, task, &revoke.base);
}

void hf_etcd_revoke_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_rpc *call = &task->call;
    const Hf__LeaseRevokeResponse *answer;

    if (call->end == HF_RPC_ANSWERED && call->status == HF_RPC_OK) {
        answer = hf_etcd_unpack(
            &task->call, &hf__lease_revoke_response__descriptor, &task->memory);
        if (answer)
            hf_etcd_see(etcd, task, answer->header);
    } else if (call->end != HF_RPC_ANSWERED ||
               call->status != HF_RPC_NOT_FOUND) {
        /* Nobody uses the backing lease any more. Look soon whether keys are
         * left. */
        etcd->sweep_at = hf_time_min(etcd->sweep_at,
                                     hf_time_add(etcd->now, hf_span_ms(2000)));
        hf_task_fail(etcd, task, call);
        return;
    }
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
}
