/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses an *expression*: the five time fields of a crontab line, separated by
 * single blanks, or a word such as @daily. Crons read those differently. So a
 * host translates its cron's into *plain* ones, and only these leave it. They
 * are what Debian's crontab(5) describes. The functions are pure.
 */
#ifndef HF_API_EXPRESSION_H
#define HF_API_EXPRESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

enum hf_time_field {
    HF_TIME_MINUTE,
    HF_TIME_HOUR,
    HF_TIME_DAY,
    HF_TIME_MONTH,
    HF_TIME_WEEKDAY,
    HF_TIME_FIELDS
};

/* How a cron departs from plain expressions, whose grammar is all zeros. */
struct hf_time_grammar {
    /* What a range such as 22-2 means. */
    enum {
        HF_REVERSED_IS_EMPTY,
        HF_REVERSED_IS_INVALID, /* except that weekdays may end with Sunday */
        HF_REVERSED_WRAPS
    } reversed;
    bool skips_rest;       /* A field ends where it is not understood. */
    bool has_random;       /* A~B is one value of that range. */
    bool has_loose_ends;   /* 1-60/5 is valid, as it does not reach 60. */
    bool has_loose_steps;  /* 5/10 means 5, and the step 0 the first value. */
    bool counts_from_zero; /* There is a day 0, and no weekday 7. */
    /* A field for days counts if it lacks a value, whatever it begins with. */
    bool days_count_by_values;
};

struct hf_expression {
    uint64_t values[HF_TIME_FIELDS]; /* one bit for each value that matches */
    bool has_star[HF_TIME_FIELDS];   /* The field begins with an asterisk. */
    /* Of each A~B, `values` has A. The line may start so much later. */
    int64_t spread_minutes;
};

/* Read a plain expression, and move *text past it. Returns false if there is
 * none. */
bool hf_expression_read(const char **text, struct hf_expression *to);

/*
 * Append the plain expression that means the same as `text` in this grammar,
 * and set *spread_minutes. Fields that need no change keep their spelling.
 * Returns false, and appends nothing, if `text` is not valid there.
 */
bool hf_expression_translate(const struct hf_time_grammar *grammar,
                             const char *text, struct hf_buf *to,
                             int64_t *spread_minutes);

#endif
