/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A table for people (programs use --json). Columns are as wide as their widest
 * cell; on a narrow terminal the least important ones are left out. Cells are
 * escaped.
 */
#ifndef HF_CLI_TABLE_H
#define HF_CLI_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

enum { TABLE_COLUMNS_MAX = 16, TABLE_ROWS_MAX = 1 << 22 };

struct table_column {
    const char *title; /* NULL ends a list of columns */
    bool is_right;
    /* 0: always shown. Otherwise it is left out if the table, with all columns
     * that have lower numbers, would be too wide. At most TABLE_COLUMNS_MAX. */
    int drop;
    /* For the first column: a cell that is wider than a quarter of a table that
     * does not fit gets a line of its own. */
    bool folds;
};

struct table {
    const struct table_column *columns;
    size_t column_count;
    size_t cell_count;
    size_t capacity;
    size_t *cells; /* where each begins in `text`, row after row */
    struct hf_buf text;
    bool failed; /* no memory, or too many rows */
};

void table_init(struct table *table, const struct table_column *columns);
void table_clear(struct table *table);
/* Add the next cell of the current row. The text is escaped and copied. */
void table_add(struct table *table, const char *text);
/* The same for numbers and other short texts: up to 255 bytes. */
void table_addf(struct table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Valid until the next cell is added. */
const char *table_cell(const struct table *table, size_t row, size_t column);
/*
 * Append the table. `width` 0: no limit. If it still does not fit, it stays too
 * wide: cells are never cut, because people copy keys and tokens from them.
 * Errors: NOMEM, USAGE.
 */
enum hf_err table_print(struct table *table, size_t width, bool is_bold,
                        struct hf_buf *to);

/* Append the table for standard output, and clear it. `to` records a failure.
 */
void table_finish(struct table *table, size_t width, struct hf_buf *to);

/* A few words that a function returns, such as a cell. Not escaped. */
struct phrase {
    char text[1024];
};
struct phrase phrase_of(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

/* Width of a text, counting each character as one column. */
size_t text_width(const char *text);
/* COLUMNS, or the width of the terminal on standard output; 0 if unknown. */
size_t terminal_width(void);
/* May escape sequences be written? Not with NO_COLOR or TERM=dumb, or if
 * standard output is not a terminal. */
bool terminal_is_styled(void);

#endif
