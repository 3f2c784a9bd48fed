/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RELEASE: release the hold that has this token. The hold's last-change
 * revision must equal the revision in the token, so an old token releases
 * nothing. If nobody waits, one transaction deletes the hold.
 *
 * If somebody waits, the release of an exclusive hold is normally a hand-off:
 * the same transaction puts the hold of the next waiter. After the release of
 * the last share, a second transaction makes the hand-off.
 *
 * A hand-off must not give the key to a waiter whose lease has ended. So it
 * requires the waiter's row (its record in the queue) to be unchanged. The row
 * is attached to that lease, and would have been deleted with it.
 *
 * If the lock is a job, the transaction also puts the job's record
 * (core/job/job.h), with the result of the run. If the store has no room for
 * that record, the release is repeated without it, because a full store can
 * still delete.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/access/access.h"
#include "core/admin/freeze.h"
#include "core/age.h"
#include "core/epoch/seal.h"
#include "core/job/job_sweep.h"
#include "core/lock/queue.h"
#include "core/lock/wait_queues.h"
#include "core/memo.h"
#include "core/trace.h"

enum { START, READ, TRY, HANDOFF, PLAIN, SHARED_HANDOFF, REVOKE };
enum { READ_MINE, READ_EPOCH, READ_WAITS, READ_HOLD, READ_JOB };
enum { RETRIES_MAX = 6 };
/*
 * If the key has more shares than this, the release of a share attempts no
 * hand-off. A hand-off requires that no share is left. To check that condition,
 * etcd would read all the shares, and would commit nothing else meanwhile. The
 * waiters find a free key by polling anyway.
 */
enum { SHARES_MAX = 1000 };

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
    (void)hf_txn_get(&op->txn, side, op->paths.job);
}

/*
 * Note that the hold is that of `who`. A lock that reports a result is a job,
 * even if it did not say so when it was granted. If somebody else releases the
 * hold of a dead job, that run stays lost.
 */
static void set_holder(struct hf_op *op, const struct hf_holder *who)
{
    struct hf_release *release = &op->u.release;
    struct hf_hold_info *run = &release->run;

    run->who = *who;
    run->token = release->hold.token;
    if (op->core->options.in_arbiter)
        run->age_ms = op->core->wall.ns / 1000000 - who->since_wall_ms;
    release->ends_run =
        run->result.ending || (hf_job_records_grant(who) &&
                               strcmp(who->session, release->session.id) == 0);
    if (release->ends_run)
        hf_memo_put_finished(op->core, release->hold.key, who->grant);
}

/* If there is no memory for the job's record, the key is still released. */
static void remember_job(struct hf_op *op, const struct hf_record *record)
{
    if (hf_job_remember(op, record))
        op->u.release.skips_job = true;
}

/*
 * Add the put of the job's record: with the end of our run, and with the grant
 * to `next` unless that is NULL. Returns false if that grant needs the record,
 * and there is no memory for it.
 *
 * No release may fail because others keep writing the record. While our hold
 * exists they cannot change what it says about periods. So in the end we
 * overwrite what they have written since our last read. Shared holders do so
 * from the start, because many of them may end at once. A cached copy is always
 * checked, because it may be as old as our hold, or older.
 */
static bool put_job(struct hf_op *op, const struct hf_holder *next)
{
    const struct hf_release *release = &op->u.release;
    bool grants = next && hf_job_grant_puts_record(next, op->job.revision != 0);
    bool ends = release->ends_run && !release->skips_job;
    struct hf_job *job = &op->u.release.job;

    hf_value_clear(&op->job.value);
    op->u.release.leaves_job_idle = false;
    if (!grants && !ends)
        return true;
    hf_job_get(op, job);
    if (!grants && hf_job_has_no_room(op))
        return !hf_job_put(op, HF_PATH_UNRECORDED, job);
    if (ends)
        hf_job_end(job, &release->run, op->core->wall.ns / 1000000);
    if (grants) {
        hf_misses_count(
            job, hf_cron_index_lines(&op->core->jobs.cron, job->last.key),
            next);
        hf_job_grant(job, next);
    }
    op->u.release.leaves_job_idle = !job->unfinished.run.started_ms;
    if (grants || op->job.is_cached ||
        (release->hold.mode == HF_EXCLUSIVE &&
         release->retries < RETRIES_MAX / 2))
        hf_job_guard(op);
    op->txn.send.store.is_durable =
        (ends && hf_job_needs_sync(&release->run.who.run)) ||
        (grants && hf_job_needs_sync(&next->run));
    return !hf_job_put(op, op->paths.job, job) || !grants;
}

/*
 * The first outcome of a job on each day starts a sweep. So the more records
 * are created, the more are examined. A record expires only if the client's
 * clock agrees, because one wrong clock must not delete them all.
 */
static void start_sweep(const struct hf_op *op)
{
    const struct hf_holder *who = &op->u.release.run.who;
    int64_t last_ms =
        op->job.stored ? op->job.stored->last.who.since_wall_ms : 0;

    if (op->u.release.run.result.ending && who->run.started_ms &&
        last_ms / HF_PERIOD_DAY != who->since_wall_ms / HF_PERIOD_DAY)
        hf_job_sweep(op->core,
                     MIN(who->run.started_ms, op->core->wall.ns / 1000000));
}

/*
 * Read the hold before releasing it. A release begins with this read in three
 * cases.
 *
 * The first case is that the current epoch is unknown, or is not the token's.
 * The token may still be valid, because a local store can raise its epoch and
 * keep the holds. But a matching revision then does not prove that the token
 * belongs to this hold, since revisions can repeat in different epochs. So the
 * epoch in the hold's record must be compared with the token's.
 *
 * The second case is a release in an arbiter, unless use_cached_hold succeeds.
 * Other clients of an arbiter can know the token, so the record must show that
 * the hold belongs to this client.
 *
 * The third case is the run of a job, whose record must be read before it is
 * changed.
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
    op->txn.send.store.more = true;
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
    (void)put_job(op, NULL);
    op->state = even_if_awaited ? PLAIN : TRY;
    hf_op_send(op, &op->txn.send);
}

/*
 * Encode the holds of the next holders. This cannot be done when they are
 * chosen, because the cached epoch may be unknown or outdated then. Returns
 * false if there is no memory.
 */
static bool encode_next_holders(struct hf_op *op)
{
    for (size_t i = 0; i < op->u.release.next_count; i++) {
        struct hf_next_holder *next_holder = &op->u.release.next_holders[i];

        next_holder->who.epoch = op->core->seal.epoch;
        if (hf_record_encode_holder(&next_holder->who, &next_holder->value))
            return false;
    }
    return true;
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

    if (hf_is_frozen(op) || !encode_next_holders(op)) {
        release_without_handoff(op, true);
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_unchanged(&op->txn, hold_path(op), my_revision(op));
    put_next_holders(op);
    if (!overwritten)
        hf_txn_delete(&op->txn, HF_THEN, hold_path(op));
    update_session(op);
    add_reads(op, HF_OTHERWISE);
    if (!put_job(op, &release->next_holders[0].who)) {
        release_without_handoff(op, true);
        return;
    }
    op->state = HANDOFF;
    hf_op_send(op, &op->txn.send);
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

/* Remember the job's record as a transaction of this core has put it. */
static void remember_written_job(struct hf_op *op, const struct hf_value *value,
                                 uint64_t revision)
{
    const struct hf_record record = {.key = hf_bytes_of(op->paths.job),
                                     .value = {value->text, value->size},
                                     .changed = revision};

    remember_job(op, &record);
    op->job.is_cached = true;
}

/*
 * Send the transaction that grants the key to the next waiters after a shared
 * hold was released. It takes effect only if no other share is left.
 */
static void pass_on_shared(struct hf_op *op)
{
    if (!encode_next_holders(op)) {
        released(op);
        return;
    }
    if (op->job.value.text)
        remember_written_job(op, &op->job.value, op->txn.send.store.revision);
    op->u.release.ends_run = false;
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    put_next_holders(op);
    op->state = SHARED_HANDOFF;
    if (put_job(op, &op->u.release.next_holders[0].who))
        hf_op_send(op, &op->txn.send);
    else
        released(op);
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
        hf_holder_cache_decode(hf_memo_records(op->core),
                               hf_bytes_of(grant->holder.text), &who, NULL) ||
        strcmp(who.session, release->session.id) != 0)
        return false;
    set_holder(op, &who);
    if (grant->job.text)
        remember_written_job(op, &grant->job, my_revision(op));
    else if (release->ends_run && (release->hold.mode == HF_SHARED ||
                                   !hf_job_index_recall(op, release->hold.key)))
        return false;
    release->skips_reads = true;
    release->has_no_session_record = !grant->has_session_record;
    return true;
}

/* Return whether the release begins with read_hold, which says why. */
static bool must_read(struct hf_op *op)
{
    const struct hf_release *release = &op->u.release;

    if (!op->core->seal.known ||
        op->core->seal.epoch != hf_token_epoch(release->hold.token))
        return true;
    if (op->core->options.in_arbiter)
        return !use_cached_hold(op);
    return release->run.result.ending || op->request->in.hold.is_job;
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
    if (!hf_access_has_valid_key(op))
        return;
    if (hf_result_is_valid(&request->in.hold.result))
        release->run.result = request->in.hold.result;
    hf_op_paths(op, release->hold.key,
                release->session.id[0] ? release->session.id : NULL,
                release->hold.grant);
    if (must_read(op)) {
        read_hold(op);
        return;
    }
    release->expect = op->core->seal.identity;
    release_without_handoff(op, false);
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

    if (request && who && hf_access_shows(op, op->u.release.hold.key)) {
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
    remember_job(op, hf_txn_record(&op->txn, READ_JOB));
    hf_queue_next_holders(op, hf_txn_list_of(&op->txn, READ_WAITS));
    if (++release->retries > RETRIES_MAX || release->next_count == 0 ||
        release->hold.mode == HF_SHARED) {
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
           hf_access_owns(op, who->session);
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
        err = hf_holder_cache_decode(hf_memo_records(op->core), hold->value,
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
        set_holder(op, &who);
        /* If somebody waits, a plain delete would fail its condition and may
         * still cost a commit. So go straight to the hand-off. */
        if (hf_txn_list_of(&op->txn, READ_WAITS)->count > 0) {
            handle_conflict(op);
            return;
        }
        remember_job(op, hf_txn_record(&op->txn, READ_JOB));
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
    /* A late answer from an earlier epoch has a revision of that epoch. */
    if (release->leaves_job_idle && op->job.value.text &&
        hf_token_epoch(release->hold.token) == op->core->seal.epoch)
        hf_job_index_put_written(op, release->hold.key, &release->job);
    start_sweep(op);
    released(op);
}

/*
 * Return whether to repeat this failed release without the job's record,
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
    if (!op->job.value.text || op->state == READ)
        return false;
    if (store->outcome == HF_OUTCOME_UNKNOWN)
        return op->core->options.traits.keeps_epoch ||
               store->error.code == HF_ERR_NOSPACE;
    return store->error.code != HF_ERR_UNAVAILABLE || store->remaining_ms;
}

/*
 * The store has no room for the job's record, so free the key without
 * writing the job's result. For a job that has failed, the history would then
 * show an ordinary release, and hide the failure. So if the job has failed and
 * this is the session's last hold, revoke the lease instead. The history then
 * shows a run whose holder died, which counts as a failure too.
 */
static void release_without_result(struct hf_op *op)
{
    struct hf_release *release = &op->u.release;

    release->skips_job = true;
    if (hf_result_has_failed(&release->run.result) && release->last &&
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

    if (op->state == SHARED_HANDOFF) {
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
    .unset = sizeof(struct hf_release) - offsetof(struct hf_release, job),
    .start = release_start,
    .answer = release_answer,
};
