/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/past.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/ask.h"
#include "client/user.h"
#include "cmd/lockctl/hold.h"
#include "cmd/lockctl/others.h"
#include "cmd/lockctl/trail.h"

/* How long an arbiter may take to report changes that it already has. It stays
 * silent if the last revisions were made by another user of its etcd. */
#define QUIET hf_span_ms(3000)

static void append(struct past *past, struct past_runs *to,
                   const struct past_run *run)
{
    if (to->count == to->capacity) {
        size_t capacity = to->capacity ? 2 * to->capacity : 16;
        struct past_run *list = realloc(to->list, capacity * sizeof(*list));

        if (!list) {
            past->failed = true;
            return;
        }
        to->list = list;
        to->capacity = capacity;
    }
    to->list[to->count++] = *run;
}

void past_add(struct past *past, const struct past_run *run)
{
    append(past, &past->runs, run);
}

/* etcd does not know when a change was made. */
static void set_result(struct past_run *run, struct hf_result result)
{
    if (!hf_result_is_valid(&result))
        result = (struct hf_result){.ending = HF_ENDING_UNKNOWN};
    run->info.result = result;
    if (result.ending && !run->ended_ms)
        run->ended_ms = hf_sum_ns(run->info.who.since_wall_ms, result.ran_ms);
}

static void drop(struct past_runs *from, struct past_run *run)
{
    *run = from->list[--from->count];
}

/* The open hold or wait with this grant, or NULL. */
static struct past_run *find(const struct past *past,
                             const struct hf_hold_info *info)
{
    for (size_t i = 0; i < past->open.count; i++) {
        struct past_run *run = &past->open.list[i];

        if (memcmp(run->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) == 0 &&
            strcmp(run->info.key, info->key) == 0)
            return run;
    }
    return NULL;
}

static void end(struct past *past, const struct hf_notice *notice)
{
    struct past_run run = {.info = notice->info,
                           .has_ended = true,
                           .end = notice->kind,
                           .ended_ms = notice->wall_ms};
    struct past_run *open = find(past, &notice->info);

    if (open) {
        run.queued_ms = open->queued_ms;
        drop(&past->open, open);
    }
    set_result(&run, notice->result);
    append(past, &past->runs, &run);
}

/* The release that hands an exclusive key over has no notice of its own. */
static void end_giver(struct past *past, const struct hf_notice *heir)
{
    for (size_t i = 0; i < past->open.count; i++) {
        struct past_run run = past->open.list[i];

        if (run.info.kind != HF_HOLD ||
            strcmp(run.info.key, heir->info.key) != 0)
            continue;
        drop(&past->open, &past->open.list[i]);
        run.has_ended = true;
        run.end = HF_NOTICE_RELEASED;
        run.ended_ms = heir->wall_ms;
        set_result(&run, heir->result);
        append(past, &past->runs, &run);
        return;
    }
}

static void begin(struct past *past, const struct hf_notice *notice)
{
    struct past_run run = {.info = notice->info};
    struct past_run *wait = find(past, &notice->info);

    if (wait && wait->info.kind == HF_WAITER)
        run.queued_ms = wait->info.who.since_wall_ms;
    if (wait)
        drop(&past->open, wait);
    if (notice->kind == HF_NOTICE_HANDED_OVER && notice->info.kind == HF_HOLD)
        end_giver(past, notice);
    append(past, &past->open, &run);
}

/* The key of a command stands for all lines that run it. */
static bool is_asked_for(const struct past *past, const char *key)
{
    size_t size = strlen(past->key);

    return strncmp(key, past->key, size) == 0 &&
           (!past->is_whole || !key[size] || hf_key_command_size(key) == size ||
            (past->with_slots && hf_key_slot_of(key, past->key)));
}

static void add(struct past *past, const struct hf_notice *notice)
{
    if (past->first_ms == 0)
        past->first_ms = notice->wall_ms;
    if (!is_asked_for(past, notice->info.key))
        return;
    switch (notice->kind) {
    case HF_NOTICE_QUEUED:
    case HF_NOTICE_GRANTED:
    case HF_NOTICE_HANDED_OVER:
        begin(past, notice);
        break;
    case HF_NOTICE_LEFT:
    case HF_NOTICE_WAIT_ENDED:
    case HF_NOTICE_RELEASED:
    case HF_NOTICE_ENDED:
    case HF_NOTICE_OUTDATED:
    case HF_NOTICE_FORCED:
    case HF_NOTICE_NOT_STARTED:
        end(past, notice);
        break;
    case HF_NOTICE_FORCE_ASKED:
    case HF_NOTICE_REVOKED:
    case HF_NOTICE_KEPT:
    case HF_NOTICE_FREED:
        break;
    }
}

static int by_start(const void *a, const void *b)
{
    const struct hf_holder *left = &((const struct past_run *)a)->info.who;
    const struct hf_holder *right = &((const struct past_run *)b)->info.who;

    if (left->since_wall_ms != right->since_wall_ms)
        return left->since_wall_ms < right->since_wall_ms ? -1 : 1;
    return memcmp(left->grant, right->grant, sizeof(left->grant));
}

/* Take the answer, and prepare the request for the next one. */
static void take(struct past *past, struct hf_request *request)
{
    for (size_t i = 0; i < request->notice_count; i++)
        add(past, &request->notices[i]);
    hf_ask_next_page(request);
    hf_request_clear(request);
}

/* A restore brings back holds that have ended, and they end once more. */
static bool is_repeat(const struct past *past, const struct hf_audit_row *row)
{
    if (!row->token || hf_token_epoch(row->token) >= row->at.epoch)
        return false;
    for (size_t i = past->runs.count; i-- > 0;) {
        const struct hf_hold_info *known = &past->runs.list[i].info;

        if (known->token == row->token && strcmp(known->key, row->key) == 0 &&
            memcmp(known->who.grant, row->who.grant, HF_GRANT_ID_SIZE) == 0)
            return true;
    }
    return false;
}

/* Read the audit trail, and set *after to the revision from which the store has
 * to go on. */
static enum hf_err read_trail(struct lockctl *ctl, struct past *past,
                              uint64_t *after, struct hf_error *error)
{
    struct hf_request epoch = {
        .kind = HF_REQUEST_EPOCH_SHOW, .now = true, .whole = past->is_whole};
    struct hf_notice notice;
    struct trail trail;
    uint64_t gaps = 0;

    memcpy(epoch.key, past->key, strlen(past->key) + 1);
    if (lockctl_ask(ctl, &epoch, error))
        return error->code;
    /* A day more, for the start of the runs that reach into the time. */
    trail_open(&trail, past->key, past->from_ms - 86400000);
    while (trail_next(&trail)) {
        /* After a restore, revisions mean something else. */
        if (strcmp(trail.row.at.lineage, epoch.epoch.store_id) == 0)
            *after = trail.row.at.epoch < epoch.epoch.restored_epoch
                         ? epoch.epoch.restored_after
                         : trail.row.at.revision;
        if (trail_notice(&trail.row, &notice)) {
            if (!gaps || !is_repeat(past, &trail.row))
                add(past, &notice);
        } else if (strcmp(trail.row.change, "missed") == 0) {
            /* Those that go on come back with their end, or with the list. */
            past->open.count = 0;
            gaps++;
        }
    }
    trail_close(&trail);
    if (gaps)
        lockctl_note("gaps in the audit trail: %" PRIu64
                     "; lockaudit timeline shows them",
                     gaps);
    for (size_t i = 0; i < past->open.count; i++)
        past->open.list[i].is_from_trail = true;
    return HF_ERR_OK;
}

static enum hf_err read_changes(struct lockctl *ctl, struct past *past,
                                struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_WATCH, .ended = true};
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW, .now = true};
    /* The embedded store answers immediately as long as it has changes. */
    struct hf_span quiet = {0};

    if (!ctl->transport->is_file) {
        /* Of several clusters, the one that has these keys. */
        memcpy(epoch.key, past->key, strlen(past->key) + 1);
        epoch.whole = past->is_whole;
        if (lockctl_ask(ctl, &epoch, error))
            return error->code;
        memcpy(request.cluster, epoch.cluster, sizeof(request.cluster));
        request.until = epoch.epoch.store_revision;
        request.most = hf_ask_page_size(ctl->transport);
        quiet = QUIET;
        /* Only history says how far back the store remembers any key. */
        if (ctl->opts.command->id != LOCKCTL_HISTORY)
            memcpy(request.key, past->key, strlen(past->key) + 1);
    }
    if (past->with_trail && trail_is_named() &&
        read_trail(ctl, past, &request.after, error))
        return error->code;
    if (request.until && request.after >= request.until)
        return HF_ERR_OK;
    hf_ask_begin(&ctl->sys, ctl->transport, &request);
    while (hf_ask_wait(&ctl->sys, ctl->transport, &request,
                       hf_time_add(ctl->sys.steady(&ctl->sys), quiet))) {
        if (request.answer == HF_ANSWER_FAILED) {
            *error = request.error;
            hf_request_clear(&request);
            return error->code;
        }
        take(past, &request);
        if (request.until && request.after >= request.until)
            return HF_ERR_OK;
        hf_ask_begin(&ctl->sys, ctl->transport, &request);
    }
    if (request.until)
        lockctl_note(
            "the history may be incomplete: the arbiter has not reported "
            "revisions %" PRIu64 " to %" PRIu64,
            request.after + 1, request.until);
    hf_ask_cancel(&ctl->sys, ctl->transport, &request);
    hf_request_clear(&request);
    return HF_ERR_OK;
}

/* Add what exists now. Its start may be older than the changes, and only this
 * tells whether its holder is alive. The last run of a key may be older, too.
 */
static void add_current(struct past *past, const struct hf_hold_info *info)
{
    struct past_run run = {.info = *info};

    if (info->kind == HF_FLOOR || !is_asked_for(past, info->key))
        return;
    if (info->result.ending) {
        run.has_ended = true;
        run.end = info->token ? HF_NOTICE_RELEASED : HF_NOTICE_NOT_STARTED;
        run.queued_ms = PAST_FORGOTTEN;
        set_result(&run, info->result);
    }
    for (size_t i = 0; i < past->runs.count; i++) {
        struct past_run *known = &past->runs.list[i];

        if (known->info.kind != info->kind ||
            memcmp(known->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) != 0)
            continue;
        run.queued_ms = known->queued_ms;
        if (!known->has_ended)
            *known = run;
        return;
    }
    append(past, &past->runs, &run);
}

/* The store keeps a force-release for longer than the changes of its hold. */
static void add_force(struct past *past, const struct hf_force *force)
{
    struct past_run run = {.info = force->hold,
                           .force = force->words,
                           .has_ended = true,
                           .end = force->fenced ? HF_NOTICE_FORCED
                                                : HF_NOTICE_REVOKED,
                           .ended_ms = force->approved_wall_ms};

    if (!force->words.approved_by[0] || !is_asked_for(past, force->hold.key))
        return;
    for (size_t i = 0; i < past->runs.count; i++) {
        struct past_run *known = &past->runs.list[i];

        if (known->info.token == run.info.token &&
            strcmp(known->info.key, run.info.key) == 0 &&
            strcmp(known->info.who.session, run.info.who.session) == 0) {
            known->force = run.force;
            known->end = run.end;
            return;
        }
    }
    append(past, &past->runs, &run);
}

static enum hf_err read_forces(struct lockctl *ctl, struct past *past,
                               struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FORCE_LIST, .force.all = true};
    enum hf_err err;

    memcpy(list.key, past->key, strlen(past->key) + 1);
    err = lockctl_ask(ctl, &list, error);
    for (size_t i = 0; i < list.force_count; i++)
        add_force(past, &list.forces[i]);
    if (list.more)
        lockctl_note(
            "there are more force-releases than are shown; ask for fewer keys");
    hf_request_clear(&list);
    return err;
}

static enum hf_err read_last_runs(struct lockctl *ctl, struct past *past,
                                  struct hf_error *error)
{
    struct hf_request list = {
        .kind = HF_REQUEST_LIST, .limit = HF_STORE_LIST_MAX, .ended = true};
    enum hf_err err;

    memcpy(list.key, past->key, strlen(past->key) + 1);
    lockctl_address(ctl, &list);
    err = hf_ask(&ctl->sys, ctl->transport, &list, error);
    for (size_t i = 0; i < list.info_count; i++)
        add_current(past, &list.infos[i]);
    past->more = list.more;
    hf_request_clear(&list);
    return err;
}

static enum hf_err sort(struct past *past, struct hf_error *error)
{
    if (past->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    if (past->runs.count)
        qsort(past->runs.list, past->runs.count, sizeof(*past->runs.list),
              by_start);
    return HF_ERR_OK;
}

enum hf_err past_read(struct lockctl *ctl, struct past *past,
                      struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .limit = HF_STORE_LIST_MAX};
    enum hf_err err;

    memcpy(list.key, past->key, strlen(past->key) + 1);
    err = lockctl_ask(ctl, &list, error);
    if (!err)
        err = read_changes(ctl, past, error);
    for (size_t i = 0; i < past->open.count; i++) {
        /* If it is not listed, it has just begun, or the list was full. */
        past->open.list[i].info.lease_known =
            !past->open.list[i].is_from_trail || list.more;
        append(past, &past->runs, &past->open.list[i]);
    }
    for (size_t i = 0; i < list.info_count; i++)
        add_current(past, &list.infos[i]);
    hf_request_clear(&list);
    if (!err && !ctl->transport->is_file)
        err = read_forces(ctl, past, error);
    if (!err)
        err = read_last_runs(ctl, past, error);
    return err ? err : sort(past, error);
}

enum hf_err past_read_all(struct lockctl *ctl, struct past *past,
                          struct hf_error *error)
{
    enum hf_err err = past_read(ctl, past, error);

    if (err)
        return err;
    others_read(ctl, past_read, past);
    return sort(past, error);
}

void past_clear(struct past *past)
{
    free(past->runs.list);
    free(past->open.list);
    memset(past, 0, sizeof(*past));
}

bool past_has_failed(const struct past_run *run)
{
    const struct hf_result *result = &run->info.result;

    if (!hold_is_hold(&run->info))
        return false;
    if (!run->has_ended)
        return !hold_stands(hold_state_of(&run->info));
    return run->end != HF_NOTICE_RELEASED || result->status ||
           result->ending > HF_ENDING_EXIT;
}

struct past_text past_outcome(const struct past_run *run)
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
    struct past_text out;

    if (run->force.approved_by[0])
        snprintf(out.text, sizeof(out.text), "%s", past_state(run, false));
    else if (result->ending == HF_ENDING_EXIT && result->status)
        snprintf(out.text, sizeof(out.text), "exit %" PRIu32, result->status);
    else if (result->ending == HF_ENDING_SIGNAL && name)
        snprintf(out.text, sizeof(out.text), "SIG%s", name);
    else
        snprintf(out.text, sizeof(out.text), "%s",
                 result->ending ? words[result->ending]
                                : past_state(run, false));
    return out;
}

static struct past_text span_print(int64_t ms)
{
    struct past_text out;

    if (ms >= 100 && ms < 10000)
        snprintf(out.text, sizeof(out.text), "%d.%ds", (int)(ms / 1000),
                 (int)(ms / 100 % 10));
    else
        snprintf(out.text, sizeof(out.text), "%s", age_print(ms).text);
    return out;
}

/* Without a result. Nobody knows when a job died, only when it was noticed. */
static struct past_text lasted(const struct past_run *run)
{
    int64_t since_ms = run->info.who.since_wall_ms;

    if (!run->has_ended && hold_stands(hold_state_of(&run->info)))
        return span_print(run->info.age_ms);
    if (since_ms > 0 && run->ended_ms >= since_ms &&
        run->end != HF_NOTICE_ENDED && run->end != HF_NOTICE_WAIT_ENDED)
        return span_print(run->ended_ms - since_ms);
    return (struct past_text){""};
}

struct past_text past_ran(const struct past_run *run)
{
    if (run->info.result.ending)
        return span_print(run->info.result.ran_ms);
    return hold_is_hold(&run->info) ? lasted(run) : (struct past_text){""};
}

struct past_text past_waited(const struct past_run *run)
{
    if (run->info.result.ending)
        return span_print(run->info.result.waited_ms);
    if (hold_is_hold(&run->info))
        return (struct past_text){""};
    return lasted(run);
}

/* How it ended, or its state now. */
const char *past_state(const struct past_run *run, bool is_json)
{
    enum hold_state state = hold_state_of(&run->info);

    if (run->has_ended)
        return is_json ? hf_notice_names[run->end] : hold_notice_text(run->end);
    if (run->info.kind == HF_WAITER && hold_stands(state))
        return "waiting";
    return hold_state_name(state);
}

void past_time_json(struct hf_json *json, const char *name, int64_t wall_ms)
{
    if (wall_ms)
        hf_json_text(
            json, name,
            hf_utc_print((struct hf_wall){hf_span_ms(wall_ms).ns}, 0).text);
    else
        hf_json_null(json, name);
}

void past_json(struct hf_json *json, const char *name,
               const struct past_run *run)
{
    hf_json_object(json, name);
    hf_json_text(json, "key", run->info.key);
    hf_json_text(json, "state", past_state(run, true));
    past_time_json(json, "ended", run->ended_ms);
    hold_record_json(json, &run->info);
    hf_json_bool(json, "failed", past_has_failed(run));
    hf_json_text(json, "outcome", hf_ending_names[run->info.result.ending]);
    if (run->info.result.ending) {
        hf_json_u64(json, "status", run->info.result.status);
        hf_json_i64(json, "ran_ms", run->info.result.ran_ms);
        hf_json_i64(json, "waited_ms", run->info.result.waited_ms);
    }
    hold_force_json(json, &run->force);
    hf_json_object_end(json);
}

void past_describe(const struct past_run *run, struct hf_buf *to)
{
    const struct hf_hold_info *info = &run->info;

    (void)hf_buf_printf(to, "from %s",
                        time_print(info->who.since_wall_ms).text);
    if (run->ended_ms)
        (void)hf_buf_printf(to, " to %s", time_print(run->ended_ms).text);
    (void)hf_buf_printf(to, " by %s's %s (pid %" PRIu32 " on %s); %s",
                        hf_user_name(info->who.uid).text, info->who.program,
                        info->who.pid, info->who.host, past_outcome(run).text);
    if (info->result.ending)
        (void)hf_buf_printf(to, ", ran %s, waited %s", past_ran(run).text,
                            past_waited(run).text);
}
