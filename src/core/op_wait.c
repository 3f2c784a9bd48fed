/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The waiting part of ACQUIRE. A waiter has a row in the queue of the key,
 * attached to its lease. A release passes the key to the head of the queue in
 * the same transaction; the waiter notices this by a watch on its own row.
 *
 * If nobody passes the key on, because the holder died, the waiter gets it by
 * polling: one transaction that takes the key if nobody holds it and nobody is
 * ahead in the queue. Since its conditions name the rows ahead, the store
 * removes those whose owners are dead. A poll that fails costs no commit: where
 * it would, the poll only reads until it finds the key free.
 *
 * If several clients of this service wait for a key, only the first of them
 * watches and polls. The others sleep: nothing can happen to them before it
 * happens to the first, and when it no longer waits, the next one takes over.
 * A sleeping waiter has no operation, only a struct hf_waiter.
 */
#include <string.h>

#include "base/hex.h"
#include "core/acquire.h"
#include "core/min_hold.h"

enum { RETRIES_MAX = 12 };
/* Waiters far back poll less often; others notice if the head is dead. */
enum { DEEP_FACTOR = 4 };
/* On a local store each waiter is a process that polls by itself. A crowd of
 * them shares this many polls a second. */
enum { CROWD_POLLS = 64, CROWD_MAX_S = 120 };
/* All keys of one service share this many polls a second. */
enum { SERVICE_POLLS = 2000 };

/* The next in the queue polls after 25 ms first, then after 50 and so on. */
enum { FIRST_POLL_MS = 25, EARLY_POLLS = 5 };

/*
 * About a second. The grant id varies it, to spread the polls of waiters.
 * Sooner at first: if the holder was killed just before we came, its last
 * processes are gone within milliseconds.
 */
static struct hf_span poll_after(struct hf_waiter *waiter, size_t keys)
{
    int64_t ms = 900 + waiter->grant[0];

    if (keys > SERVICE_POLLS)
        ms = ms * (int64_t)keys / SERVICE_POLLS;
    else if (waiter->ahead_count == 0 && !waiter->deep &&
             waiter->early_polls < EARLY_POLLS)
        return hf_span_ms(FIRST_POLL_MS << waiter->early_polls++);
    return hf_span_ms(waiter->deep ? (DEEP_FACTOR + waiter->crowd) * ms : ms);
}

static void count_crowd(struct hf_op *op, const struct hf_acquire_seen *seen)
{
    uint64_t seconds = seen->waits ? seen->waits->count / CROWD_POLLS : 0;

    if (op->core->options.traits.local)
        op->u.acquire.crowd =
            (uint8_t)(seconds < CROWD_MAX_S ? seconds : CROWD_MAX_S);
}

/*
 * Where commits are expensive, a waiter joins the queue without reading it, and
 * looks afterwards. A crowd can then join in one group commit, since none of
 * them reads what the others write.
 */
static bool joins_blindly(const struct hf_op *op)
{
    return !op->core->options.traits.cheap_conflict;
}

void hf_wait_enqueue(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    if (!hf_policy_allows_here(op))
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
    if (joins_blindly(op)) {
        (void)hf_txn_get(&op->txn, HF_THEN, op->paths.wait);
        (void)hf_txn_get(&op->txn, HF_OTHERWISE, op->paths.epoch);
        (void)hf_txn_get(&op->txn, HF_OTHERWISE, op->paths.session);
    } else {
        hf_acquire_reads(op, HF_THEN);
        hf_acquire_reads(op, HF_OTHERWISE);
    }
    hf_acquire_put_session(op, HF_THEN);
    hf_txn_put(&op->txn, HF_THEN, op->paths.wait, acquire->holder_value.text,
               acquire->holder_value.size, acquire->session.lease);
    hf_acquire_move(op, HF_ACQUIRE_ENQUEUE);
    hf_op_send(op, &op->txn.send);
}

/* Does nothing block us, according to the last read? */
static bool may_go(const struct hf_op *op, const struct hf_acquire_seen *seen)
{
    const struct hf_acquire *acquire = &op->u.acquire;

    return !seen->hold && !seen->min_hold && acquire->ahead_count == 0 &&
           !acquire->deep && !seen->share && !hf_is_frozen(op) &&
           (acquire->mode == HF_SHARED || seen->shares->count == 0);
}

void hf_wait_enqueued(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_store_request *store = &op->txn.send.store;
    struct hf_acquire_seen seen;

    if (hf_acquire_refused(op, store))
        return;
    if (store->outcome == HF_OUTCOME_FAILED) {
        hf_acquire_failed(op, store);
        return;
    }
    if (!joins_blindly(op))
        hf_acquire_see(op, &seen);
    else if (op->txn.branch.held)
        seen = (struct hf_acquire_seen){.wait = hf_txn_record(&op->txn, 0)};
    else
        seen = (struct hf_acquire_seen){.epoch = hf_txn_record(&op->txn, 0),
                                        .session = hf_txn_record(&op->txn, 1)};
    count_crowd(op, &seen);
    if (!op->txn.branch.held) {
        /* The epoch or session record has changed, or this is a late copy. */
        if (!hf_acquire_stale(op, &seen))
            hf_acquire_retry(op);
        return;
    }
    acquire->wait_revision = store->revision;
    acquire->wait_created = seen.wait ? seen.wait->created : store->revision;
    acquire->looked_at = store->revision;
    if (acquire->session.revision == 0)
        acquire->session.revision = store->revision;
    if (!seen.waits) {
        acquire->saw_free = false;
        /* In a crowd only the first one here looks, at its first poll. */
        if (hf_acquire_is_crowded(op))
            hf_wait_stay(op);
        else
            hf_acquire_go(op);
        return;
    }
    hf_queue_ahead(acquire, op->paths.wait, acquire->mode, seen.waits);
    if (op->request && op->request->in.acquire.tell_early)
        hf_acquire_tell_who(op, &seen);
    acquire->saw_free = may_go(op, &seen);
    if (acquire->saw_free)
        hf_acquire_go(op); /* checks first whether the store is sealed */
    else
        hf_wait_stay(op);
}

/* ---- sleeping ------------------------------------------------------------ */

static struct hf_timers *timers_of(struct hf_core *core)
{
    return &core->queues.timers;
}

/* End the operation, and keep of it what the waiter needs. */
static struct hf_waiter *fall_asleep(struct hf_op *op)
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
    waiter->looked_at = acquire->looked_at;
    waiter->mode = acquire->mode;
    waiter->early_polls = acquire->early_polls;
    waiter->crowd = acquire->crowd;
    waiter->deep = acquire->deep;
    waiter->ahead_count = acquire->ahead_count;
    memcpy(waiter->grant, acquire->grant, sizeof(waiter->grant));
    memcpy(waiter->ahead, acquire->ahead, sizeof(waiter->ahead));
    op->core->queues.asleep++;
    op->request = NULL;
    acquire->waiter = NULL;
    hf_op_end(op);
    return waiter;
}

/* The reverse. NULL if out of memory: the waiter still sleeps. */
static struct hf_op *wake_up(struct hf_core *core, struct hf_waiter *waiter)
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
    acquire->looked_at = waiter->looked_at;
    acquire->mode = waiter->mode;
    acquire->early_polls = waiter->early_polls;
    acquire->crowd = waiter->crowd;
    acquire->deep = waiter->deep;
    acquire->ahead_count = waiter->ahead_count;
    memcpy(acquire->grant, waiter->grant, sizeof(acquire->grant));
    memcpy(acquire->ahead, waiter->ahead, sizeof(acquire->ahead));
    hf_op_paths(op, waiter->queue->key, waiter->session.id, waiter->grant);
    return op;
}

/* Watch the row of the first waiter, from its last read on. */
static void watch(struct hf_core *core, struct hf_wait_queue *queue)
{
    struct hf_store_request *store = &queue->watch.store;

    hf_store_request_clear(store);
    hf_hex(queue->first->grant, HF_GRANT_ID_SIZE, queue->row_grant);
    store->kind = HF_STORE_WATCH;
    store->prefix = hf_bytes_of(queue->row);
    store->after = queue->first->looked_at;
    /* The head of the queue must know that it is, because it polls for all. */
    store->wake =
        queue->first->deep ? HF_WAKE_CHANGED_OR_FIRST : HF_WAKE_CHANGED;
    hf_send(core, NULL, &queue->watch);
}

/* Let the first waiter look, in the next step, how things are. */
static void rouse_first(struct hf_core *core, struct hf_wait_queue *queue)
{
    if (queue->first && queue->first->asleep)
        hf_timers_set(timers_of(core), &queue->first->timer, core->now);
}

void hf_wait_stay(struct hf_op *op)
{
    struct hf_core *core = op->core;
    bool deaf = op->u.acquire.deaf;
    uint64_t created = op->u.acquire.wait_created;
    const struct hf_waiter *first;
    struct hf_waiter *waiter;
    struct hf_wait_queue *queue;

    if (!op->request || hf_time_reached(op->u.acquire.until, core->now)) {
        hf_wait_leave(op);
        return;
    }
    waiter = fall_asleep(op);
    queue = waiter->queue;
    first = queue->first;
    hf_queues_position(waiter, created);
    hf_timers_set(timers_of(core), &waiter->timer, waiter->until);
    if (queue->first != first && first) {
        /* Somebody else is the first one now. */
        hf_send_cancel(core, &queue->watch);
        rouse_first(core, queue);
    } else if (queue->first == waiter) {
        struct hf_span pause = poll_after(waiter, core->queues.keys);

        hf_timers_set(
            timers_of(core), &waiter->timer,
            hf_time_min(waiter->until, hf_time_add(core->now, pause)));
        if (!deaf)
            watch(core, queue);
    }
}

void hf_wait_wake(struct hf_core *core, struct hf_waiter *waiter)
{
    struct hf_op *op = wake_up(core, waiter);

    if (!op) {
        hf_timers_set(timers_of(core), &waiter->timer,
                      hf_time_add(core->now, hf_span_ms(1000)));
        return;
    }
    hf_timers_set(timers_of(core), &waiter->timer, HF_TIME_NEVER);
    if (waiter->queue->first == waiter)
        hf_send_cancel(core, &waiter->queue->watch);
    if (hf_time_reached(waiter->until, core->now))
        hf_wait_leave(op);
    else
        hf_acquire_go(op);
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
    if (queue->watch.store.outcome != HF_OUTCOME_FAILED && queue->first &&
        queue->first->asleep)
        hf_wait_wake(core, queue->first);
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
        /* It holds the key now, so there is nothing to see yet. */
        hf_timers_set(
            timers_of(core), &next->timer,
            hf_time_min(next->until, hf_time_add(core->now, hf_span_ms(1000))));
        watch(core, queue);
    } else {
        rouse_first(core, queue);
    }
}

/* ---- looking ------------------------------------------------------------- */

/* The path of a row that is ahead of ours. */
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

/* We are too far back to take the key: make the store remove dead waiters ahead
 * of us, and read. */
static void look_from_afar(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    size_t i;

    for (i = 0; i < acquire->ahead_count; i++)
        hf_txn_if_absent(&op->txn, row_ahead(op, i));
    if (acquire->ahead_count > 0)
        hf_txn_delete(&op->txn, HF_THEN, acquire->rows[0]);
    hf_acquire_reads(op, HF_THEN);
    hf_acquire_reads(op, HF_OTHERWISE);
}

static void only_read(struct hf_op *op)
{
    op->txn.send.store.expect = op->core->seal.identity;
    hf_acquire_reads(op, HF_THEN);
}

static void take_if_free(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;
    size_t i;

    hf_acquire_guard(op);
    hf_txn_if_unchanged(&op->txn, op->paths.wait, acquire->wait_revision);
    hf_txn_if_absent(&op->txn, op->paths.hold);
    hf_min_hold_guard(op, acquire->window_revision);
    if (acquire->mode == HF_EXCLUSIVE)
        hf_txn_if_prefix_absent(&op->txn, op->paths.shares);
    for (i = 0; i < acquire->ahead_count; i++)
        hf_txn_if_absent(&op->txn, row_ahead(op, i));
    hf_txn_delete(&op->txn, HF_THEN, op->paths.wait);
    hf_txn_put(&op->txn, HF_THEN, hf_acquire_mine(op),
               acquire->holder_value.text, acquire->holder_value.size,
               acquire->session.lease);
    hf_acquire_put_min_hold(op);
    hf_acquire_spare_share(op);
    hf_acquire_reads(op, HF_OTHERWISE);
}

void hf_wait_look(struct hf_op *op)
{
    struct hf_acquire *acquire = &op->u.acquire;

    acquire->only_reads =
        hf_is_frozen(op) ||
        (!op->core->options.traits.cheap_conflict && !acquire->saw_free);
    if (!acquire->only_reads && !acquire->deep && !hf_acquire_need_lease(op))
        return;
    if (!hf_acquire_encode(op))
        return;
    hf_txn_begin(&op->txn);
    if (acquire->only_reads)
        only_read(op);
    else if (acquire->deep)
        look_from_afar(op);
    else
        take_if_free(op);
    hf_acquire_move(op, HF_ACQUIRE_LOOK);
    hf_op_send(op, &op->txn.send);
}

/* Decide what to do after a poll that did not get the key. */
static void judge_look(struct hf_op *op, const struct hf_acquire_seen *seen)
{
    struct hf_acquire *acquire = &op->u.acquire;
    bool again;
    bool moved;

    if (!seen->wait) {
        /* Our row is gone without a grant, but the session still exists. */
        acquire->wait_revision = 0;
        hf_acquire_retry(op);
        return;
    }
    if (op->request && op->request->in.acquire.tell_early &&
        !op->request->out.acquire.blockers.infos)
        hf_acquire_tell_who(op, seen);
    again = seen->wait->changed != acquire->wait_revision;
    acquire->wait_revision = seen->wait->changed;
    acquire->wait_created = seen->wait->created;
    /* All rows that we knew ahead of us are gone. If their owners were killed,
     * many more may be dead, so poll again immediately. This loop ends, because
     * no row is ever added ahead of ours. */
    moved =
        !acquire->only_reads && op->txn.branch.held && acquire->ahead_count > 0;
    hf_queue_ahead(acquire, op->paths.wait, acquire->mode, seen->waits);
    acquire->saw_free = may_go(op, seen);
    if (moved) {
        hf_acquire_go(op);
        return;
    }
    if ((again || acquire->saw_free) && ++acquire->retries <= RETRIES_MAX) {
        hf_acquire_go(op);
        return;
    }
    acquire->retries = 0;
    hf_wait_stay(op);
}

void hf_wait_looked(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;
    bool takes = !op->u.acquire.deep && !op->u.acquire.only_reads;
    struct hf_acquire_seen seen;
    uint64_t revision;

    if (store->outcome == HF_OUTCOME_FAILED ||
        (store->outcome == HF_OUTCOME_UNKNOWN && op->u.acquire.only_reads)) {
        /* The store is unavailable: keep waiting until the limit, but without a
         * watch, which might wake us again and again for nothing. */
        op->u.acquire.deaf = true;
        hf_wait_stay(op);
        return;
    }
    if (hf_acquire_refused(op, store))
        return;
    if (op->txn.branch.held && takes) {
        hf_acquire_granted(op, store->revision);
        return;
    }
    hf_acquire_see(op, &seen);
    count_crowd(op, &seen);
    op->u.acquire.looked_at = store->revision;
    revision = hf_acquire_granted_at(op, &seen);
    if (revision && hf_seal_agrees(op->core, seen.epoch)) {
        hf_acquire_granted(op, revision);
        return;
    }
    if (!hf_acquire_stale(op, &seen))
        judge_look(op, &seen);
}

void hf_wait_leave(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, op->paths.wait, op->u.acquire.wait_revision);
    hf_txn_delete(&op->txn, HF_THEN, op->paths.wait);
    hf_acquire_reads(op, HF_THEN);
    hf_acquire_reads(op, HF_OTHERWISE);
    /* Those who do not read the queue can leave it in one group commit. */
    if (hf_acquire_is_crowded(op)) {
        op->txn.then[op->txn.branch.then_count - 1] =
            op->txn.otherwise[op->txn.branch.otherwise_count - 1] =
                (struct hf_action){.kind = HF_DO_COUNT,
                                   .key = hf_bytes_of(op->paths.wait)};
    }
    hf_acquire_move(op, HF_ACQUIRE_LEAVE);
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
        hf_wait_leave(op); /* compares a revision: harmless to repeat */
        return;
    }
    if (store->outcome != HF_OUTCOME_COMMITTED) {
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail_with(op, &store->error);
        return;
    }
    hf_acquire_see(op, &seen);
    revision = hf_acquire_granted_at(op, &seen);
    if (revision && hf_seal_continues(op->core, seen.epoch)) {
        /* The key was passed to us at the last moment. */
        hf_acquire_granted(op, revision);
        return;
    }
    if (revision) {
        /* Granted in an unknown epoch. The end of the session releases it. */
        if (op->request)
            op->request->unsettled = true;
        hf_op_fail(op, HF_ERR_SEALED, "the epoch changed during the wait");
        return;
    }
    if (!seen.session)
        hf_acquire_lost(op);
    else
        hf_acquire_busy(op, &seen);
}
