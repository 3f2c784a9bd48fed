/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockctl risk and lockctl report. report.c has the commands, risk.c and
 * sum.c find the figures, and the other files print them.
 * holdfast-reports(7) defines each figure. Times are wall clock, in ms.
 */
#ifndef LOCKCTL_REPORT_REPORT_H
#define LOCKCTL_REPORT_REPORT_H

#include "cli/table.h"
#include "cmd/lockctl/report/history_reader.h"

enum report_part { REPORT_RISK, REPORT_CONTENTION, REPORT_PER_RECORD };
enum { REPORT_PARTS = 3, REPORT_STEPS = 60 /* of the period, for plots */ };

struct report_sum {
    int64_t keys;
    int64_t holds;
    int64_t held_ms;
    int64_t commits;
    int64_t waits; /* including the next three */
    int64_t gave_up;
    int64_t waiting;
    int64_t untimed;
    int64_t waited_ms;
    int64_t longest_ms;
};

/* A key or a namespace. The pointers lead into `history` of the report. */
struct report_row {
    struct report_sum sum;
    const struct history_run *first;
    /* Of a key: who had the longest wait, and who was in its way or NULL. */
    const struct hf_holder *waiter;
    const struct hf_holder *holder;
};

/* The worst first. */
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

    struct hf_class *risks; /* by the end of their waivers */
    size_t risk_count;
    size_t overdue;
    bool has_hidden; /* classes that we may not see */

    struct history history;
    bool is_partial; /* the history begins later than the period */
    struct report_sum total;
    struct report_rows keys;
    struct report_rows namespaces;
    int64_t waited_ms[REPORT_STEPS]; /* by all jobs, in each step */
    int64_t new_keys[REPORT_STEPS];  /* first locked in each step */
};

/* Ask the arbiter if one is open; otherwise read the class files. */
enum hf_err report_read_risks(struct lockctl *ctl, struct report *report,
                              struct hf_error *error);
/* 0 on the last day of the waiver, negative when it is overdue. */
int64_t report_days_left(const struct report *report,
                         const struct hf_class *class);

/* Add up `history`, whose runs are filtered and reordered. `from_ms` moves up
 * to the first of them. False: out of memory. */
bool report_add_up(struct report *report);
/* The length of a step; at least 1. */
int64_t report_step_ms(const struct report *report);

/* Not escaped. */
struct phrase report_namespace(const struct report_row *row);
struct phrase report_span(int64_t ms);
/* What text and HTML share: a title, the finding in a few lines, and the table,
 * which the caller clears. */
extern const char *const report_titles[REPORT_PARTS];
void report_finding(const struct report *report, enum report_part part,
                    struct hf_buf *to);
void report_table(const struct report *report, enum report_part part,
                  struct table *table);

/* These append to `to`, which records a failure. */
void report_print_text(const struct report *report, struct hf_buf *to);
void report_print_json(const struct report *report, struct hf_buf *to);
void report_print_html(const struct report *report, struct hf_buf *to);

#endif
