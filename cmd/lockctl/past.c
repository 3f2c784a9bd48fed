/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/past.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/ask.h"
#include "client/user.h"
#include "cmd/lockctl/hold.h"

/* How long an arbiter may take to report changes that it already has. It stays
 * silent if the last revisions changed no record of a lock. */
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

    if (open)
        drop(&past->open, open);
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
        append(past, &past->runs, &run);
        return;
    }
}

static void begin(struct past *past, const struct hf_notice *notice)
{
    struct past_run run = {.info = notice->info};
    struct past_run *wait = find(past, &notice->info);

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
           (!past->is_whole || !key[size] || hf_key_command_size(key) == size);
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
    request->after = request->missed ? request->compacted : request->revision;
    hf_request_clear(request);
}

static enum hf_err read_changes(struct lockctl *ctl, struct past *past,
                                struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_WATCH};
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW};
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
        quiet = QUIET;
        /* Only history says how far back the store remembers any key. */
        if (ctl->opts.command->id != LOCKCTL_HISTORY)
            memcpy(request.key, past->key, strlen(past->key) + 1);
    }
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
    hf_ask_cancel(&ctl->sys, ctl->transport, &request);
    hf_request_clear(&request);
    return HF_ERR_OK;
}

/* Add what exists now. Its start may be older than the changes, and only this
 * tells whether its holder is alive. */
static void add_current(struct past *past, const struct hf_hold_info *info)
{
    struct past_run run = {.info = *info};

    if (info->kind == HF_FLOOR || !is_asked_for(past, info->key))
        return;
    for (size_t i = 0; i < past->runs.count; i++) {
        struct past_run *known = &past->runs.list[i];

        if (known->info.kind != info->kind ||
            memcmp(known->info.who.grant, info->who.grant,
                   sizeof(info->who.grant)) != 0)
            continue;
        if (!known->has_ended)
            known->info = *info;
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
        past->open.list[i].info.lease_known = true;
        append(past, &past->runs, &past->open.list[i]);
    }
    for (size_t i = 0; i < list.info_count; i++)
        add_current(past, &list.infos[i]);
    hf_request_clear(&list);
    if (!err && !ctl->transport->is_file)
        err = read_forces(ctl, past, error);
    if (!err && past->failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    if (past->runs.count)
        qsort(past->runs.list, past->runs.count, sizeof(*past->runs.list),
              by_start);
    return err;
}

void past_clear(struct past *past)
{
    free(past->runs.list);
    free(past->open.list);
    memset(past, 0, sizeof(*past));
}

struct hf_utc_text past_time(int64_t wall_ms)
{
    struct hf_wall wall = {hf_span_ms(wall_ms).ns};

    return wall_ms ? hf_utc_print(wall, 0) : (struct hf_utc_text){""};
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
        hf_json_text(json, name, past_time(wall_ms).text);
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
    hold_force_json(json, &run->force);
    hf_json_object_end(json);
}

void past_describe(const struct past_run *run, struct hf_buf *to)
{
    const struct hf_hold_info *info = &run->info;

    (void)hf_buf_printf(to, "from %s", hf_hold_since(info).text);
    if (run->ended_ms)
        (void)hf_buf_printf(to, " to %s", past_time(run->ended_ms).text);
    (void)hf_buf_printf(to, " by %s's %s (pid %" PRIu32 " on %s); %s",
                        hf_user_name(info->who.uid).text, info->who.program,
                        info->who.pid, info->who.host, past_state(run, false));
}
