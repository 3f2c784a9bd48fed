/* SPDX-License-Identifier: Apache-2.0 */
/*
 * WATCH: report the changes to keys with a prefix. This is a long poll: it
 * answers when there is at least one change, and the client asks again for the
 * next ones. The store reports only puts and deletes. To recognize an event
 * such as a hand-off (a release that passes the key directly to a waiter), this
 * file examines all changes of one revision together. It calls those changes a
 * step.
 *
 * A result is a write of the record of a job that says how a run ended. A
 * share is a shared hold. An abandonment is the record that an
 * arbiter puts before it closes a session whose grant it could not deliver.
 */
#include <stdlib.h>
#include <string.h>

#include "api/page.h"
#include "core/access/access.h"
#include "core/admin/action.h"
#include "core/admin/force.h"
#include "core/memo.h"
#include "core/op.h"

/*
 * The size limit of the events in one answer, which must fit into an arbiter's
 * HTTP response.
 */
enum { PAGE_BYTES_MAX = 1000000 };

/* A change in the store, with its decoded record. */
struct seen {
    const struct hf_change *change;
    bool is_epoch;
    /* The change is a result, and `info` says how the job ended. */
    bool is_result;
    /* It is the result of a job that never started, and the client has asked
     * for such events. */
    bool is_not_started;
    /* It is the result of a job that held the key, and the client has asked for
     * such events. */
    bool is_last_run;
    /* `info` is a hold, a share or a waiter. */
    bool is_record;
    struct hf_hold_info info;
    /* The record marks the session info.who.session as abandoned
     * (op_session.c). */
    bool is_abandonment;
    /* The record is a force-release of the hold `info`, or an operator's
     * action. */
    bool is_force;
    enum hf_event_kind force_kind;
    struct hf_force_summary force;
};

/*
 * These constants limit the time that watchers spend on decoding; see
 * take_turn. The core does not measure that time. It charges NS_PER_CHANGE for
 * each change that a watcher decodes, and makes further watchers wait until the
 * charged time has passed. They need not wait if less than NS_AT_ONCE of it is
 * left.
 *
 * NS_PER_CHANGE is about three times what it really takes to decode and send a
 * change, so the watchers get about a third of the time.
 */
enum { NS_PER_CHANGE = 25000, NS_AT_ONCE = 2000000 };

/* All changes of one revision. */
struct step {
    const struct seen *seen;
    size_t count;
    /* The step contains a result, an abandonment or a force-release. Each event
     * searches its whole step for such records, which takes quadratic time, so
     * the search is skipped if this is false. That matters when an operator
     * raises the epoch: that step deletes all holds and waiters, but has none
     * of these records. */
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
    if (!op->request->exact_key || hf_access_has_valid_key(op))
        watch_on(op, op->request->in.watch.after);
}

static bool is_same_grant(const struct hf_hold_info *a,
                          const struct hf_hold_info *b)
{
    return strcmp(a->key, b->key) == 0 &&
           memcmp(a->who.grant, b->who.grant, sizeof(a->who.grant)) == 0;
}

/*
 * When a waiter gets the key, one step deletes the waiter's row and puts its
 * hold. `of` is a change of one of these two kinds. Return whether the step
 * also has the other change for the same grant.
 */
static bool has_other_half(const struct step *step, const struct seen *of)
{
    for (size_t i = 0; i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_record &&
            other->change->is_delete != of->change->is_delete &&
            (other->info.kind == HF_WAITER) != (of->info.kind == HF_WAITER) &&
            is_same_grant(&other->info, &of->info))
            return true;
    }
    return false;
}

/* Return whether another holder lost the key in the same step. */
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

/*
 * Return whether a force-release in the same step caused this delete. The
 * force-release is then reported instead of the delete.
 */
static bool is_forced(const struct step *step, const struct seen *of)
{
    for (size_t i = 0; step->has_details && i < step->count; i++) {
        const struct seen *other = &step->seen[i];

        if (other->is_force && other->force_kind == HF_EVENT_FORCED &&
            is_same_grant(&other->info, &of->info))
            return true;
    }
    return false;
}

/*
 * Return whether the job with this result has handed its key directly to an
 * exclusive waiter. Such a hand-off overwrites the record of the hold, so the
 * step has no delete that would report the end of the old hold.
 */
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

/*
 * Return whether the hold ended because an arbiter abandoned its session. The
 * abandonment record is on the same lease, so it is deleted in the same step.
 *
 * A run with a period has used that period up all the same, so the history must
 * show it as lost.
 */
static bool is_taken_back(const struct step *step, const struct seen *of)
{
    if (of->info.who.run.period_ms)
        return false;
    for (size_t i = 0; step->has_details && i < step->count; i++) {
        if (step->seen[i].is_abandonment &&
            strcmp(step->seen[i].info.who.session, of->info.who.session) == 0)
            return true;
    }
    return false;
}

/*
 * Set *kind to the event that a put means. Returns false if there is nothing to
 * report.
 */
static bool classify_put(const struct step *step, const struct seen *seen,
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
    }
    return false;
}

/*
 * Set *kind to the event that a delete means. Returns false if there is nothing
 * to report.
 */
static bool classify_delete(const struct step *step, const struct seen *seen,
                            enum hf_event_kind *kind)
{
    bool is_waiter = seen->info.kind == HF_WAITER;

    if (!is_waiter && is_forced(step, seen))
        return false;
    if (is_waiter && has_other_half(step, seen))
        return false;
    if (seen->change->by_lease)
        *kind = is_waiter ? HF_EVENT_WAIT_ENDED : HF_EVENT_ENDED;
    else if (step->advances_epoch)
        *kind = HF_EVENT_OUTDATED;
    else
        *kind = is_waiter ? HF_EVENT_LEFT : HF_EVENT_RELEASED;
    return true;
}

static bool is_result_for(const struct hf_hold_info *ran,
                          const struct hf_event *event)
{
    /* A hand-off carries the result of the previous holder of the key. */
    if (event->kind == HF_EVENT_HANDED_OVER)
        return ran->token && strcmp(ran->key, event->info.key) == 0;
    return is_same_grant(ran, &event->info);
}

static bool is_asked_for(const struct hf_request *request,
                         const struct hf_hold_info *info)
{
    if (request->exact_key)
        return strcmp(info->key, request->key) == 0;
    return strncmp(info->key, request->key, strlen(request->key)) == 0;
}

/*
 * Add the job's result to the event, if the step has one. A step writes at most
 * one result for a key.
 */
static void add_result(const struct step *step, struct hf_event *event)
{
    for (size_t i = 0; step->has_details && i < step->count; i++) {
        const struct hf_hold_info *ran = &step->seen[i].info;

        if (!step->seen[i].is_result || !is_result_for(ran, event))
            continue;
        event->result = ran->result;
        /* etcd records no time for a delete. But the releasing arbiter has
         * written into the result how long the key was held, so compute the
         * time of the release from that duration. */
        if (!event->wall_ms && ran->age_ms && event->kind == HF_EVENT_RELEASED)
            event->wall_ms =
                hf_add_saturated(ran->who.since_wall_ms, ran->age_ms);
    }
}

/*
 * Return an upper bound for the size of the event as JSON, where one byte of
 * free text can become six.
 */
static size_t bytes_of(const struct seen *seen)
{
    return hf_info_bytes(&seen->info) +
           (seen->is_force ? 6 * sizeof(seen->force) : 0);
}

/*
 * The events of a step are reported in this order: the ends of holds and waits,
 * then their beginnings. The store reports the changes
 * of a revision in any order.
 */
enum { ENDED, BEGUN, RANKS };

static int rank_of(const struct seen *seen)
{
    return seen->change->is_delete || seen->is_last_run ? ENDED : BEGUN;
}

/*
 * Set *kind to the event that a change means. Returns false if there is nothing
 * to report.
 */
static bool classify_change(const struct step *step, const struct seen *seen,
                            enum hf_event_kind *kind)
{
    if (seen->is_last_run) {
        *kind = HF_EVENT_RELEASED;
        return is_handed_on(step, seen);
    }
    if (!(seen->is_record || seen->is_force || seen->is_not_started))
        return false;
    return seen->change->is_delete ? classify_delete(step, seen, kind)
                                   : classify_put(step, seen, kind);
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
    /*
     * Add the job's result to the event, unless it would then appear twice.
     * That can happen at a hand-off. If the request has the option
     * `not_started`, which adds all the events that an audit trail needs, the
     * previous holder's result is reported in a RELEASED event of its own. The
     * HANDED_OVER event then omits it.
     */
    if (kind != HF_EVENT_HANDED_OVER || !request->in.watch.not_started)
        add_result(step, event);
}

/*
 * Append the events of one step to the answer, as far as the client's limits
 * allow. *bytes is the size of the answer so far.
 */
static void add_events_of_step(const struct hf_op *op, const struct step *step,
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
                !classify_change(step, seen, &kind))
                continue;
            if (skip) {
                skip--;
                continue;
            }
            *bytes += bytes_of(seen);
            request->out.watch.more =
                (most && request->out.watch.event_count == most) ||
                ((most || op->core->options.in_arbiter) &&
                 *bytes > PAGE_BYTES_MAX);
            if (request->out.watch.more)
                return;
            fill_event(
                request, step, seen, kind,
                &request->out.watch.events[request->out.watch.event_count++]);
        }
    }
}

static enum hf_err decode_force(struct seen *seen)
{
    struct hf_force force;
    enum hf_err err = hf_force_decode(&seen->change->record, &force, NULL);

    if (err)
        return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
    seen->is_force = true;
    seen->info = force.hold;
    seen->force = force.approval;
    if (!force.approval.approved_by[0])
        seen->force_kind = HF_EVENT_FORCE_ASKED;
    else if (force.fenced)
        seen->force_kind = HF_EVENT_FORCED;
    else
        seen->force_kind = HF_EVENT_REVOKED;
    return HF_ERR_OK;
}

/*
 * Decode the record of an operator's action, such as a freeze
 * (core/admin/action.h). An action uses the same members of `seen` as a
 * force-release.
 */
static enum hf_err decode_action(struct seen *seen)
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

static bool decode_abandonment(struct seen *seen)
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

static enum hf_err decode_result(struct hf_core *core, struct seen *seen)
{
    struct hf_job job;
    enum hf_err err;

    if (!hf_job_may_have_new_outcome(&seen->change->record))
        return HF_ERR_OK;
    err =
        hf_job_cache_decode(hf_memo_records(core), &seen->change->record, &job);
    if (!job.has_new_outcome)
        return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
    seen->is_result = true;
    seen->info = job.last;
    /* Remember that this job has finished. An arbiter always has a WATCH
     * running for its audit trail, so it also learns here of jobs that have
     * ended at other arbiters. */
    if (seen->info.token)
        hf_memo_put_finished(core, seen->info.key, seen->info.who.grant);
    return HF_ERR_OK;
}

/* Decode a change into `seen`. Errors: NOMEM. */
static enum hf_err decode_change(struct hf_core *core,
                                 const struct hf_change *change,
                                 struct seen *seen)
{
    enum hf_err err;

    *seen = (struct seen){.change = change};
    if (hf_force_is_event(change))
        return decode_force(seen);
    if (hf_action_is_event(change))
        return decode_action(seen);
    if (hf_bytes_has_prefix(change->record.key, hf_bytes_of(HF_PATH_JOBS)))
        return change->is_delete ? HF_ERR_OK : decode_result(core, seen);
    if (decode_abandonment(seen))
        return HF_ERR_OK;
    seen->is_epoch =
        hf_bytes_is_equal(change->record.key, hf_bytes_of(HF_STORE_EPOCH_KEY));
    /* A record that cannot be parsed is not reported, since Holdfast did not
     * write it. */
    err = hf_holder_cache_info(hf_memo_records(core), &change->record,
                               &seen->info, NULL);
    seen->is_record = !err;
    return err == HF_ERR_NOMEM ? err : HF_ERR_OK;
}

static bool may_see(const struct hf_op *op, const struct seen *seen)
{
    if (seen->force_kind == HF_EVENT_POLICY)
        return hf_access_shows_rules(op);
    return hf_access_shows(op, seen->info.key);
}

/*
 * Turn the store's changes into the events of the answer. Returns false if out
 * of memory.
 */
static bool make_events(struct hf_op *op, const struct hf_store_request *store)
{
    struct hf_request *request = op->request;
    struct seen *seen = malloc(store->change_count * sizeof(*seen));
    struct step step = {.seen = seen};
    size_t bytes = 0;
    bool is_ok;

    request->out.watch.events =
        malloc(store->change_count * sizeof(*request->out.watch.events));
    is_ok = seen && request->out.watch.events;
    for (size_t i = 0;
         is_ok && !request->out.watch.more && i < store->change_count; i++) {
        struct seen *one = &seen[step.count++];

        is_ok = !decode_change(op->core, &store->changes[i], one);
        if (!may_see(op, one))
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
        add_events_of_step(op, &step, &bytes);
        step = (struct step){.seen = seen};
    }
    free(seen);
    return is_ok;
}

static void finish_at(struct hf_op *op, uint64_t revision)
{
    op->request->out.watch.revision = revision;
    hf_op_finish(op, HF_ANSWER_DONE);
}

/*
 * Answer with the events in the store's changes. If there are none for this
 * client, continue to watch.
 */
static void handle_changes(struct hf_op *op)
{
    const struct hf_store_request *store = &op->txn.send.store;
    uint64_t revision = store->revision;

    if (store->change_count && !make_events(op, store)) {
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
        finish_at(op, revision);
        return;
    }
    free(op->request->out.watch.events);
    op->request->out.watch.events = NULL;
    watch_on(op, revision);
}

/*
 * *busy_until is the time until which earlier decoding has been charged; see
 * NS_PER_CHANGE. Move it ahead by the charge for this watcher's changes.
 * Returns true if the watcher may decode now, that is, if the old value was
 * less than NS_AT_ONCE in the future.
 */
static bool reserve_time(const struct hf_op *op, struct hf_time *busy_until)
{
    struct hf_time now = op->core->now;
    bool is_free = busy_until->ns < now.ns + NS_AT_ONCE;

    if (busy_until->ns < now.ns)
        *busy_until = now;
    busy_until->ns += (int64_t)op->txn.send.store.change_count * NS_PER_CHANGE;
    return is_free;
}

/*
 * Decode the changes now, or schedule that for later. Every watcher decodes
 * every change. So in an arbiter the watchers take turns, and together get only
 * a fraction of the time, however many there are.
 */
static void take_turn(struct hf_op *op)
{
    struct hf_time at = op->core->watch_at;

    if (!op->core->options.in_arbiter || op->request->in.watch.is_for_trail ||
        reserve_time(op, &op->core->watch_at))
        handle_changes(op);
    else
        hf_op_wake_at(op, at);
}

/*
 * Decode the changes of a watcher whose turn has come, or postpone that once
 * more.
 *
 * take_turn gives the watchers wake-up times that are spread out. But if a busy
 * machine delays the arbiter, many of those times pass together, and the
 * watchers would all decode in one burst. So each watcher is charged a second
 * time when it really decodes, on `decoding_until`. If that time is already too
 * far in the future, the watcher sleeps until then.
 */
static void turn_has_come(struct hf_op *op)
{
    struct hf_time until = op->core->decoding_until;

    if (reserve_time(op, &until)) {
        op->core->decoding_until = until;
        handle_changes(op);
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
        finish_at(op, store->revision);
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
