/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl history [KEY|PREFIX]: shows who held a key in the past. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/user.h"
#include "cmd/lockctl/hold.h"
#include "cmd/lockctl/operand.h"
#include "cmd/lockctl/past.h"
#include "cmd/lockctl/table.h"

/* On a narrow terminal, those with the highest `drop` are left out first. */
static const struct table_column columns[] = {
    {.title = "KEY", .folds = true},
    {.title = "SINCE"},
    {.title = "RAN", .is_right = true},
    {.title = "WAITED", .is_right = true, .drop = 2},
    {.title = "OUTCOME"},
    {.title = "MODE", .drop = 7},
    {.title = "HOST", .drop = 3},
    {.title = "PID", .is_right = true, .drop = 6},
    {.title = "USER", .drop = 1},
    {.title = "PROGRAM", .drop = 4},
    {.title = "TOKEN", .is_right = true, .drop = 8},
    {.title = "NOTE", .drop = 5},
    {.title = "FORCED BY"},
    {.title = NULL}};

static void print_text(struct lockctl *ctl, const struct past *past)
{
    struct hf_user_name user = {""};
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < past->runs.count; i++) {
        const struct past_run *run = &past->runs.list[i];
        const struct hf_holder *who = &run->info.who;
        char number[32];

        table_add(&table,
                  past->is_whole && !hf_key_slot_of(run->info.key, past->key)
                      ? ""
                      : run->info.key);
        table_add(&table, time_print(who->since_wall_ms).text);
        table_add(&table, past_ran(run).text);
        table_add(&table, past_waited(run).text);
        table_add(&table, past_outcome(run).text);
        table_add(&table, hf_mode_names[who->mode]);
        table_add(&table, who->host);
        snprintf(number, sizeof(number), "%" PRIu32, who->pid);
        table_add(&table, number);
        /* Most runs have the user of the one before. */
        if (i == 0 || who->uid != past->runs.list[i - 1].info.who.uid)
            user = hf_user_name(who->uid);
        table_add(&table, user.text);
        table_add(&table, who->program);
        snprintf(number, sizeof(number), "%" PRIu64, run->info.token);
        table_add(&table, run->info.token ? number : "");
        table_add(&table, who->note);
        table_add(&table, hold_force_text(&run->force).text);
    }
    if (table_print(&table, terminal_width(), terminal_is_styled(), &ctl->out))
        ctl->out.failed = HF_ERR_NOMEM;
    table_clear(&table);
}

static void print_json(struct lockctl *ctl, const struct past *past)
{
    struct hf_json json;

    hf_json_begin(&json, &ctl->out);
    hf_json_object(&json, NULL);
    hf_json_text(&json, "store", ctl->transport->place);
    past_time_json(&json, "from", past->first_ms);
    hf_json_array(&json, "runs");
    for (size_t i = 0; i < past->runs.count; i++)
        past_json(&json, NULL, &past->runs.list[i]);
    hf_json_array_end(&json);
    hf_json_object_end(&json);
    (void)hf_json_end(&json);
    (void)hf_buf_add(&ctl->out, "\n", 1);
}

/* Keep the runs that --failed, --since and --count ask for. */
static void choose(const struct lockctl_options *options, int64_t now_ms,
                   struct past_runs *runs)
{
    int64_t from_ms = now_ms - hf_span_to_ms_up(options->since.span);
    size_t kept = 0;

    for (size_t i = 0; i < runs->count; i++) {
        int64_t ended_ms = runs->list[i].ended_ms;

        if (options->is_failed && !past_has_failed(&runs->list[i]))
            continue;
        if (!options->since.is_given || ended_ms == 0 || ended_ms >= from_ms)
            runs->list[kept++] = runs->list[i];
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
    struct past past = {.key = key, .with_slots = true, .with_trail = true};
    struct hf_error error;

    if (ctl->options.since.is_given)
        past.from_ms = ctl->sys.wall(&ctl->sys).ns / 1000000 -
                       hf_span_to_ms_up(ctl->options.since.span);
    if (operand_keys(ctl, what, key, &past.is_whole, &error) ||
        lockctl_open(ctl, true, &error))
        return lockctl_fail(&error);
    if (past_read_all(ctl, &past, &error)) {
        past_clear(&past);
        return lockctl_fail(&error);
    }
    choose(&ctl->options, ctl->sys.wall(&ctl->sys).ns / 1000000, &past.runs);
    if (ctl->options.is_json)
        print_json(ctl, &past);
    else if (past.runs.count)
        print_text(ctl, &past);
    if (past.runs.count == 0 && past.first_ms && !ctl->options.is_failed)
        lockctl_note("nothing found since %s, when the history of %s starts; "
                     "runs that were refused immediately are only counted: see "
                     "lockctl jobs",
                     time_print(past.first_ms).text, ctl->transport->place);
    past_clear(&past);
    return 0;
}
