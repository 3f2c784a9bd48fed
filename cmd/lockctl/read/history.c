/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and describes the past and present runs of keys; see read/history.h.
 */
#include "cmd/lockctl/read/history.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "audit/source.h"
#include "audit/spans.h"
#include "base/array.h"
#include "cli/phrase.h"
#include "cli/user.h"
#include "client/call.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/map.h"
#include "cmd/lockctl/read/other_users.h"

/*
 * Sets the run's result. The time of the run's end may be unknown, because etcd
 * does not record when a change was made. If so, and the result is known, we
 * compute that time from the run's start and duration.
 */
static void set_result(struct history_run *run, struct hf_result result)
{
    if (!hf_result_is_valid(&result))
        result = (struct hf_result){.ending = HF_ENDING_UNKNOWN};
    run->info.result = result;
    if (result.ending && !run->ended_ms)
        run->ended_ms =
            hf_add_saturated(run->info.who.since_wall_ms, result.ran_ms);
}

static bool is_asked_for(const struct history *history, const char *key)
{
    return hf_key_matches(key, history->key, history->is_exact_key) &&
           (!history->is_exact_key || history->with_slots ||
            !hf_key_slot_of(key, history->key));
}

int history_compare_jobs(const struct history_run *a,
                         const struct history_run *b)
{
    int order = strcmp(a->info.key, b->info.key);

    return order ? order : (a->owner > b->owner) - (a->owner < b->owner);
}

/*
 * Returns the token by which a run is ordered; unlike times, tokens do not
 * depend on clocks. A run whose command could not start has no token, so we
 * compute the token that a grant at the revision of its record would have had.
 */
static uint64_t token_of(const struct history_run *run)
{
    uint64_t token = run->info.token;

    if (run->end == HF_EVENT_NOT_STARTED)
        (void)hf_token_make(run->info.who.epoch, run->info.created, &token);
    return token;
}

static int by_token(const struct history_run *a, const struct history_run *b)
{
    return (token_of(a) > token_of(b)) - (token_of(a) < token_of(b));
}

static int by_job_and_token(const void *a, const void *b)
{
    int order = history_compare_jobs(a, b);

    return order ? order : by_token(a, b);
}

void history_sort_by_job(struct history_runs *runs)
{
    if (runs->count)
        qsort(runs->list, runs->count, sizeof(*runs->list), by_job_and_token);
}

static int by_start(const void *left, const void *right)
{
    const struct history_run *a = left, *b = right;

    if (a->order_ms != b->order_ms)
        return a->order_ms < b->order_ms ? -1 : 1;
    if (by_token(a, b))
        return by_token(a, b);
    return memcmp(a->info.who.grant, b->info.who.grant,
                  sizeof(a->info.who.grant));
}

static enum hf_event_kind end_of(const struct hf_audit_span *span)
{
    if (span->kind == HF_SPAN_NOT_STARTED)
        return HF_EVENT_NOT_STARTED;
    if (span->end == HF_WHY_EPOCH)
        return HF_EVENT_OUTDATED;
    if (span->end == HF_WHY_FORCED)
        return HF_EVENT_FORCED;
    if (span->force.approved_by[0])
        return HF_EVENT_REVOKED;
    if (span->end == HF_WHY_EXPIRED)
        return span->token ? HF_EVENT_ENDED : HF_EVENT_WAIT_ENDED;
    return span->token ? HF_EVENT_RELEASED : HF_EVENT_LEFT;
}

static void add_span(struct history *history, const struct hf_audit_span *span,
                     bool is_current)
{
    struct history_run run = {.info = {.kind = HF_WAITER,
                                       .who = span->who,
                                       .token = span->token,
                                       .created = span->revision},
                              .force = span->force,
                              .queued_ms = span->queued_ms};

    history->has_gaps |= span->end == HF_WHY_DAMAGED;
    if (span->kind == HF_SPAN_GAP ||
        (span->kind == HF_SPAN_HOLD && !span->token) ||
        span->end == HF_WHY_GRANTED || span->end == HF_WHY_TAKEN_BACK ||
        !is_asked_for(history, span->key))
        return;
    if (span->kind != HF_SPAN_WAIT)
        run.info.kind = span->who.mode == HF_SHARED ? HF_SHARE : HF_HOLD;
    memcpy(run.info.key, span->key, sizeof(run.info.key));
    run.info.who.epoch =
        span->token ? hf_token_epoch(span->token) : span->epoch;
    run.is_end_unknown =
        span->until_ms == INT64_MAX ? !is_current : span->end == HF_WHY_UNKNOWN;
    run.has_ended = run.is_end_unknown || span->until_ms != INT64_MAX;
    /*
     * If the run has not ended, assume that its lease is valid. add_current
     * later sets the real state of the lease, unless the run began after
     * history_read listed the current holds.
     */
    run.info.lease_known = !run.has_ended;
    if (run.has_ended)
        run.end = end_of(span);
    if (run.has_ended && !run.is_end_unknown) {
        run.ended_ms = span->until_ms;
        run.latest_ms = span->latest_ms;
    }
    set_result(&run, span->result);
    history_add(history, &run);
}

/*
 * Reads the past runs from a local store's list of changes, or from the
 * arbiter's trail. If the earlier request for the current holds failed, `away`
 * is its error; otherwise `away` is NULL.
 */
static enum hf_err read_cluster(struct lockctl *ctl, struct history *history,
                                const char *cluster,
                                const struct hf_error *away,
                                struct hf_error *error)
{
    struct hf_spans spans = {.window.last_ms = INT64_MAX,
                             .wants_not_started = true};
    struct hf_source source = {.spans = &spans,
                               .sys = &ctl->sys,
                               .transport = ctl->transport,
                               .now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000,
                               .cluster = cluster,
                               .jobs = history->sums,
                               .job_count = history->sum_count,
                               .job_room = history->sum_count,
                               .is_exact_key = history->is_exact_key,
                               .from_ms = history->from_ms,
                               .last = history->wants_sums,
                               .skip_runs = history->skip_runs};
    enum hf_err err;

    memcpy(source.key, history->key, strlen(history->key) + 1);
    if (away)
        source.away = *away;
    err = hf_source_read(&source, error);
    if (!err && source.away.code)
        lockctl_note("nothing is known after %s: %s",
                     source.watermark_ms ? time_print(source.watermark_ms).text
                                         : "the last change in the trail",
                     source.away.text);
    for (size_t i = 0; !err && i < spans.found.count; i++)
        add_span(history, &spans.found.list[i], source.is_current);
    history->sums = source.jobs;
    history->sum_count = source.job_count;
    history->first_ms = source.is_unused ? 0 : source.began_ms;
    history->from_ms = source.from_ms;
    history->has_gaps |=
        err != HF_ERR_USAGE && (source.may_lack_runs || !source.is_current);
    hf_spans_clear(&spans);
    return err;
}

/* Like read_cluster, for each cluster that is up if the keys are in several. */
static enum hf_err read_past(struct lockctl *ctl, struct history *history,
                             const struct hf_error *away,
                             struct hf_error *error)
{
    enum hf_err err =
        read_cluster(ctl, history, ctl->options.cluster, away, error);
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_map_info info;
    struct hf_error ignored;
    int64_t first_ms = 0;

    if (err != HF_ERR_USAGE || ctl->options.cluster ||
        lockctl_map(ctl, "", &info, &ignored) || !info.config.clusters[0])
        return err;
    for (const char *names = info.config.clusters;
         hf_map_next(&names, name, sizeof(name));) {
        if (hf_map_list_contains(ctl->missing, name))
            continue;
        if (read_cluster(ctl, history, name, away, error))
            return hf_error_wrap(error, "cluster %s", name);
        if (history->first_ms && (!first_ms || history->first_ms < first_ms))
            first_ms = history->first_ms;
    }
    history->first_ms = first_ms;
    return HF_ERR_OK;
}

enum hf_err history_read_past(struct lockctl *ctl, struct history *history,
                              struct hf_error *error)
{
    return read_past(ctl, history, NULL, error);
}

void history_note_gaps(const struct history *history)
{
    if (history->has_gaps)
        lockctl_note("runs may be missing: the arbiter's trail does not cover "
                     "all of this time, or its clock has stepped; "
                     "lockaudit who --since shows the gaps");
}

/*
 * Merges a current hold or waiter, or the record of a key's last run, into the
 * history. The list of past changes is not enough, for two reasons: the run may
 * have begun before the oldest change in that list, and only the current record
 * shows whether a holder is alive.
 */
static void add_current(struct history *history,
                        const struct hf_hold_info *info)
{
    struct history_run run = {.info = *info};

    if (!is_asked_for(history, info->key))
        return;
    if (info->result.ending) {
        run.has_ended = true;
        run.end = info->token ? HF_EVENT_RELEASED : HF_EVENT_NOT_STARTED;
        run.queued_ms = HISTORY_FORGOTTEN;
        set_result(&run, info->result);
    }
    for (size_t i = 0; i < history->runs.count; i++) {
        struct history_run *known = &history->runs.list[i];

        if (known->info.kind != info->kind ||
            known->info.token != info->token ||
            memcmp(known->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) != 0)
            continue;
        run.queued_ms = known->queued_ms;
        run.force = known->force;
        if (run.has_ended && run.force.approved_by[0])
            run.end = HF_EVENT_FORCED;
        if (!known->has_ended || known->is_end_unknown)
            *known = run;
        return;
    }
    history_add(history, &run);
}

/* Whether the run has lost its lock, and we know of no force-release that
 * explains it. */
static bool is_loss_unexplained(const struct history_run *run)
{
    return run->info.result.ending == HF_ENDING_LOST &&
           !run->force.approved_by[0];
}

/*
 * Marks the runs that lost their lock because operators forced its release. A
 * run's own record says only that the lock was lost. The arbiter's trail of
 * past runs normally shows the force-release, but the trail may have been lost
 * or have a gap. So we also read the approved force-releases from the store.
 */
static enum hf_err add_revocations(struct lockctl *ctl, struct history *history,
                                   struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FORCE_LIST,
                              .in.force.all = true};
    bool is_needed = false;
    enum hf_err err;

    for (size_t i = 0; i < history->runs.count; i++)
        is_needed |= is_loss_unexplained(&history->runs.list[i]);
    if (!is_needed || !hf_supports(ctl->transport, HF_FEATURE_PERSONS))
        return HF_ERR_OK;
    memcpy(list.key, history->key, strlen(history->key) + 1);
    err = lockctl_call(ctl, &list, error);
    for (size_t i = 0; !err && i < history->runs.count; i++) {
        struct history_run *run = &history->runs.list[i];

        for (size_t j = 0;
             is_loss_unexplained(run) && j < list.out.forces.count; j++) {
            const struct hf_force *force = &list.out.forces.items[j];

            if (!force->approval.approved_by[0] ||
                force->hold.token != run->info.token ||
                strcmp(force->hold.key, run->info.key) != 0 ||
                memcmp(force->hold.who.grant, run->info.who.grant,
                       sizeof(run->info.who.grant)) != 0)
                continue;
            run->force = force->approval;
            run->end = HF_EVENT_FORCED;
        }
    }
    hf_request_clear(&list);
    return err;
}

/*
 * Sorts the runs by their start time. The holds of one key stay in the order of
 * their tokens, even if a wrong clock has made their start times disagree with
 * that order.
 */
static enum hf_err sort_runs(struct history *history, struct hf_error *error)
{
    struct history_run *runs = history->runs.list;
    size_t count = history->runs.count;

    if (history->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    if (!count)
        return HF_ERR_OK;
    history_sort_by_job(&history->runs);
    for (size_t i = 0; i < count; i++) {
        const struct history_run *before = i ? &runs[i - 1] : NULL;

        runs[i].order_ms = runs[i].info.who.since_wall_ms;
        if (before && token_of(before) && by_token(before, &runs[i]) < 0 &&
            history_compare_jobs(before, &runs[i]) == 0)
            runs[i].order_ms = MAX(runs[i].order_ms, before->order_ms);
    }
    qsort(runs, count, sizeof(*runs), by_start);
    return HF_ERR_OK;
}

enum hf_err history_read(struct lockctl *ctl, struct history *history,
                         struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX,
                              .in.list.all = true};
    enum hf_err err;

    memcpy(list.key, history->key, strlen(history->key) + 1);
    err = lockctl_call(ctl, &list, error);
    /*
     * If the store is down, an arbiter can still answer from its trail alone.
     * That is not enough for `lockctl show` (wants_sums), which is about the
     * present.
     */
    if (err && history->wants_sums)
        return err;
    if (err)
        return read_past(ctl, history, error, error);
    err = read_past(ctl, history, NULL, error);
    for (size_t i = 0; i < list.out.records.info_count; i++)
        add_current(history, &list.out.records.infos[i]);
    hf_request_clear(&list);
    list.in.list.ended = true;
    if (!err)
        err = hf_call(&ctl->sys, ctl->transport, &list, error);
    for (size_t i = 0; i < list.out.records.info_count; i++)
        add_current(history, &list.out.records.infos[i]);
    hf_request_clear(&list);
    if (!err)
        err = add_revocations(ctl, history, error);
    return err ? err : sort_runs(history, error);
}

enum hf_err history_read_all(struct lockctl *ctl, struct history *history,
                             struct hf_error *error)
{
    enum hf_err err = history_read(ctl, history, error);

    if (err)
        return err;
    others_read(ctl, history_read, history);
    return sort_runs(history, error);
}

void history_clear(struct history *history)
{
    free(history->runs.list);
    free(history->jobs.list);
    free(history->sums);
    memset(history, 0, sizeof(*history));
}

bool history_may_have_ended_since(const struct history_run *run, int64_t ms)
{
    return MAX(run->ended_ms, run->latest_ms) >= ms;
}

bool history_has_failed(const struct history_run *run)
{
    const struct hf_result *result = &run->info.result;

    if (!hf_is_hold(&run->info) || run->is_end_unknown)
        return false;
    if (!run->has_ended)
        return !hold_is_valid(hold_state_of(&run->info));
    return run->end != HF_EVENT_RELEASED || result->status ||
           result->ending > HF_ENDING_EXIT;
}

/* Returns how the run ended, or its present state. With `is_json` the result is
 * one of the stable names for programs. */
static const char *history_state(const struct history_run *run, bool is_json)
{
    enum hold_state state = hold_state_of(&run->info);

    if (run->is_end_unknown)
        return "unknown";
    if (run->has_ended)
        return is_json ? hf_event_names[run->end] : hold_event_text(run->end);
    if (run->info.kind == HF_WAITER && hold_is_valid(state))
        return "waiting";
    if (!is_json && state != HOLD_LEFT)
        return hold_is_valid(state) ? "running" : HF_CAUSE_LOST;
    return hold_state_name(state);
}

struct phrase history_outcome(const struct history_run *run)
{
    struct hf_cause cause = hf_result_cause(&run->info.result);

    /* The record of a job does not know of a force-release. So begin with the
     * words that `lockctl jobs` has for this run. */
    if (run->force.approved_by[0] && run->has_ended)
        return phrase_of("%s (%s)", cause.text[0] ? cause.text : HF_CAUSE_LOST,
                         history_state(run, false));
    return phrase_of("%s",
                     cause.text[0] ? cause.text : history_state(run, false));
}

static struct phrase duration_print(int64_t ms)
{
    if (ms >= 100 && ms < 10000)
        return phrase_of("%d.%ds", (int)(ms / 1000), (int)(ms / 100 % 10));
    return age_print(ms);
}

/*
 * Formats the duration of a run that has no recorded result. The duration of a
 * run that died is left empty, because we know only when its death was noticed.
 */
static struct phrase duration_of(const struct history_run *run)
{
    int64_t since_ms = run->info.who.since_wall_ms;

    if (!run->has_ended && hold_is_valid(hold_state_of(&run->info)))
        return duration_print(run->info.age_ms);
    if (since_ms > 0 && run->ended_ms >= since_ms &&
        run->end != HF_EVENT_ENDED && run->end != HF_EVENT_WAIT_ENDED)
        return duration_print(run->ended_ms - since_ms);
    return (struct phrase){""};
}

struct phrase history_run_time(const struct history_run *run)
{
    if (run->info.result.ending)
        return duration_print(run->info.result.ran_ms);
    return hf_is_hold(&run->info) ? duration_of(run) : (struct phrase){""};
}

struct phrase history_waited(const struct history_run *run)
{
    if (run->info.result.ending)
        return duration_print(run->info.result.waited_ms);
    if (hf_is_hold(&run->info))
        return (struct phrase){""};
    return duration_of(run);
}

void history_time_json(struct hf_json *json, const char *name, int64_t wall_ms)
{
    if (wall_ms)
        hf_json_text(json, name, hf_utc_print_ms(wall_ms, 0).text);
    else
        hf_json_null(json, name);
}

void history_json(struct hf_json *json, const char *name,
                  const struct history_run *run)
{
    hf_json_object(json, name);
    hf_json_text(json, "key", run->info.key);
    hf_json_text(json, "state", history_state(run, true));
    history_time_json(json, "ended", run->ended_ms);
    hold_record_json(json, &run->info);
    hf_json_bool(json, "failed", history_has_failed(run));
    hf_json_text(json, "outcome", hf_ending_names[run->info.result.ending]);
    if (run->info.result.ending) {
        hf_json_u64(json, "status", run->info.result.status);
        hf_json_i64(json, "ran_ms", run->info.result.ran_ms);
        hf_json_i64(json, "waited_ms", run->info.result.waited_ms);
    }
    hold_force_json(json, &run->force);
    hf_json_object_end(json);
}

struct phrase history_describe(const struct history_run *run)
{
    const struct hf_holder *who = &run->info.who;

    return phrase_of(
        "%s, started by %s on %s at %s%s",
        who->program[0] ? who->program : "a program",
        hf_user_name_on(who->uid, who->host).text,
        *hf_holder_where(who) ? hf_holder_where(who) : "an unknown host",
        time_print(who->since_wall_ms).text,
        who->pid ? phrase_of(" (pid %" PRIu32 ")", who->pid).text : "");
}
