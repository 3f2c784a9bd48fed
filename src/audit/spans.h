/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the spans that overlap a window of time. A span is a stretch of time
 * in which a key was held or waited for, or a gap, about which nothing certain
 * is known. Changes and runs from any source go into a temporary history
 * (audit/history.h), whose runs are then cut into spans. audit/coverage.h finds
 * the gaps.
 */
#ifndef HF_AUDIT_SPANS_H
#define HF_AUDIT_SPANS_H

#include "audit/coverage.h"
#include "audit/history.h"

/* The limit for the number of spans. That many take about 160 MB. The history
 * of a local SQLite store has at most half as many. */
enum { HF_SPANS_MAX = 100000 };

enum hf_span_kind { HF_SPAN_HOLD, HF_SPAN_WAIT, HF_SPAN_GAP };

struct hf_audit_span {
    enum hf_span_kind kind;
    int64_t since_ms; /* 0 for the gap before the start of the history */
    int64_t until_ms; /* INT64_MAX if the span has not ended */
    /* The exact end is not known: it lies between `sure_ms` and `until_ms`. */
    bool is_bound;
    int64_t sure_ms; /* the span certainly lasted until this time */
    /* The span had certainly begun by this time. That is later than `since_ms`
     * if we know the start of a hold only from another arbiter's clock, which
     * may be wrong. */
    int64_t sure_since_ms;
    /* Why a hold or wait ended, or HF_WHY_NONE if it has not ended. */
    enum hf_why end;
    enum hf_gap_kind gap; /* only for HF_SPAN_GAP */
    char key[HF_KEY_SIZE];
    uint64_t token; /* 0 in a hold whose holder is not known */
    struct hf_holder who;
    struct hf_force_summary force;
    struct hf_result result;
};

struct hf_span_list {
    struct hf_audit_span *list;
    size_t count;
    size_t capacity;
};

/* Set `window` and zero the other members; call hf_spans_clear at the end. */
struct hf_spans {
    struct hf_time_range window;
    /*
     * The result, sorted by key and start. Gaps have no key, so they come
     * first.
     */
    struct hf_span_list found;
    /* A hold was seen, whether inside or outside of the window. */
    bool was_ever_held;
    struct hf_coverage coverage;
    /* private */
    struct hf_history *history;
    struct hf_time_range late; /* a gap "late" that is not in `found` yet */
    enum hf_err failed;
};

/*
 * Add the next row, as for hf_coverage_add and hf_history_append. This function
 * and the next two return the errors of audit/history.h.
 */
enum hf_err hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row,
                         struct hf_error *error);
/* Add a run from an arbiter's trail. Add the gaps of that trail first. */
enum hf_err hf_spans_add_run(struct hf_spans *spans, const struct hf_run *run,
                             struct hf_error *error);
/*
 * Add a gap of another etcd cluster, which the rows do not show. `since_ms` may
 * be 0, and `until_ms` may be INT64_MAX. hf_spans_finish reports any error.
 */
void hf_spans_add_cluster_gap(struct hf_spans *spans, int64_t since_ms,
                              int64_t until_ms);
/*
 * Fill in `found`, after all rows and runs have been added. Also returns USAGE
 * if there are more than HF_SPANS_MAX spans.
 */
enum hf_err hf_spans_finish(struct hf_spans *spans, struct hf_error *error);
/* Return how many spans of this kind are in `found`. */
size_t hf_spans_count(const struct hf_spans *spans, enum hf_span_kind kind);
/* Free everything, and zero the struct. */
void hf_spans_clear(struct hf_spans *spans);

#endif
