/* SPDX-License-Identifier: Apache-2.0 */
/* The request TRAIL, which asks about the past. */
#ifndef HF_API_TRAIL_H
#define HF_API_TRAIL_H

#include "api/key.h"
#include "api/shard_map.h"

enum { HF_AUDIT_LINEAGE_SIZE = 33, HF_TRAIL_LAST_MAX = 50 };

/*
 * The position that identifies a row of an audit trail (api/row.h). Rows are
 * ordered by these members, from the first to the last. The epoch comes first,
 * because a key that moves to another cluster gets a higher epoch there.
 */
struct hf_audit_position {
    /* The store's epoch; 0 is before all rows. */
    uint32_t epoch;
    char lineage[HF_AUDIT_LINEAGE_SIZE]; /* the id of the store, in hex */
    uint64_t revision;
    /* The order of the rows within one revision. A row that ends a hold or a
     * wait comes before a row that begins one. */
    uint32_t index;
};

/*
 * The position at which a page of runs (api/run.h) ends. Only the arbiter that
 * returned this cursor can interpret it.
 */
struct hf_trail_cursor {
    uint64_t id;
    uint32_t hash;
};

/*
 * The input of TRAIL, which queries the trail; see docs/internals/trail.md. The
 * answer has either single changes, or runs.
 *
 * The request's `key` is a prefix. If the request's `exact_key` is set, `key`
 * is one whole key instead. Only that key and the keys derived from it, such as
 * KEY/slot-1, then match (hf_key_matches).
 */
struct hf_trail_in {
    /* Where the previous page ended. For the first page, `after` and
     * `after_run` are zero. */
    struct hf_audit_position after;
    struct hf_trail_cursor after_run;
    /* Do not return changes. Return all gaps of the trail, followed by the runs
     * that show what was held between `from_ms` and `until_ms`. Both times are
     * in ms since 1970; 0 means no limit. */
    bool wants_runs;
    int64_t from_ms;
    int64_t until_ms;
    /* First wait, for up to 5 s, until the trail has reached this epoch and
     * revision. With 0, do not wait. */
    uint32_t epoch;
    uint64_t revision;
    /* If not 0, do not return changes. Return a summary of each key in the
     * answer's `jobs`, and this many of the key's latest runs. At most
     * HF_TRAIL_LAST_MAX. */
    uint32_t last;
    bool skip_runs; /* with `last`: return only the summaries */
};
struct hf_job_totals {
    char key[HF_KEY_SIZE];
    /* The three counts leave out the runs that ended before the `from_ms` of
     * the request. */
    uint64_t runs;
    uint64_t failures;
    uint64_t gave_up;
};
struct hf_trail_out {
    struct hf_audit_row *rows;
    size_t row_count;
    struct hf_run *runs; /* see api/run.h */
    size_t run_count;
    struct hf_job_totals *jobs; /* ordered by key */
    size_t job_count;
    bool more;
    /* pass this as `after` for the next page */
    struct hf_audit_position next;
    struct hf_trail_cursor next_run; /* pass this as `after_run` */
    /* The trail has reached the epoch and revision of the input. */
    bool is_current;
    bool hides; /* The client may not see all keys with this prefix. */
    /* The time of the answer, on the same clock as the times in the rows. */
    int64_t now_ms;
    /* The trail has recorded the store's changes up to this time; 0 if that is
     * not known. */
    int64_t watermark_ms;
    /* How much of the requested period lies in gaps. */
    int64_t missing_ms;
    /* When the trail's last gap ended; 0 if it has no gap. */
    int64_t gap_ms;
    /* The epoch and revision at which the last gap ended, combined as in a
     * fencing token. */
    uint64_t gap_token;
    int64_t began_ms; /* the time of the trail's first row */
    /* `clock_steps` is how often the wall clock has jumped since the `from_ms`
     * of the input. A row that was written while the clock was behind has a
     * timestamp that is too early, and so may seem to lie before the requested
     * period. */
    uint32_t clock_steps;
    int64_t from_ms; /* as in the input */
    /* The names of all clusters of the arbiter. Each cluster has its own
     * trail. */
    char clusters[HF_MAP_LIST_SIZE];
};

#endif
