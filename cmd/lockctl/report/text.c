/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Produces the sentences and tables of a report, and prints them as plain text.
 * html.c uses the same sentences and tables.
 */
#include "cmd/lockctl/report/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/phrase.h"
#include "cli/terminal.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/report/report.h"
#include "cmd/lockctl/report/risk.h"

static const struct table_column risk_columns[] = {
    {.title = "CLASS"}, {.title = "OWNER"},          {.title = "EXPIRES"},
    {.title = "STATE"}, {.title = "WHY", .drop = 1}, {.title = NULL}};

static const struct table_column key_columns[] = {
    {.title = "KEY", .folds = true},
    {.title = "WAITED", .is_right = true},
    {.title = "LONGEST", .is_right = true, .drop = 5},
    {.title = "WAITS", .is_right = true},
    {.title = "GAVE-UP", .is_right = true, .drop = 4},
    {.title = "NOW", .is_right = true, .drop = 7},
    {.title = "HOLDS", .is_right = true, .drop = 6},
    {.title = "COMMITS", .is_right = true, .drop = 3},
    {.title = "WAITER", .drop = 1},
    {.title = "HOLDER", .drop = 2},
    {.title = NULL}};

static const struct table_column namespace_columns[] = {
    {.title = "NAMESPACE", .folds = true},
    {.title = "KEYS", .is_right = true},
    {.title = "HOLDS", .is_right = true},
    {.title = "WAITS", .is_right = true, .drop = 3},
    {.title = "COMMITS", .is_right = true},
    {.title = "SHARE", .is_right = true},
    {.title = "EXAMPLE", .drop = 1},
    {.title = "LOCKED BY", .drop = 2},
    {.title = NULL}};

const char *const report_titles[REPORT_PARTS] = {
    [REPORT_RISK] = "Risk",
    [REPORT_CONTENTION] = "Contention",
    [REPORT_PER_RECORD] = "One lock per record",
};

struct phrase report_namespace(const struct report_row *row)
{
    const char *key = row->first->run.key;

    return phrase_of("%.*s", (int)hf_key_namespace_size(key), key);
}

struct phrase report_span(int64_t ms)
{
    if (ms < 1000)
        return phrase_of("%dms", (int)ms);
    if (ms < 60000)
        return phrase_of("%.1fs", (double)ms / 1000);
    return age_print(ms);
}

static const char *plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

static int64_t percent(const struct report *report, int64_t commits)
{
    int64_t all = report->total.commits;

    return all ? (100 * commits + all / 2) / all : 0;
}

/* ---- sentences ----------------------------------------------------------- */

static void describe_cost(const struct report *report,
                          const struct report_rows *rows, struct hf_buf *to)
{
    int64_t commits = 0;

    for (size_t i = 0; i < rows->count; i++)
        commits += rows->list[i].sum.commits;
    (void)hf_buf_printf(to,
                        "These locks cost about %" PRId64 " of %" PRId64
                        " commits (%" PRId64 "%%).\n",
                        commits, report->total.commits,
                        percent(report, commits));
    if (rows->shown < rows->count)
        (void)hf_buf_printf(to,
                            "The list has %zu of %zu; --count shows more.\n",
                            rows->shown, rows->count);
}

static void describe_risk(const struct report *report, struct hf_buf *to)
{
    if (report->risk_count)
        (void)hf_buf_printf(
            to, "%zu %s a waiver instead of a fence; %zu overdue.\n",
            report->risk_count,
            report->risk_count == 1 ? "class has" : "classes have",
            report->overdue);
    else
        (void)hf_buf_add_str(to, "No class has a waiver instead of a fence.\n");
    if (report->has_hidden)
        (void)hf_buf_add_str(to, "This leaves out the classes that do not name "
                                 "you (allow, operators).\n");
}

static void describe_contention(const struct report *report, struct hf_buf *to)
{
    const struct report_sum *sum = &report->total;

    if (!sum->waits) {
        (void)hf_buf_add_str(to, "No job is known to have waited.\n");
        return;
    }
    (void)hf_buf_printf(to,
                        "%" PRId64
                        " job%s waited for %zu key%s, %s in all; %" PRId64
                        " gave up.\n",
                        sum->waits, plural(sum->waits), report->keys.count,
                        plural((int64_t)report->keys.count),
                        report_span(sum->waited_ms).text, sum->gave_up);
    if (sum->untimed)
        (void)hf_buf_printf(
            to, "The times leave out %" PRId64 " wait%s of unknown length.\n",
            sum->untimed, plural(sum->untimed));
    describe_cost(report, &report->keys, to);
}

static void describe_per_record(const struct report *report, struct hf_buf *to)
{
    int64_t count = (int64_t)report->namespaces.count;

    (void)hf_buf_printf(to,
                        "%" PRId64 " namespace%s locked %" PRId64
                        " or more different keys.\n",
                        count, plural(count), report->keys_least);
    if (count)
        describe_cost(report, &report->namespaces, to);
}

void report_finding(const struct report *report, enum report_part part,
                    struct hf_buf *to)
{
    switch (part) {
    case REPORT_RISK:
        describe_risk(report, to);
        break;
    case REPORT_CONTENTION:
        describe_contention(report, to);
        break;
    case REPORT_PER_RECORD:
        describe_per_record(report, to);
        break;
    }
    if (part != REPORT_RISK && report->is_partial)
        (void)hf_buf_add_str(to, "The history covers only part of this time, "
                                 "so the figures are too low.\n");
}

/* ---- tables -------------------------------------------------------------- */

static void add_job(struct table *table, const struct hf_holder *who)
{
    char text[HF_PROGRAM_SIZE + HF_IDENTITY_SIZE + 4] = "-";

    if (who && (who->program[0] || *hf_holder_host(who)))
        snprintf(text, sizeof(text), "%s%s%s", basename(who->program),
                 who->program[0] && *hf_holder_host(who) ? " on " : "",
                 hf_holder_host(who));
    table_add(table, text);
}

static void add_risk(struct table *table, const struct hf_class *class,
                     int64_t days)
{
    table_add(table, class->name);
    table_add(table, class->waiver.owner);
    table_add(table, class->waiver.expires);
    if (days)
        table_addf(table, "%lld day%s %s", llabs(days), plural(llabs(days)),
                   days < 0 ? "overdue" : "left");
    else
        table_add(table, "ends today");
    table_add(table, class->waiver.why);
}

static void add_key(struct table *table, const struct report_row *row)
{
    bool is_timed = row->sum.waits > row->sum.untimed;

    table_add(table, row->first->run.key);
    table_add(table, is_timed ? report_span(row->sum.waited_ms).text : "-");
    table_add(table, is_timed ? report_span(row->sum.longest_ms).text : "-");
    table_addf(table, "%" PRId64, row->sum.waits);
    table_addf(table, "%" PRId64, row->sum.gave_up);
    table_addf(table, "%" PRId64, row->sum.waiting);
    table_addf(table, "%" PRId64, row->sum.holds);
    table_addf(table, "%" PRId64, row->sum.commits);
    add_job(table, row->waiter);
    add_job(table, row->holder);
}

static void add_namespace(struct table *table, const struct report *report,
                          const struct report_row *row)
{
    table_add(table, report_namespace(row).text);
    table_addf(table, "%" PRId64, row->sum.keys);
    table_addf(table, "%" PRId64, row->sum.holds);
    table_addf(table, "%" PRId64, row->sum.waits);
    table_addf(table, "%" PRId64, row->sum.commits);
    table_addf(table, "%" PRId64 "%%", percent(report, row->sum.commits));
    table_add(table, row->first->run.key);
    add_job(table, &row->first->run.who);
}

void report_table(const struct report *report, enum report_part part,
                  struct table *table)
{
    switch (part) {
    case REPORT_RISK:
        table_init(table, risk_columns);
        for (size_t i = 0; i < report->risk_count; i++)
            add_risk(table, &report->risks[i],
                     report_days_left(report, &report->risks[i]));
        break;
    case REPORT_CONTENTION:
        table_init(table, key_columns);
        for (size_t i = 0; i < report->keys.shown; i++)
            add_key(table, &report->keys.list[i]);
        break;
    case REPORT_PER_RECORD:
        table_init(table, namespace_columns);
        for (size_t i = 0; i < report->namespaces.shown; i++)
            add_namespace(table, report, &report->namespaces.list[i]);
        break;
    }
}

void report_print_text(const struct report *report, struct hf_buf *to)
{
    const char *gap = "";

    for (enum report_part part = 0; part <= REPORT_PER_RECORD; part++) {
        struct table table = {0};

        if (!report->has[part])
            continue;
        (void)hf_buf_printf(to, "%s%s", gap, report_titles[part]);
        if (part != REPORT_RISK)
            (void)hf_buf_printf(to, " since %s",
                                time_print(report->from_ms).text);
        (void)hf_buf_add_str(to, "\n");
        report_finding(report, part, to);
        report_table(report, part, &table);
        if (table.cell_count || table.failed) {
            (void)hf_buf_add_str(to, "\n");
            table_finish(&table, terminal_width(), to);
        }
        gap = "\n";
    }
}
