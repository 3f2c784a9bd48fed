/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockaudit tail: copies the lock history into a sink, such as an SQLite file
 * or an archive. The history comes either from the embedded store, or from an
 * arbiter's trail. The command copies rows in batches, from each etcd cluster
 * in turn. It retries after errors and writes metrics. It needs no signal
 * handlers, because it is safe to kill at any moment
 * (docs/internals/audit-tail.md).
 */
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "audit/first_page.h"
#include "audit/follow.h"
#include "base/file.h"
#include "client/call.h"
#include "client/open.h"
#include "cmd/lockaudit/lockaudit.h"
#include "cmd/lockaudit/policy.h"

/*
 * PAUSE_MS is the pause after an error or after catching up with the store. The
 * pause for a failing cluster can grow up to PAUSE_MAX_MS. ClickHouse, one kind
 * of sink, recommends at most about one insert per second.
 */
enum { PAUSE_MS = 1000, PAUSE_MAX_MS = 30000 };
/* With --from-policy all servers copy, so each pauses longer. Before one
 * records a gap, the others get GAP_DELAY to fill it. */
enum { SHARED_PAUSE_MS = 5000 };
#define GAP_DELAY hf_duration_ms(35000)
#define MAP_EVERY hf_duration_ms(60000)

/* The state of copying for one etcd cluster. */
struct progress {
    char cluster[HF_CLUSTER_NAME_SIZE];
    /*
     * The position of the last row that was copied. If its lineage (the store's
     * id) is empty, the position must be read from the sink.
     */
    struct hf_audit_position last;
    /*
     * We know that there was no change after the position `quiet_after`, up to
     * the revision `quiet_until`.
     */
    struct hf_audit_position quiet_after;
    uint64_t quiet_until;
    struct hf_time watermark_at; /* the sink has everything up to this time */
    uint64_t rows;               /* written so far */
    uint64_t gaps;
    struct hf_time at;      /* when the next batch is due */
    enum hf_err last_error; /* the error that was last logged, or OK */
    /* Our clock differs from the arbiter's, and we have logged that. */
    bool is_skewed;
    bool has_watermark; /* watermark_at is more than the time at which we began
                         */
    char trouble[HF_ERROR_TEXT_MAX]; /* the error of the last batch, or "" */
    /* When to record the gap that follows the position `gap_after`, or 0. */
    struct hf_time gap_due;
    struct hf_audit_position gap_after;
};

struct tail {
    /*
     * `follow` must be the first member. It copies the changes of the embedded
     * store. When we copy an arbiter's trail instead, we use only its sink and
     * its buffer of rows.
     */
    struct hf_follow follow;
    struct lockaudit *audit;
    struct hf_transport *transport;
    const char *name;
    struct progress per_cluster[HF_CLUSTERS_MAX];
    size_t count;
    char clusters[HF_MAP_LIST_SIZE];
    /* When to ask for the list of clusters again; 0 before the first answer. */
    struct hf_time map_at;
    enum hf_err last_metrics_error;
    const char *own_sink; /* from --sink or the environment, or NULL */
    enum hf_err last_report_error;
};

static struct hf_time now_of(const struct tail *tail)
{
    return tail->follow.sys->steady(tail->follow.sys);
}

/* Whether the sink is the policy's, to which other servers write too. */
static bool is_shared(const struct tail *tail)
{
    return tail->audit->policy.audit[0] != '\0';
}

/*
 * Reset the state of copying, and set it up for the clusters that `list` names.
 * An empty list stands for a single store without a name.
 */
static void set_clusters(struct tail *tail, const char *list)
{
    snprintf(tail->clusters, sizeof(tail->clusters), "%s", list);
    memset(tail->per_cluster, 0, sizeof(tail->per_cluster));
    tail->count = 0;
    do {
        struct progress *progress = &tail->per_cluster[tail->count++];

        progress->watermark_at = now_of(tail);
        (void)hf_map_next(&list, progress->cluster, sizeof(progress->cluster));
    } while (*list && tail->count < HF_CLUSTERS_MAX);
}

static enum hf_err find_clusters(struct tail *tail, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_MAP_SHOW};
    enum hf_err err;

    if (tail->audit->cluster || !hf_time_reached(tail->map_at, now_of(tail)))
        return HF_ERR_OK;
    err = hf_call(tail->follow.sys, tail->transport, &request, error);
    if (!err && request.out.maps.count &&
        strcmp(tail->clusters, request.out.maps.items->config.clusters) != 0)
        set_clusters(tail, request.out.maps.items->config.clusters);
    hf_request_clear(&request);
    /*
     * The error USAGE only means that this kind of store has no list of
     * clusters. After any other error, keep using the list that we fetched
     * last. If we have never fetched a list, return the error.
     */
    if (err && err != HF_ERR_USAGE && !tail->map_at.ns)
        return err;
    tail->map_at = hf_time_add(now_of(tail), MAP_EVERY);
    return HF_ERR_OK;
}

/*
 * The callback `ask` of struct hf_follow, which sends a request to the store.
 * The embedded store answers a WATCH at once if there are changes. A WATCH
 * without an immediate answer has therefore found none. We cancel such a WATCH,
 * and report that there are no changes up to the requested revision.
 */
static enum hf_err ask_store(struct hf_follow *follow,
                             struct hf_request *request, struct hf_error *error)
{
    struct tail *tail = (struct tail *)follow;

    if (request->kind != HF_REQUEST_WATCH)
        return hf_call(follow->sys, tail->transport, request, error);
    hf_call_begin(follow->sys, tail->transport, request);
    if (!hf_call_wait(follow->sys, tail->transport, request, now_of(tail))) {
        hf_call_cancel(follow->sys, tail->transport, request);
        hf_request_clear(request);
        request->out.watch.revision = request->in.watch.until;
    }
    if (request->answer != HF_ANSWER_FAILED)
        return HF_ERR_OK;
    *error = request->error;
    return error->code;
}

/* Whether we know that the sink has all changes up to the position `at`. */
static bool is_covered(const struct progress *progress,
                       const struct hf_audit_position *at)
{
    if (at->epoch != progress->last.epoch)
        return false;
    if (at->revision == progress->last.revision &&
        progress->last.index >= HF_AUDIT_INDEX_BEHIND - 1)
        return true;
    return hf_audit_position_compare(&progress->quiet_after, &progress->last) ==
               0 &&
           at->revision <= progress->quiet_until;
}

/*
 * Remember that the sink has all changes up to the store's current revision.
 * With --once or a shared sink, also write that fact into the sink, as a
 * "checkpoint" row. If the arbiter's trail is later wiped and begins anew at
 * this revision, the checkpoint tells the next run of tail that no change is
 * missing.
 *
 * Rows of the same revision are ordered by their index. The changes of keys
 * come first. Rows about the trail itself, such as its start, have an index of
 * at least HF_AUDIT_INDEX_BEHIND. The checkpoint gets an index between these
 * two groups.
 */
static void record_caught_up(struct tail *tail, struct progress *progress,
                             const struct hf_epoch_info *store,
                             int64_t watermark_ms)
{
    struct hf_follow *batch = &tail->follow;
    struct hf_audit_row row = {.at = progress->last,
                               .kind = HF_ROW_CHECKPOINT,
                               .time_ms = watermark_ms,
                               .seen_ms = watermark_ms};

    if (store->epoch != progress->last.epoch)
        return;
    progress->quiet_after = progress->last;
    progress->quiet_until = store->store_revision;
    row.at.revision = store->store_revision;
    row.at.index = HF_AUDIT_INDEX_BEHIND - 1;
    memcpy(row.cluster, progress->cluster, sizeof(row.cluster));
    if ((tail->audit->tail.is_once || is_shared(tail)) && watermark_ms &&
        batch->count < HF_SINK_APPEND_MAX &&
        hf_audit_position_compare(&row.at, &progress->last) > 0)
        batch->rows[batch->count++] = row;
}

enum page_end { END_OF_PAGE, END_OF_BATCH, END_OF_TRAIL };

/*
 * Add rows from `page` to the batch until the batch is full. Skip rows whose
 * lineage (store id) is not that of the current store.
 *
 * End the batch early where *unconfirmed* changes begin. Those are changes that
 * this arbiter read from etcd too late to know when they happened. The next
 * batch can then come from another arbiter that read them in time.
 */
static enum page_end take_page(struct hf_follow *batch,
                               struct progress *progress,
                               const struct hf_trail_out *page)
{
    for (size_t i = 0; i < page->row_count; i++) {
        struct hf_audit_row *row = &batch->rows[batch->count];

        if (batch->count == HF_SINK_APPEND_MAX ||
            (batch->count && !hf_audit_row_is_unconfirmed(row - 1) &&
             hf_audit_row_is_unconfirmed(&page->rows[i])))
            return END_OF_BATCH;
        if (strcmp(page->rows[i].at.lineage, progress->last.lineage) != 0)
            continue;
        *row = page->rows[i];
        /*
         * A "watching" row marks the start of the arbiter's trail. If the sink
         * already has earlier rows, turn this row into one that says that
         * changes are missing, unless we know that nothing happened between
         * those rows and this one.
         */
        if (progress->last.epoch && row->kind == HF_ROW_WATCHING) {
            if (is_covered(progress, &row->at))
                continue;
            row->kind = HF_ROW_MISSED;
            row->cause = HF_WHY_DELETED;
        }
        progress->last = row->at;
        batch->count++;
    }
    return page->more ? END_OF_PAGE : END_OF_TRAIL;
}

/*
 * If the arbiter's clock differs from ours, we cannot tell which one is right.
 * Whoever reads the sink later cannot compare the two clocks any more, so mark
 * the times in the batch's rows as uncertain.
 */
static void allow_for_skew(struct hf_follow *batch, struct progress *progress,
                           int64_t skew_ms)
{
    bool is_skewed = skew_ms > HF_AUDIT_SKEW_MS;

    if (is_skewed && !progress->is_skewed)
        fprintf(stderr,
                "lockaudit: the clocks of this machine and the arbiter differ "
                "by %" PRId64 " s, so the copied times are marked as "
                "uncertain; set both clocks right\n",
                hf_add_saturated(skew_ms, 500) / 1000);
    progress->is_skewed = is_skewed;
    for (size_t i = 0; is_skewed && i < batch->count; i++)
        hf_audit_row_widen(&batch->rows[i],
                           hf_add_saturated(skew_ms, HF_AUDIT_SKEW_MS));
}

/*
 * Fill the batch with the trail's rows after progress->last. The arbiter first
 * waits until its trail has reached the revision in `store`.
 */
static enum hf_err read_trail(struct tail *tail, struct progress *progress,
                              const struct hf_epoch_info *store, bool *is_done,
                              struct hf_error *error)
{
    struct hf_follow *batch = &tail->follow;
    struct hf_request page = {.kind = HF_REQUEST_TRAIL,
                              .in.trail = {.after = progress->last,
                                           .epoch = store->epoch,
                                           .revision = store->store_revision}};
    struct hf_transport *other;
    enum page_end end = END_OF_BATCH;
    int64_t clock_offset_ms;
    enum hf_err err;

    memcpy(page.cluster, progress->cluster, sizeof(page.cluster));
    err = hf_trail_first_page(batch->sys, tail->transport, &page, &other,
                              &clock_offset_ms, error);
    if (!err && page.out.trail.hides)
        err = hf_error_set(error, HF_ERR_DENIED,
                           "the sink would lack reserved keys; each class that "
                           "reserves some must name you (allow, operators)");
    while (!err) {
        end = take_page(batch, progress, &page.out.trail);
        if (end != END_OF_PAGE)
            break;
        page.in.trail.after = page.out.trail.next;
        hf_request_clear(&page);
        err =
            hf_call(batch->sys, other ? other : tail->transport, &page, error);
    }
    *is_done = end == END_OF_TRAIL;
    if (!err && *is_done && !page.out.trail.is_current) {
        *is_done = false;
        if (!batch->count)
            err = hf_error_set(error, HF_ERR_UNAVAILABLE,
                               "the arbiter's trail is behind; see its log");
    }
    if (!err && *is_done)
        record_caught_up(tail, progress, store, page.out.trail.watermark_ms);
    if (!err)
        allow_for_skew(batch, progress, llabs(clock_offset_ms));
    hf_request_clear(&page);
    if (other)
        other->ops->close(other);
    return err;
}

/*
 * End the batch before its first gap, unless the sink has ended at `sink_end`
 * for GAP_DELAY. Our arbiter may be new or may have been down, and another
 * server may have the missing rows. Returns whether the batch was cut.
 */
static bool postpone_gap(struct tail *tail, struct progress *progress,
                         const struct hf_audit_position *sink_end)
{
    struct hf_follow *batch = &tail->follow;
    size_t count = 0;

    while (count < batch->count && batch->rows[count].kind != HF_ROW_MISSED)
        count++;
    if (count == batch->count)
        return false;
    if (!progress->gap_due.ns ||
        hf_audit_position_compare(&progress->gap_after, sink_end) != 0) {
        progress->gap_after = *sink_end;
        progress->gap_due = hf_time_add(now_of(tail), GAP_DELAY);
    }
    if (hf_time_reached(progress->gap_due, now_of(tail)))
        return false;
    batch->count = count;
    return true;
}

static enum hf_err copy_trail(struct tail *tail, struct progress *progress,
                              bool *is_done, struct hf_error *error)
{
    struct hf_request show_epoch = {.kind = HF_REQUEST_EPOCH_SHOW,
                                    .in.epoch_show.skip_leases = true};
    const struct hf_epoch_info *store = &show_epoch.out.epoch;
    struct hf_follow *batch = &tail->follow;
    struct hf_sink *sink = batch->sink;
    struct hf_audit_position sink_end;

    batch->count = 0;
    memcpy(show_epoch.cluster, progress->cluster, sizeof(show_epoch.cluster));
    if (hf_call(batch->sys, tail->transport, &show_epoch, error))
        return error->code;
    if (store->sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the store is sealed until its epoch is advanced");
    if (!store->exists)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the store has not been used yet");
    if (is_shared(tail) || strcmp(progress->last.lineage, store->store_id) != 0)
        batch->has_sink_failed =
            sink->ops->last(sink, store->store_id, &progress->last, error);
    memcpy(progress->last.lineage, store->store_id, sizeof(store->store_id));
    sink_end = progress->last;
    if (batch->has_sink_failed ||
        read_trail(tail, progress, store, is_done, error))
        return error->code;
    if (is_shared(tail) && postpone_gap(tail, progress, &sink_end)) {
        *is_done = false;
        if (!batch->count)
            return hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "this server lacks the next changes, which another may have");
    }
    batch->has_sink_failed =
        batch->count &&
        sink->ops->append(sink, batch->rows, batch->count, error);
    return batch->has_sink_failed ? error->code : HF_ERR_OK;
}

static void count_rows(struct progress *progress, const struct hf_follow *batch)
{
    progress->rows += batch->count;
    for (const struct hf_audit_row *row = batch->rows;
         row < batch->rows + batch->count; row++) {
        if (row->kind != HF_ROW_MISSED)
            continue;
        progress->gaps++;
        fprintf(stderr,
                "lockaudit: the trail has a gap up to revision %" PRIu64
                " of epoch %" PRIu32 "%s%s (%s)\n",
                row->at.revision, row->at.epoch,
                progress->cluster[0] ? " in cluster " : "", progress->cluster,
                hf_why_names[row->cause]);
    }
}

/* Copy one batch. Sets *is_done if there is nothing more to copy for now. */
static enum hf_err copy_batch(struct tail *tail, struct progress *progress,
                              bool *is_done, struct hf_error *error)
{
    struct hf_follow *follow = &tail->follow;
    struct hf_time began = now_of(tail);
    enum hf_err err;

    if (!follow->sink &&
        lockaudit_open_sink(tail->audit, false, &follow->sink, error))
        return error->code;
    if (hf_supports(tail->transport, HF_FEATURE_TRAIL))
        err = copy_trail(tail, progress, is_done, error);
    else
        err = hf_follow_step(follow, is_done, error);
    if (!err) {
        count_rows(progress, follow);
        if (*is_done)
            progress->watermark_at = began;
        progress->has_watermark |= *is_done;
        return HF_ERR_OK;
    }
    progress->last.lineage[0] = '\0';
    if (follow->has_sink_failed) {
        hf_follow_close_sink(follow);
        for (size_t i = 0; i < tail->count; i++) {
            tail->per_cluster[i].last.lineage[0] = '\0';
            tail->per_cluster[i].gap_due.ns = 0;
        }
    } else if (progress->cluster[0]) {
        (void)hf_error_wrap(error, "cluster %s", progress->cluster);
    }
    return error->code;
}

/* ---- metrics ------------------------------------------------------------- */

static void print_metrics(const struct tail *tail, struct hf_buf *to)
{
    static const struct {
        const char *name, *type, *help;
    } metrics[] = {
        {"lag_seconds", "gauge", "How far the sink is behind the store."},
        {"report_timestamp_seconds", "gauge", "When this was written."},
        {"rows_total", "counter", "Rows written to the sink."},
        {"gaps_total", "counter", "Gaps recorded in the sink."},
    };

    for (size_t m = 0; m < sizeof(metrics) / sizeof(metrics[0]); m++) {
        (void)hf_buf_printf(
            to, "# HELP holdfast_audit_%s %s\n# TYPE holdfast_audit_%s %s\n",
            metrics[m].name, metrics[m].help, metrics[m].name, metrics[m].type);
        for (size_t i = 0; i < tail->count; i++) {
            const struct progress *progress = &tail->per_cluster[i];
            const int64_t values[] = {
                hf_time_since(now_of(tail), progress->watermark_at).ns /
                    1000000000,
                tail->follow.sys->wall(tail->follow.sys).ns / 1000000000,
                (int64_t)progress->rows, (int64_t)progress->gaps};

            (void)hf_buf_printf(
                to,
                "holdfast_audit_%s{name=\"%s\",cluster=\"%s\"} %" PRId64 "\n",
                metrics[m].name, tail->name, progress->cluster, values[m]);
        }
    }
}

static enum hf_err write_metrics(const struct tail *tail,
                                 struct hf_error *error)
{
    const char *path = tail->audit->tail.metrics;
    enum hf_err err = HF_ERR_OK;
    struct hf_buf text = HF_BUF_INIT(65536);
    int errnum;

    if (!path)
        return HF_ERR_OK;
    print_metrics(tail, &text);
    errnum = hf_file_write(AT_FDCWD, path, &text, 0644, 0);
    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                 "cannot write the metrics to %.400s", path);
    hf_buf_clear(&text);
    return err;
}

/* ---- running ------------------------------------------------------------- */

/* Log one line when an error first occurs, and one when it has cleared. */
static void log_transition(enum hf_err *last_error, enum hf_err err,
                           const struct hf_error *error, const char *recovery)
{
    if (err && err != *last_error)
        fprintf(stderr, "lockaudit: %s; trying again\n", error->text);
    else if (!err && *last_error)
        fprintf(stderr, "lockaudit: %s\n", recovery);
    *last_error = err;
}

/* Sleep until a cluster's next batch is due, and return that cluster. */
static struct progress *wait_for_next_cluster(struct tail *tail)
{
    struct progress *progress = tail->per_cluster;
    int64_t ms;

    for (size_t i = 1; i < tail->count; i++)
        if (tail->per_cluster[i].at.ns < progress->at.ns)
            progress = &tail->per_cluster[i];
    ms = hf_duration_to_ms_up(hf_time_since(progress->at, now_of(tail)));
    if (ms > 0)
        (void)poll(NULL, 0, (int)ms);
    return progress;
}

/* Postpone all clusters for as long as the sink has asked, up to PAUSE_MAX_MS.
 */
static void spare_sink(struct tail *tail)
{
    struct hf_time until = hf_time_add(
        now_of(tail), hf_duration_min(tail->audit->sink_retry_after,
                                      hf_duration_ms(PAUSE_MAX_MS)));

    for (size_t i = 0; i < tail->count; i++)
        tail->per_cluster[i].at = hf_time_max(tail->per_cluster[i].at, until);
}

/* Copy the next batch when it is due. Returns only those errors that retrying
 * cannot fix. */
static enum hf_err copy_next(struct tail *tail, struct hf_error *error)
{
    enum hf_err err = find_clusters(tail, error);
    struct progress *progress = wait_for_next_cluster(tail);
    struct hf_time began = now_of(tail);
    bool is_done = false;
    int64_t pause_ms;

    tail->audit->sink_retry_after.ns = 0;
    if (!err)
        err = copy_batch(tail, progress, &is_done, error);
    snprintf(progress->trouble, sizeof(progress->trouble), "%s",
             err ? error->text : "");
    pause_ms = err || is_done ? PAUSE_MS : 0;
    if (pause_ms && is_shared(tail))
        pause_ms = SHARED_PAUSE_MS;
    /*
     * If one of several clusters fails, extend its pause by twice the
     * duration of the failed attempt. Otherwise its timeouts would leave
     * little time for the other clusters.
     */
    if (err && tail->count > 1)
        pause_ms +=
            2 * hf_duration_to_ms_up(hf_time_since(now_of(tail), began));
    progress->at = hf_time_add(
        now_of(tail),
        hf_duration_ms(pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS));
    if (err)
        spare_sink(tail);
    if (err == HF_ERR_USAGE || err == HF_ERR_DENIED || err == HF_ERR_DAMAGED ||
        err == HF_ERR_CONFIG)
        return err;
    log_transition(&progress->last_error, err, error, "copying changes again");
    log_transition(&tail->last_metrics_error, write_metrics(tail, error), error,
                   "writing metrics again");
    return HF_ERR_OK;
}

/* Describe the cluster whose copy is furthest behind. */
static void describe_progress(const struct tail *tail, struct hf_copier_in *to)
{
    *to = (struct hf_copier_in){.was_complete = true};
    memcpy(to->sink, tail->audit->policy.audit, sizeof(to->sink));
    for (size_t i = 0; i < tail->count; i++) {
        const struct progress *progress = &tail->per_cluster[i];
        int64_t ms = hf_duration_to_ms_up(
            hf_time_since(now_of(tail), progress->watermark_at));

        to->was_complete &= progress->has_watermark;
        if (ms > to->behind_ms)
            to->behind_ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
        if (progress->trouble[0])
            memcpy(to->trouble, progress->trouble, sizeof(to->trouble));
    }
}

/* Report to the arbiter, and switch to the sink that its policy names. */
static void follow_policy(struct tail *tail)
{
    struct lockaudit *audit = tail->audit;
    struct hf_audit_sinks sinks;
    struct hf_copier_in report;
    struct hf_error error;
    enum hf_err err;

    describe_progress(tail, &report);
    err = lockaudit_report(audit, tail->transport, &report, &sinks, &error);
    log_transition(&tail->last_report_error, err, &error,
                   "the arbiter answers again");
    if (err || strcmp(sinks.audit, audit->policy.audit) == 0)
        return;
    hf_follow_close_sink(&tail->follow);
    audit->policy = sinks;
    audit->sink = is_shared(tail) ? audit->policy.audit : tail->own_sink;
    set_clusters(tail, "");
    tail->map_at.ns = 0;
}

static void await_sink(struct tail *tail)
{
    for (follow_policy(tail); !tail->audit->sink; follow_policy(tail))
        (void)poll(NULL, 0, SHARED_PAUSE_MS);
}

/* Copy for ever to the sink of the policy. Every error is retried, because the
 * arbiter's check reports it, and a new policy or shard map may end it. */
static _Noreturn void run_from_policy(struct tail *tail)
{
    for (;;) {
        struct hf_error error;

        await_sink(tail);
        if (copy_next(tail, &error)) {
            fprintf(stderr, "lockaudit: %s; trying again\n", error.text);
            tail->map_at.ns = 0;
            (void)poll(NULL, 0, SHARED_PAUSE_MS);
        }
    }
}

/* Copy until an error occurs that retrying cannot fix. */
static enum hf_err run_for_ever(struct tail *tail, struct hf_error *error)
{
    for (;;) {
        if (copy_next(tail, error))
            return error->code;
    }
}

static enum hf_err run_once(struct tail *tail, struct hf_error *error)
{
    if (find_clusters(tail, error))
        return error->code;
    for (size_t i = 0; i < tail->count; i++) {
        for (bool is_done = false; !is_done;)
            if (copy_batch(tail, &tail->per_cluster[i], &is_done, error))
                return error->code;
    }
    return write_metrics(tail, error);
}

enum hf_err lockaudit_tail(struct lockaudit *audit, struct hf_error *error)
{
    const struct hf_open_options options = {
        .store = audit->store, .read_only = true, .keeps_order = true};
    struct tail tail = {.follow = {.sys = &audit->sys, .ask = ask_store},
                        .audit = audit,
                        .own_sink = audit->sink,
                        .name =
                            audit->tail.name ? audit->tail.name : "default"};
    enum hf_err err = HF_ERR_OK;

    if (audit->is_json)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "tail prints no result; lockaudit export prints the rows as JSON");
    if (tail.name[strspn(tail.name, "abcdefghijklmnopqrstuvwxyz0123456789-")])
        return hf_error_set(error, HF_ERR_USAGE,
                            "--name: use only a-z, 0-9 and -");
    if (audit->is_from_policy && (audit->tail.is_once || audit->cluster))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "--from-policy cannot be used with --once or --cluster");
    if (hf_open(&audit->sys, &options, &tail.transport, error))
        return error->code;
    set_clusters(&tail, audit->cluster ? audit->cluster : "");
    tail.follow.rows = calloc(HF_SINK_APPEND_MAX, sizeof(*tail.follow.rows));
    if (!tail.follow.rows)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else if (!hf_supports(tail.transport, HF_FEATURE_CLUSTERS) &&
             audit->cluster)
        err = hf_error_set(error, HF_ERR_USAGE,
                           "--cluster needs an arbiter, but the store is %s",
                           tail.transport->name);
    else if (audit->is_from_policy)
        run_from_policy(&tail);
    else if (audit->tail.is_once)
        err = run_once(&tail, error);
    else
        err = run_for_ever(&tail, error);
    free(tail.follow.rows);
    hf_follow_close_sink(&tail.follow);
    tail.transport->ops->close(tail.transport);
    return err;
}
