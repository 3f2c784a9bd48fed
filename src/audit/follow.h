/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the changes of one store into a sink (sink.h). An arbiter uses this to
 * write its audit trail, and `lockaudit tail` uses it to copy from the embedded
 * store. docs/internals/audit-tail.md explains why each change arrives exactly
 * once.
 */
#ifndef HF_AUDIT_FOLLOW_H
#define HF_AUDIT_FOLLOW_H

#include "audit/sink.h"

/*
 * How far the copying has come. If the cursor is all zero, the position is read
 * from the sink.
 */
struct hf_follow_cursor {
    struct hf_audit_position last; /* the position of the last row */
    uint32_t epoch; /* the lowest epoch that the next row can have */
    /* All changes up to and including this revision have been copied. */
    uint64_t after;
    /* How many changes of revision `after` + 1 have been copied too. */
    uint32_t skip;
    /* The cause of a gap whose row has not been written yet, if any. */
    enum hf_why gap;
    /* A lower bound for the time of the next change, or 0. */
    int64_t earliest_ms;
    /* When we last had all changes of the store, by our own clock; or 0. This
     * is also a lower bound for the time of the next change. Unlike
     * earliest_ms, it is never advanced by the times in the store's records. */
    int64_t caught_up_ms;
    /* The earliest time for the next "checkpoint" row, which records that
     * nothing has happened. */
    struct hf_time checkpoint_at;
};

/*
 * The epoch and revision of the store, as read by a request sent at time `at`.
 */
struct hf_follow_store_state {
    struct hf_epoch_info store;
    struct hf_time at;
    int64_t ms; /* the same time on the wall clock */
};

/*
 * The state of the copying. The caller sets the members up to and including
 * `rows`, and zeroes the rest.
 */
struct hf_follow {
    /*
     * Send an EPOCH_SHOW or a WATCH to the store, and block until it is
     * answered. Answering a WATCH with BUSY ends the batch. Returns the error
     * of the answer.
     */
    enum hf_err (*ask)(struct hf_follow *follow, struct hf_request *request,
                       struct hf_error *error);
    struct hf_sys *sys;
    struct hf_sink *sink;
    char cluster[HF_CLUSTER_NAME_SIZE];
    /*
     * Set in an arbiter, which waits for new changes, and so can tell the time
     * of each by its own clock.
     */
    bool is_live;
    bool is_on_etcd;
    /*
     * A lower bound for the time of the first change that the sink lacks, or 0.
     */
    int64_t resumed_ms;
    struct hf_audit_row *rows; /* a buffer of HF_SINK_APPEND_MAX rows */

    size_t count;         /* how many rows the last step has written */
    bool has_sink_failed; /* if set, call hf_follow_close_sink */
    /* The sink has all changes up to this state of the store. */
    struct hf_follow_store_state watermark;
    struct hf_follow_store_state latest; /* the state that was read last */
    /* `sealed_ms` is when the store was last found to be unused or sealed, or
     * 0. `sealed_epoch` is the store's epoch at that time, so every higher
     * epoch began after `sealed_ms`. */
    int64_t sealed_ms;
    uint32_t sealed_epoch;
    struct hf_follow_cursor cursor;
    /*
     * The wall clock that the rows use, minus the monotonic clock; 0 if not
     * known yet.
     */
    int64_t offset_ms;
};

/*
 * Copy one batch of changes to the sink. Blocks. If the sink then has all
 * changes that the store had at the start of the batch, sets *is_done and
 * updates `watermark`. If *is_done is false, call again at once. Errors: those
 * of the store and of the sink. The function may be called again after an
 * error.
 */
enum hf_err hf_follow_step(struct hf_follow *follow, bool *is_done,
                           struct hf_error *error);
/* Close the sink, if there is one, and reset the cursor. */
void hf_follow_close_sink(struct hf_follow *follow);

#endif
