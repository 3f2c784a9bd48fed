/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests LEASE_RENEW, which renews a lease, and LEASE_SHOW, which asks
 * how long a lease still lasts; see renew.h.
 *
 * If this handle is the timekeeper, a renewal restarts the timer and then only
 * checks that the lease record is unchanged. Otherwise the renewal writes the
 * lease record, which makes this handle the timekeeper. Requests that arrive
 * together share one transaction, called a page. The numbered rules are in
 * docs/internals/etcd-store.md.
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

/*
 * The overhead of one call costs etcd as much as handling 50 renewals, so it
 * pays to collect many renewals in one call, which is called a page. A page
 * that is not full is sent GATHER after the previous page. If the previous page
 * has no answer yet, the delay is GATHER_BEHIND.
 */
#define GATHER hf_duration_ms(8)
#define GATHER_BEHIND hf_duration_ms(50)
/*
 * If a page of reads takes longer than SLOW, background work is throttled for
 * SPARE times as long as the page took.
 */
#define SLOW hf_duration_ms(250)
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

    task->own_revision = 0;
    if (!lease) {
        enqueue(etcd, READS, task); /* read the lease record to learn the TTL */
        return true;
    }
    if (lease->is_record_changing)
        return false;
    task->request->ttl_ms = lease->ttl_ms;
    lease->renewed_at = etcd->now;
    if (hf_etcd_is_private(lease)) {
        hf_etcd_restart_timer(etcd, lease);
        hf_task_complete(etcd, task);
    } else if (lease->own_revision && !etcd->allow_unsafe) {
        /* Rule 2: this handle is the timekeeper, so restart the timer first,
         * and then check with a read that the lease record is unchanged. With
         * `allow_unsafe`, etcd may be a version that returns stale reads, so
         * the renewal takes the path below that writes the record. */
        task->own_revision = lease->own_revision;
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

static void answer_show(struct hf_etcd *etcd, struct hf_task *task,
                        const struct hf_etcd_lease *lease)
{
    struct hf_store_request *request = task->request;

    request->ttl_ms = request->remaining_ms = lease->ttl_ms;
    if (lease->has_lapsed)
        request->remaining_ms = -1;
    else if (lease->own_revision || lease->is_fixed || lease->has_remainder ||
             hf_etcd_is_private(lease))
        request->remaining_ms =
            (hf_time_since(lease->timer.at, etcd->sys->steady(etcd->sys)).ns -
             hf_duration_ms(lease->ttl_ms).ns / 100) /
            1000000;
    else
        request->is_upper_bound = true;
    hf_task_complete(etcd, task);
}

/*
 * Answer with an upper bound for the time that any renewable lease has left.
 * Another handle may just have renewed any lease, so the bound is the longest
 * TTL, plus 1 % for clock drift.
 */
void hf_etcd_show_all(struct hf_etcd *etcd, struct hf_task *task)
{
    if (task->request)
        task->request->remaining_ms = hf_etcd_longest_ttl_ms(etcd) * 101 / 100;
    hf_task_complete(etcd, task);
}

/*
 * Make a LEASE_SHOW request about all leases (HF_LEASE_ALL) wait until a sweep
 * has read all lease records. Normally the request needs a sweep that begins
 * after the request has arrived. To begin that sweep sooner, hf_etcd_sweep_tick
 * aborts the running sweep once it is past the lease records.
 *
 * A request with `may_lag` accepts an outdated answer. If the handle already
 * knows the leases, the request is answered at once. Otherwise the running
 * sweep answers it, or the next sweep if none is running. Such a request never
 * makes a sweep abort, because frequent requests could then keep every sweep
 * from finishing.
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
        answer_show(etcd, task, lease);
    else
        enqueue(etcd, READS, task);
}

/* ---- sending ------------------------------------------------------------- */

/*
 * Rule 3: build the operation that writes the lease record if it still exists.
 */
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

/*
 * Add the request `member` to the page `task`. (Here a member is one of the
 * requests in a page, not a member of the etcd cluster.)
 *
 * If this handle is the timekeeper, a renewal only has to check that the lease
 * record is unchanged. Normally the check is added to the conditions of the
 * page's transaction, as a compare, which costs etcd half as much as a read.
 * But one failed compare fails the whole page, and etcd does not say which
 * compare it was. So after such a failure, and until etcd->compare_at, the
 * lease records are read instead, which gives each renewal its own result.
 *
 * Requests for the same lease share one read or write, because etcd allows only
 * one put of a key in a transaction.
 */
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
        member->own_revision &&
        hf_time_reached(build->etcd->compare_at, build->etcd->now);
    task->is_compared |= member->is_compared;
    if (member->is_compared)
        hf_build_if(build, txn,
                    hf_build_lease_key(build, "lease/", member->lease),
                    HF__COMPARE_TARGET__COMPARE_MOD,
                    HF__COMPARE_RESULT__COMPARE_EQUAL, member->own_revision);
    else if (member->index == txn->n_success)
        txn->success[txn->n_success++] =
            task->is_reading
                ? hf_build_range(
                      build, hf_build_lease_key(build, "lease/", member->lease))
                : write_record(build, lease);
}

/* Send one page from the queue `which`. Returns false if memory ran out. */
static bool send_page(struct hf_etcd *etcd, int which)
{
    struct hf_etcd_renewals *queue = &etcd->renewals[which];
    struct hf_bytes guard = {NULL, 0};
    struct hf_build build;
    Hf__TxnRequest *txn =
        hf_build_guarded(etcd, &build, HF_ETCD_PAGE_OPS_MAX + 1);
    struct hf_task *task = txn ? hf_task_new(etcd, HF_TASK_RENEW, "") : NULL;

    if (!task)
        return false;
    task->is_reading = which == READS;
    for (int i = 0; queue->count && i < HF_ETCD_PAGE_OPS_MAX; i++) {
        struct hf_task *member = hf_task_take(&queue->list);
        const struct hf_etcd_lease *lease =
            hf_etcd_lease_find(etcd, member->lease);

        queue->count--;
        /* Check again that the request may be sent. While it was queued, the
         * store may have found a loss of data and stopped all renewals. */
        if (!member->request || !etcd->is_ready ||
            !hf_task_is_expected(etcd, member) || (which == WRITES && !lease)) {
            hf_task_retry(etcd, member);
            continue;
        }
        add_member(&build, txn, task, member, lease);
        if (member->own_revision)
            guard = member->request->guard.key;
    }
    if (!task->members) {
        hf_task_free(task);
        return true;
    }
    /* A renewal can name a key and ask whether that key is unchanged (`guard`
     * in store.h). So a page of reads ends with a read of that key, whose
     * result guard_holds examines.
     *
     * The read is added even if no renewal has named a key, because the
     * transaction might otherwise consist only of compares. The etcd member
     * would evaluate such a transaction on its local data, which may be
     * stale. */
    if (which == READS)
        txn->success[txn->n_success++] =
            hf_build_range(&build, hf_build_key(&build, "kv/", guard));
    /* The next page waits for more requests only if several clients are active.
     * With a single client, no other request would arrive during the wait. */
    queue->is_busy = task->members->next || queue->in_flight;
    queue->in_flight++;
    queue->sent_at = etcd->now;
    hf_task_send_txn(etcd, task, txn);
    return true;
}

/* Return when the queue may send a page that is not full. */
static struct hf_time next_page_at(const struct hf_etcd_renewals *queue)
{
    if (queue->in_flight)
        return hf_time_add(queue->sent_at, GATHER_BEHIND);
    if (queue->is_busy)
        return hf_time_add(queue->sent_at, GATHER);
    return queue->sent_at;
}

struct hf_time hf_etcd_renew_tick(struct hf_etcd *etcd)
{
    struct hf_time next = HF_TIME_NEVER;

    for (int which = READS; which <= WRITES; which++) {
        const struct hf_etcd_renewals *queue = &etcd->renewals[which];

        while (queue->count) {
            struct hf_time at = next_page_at(queue);

            if ((queue->count < HF_ETCD_PAGE_OPS_MAX &&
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

static void handle_missing_record(struct hf_etcd *etcd, struct hf_task *member)
{
    const struct hf_etcd_lease *lease;

    hf_etcd_lease_absent(etcd, member->lease, member->revision);
    lease = hf_etcd_lease_find(etcd, member->lease);
    if (!lease || !member->request)
        hf_task_refuse(etcd, member, HF_REFUSED_LEASE);
    else if (member->request->kind == HF_STORE_LEASE_SHOW)
        answer_show(etcd, member, lease);
    else
        /* The lease had no record when etcd looked, but hf_etcd_lease_absent
         * has kept the lease, so it may still be valid. For example, this
         * handle has granted the lease and has just deleted the record together
         * with the last key. So start the renewal again. */
        hf_task_retry(etcd, member);
}

static bool guard_holds(const struct hf_etcd *etcd,
                        const struct hf_condition *guard,
                        const Hf__TxnResponse *answer)
{
    const Hf__KeyValue *last = hf_etcd_last_read(answer);
    struct hf_record record;

    return !guard->key.size || (last && hf_etcd_record(etcd, last, &record) &&
                                record.changed == guard->revision &&
                                hf_bytes_compare(record.key, guard->key) == 0);
}

static void answer_confirmed(struct hf_etcd *etcd, struct hf_task *member,
                             const Hf__TxnResponse *answer)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, member->lease);

    if (member->request && lease &&
        lease->own_revision == member->own_revision && !lease->disturbed &&
        guard_holds(etcd, &member->request->guard, answer))
        member->request->lease_version = lease->version;
    hf_task_complete(etcd, member);
}

static void handle_record_read(struct hf_etcd *etcd, struct hf_task *member,
                               const Hf__KeyValue *kv,
                               const Hf__TxnResponse *answer)
{
    const struct hf_etcd_lease *lease = hf_etcd_lease_seen(etcd, kv);
    struct hf_store_request *request = member->request;

    if (!lease || !request) {
        hf_task_fail(
            etcd, member,
            &(struct hf_rpc){.end = HF_RPC_UNSENT,
                             .why = "the record of the lease cannot be read"});
    } else if (request->kind == HF_STORE_LEASE_SHOW) {
        answer_show(etcd, member, lease);
    } else if ((uint64_t)kv->mod_revision == member->own_revision) {
        answer_confirmed(etcd, member, answer);
    } else if (!hf_etcd_lease_renew(etcd, member)) {
        hf_task_retry(etcd, member);
    }
}

static void handle_record_written(struct hf_etcd *etcd, struct hf_task *member)
{
    struct hf_etcd_lease *lease = hf_etcd_lease_find(etcd, member->lease);

    if (lease && !hf_etcd_is_private(lease)) {
        hf_etcd_lease_written(etcd, lease, member);
        /* Unlike answer_confirmed, this code does not check the request's
         * `guard` condition (store.h). If that condition fails, the only effect
         * is that the caller is told to read the keys of the lease again. The
         * caller is told so anyway, because hf_etcd_lease_written has just
         * given the lease a new version. */
        if (member->request && lease->own_revision == member->revision)
            member->request->lease_version = lease->version;
    }
    hf_etcd_last_seen_renewal(etcd, member->lease, member->revision);
    hf_task_complete(etcd, member);
}

void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);
    struct hf_duration took = hf_time_since(etcd->now, task->since);
    struct hf_task *next;

    etcd->renewals[task->is_reading ? READS : WRITES].in_flight--;
    /* hf_task_guarded_answer reports a failed compare as HF_RPC_UNSENT. One
     * failed compare fails the whole page, so all its renewals have to be sent
     * again. For the next five seconds, check the lease records with reads
     * instead of compares. Otherwise one client whose compares keep failing
     * could force all other renewals to be sent twice. */
    if (task->is_compared && task->call.end == HF_RPC_UNSENT)
        etcd->compare_at = hf_time_add(etcd->now, hf_duration_ms(5000));
    if (answer && task->is_reading && took.ns > SLOW.ns)
        etcd->slow_until =
            hf_time_add(etcd->now, (struct hf_duration){SPARE * took.ns});
    for (struct hf_task *member = task->members; member; member = next) {
        const Hf__TxnResponse *child = hf_etcd_txn_at(answer, member->index);
        const Hf__RangeResponse *range =
            answer ? hf_etcd_range_at(answer, member->index) : NULL;

        next = member->next;
        member->revision = task->revision;
        if (answer && member->is_compared)
            answer_confirmed(etcd, member, answer);
        else if (range && range->n_kvs)
            handle_record_read(etcd, member, range->kvs[0], answer);
        else if (child && child->succeeded)
            handle_record_written(etcd, member);
        else if (range || child)
            handle_missing_record(etcd, member);
        else if (task->call.end != HF_RPC_ANSWERED)
            /* etcd has not answered, so repeat the request, even if it writes
             * the lease record. If etcd still executes the unanswered write
             * later, that write only makes the lease last longer, which is
             * always safe. */
            hf_task_retry(etcd, member);
        else
            hf_task_fail(etcd, member, &task->call);
    }
    task->members = NULL;
    hf_task_free(task);
}
