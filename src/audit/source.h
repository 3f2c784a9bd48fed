/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one reader of the past, for lockctl and lockaudit: the rows of a sink, if
 * there is one, and then those of an arbiter's trail or of the embedded store.
 * It never reads the history of etcd.
 */
#ifndef HF_AUDIT_SOURCE_H
#define HF_AUDIT_SOURCE_H

#include "audit/sink.h"
#include "audit/spans.h"
#include "cli/time_range.h"
#include "client/transport.h"

/* The first member of whatever `take` needs. Zero what is not set. */
struct hf_source {
    /* One of these two is set. `take` gets each change in order, and an error
     * ends the reading. `spans` is filled and finished. */
    enum hf_err (*take)(struct hf_source *source,
                        const struct hf_audit_row *row, struct hf_error *error);
    struct hf_spans *spans;
    struct hf_sys *sys;
    struct hf_transport *transport; /* NULL: `away` says why */
    struct hf_sink *sink;           /* or NULL */
    const char *cluster;            /* of a prefix; or NULL */
    char key[HF_KEY_SIZE];          /* a prefix, unless is_whole */
    bool is_whole;
    bool skips_former_clusters; /* from which the keys may have moved */
    int64_t now_ms;
    /* The time of interest, or NULL. With one, there are also the rows that
     * audit/spans.h wants, and "checkpoint" for those of other keys. Before the
     * first row of a trail it becomes the arbiter's present, with `is_now`, or
     * grows by `skew_ms` on both sides. */
    struct hf_time_range *window;
    bool is_now;
    /* If the arbiter's clock was wrong during the window, as a later step of it
     * shows, let the window grow by `clock_error_ms` too. */
    bool needs_certainty;
    /* Without a window, and only for a trail: as in struct hf_trail_in. The
     * time is lowered as far as a clock may have made recent runs look old. */
    int64_t from_ms;
    uint32_t last;

    /* ---- set by hf_source_read ---- */
    struct hf_error away; /* why the store was not read; may be set before */
    bool is_unused;       /* the store has no epoch yet */
    bool is_current;      /* the rows reach to the present */
    bool hides;           /* these six as in struct hf_trail_out */
    int64_t missing_ms;
    int64_t gap_ms;
    uint64_t gap_token;
    int64_t began_ms;
    int64_t whole_ms;
    int64_t
        skew_ms; /* between our clock and the arbiter's; 0: below a second */
    int64_t clock_error_ms;
    struct hf_job_sum *jobs; /* with `last`; the caller frees them */
    size_t job_count;
    size_t job_room;
};

/* Errors: those of `take` or the spans, of the sink, of a trail and, if neither
 * of these can answer alone, of the store. */
enum hf_err hf_source_read(struct hf_source *source, struct hf_error *error);

/*
 * hf_call for the first page of a TRAIL. If that trail has gaps or a doubtful
 * clock, the other arbiters are asked too, and the best answer counts. If
 * *other is not NULL, it has given the answer: ask it for the next pages, and
 * close it.
 */
enum hf_err hf_trail_first_page(struct hf_sys *sys,
                                struct hf_transport *transport,
                                struct hf_request *page,
                                struct hf_transport **other,
                                struct hf_error *error);

#endif
