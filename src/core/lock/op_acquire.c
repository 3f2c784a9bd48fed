/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ACQUIRE: get a hold on a key. One transaction grants the key, provided that
 * the epoch and session records are unchanged and the key has no holder or
 * waiter. If the lock is a job, the same transaction puts the job's record.
 *
 * If the outcome of that transaction is unknown, a read alone cannot tell
 * whether we get the key, because etcd may still commit the grant later. So a
 * second transaction writes the session record again, which makes a late grant
 * fail its condition. What the second transaction reads is therefore final.
 * Waiting in the queue is in op_wait.c.
 *
 * "We" are the client. A row is a waiter's record in the queue. The grant id
 * identifies the request; if the client sends the request again, each copy has
 * the same grant id.
 */
#include <stdlib.h>
#include <string.h>

#include "core/access/access.h"
#include "core/access/quota.h"
#include "core/admin/freeze.h"
#include "core/age.h"
#include "core/epoch/seal.h"
#include "core/lock/acquire.h"
#include "core/lock/acquire_busy.h"
#include "core/lock/acquire_job.h"
#include "core/lock/queue.h"
#include "core/lock/wait.h"
#include "core/lock/wait_queues.h"
#include "core/memo.h"
#include "core/trace.h"

enum { RETRIES_MAX = 12 };
#define ADOPT_AGAIN hf_duration_ms(100)
enum {
    READ_EPOCH,
    READ_SESSION,
    READ_HOLD,
    READ_SHARE,
    READ_WAIT,
    READ_JOB,
    READ_SHARES,
    READ_WAITS
};
/*
 * How many rows to read from the head of the queue. This many rows are enough
 * to tell whether our row is near the head.
 */
enum { WAITS_READ = HF_AHEAD_MAX + 2 };

void hf_acquire_set_state(struct hf_op *op, enum hf_acquire_state to)
{
#define TO(state) (1u << HF_ACQUIRE_##state)
    static const unsigned moves[] = {
        [HF_ACQUIRE_START] = TO(START) | TO(READ) | TO(READ_JOB) | TO(TRY) |
                             TO(ENQUEUE) | TO(POLL) | TO(LEAVE),
        [HF_ACQUIRE_READ] = TO(START) | TO(TRY) | TO(ORPHAN) | TO(ADOPT),
        [HF_ACQUIRE_READ_JOB] = TO(START),
        [HF_ACQUIRE_TRY] = TO(START) | TO(SETTLE) | TO(ORPHAN) | TO(ADOPT),
        [HF_ACQUIRE_ADOPT] = TO(START) | TO(ORPHAN),
        [HF_ACQUIRE_ENQUEUE] = TO(START) | TO(SETTLE) | TO(LEAVE),
        [HF_ACQUIRE_POLL] =
            TO(START) | TO(ADOPT) | TO(SETTLE) | TO(LEAVE) | TO(ORPHAN),
        [HF_ACQUIRE_LEAVE] = TO(LEAVE) | TO(ORPHAN),
        [HF_ACQUIRE_SETTLE] = TO(START) | TO(SETTLE) | TO(ORPHAN),
        [HF_ACQUIRE_ORPHAN] = TO(ORPHAN),
    };
#undef TO

    hf_assert(moves[op->state] & 1u << to);
    op->state = (int)to;
}

bool hf_acquire_is_crowded(const struct hf_op *op)
{
    const struct hf_waiter *waiter = op->u.acquire.waiter;
    const struct hf_wait_queue *queue = NULL;

    if (waiter)
        queue = waiter->queue;
    else if (op->request)
        queue = hf_queues_find(&op->core->queues, op->request->key);

    return hf_op_is_crowded(op, queue);
}

const char *hf_acquire_hold_path(const struct hf_op *op)
{
    return op->u.acquire.mode == HF_SHARED ? op->paths.share : op->paths.hold;
}

void hf_acquire_add_reads(struct hf_op *op, enum hf_side side)
{
    struct hf_txn *txn = &op->txn;

    op->u.acquire.reads_at[side] = hf_txn_get(txn, side, op->paths.epoch);
    (void)hf_txn_get(txn, side, op->paths.session);
    (void)hf_txn_get(txn, side, op->paths.hold);
    (void)hf_txn_get(txn, side, op->paths.share);
    (void)hf_txn_get(txn, side, op->paths.wait);
    (void)hf_txn_get(txn, side, op->paths.job);
    if (op->core->options.traits.cheap_conflict)
        hf_txn_list(txn, side, op->paths.shares, 1);
    /* We need only one share, no matter which. With a range read, etcd need not
     * sort all shares by age. */
    else
        hf_txn_range(txn, side, op->paths.shares, "", 1);
    hf_txn_list(txn, side, op->paths.waits, WAITS_READ);
}

void hf_acquire_get_reads(struct hf_op *op, struct hf_acquire_seen *seen)
{
    const struct hf_txn *txn = &op->txn;
    size_t at =
        op->u.acquire.reads_at[txn->branch.held ? HF_THEN : HF_OTHERWISE];

    *seen = (struct hf_acquire_seen){
        .epoch = hf_txn_record(txn, at + READ_EPOCH),
        .session = hf_txn_record(txn, at + READ_SESSION),
        .hold = hf_txn_record(txn, at + READ_HOLD),
        .share = hf_txn_record(txn, at + READ_SHARE),
        .wait = hf_txn_record(txn, at + READ_WAIT),
        .shares = hf_txn_list_of(txn, at + READ_SHARES),
        .waits = hf_txn_list_of(txn, at + READ_WAITS),
    };
    /* Without memory the record counts as absent. A grant then fails its
     * condition, and reads the record again. */
    if (hf_acquire_is_job(op))
        (void)hf_job_remember(op, hf_txn_record(txn, at + READ_JOB));
}

void hf_acquire_guard(struct hf_op *op)
{
    const struct hf_session_ref *session = &op->u.acquire.session;

    hf_assert(!op->core->seal.known || !op->core->seal.sealed);
    op->u.acquire.epoch = op->core->seal.epoch;
    op->u.acquire.epoch_revision = op->core->seal.revision;
    op->u.acquire.identity = op->core->seal.identity;
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    if (session->revision)
        hf_txn_if_unchanged(&op->txn, op->paths.session, session->revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.session);
}

void hf_acquire_unless_withdrawn(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    if (!op->core->options.in_arbiter)
        return;
    hf_path_of_withdrawal(acquire->withdrawn, acquire->grant);
    hf_txn_if_absent(&op->txn, acquire->withdrawn);
}

void hf_acquire_unless_share_exists(struct hf_op *op)
{
    if (op->u.acquire.mode == HF_SHARED)
        hf_txn_if_absent(&op->txn, op->paths.share);
}

static void put_session(struct hf_op *op, enum hf_side side)
{
    const struct hf_acquire *acquire = &op->u.acquire;

    hf_txn_put(&op->txn, side, op->paths.session, acquire->session_value.text,
               acquire->session_value.size, acquire->session.lease);
}

void hf_acquire_put_session(struct hf_op *op, enum hf_side side)
{
    if (op->u.acquire.session.revision == 0)
        put_session(op, side);
}

/* Encode the session record, unless that has been done already. */
static enum hf_err encode_session(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    const struct hf_request *request = op->request;
    struct hf_session_record session = {
        .version = HF_RECORD_VERSION,
        .uid = request->caller.uid,
        .pid = request->in.acquire.holder.pid,
        .since_wall_ms = acquire->since_wall_ms,
    };

    if (acquire->session_value.text)
        return HF_ERR_OK;
    memcpy(session.identity, request->in.acquire.holder.identity,
           sizeof(session.identity));
    memcpy(session.host, request->in.acquire.holder.host, sizeof(session.host));
    return hf_record_encode_session(&session, &acquire->session_value);
}

bool hf_acquire_encode(struct hf_op *op)
{
    struct hf_holder *holder = &op->request->in.acquire.holder;

    op->request->out.acquire.possible_writes++;
    holder->epoch = op->core->seal.epoch;
    hf_since_now(op->core, holder);
    if (!hf_record_encode_holder(holder, &op->u.acquire.holder_value) &&
        !encode_session(op))
        return true;
    hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record of the hold");
    return false;
}

/*
 * Fill in the operation and the holder record from the request, once. Returns
 * false if the operation has failed.
 */
static bool prepare(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_request *request = op->request;
    struct hf_holder *holder = &request->in.acquire.holder;
    const struct hf_class *class = hf_access_class(op);

    if (!class || !hf_quota_begin(op, class))
        return false;
    acquire->prepared = true;
    acquire->session = request->session;
    acquire->mode = request->in.acquire.mode;
    acquire->until =
        hf_time_add(op->core->now, hf_duration_ms(request->in.acquire.wait_ms));
    acquire->since_wall_ms = op->core->wall.ns / 1000000;
    hf_access_make_grant_id(op, request->in.acquire.grant, acquire->grant);
    holder->version = HF_RECORD_VERSION;
    holder->mode = (int)request->in.acquire.mode;
    hf_access_set_identity(op, holder);
    memcpy(holder->grant, acquire->grant, sizeof(acquire->grant));
    memcpy(holder->session, request->session.id, sizeof(request->session.id));
    memcpy(holder->class_name, class->name, sizeof(class->name));
    hf_op_paths(op, request->key, request->session.id, acquire->grant);
    return hf_acquire_prepare_run(op);
}

/* ---- trying ------------------------------------------------------------- */

static void read_first(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_acquire_add_reads(op, HF_THEN);
    if (hf_acquire_is_crowded(op))
        op->txn.then[READ_WAITS].kind = HF_DO_COUNT;
    hf_quota_count(op);
    hf_acquire_set_state(op, HF_ACQUIRE_READ);
    hf_op_send(op, &op->txn.send);
}

/* Most runs of a fleet are duplicates, and need nothing but this read. */
static void read_job(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    op->txn.send.store.more = true;
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.job);
    hf_acquire_set_state(op, HF_ACQUIRE_READ_JOB);
    hf_op_send(op, &op->txn.send);
}

/*
 * Return true if the store's cache shows the key as free and we have not yet
 * tried to put our hold. On etcd a failed attempt to put the hold costs a
 * commit. So on etcd we read the key first, unless this function returns true.
 */
static bool looks_free(const struct hf_op *op)
{
    const struct hf_acquire *acquire = &op->u.acquire;

    return !acquire->has_tried && !hf_op_may_exist(op, op->paths.hold) &&
           !hf_op_may_exist(op, op->paths.shares) &&
           !hf_op_may_exist(op, op->paths.waits) &&
           (acquire->session.revision ||
            !hf_op_may_exist(op, op->paths.session));
}

/*
 * Return whether a grant must also put the session record. The reason to put it
 * is that an advance of the epoch has to find all leases, in order to wait
 * until they have ended. SQLite cannot report on all its leases at once
 * (shows_all_leases is false), so there the advance finds them through the
 * session records.
 *
 * On etcd a session gets a record only when it waits for a key, or when it must
 * find out whether a write was committed.
 */
static bool grant_puts_session(const struct hf_op *op)
{
    return !op->core->options.traits.shows_all_leases;
}

/*
 * End the operation and return true if the request can no longer be granted:
 * its session is from an earlier epoch, or the job with its grant id has
 * already finished.
 */
static bool is_too_late(struct hf_op *op)
{
    const struct hf_acquire *acquire = &op->u.acquire;

    if (hf_access_has_outlived_epoch(op->core, acquire->session.id))
        hf_acquire_lost(op);
    else if (!acquire->wait_revision &&
             hf_memo_is_finished(op->core, op->request->key, acquire->grant))
        hf_op_fail(op, HF_ERR_USAGE,
                   "the job with this grant id has ended; choose a new id for "
                   "each run");
    else
        return false;
    return true;
}

/* Send the try: the transaction that puts our hold if the key is free. */
static void send_grant(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    if (is_too_late(op) || !hf_access_allows_here(op) || !hf_acquire_encode(op))
        return;
    /*
     * Add the holder record to the cache of decoded records before sending it.
     * A WATCH may get the new record before the store answers this transaction,
     * and then finds the record in the cache.
     */
    hf_holder_cache_put(hf_memo_records(op->core),
                        hf_bytes_of(acquire->holder_value.text),
                        &op->request->in.acquire.holder);
    hf_txn_begin(&op->txn);
    hf_acquire_guard(op);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    if (acquire->mode == HF_EXCLUSIVE)
        hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    hf_txn_if_prefix_absent(&op->txn, op->paths.waits);
    hf_acquire_unless_withdrawn(op);
    if (grant_puts_session(op))
        hf_acquire_put_session(op, HF_THEN);
    hf_txn_put(&op->txn, HF_THEN, hf_acquire_hold_path(op),
               acquire->holder_value.text, acquire->holder_value.size,
               acquire->session.lease);
    if (!hf_acquire_put_job(op))
        return;
    hf_acquire_unless_share_exists(op);
    acquire->has_tried = true;
    if (!acquire->skips_reads)
        hf_acquire_add_reads(op, HF_OTHERWISE);
    hf_acquire_set_state(op, HF_ACQUIRE_TRY);
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether to try to put the hold without reading the key first. That is
 * worthwhile if a failed try costs no commit, or if the key looks free. But
 * always read first if the class has a quota, because the read counts the
 * records of the namespace. Also read first if an operator has frozen the key,
 * because the hold must then not be put at all.
 */
static bool may_try_at_once(const struct hf_op *op)
{
    return (op->core->options.traits.cheap_conflict || looks_free(op)) &&
           !op->u.acquire.quota.space && !hf_is_frozen(op);
}

/*
 * Take the job's record from the index instead of reading it, and return true,
 * if that copy allows the grant. The try checks that the copy was current.
 * Nothing would check a refusal, or a shared grant that leaves the record
 * alone. Where a conflict is cheap, so is the read.
 */
static bool use_indexed_job(struct hf_op *op)
{
    if (op->core->options.traits.cheap_conflict ||
        op->u.acquire.mode == HF_SHARED ||
        !hf_job_index_recall(op, op->request->key))
        return false;
    if (hf_acquire_job_refuses(op))
        hf_job_forget(op);
    return op->job.is_read;
}

void hf_acquire_next_step(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    hf_acquire_set_state(op, HF_ACQUIRE_START);
    if (!op->request) {
        if (acquire->wait_revision)
            hf_wait_leave(op);
        else
            hf_op_end(op);
        return;
    }
    if (!hf_seal_require_open(op) || is_too_late(op))
        return;
    if (hf_acquire_job_refuses(op)) {
        if (acquire->wait_revision)
            hf_wait_leave(op);
        else
            hf_acquire_refuse_run(op);
    } else if (acquire->wait_revision) {
        hf_wait_poll(op);
    } else if (acquire->waits) {
        hf_wait_enqueue(op);
    } else if (!may_try_at_once(op)) {
        acquire->skips_reads = false;
        read_first(op);
    } else if (hf_acquire_is_job(op) && !op->job.is_read &&
               !use_indexed_job(op)) {
        read_job(op);
    } else {
        acquire->skips_reads = !op->core->options.traits.cheap_conflict;
        send_grant(op);
    }
}

void hf_acquire_retry(struct hf_op *op)
{
    if (++op->u.acquire.retries <= RETRIES_MAX) {
        hf_acquire_next_step(op);
        return;
    }
    if (op->request)
        op->request->unsettled = op->u.acquire.wait_revision != 0;
    hf_op_fail(op, HF_ERR_UNAVAILABLE,
               "the store could not confirm any of its changes");
}

static void acquire_start(struct hf_op *op)
{
    if (!op->u.acquire.prepared && !prepare(op))
        return;
    hf_acquire_next_step(op);
}

/* ---- outcomes ----------------------------------------------------------- */

/*
 * Release a hold that the client will never learn about. orphan_answer repeats
 * this while the outcome is unknown.
 */
static void release_orphan(struct hf_op *op, uint64_t revision)
{
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, hf_acquire_hold_path(op), revision);
    hf_txn_delete(&op->txn, HF_THEN, hf_acquire_hold_path(op));
    hf_acquire_set_state(op, HF_ACQUIRE_ORPHAN);
    hf_op_send(op, &op->txn.send);
}

/*
 * Return a phrase for the trace that says how we got the key, judging by the
 * state in which the answer arrived.
 */
static const char *why_granted(const struct hf_op *op)
{
    switch ((enum hf_acquire_state)op->state) {
    case HF_ACQUIRE_TRY:
        return "nobody had it";
    case HF_ACQUIRE_POLL:
        if (op->txn.branch.held && !op->u.acquire.only_reads)
            return "it was free, and nobody was ahead in the queue";
        return "its holder passed it on";
    case HF_ACQUIRE_LEAVE:
        return "its holder passed it on at the last moment";
    case HF_ACQUIRE_SETTLE:
        return "the store had not confirmed it, but did it";
    case HF_ACQUIRE_ADOPT:
        return "an earlier copy of the request has got it";
    case HF_ACQUIRE_START:
    case HF_ACQUIRE_READ:
    case HF_ACQUIRE_READ_JOB:
    case HF_ACQUIRE_ENQUEUE:
    case HF_ACQUIRE_ORPHAN:
        break;
    }
    return "";
}

/*
 * Return whether the current policy still allows the client to have the key
 * that it has just got. The policy may have changed while the client waited,
 * and a release passes the key to a waiter without checking the policy. So an
 * arbiter checks it here, for a client that has waited.
 *
 * If the policy now forbids the grant, the request fails although its hold
 * exists. The request's flag `unsettled` then tells the client so.
 */
static bool is_still_allowed(struct hf_op *op)
{
    struct hf_request *request = op->request;

    if (!op->u.acquire.waits || !op->core->options.in_arbiter)
        return true;
    request->unsettled = true;
    if (!hf_access_still_allows(op))
        return false;
    request->unsettled = false;
    return true;
}

/*
 * Return whether the hold that the store has just reported is from an epoch
 * that is over. The answer may have been delayed past an advance, and the token
 * would then have the new epoch. Or the hold was read from restored data, whose
 * seal this core has not seen yet.
 */
static bool is_epoch_over(const struct hf_op *op)
{
    const struct hf_core *core = op->core;

    return hf_access_has_outlived_epoch(core, op->u.acquire.session.id) ||
           (!core->options.traits.keeps_epoch &&
            core->seal.epoch < op->txn.send.store.identity.epoch_min);
}

void hf_acquire_granted(struct hf_op *op, uint64_t revision)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_request *request = op->request;

    if (!request && op->core->options.in_arbiter) {
        hf_trace(op, "granted, and left to its session: the client has gone, "
                     "but may have asked again elsewhere");
        hf_op_end(op);
        return;
    }
    if (request && is_epoch_over(op)) {
        hf_acquire_lost(op);
        return;
    }
    hf_trace(op, "%s at revision %llu: %s",
             request ? "granted"
                     : "given back, as the client has gone; granted",
             (unsigned long long)revision, why_granted(op));
    if (!request) {
        release_orphan(op, revision);
        return;
    }
    if (!is_still_allowed(op))
        return;
    if (!hf_token_make(op->core->seal.epoch, revision,
                       &request->out.acquire.token)) {
        hf_op_reply(op, HF_ANSWER_FAILED);
        (void)hf_error_set(&request->error, HF_ERR_UNAVAILABLE,
                           "the store has used up its revisions or epochs");
        release_orphan(op, revision);
        return;
    }
    request->session = acquire->session;
    memcpy(request->out.acquire.grant, acquire->grant,
           sizeof(request->out.acquire.grant));
    if (!op->core->options.traits.keeps_epoch)
        memcpy(request->out.acquire.store_id, op->core->seal.identity.id,
               sizeof(request->out.acquire.store_id));
    request->out.acquire.waited = acquire->waits;
    request->out.acquire.is_repeat =
        op->state == HF_ACQUIRE_READ || op->state == HF_ACQUIRE_ADOPT;
    acquire->has_key = true;
    if (op->core->options.in_arbiter && op->state == HF_ACQUIRE_TRY &&
        op->txn.branch.held)
        hf_memo_put_grant(op);
    hf_op_finish(op, HF_ANSWER_GRANTED);
}

void hf_acquire_lost(struct hf_op *op)
{
    hf_trace(op, "lost: the session has ended");
    hf_op_finish(op, HF_ANSWER_LOST);
}

bool hf_acquire_handle_stale(struct hf_op *op,
                             const struct hf_acquire_seen *seen)
{
    struct hf_session_ref *session = &op->u.acquire.session;

    if (!hf_seal_agrees(op->core, seen->epoch)) {
        hf_trace(op, "tried again: the epoch has changed");
        /* Every freeze rewrites the epoch record. A series of freezes could
         * thus use up our retries and fail the request, although the store
         * works. To prevent that, reset the count of retries whenever the
         * record is newer than the last one seen. */
        if (seen->epoch && seen->epoch->changed > op->u.acquire.epoch_seen) {
            op->u.acquire.epoch_seen = seen->epoch->changed;
            op->u.acquire.retries = 0;
        }
        hf_seal_forget(op->core);
        hf_acquire_retry(op);
        return true;
    }
    if (!seen->session) {
        if (session->revision == 0)
            return false;
        hf_acquire_lost(op);
        return true;
    }
    if (seen->session->changed == session->revision)
        return false;
    session->revision = seen->session->changed;
    hf_acquire_retry(op);
    return true;
}

/*
 * Return the hold or share that has our grant id, and decode it into `who`.
 * Returns NULL if there is none.
 */
static const struct hf_record *find_grant(const struct hf_op *op,
                                          const struct hf_acquire_seen *seen,
                                          struct hf_holder *who)
{
    const struct hf_record *found =
        op->u.acquire.mode == HF_SHARED ? seen->share : seen->hold;

    if (!found || hf_record_decode_holder(found->value, who, NULL) ||
        memcmp(who->grant, op->u.acquire.grant, HF_GRANT_ID_SIZE) != 0)
        return NULL;
    return found;
}

bool hf_acquire_sees_own_grant(const struct hf_op *op,
                               const struct hf_acquire_seen *seen)
{
    struct hf_holder who;

    return find_grant(op, seen, &who) != NULL;
}

/*
 * A hold is ours only if it has both our session and our grant id. A client
 * that has lost its connection repeats the request with the same grant id,
 * perhaps at another arbiter and in another session. If that other copy of the
 * request has got the hold, this operation must not release the hold when it
 * ends.
 */
uint64_t hf_acquire_granted_at(const struct hf_op *op,
                               const struct hf_acquire_seen *seen)
{
    struct hf_holder who;
    const struct hf_record *found = find_grant(op, seen, &who);

    return found && strcmp(who.session, op->u.acquire.session.id) == 0
               ? found->changed
               : 0;
}

/*
 * After a loss of data, the store takes no new records during a grace period,
 * so we cannot even join the queue. That period may end early. So as long as
 * the client is willing to wait, ask again about once a second.
 */
void hf_acquire_failed(struct hf_op *op, const struct hf_store_request *store)
{
    const struct hf_acquire *acquire = &op->u.acquire;
    struct hf_time now = op->core->now;
    struct hf_duration pause = hf_duration_ms(500 + 2 * acquire->grant[0]);

    if (store->remaining_ms <= 0 || !op->request ||
        hf_time_reached(acquire->until, now)) {
        hf_op_fail_with(op, &store->error);
        return;
    }
    hf_trace(op, "has to wait: the store is in a grace period");
    hf_acquire_set_state(op, HF_ACQUIRE_START);
    hf_op_wake_at(op, hf_time_min(acquire->until, hf_time_add(now, pause)));
}

bool hf_acquire_handle_refusal(struct hf_op *op,
                               const struct hf_store_request *store)
{
    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
    case HF_OUTCOME_FAILED:
        return false;
    case HF_OUTCOME_REFUSED:
        if (store->refusal == HF_REFUSED_LEASE) {
            hf_acquire_lost(op);
            return true;
        }
        hf_seal_forget(op->core);
        hf_acquire_retry(op);
        return true;
    case HF_OUTCOME_UNKNOWN:
        /* A read leaves nothing to settle. */
        if (op->state == HF_ACQUIRE_READ || op->state == HF_ACQUIRE_READ_JOB)
            hf_acquire_retry(op);
        else
            hf_acquire_settle(op);
        return true;
    }
    return false;
}

/*
 * Take over the session in which an earlier copy of the request got the key.
 *
 * The arbiter that opened that session may be about to close it, because it
 * could not deliver the grant. It must not do so once we have given the session
 * to the client, whose job would then run without its hold. So each side first
 * claims the session with a record. We put adopted/SESSION, and the other
 * arbiter puts abandoned/SESSION (op_session.c). Each put requires the other
 * record to be absent, so only one side succeeds.
 */
static void adopt(struct hf_op *op, const struct hf_record *hold,
                  const char *session)
{
    struct hf_acquire *acquire = &op->u.acquire;

    acquire->adopted =
        (struct hf_session_ref){.lease = hold->lease, .was_unsure = true};
    memcpy(acquire->adopted.id, session, sizeof(acquire->adopted.id));
    acquire->adopted_revision = hold->changed;
    hf_path_of(acquire->rows[0], "abandoned", acquire->adopted.id);
    hf_path_of(acquire->rows[1], "adopted", acquire->adopted.id);
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, hf_acquire_hold_path(op),
                        acquire->adopted_revision);
    hf_txn_if_absent(&op->txn, acquire->rows[0]);
    hf_txn_put(&op->txn, HF_THEN, acquire->rows[1], "{}", 2,
               acquire->adopted.lease);
    /* Leave the queue, or the release of this hold would pass the key to a
     * request that has already been answered. */
    hf_txn_delete(&op->txn, HF_THEN, op->paths.wait);
    hf_acquire_set_state(op, HF_ACQUIRE_ADOPT);
    hf_op_send(op, &op->txn.send);
}

static void handle_adoption(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    const struct hf_store_request *store = &op->txn.send.store;

    if (store->outcome == HF_OUTCOME_FAILED) {
        hf_op_fail_with(op, &store->error);
    } else if (store->outcome == HF_OUTCOME_COMMITTED && op->txn.branch.held) {
        acquire->session = acquire->adopted;
        hf_acquire_granted(op, acquire->adopted_revision);
    } else if (++acquire->retries > RETRIES_MAX || !op->request) {
        hf_op_fail(op, HF_ERR_SUSPENDED,
                   "an earlier copy of the request has the key, and is giving "
                   "it back; try again");
    } else {
        hf_acquire_set_state(op, HF_ACQUIRE_START);
        hf_op_wake_at(op, hf_time_add(op->core->now, ADOPT_AGAIN));
    }
}

bool hf_acquire_take_earlier_grant(struct hf_op *op,
                                   const struct hf_acquire_seen *seen)
{
    struct hf_holder who;
    const struct hf_record *found = find_grant(op, seen, &who);

    if (!found || !hf_access_owns(op, who.session))
        return false;
    if (strcmp(who.session, op->u.acquire.session.id) == 0)
        hf_acquire_granted(op, found->changed);
    else
        adopt(op, found, who.session);
    return true;
}

/*
 * Return whether our own session holds the key. We must not join the queue
 * then, because we would wait for ourselves. If the key has several shared
 * holds, only the one that was read is checked.
 */
static bool blocks_itself(const struct hf_op *op,
                          const struct hf_acquire_seen *seen)
{
    const struct hf_record *holder =
        seen->shares->record_count ? seen->shares->records : seen->hold;

    return holder && holder->lease == op->u.acquire.session.lease;
}

/* Return whether the reads show nothing that prevents a grant. */
static bool is_free(const struct hf_op *op, const struct hf_acquire_seen *seen)
{
    return !seen->hold && seen->waits->count == 0 &&
           (op->u.acquire.mode == HF_SHARED || seen->shares->count == 0) &&
           !hf_is_frozen(op);
}

/* Handle the store's answer to the first read, or to a try. */
static void handle_try(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_store_request *store = &op->txn.send.store;
    uint64_t job_revision = op->job.revision;
    struct hf_acquire_seen seen;

    if (hf_acquire_handle_refusal(op, store))
        return;
    if (store->outcome == HF_OUTCOME_FAILED) {
        hf_acquire_failed(op, store);
        return;
    }
    if (op->state == HF_ACQUIRE_TRY && op->txn.branch.held) {
        if (acquire->session.revision == 0 && grant_puts_session(op))
            acquire->session.revision = store->revision;
        hf_acquire_granted(op, store->revision);
        return;
    }
    if (op->state == HF_ACQUIRE_TRY && acquire->skips_reads) {
        hf_acquire_next_step(op);
        return;
    }
    hf_acquire_get_reads(op, &seen);
    if (hf_acquire_handle_stale(op, &seen))
        return;
    if (hf_acquire_take_earlier_grant(op, &seen))
        return;
    if (hf_acquire_job_refuses(op)) {
        hf_acquire_refuse_run(op);
        return;
    }
    if (op->state == HF_ACQUIRE_TRY &&
        acquire->epoch_revision != op->core->seal.revision) {
        /* The core has read a newer epoch record since this try was sent. So
         * the try may have failed only because it required the old record. The
         * key may well be free, so try again. */
        hf_acquire_next_step(op);
        return;
    }
    if (op->state == HF_ACQUIRE_TRY && is_free(op, &seen) &&
        job_revision != op->job.revision) {
        /* This counts as no retry. Hosts that keep reporting that they lack the
         * command must not make us give up. */
        hf_trace(op, "tried again: the record of the job has changed");
        hf_acquire_next_step(op);
        return;
    }
    if (op->state == HF_ACQUIRE_READ && is_free(op, &seen)) {
        /* Check the epoch again: it may have changed since the read was
         * sent. */
        if (!op->request)
            hf_op_end(op);
        else if (hf_seal_require_open(op) &&
                 hf_quota_admits(op, HF_QUOTA_HOLDS))
            send_grant(op);
        return;
    }
    if (!op->request || hf_time_reached(acquire->until, op->core->now) ||
        blocks_itself(op, &seen)) {
        hf_acquire_busy(op, &seen);
        return;
    }
    if (!seen.wait && !hf_quota_admits(op, HF_QUOTA_WAITERS))
        return;
    hf_trace(op, "has to wait: %s",
             hf_is_frozen(op) ? "it is frozen" : hf_acquire_why_busy(&seen));
    if (op->request->in.acquire.report_when_queued && hf_acquire_is_crowded(op))
        hf_acquire_report_blocker(op, &seen);
    acquire->waits = true;
    hf_acquire_next_step(op);
}

static void handle_job_read(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;

    if (hf_acquire_handle_refusal(op, store))
        return;
    if (store->outcome == HF_OUTCOME_FAILED)
        hf_acquire_failed(op, store);
    else if (hf_job_remember(op, hf_txn_record(&op->txn, 0)))
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the record of the job");
    else
        hf_acquire_next_step(op);
}

/* ---- settling ----------------------------------------------------------- */

void hf_acquire_settle(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    hf_trace(op, "the store does not know what it did: write the session "
                 "record, so that a late grant fails, and look");
    acquire->session.was_unsure = true;
    if (++acquire->retries > RETRIES_MAX) {
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail(op, HF_ERR_UNAVAILABLE,
                   "could not find out whether the key was granted");
        return;
    }
    hf_txn_begin(&op->txn);
    if (acquire->session.revision)
        hf_txn_if_unchanged(&op->txn, op->paths.session,
                            acquire->session.revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.session);
    put_session(op, HF_THEN);
    hf_acquire_add_reads(op, HF_THEN);
    hf_acquire_add_reads(op, HF_OTHERWISE);
    /* The grant may be committed, but not yet on disk. */
    op->txn.send.store.is_durable =
        op->request && hf_job_needs_sync(&op->request->in.acquire.run);
    hf_acquire_set_state(op, HF_ACQUIRE_SETTLE);
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether the epoch and the store's identity are still those
 * under which the write with the unknown outcome was sent.
 */
static bool is_same_epoch_as_sent(const struct hf_op *op,
                                  const struct hf_acquire_seen *seen)
{
    const struct hf_acquire *acquire = &op->u.acquire;
    const struct hf_store_identity *now = &op->txn.send.store.identity;

    return hf_seal_continues(op->core, seen->epoch) &&
           op->core->seal.epoch == acquire->epoch &&
           now->epoch_min == acquire->identity.epoch_min &&
           memcmp(now->id, acquire->identity.id, sizeof(now->id)) == 0;
}

/*
 * Handle the answer to hf_acquire_settle, the transaction that resolves a write
 * with an unknown outcome. What it has read is final: we have the key, or a row
 * in the queue, or nothing.
 */
static void handle_settlement(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_store_request *store = &op->txn.send.store;
    struct hf_acquire_seen seen;
    uint64_t revision;

    if (store->outcome == HF_OUTCOME_REFUSED) {
        hf_acquire_lost(op);
        return;
    }
    if (store->outcome == HF_OUTCOME_FAILED &&
        store->error.code == HF_ERR_NOSPACE) {
        /*
         * The store is full, so another try would not help. Fail with the
         * store's error, which tells the client the reason. Set `unsettled`,
         * because we still do not know whether the earlier write was committed.
         */
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail_with(op, &store->error);
        return;
    }
    if (store->outcome != HF_OUTCOME_COMMITTED) {
        hf_acquire_settle(op);
        return;
    }
    hf_acquire_get_reads(op, &seen);
    if (op->txn.branch.held) {
        acquire->session.revision = store->revision;
    } else if (seen.session) {
        acquire->session.revision = seen.session->changed;
    } else {
        hf_acquire_lost(op);
        return;
    }
    if (!is_same_epoch_as_sent(op, &seen)) {
        /*
         * The epoch or the store's identity has changed since we sent
         * the write whose outcome was unknown. That write may have granted us
         * the key in the old epoch. Trying again could then grant the same
         * request a second time, in a new epoch. So answer LOST, as if the
         * session had ended. Any hold that we have got ends with the session.
         */
        hf_seal_forget(op->core);
        hf_acquire_lost(op);
        return;
    }
    revision = hf_acquire_granted_at(op, &seen);
    if (revision) {
        hf_acquire_granted(op, revision);
        return;
    }
    /* The read may have found a row with our grant id. If this operation has
     * never tried to join the queue, another copy of the request has put that
     * row, so ignore it. */
    if (!acquire->waiter)
        seen.wait = NULL;
    acquire->wait_revision = seen.wait ? seen.wait->changed : 0;
    acquire->wait_created = seen.wait ? seen.wait->created : 0;
    acquire->read_revision = store->revision;
    hf_queue_ahead(acquire, op->paths.wait, acquire->mode, seen.waits);
    hf_acquire_retry(op);
}

/* ---- events ------------------------------------------------------------- */

static void orphan_answer(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;

    if (store->outcome == HF_OUTCOME_UNKNOWN &&
        ++op->u.acquire.retries <= RETRIES_MAX) {
        uint64_t revision = op->txn.conditions[0].revision;

        release_orphan(op, revision);
        return;
    }
    /* The hold is released now, or else it ends with the session's lease. */
    hf_op_end(op);
}

/* Return whether the store has answered that it has not put our hold or row. */
static bool is_put_rejected(const struct hf_op *op)
{
    enum hf_outcome outcome = op->txn.send.store.outcome;

    if (op->state != HF_ACQUIRE_TRY && op->state != HF_ACQUIRE_ENQUEUE)
        return false;
    if (outcome == HF_OUTCOME_COMMITTED)
        return !op->txn.branch.held;
    return outcome != HF_OUTCOME_UNKNOWN;
}

static void acquire_answer(struct hf_op *op, struct hf_send *send)
{
    (void)send;
    /* The copy from the index serves for one try only. */
    if (op->job.is_cached)
        hf_job_forget(op);
    if (op->request && is_put_rejected(op))
        op->request->out.acquire.possible_writes--;
    switch ((enum hf_acquire_state)op->state) {
    case HF_ACQUIRE_READ_JOB:
        handle_job_read(op);
        break;
    case HF_ACQUIRE_READ:
    case HF_ACQUIRE_TRY:
        handle_try(op);
        break;
    case HF_ACQUIRE_ENQUEUE:
        hf_wait_enqueued(op);
        break;
    case HF_ACQUIRE_POLL:
        hf_wait_polled(op);
        break;
    case HF_ACQUIRE_LEAVE:
        hf_wait_left(op);
        break;
    case HF_ACQUIRE_SETTLE:
        handle_settlement(op);
        break;
    case HF_ACQUIRE_ADOPT:
        handle_adoption(op);
        break;
    case HF_ACQUIRE_ORPHAN:
        orphan_answer(op);
        break;
    case HF_ACQUIRE_START:
        break;
    }
}

/*
 * The client has gone. If a store request is in progress, it may still get the
 * key, so wait for its answer before cleaning up.
 */
static void acquire_gone(struct hf_op *op)
{
    if (op->state != HF_ACQUIRE_START && !op->waits_for_epoch)
        return;
    if (op->waits_for_epoch)
        hf_op_unblock(op);
    hf_acquire_next_step(op);
}

const struct hf_op_kind hf_op_acquire = {
    .name = "ACQUIRE",
    .size = sizeof(struct hf_acquire),
    .unset = sizeof(struct hf_acquire) - offsetof(struct hf_acquire, rows),
    .start = acquire_start,
    .answer = acquire_answer,
    .timer = hf_acquire_next_step,
    .gone = acquire_gone,
};
