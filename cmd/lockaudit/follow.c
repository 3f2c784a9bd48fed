/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockaudit/follow.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/call.h"

enum {
    BATCH = 1000, /* changes in one answer, at most */
    /* Rows without a key come behind all changes of their revision. */
    INDEX_BEHIND = 1000000000,
    /* Renewals make revisions, but no rows. */
    CHECKPOINT_REVISIONS = 1000
};
_Static_assert(2 * BATCH + 3 <= HF_SINK_APPEND_MAX, "a batch must fit");

#define CHECKPOINT_EVERY hf_span_ms(60000)
#define BOOKMARK_EVERY hf_span_ms(10000)

static struct hf_time now_of(const struct follow *follow)
{
    return follow->ends->sys->steady(follow->ends->sys);
}

static int64_t wall_ms_of(const struct follow *follow)
{
    return follow->ends->sys->wall(follow->ends->sys).ns / 1000000;
}

/* The revision after which to read, to continue behind this row. */
static uint64_t resume_after(const struct hf_audit_position *row)
{
    return row->revision - (row->epoch && row->index < INDEX_BEHIND);
}

/* ---- the store ----------------------------------------------------------- */

enum hf_err follow_bookmark(struct follow *follow, bool remove,
                            struct hf_error *error)
{
    struct follow_ends *ends = follow->ends;
    struct hf_request request = {.kind = HF_REQUEST_BOOKMARK,
                                 .in.bookmark.after =
                                     resume_after(&follow->cursor.last),
                                 .in.bookmark.remove = remove};

    if (!hf_supports(ends->transport, HF_FEATURE_BOOKMARKS))
        return HF_ERR_OK;
    memcpy(request.cluster, follow->cluster, sizeof(request.cluster));
    snprintf(request.key, sizeof(request.key), "%s", ends->name);
    if (hf_call(ends->sys, ends->transport, &request, error))
        return error->code;
    follow->cursor.bookmark = request.in.bookmark.after;
    follow->cursor.bookmark_at = hf_time_add(now_of(follow), BOOKMARK_EVERY);
    return HF_ERR_OK;
}

/* The revisions of a sealed store may be repeats, so that is an error. */
static enum hf_err look(const struct follow *follow,
                        struct hf_epoch_info *store, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_EPOCH_SHOW,
                                 .in.epoch_show.skip_leases = true};
    struct follow_ends *ends = follow->ends;
    enum hf_err err;

    memcpy(request.cluster, follow->cluster, sizeof(request.cluster));
    err = hf_call(ends->sys, ends->transport, &request, error);
    *store = request.out.epoch;
    if (!err && !store->exists)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the store %s has not been used yet",
                            ends->transport->name);
    if (!err && store->sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the store is sealed until its epoch is advanced");
    return err;
}

/* Ask for the next changes. The caller clears `request`. */
static enum hf_err watch(struct follow *follow, struct hf_request *request,
                         struct hf_error *error)
{
    struct follow_ends *ends = follow->ends;
    bool is_paged = hf_supports(ends->transport, HF_FEATURE_PAGED_WATCH);

    memcpy(request->cluster, follow->cluster, sizeof(request->cluster));
    request->in.watch.after = follow->cursor.after;
    request->in.watch.skip = follow->cursor.skip;
    request->in.watch.until = follow->cursor.target;
    request->in.watch.most = BATCH;
    hf_call_begin(ends->sys, ends->transport, request);
    if (!hf_call_wait(ends->sys, ends->transport, request,
                      hf_time_add(now_of(follow),
                                  hf_call_watch_limit(ends->transport)))) {
        hf_call_cancel(ends->sys, ends->transport, request);
        hf_request_clear(request);
        /* The embedded store answers at once if it has changes. An arbiter is
         * silent if the last revisions were made by other users of its etcd;
         * the bookmark makes one that it sees. */
        request->out.watch.revision =
            is_paged ? request->in.watch.after : request->in.watch.until;
        return follow_bookmark(follow, false, error);
    }
    if (request->answer == HF_ANSWER_FAILED) {
        *error = request->error;
        return error->code;
    }
    if (request->out.watch.event_count > BATCH)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the arbiter sends more changes than were asked for");
    return HF_ERR_OK;
}

/* ---- the place ----------------------------------------------------------- */

static enum hf_err resume(struct follow *follow, const char *lineage,
                          struct hf_error *error)
{
    struct follow_cursor *cursor = &follow->cursor;
    struct hf_sink *sink = follow->ends->sink;

    memset(cursor, 0, sizeof(*cursor));
    if (sink->ops->last(sink, lineage, &cursor->last, error)) {
        follow->ends->has_sink_failed = true;
        return error->code;
    }
    memcpy(cursor->last.lineage, lineage, sizeof(cursor->last.lineage));
    cursor->epoch = cursor->last.epoch;
    cursor->after = resume_after(&cursor->last);
    if (cursor->after < cursor->last.revision)
        cursor->skip = cursor->last.index + 1;
    return HF_ERR_OK;
}

static void jump(struct follow_cursor *cursor, uint32_t epoch, uint64_t after,
                 const char *cause)
{
    cursor->epoch = epoch;
    cursor->after = after;
    cursor->skip = 0;
    cursor->target = 0;
    if (!cursor->gap)
        cursor->gap = cause;
}

/* Make the place fit the store, which may have been replaced or restored. */
static enum hf_err orient(struct follow *follow,
                          const struct hf_epoch_info *store,
                          struct hf_error *error)
{
    struct follow_cursor *cursor = &follow->cursor;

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
    return HF_ERR_OK;
}

/* ---- rows ---------------------------------------------------------------- */

static void add_row(struct follow *follow, struct hf_audit_row *row)
{
    row->at.epoch = follow->cursor.epoch;
    memcpy(row->at.lineage, follow->cursor.last.lineage,
           sizeof(row->at.lineage));
    memcpy(row->cluster, follow->cluster, sizeof(row->cluster));
    follow->cursor.last = row->at;
    follow->ends->rows[follow->ends->count++] = *row;
}

/* A row about the trail itself. */
static void add_fact(struct follow *follow, const char *change,
                     const char *cause, uint64_t revision, int64_t time_ms)
{
    struct hf_audit_row row = {.at.revision = revision,
                               .at.index = INDEX_BEHIND,
                               .time_ms = time_ms,
                               .seen_ms = wall_ms_of(follow)};

    snprintf(row.change, sizeof(row.change), "%s", change);
    snprintf(row.cause, sizeof(row.cause), "%s", cause);
    add_row(follow, &row);
}

/* If the trail begins or has a gap here, say so. What follows has this time. */
static void add_start(struct follow *follow, uint32_t epoch, int64_t time_ms)
{
    struct follow_cursor *cursor = &follow->cursor;

    if (!cursor->epoch)
        cursor->epoch = epoch ? epoch : 1;
    if (!cursor->last.epoch)
        add_fact(follow, "watching", "", cursor->after, time_ms);
    else if (cursor->gap)
        add_fact(follow, "missed", cursor->gap, cursor->after, time_ms);
    cursor->gap = NULL;
}

/* If the current epoch has just begun, say so. */
static void add_epoch(struct follow *follow, const struct hf_epoch_info *store)
{
    if (store->epoch <= follow->cursor.epoch ||
        store->revision > follow->cursor.after)
        return;
    follow->cursor.epoch = store->epoch;
    add_fact(follow, "epoch", "", store->revision, store->at_wall_ms);
}

static void add_change(struct follow *follow, const struct hf_epoch_info *store,
                       const struct hf_event *event)
{
    struct follow_cursor *cursor = &follow->cursor;
    uint32_t epoch = event->info.who.epoch;
    struct hf_audit_row row;

    hf_audit_row_of(event, wall_ms_of(follow), &row);
    if (hf_supports(follow->ends->transport, HF_FEATURE_PAGED_WATCH))
        hf_audit_row_narrow(event, &cursor->earliest_ms, &row);
    if (event->revision == store->revision)
        row.time_ms = store->at_wall_ms;
    add_start(follow, epoch, row.time_ms);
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

static void add_answer(struct follow *follow, const struct hf_epoch_info *store,
                       const struct hf_request *answer)
{
    struct follow_cursor *cursor = &follow->cursor;

    for (size_t i = 0; i < answer->out.watch.event_count; i++)
        add_change(follow, store, &answer->out.watch.events[i]);
    if (answer->out.watch.more || (!answer->out.watch.event_count &&
                                   answer->out.watch.revision < cursor->target))
        return;
    add_start(follow,
              answer->out.watch.revision >= store->revision ? store->epoch : 0,
              wall_ms_of(follow));
    cursor->after = answer->out.watch.revision;
    cursor->skip = 0;
    add_epoch(follow, store);
    if (cursor->after >= cursor->target &&
        cursor->after >= cursor->last.revision + CHECKPOINT_REVISIONS &&
        hf_supports(follow->ends->transport, HF_FEATURE_BOOKMARKS) &&
        hf_time_reached(cursor->checkpoint_at, now_of(follow)))
        add_fact(follow, "checkpoint", "", cursor->after, cursor->target_ms);
}

static enum hf_err store_rows(struct follow *follow, struct hf_error *error)
{
    struct follow_ends *ends = follow->ends;
    const struct hf_audit_row *first = ends->rows;

    if (ends->sink->ops->append(ends->sink, first, ends->count, error)) {
        ends->has_sink_failed = true;
        return error->code;
    }
    follow->rows += ends->count;
    follow->cursor.checkpoint_at =
        hf_time_add(now_of(follow), CHECKPOINT_EVERY);
    if (strcmp(first->change, "missed") == 0) {
        follow->gaps++;
        fprintf(stderr,
                "lockaudit: the trail has a gap up to revision %" PRIu64
                " of epoch %" PRIu32 ": %s%s was %s\n",
                first->at.revision, first->at.epoch,
                follow->cluster[0] ? "cluster " : "the store", follow->cluster,
                first->cause);
    }
    return HF_ERR_OK;
}

/* ---- one step ------------------------------------------------------------ */

static enum hf_err gather(struct follow *follow, struct hf_epoch_info *store,
                          struct hf_request *request, struct hf_error *error)
{
    struct follow_cursor *cursor = &follow->cursor;
    uint32_t epoch = store->epoch;

    /* The second look shows that no restore came in between. */
    if (cursor->after >= cursor->target)
        request->out.watch.revision = cursor->after;
    else if (watch(follow, request, error) || look(follow, store, error))
        return error->code;
    if (store->epoch != epoch ||
        strcmp(store->store_id, cursor->last.lineage) != 0)
        return HF_ERR_OK;
    if (!request->out.watch.missed)
        add_answer(follow, store, request);
    else if (request->out.watch.compacted > cursor->after)
        jump(cursor,
             request->out.watch.compacted >= store->revision ? epoch
                                                             : cursor->epoch,
             request->out.watch.compacted, "compacted");
    return HF_ERR_OK;
}

enum hf_err follow_step(struct follow *follow, bool *is_done,
                        struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_WATCH};
    struct follow_cursor *cursor = &follow->cursor;
    struct hf_time now = now_of(follow);
    int64_t now_ms = wall_ms_of(follow);
    struct hf_epoch_info store;
    enum hf_err err;

    if (look(follow, &store, error) || orient(follow, &store, error))
        return error->code;
    /* The first one also shows that we may see all keys. */
    if ((!cursor->bookmark_at.ns ||
         (cursor->bookmark != resume_after(&cursor->last) &&
          hf_time_reached(cursor->bookmark_at, now))) &&
        follow_bookmark(follow, false, error))
        return error->code;
    if (!cursor->target) {
        cursor->target = store.store_revision;
        cursor->target_at = now;
        cursor->target_ms = now_ms;
    }
    follow->ends->count = 0;
    err = gather(follow, &store, &request, error);
    hf_request_clear(&request);
    if (err || (follow->ends->count && store_rows(follow, error)))
        return error->code;
    *is_done = cursor->target && cursor->after >= cursor->target;
    if (*is_done) {
        follow->whole_at = cursor->target_at;
        cursor->earliest_ms = cursor->target_ms;
        cursor->target = 0;
    }
    return HF_ERR_OK;
}
