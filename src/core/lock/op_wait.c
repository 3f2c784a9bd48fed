/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The waiting part of ACQUIRE. A waiter has a record, called its row, in the
 * queue of the key, attached to its lease. A release normally passes the key to
 * the head of the queue (op_release.c). The waiter notices this through a watch
 * on its own row.
 *
 * If the holder dies, nobody passes the key on, and the waiter gets it by
 * polling. A poll is one transaction that takes the key if nobody holds it and
 * nobody is ahead in the queue. The poll has a condition on each row ahead.
 * When the SQLite store checks a condition on a row whose owner is dead, it
 * removes that row. On etcd a failed write would cost a commit, so there a poll
 * only reads until it finds the key free.
 *
 * If several clients of this core wait for one key, only the first of them
 * watches and polls. The others sleep, because none of them can get the key
 * before the first. When the first stops waiting, the next takes over. A
 * sleeping waiter has no operation, only a struct hf_waiter.
 */
#include <string.h>

#include "base/hex.h"
#include "core/access/access.h"
#include "core/admin/freeze.h"
#include "core/epoch/seal.h"
#include "core/lock/acquire.h"
#include "core/lock/acquire_busy.h"
#include "core/lock/acquire_job.h"
#include "core/lock/queue.h"
#include "core/lock/wait.h"
#include "core/lock/wait_queues.h"

enum { RETRIES_MAX = 12 };
/*
 * A waiter far back in the queue polls this many times less often. The waiters
 * near the head will notice a dead holder.
 */
enum { FAR_BACK_FACTOR = 4 };
/*
 * The polls for all keys of one core are limited to about this many a second.
 */
enum { SERVICE_POLLS = 2000 };

/*
 * The waiter at the head of the queue makes its first poll after 25 ms. The
 * pause then doubles from poll to poll, up to the fifth poll.
 */
enum { FIRST_POLL_MS = 25, EARLY_POLLS = 5 };

/*
 * Return the pause before the next poll, normally about a second. The pause
 * depends on a byte of the grant id, so that waiters do not all poll at the
 * same moment. The first polls of a waiter at the head of the queue come
 * sooner. They help if the holder was killed just before we began to wait: the
 * holder's last processes then exit within milliseconds, and the key becomes
 * free.
 */
static struct hf_duration poll_after(struct hf_waiter *waiter, size_t keys)
{
    int64_t ms = 900 + waiter->grant[0];

    if (keys > SERVICE_POLLS)
        ms = ms * (int64_t)keys / SERVICE_POLLS;
    else if (waiter->ahead_count == 0 && !waiter->is_far_back &&
             waiter->early_polls < EARLY_POLLS)
        return hf_duration_ms(FIRST_POLL_MS << waiter->early_polls++);
    if (waiter->is_far_back)
        ms *= FAR_BACK_FACTOR;
    return hf_duration_ms(ms);
}

/*
 * Return whether to put our row into the queue without reading the queue in the
 * same transaction. This is done on etcd, where the store merges transactions
 * into one commit only if none of them reads what another writes. Without the
 * read, many waiters can join in one commit. Each of them reads the queue
 * later, if it needs to.
 */
static bool joins_without_reading(const struct hf_op *op)
{
    return !op->core->options.traits.cheap_conflict;
}

void hf_wait_enqueue(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    if (!hf_access_allows_here(op))
        return;
    if (!acquire->waiter)
        acquire->waiter = hf_queues_add(&op->core->queues, op->request->key);
    if (!acquire->waiter) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for another waiter");
        return;
    }
    if (!hf_acquire_encode(op))
        return;
    hf_txn_begin(&op->txn);
    hf_acquire_guard(op);
    hf_acquire_unless_withdrawn(op);
    if (joins_without_reading(op)) {
        (void)hf_txn_get(&op->txn, HF_THEN, op->paths.wait);
        (void)hf_txn_get(&op->txn, HF_THEN, op->paths.hold);
        (void)hf_txn_get(&op->txn, HF_THEN, op->paths.share);
        (void)hf_txn_get(&op->txn, HF_OTHERWISE, op->paths.epoch);
        (void)hf_txn_get(&op->txn, HF_OTHERWISE, op->paths.session);
    } else {
        hf_acquire_add_reads(op, HF_THEN);
        hf_acquire_add_reads(op, HF_OTHERWISE);
    }
    hf_acquire_put_session(op, HF_THEN);
    hf_txn_put(&op->txn, HF_THEN, op->paths.wait, acquire->holder_value.text,
               acquire->holder_value.size, acquire->session.lease);
    hf_acquire_set_state(op, HF_ACQUIRE_ENQUEUE);
    hf_op_send(op, &op->txn.send);
}

/* Return whether the last read shows nothing that blocks us. */
static bool is_our_turn(const struct hf_op *op,
                        const struct hf_acquire_seen *seen)
{
    const struct hf_acquire *acquire = &op->u.acquire;

    return !seen->hold && acquire->ahead_count == 0 && !acquire->is_far_back &&
           !seen->share && !hf_is_frozen(op) &&
           (acquire->mode == HF_SHARED || seen->shares->count == 0);
}

void hf_wait_enqueued(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_store_request *store = &op->txn.send.store;
    struct hf_acquire_seen seen;

    if (hf_acquire_handle_refusal(op, store))
        return;
    if (store->outcome == HF_OUTCOME_FAILED) {
        hf_acquire_failed(op, store);
        return;
    }
    if (!joins_without_reading(op))
        hf_acquire_get_reads(op, &seen);
    else if (op->txn.branch.held)
        seen = (struct hf_acquire_seen){.wait = hf_txn_record(&op->txn, 0),
                                        .hold = hf_txn_record(&op->txn, 1),
                                        .share = hf_txn_record(&op->txn, 2)};
    else
        seen = (struct hf_acquire_seen){.epoch = hf_txn_record(&op->txn, 0),
                                        .session = hf_txn_record(&op->txn, 1)};
    if (!op->txn.branch.held) {
        /* The epoch or session record has changed, or the client has withdrawn
         * this request. */
        if (!hf_acquire_handle_stale(op, &seen))
            hf_acquire_retry(op);
        return;
    }
    acquire->wait_revision = store->revision;
    acquire->wait_created = seen.wait ? seen.wait->created : store->revision;
    acquire->read_revision = store->revision;
    if (acquire->session.revision == 0)
        acquire->session.revision = store->revision;
    if (!seen.waits) {
        acquire->saw_free = false;
        /* Do not read a long queue now. Only this core's first waiter reads it,
         * at its first poll. But if a copy of our request has got the key,
         * nobody would wake us. */
        if (hf_acquire_is_crowded(op) && !hf_acquire_sees_own_grant(op, &seen))
            hf_wait_sleep(op);
        else
            hf_acquire_next_step(op);
        return;
    }
    hf_queue_ahead(acquire, op->paths.wait, acquire->mode, seen.waits);
    if (op->request && op->request->in.acquire.report_when_queued)
        hf_acquire_report_blocker(op, &seen);
    acquire->saw_free = is_our_turn(op, &seen);
    if (acquire->saw_free)
        /* This checks that the store is not sealed, and then polls. */
        hf_acquire_next_step(op);
    else
        hf_wait_sleep(op);
}

/* ---- sleeping ----------------------------------------------------------- */

static struct hf_timers *timers_of(struct hf_core *core)
{
    return &core->queues.timers;
}

/* Save what the waiter needs to continue later, and end the operation. */
static struct hf_waiter *save_waiter(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_waiter *waiter = acquire->waiter;

    waiter->asleep = true;
    waiter->request = op->request;
    waiter->box = op->request->box;
    waiter->request->op = NULL;
    waiter->request->waiter = waiter;
    waiter->session = acquire->session;
    waiter->since_wall_ms = acquire->since_wall_ms;
    waiter->until = acquire->until;
    waiter->wait_revision = acquire->wait_revision;
    waiter->read_revision = acquire->read_revision;
    waiter->mode = acquire->mode;
    waiter->early_polls = acquire->early_polls;
    waiter->is_far_back = acquire->is_far_back;
    waiter->ahead_count = acquire->ahead_count;
    memcpy(waiter->grant, acquire->grant, sizeof(waiter->grant));
    memcpy(waiter->ahead, acquire->ahead, sizeof(waiter->ahead));
    op->core->queues.asleep++;
    op->request = NULL;
    acquire->waiter = NULL;
    hf_op_end(op);
    return waiter;
}

/*
 * Create an operation for a sleeping waiter, and restore its saved state.
 * Returns NULL if out of memory; the waiter then still sleeps.
 */
static struct hf_op *restore_waiter(struct hf_core *core,
                                    struct hf_waiter *waiter)
{
    struct hf_acquire *acquire;
    struct hf_op *op;

    if (waiter->box && !hf_request_unpack(waiter->box))
        return NULL;
    if (waiter->box)
        waiter->request = waiter->box->request;
    op = hf_op_new(core, &hf_op_acquire, waiter->request);
    if (!op)
        return NULL;
    acquire = &op->u.acquire;
    core->queues.asleep--;
    waiter->asleep = false;
    if (waiter->request)
        waiter->request->waiter = NULL;
    acquire->waiter = waiter;
    acquire->prepared = true;
    acquire->waits = true;
    acquire->session = waiter->session;
    acquire->since_wall_ms = waiter->since_wall_ms;
    acquire->until = waiter->until;
    acquire->wait_revision = waiter->wait_revision;
    acquire->wait_created = waiter->created;
    acquire->read_revision = waiter->read_revision;
    acquire->mode = waiter->mode;
    acquire->early_polls = waiter->early_polls;
    acquire->is_far_back = waiter->is_far_back;
    acquire->ahead_count = waiter->ahead_count;
    memcpy(acquire->grant, waiter->grant, sizeof(acquire->grant));
    memcpy(acquire->ahead, waiter->ahead, sizeof(acquire->ahead));
    hf_op_paths(op, waiter->queue->key, waiter->session.id, waiter->grant);
    return op;
}

/*
 * Watch the row of the first waiter for changes since that waiter's last read.
 */
static void watch(struct hf_core *core, struct hf_wait_queue *queue)
{
    struct hf_store_request *store = &queue->watch.store;

    hf_store_request_clear(store);
    hf_hex(queue->first->grant, HF_GRANT_ID_SIZE, queue->row_grant);
    store->kind = HF_STORE_WATCH;
    store->prefix = hf_bytes_of(queue->row);
    store->after = queue->first->read_revision;
    /* A waiter far back polls seldom. Ask the store to wake the waiter also
     * when its row reaches the head of the queue, because from then on it has
     * to poll often. */
    store->wake =
        queue->first->is_far_back ? HF_WAKE_CHANGED_OR_FIRST : HF_WAKE_CHANGED;
    hf_send(core, NULL, &queue->watch);
}

/* Make the first waiter poll in the next step. */
static void wake_first(struct hf_core *core, struct hf_wait_queue *queue)
{
    if (queue->first && queue->first->asleep)
        hf_timers_set(timers_of(core), &queue->first->timer, core->now);
}

static void schedule_poll(struct hf_core *core, struct hf_waiter *waiter)
{
    struct hf_duration pause = poll_after(waiter, core->queues.keys);

    hf_timers_set(timers_of(core), &waiter->timer,
                  hf_time_min(waiter->until, hf_time_add(core->now, pause)));
}

/*
 * Return whether the waiter needs no polls while it has a watch. The poll of a
 * waiter far back only removes dead waiters, and some stores report when that
 * is needed.
 */
static bool relies_on_watch(const struct hf_core *core,
                            const struct hf_waiter *waiter)
{
    return waiter->is_far_back && core->options.traits.watches_queues;
}

void hf_wait_sleep(struct hf_op *op)
{
    struct hf_core *core = op->core;
    bool skips_watch = op->u.acquire.skips_watch;
    uint64_t created = op->u.acquire.wait_created;
    const struct hf_waiter *first;
    struct hf_waiter *waiter;
    struct hf_wait_queue *queue;

    if (!op->request || hf_time_reached(op->u.acquire.until, core->now) ||
        hf_acquire_job_refuses(op)) {
        hf_wait_leave(op);
        return;
    }
    waiter = save_waiter(op);
    queue = waiter->queue;
    first = queue->first;
    hf_queues_position(waiter, created);
    hf_timers_set(timers_of(core), &waiter->timer, waiter->until);
    if (queue->first != first && first) {
        /* Another waiter has become the first of this key, so the watch is on
         * the wrong row. */
        hf_send_cancel(core, &queue->watch);
        wake_first(core, queue);
    } else if (queue->first == waiter) {
        if (skips_watch || !relies_on_watch(core, waiter))
            schedule_poll(core, waiter);
        if (!skips_watch)
            watch(core, queue);
    }
}

void hf_wait_wake(struct hf_core *core, struct hf_waiter *waiter)
{
    struct hf_op *op = restore_waiter(core, waiter);

    if (!op) {
        hf_timers_set(timers_of(core), &waiter->timer,
                      hf_time_add(core->now, hf_duration_ms(1000)));
        return;
    }
    hf_timers_set(timers_of(core), &waiter->timer, HF_TIME_NEVER);
    if (waiter->queue->first == waiter)
        hf_send_cancel(core, &waiter->queue->watch);
    if (hf_time_reached(waiter->until, core->now))
        hf_wait_leave(op);
    else
        hf_acquire_next_step(op);
}

void hf_wait_gone(struct hf_core *core, struct hf_request *request)
{
    struct hf_waiter *waiter = request->waiter;

    request->waiter = NULL;
    waiter->request = NULL;
    waiter->box = NULL;
    hf_wait_wake(core, waiter);
}

void hf_wait_changed(struct hf_core *core, struct hf_wait_queue *queue)
{
    if (!queue->first || !queue->first->asleep)
        return;
    if (queue->watch.store.outcome != HF_OUTCOME_FAILED)
        hf_wait_wake(core, queue->first);
    else if (relies_on_watch(core, queue->first))
        schedule_poll(core, queue->first);
}

void hf_wait_over(struct hf_op *op)
{
    const struct hf_acquire *acquire = &op->u.acquire;
    struct hf_core *core = op->core;
    struct hf_wait_queue *queue;
    struct hf_waiter *next;

    if (!acquire->waiter)
        return;
    queue = acquire->waiter->queue;
    next = acquire->waiter == queue->first ? acquire->waiter->next : NULL;
    hf_queues_remove(&core->queues, acquire->waiter);
    if (!next || !next->asleep)
        return;
    if (acquire->has_key && acquire->mode == HF_EXCLUSIVE) {
        /* The departing waiter has got the key exclusively, so the next waiter
         * need not poll yet. The next waiter only starts to watch. */
        hf_timers_set(
            timers_of(core), &next->timer,
            hf_time_min(next->until,
                        hf_time_add(core->now, hf_duration_ms(1000))));
        watch(core, queue);
    } else {
        wake_first(core, queue);
    }
}

/* ---- polling ------------------------------------------------------------ */

/* Build and return the path of row number `place` among those ahead of ours. */
static const char *row_ahead(struct hf_op *op, size_t place)
{
    struct hf_acquire *acquire = &op->u.acquire;
    char grant[2 * HF_GRANT_ID_SIZE + 1];
    size_t prefix = strlen(op->paths.waits);

    hf_hex(acquire->ahead[place], HF_GRANT_ID_SIZE, grant);
    memcpy(acquire->rows[place], op->paths.waits, prefix);
    memcpy(acquire->rows[place] + prefix, grant, sizeof(grant));
    return acquire->rows[place];
}

/*
 * Build the poll of a waiter that is too far back to take the key. The poll
 * reads the queue, and makes the SQLite store remove dead waiters from its
 * head.
 *
 * The store removes the row of a dead waiter when it tests a condition on that
 * row. So the poll has a condition on each of the first rows. But the store
 * removes rows only in a transaction that writes, so the poll also includes a
 * dummy write: it deletes the first row, on condition that this row is already
 * absent.
 */
static void poll_from_far_back(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    size_t i;

    for (i = 0; i < acquire->ahead_count; i++)
        hf_txn_if_absent(&op->txn, row_ahead(op, i));
    if (acquire->ahead_count > 0)
        hf_txn_delete(&op->txn, HF_THEN, acquire->rows[0]);
    hf_acquire_add_reads(op, HF_THEN);
    hf_acquire_add_reads(op, HF_OTHERWISE);
}

static void only_read(struct hf_op *op)
{
    op->txn.send.store.expect = op->core->seal.identity;
    hf_acquire_add_reads(op, HF_THEN);
}

/*
 * Build the poll that takes the key if it is free and all rows ahead of ours
 * are gone. Returns false if the operation has failed.
 */
static bool take_if_free(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    size_t i;

    hf_acquire_guard(op);
    hf_txn_if_unchanged(&op->txn, op->paths.wait, acquire->wait_revision);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    if (acquire->mode == HF_EXCLUSIVE)
        hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    for (i = 0; i < acquire->ahead_count; i++)
        hf_txn_if_absent(&op->txn, row_ahead(op, i));
    hf_txn_delete(&op->txn, HF_THEN, op->paths.wait);
    hf_txn_put(&op->txn, HF_THEN, hf_acquire_hold_path(op),
               acquire->holder_value.text, acquire->holder_value.size,
               acquire->session.lease);
    hf_acquire_unless_share_exists(op);
    hf_acquire_add_reads(op, HF_OTHERWISE);
    return hf_acquire_put_job(op);
}

void hf_wait_poll(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    acquire->only_reads =
        hf_is_frozen(op) ||
        (!op->core->options.traits.cheap_conflict && !acquire->saw_free);
    if (!hf_acquire_encode(op))
        return;
    hf_txn_begin(&op->txn);
    if (acquire->only_reads)
        only_read(op);
    else if (acquire->is_far_back)
        poll_from_far_back(op);
    else if (!take_if_free(op))
        return;
    hf_acquire_set_state(op, HF_ACQUIRE_POLL);
    hf_op_send(op, &op->txn.send);
}

/* Decide what to do after a poll that did not get the key. */
static void continue_after_poll(struct hf_op *op,
                                const struct hf_acquire_seen *seen)
{
    struct hf_acquire *acquire = &op->u.acquire;
    bool again;
    bool moved;

    if (!seen->wait) {
        /* Our row is gone without a grant, but the session still exists. Join
         * the queue again. */
        acquire->wait_revision = 0;
        hf_acquire_retry(op);
        return;
    }
    /* The key may have been passed to a copy of our request in another session,
     * whose arbiter has died. We would then wait for ourselves. */
    if (op->request && hf_acquire_take_earlier_grant(op, seen))
        return;
    if (op->request && op->request->in.acquire.report_when_queued &&
        !op->request->out.acquire.blockers.infos)
        hf_acquire_report_blocker(op, seen);
    again = seen->wait->changed != acquire->wait_revision;
    acquire->wait_revision = seen->wait->changed;
    acquire->wait_created = seen->wait->created;
    /* `moved` means that all the rows that this poll tested are gone. It tested
     * only the first few rows ahead of ours. If their waiters were killed, the
     * next waiters may be dead too, so poll again immediately to remove those.
     * This loop ends, because no row is ever added ahead of ours. */
    moved =
        !acquire->only_reads && op->txn.branch.held && acquire->ahead_count > 0;
    hf_queue_ahead(acquire, op->paths.wait, acquire->mode, seen->waits);
    acquire->saw_free = is_our_turn(op, seen);
    if (moved) {
        hf_acquire_next_step(op);
        return;
    }
    if ((again || acquire->saw_free) && ++acquire->retries <= RETRIES_MAX) {
        hf_acquire_next_step(op);
        return;
    }
    acquire->retries = 0;
    hf_wait_sleep(op);
}

void hf_wait_polled(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;
    bool takes = !op->u.acquire.is_far_back && !op->u.acquire.only_reads;
    struct hf_acquire_seen seen;
    uint64_t revision;

    if (store->outcome == HF_OUTCOME_FAILED ||
        (store->outcome == HF_OUTCOME_UNKNOWN && !takes)) {
        /* The store is unavailable: keep waiting until the request's wait is
         * over. Set no watch, because a watch might wake us again and again for
         * nothing. */
        op->u.acquire.skips_watch = true;
        hf_wait_sleep(op);
        return;
    }
    if (hf_acquire_handle_refusal(op, store))
        return;
    if (op->txn.branch.held && takes) {
        hf_acquire_granted(op, store->revision);
        return;
    }
    hf_acquire_get_reads(op, &seen);
    op->u.acquire.read_revision = store->revision;
    revision = hf_acquire_granted_at(op, &seen);
    if (revision && hf_seal_agrees(op->core, seen.epoch)) {
        hf_acquire_granted(op, revision);
        return;
    }
    if (!hf_acquire_handle_stale(op, &seen))
        continue_after_poll(op, &seen);
}

void hf_wait_leave(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, op->paths.wait, op->u.acquire.wait_revision);
    hf_txn_delete(&op->txn, HF_THEN, op->paths.wait);
    hf_acquire_add_reads(op, HF_THEN);
    hf_acquire_add_reads(op, HF_OTHERWISE);
    /* If the queue is long, do not read it. The store merges transactions into
     * one commit only if none of them reads what another writes, so without
     * that read many waiters can leave in one commit. A cheap count of our own
     * row takes the place of the read. */
    if (hf_acquire_is_crowded(op)) {
        op->txn.then[op->txn.branch.then_count - 1] =
            op->txn.otherwise[op->txn.branch.otherwise_count - 1] =
                (struct hf_action){.kind = HF_DO_COUNT,
                                   .key = hf_bytes_of(op->paths.wait)};
    }
    hf_acquire_set_state(op, HF_ACQUIRE_LEAVE);
    hf_op_send(op, &op->txn.send);
}

void hf_wait_left(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_store_request *store = &op->txn.send.store;
    struct hf_acquire_seen seen;
    uint64_t revision;

    if (store->outcome == HF_OUTCOME_UNKNOWN &&
        ++acquire->retries <= RETRIES_MAX) {
        /* Repeating this is safe, because the delete is conditional on the
         * revision of our row. */
        hf_wait_leave(op);
        return;
    }
    if (store->outcome != HF_OUTCOME_COMMITTED) {
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail_with(op, &store->error);
        return;
    }
    hf_acquire_get_reads(op, &seen);
    revision = hf_acquire_granted_at(op, &seen);
    if (revision && hf_seal_continues(op->core, seen.epoch)) {
        /* The key was passed to us at the last moment. */
        hf_acquire_granted(op, revision);
        return;
    }
    if (revision &&
        hf_access_has_outlived_epoch(op->core, acquire->session.id)) {
        /* An advance has overtaken the answer. The client can ask again. */
        hf_acquire_lost(op);
        return;
    }
    if (revision) {
        /* The key was granted, but the epoch has changed meanwhile, so we
         * cannot compute the token. The hold ends when the session does. */
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail(op, HF_ERR_SEALED, "the epoch changed during the wait");
        return;
    }
    if (!seen.session)
        hf_acquire_lost(op);
    else if (hf_acquire_job_refuses(op))
        hf_acquire_refuse_run(op);
    else
        hf_acquire_busy(op, &seen);
}
