/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the changes of one store into a sink: for the trail of an arbiter, and
 * for `lockaudit tail` on the embedded store. docs/internals/audit-tail.md
 * explains why each arrives once.
 */
#ifndef HF_AUDIT_FOLLOW_H
#define HF_AUDIT_FOLLOW_H

#include "audit/sink.h"

/* All zero: ask the sink. */
struct hf_follow_cursor {
    struct hf_audit_position last; /* of the last row */
    uint32_t epoch;                /* of the next one, at least */
    uint64_t after;      /* all changes up to this revision are copied, */
    uint32_t skip;       /* and this many of the next revision */
    const char *gap;     /* the cause of one that has no row yet */
    int64_t earliest_ms; /* the next change was not before this; or 0 */
    struct hf_time checkpoint_at; /* not before */
};

/* The store as it was at this time, or later. */
struct hf_follow_look {
    struct hf_epoch_info store;
    struct hf_time at;
    int64_t ms; /* the same time on the wall clock */
};

/* Set the members up to `rows`, and zero the others. */
struct hf_follow {
    /* Answers an EPOCH_SHOW or a WATCH, and blocks until then. A WATCH that is
     * answered BUSY ends the batch. Errors: that of the answer. */
    enum hf_err (*ask)(struct hf_follow *follow, struct hf_request *request,
                       struct hf_error *error);
    struct hf_sys *sys;
    struct hf_sink *sink;
    char cluster[HF_CLUSTER_NAME_SIZE];
    /* In an arbiter: it waits for changes, and notes their time. */
    bool is_live;
    bool is_on_etcd;
    int64_t resumed_ms; /* no change that the sink lacks is older; or 0 */
    struct hf_audit_row *rows; /* room for HF_SINK_APPEND_MAX */

    size_t count;         /* of the rows that the last step has written */
    bool has_sink_failed; /* then close it */
    struct hf_follow_look whole; /* the sink has everything up to this */
    struct hf_follow_look look;  /* the last one */
    struct hf_follow_cursor cursor;
    int64_t offset_ms; /* of the rows' clock from the steady one; or 0 */
};

/*
 * Copy one batch. Blocks. *is_done: `whole` has moved; otherwise call again at
 * once. Errors: those of the store and the sink; it may be called again.
 */
enum hf_err hf_follow_step(struct hf_follow *follow, bool *is_done,
                           struct hf_error *error);
/* Also forgets the cursor. There need not be a sink. */
void hf_follow_close_sink(struct hf_follow *follow);

#endif
