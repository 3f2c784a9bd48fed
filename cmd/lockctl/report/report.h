/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data of `lockctl report`. risk.h and sum.h compute the figures, and
 * text.h, json.h and html.h print them. holdfast-reports(7) defines each
 * figure. All times are milliseconds of the wall clock.
 */
#ifndef LOCKCTL_REPORT_REPORT_H
#define LOCKCTL_REPORT_REPORT_H

#include "cli/table.h"
#include "cmd/lockctl/read/history.h"

enum report_part { REPORT_RISK, REPORT_CONTENTION, REPORT_PER_RECORD };
enum { REPORT_PARTS = 3 };
/* For plots, the report's period is divided into this many equal steps. */
enum { REPORT_STEPS = 60 };

struct report_sum {
    int64_t keys;
    int64_t holds;
    int64_t held_ms;
    int64_t commits;
    /*
     * All waits, including those counted in `gave_up`, `waiting` and `untimed`.
     */
    int64_t waits;
    int64_t gave_up;
    int64_t waiting; /* waits that are still going on */
    int64_t untimed; /* waits of unknown length */
    int64_t waited_ms;
    int64_t longest_ms;
};

/* The figures of one key or one namespace. The pointers point into the report's
 * `history`. */
struct report_row {
    struct report_sum sum;
    const struct history_run *first;
    /*
     * These are set only in the row of a key. `waiter` is the job that waited
     * longest. `holder` is the job that held the key for the largest part of
     * that wait, or NULL if none is known.
     */
    const struct hf_holder *waiter;
    const struct hf_holder *holder;
};

/* A list of rows, sorted with the worst first. Only the first `shown` rows are
 * printed. */
struct report_rows {
    struct report_row *list;
    size_t count;
    size_t shown;
};

struct report {
    bool has[REPORT_PARTS];
    const char *store_name;
    char prefix[HF_KEY_SIZE];
    int64_t from_ms;
    int64_t now_ms;
    int64_t keys_least;
    size_t rows_most;

    /*
     * The lock classes that need a fence, but have only a waiver. A waiver
     * states that somebody accepts the risk of running without a fence until a
     * certain date. The list is sorted by that date.
     */
    struct hf_class *risks;
    size_t risk_count;
    size_t overdue;
    bool has_hidden; /* There are classes that the caller may not see. */

    struct history history;
    /* The history begins later than the period, or lacks a cluster. */
    bool is_partial;
    struct report_sum total;
    struct report_rows keys;
    struct report_rows namespaces;
    /* The total waiting time of all jobs in each step. */
    int64_t waited_ms[REPORT_STEPS];
    /* The number of keys that were first used in each step. */
    int64_t new_keys[REPORT_STEPS];
};

#endif
