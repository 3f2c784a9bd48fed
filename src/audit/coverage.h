/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the times about which a history of locks says nothing certain: before
 * its first row, after its last row, in its gaps, and where a clock has stepped
 * (jumped). All other times are called covered. The rows may come from several
 * lock stores; the id of a store is called its lineage. Does no I/O.
 */
#ifndef HF_AUDIT_COVERAGE_H
#define HF_AUDIT_COVERAGE_H

#include "api/run.h"
#include "cli/time_range.h"

/*
 * Start with all members zero, and call hf_coverage_clear at the end. Callers
 * read only `is_out_of_memory`.
 */
struct hf_coverage {
    struct hf_covered_store *stores;
    size_t store_count;
    size_t store_room;
    struct hf_coverage_break *breaks;
    size_t break_count;
    size_t break_room;
    bool is_out_of_memory;
};

/*
 * Add the next row. The rows of each store must be added in order.
 *
 * Returns the time up to which the store was covered before this row, or 0.
 */
int64_t hf_coverage_add(struct hf_coverage *coverage,
                        const struct hf_audit_row *row);
/* Add a run (api/run.h) instead of the separate changes that it consists of.
 * All gaps must have been added before. */
void hf_coverage_add_run(struct hf_coverage *coverage,
                         const struct hf_run *run);

/* Why nothing certain is known about a stretch of time. */
enum hf_gap_kind {
    HF_GAP_MISSING, /* Rows are missing. */
    HF_GAP_CLOCK,   /* The clock has jumped. */
    /* audit/spans.h adds the last three kinds. */
    HF_GAP_OTHER_CLUSTER, /* Rows of another etcd cluster are missing. */
    HF_GAP_BEGIN,         /* A hold began at an unknown time within it. */
    HF_GAP_LATE /* A hold began or ended at an unconfirmed time within it. */
};

/*
 * Receives one uncovered stretch of time. since_ms may be 0, and until_ms may
 * be INT64_MAX.
 */
typedef void hf_coverage_gap_fn(void *context, enum hf_gap_kind kind,
                                int64_t since_ms, int64_t until_ms);
/* Call `take` for each stretch of time that is not covered. */
void hf_coverage_each_gap(const struct hf_coverage *coverage,
                          hf_coverage_gap_fn *take, void *context);
/*
 * A hold or wait in the store `lineage` has no recorded end. Find the earliest
 * and the latest time at which it can have ended. Sets *sure_ms to the time
 * until which the hold or wait certainly went on, or to INT64_MAX if that is
 * the present. Returns the time by which it must have ended, which is when the
 * queried keys first appear in a later store. If they appear in no later store,
 * returns INT64_MAX.
 */
int64_t hf_coverage_limit(const struct hf_coverage *coverage,
                          const char *lineage, int64_t *sure_ms);
/*
 * Find the gap that would contain the change at position `at`, if that change
 * is missing from the history. That is the first gap after `at` in the same
 * store. Set *gap to the times of that gap. If `at` precedes the store's first
 * row, *gap runs from 0 to the time of that row. Returns false if no gap
 * follows the position.
 */
bool hf_coverage_gap_of(const struct hf_coverage *coverage,
                        const struct hf_audit_position *at,
                        struct hf_time_range *gap);
/*
 * Return the total size, in ms, of the clock's steps that may have happened at
 * or after `time_ms`. Steps in both directions add up. The clock was then at
 * most that far from its newest setting.
 */
int64_t hf_coverage_steps_since(const struct hf_coverage *coverage,
                                int64_t time_ms);
/* Free everything, and zero the struct. */
void hf_coverage_clear(struct hf_coverage *coverage);

#endif
