/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renewing and showing leases. At its timekeeper a renewal restarts the timer,
 * and then only reads whether the record is unchanged. Anywhere else it writes
 * the record. Requests that come together share one transaction.
 */
#include "store/etcd/lease/renew.h"

#include "store/check.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"

enum { READS, WRITES };

/* A call costs etcd as much as 50 renewals in it. So one that is not full
 * follows the last one after this time, or after the longer one if that has no
 * answer yet. */
#define GATHER hf_span_ms(8)
#define GATHER_BEHIND hf_span_ms(50)
/* If a read takes longer, etcd is left alone for SPARE times as long. */
#define SLOW hf_span_ms(250)
enum { SPARE = 4 };

static void enqueue(struct hf_etcd *etcd, int queue, struct hf_task *task)
{
    task->lease = task->request->lease;
    hf_task_append(&etcd->renewals[queue].list, task);
    etcd->renewals[queue].count++;
}

/* ---- requests ------------------------------------------------------------ */

bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_lease *lease =
        hf_etcd_lease_find(etcd, task->request->lease);

    task->kept = 0;
    if (!lease) {
        enqueue(etcd, READS, task); /* to learn its TTL */
        return true;
    }
    if (lease->is_moving)
        return false;
    task->request->ttl_ms = lease->ttl_ms;
    lease->renewed_at = etcd->now;
    if (hf_etcd_is_private(lease)) {
        hf_etcd_restart_timer(etcd, lease);
        hf_task_refuse(etcd, task, HF_REFUSED_NOT);
    } else if (lease->kept && !etcd->allow_unsafe) {
        /* Rule 2: first the timer, then the read. An unsafe etcd might answer
         * that from the past. */
        task->kept = lease->kept;
        hf_etcd_restart_timer(etcd, lease);
        enqueue(etcd, READS, task);
    } else if (etcd->has_alarm) {
        (void)hf_error_set(
            &task->request->error, HF_ERR_NOSPACE,
            "etcd is out of space (alarm NOSPACE), so only the arbiter that "
            "renewed this session last can renew it; try the next address");
        hf_task_answer(etcd, task, HF_OUTCOME_FAILED);
    } else {
        enqueue(etcd, WRITES, task);
    }
    return true;
}

static void show(struct hf_etcd *etcd, struct hf_task *task,
                 const struct hf_etcd_lease *lease)
{
    struct hf_store_request *request = task->request;

    request->ttl_ms = request->remaining_ms = lease->ttl_ms;
    if (lease->has_lapsed)
        request->remaining_ms = -1;
    else if (lease->kept || lease->is_fixed || lease->has_remainder ||
             hf_etcd_is_private(lease))
        request->remaining_ms =
            (hf_time_since(lease->timer.at, etcd->sys->steady(etcd->sys)).ns -
             hf_span_ms(lease->ttl_ms).ns / 100) /
            1000000;
    else
        request->is_upper_bound = true;
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
}

/* A full TTL, since any lease may just have been renewed elsewhere. */
void hf_etcd_show_all(struct hf_etcd *etcd, struct hf_task *task)
{
    if (task->request)
        task->request->remaining_ms = hf_etcd_longest_ttl_ms(etcd) * 101 / 100;
    hf_task_refuse(etcd, task, HF_REFUSED_NOT);
}

/* One that may lag never restarts a sweep, or that might never reach the keys.
 */
static void await_sweep(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    bool may_lag = task->request->may_lag;

    if (may_lag && (!sweep->fills_cache || sweep->step == HF_SWEEP_KEYS))
        hf_etcd_show_all(etcd, task);
    else if (may_lag && sweep->step == HF_SWEEP_LEASES)
        hf_task_append(&sweep->served, task);
    else
        hf_task_append(&sweep->waiting, task);
}

void hf_etcd_lease_show(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_store_request *request = task->request;
    const struct hf_etcd_lease *lease =
        hf_etcd_lease_find(etcd, request->lease);

    task->is_reading = true;
    if (request->lease == HF_LEASE_ALL)
        await_sweep(etcd, task);
    else if (lease && request->may_lag)
        show(etcd, task, lease);
    else
        enqueue(etcd, READS, task);
}

/* ---- sending ------------------------------------------------------------- */

/* Rule 3: write the record if it still exists. */
static Hf__Op *write_record(struct hf_build *build,
                            const struct hf_etcd_lease *lease)
{
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 1, 0);
    Hf__Op *put = hf_build_lease_put(build, lease);

    hf_build_if(build, txn, put->put->key, HF__COMPARE_TARGET__COMPARE_CREATE,
                HF__COMPARE_RESULT__COMPARE_GREATER, 0);
    txn->success[txn->n_success++] = put;
    return hf_build_txn_op(build, txn);
}

/* A condition costs etcd half as much as a read, but does not say which one has
 * failed. Requests for one lease share an operation: etcd takes a put only
 * once. */
static void add_member(struct hf_build *build, Hf__TxnRequest *txn,
                       struct hf_task *task, struct hf_task *member,
                       const struct hf_etcd_lease *lease)
{
    struct hf_task **end = &task->members;

    member->index = txn->n_success;
    for (; *end; end = &(*end)->next) {
        if ((*end)->lease == member->lease && !(*end)->is_compared)
            member->index = (*end)->index;
    }
    *end = member;
    member->is_compared =
        member->kept &&
        hf_time_reached(build->etcd->compare_at, build->etcd->now);
    task->is_compared |= member->is_compared;
    if (member->is_compared)
        hf_build_if(build, txn,
                    hf_build_lease_key(build, "lease/", member->lease),
                    HF__COMPARE_TARGET__COMPARE_MOD,
                    HF__COMPARE_RESULT__COMPARE_EQUAL, member->kept);
    else if (member->index == txn->n_success)
        txn->success[txn->n_success++] =
            task->is_reading
                ? hf_build_range(
                      build, hf_build_lease_key(build, "lease/", member->lease))
                : write_record(build, lease);
}

/* False: no memory. */
static bool send_page(struct hf_etcd *etcd, int which)
{
    struct hf_etcd_renewals *queue = &etcd->renewals[which];
    struct hf_bytes guard = {NULL, 0};
    struct hf_build build;
    Hf__TxnRequest *txn =
        hf_build_guarded(etcd, &build, HF_ETCD_TOGETHER_MAX + 1);
    struct hf_task *task = txn ? hf_task_new(etcd, HF_TASK_RENEW, "") : NULL;

    if (!task)
        return false;
    task->is_reading = which == READS;
    for (int i = 0; queue->count && i < HF_ETCD_TOGETHER_MAX; i++) {
        struct hf_task *member = hf_task_take(&queue->list);
        const struct hf_etcd_lease *lease =
            hf_etcd_lease_find(etcd, member->lease);

        queue->count--;
        /* The store may have been sealed while it waited. */
        if (!member->request || !etcd->is_ready ||
            !hf_task_is_expected(etcd, member) || (which == WRITES && !lease)) {
            hf_task_again(etcd, member);
            continue;
        }
        add_member(&build, txn, task, member, lease);
        if (member->kept)
            guard = member->request->guard.key;
    }
    if (!task->members) {
        hf_task_free(task);
        return true;
    }
    /* Even without a guard: etcd answers a transaction that has nothing but
     * conditions from its own copy, without asking a quorum. */
    if (which == READS)
        txn->success[txn->n_success++] =
            hf_build_range(&build, hf_build_key(&build, "kv/", guard));
    /* A lone client does not wait: nobody would join it. */
    queue->is_busy = task->members->next || queue->flights;
    queue->flights++;
    queue->sent_at = etcd->now;
    hf_task_send_txn(etcd, task, txn);
    return true;
}

struct hf_time hf_etcd_renew_tend(struct hf_etcd *etcd)
{
    struct hf_time next = HF_TIME_NEVER;

    for (int which = READS; which <= WRITES; which++) {
        const struct hf_etcd_renewals *queue = &etcd->renewals[which];

        while (queue->count) {
            struct hf_time at =
                hf_time_add(queue->sent_at, queue->flights   ? GATHER_BEHIND
                                            : queue->is_busy ? GATHER
                                                             : hf_span_ms(0));

            if ((queue->count < HF_ETCD_TOGETHER_MAX &&
                 !hf_time_reached(at, etcd->now)) ||
                !send_page(etcd, which)) {
                next = hf_time_min(next, at);
                break;
            }
        }
    }
    return next;
}

/* ---- answers ------------------------------------------------------------- */

static void has_no_record(struct hf_etcd *etcd, struct hf_task *member)
{
    const struct hf_etcd_lease *lease;

    hf_etcd_lease_absent(etcd, member->lease, member->revision);
    lease = hf_etcd_lease_find(etcd, member->lease);
    if (!lease || !member->request)
        hf_task_refuse(etcd, member, HF_REFUSED_LEASE);
    else if (member->request->kind == HF_STORE_LEASE_SHOW)
        show(etcd, member, lease);
    else
        hf_task_again(etcd, member); /* its last key was just deleted */
}

static bool guard_holds(const struct hf_etcd *etcd,
                        const struct hf_condition *guard,
                        const Hf__TxnResponse *answer)
{
    const Hf__KeyValue *last = hf_etcd_identity_in(answer);
    struct hf_record record;

    return !guard->key.size || (last && hf_etcd_record(etcd, last, &record) &&
                                record.changed == guard->revision &&
                                hf_bytes_compare(record.key, guard->key) == 0);
}

static void confirmed(struct hf_etcd *etcd, struct hf_task *member,
                      const Hf__TxnResponse *answer)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, member->lease);

    if (member->request && lease && lease->kept == member->kept &&
        !lease->disturbed && guard_holds(etcd, &member->request->guard, answer))
        member->request->lease_version = lease->version;
    hf_task_refuse(etcd, member, HF_REFUSED_NOT);
}

static void was_read(struct hf_etcd *etcd, struct hf_task *member,
                     const Hf__KeyValue *kv, const Hf__TxnResponse *answer)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_seen(etcd, kv);
    struct hf_store_request *request = member->request;

    if (!lease || !request) {
        hf_task_fail(
            etcd, member,
            &(struct hf_rpc){.end = HF_RPC_UNSENT,
                             .why = "the record of the lease cannot be read"});
    } else if (request->kind == HF_STORE_LEASE_SHOW) {
        show(etcd, member, lease);
    } else if ((uint64_t)kv->mod_revision == member->kept) {
        confirmed(etcd, member, answer);
    } else if (!hf_etcd_lease_renew(etcd, member)) {
        hf_task_again(etcd, member);
    }
}

static void was_written(struct hf_etcd *etcd, struct hf_task *member)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, member->lease);

    if (lease && !hf_etcd_is_private(lease)) {
        hf_etcd_lease_written(etcd, lease, member);
        /* A new number, so it needs no guard. */
        if (member->request && lease->kept == member->revision)
            member->request->lease_version = lease->version;
    }
    hf_etcd_last_seen_renewal(etcd, member->lease, member->revision);
    hf_task_refuse(etcd, member, HF_REFUSED_NOT);
}

void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);
    struct hf_span took = hf_time_since(etcd->now, task->since);
    struct hf_task *next;

    etcd->renewals[task->is_reading ? READS : WRITES].flights--;
    /* Read for a while, or one client could make all others ask twice. */
    if (task->is_compared && task->call.end == HF_RPC_UNSENT)
        etcd->compare_at = hf_time_add(etcd->now, hf_span_ms(5000));
    if (answer && task->is_reading && took.ns > SLOW.ns)
        etcd->slow_until =
            hf_time_add(etcd->now, (struct hf_span){SPARE * took.ns});
    for (struct hf_task *member = task->members; member; member = next) {
        const Hf__TxnResponse *child = hf_etcd_txn_at(answer, member->index);
        const Hf__RangeResponse *range =
            answer ? hf_etcd_range_at(answer, member->index) : NULL;

        next = member->next;
        member->revision = task->revision;
        if (answer && member->is_compared)
            confirmed(etcd, member, answer);
        else if (range && range->n_kvs)
            was_read(etcd, member, range->kvs[0], answer);
        else if (child && child->succeeded)
            was_written(etcd, member);
        else if (range || child)
            has_no_record(etcd, member);
        else if (task->call.end != HF_RPC_ANSWERED)
            hf_task_again(etcd,
                          member); /* a write too: a late one only adopts */
        else
            hf_task_fail(etcd, member, &task->call);
    }
    task->members = NULL;
    hf_task_free(task);
}
