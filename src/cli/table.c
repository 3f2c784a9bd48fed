/* SPDX-License-Identifier: Apache-2.0 */
/* Prints tables for people; see table.h. */
#include "cli/table.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/escape.h"
#include "cli/terminal.h"

/* The number of blanks between two columns. */
enum { GAP = 2 };
/* The size limit for a cell, after escaping. */
enum { CELL_BYTES_MAX = 8192 };

void table_init(struct table *table, const struct table_column *columns)
{
    memset(table, 0, sizeof(*table));
    hf_buf_init(&table->text, SIZE_MAX / 4);
    table->columns = columns;
    while (columns[table->column_count].title)
        table->column_count++;
    hf_assert(table->column_count <= TABLE_COLUMNS_MAX);
}

void table_clear(struct table *table)
{
    hf_buf_clear(&table->text);
    free(table->cells);
    memset(table, 0, sizeof(*table));
}

void table_add(struct table *table, const char *text)
{
    size_t start = table->text.size;

    if (table->failed ||
        table->cell_count >= TABLE_ROWS_MAX * table->column_count ||
        !HF_ARRAY_RESERVE(table->cells, table->cell_count, table->capacity) ||
        hf_escape_add(&table->text, text, strlen(text)) ||
        table->text.size - start > CELL_BYTES_MAX ||
        hf_buf_add(&table->text, "", 1))
        table->failed = true;
    else
        table->cells[table->cell_count++] = start;
}

void table_addf(struct table *table, const char *format, ...)
{
    char text[256];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    table_add(table, text);
}

struct layout {
    size_t widths[TABLE_COLUMNS_MAX];
    /* All cells of the column are empty, so it is not shown. */
    bool is_empty[TABLE_COLUMNS_MAX];
    bool is_shown[TABLE_COLUMNS_MAX];
    size_t last; /* the index of the last column that is shown */
};

const char *table_cell(const struct table *table, size_t row, size_t column)
{
    return table->text.data + table->cells[row * table->column_count + column];
}

static size_t total_width(const struct table *table,
                          const struct layout *layout)
{
    size_t total = 0;

    for (size_t i = 0; i < table->column_count; i++) {
        if (layout->is_shown[i])
            total += layout->widths[i] + (total ? GAP : 0);
    }
    return total;
}

/* Narrows the first column, if that column may be narrowed (`folds`) and the
 * columns that are always shown would otherwise not fit into `width`. */
static void fold_first_column(const struct table *table, size_t width,
                              struct layout *layout)
{
    size_t most = width / 4;

    for (size_t i = 0; i < table->column_count; i++)
        layout->is_shown[i] = !table->columns[i].drop && !layout->is_empty[i];
    if (table->columns[0].folds && total_width(table, layout) > width &&
        layout->widths[0] > most && most >= text_width(table->columns[0].title))
        layout->widths[0] = most;
}

/* Chooses the columns to show: adds them in the order of their importance, as
 * far as they fit. */
static void choose_columns(const struct table *table, size_t width,
                           struct layout *layout)
{
    for (int drop = 0; drop <= TABLE_COLUMNS_MAX; drop++) {
        for (size_t i = 0; i < table->column_count; i++) {
            if (table->columns[i].drop != drop || layout->is_empty[i])
                continue;
            layout->is_shown[i] = true;
            if (width && drop > 0 && total_width(table, layout) > width)
                layout->is_shown[i] = false;
        }
    }
}

static void lay_out(const struct table *table, size_t rows, size_t width,
                    struct layout *layout)
{
    for (size_t i = 0; i < table->column_count; i++) {
        size_t widest = 0;

        for (size_t row = 0; row < rows; row++) {
            size_t cell = text_width(table_cell(table, row, i));

            if (cell > widest)
                widest = cell;
        }
        layout->is_empty[i] = widest == 0;
        layout->widths[i] = widest;
        if (text_width(table->columns[i].title) > widest)
            layout->widths[i] = text_width(table->columns[i].title);
    }
    fold_first_column(table, width, layout);
    choose_columns(table, width, layout);
    for (size_t i = 0; i < table->column_count; i++) {
        if (layout->is_shown[i])
            layout->last = i;
    }
}

static void pad(struct hf_buf *to, size_t count)
{
    static const char blanks[] = "                ";

    while (count > 0) {
        size_t part = MIN(count, sizeof(blanks) - 1);

        (void)hf_buf_add(to, blanks, part);
        count -= part;
    }
}

static void print_cell(const struct table *table, const struct layout *layout,
                       size_t column, const char *text, struct hf_buf *to)
{
    size_t width = text_width(text);
    size_t missing;

    if (width > layout->widths[column]) {
        (void)hf_buf_printf(to, "%s\n", text);
        text = "";
        width = 0;
    }
    missing = layout->widths[column] - width;
    if (table->columns[column].is_right)
        pad(to, missing);
    (void)hf_buf_add_str(to, text);
    if (column == layout->last)
        return;
    if (!table->columns[column].is_right)
        pad(to, missing);
    pad(to, GAP);
}

enum hf_err table_print(struct table *table, size_t width, bool is_bold,
                        struct hf_buf *to)
{
    size_t rows = table->cell_count / table->column_count;
    struct layout layout = {.last = 0};

    if (table->failed)
        return HF_ERR_NOMEM;
    lay_out(table, rows, width, &layout);
    if (is_bold)
        (void)hf_buf_add_str(to, "\033[1m");
    for (size_t i = 0; i < table->column_count; i++) {
        if (layout.is_shown[i])
            print_cell(table, &layout, i, table->columns[i].title, to);
    }
    if (is_bold)
        (void)hf_buf_add_str(to, "\033[0m");
    (void)hf_buf_add(to, "\n", 1);
    for (size_t row = 0; row < rows; row++) {
        for (size_t i = 0; i < table->column_count; i++) {
            if (layout.is_shown[i])
                print_cell(table, &layout, i, table_cell(table, row, i), to);
        }
        (void)hf_buf_add(to, "\n", 1);
    }
    return to->failed;
}

void table_finish(struct table *table, size_t width, struct hf_buf *to)
{
    if (table_print(table, width, terminal_is_styled(), to))
        to->failed = HF_ERR_NOMEM;
    table_clear(table);
}
