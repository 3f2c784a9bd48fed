/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/report/history_reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "cli/user.h"
#include "client/call.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/locks/other_users.h"
#include "cmd/lockctl/report/trail.h"

static void append(struct history *history, struct history_runs *to,
                   const struct history_run *run)
{
    if (!HF_ARRAY_RESERVE(to->list, to->count, to->capacity)) {
        history->failed = true;
        return;
    }
    to->list[to->count++] = *run;
}

void history_add(struct history *history, const struct history_run *run)
{
    append(history, &history->runs, run);
}

/* etcd does not know when a change was made. */
static void set_result(struct history_run *run, struct hf_result result)
{
    if (!hf_result_is_valid(&result))
        result = (struct hf_result){.ending = HF_ENDING_UNKNOWN};
    run->info.result = result;
    if (result.ending && !run->ended_ms)
        run->ended_ms = hf_sum_ns(run->info.who.since_wall_ms, result.ran_ms);
}

static void drop(struct history_runs *from, struct history_run *run)
{
    *run = from->list[--from->count];
}

/* The open hold or wait with this grant, or NULL. */
static struct history_run *find(const struct history *history,
                                const struct hf_hold_info *info)
{
    for (size_t i = 0; i < history->open.count; i++) {
        struct history_run *run = &history->open.list[i];

        if (memcmp(run->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) == 0 &&
            strcmp(run->info.key, info->key) == 0)
            return run;
    }
    return NULL;
}

static void end(struct history *history, const struct hf_event *event)
{
    struct history_run run = {.info = event->info,
                              .has_ended = true,
                              .end = event->kind,
                              .ended_ms = event->wall_ms};
    struct history_run *open = find(history, &event->info);

    if (open) {
        run.queued_ms = open->queued_ms;
        drop(&history->open, open);
    }
    set_result(&run, event->result);
    append(history, &history->runs, &run);
}

/* The release that hands an exclusive key over has no event of its own. */
static void end_previous_holder(struct history *history,
                                const struct hf_event *next_holder)
{
    for (size_t i = 0; i < history->open.count; i++) {
        struct history_run run = history->open.list[i];

        if (run.info.kind != HF_HOLD ||
            strcmp(run.info.key, next_holder->info.key) != 0)
            continue;
        drop(&history->open, &history->open.list[i]);
        run.has_ended = true;
        run.end = HF_EVENT_RELEASED;
        run.ended_ms = next_holder->wall_ms;
        set_result(&run, next_holder->result);
        append(history, &history->runs, &run);
        return;
    }
}

static void begin(struct history *history, const struct hf_event *event)
{
    struct history_run run = {.info = event->info};
    struct history_run *wait = find(history, &event->info);

    if (wait && wait->info.kind == HF_WAITER)
        run.queued_ms = wait->info.who.since_wall_ms;
    if (wait)
        drop(&history->open, wait);
    if (event->kind == HF_EVENT_HANDED_OVER && event->info.kind == HF_HOLD)
        end_previous_holder(history, event);
    append(history, &history->open, &run);
}

/* The key of a command stands for all lines that run it. */
static bool is_asked_for(const struct history *history, const char *key)
{
    size_t size = strlen(history->key);

    return strncmp(key, history->key, size) == 0 &&
           (!history->is_whole || !key[size] ||
            hf_key_command_size(key) == size ||
            (history->with_slots && hf_key_slot_of(key, history->key)));
}

static void add(struct history *history, const struct hf_event *event)
{
    if (history->first_ms == 0)
        history->first_ms = event->wall_ms;
    if (!is_asked_for(history, event->info.key))
        return;
    switch (event->kind) {
    case HF_EVENT_QUEUED:
    case HF_EVENT_GRANTED:
    case HF_EVENT_HANDED_OVER:
        begin(history, event);
        break;
    case HF_EVENT_LEFT:
    case HF_EVENT_WAIT_ENDED:
    case HF_EVENT_RELEASED:
    case HF_EVENT_ENDED:
    case HF_EVENT_OUTDATED:
    case HF_EVENT_FORCED:
    case HF_EVENT_NOT_STARTED:
        end(history, event);
        break;
    case HF_EVENT_FORCE_ASKED:
    case HF_EVENT_REVOKED:
    case HF_EVENT_KEPT:
    case HF_EVENT_FREED:
        break;
    }
}

static int by_start(const void *a, const void *b)
{
    const struct hf_holder *left = &((const struct history_run *)a)->info.who;
    const struct hf_holder *right = &((const struct history_run *)b)->info.who;

    if (left->since_wall_ms != right->since_wall_ms)
        return left->since_wall_ms < right->since_wall_ms ? -1 : 1;
    return memcmp(left->grant, right->grant, sizeof(left->grant));
}

/* Take the answer, and prepare the request for the next one. */
static void take(struct history *history, struct hf_request *request)
{
    for (size_t i = 0; i < request->out.watch.event_count; i++)
        add(history, &request->out.watch.events[i]);
    hf_call_next_page(request);
    hf_request_clear(request);
}

/* A restore brings back holds that have ended, and they end once more. */
static bool is_repeat(const struct history *history,
                      const struct hf_audit_row *row)
{
    if (!row->token || hf_token_epoch(row->token) >= row->at.epoch)
        return false;
    for (size_t i = history->runs.count; i-- > 0;) {
        const struct hf_hold_info *known = &history->runs.list[i].info;

        if (known->token == row->token && strcmp(known->key, row->key) == 0 &&
            memcmp(known->who.grant, row->who.grant, HF_GRANT_ID_SIZE) == 0)
            return true;
    }
    return false;
}

/* Read the audit trail, and set *after to the revision from which the store has
 * to go on. */
static enum hf_err read_trail(struct lockctl *ctl, struct history *history,
                              uint64_t *after, struct hf_error *error)
{
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW,
                               .in.epoch_show.skip_leases = true,
                               .whole = history->is_whole};
    struct hf_event event;
    struct trail trail;
    uint64_t gaps = 0;

    memcpy(epoch.key, history->key, strlen(history->key) + 1);
    if (lockctl_call(ctl, &epoch, error))
        return error->code;
    /* A day more, for the start of the runs that reach into the time. */
    trail_open(&trail, history->key, history->from_ms - 86400000);
    while (trail_next(&trail)) {
        /* After a restore, revisions mean something else. */
        if (strcmp(trail.row.at.lineage, epoch.out.epoch.store_id) == 0)
            *after = trail.row.at.epoch < epoch.out.epoch.restored_epoch
                         ? epoch.out.epoch.restored_after
                         : trail.row.at.revision;
        if (trail_event(&trail.row, &event)) {
            if (!gaps || !is_repeat(history, &trail.row))
                add(history, &event);
        } else if (strcmp(trail.row.change, "missed") == 0) {
            /* Those that go on come back with their end, or with the list. */
            history->open.count = 0;
            gaps++;
        }
    }
    trail_close(&trail);
    if (gaps)
        lockctl_note("gaps in the audit trail: %" PRIu64
                     "; lockaudit timeline shows them",
                     gaps);
    for (size_t i = 0; i < history->open.count; i++)
        history->open.list[i].is_from_trail = true;
    return HF_ERR_OK;
}

static enum hf_err read_changes(struct lockctl *ctl, struct history *history,
                                struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_WATCH,
                                 .in.watch.not_started = true};
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW,
                               .in.epoch_show.skip_leases = true};
    /* The embedded store answers immediately as long as it has changes. */
    struct hf_span quiet = {0};

    if (hf_supports(ctl->transport, HF_FEATURE_PAGED_WATCH)) {
        /* Of several clusters, the one that has these keys. */
        memcpy(epoch.key, history->key, strlen(history->key) + 1);
        epoch.whole = history->is_whole;
        if (lockctl_call(ctl, &epoch, error))
            return error->code;
        memcpy(request.cluster, epoch.cluster, sizeof(request.cluster));
        request.in.watch.until = epoch.out.epoch.store_revision;
        request.in.watch.most = hf_call_page_size(ctl->transport);
        quiet = hf_call_watch_limit(ctl->transport);
        /* Only history says how far back the store remembers any key. */
        if (ctl->opts.command->id != LOCKCTL_HISTORY)
            memcpy(request.key, history->key, strlen(history->key) + 1);
    }
    if (history->with_trail && trail_is_named() &&
        read_trail(ctl, history, &request.in.watch.after, error))
        return error->code;
    if (request.in.watch.until &&
        request.in.watch.after >= request.in.watch.until)
        return HF_ERR_OK;
    hf_call_begin(&ctl->sys, ctl->transport, &request);
    while (hf_call_wait(&ctl->sys, ctl->transport, &request,
                        hf_time_add(ctl->sys.steady(&ctl->sys), quiet))) {
        if (request.answer == HF_ANSWER_FAILED) {
            *error = request.error;
            hf_request_clear(&request);
            return error->code;
        }
        take(history, &request);
        if (request.in.watch.until &&
            request.in.watch.after >= request.in.watch.until)
            return HF_ERR_OK;
        hf_call_begin(&ctl->sys, ctl->transport, &request);
    }
    if (request.in.watch.until)
        lockctl_note(
            "the history may be incomplete: the arbiter has not reported "
            "revisions %" PRIu64 " to %" PRIu64,
            request.in.watch.after + 1, request.in.watch.until);
    hf_call_cancel(&ctl->sys, ctl->transport, &request);
    hf_request_clear(&request);
    return HF_ERR_OK;
}

/* Add what exists now. Its start may be older than the changes, and only this
 * tells whether its holder is alive. The last run of a key may be older, too.
 */
static void add_current(struct history *history,
                        const struct hf_hold_info *info)
{
    struct history_run run = {.info = *info};

    if (info->kind == HF_MIN_HOLD || !is_asked_for(history, info->key))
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
            memcmp(known->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) != 0)
            continue;
        run.queued_ms = known->queued_ms;
        if (!known->has_ended)
            *known = run;
        return;
    }
    append(history, &history->runs, &run);
}

/* The store keeps a force-release for longer than the changes of its hold. */
static void add_force(struct history *history, const struct hf_force *force)
{
    struct history_run run = {.info = force->hold,
                              .force = force->words,
                              .has_ended = true,
                              .end = force->fenced ? HF_EVENT_FORCED
                                                   : HF_EVENT_REVOKED,
                              .ended_ms = force->approved_wall_ms};

    if (!force->words.approved_by[0] || !is_asked_for(history, force->hold.key))
        return;
    for (size_t i = 0; i < history->runs.count; i++) {
        struct history_run *known = &history->runs.list[i];

        if (known->info.token == run.info.token &&
            strcmp(known->info.key, run.info.key) == 0 &&
            strcmp(known->info.who.session, run.info.who.session) == 0) {
            known->force = run.force;
            known->end = run.end;
            return;
        }
    }
    append(history, &history->runs, &run);
}

static enum hf_err read_forces(struct lockctl *ctl, struct history *history,
                               struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FORCE_LIST,
                              .in.force.all = true};
    enum hf_err err;

    memcpy(list.key, history->key, strlen(history->key) + 1);
    err = lockctl_call(ctl, &list, error);
    for (size_t i = 0; i < list.out.forces.count; i++)
        add_force(history, &list.out.forces.items[i]);
    if (list.out.forces.more)
        lockctl_note(
            "there are more force-releases than are shown; ask for fewer keys");
    hf_request_clear(&list);
    return err;
}

static enum hf_err read_last_runs(struct lockctl *ctl, struct history *history,
                                  struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX,
                              .in.list.all = true,
                              .in.list.ended = true};
    enum hf_err err;

    memcpy(list.key, history->key, strlen(history->key) + 1);
    lockctl_address(ctl, &list);
    err = hf_call(&ctl->sys, ctl->transport, &list, error);
    for (size_t i = 0; i < list.out.records.info_count; i++)
        add_current(history, &list.out.records.infos[i]);
    history->more = list.out.records.more;
    hf_request_clear(&list);
    return err;
}

static enum hf_err sort(struct history *history, struct hf_error *error)
{
    if (history->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    if (history->runs.count)
        qsort(history->runs.list, history->runs.count,
              sizeof(*history->runs.list), by_start);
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
    if (!err)
        err = read_changes(ctl, history, error);
    for (size_t i = 0; i < history->open.count; i++) {
        /* If it is not listed, it has just begun, or the list was full. */
        history->open.list[i].info.lease_known =
            !history->open.list[i].is_from_trail || list.out.records.more;
        append(history, &history->runs, &history->open.list[i]);
    }
    for (size_t i = 0; i < list.out.records.info_count; i++)
        add_current(history, &list.out.records.infos[i]);
    hf_request_clear(&list);
    if (!err && hf_supports(ctl->transport, HF_FEATURE_PERSONS))
        err = read_forces(ctl, history, error);
    if (!err)
        err = read_last_runs(ctl, history, error);
    return err ? err : sort(history, error);
}

enum hf_err history_read_all(struct lockctl *ctl, struct history *history,
                             struct hf_error *error)
{
    enum hf_err err = history_read(ctl, history, error);

    if (err)
        return err;
    others_read(ctl, history_read, history);
    return sort(history, error);
}

void history_clear(struct history *history)
{
    free(history->runs.list);
    free(history->open.list);
    memset(history, 0, sizeof(*history));
}

bool history_has_failed(const struct history_run *run)
{
    const struct hf_result *result = &run->info.result;

    if (!hold_is_hold(&run->info))
        return false;
    if (!run->has_ended)
        return !hold_is_valid(hold_state_of(&run->info));
    return run->end != HF_EVENT_RELEASED || result->status ||
           result->ending > HF_ENDING_EXIT;
}

struct history_text history_outcome(const struct history_run *run)
{
    static const char *const words[] = {
        [HF_ENDING_EXIT] = "ok",
        [HF_ENDING_SIGNAL] = "killed",
        [HF_ENDING_MAX_RUN] = "ran too long",
        [HF_ENDING_LOST] = "lease lost",
        [HF_ENDING_NOT_STARTED] = "not started",
    };
    const struct hf_result *result = &run->info.result;
    const char *name = sigabbrev_np((int)(result->status % 128));
    struct history_text out;

    if (run->force.approved_by[0])
        snprintf(out.text, sizeof(out.text), "%s", history_state(run, false));
    else if (result->ending == HF_ENDING_EXIT && result->status)
        snprintf(out.text, sizeof(out.text), "exit %" PRIu32, result->status);
    else if (result->ending == HF_ENDING_SIGNAL && name)
        snprintf(out.text, sizeof(out.text), "SIG%s", name);
    else
        snprintf(out.text, sizeof(out.text), "%s",
                 result->ending ? words[result->ending]
                                : history_state(run, false));
    return out;
}

static struct history_text span_print(int64_t ms)
{
    struct history_text out;

    if (ms >= 100 && ms < 10000)
        snprintf(out.text, sizeof(out.text), "%d.%ds", (int)(ms / 1000),
                 (int)(ms / 100 % 10));
    else
        snprintf(out.text, sizeof(out.text), "%s", age_print(ms).text);
    return out;
}

/* Without a result. Nobody knows when a job died, only when it was noticed. */
static struct history_text lasted(const struct history_run *run)
{
    int64_t since_ms = run->info.who.since_wall_ms;

    if (!run->has_ended && hold_is_valid(hold_state_of(&run->info)))
        return span_print(run->info.age_ms);
    if (since_ms > 0 && run->ended_ms >= since_ms &&
        run->end != HF_EVENT_ENDED && run->end != HF_EVENT_WAIT_ENDED)
        return span_print(run->ended_ms - since_ms);
    return (struct history_text){""};
}

struct history_text history_run_time(const struct history_run *run)
{
    if (run->info.result.ending)
        return span_print(run->info.result.ran_ms);
    return hold_is_hold(&run->info) ? lasted(run) : (struct history_text){""};
}

struct history_text history_waited(const struct history_run *run)
{
    if (run->info.result.ending)
        return span_print(run->info.result.waited_ms);
    if (hold_is_hold(&run->info))
        return (struct history_text){""};
    return lasted(run);
}

/* How it ended, or its state now. */
const char *history_state(const struct history_run *run, bool is_json)
{
    enum hold_state state = hold_state_of(&run->info);

    if (run->has_ended)
        return is_json ? hf_event_names[run->end] : hold_event_text(run->end);
    if (run->info.kind == HF_WAITER && hold_is_valid(state))
        return "waiting";
    return hold_state_name(state);
}

void history_time_json(struct hf_json *json, const char *name, int64_t wall_ms)
{
    if (wall_ms)
        hf_json_text(
            json, name,
            hf_utc_print((struct hf_wall){hf_span_ms(wall_ms).ns}, 0).text);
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

void history_describe(const struct history_run *run, struct hf_buf *to)
{
    const struct hf_hold_info *info = &run->info;

    (void)hf_buf_printf(to, "from %s",
                        time_print(info->who.since_wall_ms).text);
    if (run->ended_ms)
        (void)hf_buf_printf(to, " to %s", time_print(run->ended_ms).text);
    (void)hf_buf_printf(to, " by %s's %s (pid %" PRIu32 " on %s); %s",
                        hf_user_name(info->who.uid).text, info->who.program,
                        info->who.pid, hf_holder_where(&info->who),
                        history_outcome(run).text);
    if (info->result.ending)
        (void)hf_buf_printf(to, ", ran %s, waited %s",
                            history_run_time(run).text,
                            history_waited(run).text);
}
