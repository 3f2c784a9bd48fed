/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the history of locks for a query; see source.h. There are three
 * sources: a sink, a trail and the embedded store. A trail is for one cluster,
 * and is read with TRAIL requests. The embedded store is read with WATCH
 * requests.
 *
 * The window is the time range that the query asks about. To emit a row is to
 * pass it to the caller.
 */
#include "audit/source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "audit/first_page.h"
#include "base/array.h"
#include "client/call.h"

enum { PAGE_ROWS = 8192 };
/* How many rows of a sink to look ahead, to find a row whose time is exact. */
enum { NEXT_ROWS = 16 };

struct reading {
    struct hf_source *source;
    int64_t now_ms;
    /* The EPOCH_SHOW request, with its answer if the store could be reached. */
    struct hf_request epoch;
    /*
     * The LIST request for the current holds. It is sent just before the final
     * `epoch` request, and only if `source->window` is set.
     */
    struct hf_request list;
    /* The store, and the revision up to which its changes are compacted. */
    struct hf_audit_position start;
    /* A gap row of the kind `gap` must precede the store's next change. */
    bool is_gap_due;
    enum hf_row_kind gap;
    /* The store was restored, and we have not yet emitted the gap for that. */
    bool is_restore_due;
    /* The epoch and revision at which the trail's last gap ended, as a token.
     */
    uint64_t gap_token;
};

static enum hf_err deliver_row(struct hf_source *source,
                               const struct hf_audit_row *row,
                               struct hf_error *error)
{
    return source->spans ? hf_spans_add(source->spans, row, error)
                         : source->take(source, row, error);
}

static enum hf_err emit_event(struct hf_source *source, enum hf_row_kind kind,
                              const struct hf_audit_position *at,
                              int64_t time_ms, struct hf_error *error)
{
    struct hf_audit_row row = {.at = *at, .kind = kind, .time_ms = time_ms};

    return deliver_row(source, &row, error);
}

static enum hf_err emit_row(struct hf_source *source,
                            const struct hf_audit_row *row,
                            struct hf_error *error)
{
    if (!row->key[0] ||
        hf_key_matches(row->key, source->key, source->is_exact_key))
        return deliver_row(source, row, error);
    if (!source->window || !hf_audit_row_reached_ms(row))
        return HF_ERR_OK;
    return emit_event(source, HF_ROW_CHECKPOINT, &row->at,
                      hf_audit_row_reached_ms(row), error);
}

/* ---- the sink ------------------------------------------------------------ */

/*
 * Try to prove that the sink is complete up to the end of the window. We have
 * read only the rows of the requested keys, and the last of them, `last`, may
 * be older than that end. But a row of any key proves that the sink is complete
 * up to that row. So look for a row of any key whose time is after the window
 * and whose position is between `last` and `limit`. If there is one, emit a
 * "checkpoint" row with its position and time.
 */
static enum hf_err prove_coverage(struct hf_source *source,
                                  const struct hf_audit_row *last,
                                  const struct hf_audit_position *limit,
                                  struct hf_error *error)
{
    struct hf_sink_query query = {.lineage = last->at.lineage,
                                  .after = last->at};
    struct hf_audit_row next[NEXT_ROWS];
    size_t count;

    if (!source->window || !last->at.epoch ||
        hf_audit_row_reached_ms(last) > source->window->last_ms)
        return HF_ERR_OK;
    query.from_ms = source->window->last_ms + 1;
    if (source->sink->ops->read(source->sink, &query, next, NEXT_ROWS, &count,
                                error))
        return error->code;
    for (size_t i = 0; i < count; i++) {
        int64_t ms = hf_audit_row_reached_ms(&next[i]);

        if (ms > source->window->last_ms &&
            hf_audit_position_compare(&next[i].at, limit) < 0)
            return emit_event(source, HF_ROW_CHECKPOINT, &next[i].at, ms,
                              error);
    }
    return HF_ERR_OK;
}

static enum hf_err emit_sink_row(struct hf_source *source,
                                 struct hf_audit_row *last,
                                 struct hf_audit_row *row,
                                 struct hf_error *error)
{
    if ((strcmp(row->at.lineage, last->at.lineage) != 0 ||
         row->earliest_ms == HF_AUDIT_UNBOUNDED_MS ||
         (!row->key[0] && row->kind != HF_ROW_CHECKPOINT)) &&
        prove_coverage(source, last, &row->at, error))
        return error->code;
    *last = *row;
    return emit_row(source, row, error);
}

static enum hf_err read_sink(struct hf_source *source, struct hf_error *error)
{
    struct hf_sink_query query = {.prefix = source->key};
    struct hf_audit_row *rows = calloc(PAGE_ROWS, sizeof(*rows));
    struct hf_audit_position end = {.epoch = UINT32_MAX};
    struct hf_audit_row last = {.token = 0};
    size_t count = PAGE_ROWS;
    enum hf_err err = HF_ERR_OK;

    if (!rows)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    while (!err && count == PAGE_ROWS) {
        err = source->sink->ops->read(source->sink, &query, rows, PAGE_ROWS,
                                      &count, error);
        for (size_t i = 0; !err && i < count; i++) {
            query.after = rows[i].at;
            err = emit_sink_row(source, &last, &rows[i], error);
        }
    }
    free(rows);
    if (err || prove_coverage(source, &last, &end, error))
        return error->code;
    return source->spans ? hf_spans_finish(source->spans, error) : HF_ERR_OK;
}

/* ---- the trail of an arbiter --------------------------------------------- */

/*
 * Adjust the requested times to the arbiter's clock, which the trail uses.
 * Returns true if our clock differs so much that the request must be sent
 * again.
 */
static bool adjust_for_skew(struct reading *reading,
                            const struct hf_request *page,
                            int64_t clock_offset_ms)
{
    struct hf_source *source = reading->source;
    struct hf_time_range *window = source->window;
    int64_t skew_ms = llabs(clock_offset_ms);

    /*
     * Choose a "now" that is later than all rows, whose times may be a
     * millisecond ahead of the arbiter's clock.
     */
    reading->now_ms = page->out.trail.now_ms + 3;
    if (window && source->is_now) {
        window->first_ms = window->last_ms = reading->now_ms;
    } else if (window && skew_ms > HF_AUDIT_SKEW_MS) {
        source->skew_ms = skew_ms;
        window->first_ms -= skew_ms + HF_AUDIT_SKEW_MS;
        window->last_ms += skew_ms + HF_AUDIT_SKEW_MS;
    } else if (source->from_ms && clock_offset_ms < -HF_AUDIT_SKEW_MS) {
        source->from_ms = MAX(source->from_ms - skew_ms, 1);
        return true;
    }
    return window && skew_ms > HF_AUDIT_SKEW_MS;
}

/* Fill in the keys and times of a TRAIL request. */
static void fill_trail_request(const struct reading *reading,
                               struct hf_request *page)
{
    const struct hf_source *source = reading->source;

    page->exact_key = source->is_exact_key;
    memcpy(page->key, source->key, sizeof(page->key));
    page->in.trail.last = source->last;
    page->in.trail.skip_runs = source->skip_runs;
    page->in.trail.from_ms = source->from_ms;
    page->in.trail.wants_runs = source->spans || source->take_run;
    if (source->window) {
        page->in.trail.from_ms =
            MAX(source->window->first_ms - HF_AUDIT_SKEW_MS, 0);
        page->in.trail.until_ms = source->is_now ? 0 : source->window->last_ms;
    }
}

static enum hf_err emit_page(struct reading *reading,
                             const struct hf_trail_out *out,
                             struct hf_error *error)
{
    struct hf_source *source = reading->source;

    for (size_t i = 0; i < out->job_count; i++) {
        if (!HF_ARRAY_RESERVE(source->jobs, source->job_count,
                              source->job_room))
            return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
        source->jobs[source->job_count++] = out->jobs[i];
    }
    source->hides |= out->hides;
    for (size_t i = 0; i < out->row_count; i++)
        if (emit_row(source, &out->rows[i], error))
            return error->code;
    for (size_t i = 0; i < out->run_count; i++) {
        const struct hf_run *run = &out->runs[i];

        if (!hf_key_matches(run->key, source->key, source->is_exact_key))
            continue;
        if (source->take_run)
            source->take_run(source, run);
        else if (source->spans && hf_spans_add_run(source->spans, run, error))
            return error->code;
    }
    return HF_ERR_OK;
}

/*
 * Emit the answer in `page`, fetch and emit all further pages, and clear
 * `page`.
 */
static enum hf_err emit_pages(struct reading *reading,
                              struct hf_transport *transport,
                              struct hf_request *page, struct hf_error *error)
{
    struct hf_trail_out first = page->out.trail;
    enum hf_err err = emit_page(reading, &page->out.trail, error);

    page->in.trail.revision = 0;
    while (!err && page->out.trail.more) {
        page->in.trail.after = page->out.trail.next;
        page->in.trail.after_run = page->out.trail.next_run;
        hf_request_clear(page);
        err = hf_call(reading->source->sys, transport, page, error);
        if (!err)
            err = emit_page(reading, &page->out.trail, error);
    }
    if (!err && first.watermark_ms && reading->source->window &&
        page->out.trail.next.epoch)
        err = emit_event(reading->source, HF_ROW_CHECKPOINT,
                         &page->out.trail.next, first.watermark_ms, error);
    hf_request_clear(page);
    return err;
}

/*
 * Make this TRAIL request wait until the trail has reached the current revision
 * of its cluster. Returns false if that revision cannot be read.
 */
static bool request_current_revision(const struct hf_source *source,
                                     struct hf_request *page)
{
    struct hf_request show = {.kind = HF_REQUEST_EPOCH_SHOW,
                              .in.epoch_show.skip_leases = true};
    struct hf_error ignored;
    bool is_known;

    memcpy(show.cluster, page->cluster, sizeof(show.cluster));
    is_known = !hf_call(source->sys, source->transport, &show, &ignored) &&
               !show.out.epoch.sealed;
    if (is_known) {
        page->in.trail.epoch = show.out.epoch.epoch;
        page->in.trail.revision = show.out.epoch.store_revision;
    }
    hf_request_clear(&show);
    return is_known;
}

static bool may_lack_runs(const struct hf_request *page)
{
    return page->out.trail.missing_ms ||
           (page->in.trail.from_ms && page->out.trail.clock_steps);
}

/*
 * Report what the trail of another cluster lacks before its first row and after
 * its last. Even if it has no rows about the keys, they may have been there in
 * those times.
 */
static void add_missing_ends(struct hf_spans *spans,
                             const struct hf_trail_out *out, bool is_current)
{
    if (out->missing_ms)
        hf_spans_add_cluster_gap(spans, 0, out->began_ms);
    if (!is_current)
        hf_spans_add_cluster_gap(spans, out->watermark_ms, INT64_MAX);
}

/*
 * Read the trails of the arbiter's other etcd clusters, because the keys may
 * have moved from one of those clusters. If the query has a window, the gaps
 * within each trail arrive as rows. If the query asks for summaries of jobs
 * (`source->last`), this function reports the gaps in
 * `source->may_lack_runs`.
 */
static enum hf_err read_other_trails(struct reading *reading,
                                     struct hf_transport *transport,
                                     const char *clusters,
                                     struct hf_error *error)
{
    struct hf_source *source = reading->source;
    struct hf_request page = {.kind = HF_REQUEST_TRAIL};
    /* For the present, the cluster that has the keys now is enough. */
    bool has_past_window = source->spans && source->window && !source->is_now;

    while (hf_map_next(&clusters, page.cluster, sizeof(page.cluster))) {
        bool is_current = false;

        if (strcmp(page.cluster, reading->epoch.cluster) == 0)
            continue;
        memset(&page.in, 0, sizeof(page.in));
        fill_trail_request(reading, &page);
        if (source->last || has_past_window)
            is_current = request_current_revision(source, &page);
        if (hf_call(source->sys, transport, &page, error))
            return error->code;
        is_current &= page.out.trail.is_current;
        if (source->last)
            source->may_lack_runs |= may_lack_runs(&page) || !is_current;
        if (has_past_window)
            add_missing_ends(source->spans, &page.out.trail, is_current);
        if (emit_pages(reading, transport, &page, error))
            return error->code;
    }
    return HF_ERR_OK;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct hf_job_totals *)a)->key,
                  ((const struct hf_job_totals *)b)->key);
}

/*
 * Merge the job summaries (counts of runs) that have the same key. A key that
 * has moved has one summary from the trail of each of its clusters.
 */
static void merge_summaries(struct hf_source *source)
{
    size_t count = 0;

    if (source->job_count)
        qsort(source->jobs, source->job_count, sizeof(*source->jobs), by_key);
    for (size_t i = 0; i < source->job_count; i++) {
        const struct hf_job_totals *job = &source->jobs[i];

        if (count && by_key(&source->jobs[count - 1], job) == 0) {
            source->jobs[count - 1].runs += job->runs;
            source->jobs[count - 1].failures += job->failures;
            source->jobs[count - 1].gave_up += job->gave_up;
        } else {
            memmove(&source->jobs[count++], job, sizeof(*job));
        }
    }
    source->job_count = count;
}

static enum hf_err read_trail(struct reading *reading, struct hf_error *error)
{
    const struct hf_epoch_info *store = &reading->epoch.out.epoch;
    struct hf_source *source = reading->source;
    struct hf_request page = {
        .kind = HF_REQUEST_TRAIL,
        .in.trail = {.after = reading->start, .epoch = store->epoch}};
    const struct hf_trail_out *out = &page.out.trail;
    struct hf_transport *other, *asked;
    int64_t clock_offset_ms;
    enum hf_err err;

    memcpy(page.cluster, reading->epoch.cluster, sizeof(page.cluster));
    if (store->exists && !store->sealed)
        page.in.trail.revision = store->store_revision;
    fill_trail_request(reading, &page);
    err = hf_trail_first_page(source->sys, source->transport, &page, &other,
                              &clock_offset_ms, error);
    asked = other ? other : source->transport;
    if (!err && adjust_for_skew(reading, &page, clock_offset_ms)) {
        hf_request_clear(&page);
        fill_trail_request(reading, &page);
        err = hf_call(source->sys, asked, &page, error);
    }
    /*
     * If the store is unreachable, return the store's error in two cases: the
     * trail has failed too, or there are several clusters. Only the store can
     * say which cluster has the key.
     */
    if (source->away.code && (err || strchr(out->clusters, ','))) {
        *error = source->away;
        err = error->code;
    }
    /*
     * A trail does not reach to the present while the store is sealed: the
     * trail then gets no more changes, although holds still end.
     */
    source->is_current =
        out->is_current && !source->away.code && !store->sealed;
    source->watermark_ms = out->watermark_ms;
    source->may_lack_runs = may_lack_runs(&page);
    reading->gap_token = out->gap_token;
    source->began_ms = out->began_ms;
    /*
     * Read the trails of the other clusters only if this cluster's trail has
     * rows. An empty trail does not even have a row that marks a gap. So the
     * rows of the other trails would make the history look complete, although
     * this cluster's part is missing.
     */
    if (!err && !source->cluster && !source->away.code && out->began_ms)
        err = read_other_trails(reading, asked, out->clusters, error);
    if (!err)
        err = emit_pages(reading, asked, &page, error);
    merge_summaries(source);
    hf_request_clear(&page);
    if (other)
        other->ops->close(other);
    return err;
}

/* ---- the embedded store -------------------------------------------------- */

/*
 * Emit the gap rows that are due before the change with this revision and time.
 */
static enum hf_err emit_gaps(struct reading *reading, uint64_t revision,
                             int64_t time_ms, struct hf_error *error)
{
    const struct hf_epoch_info *store = &reading->epoch.out.epoch;
    struct hf_audit_row row = {.at.epoch = store->restored_epoch,
                               .kind = HF_ROW_MISSED,
                               .cause = HF_WHY_RESTORED,
                               .time_ms = time_ms - 1};
    bool has_gap = reading->is_gap_due;

    reading->is_gap_due = false;
    if (!reading->source->began_ms)
        reading->source->began_ms = time_ms;
    if (has_gap && emit_event(reading->source, reading->gap, &reading->start,
                              time_ms - 1, error))
        return error->code;
    if (!reading->is_restore_due || revision <= store->restored_after)
        return HF_ERR_OK;
    reading->is_restore_due = false;
    if (!has_gap && store->epoch == store->restored_epoch)
        row.time_ms = store->at_wall_ms;
    return emit_row(reading->source, &row, error);
}

static struct hf_audit_row row_of(const struct reading *reading,
                                  const struct hf_event *event, int64_t seen_ms)
{
    struct hf_audit_row row;

    hf_audit_row_of(event, seen_ms, &row);
    row.at.epoch = event->info.who.epoch;
    memcpy(row.at.lineage, reading->start.lineage, sizeof(row.at.lineage));
    return row;
}

static enum hf_err emit_changes(struct reading *reading,
                                const struct hf_request *watch,
                                struct hf_error *error)
{
    for (size_t i = 0; i < watch->out.watch.event_count; i++) {
        const struct hf_event *event = &watch->out.watch.events[i];
        struct hf_audit_row row = row_of(reading, event, 0);

        if (event->revision > watch->in.watch.until)
            break;
        if (emit_gaps(reading, event->revision, row.time_ms, error) ||
            emit_row(reading->source, &row, error))
            return error->code;
    }
    return HF_ERR_OK;
}

/*
 * Read the changes of the embedded store with WATCH. The store answers at once
 * while it has changes, so if a request would have to wait, all changes have
 * been read.
 */
static enum hf_err read_changes(struct reading *reading, struct hf_error *error)
{
    struct hf_transport *transport = reading->source->transport;
    struct hf_request watch = {.kind = HF_REQUEST_WATCH,
                               .in.watch.not_started = true,
                               .in.watch.until =
                                   reading->epoch.out.epoch.store_revision};
    struct hf_sys *sys = reading->source->sys;
    enum hf_err err = HF_ERR_OK;

    while (!err && watch.in.watch.after < watch.in.watch.until) {
        hf_call_begin(sys, transport, &watch);
        if (!hf_call_wait(sys, transport, &watch, sys->steady(sys))) {
            hf_call_cancel(sys, transport, &watch);
            hf_request_clear(&watch);
            break;
        }
        if (watch.answer == HF_ANSWER_FAILED)
            err = hf_error_set(error, watch.error.code, "%s", watch.error.text);
        else
            err = emit_changes(reading, &watch, error);
        if (watch.out.watch.missed &&
            watch.out.watch.compacted > reading->start.revision) {
            if (!reading->is_gap_due)
                reading->gap = HF_ROW_MISSED;
            reading->is_gap_due = true;
            reading->start.revision = watch.out.watch.compacted;
        }
        if (watch.out.watch.missed &&
            watch.out.watch.compacted > reading->epoch.out.epoch.revision)
            reading->is_restore_due = false;
        hf_call_next_page(&watch);
        hf_request_clear(&watch);
    }
    reading->source->is_current = true;
    return err ? err : emit_gaps(reading, UINT64_MAX, reading->now_ms, error);
}

/* ---- the store ----------------------------------------------------------- */

/*
 * Emit a "held" row for a hold that the store lists at present. Without that
 * row we would miss a hold that is older than all changes that we have.
 *
 * The list can also have a hold whose holder has died or whose lease has
 * expired, because the embedded store keeps such a record until somebody else
 * wants the key. For such a hold, emit a "dead" row instead.
 */
static enum hf_err emit_current_hold(struct reading *reading,
                                     const struct hf_hold_info *info,
                                     struct hf_error *error)
{
    bool is_over = info->lease_known && (info->proof == HF_PROOF_DEAD ||
                                         info->lease_remaining_ms < 0);
    struct hf_event event = {.kind = HF_EVENT_ENDED, .info = *info};
    struct hf_audit_row row = row_of(reading, &event, reading->now_ms - 1);

    if (!info->token)
        return HF_ERR_OK;
    row.kind = is_over ? HF_ROW_DEAD : HF_ROW_HELD;
    /*
     * The start time in the store's record may come from another arbiter's
     * wrong clock. So avoid using that time for a hold that was granted after
     * the trail's last gap, that is, whose token is above `gap_token`. Give
     * such a hold the present time as its start. Nothing is lost by that:
     * either the trail has already sent us the hold's real start, or the hold
     * began after the window.
     */
    if (hf_supports(reading->source->transport, HF_FEATURE_TRAIL) &&
        info->token > reading->gap_token)
        row.who.since_wall_ms = row.time_ms;
    return emit_row(reading->source, &row, error);
}

static enum hf_err read_store(struct reading *reading, struct hf_error *error)
{
    const struct hf_request *list = &reading->list;
    struct hf_source *source = reading->source;
    enum hf_err err = hf_supports(source->transport, HF_FEATURE_TRAIL)
                          ? read_trail(reading, error)
                          : read_changes(reading, error);

    /*
     * Do not report the current holds if the store is sealed, because such a
     * store may have lost its last changes.
     */
    if (err || !source->is_current || !source->window ||
        reading->epoch.out.epoch.sealed)
        return err;
    for (size_t i = 0; !err && i < list->out.records.info_count; i++)
        err = emit_current_hold(reading, &list->out.records.infos[i], error);
    if (err || list->out.records.more)
        return err;
    return emit_event(reading->source, HF_ROW_PRESENT, &reading->start,
                      reading->now_ms - 1, error);
}

static enum hf_err read_epoch(struct reading *reading, struct hf_error *error)
{
    struct hf_source *source = reading->source;

    hf_request_clear(&reading->epoch);
    return hf_call(source->sys, source->transport, &reading->epoch, error);
}

/*
 * Send three requests: EPOCH_SHOW, which reports the store's epoch and
 * revision; a LIST of the current holds; and EPOCH_SHOW again. The changes are
 * later read up to the revision in the second EPOCH_SHOW. So if a hold ended
 * just before the LIST, we still read the change that ended it.
 */
static enum hf_err read_epoch_and_holds(struct reading *reading,
                                        struct hf_error *error)
{
    struct hf_source *source = reading->source;
    struct hf_request *list = &reading->list;

    reading->epoch.in.epoch_show.skip_leases = true;
    reading->epoch.exact_key = source->is_exact_key;
    memcpy(reading->epoch.key, source->key, HF_KEY_SIZE);
    /*
     * Use the cluster that the caller has named only if the query is for a
     * prefix. For a single key, let the arbiter choose the cluster that stores
     * the key, because any other cluster would report that nobody held the key.
     */
    if (source->cluster && !source->is_exact_key)
        snprintf(reading->epoch.cluster, sizeof(reading->epoch.cluster), "%s",
                 source->cluster);
    if (read_epoch(reading, error))
        return error->code;
    if (!source->window || reading->epoch.out.epoch.sealed)
        return HF_ERR_OK;
    list->in.list.limit = HF_STORE_LIST_MAX;
    list->in.list.all = true;
    memcpy(list->key, source->key, HF_KEY_SIZE);
    memcpy(list->cluster, reading->epoch.cluster, sizeof(list->cluster));
    if (hf_call(source->sys, source->transport, list, error))
        return error->code;
    return read_epoch(reading, error);
}

/* If the store is unreachable, an arbiter's trail may still answer. */
static enum hf_err read_store_or_trail(struct reading *reading,
                                       struct hf_error *error)
{
    const struct hf_epoch_info *epoch = &reading->epoch.out.epoch;
    struct hf_source *source = reading->source;
    bool has_store = source->transport && !source->away.code &&
                     !read_epoch_and_holds(reading, &source->away);

    source->is_unused = has_store && !epoch->exists;
    memcpy(source->lineage, epoch->store_id, sizeof(epoch->store_id));
    memcpy(reading->start.lineage, epoch->store_id, sizeof(epoch->store_id));
    reading->is_restore_due = epoch->restored_epoch != 0;
    if (has_store)
        return read_store(reading, error);
    if (source->transport && hf_err_is_outage(source->away.code) &&
        hf_supports(source->transport, HF_FEATURE_TRAIL))
        return read_trail(reading, error);
    *error = source->away;
    return error->code;
}

static enum hf_err read_once(struct hf_source *source, struct hf_error *error)
{
    struct reading reading = {.source = source,
                              .now_ms = source->now_ms,
                              .is_gap_due = true,
                              .gap = HF_ROW_WATCHING,
                              .epoch.kind = HF_REQUEST_EPOCH_SHOW,
                              .list.kind = HF_REQUEST_LIST};
    enum hf_err err;

    if (source->sink)
        return read_sink(source, error);
    err = read_store_or_trail(&reading, error);
    hf_request_clear(&reading.epoch);
    hf_request_clear(&reading.list);
    return err || !source->spans ? err : hf_spans_finish(source->spans, error);
}

enum hf_err hf_source_read(struct hf_source *source, struct hf_error *error)
{
    struct hf_spans *spans = source->spans;
    struct hf_time_range asked;

    if (!source->needs_certainty || source->is_now)
        return read_once(source, error);
    asked = spans->window;
    if (read_once(source, error))
        return error->code;
    /*
     * Widen the window by the steps of the clock, and read again. That is
     * repeated only if the second reading has found further steps.
     */
    for (;;) {
        int64_t stepped_ms = hf_coverage_steps_since(
            &spans->coverage, asked.first_ms - source->skew_ms);
        int64_t margin_ms = hf_add_saturated(stepped_ms, HF_AUDIT_SKEW_MS);

        if (stepped_ms <= source->stepped_ms)
            return HF_ERR_OK;
        source->stepped_ms = stepped_ms;
        source->skew_ms = 0;
        hf_spans_clear(spans);
        spans->window.first_ms =
            MAX(hf_add_saturated(asked.first_ms, -margin_ms), 0);
        spans->window.last_ms = hf_add_saturated(asked.last_ms, margin_ms);
        if (read_once(source, error))
            return error->code;
    }
}
