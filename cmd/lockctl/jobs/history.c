/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl history [KEY|PREFIX]` shows who held a key in the past, and how each
 * run ended.
 */
#include <inttypes.h>
#include <string.h>

#include "api/fields.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/history.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/jobs.h"
#include "cmd/lockctl/read/refused.h"

/* On a narrow terminal, the columns with the highest `drop` are left out
 * first. */
static const struct table_column columns[] = {
    {.title = "KEY", .folds = true},
    {.title = "SINCE"},
    {.title = "RAN", .is_right = true},
    {.title = "USUAL", .is_right = true, .drop = 6},
    {.title = "WAITED", .is_right = true, .drop = 2},
    {.title = "OUTCOME"},
    {.title = "MODE", .drop = 7},
    {.title = "HOST", .drop = 1},
    {.title = "USER", .drop = 3},
    {.title = "PROGRAM", .drop = 4},
    {.title = "NOTE", .drop = 5},
    {.title = "FORCED BY"},
    {.title = NULL}};

/* What the record says, if the operand is one job. Otherwise it is all zeros.
 */
struct record {
    struct hf_job_info job;
    struct job_outputs outputs;
};

static void print_text(struct lockctl *ctl, const struct history *history,
                       const struct hf_job_info *job)
{
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < history->runs.count; i++) {
        const struct history_run *entry = &history->runs.list[i];
        const struct hf_run *run = &entry->run;
        const struct hf_holder *who = &run->who;

        table_add(&table, history->is_exact_key && !hf_key_slot(run->key)
                              ? ""
                              : run->key);
        table_add(&table, time_print(who->since_wall_ms).text);
        table_add(&table, history_run_time(entry).text);
        table_add(&table, job->usual_ms && i && i + 1 == history->runs.count
                              ? history_duration(job->usual_ms).text
                              : "");
        table_add(&table, history_waited(entry).text);
        table_add(&table, history_outcome(entry).text);
        table_add(&table,
                  who->mode == HF_SHARED ? hf_mode_names[who->mode] : "");
        table_add(&table, hf_holder_where(who));
        jobs_add_user_cell(&table, job, who);
        table_add(&table, who->program);
        table_add(&table, who->note);
        table_add(&table, hold_force_text(&run->force).text);
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

/*
 * Prints the number of refused runs for each key. A refusal changes nothing in
 * the store, so refused runs are only counted and have no rows in the table.
 */
static void print_refused(struct lockctl *ctl, const struct history *refused)
{
    for (size_t i = 0; i < refused->records.count; i++) {
        const struct hf_hold_info *info = &refused->records.list[i].info;

        (void)hf_buf_printf(
            &ctl->out, "%s: %" PRIu32 " skipped or refused, the last at %s\n",
            info->key, info->refused, time_print(info->who.since_wall_ms).text);
    }
}

static void print_output(struct lockctl *ctl, const char *run, int64_t since_ms,
                         char *output)
{
    if (!*output)
        return;
    (void)hf_buf_printf(&ctl->out, "\nthe end of the output of the %s, %s:\n",
                        run, time_print(since_ms).text);
    while (output && *output)
        (void)hf_buf_printf(&ctl->out, "  | %s\n", strsep(&output, "\n"));
}

/* At each time of a fleet's line, all hosts but one skip it. So the count of
 * its skips says nothing, unlike that of the times without a run. */
static void print_after_table(struct lockctl *ctl,
                              const struct history *refused,
                              struct record *record)
{
    const struct hf_job_info *job = &record->job;

    if (!job->schedule[0] || job->listing_hosts < 2)
        print_refused(ctl, refused);
    if (job->misses)
        (void)hf_buf_printf(&ctl->out,
                            "scheduled times without a run since yesterday: "
                            "%" PRIu32 "\n",
                            job->misses);
    print_output(ctl, "last failure", record->outputs.failure_ms,
                 record->outputs.of_failure);
    print_output(ctl, "last run", job->last.who.since_wall_ms,
                 record->outputs.of_last_run);
}

static void print_json(struct lockctl *ctl, const struct history *history,
                       const struct history *refused,
                       const struct record *record)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    if (history->first_ms)
        hf_json_i64(&json, "began_ms", history->first_ms);
    if (history->has_gaps)
        hf_json_bool(&json, "gaps", true);
    if (record->job.usual_ms)
        hf_json_i64(&json, "usual_ms", record->job.usual_ms);
    if (record->outputs.of_last_run[0])
        hf_json_text(&json, "output", record->outputs.of_last_run);
    if (record->outputs.of_failure[0])
        hf_json_text(&json, "failure_output", record->outputs.of_failure);
    hf_json_array(&json, "runs");
    for (size_t i = 0; i < history->runs.count; i++)
        history_json(&json, NULL, &history->runs.list[i]);
    hf_json_array_end(&json);
    if (refused->records.count) {
        hf_json_array(&json, "refusals");
        for (size_t i = 0; i < refused->records.count; i++)
            hf_json_record(&json, NULL, hf_hold_fields,
                           &refused->records.list[i].info);
        hf_json_array_end(&json);
    }
    hf_json_end_line(&json);
}

/*
 * Reads the counts of refused runs. The store treats refused->key as a prefix.
 * So if the user asked for one key (`is_exact_key`), we drop the unrelated keys
 * that merely begin with the same text.
 */
static void read_refused(struct lockctl *ctl, bool is_exact_key,
                         struct history *refused)
{
    struct history_records *all = &refused->records;
    size_t kept = 0;

    refused_read_all(ctl, refused);
    for (size_t i = 0; i < all->count; i++) {
        if (hf_key_matches(all->list[i].info.key, refused->key, is_exact_key))
            all->list[kept++] = all->list[i];
    }
    all->count = kept;
}

/* Keeps only the runs that --failed, --since and --count ask for. */
static void filter_runs(const struct lockctl_options *options, int64_t from_ms,
                        struct history_runs *runs)
{
    size_t kept = 0;

    for (size_t i = 0; i < runs->count; i++) {
        const struct history_run *entry = &runs->list[i];

        if (options->is_failed && !history_has_failed(entry))
            continue;
        if (!history_ended_ms(&entry->run) ||
            history_may_have_ended_since(&entry->run, from_ms))
            runs->list[kept++] = *entry;
    }
    runs->count = kept;
    if (options->count.is_given && (uint64_t)options->count.number < kept) {
        runs->count = (size_t)options->count.number;
        memmove(runs->list, runs->list + kept - runs->count,
                runs->count * sizeof(*runs->list));
    }
}

int lockctl_history(struct lockctl *ctl)
{
    const char *what = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    char key[HF_KEY_SIZE];
    struct history history = {.key = key, .with_slots = true};
    struct history refused = {.key = key};
    struct record record = {.job.state = 0};
    struct hf_error error;

    ctl->accepts_partial = true;
    if (ctl->options.since)
        history.from_ms = ctl->sys.wall(&ctl->sys).ns / 1000000 - ctl->since_ms;
    if (job_operand(ctl, what, key, &history.is_exact_key, &error) ||
        lockctl_open(ctl, true, &error) ||
        history_read_all(ctl, &history, &error)) {
        history_clear(&history);
        return lockctl_fail(&error);
    }
    filter_runs(&ctl->options, history.from_ms, &history.runs);
    if (!ctl->options.is_failed && !ctl->options.count.is_given)
        read_refused(ctl, history.is_exact_key, &refused);
    if (history.is_exact_key && history.runs.count &&
        jobs_read_one(ctl, key, &record.job))
        jobs_read_outputs(ctl, &record.job, &record.outputs);
    if (ctl->options.is_json) {
        print_json(ctl, &history, &refused, &record);
    } else {
        if (history.runs.count)
            print_text(ctl, &history, &record.job);
        print_after_table(ctl, &refused, &record);
    }
    if (history.runs.count == 0 && refused.records.count == 0 &&
        history.first_ms && !ctl->options.is_failed)
        lockctl_note("nothing found since %s, when the history of %s starts",
                     time_print(history.first_ms).text, ctl->transport->name);
    if (!history.runs.count && job_is_name(what) && !jobs_exist_below(ctl, key))
        lockctl_note("no job is known as %s; %s", what,
                     jobs_near(ctl, what).text);
    history_clear(&refused);
    history_note_gaps(&history);
    history_clear(&history);
    return 0;
}
