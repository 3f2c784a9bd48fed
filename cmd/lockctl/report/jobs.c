/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl jobs [PREFIX]: the last run of each job, failures first. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/table.h"
#include "cli/user.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/operand.h"
#include "cmd/lockctl/report/history_reader.h"
#include "cmd/lockctl/report/refused.h"

static const struct table_column columns[] = {
    {.title = "KEY", .folds = true},
    {.title = "OUTCOME"},
    {.title = "AGO", .is_right = true},
    {.title = "RAN", .is_right = true},
    {.title = "RUNS", .is_right = true, .drop = 5},
    {.title = "FAILED", .is_right = true},
    {.title = "REFUSED", .is_right = true},
    {.title = "GAVE-UP", .is_right = true, .drop = 4},
    {.title = "NOW", .drop = 3},
    {.title = "STARTED", .drop = 6},
    {.title = "HOST", .drop = 2},
    {.title = "USER", .drop = 1},
    {.title = NULL}};

struct job {
    const struct history_run *last;
    bool is_running;
    size_t runs;
    size_t failures;
    size_t gave_up;
    const struct hf_hold_info *refusals;
};

static int by_job(const struct history_run *a, const struct history_run *b)
{
    int order = strcmp(a->info.key, b->info.key);

    return order ? order : (a->owner > b->owner) - (a->owner < b->owner);
}

/* Tokens give the order of runs, whatever the clocks did. A job that was not
 * started has none, so use the one that it would have got. */
static uint64_t token_of(const struct history_run *run)
{
    uint64_t token = run->info.token;

    if (run->end == HF_EVENT_NOT_STARTED)
        (void)hf_token_make(run->info.who.epoch, run->info.created, &token);
    return token;
}

static int by_job_and_token(const void *left, const void *right)
{
    const struct history_run *a = left, *b = right;
    int order = by_job(a, b);

    return order ? order
                 : (token_of(a) > token_of(b)) - (token_of(a) < token_of(b));
}

static int failures_first(const void *left, const void *right)
{
    const struct job *a = left, *b = right;
    int order = history_has_failed(b->last) - history_has_failed(a->last);

    if (!order)
        order = (b->failures > 0) - (a->failures > 0);
    return order ? order : by_job(a->last, b->last);
}

static void add_run(struct job *job, const struct history_run *run,
                    int64_t from_ms)
{
    bool is_over = run->has_ended || history_has_failed(run);
    bool counts = !run->has_ended || run->ended_ms >= from_ms ||
                  run->info.who.since_wall_ms >= from_ms;

    if (!hold_is_hold(&run->info)) {
        job->gave_up += counts && is_over;
        return;
    }
    if (is_over || !hold_is_hold(&job->last->info))
        job->last = run;
    job->is_running = job->is_running || !is_over;
    job->runs += counts;
    job->failures += counts && history_has_failed(run);
}

static int by_key(const void *key, const void *sum)
{
    return strcmp(key, ((const struct hf_job_sum *)sum)->key);
}

/* An arbiter sends only the last runs, and counts the others. */
static void add_sum(struct job *job, const struct history *history)
{
    const struct hf_job_sum *sum =
        history->sum_count ? bsearch(job->last->info.key, history->sums,
                                     history->sum_count, sizeof(*sum), by_key)
                           : NULL;

    if (!sum)
        return;
    job->runs = MAX(job->runs, sum->runs);
    job->failures = MAX(job->failures, sum->failures);
    job->gave_up = MAX(job->gave_up, sum->gave_up);
}

/* `jobs` has room for one for each run. Returns how many there are. */
static size_t gather(struct history *history, struct job *jobs)
{
    struct history_runs *runs = &history->runs;
    size_t count = 0;

    if (runs->count == 0)
        return 0;
    qsort(runs->list, runs->count, sizeof(*runs->list), by_job_and_token);
    for (size_t i = 0; i < runs->count; i++) {
        if (count == 0 || by_job(&runs->list[i - 1], &runs->list[i]))
            jobs[count++].last = &runs->list[i];
        add_run(&jobs[count - 1], &runs->list[i], history->from_ms);
    }
    for (size_t i = 0; i < count; i++)
        add_sum(&jobs[i], history);
    qsort(jobs, count, sizeof(*jobs), failures_first);
    return count;
}

/* Zero is left blank, so that trouble stands out. */
static void add_count(struct table *table, size_t count)
{
    char text[32];

    snprintf(text, sizeof(text), "%zu", count);
    table_add(table, count ? text : "");
}

static void print_text(struct lockctl *ctl, const struct job *jobs,
                       size_t count, int64_t now_ms)
{
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < count; i++) {
        const struct history_run *last = jobs[i].last;
        int64_t since_ms = last->info.who.since_wall_ms;

        table_add(&table, last->info.key);
        table_add(&table, history_outcome(last).text);
        table_add(
            &table,
            since_ms > 0
                ? age_print(since_ms < now_ms ? now_ms - since_ms : 0).text
                : "");
        table_add(&table, history_run_time(last).text);
        add_count(&table, jobs[i].runs);
        add_count(&table, jobs[i].failures);
        add_count(&table, jobs[i].refusals->refused);
        add_count(&table, jobs[i].gave_up);
        table_add(&table, jobs[i].is_running ? "running" : "");
        table_add(&table, time_print(since_ms).text);
        table_add(&table, hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS)
                              ? hf_holder_where(&last->info.who)
                              : "");
        table_add(&table, hf_user_name(last->info.who.uid).text);
    }
    if (table_print(&table, terminal_width(), terminal_is_styled(), &ctl->out))
        ctl->out.failed = HF_ERR_NOMEM;
    table_clear(&table);
}

static void print_json(struct lockctl *ctl, const struct job *jobs,
                       size_t count, bool more)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "jobs");
    for (size_t i = 0; i < count; i++) {
        hf_json_object(&json, NULL);
        hf_json_text(&json, "key", jobs[i].last->info.key);
        hf_json_bool(&json, "running", jobs[i].is_running);
        hf_json_u64(&json, "runs", jobs[i].runs);
        hf_json_u64(&json, "failures", jobs[i].failures);
        hf_json_u64(&json, "gave_up", jobs[i].gave_up);
        refused_json(&json, jobs[i].refusals);
        history_json(&json, "last", jobs[i].last);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_bool(&json, "more", more);
    hf_json_object_end(&json);
    (void)hf_json_end(&json);
    (void)hf_buf_add(&ctl->out, "\n", 1);
}

static void print(struct lockctl *ctl, struct history *history)
{
    struct history refused = {.key = history->key};
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    struct job *jobs = calloc(history->runs.count + 1, sizeof(*jobs));
    size_t count;

    if (!jobs) {
        ctl->out.failed = HF_ERR_NOMEM;
        return;
    }
    count = gather(history, jobs);
    while (ctl->options.is_failed && count &&
           !history_has_failed(jobs[count - 1].last))
        count--;
    refused_read_all(ctl, &refused);
    for (size_t i = 0; i < count; i++)
        jobs[i].refusals =
            refused_find(&refused, jobs[i].last->info.key, jobs[i].last->owner);
    if (ctl->options.is_json)
        print_json(ctl, jobs, count, history->more);
    else if (count)
        print_text(ctl, jobs, count, now_ms);
    if (history->more)
        lockctl_note("the list may be incomplete: use a longer PREFIX");
    history_note_gaps(history);
    history_clear(&refused);
    free(jobs);
}

int lockctl_jobs(struct lockctl *ctl)
{
    const char *what = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    char prefix[HF_KEY_SIZE];
    struct history history = {.key = prefix,
                              .wants_sums = true,
                              .from_ms = ctl->sys.wall(&ctl->sys).ns / 1000000 -
                                         refused_span_ms(ctl)};
    struct hf_error error;
    int status = 0;

    if (operand_prefix(ctl, what, prefix, &error) ||
        lockctl_open(ctl, true, &error) ||
        history_read_all(ctl, &history, &error))
        status = lockctl_fail(&error);
    else
        print(ctl, &history);
    history_clear(&history);
    return status;
}
