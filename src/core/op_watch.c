/* SPDX-License-Identifier: Apache-2.0 */
/*
 * WATCH: report the changes to keys with a prefix. This is a long poll: it
 * answers when there is at least one change, and the client asks again for the
 * next ones. The store reports only puts and deletes. To find out what they
 * mean, look at all changes of one revision together.
 */
#include <stdlib.h>
#include <string.h>

#include "api/page.h"
#include "core/force.h"
#include "core/last_run.h"
#include "core/op.h"

/* A page must fit into an answer of an arbiter. */
enum { PAGE_BYTES_MAX = 1000000 };

/* A change in the store, with its decoded record. */
struct seen {
    const struct hf_change *change;
    bool is_epoch;
    bool is_result;      /* `info` says how a job ended */
    bool is_not_started; /* a result without a hold, and the client wants those
                          */
    bool is_last_run;    /* the result of a hold, and the client wants those */
    bool is_record;      /* `info` is a hold, share, waiter or minimum hold */
    struct hf_hold_info info;
    bool is_abandonment; /* of the session info.who.session (op_session.c) */
    bool is_force;       /* `info` is the hold that a force-release is about */
    enum hf_event_kind force_kind;
    struct hf_force_words force;
};

/* About three times what it takes to decode a change and to send it. */
enum { NS_PER_CHANGE = 25000, NS_AT_ONCE = 2000000 };

/* All changes of one revision. */
struct step {
    const struct seen *seen;
    size_t count;
    /* It has a result, an abandonment or a force-release. An advance of the
     * epoch has none of them, and too many changes to search for them. */
    bool has_details;
    bool advances_epoch;
};

static void watch_on(struct hf_op *op, uint64_t after)
{
    struct hf_store_request *store = &op->txn.send.store;

    hf_store_request_clear(store);
    store->kind = HF_STORE_WATCH;
    store->prefix = hf_bytes_of(HF_PATH_ROOT);
    store->after = after;
    store->until = op->request->in.watch.until;
    hf_send(op->core, op, &op->txn.send);
}

static void watch_start(struct hf_op *op)
{
    if (!op->request->whole || hf_policy_has_valid_key(op))
        watch_on(op, op->request->in.watch.after);
}

static bool is_same_grant(const struct hf_hold_info *a,
                          const struct hf_hold_info *b)
{
    return strcmp(a->key, b->key) == 0 &&
           memcmp(a->who.grant, b->who.grant, sizeof(a->who.grant)) == 0;
}

/* Is this half of a move from the queue to a hold? That is: for a new hold, was
 * its row in the queue deleted in the same step; for a row, did it get the key?
 */
static bool has_other_half(const struct step *step, const struct seen *of)
{
    for (size_t i = 0; i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_record &&
            other->change->is_delete != of->change->is_delete &&
            (other->info.kind == HF_WAITER) != (of->info.kind == HF_WAITER) &&
            other->info.kind != HF_MIN_HOLD &&
            is_same_grant(&other->info, &of->info))
            return true;
    }
    return false;
}

/* Did a holder lose the key in the same step? */
static bool has_previous_holder(const struct step *step, const struct seen *of)
{
    if (of->info.kind == HF_HOLD &&
        of->change->record.created < of->change->record.changed)
        return true;
    for (size_t i = 0; i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_record && other->change->is_delete &&
            hf_is_hold(&other->info) &&
            strcmp(other->info.key, of->info.key) == 0)
            return true;
    }
    return false;
}

/* Then the record of the force-release is reported instead of the delete. */
static bool is_forced(const struct step *step, const struct seen *of)
{
    enum hf_event_kind kind =
        hf_is_hold(&of->info) ? HF_EVENT_FORCED : HF_EVENT_FREED;

    for (size_t i = 0; step->has_details && i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_force && other->force_kind == kind &&
            is_same_grant(&other->info, &of->info))
            return true;
    }
    return false;
}

/* Each run of a cron line has a duplicate window, which is not worth events. */
static bool is_window(const struct seen *seen)
{
    return seen->info.kind == HF_MIN_HOLD && seen->info.who.min_hold.is_window;
}

/* Is this the result of a holder whose record a waiter's has replaced? No
 * delete reports the end of that hold. */
static bool is_handed_on(const struct step *step, const struct seen *of)
{
    for (size_t i = 0; i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_record && other->info.kind == HF_HOLD &&
            !other->change->is_delete &&
            other->change->record.created < other->change->record.changed &&
            strcmp(other->info.key, of->info.key) == 0)
            return true;
    }
    return false;
}

/* The record of an abandonment goes with the lease, as the hold does. */
static bool is_taken_back(const struct step *step, const struct seen *of)
{
    for (size_t i = 0; step->has_details && i < step->count; i++) {
        if (step->seen[i].is_abandonment &&
            strcmp(step->seen[i].info.who.session, of->info.who.session) == 0)
            return true;
    }
    return false;
}

/* Find the meaning of a put. False if there is nothing to report. */
static bool judge_put(const struct step *step, const struct seen *seen,
                      enum hf_event_kind *kind)
{
    if (seen->is_force) {
        *kind = seen->force_kind;
        return true;
    }
    if (seen->is_result) {
        *kind = HF_EVENT_NOT_STARTED;
        return true;
    }
    switch (seen->info.kind) {
    case HF_HOLD:
    case HF_SHARE:
        *kind = has_other_half(step, seen) && has_previous_holder(step, seen)
                    ? HF_EVENT_HANDED_OVER
                    : HF_EVENT_GRANTED;
        return true;
    case HF_WAITER:
        *kind = HF_EVENT_QUEUED;
        return seen->change->record.created == seen->change->revision;
    case HF_MIN_HOLD:
        *kind = HF_EVENT_KEPT;
        return !is_window(seen);
    }
    return false;
}

static bool judge_delete(const struct step *step, const struct seen *seen,
                         enum hf_event_kind *kind)
{
    bool is_waiter = seen->info.kind == HF_WAITER;

    if (is_window(seen) || (!is_waiter && is_forced(step, seen)))
        return false;
    if (is_waiter && has_other_half(step, seen))
        return false;
    if (seen->info.kind == HF_MIN_HOLD)
        *kind = HF_EVENT_FREED;
    else if (seen->change->by_lease)
        *kind = is_waiter ? HF_EVENT_WAIT_ENDED : HF_EVENT_ENDED;
    else if (step->advances_epoch)
        *kind = HF_EVENT_OUTDATED;
    else
        *kind = is_waiter ? HF_EVENT_LEFT : HF_EVENT_RELEASED;
    return true;
}

static bool is_asked_for(const struct hf_request *request,
                         const struct hf_hold_info *info)
{
    if (request->whole)
        return strcmp(info->key, request->key) == 0;
    return strncmp(info->key, request->key, strlen(request->key)) == 0;
}

/* A step writes at most one result for a key. */
static void add_result(const struct step *step, struct hf_event *event)
{
    for (size_t i = 0; step->has_details && i < step->count; i++) {
        const struct hf_hold_info *ran = &step->seen[i].info;

        if (!step->seen[i].is_result ||
            !(event->kind == HF_EVENT_HANDED_OVER
                  ? ran->token && strcmp(ran->key, event->info.key) == 0
                  : is_same_grant(ran, &event->info)))
            continue;
        event->result = ran->result;
        /* etcd has no time for a release, but its arbiter has noted one. */
        if (!event->wall_ms && ran->age_ms && event->kind == HF_EVENT_RELEASED)
            event->wall_ms = hf_sum_ns(ran->who.since_wall_ms, ran->age_ms);
    }
}

/* No event is longer as JSON, where a byte of free text can take six. */
static size_t bytes_of(const struct seen *seen)
{
    return hf_info_bytes(&seen->info) +
           (seen->is_force ? 6 * sizeof(seen->force) : 0);
}

/* The order of the events of a step. That of its changes is the store's own. */
enum { ENDED, BEGUN, KEPT, RANKS };

static int rank_of(const struct seen *seen)
{
    if (seen->change->is_delete || seen->is_last_run)
        return ENDED;
    return seen->is_record && seen->info.kind == HF_MIN_HOLD ? KEPT : BEGUN;
}

/* False: this change is not reported. */
static bool judge_change(const struct step *step, const struct seen *seen,
                         enum hf_event_kind *kind)
{
    if (seen->is_last_run) {
        *kind = HF_EVENT_RELEASED;
        return is_handed_on(step, seen);
    }
    if (!(seen->is_record || seen->is_force || seen->is_not_started))
        return false;
    return seen->change->is_delete ? judge_delete(step, seen, kind)
                                   : judge_put(step, seen, kind);
}

static void fill_event(const struct hf_request *request,
                       const struct step *step, const struct seen *seen,
                       enum hf_event_kind kind, struct hf_event *event)
{
    *event = (struct hf_event){.kind = kind,
                               .revision = seen->change->revision,
                               .wall_ms = seen->change->wall_ms,
                               .info = seen->info,
                               .force = seen->force,
                               .is_handed_on = seen->is_last_run,
                               .is_taken_back = kind == HF_EVENT_ENDED &&
                                                is_taken_back(step, seen)};
    if (seen->is_last_run)
        event->info.who.epoch = hf_token_epoch(seen->info.token);
    /* A history has got that result with the event before. */
    if (kind != HF_EVENT_HANDED_OVER || !request->in.watch.not_started)
        add_result(step, event);
}

static void judge_step(const struct hf_op *op, const struct step *step,
                       size_t *bytes)
{
    struct hf_request *request = op->request;
    uint32_t most = request->in.watch.most;
    uint32_t skip = step->seen->change->revision == request->in.watch.after + 1
                        ? request->in.watch.skip
                        : 0;

    for (int rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; i < step->count; i++) {
            const struct seen *seen = &step->seen[i];
            enum hf_event_kind kind;

            if (rank_of(seen) != rank || !is_asked_for(request, &seen->info) ||
                !judge_change(step, seen, &kind))
                continue;
            if (skip) {
                skip--;
                continue;
            }
            *bytes += bytes_of(seen);
            request->out.watch.more =
                (most && request->out.watch.event_count == most) ||
                ((most || op->core->options.is_shared) &&
                 *bytes > PAGE_BYTES_MAX);
            if (request->out.watch.more)
                return;
            fill_event(
                request, step, seen, kind,
                &request->out.watch.events[request->out.watch.event_count++]);
        }
    }
}

static enum hf_err see_force(struct seen *seen)
{
    struct hf_force force;
    enum hf_err err = hf_force_decode(&seen->change->record, &force, NULL);

    if (err)
        return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
    seen->is_force = true;
    seen->info = force.hold;
    seen->force = force.words;
    seen->force_kind = !force.words.approved_by[0]      ? HF_EVENT_FORCE_ASKED
                       : force.hold.kind == HF_MIN_HOLD ? HF_EVENT_FREED
                       : force.fenced                   ? HF_EVENT_FORCED
                                                        : HF_EVENT_REVOKED;
    return HF_ERR_OK;
}

/* It is reported in the same way as a force-release. */
static enum hf_err see_action(struct seen *seen)
{
    struct hf_event event;
    enum hf_err err = hf_action_decode(&seen->change->record, &event);

    if (err)
        return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
    seen->is_force = true;
    seen->info = event.info;
    seen->force = event.force;
    seen->force_kind = event.kind;
    return HF_ERR_OK;
}

static bool see_abandonment(struct seen *seen)
{
    const struct hf_bytes prefix = hf_bytes_of(HF_PATH_ROOT "abandoned/");
    struct hf_bytes path = seen->change->record.key;

    seen->is_abandonment = hf_bytes_has_prefix(path, prefix) &&
                           path.size - prefix.size < HF_SESSION_ID_SIZE;
    if (seen->is_abandonment)
        memcpy(seen->info.who.session, path.data + prefix.size,
               path.size - prefix.size);
    return seen->is_abandonment;
}

/* Errors: NOMEM. */
static enum hf_err see(struct hf_core *core, const struct hf_change *change,
                       struct seen *seen)
{
    enum hf_err err;

    *seen = (struct seen){.change = change};
    if (hf_force_is_news(change))
        return see_force(seen);
    if (hf_action_is_news(change))
        return see_action(seen);
    if (see_abandonment(seen))
        return HF_ERR_OK;
    seen->is_epoch = hf_bytes_is_equal(change->record.key,
                                       hf_bytes_of(HF_PATH_ROOT "epoch"));
    /* Leave out records that cannot be parsed: somebody else put them there. */
    err = hf_holder_cache_info(hf_memo_holders(core), &change->record,
                               &seen->info, NULL);
    seen->is_record = !err;
    if (err == HF_ERR_DAMAGED && !change->is_delete) {
        err = hf_last_run_info(hf_memo_holders(core), &change->record,
                               &seen->info);
        seen->is_result = !err;
        /* The trail of an arbiter watches all the time, so this is how the
         * arbiter learns of the jobs that have ended at the others. */
        if (seen->is_result && seen->info.token)
            hf_memo_put_finished(core, seen->info.key, seen->info.who.grant);
    }
    return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
}

/* Fill request->events. False if out of memory. */
static bool judge(struct hf_op *op, const struct hf_store_request *store)
{
    struct hf_request *request = op->request;
    struct seen *seen = malloc(store->change_count * sizeof(*seen));
    struct step step = {.seen = seen};
    size_t bytes = 0;
    bool is_whole;

    request->out.watch.events =
        malloc(store->change_count * sizeof(*request->out.watch.events));
    is_whole = seen && request->out.watch.events;
    for (size_t i = 0;
         is_whole && !request->out.watch.more && i < store->change_count; i++) {
        struct seen *one = &seen[step.count++];

        is_whole = !see(op->core, &store->changes[i], one);
        if (one->force_kind == HF_EVENT_POLICY
                ? !hf_policy_shows_rules(op)
                : !hf_policy_shows(op, one->info.key))
            one->is_record = one->is_force = false;
        else if (!request->in.watch.not_started)
            one->is_force &= one->force_kind < HF_EVENT_FROZEN;
        else if (one->info.token)
            one->is_last_run = one->is_result;
        else
            one->is_not_started = one->is_result;
        step.has_details |=
            one->is_result || one->is_force || one->is_abandonment;
        step.advances_epoch |= one->is_epoch;
        if (i + 1 < store->change_count &&
            store->changes[i + 1].revision == store->changes[i].revision)
            continue;
        judge_step(op, &step, &bytes);
        step = (struct step){.seen = seen};
    }
    free(seen);
    return is_whole;
}

static void tell(struct hf_op *op, uint64_t revision)
{
    op->request->out.watch.revision = revision;
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void changed(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;
    uint64_t revision = store->revision;

    if (store->change_count && !judge(op, store)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the changes");
        return;
    }
    if (op->request->out.watch.more)
        revision = op->request->out.watch
                       .events[op->request->out.watch.event_count - 1]
                       .revision -
                   1;
    if (op->request->out.watch.event_count > 0 ||
        (op->request->in.watch.until &&
         revision >= op->request->in.watch.until)) {
        tell(op, revision);
        return;
    }
    free(op->request->out.watch.events);
    op->request->out.watch.events = NULL;
    watch_on(op, revision);
}

/* Does `*busy_until` leave time for these changes now? They are added to it. */
static bool book(const struct hf_op *op, struct hf_time *busy_until)
{
    struct hf_time now = op->core->now;
    bool is_free = busy_until->ns < now.ns + NS_AT_ONCE;

    if (busy_until->ns < now.ns)
        *busy_until = now;
    busy_until->ns += (int64_t)op->txn.send.store.change_count * NS_PER_CHANGE;
    return is_free;
}

/* Each watcher decodes each change. In a shared service they take turns, and
 * all together get a part of the time, however many there are. */
static void take_turn(struct hf_op *op)
{
    struct hf_time at = op->core->watch_at;

    if (!op->core->options.is_shared || op->request->in.watch.is_for_trail ||
        book(op, &op->core->watch_at))
        changed(op);
    else
        hf_op_wake_at(op, at);
}

/* On a busy machine many turns are due at once. They must not be made up for.
 */
static void turn_has_come(struct hf_op *op)
{
    struct hf_time until = op->core->decoding_until;

    if (book(op, &until)) {
        op->core->decoding_until = until;
        changed(op);
    } else {
        hf_op_wake_at(op, op->core->decoding_until);
    }
}

static void watch_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        take_turn(op);
        return;
    case HF_OUTCOME_REFUSED:
        op->request->out.watch.missed = true;
        op->request->out.watch.compacted = store->compacted;
        tell(op, store->revision);
        return;
    case HF_OUTCOME_UNKNOWN:
    case HF_OUTCOME_FAILED:
        break;
    }
    hf_op_fail_with(op, &store->error);
}

const struct hf_op_kind hf_op_watch = {
    .name = "WATCH",
    .start = watch_start,
    .answer = watch_answer,
    .timer = turn_has_come,
    .gone = hf_op_end,
};
