/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/follow.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
    BATCH = 1000, /* changes in one answer, at most */
    /* To read more, etcd would stall all locks for seconds. */
    BACKLOG_MAX = 100000 /* revisions */
};
/* An answer may come on top of a batch, and each change may bring a fact. */
_Static_assert(3 * BATCH + 8 <= HF_SINK_APPEND_MAX, "a batch must fit");

/* etcd keeps five minutes. A restart must find the revision of the last row. */
#define CHECKPOINT_EVERY hf_span_ms(120000)

static struct hf_time now_of(const struct hf_follow *follow)
{
    return follow->sys->steady(follow->sys);
}

/* A step of the wall clock counts only once add_times has made a row of it. */
static int64_t wall_ms_of(const struct hf_follow *follow)
{
    int64_t ms = follow->sys->wall(follow->sys).ns / 1000000;
    int64_t due_ms = now_of(follow).ns / 1000000 + follow->offset_ms;

    return follow->offset_ms && llabs(ms - due_ms) > HF_AUDIT_SKEW_MS ? due_ms
                                                                      : ms;
}

/* The revision after which to read, to continue behind this row. */
static uint64_t resume_after(const struct hf_audit_position *row)
{
    return row->revision - (row->epoch && row->index < HF_AUDIT_INDEX_BEHIND);
}

/* ---- the store ----------------------------------------------------------- */

/* The revisions of a sealed store may be repeats, so that is an error. */
static enum hf_err look(struct hf_follow *follow, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_EPOCH_SHOW,
                                 .in.epoch_show.skip_leases = true};
    struct hf_follow_look *look = &follow->look;

    look->at = now_of(follow);
    look->ms = wall_ms_of(follow);
    look->store.exists = false;
    if (follow->ask(follow, &request, error))
        return error->code;
    if (request.out.epoch.sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the store is sealed until its epoch is advanced");
    look->store = request.out.epoch;
    if (!look->store.exists)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the store has not been used yet");
    return HF_ERR_OK;
}

/* ---- the place ----------------------------------------------------------- */

static enum hf_err resume(struct hf_follow *follow, const char *lineage,
                          struct hf_error *error)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_sink *sink = follow->sink;

    memset(cursor, 0, sizeof(*cursor));
    if (sink->ops->last(sink, lineage, &cursor->last, error)) {
        follow->has_sink_failed = true;
        return error->code;
    }
    memcpy(cursor->last.lineage, lineage, sizeof(cursor->last.lineage));
    cursor->epoch = cursor->last.epoch;
    cursor->earliest_ms = cursor->last.epoch ? follow->resumed_ms : 0;
    cursor->after = resume_after(&cursor->last);
    if (cursor->after < cursor->last.revision)
        cursor->skip = cursor->last.index + 1;
    return HF_ERR_OK;
}

static void jump(struct hf_follow_cursor *cursor, uint32_t epoch,
                 uint64_t after, const char *cause)
{
    cursor->epoch = epoch;
    cursor->after = after;
    cursor->skip = 0;
    cursor->earliest_ms = 0;
    if (!cursor->gap)
        cursor->gap = cause;
}

/* Make the place fit the store, which may have been replaced or restored. */
static enum hf_err orient(struct hf_follow *follow,
                          const struct hf_epoch_info *store,
                          struct hf_error *error)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    if (strcmp(cursor->last.lineage, store->store_id) != 0 &&
        resume(follow, store->store_id, error))
        return error->code;
    if (store->restored_epoch > cursor->epoch)
        jump(cursor, store->restored_epoch, store->restored_after, "restored");
    /* No arbiter has noticed it, but an operator has advanced the epoch. */
    if (store->epoch > cursor->epoch && store->revision <= cursor->after)
        jump(cursor, store->epoch, store->revision - 1, "restored");
    if (store->epoch < cursor->epoch || store->store_revision < cursor->after)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the store has lost data: it is at epoch %" PRIu32
            ", revision %" PRIu64 ", and the trail at revision %" PRIu64
            "; run lockctl epoch advance --above=%" PRIu32,
            store->epoch, store->store_revision, cursor->after, cursor->epoch);
    if (follow->is_on_etcd &&
        store->store_revision - cursor->after > BACKLOG_MAX)
        jump(cursor, store->epoch, store->store_revision, "skipped");
    return HF_ERR_OK;
}

/* ---- rows ---------------------------------------------------------------- */

static void add_row(struct hf_follow *follow, struct hf_audit_row *row)
{
    row->at.epoch = follow->cursor.epoch;
    memcpy(row->at.lineage, follow->cursor.last.lineage,
           sizeof(row->at.lineage));
    memcpy(row->cluster, follow->cluster, sizeof(row->cluster));
    follow->cursor.last = row->at;
    follow->rows[follow->count++] = *row;
}

/* A row about the trail itself. */
static void add_fact(struct hf_follow *follow, const char *change,
                     const char *cause, uint64_t revision, int64_t time_ms)
{
    const struct hf_audit_position *last = &follow->cursor.last;
    struct hf_audit_row row = {.at.revision = revision,
                               .at.index = HF_AUDIT_INDEX_BEHIND,
                               .time_ms = time_ms,
                               .seen_ms = wall_ms_of(follow)};

    if (last->epoch == follow->cursor.epoch && last->revision == revision &&
        last->index >= HF_AUDIT_INDEX_BEHIND)
        row.at.index = last->index + 1;
    snprintf(row.change, sizeof(row.change), "%s", change);
    snprintf(row.cause, sizeof(row.cause), "%s", cause);
    add_row(follow, &row);
}

/* If the trail begins or has a gap here, say so. What follows has this time. */
static void add_start(struct hf_follow *follow, uint32_t epoch, int64_t time_ms)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    if (!cursor->epoch)
        cursor->epoch = epoch ? epoch : 1;
    if (!cursor->last.epoch)
        add_fact(follow, "watching", "", cursor->after, time_ms);
    else if (cursor->gap)
        add_fact(follow, "missed", cursor->gap, cursor->after, time_ms);
    cursor->gap = NULL;
}

/* If the current epoch has just begun, say so. */
static void add_epoch(struct hf_follow *follow,
                      const struct hf_epoch_info *store)
{
    if (store->epoch <= follow->cursor.epoch ||
        store->revision > follow->cursor.after)
        return;
    follow->cursor.epoch = store->epoch;
    add_fact(follow, "epoch", "", store->revision, store->at_wall_ms);
}

/* For a trail that begins with an action, whose record has no epoch. All
 * arbiters must choose the same, whenever they read it. */
static uint32_t first_epoch(const struct hf_follow *follow,
                            const struct hf_epoch_info *store)
{
    uint32_t least = follow->is_on_etcd ? 1000 : 100;

    return follow->cursor.after || store->epoch < least ? store->epoch : least;
}

static void add_change(struct hf_follow *follow,
                       const struct hf_epoch_info *store,
                       const struct hf_event *event)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    uint32_t epoch = event->info.who.epoch;
    struct hf_audit_row row;

    hf_audit_row_of(event, wall_ms_of(follow), &row);
    /* The last look has not seen it. */
    if (event->revision > store->store_revision &&
        cursor->earliest_ms < follow->look.ms)
        cursor->earliest_ms = follow->look.ms;
    if (follow->is_live)
        hf_audit_row_narrow(&cursor->earliest_ms, &row);
    if (event->revision == store->revision && event->kind == HF_EVENT_OUTDATED)
        row.time_ms = store->at_wall_ms;
    add_start(follow, epoch ? epoch : first_epoch(follow, store), row.time_ms);
    if (event->revision != cursor->after + 1)
        cursor->skip = 0;
    cursor->after = event->revision - 1;
    add_epoch(follow, store);
    /* An epoch that is over already shows only in its records. */
    if (epoch > cursor->epoch && epoch <= store->epoch && !cursor->skip) {
        cursor->epoch = epoch;
        add_fact(follow, "epoch", "", cursor->after, row.time_ms);
    }
    row.at.index = cursor->skip++;
    add_row(follow, &row);
}

static void add_answer(struct hf_follow *follow,
                       const struct hf_epoch_info *store,
                       const struct hf_request *answer)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    for (size_t i = 0; i < answer->out.watch.event_count; i++)
        add_change(follow, store, &answer->out.watch.events[i]);
    if (answer->out.watch.more)
        return;
    add_start(follow,
              answer->out.watch.revision >= store->revision ? store->epoch : 0,
              wall_ms_of(follow));
    cursor->after = answer->out.watch.revision;
    cursor->skip = 0;
    add_epoch(follow, store);
}

/* Facts that only the arbiter's own clock shows. */
static void add_times(struct hf_follow *follow,
                      const struct hf_follow_look *before)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_follow_look *now = &follow->look;
    struct hf_time at = now_of(follow);
    int64_t ms = follow->sys->wall(follow->sys).ns / 1000000;
    int64_t due_ms = at.ns / 1000000 + follow->offset_ms;
    bool has_stepped =
        follow->offset_ms && llabs(ms - due_ms) > HF_AUDIT_SKEW_MS;

    /* A thread that was held up between two clocks has seen no step. */
    if (!follow->is_live || !cursor->last.epoch || cursor->gap ||
        cursor->skip || hf_time_since(now_of(follow), at).ns > 10000000)
        return;
    follow->offset_ms = ms - at.ns / 1000000;
    if (has_stepped) {
        add_fact(follow, "clock", "", cursor->after, MAX(ms, due_ms));
        follow->rows[follow->count - 1].earliest_ms =
            MIN(ms, due_ms) - (due_ms - before->ms);
        follow->rows[follow->count - 1].step_ms = ms - due_ms;
        now->ms += ms - due_ms;
        if (cursor->earliest_ms)
            cursor->earliest_ms += ms - due_ms;
    } else if (!follow->count &&
               cursor->after >= before->store.store_revision &&
               hf_time_reached(cursor->checkpoint_at, now->at)) {
        add_fact(follow, "checkpoint", "", cursor->after, before->ms);
    }
}

static enum hf_err store_rows(struct hf_follow *follow, struct hf_error *error)
{
    if (follow->sink->ops->append(follow->sink, follow->rows, follow->count,
                                  error)) {
        follow->has_sink_failed = true;
        return error->code;
    }
    follow->cursor.checkpoint_at =
        hf_time_add(now_of(follow), CHECKPOINT_EVERY);
    return HF_ERR_OK;
}

/* ---- one step ------------------------------------------------------------ */

/* Make rows of the next changes. A live reader goes on until its turn ends. */
static enum hf_err gather(struct hf_follow *follow, struct hf_error *error)
{
    const struct hf_epoch_info *store = &follow->look.store;
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_request watch = {.kind = HF_REQUEST_WATCH};
    bool goes_on = true;

    if (cursor->after >= store->store_revision) {
        watch.out.watch.revision = cursor->after;
        add_answer(follow, store, &watch);
        goes_on = follow->is_live;
    }
    while (goes_on && follow->count < BATCH) {
        enum hf_err err;

        watch.in.watch =
            (struct hf_watch_in){.after = cursor->after,
                                 .until = cursor->after < store->store_revision
                                              ? store->store_revision
                                              : cursor->after + 1,
                                 .skip = cursor->skip,
                                 .most = BATCH,
                                 .is_for_trail = follow->is_live,
                                 .not_started = true};
        err = follow->ask(follow, &watch, error);
        goes_on =
            !err && watch.answer == HF_ANSWER_DONE && !watch.out.watch.missed;
        if (goes_on)
            add_answer(follow, store, &watch);
        else if (!err && watch.out.watch.compacted > cursor->after)
            jump(cursor,
                 watch.out.watch.compacted >= store->revision ? store->epoch
                                                              : cursor->epoch,
                 watch.out.watch.compacted, "compacted");
        hf_request_clear(&watch);
        if (err)
            return err;
        goes_on &= follow->is_live;
    }
    return HF_ERR_OK;
}

enum hf_err hf_follow_step(struct hf_follow *follow, bool *is_done,
                           struct hf_error *error)
{
    const struct hf_epoch_info *store = &follow->look.store;
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_follow_cursor start;
    struct hf_follow_look before;
    enum hf_err err = HF_ERR_OK;

    *is_done = false;
    follow->count = 0;
    /* Or a step of the clock during the first turn would go unnoticed. */
    if (follow->is_live && !follow->offset_ms)
        follow->offset_ms = wall_ms_of(follow) - now_of(follow).ns / 1000000;
    if (!follow->is_live || !store->exists)
        err = look(follow, error);
    if (err || orient(follow, store, error)) {
        follow->look.store.exists = false;
        return error->code;
    }
    start = *cursor;
    before = follow->look;
    /* The second look shows that no restore came in between. */
    err = gather(follow, error);
    if (!err)
        err = look(follow, error);
    if (err || store->epoch != before.store.epoch ||
        strcmp(store->store_id, before.store.store_id) != 0) {
        *cursor = start;
        follow->count = 0;
        follow->look.store.exists = false;
        return err;
    }
    add_times(follow, &before);
    if (follow->count && store_rows(follow, error))
        return error->code;
    *is_done = !cursor->gap && cursor->last.epoch &&
               cursor->after >= before.store.store_revision;
    if (*is_done) {
        follow->whole =
            cursor->after >= store->store_revision ? follow->look : before;
        follow->whole.store.store_revision = cursor->after;
    }
    return HF_ERR_OK;
}

void hf_follow_close_sink(struct hf_follow *follow)
{
    if (follow->sink)
        follow->sink->ops->close(follow->sink);
    follow->sink = NULL;
    follow->has_sink_failed = false;
    memset(&follow->cursor, 0, sizeof(follow->cursor));
}
