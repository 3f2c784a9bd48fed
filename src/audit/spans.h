/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns rows into the holds and waits that touch a window of time, and finds
 * the parts of the window about which the rows say nothing. Pure.
 */
#ifndef HF_AUDIT_SPANS_H
#define HF_AUDIT_SPANS_H

#include "api/row.h"
#include "cli/time_range.h"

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
    /* The cause of its end as in a row, or "granted", "unknown" or "". Of a
     * gap: "", "clock" (it has jumped), "begin" (a hold began in it) or
     * "unseen" (an older hold would have left no row). */
    char end[16];
    int64_t queued_ms; /* when a holder began to wait; 0: not known to have */
    uint32_t epoch;    /* and the revision, of a row about it */
    uint64_t revision;
    char lineage[HF_AUDIT_LINEAGE_SIZE];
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
    /* private */
    struct hf_span_list open;
    struct hf_span_store *stores;
    size_t store_count;
    uint64_t share_ended; /* revision */
    enum hf_err failed;
};

/*
 * Add the next row. Beside the changes of a trail, "held" says that a hold
 * exists, and "present" that the rows of this lineage reach to the present and
 * that every hold that exists had one.
 */
void hf_spans_add(struct hf_spans *spans, const struct hf_audit_row *row);
/* Complete `found`. Errors: NOMEM, USAGE (too many). */
enum hf_err hf_spans_finish(struct hf_spans *spans, struct hf_error *error);
void hf_spans_clear(struct hf_spans *spans);

#endif
