/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockaudit tail: gives each cluster its turn, tries again after errors, and
 * writes the metrics. It handles no signal, because it may die at any moment.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "client/call.h"
#include "client/open.h"
#include "cmd/lockaudit/follow.h"
#include "cmd/lockaudit/lockaudit.h"

/* ClickHouse wants about one insert per second. */
enum { PAUSE_MS = 1000, PAUSE_MOST_MS = 30000 };
#define MAP_EVERY hf_span_ms(60000)

struct turn {
    struct follow follow;
    struct hf_time at;
    enum hf_err trouble; /* what was last reported */
};

struct tail {
    struct lockaudit *audit;
    struct follow_ends ends;
    struct turn turns[HF_CLUSTERS_MAX];
    size_t count;
    char clusters[HF_MAP_LIST_SIZE];
    struct hf_time map_at; /* ask for the clusters again; 0: not known yet */
    enum hf_err metrics_trouble;
};

static struct hf_time now_of(const struct tail *tail)
{
    return tail->ends.sys->steady(tail->ends.sys);
}

/* An empty list is one store without a name. */
static void set_clusters(struct tail *tail, const char *list)
{
    snprintf(tail->clusters, sizeof(tail->clusters), "%s", list);
    memset(tail->turns, 0, sizeof(tail->turns));
    tail->count = 0;
    do {
        struct follow *follow = &tail->turns[tail->count++].follow;

        follow->ends = &tail->ends;
        follow->whole_at = now_of(tail);
        (void)hf_map_next(&list, follow->cluster, sizeof(follow->cluster));
    } while (*list && tail->count < HF_CLUSTERS_MAX);
}

static enum hf_err find_clusters(struct tail *tail, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_MAP_SHOW};
    enum hf_err err;

    if (tail->audit->cluster || !hf_time_reached(tail->map_at, now_of(tail)))
        return HF_ERR_OK;
    err = hf_call(tail->ends.sys, tail->ends.transport, &request, error);
    if (!err && request.out.maps.count &&
        strcmp(tail->clusters, request.out.maps.items->config.clusters) != 0)
        set_clusters(tail, request.out.maps.items->config.clusters);
    hf_request_clear(&request);
    /* USAGE: this kind of store has no map. */
    if (err && err != HF_ERR_USAGE && !tail->map_at.ns)
        return err;
    tail->map_at = hf_time_add(now_of(tail), MAP_EVERY);
    return HF_ERR_OK;
}

static enum hf_err step(struct tail *tail, struct follow *follow, bool *is_done,
                        struct hf_error *error)
{
    struct follow_ends *ends = &tail->ends;

    if (!ends->sink &&
        lockaudit_open_sink(tail->audit, false, &ends->sink, error))
        return error->code;
    if (!follow_step(follow, is_done, error))
        return HF_ERR_OK;
    if (ends->has_sink_failed) {
        hf_sink_close(ends->sink);
        ends->sink = NULL;
        ends->has_sink_failed = false;
        for (size_t i = 0; i < tail->count; i++)
            memset(&tail->turns[i].follow.cursor, 0, sizeof(follow->cursor));
    } else if (follow->cluster[0]) {
        (void)hf_error_wrap(error, "cluster %s", follow->cluster);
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
            const struct follow *follow = &tail->turns[i].follow;
            const int64_t values[] = {
                hf_time_since(now_of(tail), follow->whole_at).ns / 1000000000,
                tail->ends.sys->wall(tail->ends.sys).ns / 1000000000,
                (int64_t)follow->rows, (int64_t)follow->gaps};

            (void)hf_buf_printf(
                to,
                "holdfast_audit_%s{name=\"%s\",cluster=\"%s\"} %" PRId64 "\n",
                metrics[m].name, tail->ends.name, follow->cluster, values[m]);
        }
    }
}

static enum hf_err write_metrics(const struct tail *tail,
                                 struct hf_error *error)
{
    const char *path = tail->audit->tail.metrics;
    enum hf_err err = HF_ERR_OK;
    struct hf_buf text;
    int errnum;

    if (!path)
        return HF_ERR_OK;
    hf_buf_init(&text, 65536);
    print_metrics(tail, &text);
    errnum = hf_file_write(AT_FDCWD, path, &text, 0644, 0);
    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                 "cannot write the metrics to %.400s", path);
    hf_buf_clear(&text);
    return err;
}

/* ---- running ------------------------------------------------------------- */

/* One line when a trouble begins, and one when it ends. */
static void report(enum hf_err *trouble, enum hf_err err,
                   const struct hf_error *error, const char *recovery)
{
    if (err && err != *trouble)
        fprintf(stderr, "lockaudit: %s; trying again\n", error->text);
    else if (!err && *trouble)
        fprintf(stderr, "lockaudit: %s\n", recovery);
    *trouble = err;
}

/* Wait for the turn that is due first. */
static struct turn *next_turn(struct tail *tail)
{
    struct turn *turn = tail->turns;
    int64_t ms;

    for (size_t i = 1; i < tail->count; i++)
        if (tail->turns[i].at.ns < turn->at.ns)
            turn = &tail->turns[i];
    ms = hf_span_to_ms_up(hf_time_since(turn->at, now_of(tail)));
    if (ms > 0)
        (void)poll(NULL, 0, (int)ms);
    return turn;
}

/* Returns only with an error that waiting cannot cure. */
static enum hf_err run_for_ever(struct tail *tail, struct hf_error *error)
{
    for (;;) {
        enum hf_err err = find_clusters(tail, error);
        struct turn *turn = next_turn(tail);
        struct hf_time began = now_of(tail);
        bool is_done = false;
        int64_t pause_ms;

        if (!err)
            err = step(tail, &turn->follow, &is_done, error);
        if (err == HF_ERR_USAGE || err == HF_ERR_DENIED ||
            err == HF_ERR_DAMAGED || err == HF_ERR_CONFIG)
            return err;
        report(&turn->trouble, err, error, "copying changes again");
        pause_ms = err || is_done ? PAUSE_MS : 0;
        /* A cluster that does not answer must leave time for the others. */
        if (err && tail->count > 1)
            pause_ms +=
                2 * hf_span_to_ms_up(hf_time_since(now_of(tail), began));
        turn->at = hf_time_add(
            now_of(tail),
            hf_span_ms(pause_ms < PAUSE_MOST_MS ? pause_ms : PAUSE_MOST_MS));
        report(&tail->metrics_trouble, write_metrics(tail, error), error,
               "writing metrics again");
    }
}

static enum hf_err run_once(struct tail *tail, struct hf_error *error)
{
    bool forgets = tail->audit->tail.forgets;

    if (find_clusters(tail, error))
        return error->code;
    for (size_t i = 0; i < tail->count; i++) {
        struct follow *follow = &tail->turns[i].follow;

        for (bool is_done = forgets; !is_done;)
            if (step(tail, follow, &is_done, error))
                return error->code;
        if (follow_bookmark(follow, forgets, error))
            return error->code;
    }
    return write_metrics(tail, error);
}

enum hf_err lockaudit_tail(struct lockaudit *audit, struct hf_error *error)
{
    const struct hf_open_options options = {.store = audit->store,
                                            .read_only = true};
    struct tail tail = {.audit = audit, .ends.sys = &audit->sys};
    struct follow_ends *ends = &tail.ends;
    enum hf_err err;

    if (audit->is_json)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "tail prints no result; lockaudit export prints the rows as JSON");
    ends->name = audit->tail.name ? audit->tail.name : "default";
    if (hf_bookmark_check(ends->name, error) ||
        hf_open(ends->sys, &options, &ends->transport, error))
        return error->code;
    set_clusters(&tail, audit->cluster ? audit->cluster : "");
    ends->rows = calloc(HF_SINK_APPEND_MAX, sizeof(*ends->rows));
    if (!ends->rows)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else if (!hf_supports(ends->transport, HF_FEATURE_BOOKMARKS) &&
             (audit->cluster || audit->tail.forgets))
        err = hf_error_set(
            error, HF_ERR_USAGE,
            "--cluster and --forget need an arbiter, but the store is %s",
            ends->transport->name);
    else if (audit->tail.is_once || audit->tail.forgets)
        err = run_once(&tail, error);
    else
        err = run_for_ever(&tail, error);
    free(ends->rows);
    hf_sink_close(ends->sink);
    ends->transport->ops->close(ends->transport);
    return err;
}
