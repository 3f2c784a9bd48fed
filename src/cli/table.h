/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints tables for people; programs use --json instead. Each column is as wide
 * as its widest cell. A column whose cells are all empty is left out, and so
 * are the least important columns on a narrow terminal. Control characters in
 * cells are escaped.
 */
#ifndef HF_CLI_TABLE_H
#define HF_CLI_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

enum { TABLE_COLUMNS_MAX = 20, TABLE_ROWS_MAX = 1 << 22 };

struct table_column {
    const char *title; /* NULL ends a list of columns */
    bool is_right;     /* align the cells to the right */
    /*
     * The rank for dropping the column on a narrow terminal, at most
     * TABLE_COLUMNS_MAX. A column with 0 is always shown. The others are added
     * in ascending order of this number, each only if it still fits.
     */
    int drop;
    /*
     * Only for the first column. If even the columns that are always shown do
     * not fit, this column shrinks to a quarter of the terminal's width, and
     * each longer cell gets a line of its own.
     */
    bool folds;
};

struct table {
    const struct table_column *columns;
    size_t column_count;
    size_t cell_count;
    size_t capacity;
    size_t *cells; /* the offset of each cell in `text`, row after row */
    struct hf_buf text;
    bool failed; /* memory ran out, or a limit was exceeded */
};

/* Begins an empty table. `columns` is borrowed. */
void table_init(struct table *table, const struct table_column *columns);
/* Frees the table. */
void table_clear(struct table *table);
/* Adds the next cell; a new row begins after the last column. The text is
 * escaped and copied. A failure is recorded in table->failed. */
void table_add(struct table *table, const char *text);
/* Like table_add, but formats the text, which is truncated to 255 bytes. */
void table_addf(struct table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns the escaped text of a cell, which is valid until the next cell is
 * added. */
const char *table_cell(const struct table *table, size_t row, size_t column);
/*
 * Appends the table to `to`, fitted to `width` columns, or without a limit if
 * `width` is 0. If dropping columns is not enough, the table stays too wide:
 * cells are never truncated, because people copy keys and tokens from them.
 * `is_bold` makes the titles bold. Errors: NOMEM; USAGE if `to` is full.
 */
enum hf_err table_print(struct table *table, size_t width, bool is_bold,
                        struct hf_buf *to);

/* Appends the table to `to`, styled for standard output, and frees the table. A
 * failure is recorded in to->failed. */
void table_finish(struct table *table, size_t width, struct hf_buf *to);

#endif
