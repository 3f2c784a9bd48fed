/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The holds, waits and gaps that touch a window of time. Changes and runs from
 * any source go into a temporary history (audit/history.h), whose runs are then
 * cut into spans. audit/coverage.h finds the gaps.
 */
#ifndef HF_AUDIT_SPANS_H
#define HF_AUDIT_SPANS_H

#include "audit/coverage.h"
#include "audit/history.h"

/* About 160 MB; twice as many as the embedded store can remember. */
enum { HF_SPANS_MAX = 100000 };

enum hf_span_kind {
    HF_SPAN_HOLD,
    HF_SPAN_WAIT,
    HF_SPAN_GAP,
    HF_SPAN_NOT_STARTED
};

struct hf_audit_span {
    enum hf_span_kind kind;
    int64_t since_ms; /* 0: the gap before the history */
    int64_t until_ms; /* INT64_MAX: it has not ended */
    bool is_bound;    /* it may have ended before until_ms */
    int64_t sure_ms;  /* but not before this */
    /* `ended_by` of its run, or "granted" for a wait. Of a gap: "", "clock" (it
     * has jumped), "begin" (a hold began in it) or "unseen" (an older hold
     * would have left no row). */
    char end[16];
    int64_t queued_ms; /* when a holder began to wait; 0: not known to have */
    uint32_t epoch;    /* and the revision, of its end; or 0 */
    uint64_t revision;
    char key[HF_KEY_SIZE];
    uint64_t token; /* 0 for a hold: its holder is not known */
    struct hf_holder who;
    struct hf_force_words force;
    struct hf_result result;
};

struct hf_span_list {
    struct hf_audit_span *list;
    size_t count;
    size_t capacity;
};

/* Start with `window` and zeros; end with hf_spans_clear. */
struct hf_spans {
    struct hf_time_range window;
    bool wants_not_started;
    struct hf_span_list found; /* by key and start, so gaps come first */
    bool was_ever_held;        /* inside or outside of the window */
    struct hf_coverage coverage;
    /* private */
    struct hf_history *history;
    enum hf_err failed;
};

/* Add the next row, as for hf_coverage_add and hf_history_append. Errors of all
 * three functions: those of a history. */
enum hf_err hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row,
                         struct hf_error *error);
/* Add a run of an arbiter's trail, after the gaps of that trail. */
enum hf_err hf_spans_add_run(struct hf_spans *spans, const struct hf_run *run,
                             struct hf_error *error);
/* Complete `found`. A further error: USAGE (too many). */
enum hf_err hf_spans_finish(struct hf_spans *spans, struct hf_error *error);
void hf_spans_clear(struct hf_spans *spans);

#endif
