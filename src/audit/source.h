/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the past of a key or prefix, for lockctl and lockaudit. It reads one
 * source: the sink if one is given, and otherwise an arbiter's trail or the
 * embedded store. It never reads etcd's own
 * history, because that would stall the locks. See "Questions" in
 * docs/internals/archive.md.
 */
#ifndef HF_AUDIT_SOURCE_H
#define HF_AUDIT_SOURCE_H

#include "audit/sink.h"
#include "audit/spans.h"
#include "cli/time_range.h"
#include "client/transport.h"

/*
 * A query and its results. Zero the members that you do not set. To give `take`
 * more context, make this the first member of a larger struct.
 */
struct hf_source {
    /*
     * Set either `take` or `spans`. `take` is called with each change in order,
     * and can end the reading by returning an error. `spans` collects the
     * periods in which keys were held; if it is set, the reader adds the rows
     * to it and then calls hf_spans_finish.
     */
    enum hf_err (*take)(struct hf_source *source,
                        const struct hf_audit_row *row, struct hf_error *error);
    struct hf_spans *spans;
    /* If this is set beside `take`, an arbiter's trail gives it whole runs
     * instead of their changes. Other sources have only changes. */
    void (*take_run)(void *source, const struct hf_run *run);
    struct hf_sys *sys;
    /* NULL if the store could not be opened; `away` then has the error. */
    struct hf_transport *transport;
    struct hf_sink *sink;  /* read instead of the store, or NULL */
    const char *cluster;   /* the cluster to read for a prefix, or NULL */
    char key[HF_KEY_SIZE]; /* a key or a prefix of keys */
    bool is_exact_key;     /* `key` is a complete key */
    int64_t now_ms;
    /*
     * The time of interest, or NULL. If it is set, the reader also produces the
     * extra rows that audit/spans.h needs, and it replaces each row of another
     * key with a "checkpoint" row, which only shows that the history reaches
     * that time.
     *
     * When an arbiter's trail is read, the window is adjusted to the arbiter's
     * clock. If `is_now` is set, the window becomes the arbiter's present time.
     * Otherwise, if the two clocks differ (`skew_ms` is not 0), the window
     * grows on both sides by `skew_ms` plus a second.
     */
    struct hf_time_range *window;
    bool is_now;
    /*
     * If the arbiter's clock has stepped since the window began, widen the
     * window by `stepped_ms` too.
     */
    bool needs_certainty;
    /*
     * The next two members apply to an arbiter's trail, if there is no window.
     * `from_ms` is the start of the period of interest, or 0. If `last` is not
     * 0, the trail returns a summary of each key and that many of its last
     * runs, instead of changes.
     *
     * If the arbiter's clock is behind ours, the reader lowers `from_ms` by the
     * difference.
     */
    int64_t from_ms;
    uint32_t last;
    bool skip_runs; /* with `last`: the summaries are enough */

    /* ---- set by hf_source_read ---- */
    /* Why the store could not be read. The caller may set this beforehand. */
    struct hf_error away;
    char lineage[HF_AUDIT_LINEAGE_SIZE]; /* the id of the store, or "" */
    bool is_unused;                      /* the store has no epoch yet */
    bool is_current;                     /* the rows reach to the present */
    /* This member and the next three come from an arbiter's trail. */
    bool hides; /* some matching keys are hidden from this client */
    /* The requested period has a gap, or the clock has stepped since `from_ms`,
     * so that recent runs may look older than that. */
    bool may_lack_runs;
    int64_t began_ms; /* the first row's time; also set by the embedded store */
    int64_t
        watermark_ms; /* the trail is complete up to this time; 0 if unknown */
    /* How far our clock and the arbiter's differ; 0 if by a second or less. */
    int64_t skew_ms;
    /*
     * How far the arbiter's clock has stepped since the window began, or 0; set
     * only with `needs_certainty`.
     */
    int64_t stepped_ms;
    struct hf_job_totals *jobs; /* if `last` is set; the caller frees them */
    size_t job_count;
    size_t job_room;
};

/*
 * Read all matching rows, and pass them to `take` or `spans`. Blocks. Errors:
 * those of `take` or the spans, of the sink, and of the trail. If the store
 * cannot be reached, that error is returned only if no trail can answer
 * without the store.
 */
enum hf_err hf_source_read(struct hf_source *source, struct hf_error *error);

#endif
