/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the figures of a report from past runs. The runs are sorted by
 * namespace and key, so that the runs of each namespace and of each key are
 * adjacent.
 */
#include "cmd/lockctl/report/sum.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/report/report.h"

/* The times of a run: it waited from `asked` to `granted`, and held the key
 * from `granted` to `ended`. */
struct times {
    int64_t asked;
    int64_t granted;
    int64_t ended;
};

static int64_t queued_ms(const struct history_run *entry)
{
    return entry->run.steps[HF_RUN_QUEUED].time_ms;
}

/* Returns when the run ended, or 0 if that is unknown. For a run that is still
 * in progress, returns the time of the report. The end is unknown for a waiter
 * that died, because the store knows only when the death was noticed. */
static int64_t end_of(const struct report *report,
                      const struct history_run *entry)
{
    if (history_is_in_progress(entry))
        return report->now_ms;
    return !entry->run.token && entry->run.ended_by == HF_WHY_EXPIRED
               ? 0
               : history_ended_ms(&entry->run);
}

static int64_t clamp(int64_t ms, int64_t least, int64_t most)
{
    return MIN(MAX(ms, least), most);
}

/* Returns the times of a run. They are forced into ascending order and into the
 * report's period, because clocks and clients can be wrong. */
static struct times times_of(const struct report *report,
                             const struct history_run *entry)
{
    int64_t since =
        clamp(entry->run.who.since_wall_ms, report->from_ms, report->now_ms);
    struct times times = {since, since,
                          clamp(end_of(report, entry), since, report->now_ms)};

    if (!history_is_hold(&entry->run))
        times.granted = times.ended;
    if (history_is_hold(&entry->run) && queued_ms(entry) > 0)
        times.asked = clamp(queued_ms(entry), report->from_ms, since);
    return times;
}

static void choose_period(struct report *report)
{
    struct history_runs *runs = &report->history.runs;
    int64_t first_ms = report->now_ms;
    size_t kept = 0;

    for (size_t i = 0; i < runs->count; i++) {
        const struct history_run *entry = &runs->list[i];

        if (entry->run.ended_by == HF_WHY_NOT_STARTED)
            continue;
        if (entry->run.who.since_wall_ms < report->from_ms &&
            end_of(report, entry) < report->from_ms)
            continue;
        first_ms = MIN(first_ms, times_of(report, entry).asked);
        if (entry->is_forgotten &&
            entry->run.who.since_wall_ms < report->now_ms)
            report->is_partial = true;
        runs->list[kept++] = *entry;
    }
    runs->count = kept;
    if (kept)
        report->from_ms = first_ms;
}

/* ---- order --------------------------------------------------------------- */

typedef int order_fn(const void *left, const void *right);

static int compare(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* Compares two runs by namespace. Namespaces of the same name in the stores of
 * two users count as different. */
static int by_namespace(const void *left, const void *right)
{
    const struct history_run *a = left, *b = right;
    size_t a_size = hf_key_namespace_size(a->run.key);
    size_t b_size = hf_key_namespace_size(b->run.key);
    int order = memcmp(a->run.key, b->run.key, MIN(a_size, b_size));

    if (!order)
        order = compare((int64_t)a_size, (int64_t)b_size);
    return order ? order : compare(a->owner, b->owner);
}

static int by_key(const void *left, const void *right)
{
    const struct history_run *a = left, *b = right;
    int order = by_namespace(a, b);

    return order ? order : strcmp(a->run.key, b->run.key);
}

static int by_waiting(const void *left, const void *right)
{
    const struct report_row *a = left, *b = right;
    int order = compare(b->sum.waited_ms, a->sum.waited_ms);

    if (!order)
        order = compare(b->sum.waits, a->sum.waits);
    return order ? order : by_key(a->first, b->first);
}

static int by_key_count(const void *left, const void *right)
{
    const struct report_row *a = left, *b = right;
    int order = compare(b->sum.keys, a->sum.keys);

    return order ? order : by_key(a->first, b->first);
}

/* Returns how many runs at the start of the list compare equal to the first
 * run, according to the function `order`. `count` must be at least 1. */
static size_t count_equal(const struct history_run *runs, size_t count,
                          order_fn *order)
{
    size_t size = 1;

    while (size < count && order(runs, &runs[size]) == 0)
        size++;
    return size;
}

/* ---- sums ---------------------------------------------------------------- */

static struct report_sum sum_of(const struct report *report,
                                const struct history_run *runs, size_t count)
{
    struct report_sum sum = {0};

    for (size_t i = 0; i < count; i++) {
        const struct history_run *entry = &runs[i];
        struct times times = times_of(report, entry);

        sum.keys += i == 0 || by_key(entry - 1, entry) != 0;
        /*
         * A run costs the store one commit (a write) to begin and one to end.
         * Granting the key to a waiter costs no further commit, because the
         * grant is part of the previous holder's release.
         */
        sum.commits += entry->run.ended_by ? 2 : 1;
        sum.held_ms =
            hf_add_saturated(sum.held_ms, times.ended - times.granted);
        sum.waited_ms =
            hf_add_saturated(sum.waited_ms, times.granted - times.asked);
        sum.longest_ms = MAX(sum.longest_ms, times.granted - times.asked);
        if (history_is_hold(&entry->run)) {
            sum.holds++;
            sum.waits += queued_ms(entry) > 0 &&
                         entry->run.who.since_wall_ms >= report->from_ms;
            continue;
        }
        sum.waits++;
        sum.waiting += history_is_in_progress(entry);
        sum.gave_up += !history_is_in_progress(entry);
        sum.untimed += !end_of(report, entry);
    }
    return sum;
}

int64_t report_step_ms(const struct report *report)
{
    return (report->now_ms - report->from_ms) / REPORT_STEPS + 1;
}

static void plot_key(struct report *report, const struct history_run *runs,
                     size_t count)
{
    int64_t step_ms = report_step_ms(report);
    int64_t first = REPORT_STEPS - 1;

    for (size_t i = 0; i < count; i++) {
        struct times times = times_of(report, &runs[i]);
        int64_t from = times.asked - report->from_ms;
        int64_t to = times.granted - report->from_ms;

        first = MIN(first, from / step_ms);
        for (int64_t step = from / step_ms; step * step_ms < to; step++)
            report->waited_ms[step] +=
                MIN(to, (step + 1) * step_ms) - MAX(from, step * step_ms);
    }
    report->new_keys[first]++;
}

/* Returns the holder whose hold overlaps most with the wait of `waiter`, or
 * NULL if none is known. */
static const struct hf_holder *
find_blocking_holder(const struct report *report,
                     const struct history_run *runs, size_t count,
                     const struct history_run *waiter)
{
    struct times wait = times_of(report, waiter);
    const struct hf_holder *holder = NULL;
    int64_t most = -1;

    for (size_t i = 0; i < count; i++) {
        struct times hold = times_of(report, &runs[i]);
        int64_t ms =
            MIN(hold.ended, wait.granted) - MAX(hold.granted, wait.asked);

        if (&runs[i] != waiter && history_is_hold(&runs[i].run) && ms > most) {
            most = ms;
            holder = &runs[i].run.who;
        }
    }
    return holder;
}

static void add_key(struct report *report, const struct history_run *runs,
                    size_t count)
{
    struct report_row row = {.sum = sum_of(report, runs, count), .first = runs};

    for (size_t i = 0; i < count; i++) {
        struct report_sum one = sum_of(report, &runs[i], 1);

        if (!one.waits || one.longest_ms < row.sum.longest_ms)
            continue;
        row.waiter = &runs[i].run.who;
        row.holder = find_blocking_holder(report, runs, count, &runs[i]);
        report->keys.list[report->keys.count++] = row;
        return;
    }
}

static void rank(struct report_rows *rows, order_fn *order, size_t most)
{
    qsort(rows->list, rows->count, sizeof(*rows->list), order);
    rows->shown = MIN(rows->count, most);
}

bool report_add_up(struct report *report)
{
    struct history_run *runs = report->history.runs.list;
    size_t count;

    choose_period(report);
    count = report->history.runs.count;
    if (count == 0)
        return true;
    report->keys.list = calloc(count, sizeof(struct report_row));
    report->namespaces.list = calloc(count, sizeof(struct report_row));
    if (!report->keys.list || !report->namespaces.list)
        return false;
    qsort(runs, count, sizeof(*runs), by_key);
    report->total = sum_of(report, runs, count);
    for (size_t i = 0, size; i < count; i += size) {
        size = count_equal(runs + i, count - i, by_key);
        add_key(report, runs + i, size);
        plot_key(report, runs + i, size);
    }
    for (size_t i = 0, size; i < count; i += size) {
        struct report_row row = {.first = runs + i};

        size = count_equal(runs + i, count - i, by_namespace);
        row.sum = sum_of(report, runs + i, size);
        if (row.sum.keys >= report->keys_least)
            report->namespaces.list[report->namespaces.count++] = row;
    }
    rank(&report->keys, by_waiting, report->rows_most);
    rank(&report->namespaces, by_key_count, report->rows_most);
    return true;
}
