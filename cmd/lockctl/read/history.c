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
#include "base/array.h"
#include "cli/phrase.h"
#include "cli/user.h"
#include "client/call.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/read/map.h"
#include "cmd/lockctl/read/other_users.h"

static bool is_asked_for(const struct history *history, const char *key)
{
    return hf_key_matches(key, history->key, history->is_exact_key) &&
           (!history->is_exact_key || history->with_slots ||
            !hf_key_slot_of(key, history->key));
}

int history_compare_jobs(const struct history_run *a,
                         const struct history_run *b)
{
    int order = strcmp(a->run.key, b->run.key);

    return order ? order : (a->owner > b->owner) - (a->owner < b->owner);
}

/*
 * Returns the token by which a run is ordered; unlike times, tokens do not
 * depend on clocks. A run whose command could not start has no token, so we
 * compute the token that a grant at the revision of its record would have had.
 */
static uint64_t token_of(const struct history_run *entry)
{
    const struct hf_run_stamp *ended = &entry->run.steps[HF_RUN_ENDED];
    uint64_t token = entry->run.token;

    if (entry->run.ended_by == HF_WHY_NOT_STARTED)
        (void)hf_token_make(ended->epoch, ended->revision, &token);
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
    return memcmp(a->run.who.grant, b->run.who.grant, HF_GRANT_ID_SIZE);
}

/* Reads the runs of one cluster. */
struct reader {
    struct hf_source source;
    struct history *history;
    /* A local store has only changes. This database joins them into runs. */
    struct hf_history *changes;
    uint32_t epoch; /* the highest epoch in which a key was granted */
};

static enum hf_err take_change(struct hf_source *source,
                               const struct hf_audit_row *row,
                               struct hf_error *error)
{
    const struct reader *reader = (const struct reader *)source;

    return reader->changes ? hf_history_append(reader->changes, row, 1, error)
                           : HF_ERR_OK;
}

static void take_run(void *context, const struct hf_run *run)
{
    struct reader *reader = context;
    struct history *history = reader->history;
    /*
     * If the run has not ended, assume that its lease is valid. add_current
     * later sets the real state of the lease, unless the run began after
     * history_read listed the current holds.
     */
    struct history_run entry = {.run = *run, .state = HOLD_LEASE};

    reader->epoch = MAX(reader->epoch, hf_token_epoch(run->token));
    history->has_gaps |= run->ended_by == HF_WHY_DAMAGED;
    if (hf_run_is_anonymous(run) || run->ended_by == HF_WHY_TAKEN_BACK ||
        !is_asked_for(history, run->key) || history->runs.count > HF_SPANS_MAX)
        return;
    if (!hf_result_is_valid(&run->result))
        entry.run.result = (struct hf_result){.ending = HF_ENDING_UNKNOWN};
    history_add(history, &entry);
}

/*
 * Marks the end of a run as unknown if the trail may lack it. That is so if the
 * trail does not reach the present, or if the keys have since moved to another
 * cluster, where they get a higher epoch.
 */
static void doubt_open_run(const struct reader *reader, struct hf_run *run)
{
    uint32_t epoch = run->token ? hf_token_epoch(run->token)
                                : run->steps[HF_RUN_QUEUED].epoch;

    if (run->ended_by || (reader->source.is_current && epoch >= reader->epoch))
        return;
    run->ended_by = HF_WHY_UNKNOWN;
    hf_run_derive(run);
}

/* Adds the source's runs to the history; after an error it adds none. */
static enum hf_err read_runs(struct reader *reader, struct hf_error *error)
{
    struct history_runs *runs = &reader->history->runs;
    size_t first = runs->count;
    enum hf_err err = HF_ERR_OK;

    if (!hf_supports(reader->source.transport, HF_FEATURE_TRAIL))
        err = hf_history_open(HF_HISTORY_TEMPORARY, NULL, false,
                              &reader->changes, error);
    if (!err)
        err = hf_source_read(&reader->source, error);
    if (!err && reader->changes)
        err = hf_history_each_run(reader->changes, take_run, reader, error);
    hf_history_close(reader->changes);
    if (!err && runs->count > HF_SPANS_MAX)
        err = hf_error_set(error, HF_ERR_USAGE,
                           "more than %d holds and waits; ask for fewer keys "
                           "or a shorter time",
                           HF_SPANS_MAX);
    if (err)
        runs->count = first;
    for (size_t i = first; i < runs->count; i++)
        doubt_open_run(reader, &runs->list[i].run);
    return err;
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
    struct reader reader = {
        .source = {.take = take_change,
                   .take_run = take_run,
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
                   .skip_runs = history->skip_runs},
        .history = history};
    struct hf_source *source = &reader.source;
    enum hf_err err;

    memcpy(source->key, history->key, strlen(history->key) + 1);
    if (away)
        source->away = *away;
    err = read_runs(&reader, error);
    if (!err && source->away.code)
        lockctl_note("nothing is known after %s: %s",
                     source->watermark_ms
                         ? time_print(source->watermark_ms).text
                         : "the last change in the trail",
                     source->away.text);
    history->sums = source->jobs;
    history->sum_count = source->job_count;
    history->first_ms = source->is_unused ? 0 : source->began_ms;
    history->from_ms = source->from_ms;
    history->has_gaps |=
        err != HF_ERR_USAGE && (source->may_lack_runs || !source->is_current);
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

/* Makes the run agree with its record in the store. That record has no time of
 * the end, so we compute that time from the run's start and duration. */
static void set_record(struct history_run *entry,
                       const struct hf_hold_info *info)
{
    struct hf_run *run = &entry->run;

    entry->state = hold_state_of(info);
    entry->age_ms = info->age_ms;
    memcpy(run->key, info->key, sizeof(run->key));
    run->token = info->token;
    run->who = info->who;
    run->ended_by = HF_WHY_NONE;
    run->until_ms = INT64_MAX;
    run->steps[HF_RUN_ENDED] = (struct hf_run_stamp){.epoch = 0};
    if (info->result.ending) {
        if (hf_result_is_valid(&info->result))
            run->result = info->result;
        run->ended_by = info->token ? HF_WHY_RELEASED : HF_WHY_NOT_STARTED;
        run->until_ms =
            hf_add_saturated(info->who.since_wall_ms, run->result.ran_ms);
        run->steps[HF_RUN_ENDED] =
            (struct hf_run_stamp){.epoch = info->who.epoch,
                                  .revision = info->created,
                                  .time_ms = run->until_ms};
    }
    run->sure_ms = run->until_ms;
    hf_run_derive(run);
}

static int compare_grant(const struct hf_run *run, uint64_t token,
                         const uint8_t grant[HF_GRANT_ID_SIZE])
{
    if (run->token != token)
        return run->token < token ? -1 : 1;
    return memcmp(run->who.grant, grant, HF_GRANT_ID_SIZE);
}

/* Compares two positions in the list `runs`. */
static int by_grant(const void *left, const void *right, void *runs)
{
    const struct history_run *list = runs;
    size_t a = *(const size_t *)left, b = *(const size_t *)right;
    int order =
        compare_grant(&list[a].run, list[b].run.token, list[b].run.who.grant);

    return order ? order : (a > b) - (a < b);
}

/* Returns the first run that `info` describes, or NULL. `sorted` has `count`
 * positions in `list`, in the order of by_grant. */
static struct history_run *find_run(struct history_run *list,
                                    const size_t *sorted, size_t count,
                                    const struct hf_hold_info *info)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_grant(&list[sorted[middle]].run, info->token,
                          info->who.grant) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < count; low++) {
        struct history_run *entry = &list[sorted[low]];

        if (compare_grant(&entry->run, info->token, info->who.grant) != 0)
            break;
        if (history_is_hold(&entry->run) == hf_is_hold(info))
            return entry;
    }
    return NULL;
}

/*
 * Merges current holds and waiters, or the records of the keys' last runs, into
 * the history. The list of past changes is not enough, for two reasons: a run
 * may have begun before the oldest change in that list, and only the current
 * record shows whether a holder is alive.
 */
static void add_current(struct history *history,
                        const struct hf_records *records)
{
    size_t count = history->runs.count;
    size_t *sorted = calloc(count + 1, sizeof(*sorted));

    if (!sorted) {
        history->failed = true;
        return;
    }
    for (size_t i = 0; i < count; i++)
        sorted[i] = i;
    qsort_r(sorted, count, sizeof(*sorted), by_grant, history->runs.list);
    for (size_t i = 0; i < records->info_count; i++) {
        const struct hf_hold_info *info = &records->infos[i];
        struct history_run *known;

        if (!is_asked_for(history, info->key))
            continue;
        known = find_run(history->runs.list, sorted, count, info);
        if (!known) {
            struct history_run entry = {.is_forgotten = info->result.ending};

            set_record(&entry, info);
            history_add(history, &entry);
        } else if (!known->run.ended_by ||
                   known->run.ended_by == HF_WHY_UNKNOWN) {
            set_record(known, info);
        }
    }
    free(sorted);
}

/* Whether the run has lost its lock, and we know of no force-release that
 * explains it. */
static bool is_loss_unexplained(const struct hf_run *run)
{
    return run->result.ending == HF_ENDING_LOST && !run->force.approved_by[0];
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
        is_needed |= is_loss_unexplained(&history->runs.list[i].run);
    if (!is_needed || !hf_supports(ctl->transport, HF_FEATURE_PERSONS))
        return HF_ERR_OK;
    memcpy(list.key, history->key, strlen(history->key) + 1);
    err = lockctl_call(ctl, &list, error);
    for (size_t i = 0; !err && i < history->runs.count; i++) {
        struct hf_run *run = &history->runs.list[i].run;

        for (size_t j = 0;
             is_loss_unexplained(run) && j < list.out.forces.count; j++) {
            const struct hf_force *force = &list.out.forces.items[j];

            if (!force->approval.approved_by[0] ||
                force->hold.token != run->token ||
                strcmp(force->hold.key, run->key) != 0 ||
                memcmp(force->hold.who.grant, run->who.grant,
                       HF_GRANT_ID_SIZE) != 0)
                continue;
            run->force = force->approval;
            run->ended_by = HF_WHY_FORCED;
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

        runs[i].order_ms = runs[i].run.who.since_wall_ms;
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
    add_current(history, &list.out.records);
    hf_request_clear(&list);
    list.in.list.ended = true;
    if (!err)
        err = hf_call(&ctl->sys, ctl->transport, &list, error);
    add_current(history, &list.out.records);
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
    free(history->records.list);
    free(history->jobs.list);
    free(history->sums);
    memset(history, 0, sizeof(*history));
}

bool history_is_hold(const struct hf_run *run)
{
    return run->token || run->ended_by == HF_WHY_NOT_STARTED;
}

bool history_is_in_progress(const struct history_run *entry)
{
    return !entry->run.ended_by && hold_is_valid(entry->state);
}

int64_t history_ended_ms(const struct hf_run *run)
{
    const struct hf_run_stamp *ended = &run->steps[HF_RUN_ENDED];

    if (!run->ended_by || run->ended_by == HF_WHY_UNKNOWN)
        return 0;
    /* A time that the arbiter could not confirm is nearly always right. */
    if (hf_run_is_unconfirmed(run, HF_RUN_ENDED) &&
        ended->time_ms != ended->seen_ms)
        return MAX(ended->time_ms, run->who.since_wall_ms);
    return run->until_ms;
}

bool history_may_have_ended_since(const struct hf_run *run, int64_t ms)
{
    return history_ended_ms(run) && run->until_ms >= ms;
}

bool history_has_failed(const struct history_run *entry)
{
    return entry->run.state == HF_RUN_FAILED ||
           (entry->run.state == HF_RUN_RUNNING && !hold_is_valid(entry->state));
}

static enum hf_event_kind end_of(const struct hf_run *run)
{
    if (run->ended_by == HF_WHY_NOT_STARTED)
        return HF_EVENT_NOT_STARTED;
    if (run->ended_by == HF_WHY_EPOCH)
        return HF_EVENT_OUTDATED;
    if (run->ended_by == HF_WHY_FORCED)
        return HF_EVENT_FORCED;
    if (run->ended_by == HF_WHY_EXPIRED)
        return run->token ? HF_EVENT_ENDED : HF_EVENT_WAIT_ENDED;
    return run->token ? HF_EVENT_RELEASED : HF_EVENT_LEFT;
}

/* Returns how the run ended, or its present state. */
static const char *state_text(const struct history_run *entry)
{
    const struct hf_run *run = &entry->run;

    if (run->ended_by == HF_WHY_UNKNOWN)
        return "unknown";
    if (run->ended_by)
        return hold_event_text(end_of(run));
    if (!hold_is_valid(entry->state))
        return HF_CAUSE_LOST;
    if (!run->token)
        return "waiting";
    return entry->state == HOLD_LEFT ? hold_state_name(HOLD_LEFT) : "running";
}

struct phrase history_outcome(const struct history_run *entry)
{
    struct hf_cause cause = hf_result_cause(&entry->run.result);

    /* The record of a job does not know of a force-release. So begin with the
     * words that `lockctl jobs` has for this run. */
    if (entry->run.force.approved_by[0] && entry->run.ended_by)
        return phrase_of("%s (%s)", cause.text[0] ? cause.text : HF_CAUSE_LOST,
                         state_text(entry));
    return phrase_of("%s", cause.text[0] ? cause.text : state_text(entry));
}

struct phrase history_duration(int64_t ms)
{
    if (ms >= 100 && ms < 10000)
        return phrase_of("%d.%ds", (int)(ms / 1000), (int)(ms / 100 % 10));
    return age_print(ms);
}

/*
 * Formats the duration of a run that has no recorded result. The duration of a
 * run that died is left empty, because we know only when its death was noticed.
 */
static struct phrase duration_of(const struct history_run *entry)
{
    int64_t since_ms = entry->run.who.since_wall_ms;
    int64_t ended_ms = history_ended_ms(&entry->run);

    if (history_is_in_progress(entry))
        return history_duration(entry->age_ms);
    if (since_ms > 0 && ended_ms >= since_ms &&
        entry->run.ended_by != HF_WHY_EXPIRED)
        return history_duration(ended_ms - since_ms);
    return (struct phrase){""};
}

struct phrase history_run_time(const struct history_run *entry)
{
    if (entry->run.result.ending)
        return history_duration(entry->run.result.ran_ms);
    return history_is_hold(&entry->run) ? duration_of(entry)
                                        : (struct phrase){""};
}

struct phrase history_waited(const struct history_run *entry)
{
    if (entry->run.result.ending)
        return history_duration(entry->run.result.waited_ms);
    if (history_is_hold(&entry->run))
        return (struct phrase){""};
    return duration_of(entry);
}

void history_json(struct hf_json *json, const char *name,
                  const struct history_run *entry)
{
    hf_json_object(json, name);
    hf_json_fields(json, hf_run_fields, &entry->run);
    if (!entry->run.ended_by)
        hf_json_text(json, "record_state", hold_state_name(entry->state));
    hf_json_object_end(json);
}

struct phrase history_describe(const struct hf_holder *who)
{
    return phrase_of(
        "%s, started by %s on %s at %s%s",
        who->program[0] ? who->program : "a program",
        hf_user_name_on(who->uid, who->host).text,
        *hf_holder_host(who) ? hf_holder_host(who) : "an unknown host",
        time_print(who->since_wall_ms).text,
        who->pid ? phrase_of(" (pid %" PRIu32 ")", who->pid).text : "");
}
