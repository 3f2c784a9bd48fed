/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RELEASE: release the hold that has this token. The hold's last-change
 * revision must equal the revision in the token, so an old token releases
 * nothing. If nobody waits, one transaction deletes the hold.
 *
 * If somebody waits, the release of an exclusive hold is normally a hand-off:
 * the same transaction puts the hold of the next waiter. After the release of
 * the last share (shared hold), a second transaction makes the hand-off.
 *
 * A hand-off must not give the key to a waiter whose lease has ended. So it
 * requires the waiter's row (its record in the queue) to be unchanged. The row
 * is attached to that lease, and would have been deleted with it.
 *
 * If the client says how its job ended, the transaction also puts that result,
 * as the key's last-run record (core/last_run.h). If the store has no room for
 * the result, the release is repeated without it, because a full store can
 * still delete.
 */
#include <stdlib.h>
#include <string.h>

#include "core/age.h"
#include "core/freeze.h"
#include "core/last_run.h"
#include "core/memo.h"
#include "core/min_hold.h"
#include "core/policy.h"
#include "core/queue.h"
#include "core/seal.h"
#include "core/trace.h"
#include "core/wait_queues.h"

enum { START, READ, TRY, HANDOFF, PLAIN, SHARED_HANDOFF, SWEEP, REVOKE };
enum { READ_MINE, READ_EPOCH, READ_WAITS, READ_HOLD, READ_MIN_HOLD };
enum { RETRIES_MAX = 6 };
/*
 * If the key has more shares than this, the release of a share attempts no
 * hand-off. A hand-off requires that no share is left. To check that condition,
 * etcd would read all the shares, and would commit nothing else meanwhile. The
 * waiters find a free key by polling anyway.
 */
enum { SHARES_MAX = 1000 };
/*
 * One release in eight deletes up to 16 old last-run records. Eight releases
 * add at most eight records, so the records do not pile up.
 */
enum { SWEEP_EVERY = 8, SWEEP_MAX = HF_STORE_ACTIONS_MAX };

/* If a search for old last-run records has found none, wait this long before
 * the next search. */
#define SWEEP_PAUSE hf_span_ms(3600 * 1000)

static const char *hold_path(const struct hf_op *op)
{
    return op->u.release.hold.mode == HF_SHARED ? op->paths.share
                                                : op->paths.hold;
}

static uint64_t my_revision(const struct hf_op *op)
{
    return hf_token_revision(op->u.release.hold.token);
}

static void add_reads(struct hf_op *op, enum hf_side side)
{
    (void)hf_txn_get(&op->txn, side, hold_path(op));
    (void)hf_txn_get(&op->txn, side, op->paths.epoch);
    hf_txn_list(&op->txn, side, op->paths.waits, HF_HANDOFF_MAX);
    (void)hf_txn_get(&op->txn, side, op->paths.hold);
    (void)hf_txn_get(&op->txn, side, op->paths.min_hold);
}

/*
 * Encode the last-run record, if the client has reported a result. If there is
 * no memory for the record, the key is still released.
 */
static void encode_result(struct hf_op *op, const struct hf_holder *who)
{
    struct hf_release *release = &op->u.release;
    struct hf_hold_info info = {
        .who = *who, .token = release->hold.token, .result = release->result};

    if (!info.result.ending || !hf_result_is_valid(&info.result))
        return;
    hf_memo_put_finished(op->core, release->hold.key, who->grant);
    if (op->core->options.in_arbiter)
        info.age_ms = op->core->wall.ns / 1000000 - who->since_wall_ms;
    hf_last_run_path(release->ran_path, op->core->wall, HF_PERIOD_CURRENT,
                     release->hold.key);
    (void)hf_last_run_encode(hf_memo_holders(op->core), &info, &release->ran);
}

/*
 * Outside an arbiter the hold is normally not read before its release. So build
 * the last-run record from what the client says about itself.
 */
static void encode_reported_result(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    struct hf_holder who = request->in.hold.holder;

    op->u.release.result = request->in.hold.result;
    if (op->core->options.in_arbiter ||
        !hf_result_is_valid(&request->in.hold.result))
        return;
    who.version = HF_RECORD_VERSION;
    who.mode = (int)request->in.hold.mode;
    who.uid = request->caller.uid;
    who.since_wall_ms =
        op->core->wall.ns / 1000000 - request->in.hold.result.ran_ms;
    memcpy(who.grant, request->in.hold.grant, sizeof(who.grant));
    memcpy(who.class_name, request->class_name, sizeof(who.class_name));
    encode_result(op, &who);
}

/*
 * Add the put of the last-run record, and sometimes a read of old last-run
 * records, which sweep() then deletes. The caller must add no further action to
 * the THEN side, because sweep() expects that read to be the last.
 */
static void put_result(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    release->sweeps = release->ran.text &&
                      release->hold.grant[0] % SWEEP_EVERY == 0 &&
                      (!op->core->sweep_at.ns ||
                       hf_time_reached(op->core->sweep_at, op->core->now));
    if (release->ran.text)
        hf_txn_put(&op->txn, HF_THEN, release->ran_path, release->ran.text,
                   release->ran.size, 0);
    if (release->sweeps)
        hf_txn_range(&op->txn, HF_THEN,
                     hf_last_run_prefix(op->core->wall, HF_PERIOD_STALE), "",
                     SWEEP_MAX);
}

/*
 * Delete the old records that put_result has read. Returns false, without
 * sending anything, if there are none.
 */
static bool sweep(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_action_result *list =
        hf_txn_list_of(&op->txn, op->txn.branch.then_count - 1);
    size_t count = 0;

    if (list->record_count)
        release->stale = calloc(list->record_count, sizeof(*release->stale));
    for (size_t i = 0; release->stale && i < list->record_count; i++) {
        struct hf_bytes path = list->records[i].key;

        if (path.size < HF_PATH_SIZE)
            memcpy(release->stale[count++], path.data, path.size);
    }
    if (count == 0) {
        op->core->sweep_at = hf_time_add(op->core->now, SWEEP_PAUSE);
        return false;
    }
    hf_txn_begin(&op->txn);
    for (size_t i = 0; i < count; i++)
        hf_txn_delete(&op->txn, HF_THEN, release->stale[i]);
    op->state = SWEEP;
    hf_op_send(op, &op->txn.send);
    return true;
}

/*
 * Read the hold before releasing it. A release begins with this read in two
 * cases.
 *
 * The first case is that the current epoch (the upper part of fencing tokens)
 * is unknown, or is not the token's. The token may still be valid, because a
 * local store can raise its epoch and keep the holds. But a matching revision
 * then does not prove that the token belongs to this hold, since revisions can
 * repeat in different epochs. So the epoch in the hold's record must be
 * compared with the token's.
 *
 * The second case is a release in an arbiter, unless use_cached_hold succeeds.
 * Other clients of an arbiter can know the token, so the record must show that
 * the hold belongs to this client.
 */
static void read_hold(struct hf_op *op)
{
    const struct hf_wait_queue *queue =
        hf_queues_find(&op->core->queues, op->u.release.hold.key);

    hf_txn_begin(&op->txn);
    add_reads(op, HF_THEN);
    /* Reading a long queue is expensive, and a client that is not the holder
     * must not be able to cause that. So count the rows instead, until a read
     * has shown that the hold belongs to the client. */
    if (!op->u.release.is_verified && hf_op_is_crowded(op, queue))
        op->txn.then[READ_WAITS].kind = HF_DO_COUNT;
    op->u.release.skips_reads = false;
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/*
 * Add two things to the release transaction. First, tell the store that the
 * lease is losing a hold, so that the next renewal reads the session's holds
 * again. Second, if this is the session's last hold, delete the session record.
 *
 * The record is kept, until its lease ends, if an earlier write of the session
 * had an unknown outcome (was_unsure). That write may still be on its way to
 * the store, with the condition that the session record is absent. The record
 * is what makes the write fail, so deleting it could let the write commit late.
 */
static void update_session(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;

    op->txn.branch.disturbs = release->lease;
    op->txn.branch.is_last = release->last &&
                             release->lease == release->session.lease &&
                             !release->session.was_unsure;
    if (release->last && release->session.id[0] &&
        !release->session.was_unsure && !release->has_no_session_record)
        hf_txn_delete(&op->txn, HF_THEN, op->paths.session);
}

/*
 * Delete the hold without a hand-off. Unless `even_if_awaited` is set, the
 * transaction requires that nobody waits. If the flag is set, the hold is
 * deleted even if clients wait, and they find the free key when they poll.
 */
static void release_without_handoff(struct hf_op *op, bool even_if_awaited)
{
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->u.release.expect;
    hf_txn_if_unchanged(&op->txn, hold_path(op), my_revision(op));
    if (!even_if_awaited)
        hf_txn_if_prefix_absent(&op->txn, op->paths.waits);
    hf_txn_delete(&op->txn, HF_THEN, hold_path(op));
    update_session(op);
    op->txn.branch.is_weak = op->u.release.skips_reads;
    if (!op->u.release.skips_reads)
        add_reads(op, HF_OTHERWISE);
    put_result(op);
    op->state = even_if_awaited ? PLAIN : TRY;
    hf_op_send(op, &op->txn.send);
}

static void put_next_holders(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;
    size_t i;

    for (i = 0; i < release->next_count; i++) {
        const struct hf_next_holder *next_holder = &release->next_holders[i];

        hf_txn_if_unchanged(&op->txn, next_holder->path, next_holder->revision);
        hf_txn_delete(&op->txn, HF_THEN, next_holder->path);
        hf_txn_put(&op->txn, HF_THEN, next_holder->hold,
                   next_holder->value.text, next_holder->value.size,
                   next_holder->lease);
    }
}

/* Pass an exclusive hold to the next waiters. */
static void hand_off(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;
    bool overwritten =
        strcmp(release->next_holders[0].hold, op->paths.hold) == 0;

    if (hf_is_frozen(op)) {
        release_without_handoff(op, true);
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_unchanged(&op->txn, hold_path(op), my_revision(op));
    hf_min_hold_guard(op, op->u.release.window_revision);
    put_next_holders(op);
    if (!overwritten)
        hf_txn_delete(&op->txn, HF_THEN, hold_path(op));
    update_session(op);
    add_reads(op, HF_OTHERWISE);
    put_result(op);
    op->state = HANDOFF;
    hf_op_send(op, &op->txn.send);
}

/*
 * Send the transaction that grants the key to the next waiters after a shared
 * hold was released. It takes effect only if no other share is left.
 */
static void pass_on_shared(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    hf_min_hold_guard(op, op->u.release.window_revision);
    hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    put_next_holders(op);
    op->state = SHARED_HANDOFF;
    hf_op_send(op, &op->txn.send);
}

/*
 * Return whether the release can skip reading the hold: the cache shows that
 * the hold belongs to the client's session, and nobody seems to wait. If so,
 * prepare the release from the cached record.
 */
static bool use_cached_hold(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_memo_grant *grant =
        hf_memo_grant(op->core, hold_path(op), release->hold.token);
    struct hf_holder who;

    if (!grant || hf_op_may_exist(op, op->paths.waits) ||
        !hf_op_may_exist(op, hold_path(op)) ||
        hf_holder_cache_decode(hf_memo_holders(op->core),
                               hf_bytes_of(grant->holder.text), &who, NULL) ||
        strcmp(who.session, release->session.id) != 0)
        return false;
    release->skips_reads = true;
    release->has_no_session_record = !grant->has_session_record;
    encode_result(op, &who);
    return true;
}

static void release_start(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    struct hf_request *request = op->request;

    if (op->state == HANDOFF || op->state == SHARED_HANDOFF) {
        /* The operation was waiting for the epoch before a hand-off, and has
         * been started again. */
        if (!op->core->seal.known || op->core->seal.sealed)
            release_without_handoff(op, true);
        else if (op->state == HANDOFF)
            hand_off(op);
        else
            pass_on_shared(op);
        return;
    }
    release->hold = hf_request_hold(request);
    release->session = request->session;
    release->lease = request->session.lease;
    release->last = request->in.hold.last;
    if (!hf_policy_has_valid_key(op))
        return;
    encode_reported_result(op);
    hf_op_paths(op, release->hold.key,
                release->session.id[0] ? release->session.id : NULL,
                release->hold.grant);
    if (!op->core->seal.known ||
        op->core->seal.epoch != hf_token_epoch(release->hold.token) ||
        (op->core->options.in_arbiter && !use_cached_hold(op))) {
        read_hold(op);
        return;
    }
    release->expect = op->core->seal.identity;
    release_without_handoff(op, false);
}

static void released(struct hf_op *op)
{
    if (op->state == HANDOFF && op->txn.branch.held)
        hf_trace(op, "released, and passed on to %zu of those who wait",
                 op->u.release.next_count);
    else
        hf_trace(op, "released");
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void not_held(struct hf_op *op)
{
    struct hf_request *request = op->request;
    const struct hf_record *who = hf_txn_record(&op->txn, READ_HOLD);
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    struct hf_error ignored;
    const char *why;

    if (!hold)
        why = "the hold has ended";
    else if (hold->changed > my_revision(op))
        why = "the token is older than the hold";
    else
        why = "the token is not that of the hold";
    hf_trace(op, "nothing was changed: %s", why);

    if (request && who && hf_policy_shows(op, op->u.release.hold.key)) {
        request->out.records.infos =
            calloc(1, sizeof(*request->out.records.infos));
        if (request->out.records.infos &&
            !hf_record_info(who, request->out.records.infos, &ignored)) {
            hf_since_age(op->core, request->out.records.infos);
            request->out.records.info_count = 1;
        }
    }
    hf_op_finish(op, HF_ANSWER_NOT_HELD);
}

/*
 * Decide how to continue when the hold could not simply be deleted: a delete or
 * a hand-off has failed its conditions, or the read of the hold has shown that
 * somebody waits. If the hold is gone, answer the client. Otherwise hand the
 * key to the next waiter if that is possible, and else delete the hold even
 * though clients wait.
 */
static void handle_conflict(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    const struct hf_record *min_hold = hf_txn_record(&op->txn, READ_MIN_HOLD);
    struct hf_holder window;

    if (!hold || hold->changed != my_revision(op)) {
        /* The hold is gone. If an earlier try had an unknown outcome, assume
         * that the earlier try deleted it. */
        if (release->unsure)
            released(op);
        else
            not_held(op);
        return;
    }
    if (!hf_seal_agrees(op->core, hf_txn_record(&op->txn, READ_EPOCH)))
        hf_seal_forget(op->core);
    hf_queue_next_holders(op, hf_txn_list_of(&op->txn, READ_WAITS));
    /* A minimum hold keeps the key taken for some time after the release, and
     * so prevents a hand-off. The exception is a duplicate window, a weaker
     * kind of minimum hold (core/min_hold.h). Without a hand-off, the waiters
     * poll until the minimum hold ends. */
    release->window_revision = 0;
    if (min_hold && hf_min_hold_is_window(min_hold, &window))
        release->window_revision = min_hold->changed;
    if (release->next_count == 0 || ++release->retries > RETRIES_MAX ||
        release->hold.mode == HF_SHARED ||
        (min_hold && !release->window_revision)) {
        release_without_handoff(op, true);
        return;
    }
    op->state = HANDOFF;
    if (op->core->seal.known ? op->core->seal.sealed : !op->request)
        release_without_handoff(op, true);
    else if (hf_seal_require_open(op))
        hand_off(op);
}

/*
 * Return whether the hold belongs to the client. Ending somebody else's hold
 * needs a force-release (op_force.c).
 */
static bool may_release(const struct hf_op *op, const struct hf_holder *who)
{
    return strcmp(who->session, op->u.release.session.id) == 0 ||
           hf_policy_owns(op, who->session);
}

/*
 * Handle the read of the hold: release it if it has our token and belongs to
 * the client.
 */
static void handle_read(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;
    const struct hf_record *hold = hf_txn_record(&op->txn, READ_MINE);
    struct hf_holder who;
    struct hf_error error;
    enum hf_err err = HF_ERR_NOT_HELD;

    if (hold && hold->changed == my_revision(op))
        err = hf_holder_cache_decode(hf_memo_holders(op->core), hold->value,
                                     &who, &error);
    if (err == HF_ERR_NOMEM) {
        hf_op_fail_with(op, &error);
    } else if (!err && who.epoch == hf_token_epoch(release->hold.token) &&
               may_release(op, &who)) {
        release->expect = op->txn.send.store.identity;
        release->lease = hold->lease;
        /*
         * Report the lease of the hold to the caller, in the request's
         * session.lease. This overwrites the lease of the session that the
         * request names, which the caller needs if it closes that session next.
         * So report the lease only if the request names no session or, in an
         * arbiter, if this is not the session's last hold.
         */
        if (op->request && (!release->session.id[0] ||
                            (op->core->options.in_arbiter && !release->last)))
            op->request->session.lease = hold->lease;
        if (op->txn.then[READ_WAITS].kind == HF_DO_COUNT) {
            release->is_verified = true;
            read_hold(op);
            return;
        }
        encode_result(op, &who);
        /* If somebody waits, a plain delete would fail its condition and may
         * still cost a commit. So go straight to the hand-off. */
        if (hf_txn_list_of(&op->txn, READ_WAITS)->count > 0)
            handle_conflict(op);
        else
            release_without_handoff(op, false);
    } else if (release->unsure) {
        released(op);
    } else {
        not_held(op);
    }
}

/* The hold is deleted. If it was shared and somebody waits, pass the key on. */
static void handle_deleted(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    if (op->state == PLAIN && release->hold.mode == HF_SHARED &&
        release->next_count > 0 && op->core->seal.known &&
        !op->core->seal.sealed && !hf_is_frozen(op) &&
        hf_count_seen(&op->core->options.traits, op->paths.shares) <=
            SHARES_MAX) {
        pass_on_shared(op);
        return;
    }
    if (!release->sweeps || !sweep(op))
        released(op);
}

/*
 * Return whether to repeat this failed release without its last-run record,
 * because the store may have had no room for that record. Returns false if the
 * request had no such record. Otherwise the result depends on the outcome.
 *
 * If the outcome is UNKNOWN, return true for the error NOSPACE. On SQLite
 * (keeps_epoch) return true for every error, because there an unknown outcome
 * usually means that writing to the disk has failed.
 *
 * If the outcome is FAILED, return true unless the store is simply unavailable.
 * The error UNAVAILABLE with remaining_ms set does not count as that: it means
 * that the store takes no new records for a while, so return true for it.
 */
static bool has_no_room_for_result(const struct hf_op *op,
                                   const struct hf_store_request *store)
{
    if (!op->u.release.ran.text || op->state == READ)
        return false;
    if (store->outcome == HF_OUTCOME_UNKNOWN)
        return op->core->options.traits.keeps_epoch ||
               store->error.code == HF_ERR_NOSPACE;
    return store->error.code != HF_ERR_UNAVAILABLE || store->remaining_ms;
}

/*
 * The store has no room for the last-run record, so free the key without
 * writing the job's result. For a job that has failed, the history would then
 * show an ordinary release, and hide the failure. So if the job has failed and
 * this is the session's last hold, revoke the lease instead. The history then
 * shows a run whose holder died, which counts as a failure too.
 */
static void release_without_result(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    hf_value_clear(&release->ran);
    if (hf_result_has_failed(&release->result) && release->last &&
        release->lease && release->lease == release->session.lease) {
        op->state = REVOKE;
        hf_op_revoke_lease(op, release->lease);
        return;
    }
    release_without_handoff(op, op->state != TRY);
}

static void release_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_release *release = &op->u.release;
    struct hf_store_request *store = &send->store;

    if (op->state == SHARED_HANDOFF || op->state == SWEEP) {
        /* Our hold is released already, so the outcome does not matter. If the
         * hand-off has failed, the waiters get the key by polling. */
        released(op);
        return;
    }
    if (op->state == REVOKE) {
        if (store->outcome == HF_OUTCOME_COMMITTED ||
            store->outcome == HF_OUTCOME_REFUSED)
            released(op);
        else
            hf_op_fail_with(op, &store->error);
        return;
    }
    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == READ)
            handle_read(op);
        else if (op->txn.branch.held)
            handle_deleted(op);
        else if (release->skips_reads)
            read_hold(op);
        else
            handle_conflict(op);
        return;
    case HF_OUTCOME_REFUSED:
        if (++release->retries > RETRIES_MAX) {
            hf_op_fail(op, HF_ERR_UNAVAILABLE,
                       "could not release the key: the store kept changing");
            return;
        }
        if (store->refusal == HF_REFUSED_LEASE) {
            /* The lease of a waiter has ended, so give up the hand-off. */
            release_without_handoff(op, true);
            return;
        }
        hf_seal_forget(op->core);
        read_hold(op);
        return;
    case HF_OUTCOME_UNKNOWN:
        /* Repeating the release is safe, because it is conditional on the
         * revision of our own hold. */
        release->unsure = release->unsure || op->state != READ;
        if (++release->retries <= RETRIES_MAX) {
            if (op->state == READ)
                read_hold(op);
            else if (has_no_room_for_result(op, store))
                release_without_result(op);
            else
                release_without_handoff(op, op->state != TRY);
            return;
        }
        break;
    case HF_OUTCOME_FAILED:
        if (has_no_room_for_result(op, store)) {
            release_without_result(op);
            return;
        }
        if (op->state == HANDOFF && ++release->retries <= RETRIES_MAX) {
            release_without_handoff(op, true);
            return;
        }
        break;
    }
    hf_op_fail_with(op, &store->error);
}

const struct hf_op_kind hf_op_release = {
    .name = "RELEASE",
    .size = sizeof(struct hf_release),
    .start = release_start,
    .answer = release_answer,
};
