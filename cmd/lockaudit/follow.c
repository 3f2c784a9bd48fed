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
#define SILENCE_MAX hf_span_ms(5000)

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
                                     resume_after(&follow->place.last),
                                 .in.bookmark.remove = remove};

    if (!hf_supports(ends->transport, HF_FEATURE_BOOKMARKS))
        return HF_ERR_OK;
    memcpy(request.cluster, follow->cluster, sizeof(request.cluster));
    snprintf(request.key, sizeof(request.key), "%s", ends->name);
    if (hf_ask(ends->sys, ends->transport, &request, error))
        return error->code;
    follow->place.bookmark = request.in.bookmark.after;
    follow->place.bookmark_at = hf_time_add(now_of(follow), BOOKMARK_EVERY);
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
    err = hf_ask(ends->sys, ends->transport, &request, error);
    *store = request.out.epoch;
    if (!err && !store->exists)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the store %s has not been used yet",
                            ends->transport->place);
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
    request->in.watch.after = follow->place.after;
    request->in.watch.skip = follow->place.skip;
    request->in.watch.until = follow->place.target;
    request->in.watch.most = BATCH;
    hf_call_begin(ends->sys, ends->transport, request);
    if (!hf_call_wait(ends->sys, ends->transport, request,
                      hf_time_add(now_of(follow),
                                  is_paged ? SILENCE_MAX : hf_span_ms(0)))) {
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
    struct follow_place *place = &follow->place;
    struct hf_sink *sink = follow->ends->sink;

    memset(place, 0, sizeof(*place));
    if (sink->ops->last(sink, lineage, &place->last, error)) {
        follow->ends->has_sink_failed = true;
        return error->code;
    }
    memcpy(place->last.lineage, lineage, sizeof(place->last.lineage));
    place->epoch = place->last.epoch;
    place->after = resume_after(&place->last);
    if (place->after < place->last.revision)
        place->skip = place->last.index + 1;
    return HF_ERR_OK;
}

static void jump(struct follow_place *place, uint32_t epoch, uint64_t after,
                 const char *cause)
{
    place->epoch = epoch;
    place->after = after;
    place->skip = 0;
    place->target = 0;
    if (!place->gap)
        place->gap = cause;
}

/* Make the place fit the store, which may have been replaced or restored. */
static enum hf_err orient(struct follow *follow,
                          const struct hf_epoch_info *store,
                          struct hf_error *error)
{
    struct follow_place *place = &follow->place;

    if (strcmp(place->last.lineage, store->store_id) != 0 &&
        resume(follow, store->store_id, error))
        return error->code;
    if (store->restored_epoch > place->epoch)
        jump(place, store->restored_epoch, store->restored_after, "restored");
    /* No arbiter has noticed it, but an operator has advanced the epoch. */
    if (store->epoch > place->epoch && store->revision <= place->after)
        jump(place, store->epoch, store->revision - 1, "restored");
    if (store->epoch < place->epoch || store->store_revision < place->after)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the store has lost data: it is at epoch %" PRIu32
            ", revision %" PRIu64 ", and the trail at revision %" PRIu64
            "; run lockctl epoch advance --above=%" PRIu32,
            store->epoch, store->store_revision, place->after, place->epoch);
    return HF_ERR_OK;
}

/* ---- rows ---------------------------------------------------------------- */

static void add_row(struct follow *follow, struct hf_audit_row *row)
{
    row->at.epoch = follow->place.epoch;
    memcpy(row->at.lineage, follow->place.last.lineage,
           sizeof(row->at.lineage));
    memcpy(row->cluster, follow->cluster, sizeof(row->cluster));
    follow->place.last = row->at;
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
    struct follow_place *place = &follow->place;

    if (!place->epoch)
        place->epoch = epoch ? epoch : 1;
    if (!place->last.epoch)
        add_fact(follow, "watching", "", place->after, time_ms);
    else if (place->gap)
        add_fact(follow, "missed", place->gap, place->after, time_ms);
    place->gap = NULL;
}

/* If the current epoch has just begun, say so. */
static void add_epoch(struct follow *follow, const struct hf_epoch_info *store)
{
    if (store->epoch <= follow->place.epoch ||
        store->revision > follow->place.after)
        return;
    follow->place.epoch = store->epoch;
    add_fact(follow, "epoch", "", store->revision, store->at_wall_ms);
}

static void add_change(struct follow *follow, const struct hf_epoch_info *store,
                       const struct hf_event *event)
{
    struct follow_place *place = &follow->place;
    uint32_t epoch = event->info.who.epoch;
    struct hf_audit_row row;

    hf_audit_row_of(event, wall_ms_of(follow), &row);
    if (hf_supports(follow->ends->transport, HF_FEATURE_PAGED_WATCH))
        hf_audit_row_narrow(event, &place->min_hold_ms, &row);
    if (event->revision == store->revision)
        row.time_ms = store->at_wall_ms;
    add_start(follow, epoch, row.time_ms);
    if (event->revision != place->after + 1)
        place->skip = 0;
    place->after = event->revision - 1;
    add_epoch(follow, store);
    /* An epoch that is over already shows only in its records. */
    if (epoch > place->epoch && epoch <= store->epoch && !place->skip) {
        place->epoch = epoch;
        add_fact(follow, "epoch", "", place->after, row.time_ms);
    }
    row.at.index = place->skip++;
    add_row(follow, &row);
}

static void add_answer(struct follow *follow, const struct hf_epoch_info *store,
                       const struct hf_request *answer)
{
    struct follow_place *place = &follow->place;

    for (size_t i = 0; i < answer->out.watch.event_count; i++)
        add_change(follow, store, &answer->out.watch.events[i]);
    if (answer->out.watch.more || (!answer->out.watch.event_count &&
                                   answer->out.watch.revision < place->target))
        return;
    add_start(follow,
              answer->out.watch.revision >= store->revision ? store->epoch : 0,
              wall_ms_of(follow));
    place->after = answer->out.watch.revision;
    place->skip = 0;
    add_epoch(follow, store);
    if (place->after >= place->target &&
        place->after >= place->last.revision + CHECKPOINT_REVISIONS &&
        hf_supports(follow->ends->transport, HF_FEATURE_BOOKMARKS) &&
        hf_time_reached(place->checkpoint_at, now_of(follow)))
        add_fact(follow, "checkpoint", "", place->after, place->target_ms);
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
    follow->place.checkpoint_at = hf_time_add(now_of(follow), CHECKPOINT_EVERY);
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
    struct follow_place *place = &follow->place;
    uint32_t epoch = store->epoch;

    /* The second look shows that no restore came in between. */
    if (place->after >= place->target)
        request->out.watch.revision = place->after;
    else if (watch(follow, request, error) || look(follow, store, error))
        return error->code;
    if (store->epoch != epoch ||
        strcmp(store->store_id, place->last.lineage) != 0)
        return HF_ERR_OK;
    if (!request->out.watch.missed)
        add_answer(follow, store, request);
    else if (request->out.watch.compacted > place->after)
        jump(place,
             request->out.watch.compacted >= store->revision ? epoch
                                                             : place->epoch,
             request->out.watch.compacted, "compacted");
    return HF_ERR_OK;
}

enum hf_err follow_step(struct follow *follow, bool *is_done,
                        struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_WATCH};
    struct follow_place *place = &follow->place;
    struct hf_time now = now_of(follow);
    int64_t now_ms = wall_ms_of(follow);
    struct hf_epoch_info store;
    enum hf_err err;

    if (look(follow, &store, error) || orient(follow, &store, error))
        return error->code;
    /* The first one also shows that we may see all keys. */
    if ((!place->bookmark_at.ns ||
         (place->bookmark != resume_after(&place->last) &&
          hf_time_reached(place->bookmark_at, now))) &&
        follow_bookmark(follow, false, error))
        return error->code;
    if (!place->target) {
        place->target = store.store_revision;
        place->target_at = now;
        place->target_ms = now_ms;
    }
    follow->ends->count = 0;
    err = gather(follow, &store, &request, error);
    hf_request_clear(&request);
    if (err || (follow->ends->count && store_rows(follow, error)))
        return error->code;
    *is_done = place->target && place->after >= place->target;
    if (*is_done) {
        follow->whole_at = place->target_at;
        place->min_hold_ms = place->target_ms;
        place->target = 0;
    }
    return HF_ERR_OK;
}
