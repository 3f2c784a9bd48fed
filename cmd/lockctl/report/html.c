/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a report as one self-contained web page. To prevent HTML injection,
 * text from the store is always escaped by add_text, and is never put into an
 * attribute. The page's Content-Security-Policy also forbids all scripts and
 * downloads.
 */
#include "cmd/lockctl/report/html.h"

#include <string.h>

#include "base/escape.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/report/report.h"
#include "cmd/lockctl/report/sum.h"
#include "cmd/lockctl/report/text.h"

static const char head[] =
    "<!DOCTYPE html>\n<html lang='en'>\n<head>\n<meta charset='utf-8'/>\n"
    "<meta http-equiv='Content-Security-Policy'\n"
    " content=\"default-src 'none'; style-src 'unsafe-inline'\"/>\n"
    "<meta name='viewport' content='width=device-width'/>\n"
    "<title>Holdfast report</title>\n<style>\n"
    "body { font: 15px/1.5 system-ui, sans-serif; color: #1c2430;\n"
    " background: #f4f5f7; max-width: 1100px; margin: auto; padding: 20px }\n"
    "h1, h2, p { margin: 0 0 6px; overflow-wrap: anywhere }\n"
    "h2 { font-size: 19px }\n"
    "section { background: #fff; border: 1px solid #dde1e6; margin: 16px 0;\n"
    " border-radius: 6px; padding: 16px 20px; overflow-x: auto }\n"
    "table { border-collapse: collapse; width: 100%; margin: 10px 0;\n"
    " font-size: 14px; font-variant-numeric: tabular-nums }\n"
    "th, td { text-align: left; padding: 6px 9px; max-width: 26em;\n"
    " overflow-wrap: break-word; border-bottom: 1px solid #e7eaee }\n"
    "th { font-size: 11px; white-space: nowrap }\n"
    "th, .note { color: #58626f }\n"
    ".note { font-size: 13px }\n"
    ".number { text-align: right; white-space: nowrap }\n"
    ".overdue { color: #a31515; background: #fdf0ef }\n"
    ".bar { border-top: 4px solid #3572b0 }\n"
    "svg { width: 100%; min-width: 640px; margin-top: 8px }\n"
    "rect { fill: #3572b0 }\n"
    "line { stroke: #dde1e6 }\n"
    "text { font-size: 12px; fill: #58626f }\n"
    "</style>\n</head>\n<body>\n<h1>Holdfast report</h1>\n";

static const char *const advice[] = {
    [REPORT_RISK] =
        "A job that is paused for longer than its lease can still write. Add a "
        "fence with lockfence, or have the owner renew the waiver.",
    [REPORT_CONTENTION] =
        "The waiter had the longest wait, and the holder was in its way. Start "
        "them at different times, split the key, or let readers use --shared.",
    [REPORT_PER_RECORD] =
        "This load grows with the data. Lock a batch or a partition, use the "
        "row locks of the database, or move these keys to the entity tier.",
};

/*
 * Appends `text` with HTML's special characters escaped. Control characters
 * must already have been escaped with base/escape.h, as they are in the cells
 * of a table.
 */
static void add_text(struct hf_buf *to, const char *text)
{
    for (; *text; text++) {
        if (strchr("<>&\"'", *text))
            (void)hf_buf_printf(to, "&#%d;", *text);
        else
            (void)hf_buf_add(to, text, 1);
    }
}

static void add_name(struct hf_buf *to, const char *name)
{
    char text[HF_KEY_SIZE];

    add_text(to, hf_escape_cut(text, sizeof(text), name, strlen(name)));
}

/* ---- plots --------------------------------------------------------------- */

enum {
    LEFT = 60,
    STEP = 16,
    RIGHT = LEFT + REPORT_STEPS * STEP,
    BASE = 130,
    HEIGHT = 100
};

/* Returns the value at the top of the vertical axis, which is at least as high
 * as all `values`. Both the result and half of it are round numbers. */
static double axis_top(const double *values)
{
    static const double rounds[] = {1, 2, 4, 6};
    double most = 0;
    double scale = 0.001;

    for (int i = 0; i < REPORT_STEPS; i++)
        most = values[i] > most ? values[i] : most;
    for (;;) {
        for (int i = 0; i < 4; i++)
            if (rounds[i] * scale >= most)
                return rounds[i] * scale;
        scale *= 10;
    }
}

static void add_plot(struct hf_buf *to, const struct report *report,
                     const char *title, const double *values)
{
    static const char *const anchors[] = {"start", "middle", "end"};
    int64_t step_ms = report_step_ms(report);
    double top = axis_top(values);

    (void)hf_buf_printf(to,
                        "<svg viewBox='0 0 %d %d' role='img' aria-label='%s'>\n"
                        "<text x='%d' y='16'>%s (one bar is %s)</text>\n",
                        RIGHT, BASE + 24, title, LEFT, title,
                        report_span(step_ms).text);
    for (int i = 0; i <= 2; i++) {
        int y = BASE - i * HEIGHT / 2;
        int step = i * REPORT_STEPS / 2;

        (void)hf_buf_printf(to, "<line x1='%d' x2='%d' y1='%d' y2='%d'/>\n",
                            LEFT, RIGHT, y, y);
        (void)hf_buf_printf(
            to, "<text x='%d' y='%d' text-anchor='end'>%.7g</text>\n", LEFT - 8,
            y + 4, i * top / 2);
        (void)hf_buf_printf(to,
                            "<text x='%d' y='%d' text-anchor='%s'>%s</text>\n",
                            LEFT + step * STEP, BASE + 18, anchors[i],
                            time_print(report->from_ms + step * step_ms).text);
    }
    for (int i = 0; i < REPORT_STEPS; i++) {
        /* Round up, so that a small value is still visible. */
        int height = (int)(values[i] / top * HEIGHT + 0.999);

        (void)hf_buf_printf(
            to,
            "<rect x='%d' y='%d' width='%d' height='%d'>"
            "<title>%s: %g</title></rect>\n",
            LEFT + i * STEP + 1, BASE - height, STEP - 2, height,
            time_print(report->from_ms + i * step_ms).text, values[i]);
    }
    (void)hf_buf_add_str(to, "</svg>\n");
}

static void plot_waiters(struct hf_buf *to, const struct report *report)
{
    double values[REPORT_STEPS];

    for (int i = 0; i < REPORT_STEPS; i++)
        values[i] =
            (double)report->waited_ms[i] / (double)report_step_ms(report);
    add_plot(to, report, "Jobs waiting, on average", values);
}

static void plot_keys(struct hf_buf *to, const struct report *report)
{
    double values[REPORT_STEPS];
    int64_t keys = 0;

    for (int i = 0; i < REPORT_STEPS; i++) {
        keys += report->new_keys[i];
        values[i] = (double)keys;
    }
    add_plot(to, report, "Different keys so far, in all namespaces", values);
}

/* ---- tables -------------------------------------------------------------- */

static void add_bar(struct hf_buf *to, int64_t value, int64_t most)
{
    if (most)
        (void)hf_buf_printf(to, "<div class='bar' style='width:%d%%'></div>",
                            (int)(100 * (double)value / (double)most));
}

static void add_row(struct hf_buf *to, const struct report *report,
                    enum report_part part, const struct table *table,
                    size_t row)
{
    const struct report_row *keys = report->keys.list;
    const struct report_row *namespaces = report->namespaces.list;
    bool is_overdue = part == REPORT_RISK && row < report->overdue;

    (void)hf_buf_add_str(to, is_overdue ? "<tr class='overdue'>" : "<tr>");
    for (size_t i = 0; i < table->column_count; i++) {
        const char *cell = table_cell(table, row, i);

        (void)hf_buf_add_str(
            to, table->columns[i].is_right ? "<td class='number'>" : "<td>");
        add_text(to, cell ? cell : "");
        if (i == 0 && part == REPORT_CONTENTION)
            add_bar(to, keys[row].sum.waited_ms, keys->sum.waited_ms);
        if (i == 0 && part == REPORT_PER_RECORD)
            add_bar(to, namespaces[row].sum.keys, namespaces->sum.keys);
        (void)hf_buf_add_str(to, "</td>");
    }
    (void)hf_buf_add_str(to, "</tr>\n");
}

static void add_table(struct hf_buf *to, const struct report *report,
                      enum report_part part, const struct table *table)
{
    (void)hf_buf_add_str(to, "<table>\n<tr>");
    for (size_t i = 0; i < table->column_count; i++)
        (void)hf_buf_printf(to, "<th%s>%s</th>",
                            table->columns[i].is_right ? " class='number'" : "",
                            table->columns[i].title);
    (void)hf_buf_add_str(to, "</tr>\n");
    for (size_t i = 0; i * table->column_count < table->cell_count; i++)
        add_row(to, report, part, table, i);
    (void)hf_buf_printf(to, "</table>\n<p class='note'>%s</p>\n", advice[part]);
}

static void add_part(struct hf_buf *to, const struct report *report,
                     enum report_part part)
{
    struct table table;

    (void)hf_buf_printf(to, "<section>\n<h2>%s</h2>\n<p>", report_titles[part]);
    /* This needs no escaping: it contains only numbers and our own words. */
    report_finding(report, part, to);
    (void)hf_buf_add_str(to, "</p>\n");
    if (part == REPORT_CONTENTION && report->total.waited_ms)
        plot_waiters(to, report);
    if (part == REPORT_PER_RECORD && report->namespaces.count)
        plot_keys(to, report);
    report_table(report, part, &table);
    if (table.failed)
        to->failed = HF_ERR_NOMEM;
    else if (table.cell_count)
        add_table(to, report, part, &table);
    table_clear(&table);
    (void)hf_buf_add_str(to, "</section>\n");
}

void report_print_html(const struct report *report, struct hf_buf *to)
{
    (void)hf_buf_printf(to, "%s<p class='note'>", head);
    add_name(to, report->store_name);
    if (report->prefix[0]) {
        (void)hf_buf_add_str(to, ", keys that start with ");
        add_name(to, report->prefix);
    }
    (void)hf_buf_add_str(to, ", ");
    if (report->from_ms)
        (void)hf_buf_printf(to, "from %s to ",
                            time_print(report->from_ms).text);
    (void)hf_buf_printf(to, "%s</p>\n", time_print(report->now_ms).text);
    for (enum report_part part = 0; part <= REPORT_PER_RECORD; part++)
        if (report->has[part])
            add_part(to, report, part);
    (void)hf_buf_add_str(to, "</body>\n</html>\n");
}
