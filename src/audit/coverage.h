/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the times about which a history says nothing certain: before and behind
 * its rows, in its gaps, and where a clock has stepped. Pure.
 */
#ifndef HF_AUDIT_COVERAGE_H
#define HF_AUDIT_COVERAGE_H

#include "api/run.h"
#include "cli/time_range.h"

/* Start with zeros; end with hf_coverage_clear. The members are private. */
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
 * Add the next change or event, in the order of its store. Beside those of a
 * trail, "held" says that a hold exists, and "present" that the rows of this
 * lineage reach to the present and that every hold that exists had such a row.
 * Returns a time up to which the store was known before this row, or 0.
 */
int64_t hf_coverage_add(struct hf_coverage *coverage,
                        const struct hf_audit_row *row);
/* Add a run whose changes were not added. The gaps must have been added. */
void hf_coverage_add_run(struct hf_coverage *coverage,
                         const struct hf_run *run);

/* `why` is as `end` of a gap in audit/spans.h. since_ms may be 0, and until_ms
 * INT64_MAX. */
typedef void hf_coverage_take(void *context, const char *why, int64_t since_ms,
                              int64_t until_ms);
/* Call `take` for each time that is not covered. */
void hf_coverage_each_gap(const struct hf_coverage *coverage,
                          hf_coverage_take *take, void *context);
/* For a run that has no end: it went on until *sure_ms, which is INT64_MAX for
 * the present. Returns when its key was seen in another store, or INT64_MAX. */
int64_t hf_coverage_limit(const struct hf_coverage *coverage,
                          const char *lineage, int64_t *sure_ms);
/*
 * By how many ms the times in this window may be wrong, or 0. A step of a clock
 * does not show which side of it was right. This takes the clock's last setting
 * as right, and compares the earlier ones with it.
 */
int64_t hf_coverage_clock_error(const struct hf_coverage *coverage,
                                const struct hf_time_range *window);
void hf_coverage_clear(struct hf_coverage *coverage);

#endif
