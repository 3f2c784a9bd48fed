/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event dispatch of the core (core/core.h), and the life cycle of its
 * operations (core/op.h).
 *
 * An operation is the state machine that handles one request. A step is one
 * call of hf_core_step, which handles one event. Many operations first have to
 * wait until the core has read the epoch record.
 */
#include "core/core.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/access/access.h"
#include "core/access/quota.h"
#include "core/admin/freeze.h"
#include "core/epoch/seal.h"
#include "core/lock/wait.h"
#include "core/lock/wait_queues.h"
#include "core/memo.h"
#include "core/op.h"
#include "core/trace.h"

static const struct hf_op_kind *const kinds[] = {
#define HF_REQUEST(name, op, ...) &hf_op_##op,
#include "api/request.def"
#undef HF_REQUEST
};

/*
 * The room that each operation needs in the output arrays. An operation sends
 * at most three store requests in a step: its own request, a read of the epoch,
 * and the watch of the key that it waited for.
 */
enum { OUTPUTS_PER_OP = 4 };

struct hf_core *hf_core_new(const struct hf_core_options *options,
                            const struct hf_core_classes *classes)
{
    struct hf_core *core = calloc(1, sizeof(*core));

    if (!core)
        return NULL;
    core->options = *options;
    if (!options->session_key_at)
        core->options.session_key_at = core->options.session_key;
    core->classes = classes;
    return core;
}

static void free_next_holders(struct hf_release *release)
{
    for (size_t i = 0; release->next_holders && i < HF_HANDOFF_MAX; i++)
        hf_value_clear(&release->next_holders[i].value);
    free(release->next_holders);
}

static void op_free(struct hf_op *op)
{
    hf_store_request_clear(&op->txn.send.store);
    if (op->kind == &hf_op_acquire) {
        hf_value_clear(&op->u.acquire.holder_value);
        hf_value_clear(&op->u.acquire.session_value);
    } else if (op->kind == &hf_op_release) {
        free_next_holders(&op->u.release);
    } else if (op->kind == &hf_op_expect) {
        hf_value_clear(&op->u.expect.action);
    } else if (op->kind == &hf_op_force || op->kind == &hf_op_approve) {
        hf_value_clear(&op->u.force.value);
    } else if (op->kind == &hf_op_map) {
        hf_value_clear(&op->u.map.value);
        hf_value_clear(&op->u.map.epoch);
    } else if (op->kind == &hf_op_freeze) {
        hf_value_clear(&op->u.freeze.value);
        hf_value_clear(&op->u.freeze.epoch);
        hf_value_clear(&op->u.freeze.action);
        hf_value_clear(&op->u.freeze.past);
    } else if (op->kind == &hf_op_enrollment) {
        hf_value_clear(&op->u.enrollment.value);
        hf_value_clear(&op->u.enrollment.host);
        hf_value_clear(&op->u.enrollment.action);
    } else if (op->kind == &hf_op_seal) {
        hf_value_clear(&op->u.seal.value);
    } else if (op->kind == &hf_op_epoch_advance ||
               op->kind == &hf_op_epoch_show) {
        hf_value_clear(&op->u.epoch.value);
        free(op->u.epoch.leases);
    }
    hf_stored_job_clear(&op->job);
    hf_txn_free_extra(&op->txn);
    free(op);
}

static void free_ended_ops(struct hf_core *core)
{
    while (core->to_free) {
        struct hf_op *op = core->to_free;

        core->to_free = op->next;
        op_free(op);
    }
}

static void list_add(struct hf_op **list, struct hf_op *op)
{
    op->next = *list;
    op->from = list;
    if (op->next)
        op->next->from = &op->next;
    *list = op;
}

static void list_remove(struct hf_op *op)
{
    *op->from = op->next;
    if (op->next)
        op->next->from = op->from;
}

static void free_all(struct hf_core *core, struct hf_op **list)
{
    while (*list) {
        struct hf_op *op = *list;

        list_remove(op);
        if (op->kind == &hf_op_acquire && op->u.acquire.waiter)
            hf_queues_remove(&core->queues, op->u.acquire.waiter);
        op_free(op);
    }
}

void hf_core_free(struct hf_core *core)
{
    if (!core)
        return;
    free_ended_ops(core);
    free_all(core, &core->ops);
    free_all(core, &core->blocked);
    hf_queues_clear(&core->queues);
    hf_spaces_clear(core);
    hf_memo_clear(&core->memo);
    hf_job_index_clear(&core->jobs);
    free(core->lost_shares.items);
    free(core->seal.freezes.list);
    free(core->seal.past_freezes.list);
    hf_timers_clear(&core->timers);
    hf_buf_clear(&core->trace);
    free(core->refusals);
    free(core->cancels);
    free(core->sends);
    free(core->replies);
    free(core);
}

/*
 * Grow the output arrays so that `ops` operations can add their output to what
 * the step has produced so far. Reserving in advance means that sending and
 * replying cannot fail.
 */
static enum hf_err reserve_output(struct hf_core *core, size_t ops)
{
    size_t used =
        MAX(core->reply_count, MAX(core->cancel_count, core->send_count));
    size_t capacity = used + OUTPUTS_PER_OP * (ops + 2);
    void *cancels;
    void *sends;
    void *replies;

    if (capacity <= core->capacity)
        return HF_ERR_OK;
    capacity *= 2;
    cancels = realloc(core->cancels, capacity * sizeof(*core->cancels));
    if (cancels)
        core->cancels = cancels;
    sends = realloc(core->sends, capacity * sizeof(*core->sends));
    if (sends)
        core->sends = sends;
    replies = realloc(core->replies, capacity * sizeof(*core->replies));
    if (replies)
        core->replies = replies;
    if (!cancels || !sends || !replies)
        return HF_ERR_NOMEM;
    core->capacity = capacity;
    return HF_ERR_OK;
}

struct hf_op *hf_op_new(struct hf_core *core, const struct hf_op_kind *kind,
                        struct hf_request *request)
{
    size_t size = offsetof(struct hf_op, u) + kind->size;
    struct hf_op *op;

    if (reserve_output(core, core->op_count + 1) ||
        hf_timers_reserve(&core->timers, core->op_count + 1))
        return NULL;
    op = malloc(size + HF_PATHS_ROOM);
    if (!op)
        return NULL;
    memset(op, 0, size - kind->unset);
    op->kind = kind;
    op->core = core;
    op->request = request;
    list_add(&core->ops, op);
    core->op_count++;
    if (request)
        request->op = op;
    return op;
}

/* The room for op->paths is allocated directly behind the operation's state. */
static char *paths_room(struct hf_op *op)
{
    return (char *)op + offsetof(struct hf_op, u) + op->kind->size;
}

void hf_op_paths(struct hf_op *op, const char *key, const char *session,
                 const uint8_t grant[HF_GRANT_ID_SIZE])
{
    hf_paths_make(&op->paths, paths_room(op), key, session, grant);
}

void hf_op_prefixes(struct hf_op *op, const char *prefix)
{
    hf_paths_prefixes(&op->paths, paths_room(op), prefix);
}

void hf_send(struct hf_core *core, struct hf_op *op, struct hf_send *send)
{
    hf_assert(!send->out && !(op && op->ended));
    send->op = op;
    send->out = true;
    send->sent_at = core->now;
    hf_assert(core->send_count < core->capacity);
    core->sends[core->send_count++] = &send->store;
}

void hf_op_send(struct hf_op *op, struct hf_send *send)
{
    struct hf_core *core = op->core;
    struct hf_duration limit = core->options.answer_limit;

    if (op->request && op->request->kind == HF_REQUEST_RENEW)
        limit = hf_duration_max(limit, core->options.renew_limit);
    send->store.by_operator =
        op->request && hf_request_row(op->request)->sender >= HF_SENDER_PERSON;
    hf_send(core, op, send);
    hf_timers_set(&core->timers, &op->timer, hf_time_add(core->now, limit));
}

struct hf_store_request *hf_op_lease_request(struct hf_op *op,
                                             enum hf_store_kind kind,
                                             hf_lease_id lease)
{
    struct hf_store_request *store = &op->txn.send.store;

    hf_store_request_clear(store);
    store->kind = kind;
    store->lease = lease;
    return store;
}

void hf_op_grant_fixed_lease(struct hf_op *op, int64_t ttl_ms)
{
    struct hf_store_request *store =
        hf_op_lease_request(op, HF_STORE_LEASE_GRANT, 0);

    store->ttl_ms = ttl_ms;
    store->is_fixed = true;
    hf_op_send(op, &op->txn.send);
}

void hf_op_revoke_lease(struct hf_op *op, hf_lease_id lease)
{
    (void)hf_op_lease_request(op, HF_STORE_LEASE_REVOKE, lease);
    hf_op_send(op, &op->txn.send);
}

bool hf_op_may_exist(const struct hf_op *op, const char *path)
{
    const struct hf_store_traits *traits = &op->core->options.traits;

    return !traits->count_seen || hf_count_seen(traits, path);
}

/*
 * A queue with more waiters than this is expensive to read, because etcd reads
 * and sorts all its rows to find the oldest.
 */
enum { CROWD = 64 };

bool hf_op_is_crowded(const struct hf_op *op, const struct hf_wait_queue *queue)
{
    const struct hf_store_traits *traits = &op->core->options.traits;

    return !traits->cheap_conflict &&
           ((queue && queue->count > CROWD) ||
            hf_count_seen(traits, op->paths.waits) > CROWD);
}

void hf_send_cancel(struct hf_core *core, struct hf_send *send)
{
    size_t i;

    if (!send->out)
        return;
    send->out = false;
    /* A request from this same step has not reached the store yet, so just
     * remove it from the output. */
    for (i = 0; i < core->send_count; i++) {
        if (core->sends[i] != &send->store)
            continue;
        memmove(&core->sends[i], &core->sends[i + 1],
                (core->send_count - i - 1) * sizeof(*core->sends));
        core->send_count--;
        return;
    }
    hf_assert(core->cancel_count < core->capacity);
    core->cancels[core->cancel_count++] = &send->store;
}

void hf_op_wake_at(struct hf_op *op, struct hf_time at)
{
    hf_assert(!op->txn.send.out);
    hf_timers_set(&op->core->timers, &op->timer, at);
}

void hf_op_block(struct hf_op *op)
{
    list_remove(op);
    list_add(&op->core->blocked, op);
    op->waits_for_epoch = true;
}

void hf_op_unblock(struct hf_op *op)
{
    list_remove(op);
    list_add(&op->core->ops, op);
    op->waits_for_epoch = false;
}

void hf_op_reply(struct hf_op *op, enum hf_answer answer)
{
    struct hf_request *request = op->request;

    if (!request)
        return;
    request->answer = answer;
    if (request->kind == HF_REQUEST_LIST || request->kind == HF_REQUEST_SHOW)
        hf_access_mark_foreign(op, &request->out.records);
    request->op = NULL;
    op->request = NULL;
    hf_assert(op->core->reply_count < op->core->capacity);
    op->core->replies[op->core->reply_count++] = request;
}

void hf_op_finish(struct hf_op *op, enum hf_answer answer)
{
    hf_op_reply(op, answer);
    hf_op_end(op);
}

void hf_op_fail_with(struct hf_op *op, const struct hf_error *error)
{
    hf_trace(op, "failed: %s", error->text);
    if (op->request) {
        op->request->error = *error;
        hf_freeze_stay_closed(op);
        hf_op_reply(op, HF_ANSWER_FAILED);
    }
    hf_op_end(op);
}

void hf_op_fail(struct hf_op *op, enum hf_err code, const char *format, ...)
{
    struct hf_error error;
    char text[HF_ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    (void)hf_error_set(&error, code, "%s", text);
    hf_op_fail_with(op, &error);
}

bool hf_op_is_committed(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;

    if (store->outcome == HF_OUTCOME_REFUSED)
        hf_op_fail(op, HF_ERR_UNAVAILABLE, "the store refused the request");
    else if (store->outcome != HF_OUTCOME_COMMITTED)
        hf_op_fail_with(op, &store->error);
    return store->outcome == HF_OUTCOME_COMMITTED;
}

void hf_op_end(struct hf_op *op)
{
    struct hf_core *core = op->core;

    hf_assert(!op->ended);
    hf_assert(!op->request);
    hf_send_cancel(core, &op->txn.send);
    hf_timers_set(&core->timers, &op->timer, HF_TIME_NEVER);
    if (op->kind == &hf_op_acquire) {
        hf_quota_end(op);
        hf_wait_over(op);
    }
    op->ended = true;
    list_remove(op);
    core->op_count--;
    op->next = core->to_free;
    core->to_free = op;
}

void hf_op_start(struct hf_op *op)
{
    if (op->is_unchecked && !op->request) {
        hf_op_end(op);
    } else if (!op->is_unchecked || hf_access_admits(op)) {
        op->is_unchecked = false;
        op->kind->start(op);
    }
}

/*
 * Start an operation for a new request. Errors: NOMEM, also if ops_max is
 * reached.
 */
static enum hf_err take_request(struct hf_core *core,
                                struct hf_request *request)
{
    struct hf_op *op;

    hf_assert(request->kind < HF_REQUEST_COUNT);
    if (core->op_count + core->queues.asleep >= core->options.ops_max)
        return HF_ERR_NOMEM;
    op = hf_op_new(core, kinds[request->kind], request);
    if (!op)
        return HF_ERR_NOMEM;
    op->is_unchecked = true;
    hf_op_start(op);
    return HF_ERR_OK;
}

static void take_answer(struct hf_core *core, struct hf_store_request *answer)
{
    /* Every store request is the first member of a struct hf_send. */
    struct hf_send *send = (struct hf_send *)answer;
    struct hf_op *op = send->op;

    hf_assert(send->out);
    send->out = false;
    if (!op) {
        hf_wait_changed(core, hf_wait_queue_of_watch(send));
        return;
    }
    hf_timers_set(&core->timers, &op->timer, HF_TIME_NEVER);
    op->kind->answer(op, send);
}

static void take_gone(struct hf_core *core, struct hf_request *request)
{
    struct hf_op *op = request->op;

    if (request->waiter)
        hf_wait_gone(core, request);
    if (!op)
        return;
    request->op = NULL;
    op->request = NULL;
    if (op->kind->gone)
        op->kind->gone(op);
}

/*
 * The store has not answered in time: cancel the request. The operation's
 * handler must be told that the outcome is UNKNOWN, but not yet. The handler
 * might reuse the request's memory, which the store still uses until it gets
 * the cancellation at the end of this step. So set a timer that is due at once,
 * and let report_timeout call the handler in a later step.
 */
static void cancel_late_request(struct hf_op *op)
{
    struct hf_core *core = op->core;

    hf_send_cancel(core, &op->txn.send);
    op->is_late = true;
    hf_timers_set(&core->timers, &op->timer, core->now);
}

static void report_timeout(struct hf_op *op)
{
    struct hf_store_request *store = &op->txn.send.store;

    op->is_late = false;
    hf_store_request_clear(store);
    store->outcome = HF_OUTCOME_UNKNOWN;
    (void)hf_error_set(&store->error, HF_ERR_UNAVAILABLE,
                       "the store did not answer in time");
    op->kind->answer(op, &op->txn.send);
}

/*
 * Run the timers that are due. If a handler sets a new timer, the new timer
 * runs in a later step, even if it is due at once.
 */
static void take_timer(struct hf_core *core)
{
    uint64_t ops = core->timers.turns;
    uint64_t waiters = core->queues.timers.turns;
    struct hf_timer *timer;

    while ((timer = hf_timers_pop_due(&core->timers, core->now, ops))) {
        struct hf_op *op = (struct hf_op *)timer;

        if (op->txn.send.out)
            cancel_late_request(op);
        else if (op->is_late)
            report_timeout(op);
        else
            op->kind->timer(op);
    }
    while (
        (timer = hf_timers_pop_due(&core->queues.timers, core->now, waiters)))
        hf_wait_wake(core, (struct hf_waiter *)timer);
}

/*
 * Restart the operations that wait for the epoch record, or fail them if the
 * read of that record has failed. Does nothing while the read is in progress. A
 * restarted operation may have to wait again.
 */
static void resume_blocked_ops(struct hf_core *core)
{
    struct hf_op *list = core->blocked;
    bool failed = core->seal.failed;
    struct hf_error why;

    if (core->seal.reading)
        return;
    core->seal.failed = false;
    core->blocked = NULL;
    if (list) {
        list->from = &list;
        why = core->seal.why;
    }
    while (list) {
        struct hf_op *op = list;

        hf_op_unblock(op);
        if (failed)
            hf_op_fail_with(op, &why);
        else
            hf_op_start(op);
    }
    /* Do not cache that the store is sealed. Later requests must read the epoch
     * record again, since an operator may have raised the epoch by then. */
    if (core->seal.sealed)
        hf_seal_forget(core);
}

enum hf_err hf_core_step(struct hf_core *core, const struct hf_input *input,
                         struct hf_output *output)
{
    enum hf_err err = HF_ERR_OK;

    free_ended_ops(core);
    hf_queues_free_unused(&core->queues);
    core->now = input->now;
    core->wall = input->wall;
    core->cancel_count = 0;
    core->send_count = 0;
    core->reply_count = 0;
    switch (input->kind) {
    case HF_INPUT_REQUEST:
        err = take_request(core, input->request);
        break;
    case HF_INPUT_ANSWER:
        take_answer(core, input->answer);
        break;
    case HF_INPUT_GONE:
        take_gone(core, input->request);
        break;
    case HF_INPUT_TIMER:
        take_timer(core);
        break;
    }
    resume_blocked_ops(core);
    *output = (struct hf_output){
        .cancels = core->cancels,
        .cancel_count = core->cancel_count,
        .sends = core->sends,
        .send_count = core->send_count,
        .replies = core->replies,
        .reply_count = core->reply_count,
        .wake_at = hf_time_min(hf_timers_next(&core->timers),
                               hf_timers_next(&core->queues.timers)),
    };
    return err;
}
