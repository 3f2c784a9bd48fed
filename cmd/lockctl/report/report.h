/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reports of `lockctl report`. report.c has the
 * commands. risk.c and sum.c compute the figures, and text.c, json.c and html.c
 * print them. holdfast-reports(7) defines each figure. All times are
 * milliseconds of the wall clock.
 */
#ifndef LOCKCTL_REPORT_REPORT_H
#define LOCKCTL_REPORT_REPORT_H

#include "cli/table.h"
#include "cmd/lockctl/report/history_reader.h"

enum report_part { REPORT_RISK, REPORT_CONTENTION, REPORT_PER_RECORD };
enum { REPORT_PARTS = 3 };
/* For plots, the report's period is divided into this many equal steps. */
enum { REPORT_STEPS = 60 };

struct report_sum {
    int64_t keys;
    int64_t holds;
    int64_t held_ms;
    int64_t commits;
    /* All waits, including those that the next three members count. */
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
    /* Only for a key: the job with the longest wait, and the holder that
     * blocked it the longest. `holder` is NULL if none is known. */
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

    /* The classes that need a fence but have only a waiver, by which somebody
     * accepts that risk until some date. They are sorted by that date. */
    struct hf_class *risks;
    size_t risk_count;
    size_t overdue;
    bool has_hidden; /* There are classes that the caller may not see. */

    struct history history;
    bool is_partial; /* the history begins later than the period */
    struct report_sum total;
    struct report_rows keys;
    struct report_rows namespaces;
    /* The total waiting time of all jobs in each step. */
    int64_t waited_ms[REPORT_STEPS];
    /* The number of keys that were first used in each step. */
    int64_t new_keys[REPORT_STEPS];
};

/*
 * Fills in `risks` and the members that go with it. Asks the arbiter if one is
 * open, and otherwise reads the class files. Errors: CONFIG, NOMEM, and those
 * of lockctl_call.
 */
enum hf_err report_read_risks(struct lockctl *ctl, struct report *report,
                              struct hf_error *error);
/* Returns the number of days until the class's waiver expires: 0 on its last
 * day, and a negative number once it is overdue. */
int64_t report_days_left(const struct report *report,
                         const struct hf_class *class);

/*
 * Computes the figures from `history`, whose runs are filtered and reordered in
 * the process. Moves `from_ms` forward to the start of the earliest run.
 * Returns false if memory runs out.
 */
bool report_add_up(struct report *report);
/* Returns the length of one step of the plots, which is at least 1 ms. */
int64_t report_step_ms(const struct report *report);

/* Returns the namespace of a row. The text is not escaped. */
struct phrase report_namespace(const struct report_row *row);
/* Formats a duration, such as "250ms", "1.5s" or "3m12s". */
struct phrase report_span(int64_t ms);
/* The title of each part. The text output and the HTML output share the titles
 * and the next two functions. */
extern const char *const report_titles[REPORT_PARTS];
/* Appends a few sentences that sum up a part. */
void report_finding(const struct report *report, enum report_part part,
                    struct hf_buf *to);
/* Initialises `table` and fills it with the rows of a part. The caller clears
 * the table. */
void report_table(const struct report *report, enum report_part part,
                  struct table *table);

/* Each of these appends the whole report in one format. A failure is recorded
 * in to->failed. */
void report_print_text(const struct report *report, struct hf_buf *to);
void report_print_json(const struct report *report, struct hf_buf *to);
void report_print_html(const struct report *report, struct hf_buf *to);

#endif
