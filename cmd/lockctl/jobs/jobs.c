/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl jobs` shows how each job is doing, problems first, and `lockctl
 * forget` retires a job. The service decides the state of a job
 * (core/job/job_status.h). The history only adds the counts of past runs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "api/fields.h"
#include "base/escape.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cli/user.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/history.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/jobs.h"
#include "cmd/lockctl/read/other_users.h"
#include "cmd/lockctl/read/refused.h"

static const struct table_column columns[] = {
    {.title = "JOB", .folds = true},
    {.title = "STATE"},
    {.title = "OUTCOME", .drop = 5},
    {.title = "AGO", .is_right = true},
    {.title = "RAN", .is_right = true, .drop = 4},
    {.title = "USUAL", .is_right = true, .drop = 3},
    {.title = "MISSED", .is_right = true, .drop = 2},
    {.title = "RUNS", .is_right = true},
    {.title = "FAILED", .is_right = true},
    {.title = "REFUSED", .is_right = true, .drop = 1},
    {.title = "GAVE-UP", .is_right = true, .drop = 1},
    {.title = "HOST", .drop = 2},
    {.title = "NEXT"},
    {.title = "SCHEDULE", .drop = 3},
    {.title = "HOSTS", .is_right = true, .drop = 2},
    {.title = "USER", .drop = 6},
    {.title = "PROGRAMS", .drop = 1},
    {.title = "CRONTAB", .drop = 7},
    {.title = NULL}};

enum { SCHEDULE_SHOWN = 24 };

/* All that one command has read. */
struct listing {
    char key[HF_KEY_SIZE];
    /* The jobs, and their past runs, sorted by job. */
    struct history history;
    struct history refused;
    const char *operand;
    struct host_jobs crontabs;
    struct hf_cron_hosts_out
        hosts; /* those that are silent or have a problem */
    /* The first page from our own store, without its items. */
    struct hf_jobs_out summary;
    /* How far the service's clock is from ours, at least. */
    int64_t skew_ms;
};

/* ---- reading ------------------------------------------------------------- */

static int64_t now_ms(struct lockctl *ctl)
{
    return ctl->sys.wall(&ctl->sys).ns / 1000000;
}

/* A check that runs under lockrun fails whenever it reports something. If it
 * then reported that failure too, it would never succeed again. */
static void drop_own_check(struct history_jobs *jobs)
{
    const char *own = getenv("LOCK_KEY");

    for (size_t i = 0; own && i < jobs->count; i++) {
        if (!jobs->list[i].owner &&
            strcmp(jobs->list[i].info.last.key, own) == 0)
            jobs->list[i] = jobs->list[--jobs->count];
    }
}

/* The table has the counts of past runs only with --since. */
static bool wants_counts(const struct lockctl *ctl)
{
    return !ctl->options.is_check &&
           (ctl->options.since || ctl->options.is_json);
}

static enum hf_err read_jobs(struct lockctl *ctl, struct listing *listing,
                             const struct job_query *query,
                             struct hf_error *error)
{
    int64_t asked_ms = now_ms(ctl);
    enum hf_err err =
        jobs_read(ctl, query, &listing->history, &listing->summary, error);

    listing->skew_ms = MAX(asked_ms - listing->summary.now_ms,
                           listing->summary.now_ms - now_ms(ctl));
    return err;
}

/* The states are right without the past, so a failure here is only noted. */
static void read_past(struct lockctl *ctl, struct listing *listing)
{
    struct hf_error error;

    if (history_read_past(ctl, &listing->history, &error))
        lockctl_note("past runs are not counted: %s", error.text);
    else
        history_note_gaps(&listing->history);
    history_sort_by_job(&listing->history.runs);
    listing->refused.key = listing->key;
    refused_read_all(ctl, &listing->refused);
}

static bool is_shell_line(const char *key)
{
    return strstr(key, "/bin/sh/line-");
}

/* Returns where this host has the line of the job, or "". */
static struct phrase find_line(const struct listing *listing,
                               const struct history_job *job)
{
    const struct host_jobs *all = &listing->crontabs;

    for (const struct user_jobs *user = all->users;
         user < all->users + all->count; user++) {
        const struct job_origin *origin =
            user_jobs_origin(user, job->info.last.key);

        if (origin && (hf_supports(user->transport, HF_FEATURE_MANY_HOSTS) ||
                       user->uid == (job->owner ? job->owner : geteuid())))
            return crontab_where(origin->line);
    }
    return (struct phrase){""};
}

/* ---- the runs of one job ------------------------------------------------- */

static int compare_with_sum(const void *key, const void *sum)
{
    return strcmp(key, ((const struct hf_job_totals *)sum)->key);
}

static int compare_runs(const void *left, const void *right)
{
    return history_compare_jobs(left, right);
}

static void count_run(const struct history_run *entry, int64_t from_ms,
                      struct hf_job_totals *sum)
{
    const struct hf_run *run = &entry->run;

    if (run->ended_by && run->who.since_wall_ms < from_ms &&
        !history_may_have_ended_since(run, from_ms))
        return;
    sum->runs += history_is_hold(run);
    sum->gave_up += run->state == HF_RUN_GAVE_UP;
    sum->failures += history_has_failed(entry);
}

/* An arbiter sends the counts, and a local store the runs themselves. */
static struct hf_job_totals count_runs(const struct history *history,
                                       const struct history_job *job)
{
    const struct history_runs *runs = &history->runs;
    struct history_run wanted = {.owner = job->owner};
    const struct hf_job_totals *sent = NULL;
    const struct history_run *run = NULL;
    struct hf_job_totals sum = {.runs = 0};

    memcpy(wanted.run.key, job->info.last.key, sizeof(wanted.run.key));
    if (history->sum_count)
        sent = bsearch(wanted.run.key, history->sums, history->sum_count,
                       sizeof(*sent), compare_with_sum);
    if (sent)
        return *sent;
    if (runs->count)
        run = bsearch(&wanted, runs->list, runs->count, sizeof(*run),
                      compare_runs);
    if (!run)
        return sum;
    while (run > runs->list && compare_runs(run - 1, &wanted) == 0)
        run--;
    for (; run < runs->list + runs->count && compare_runs(run, &wanted) == 0;
         run++)
        count_run(run, history->from_ms, &sum);
    return sum;
}

/* ---- printing ------------------------------------------------------------ */

/* Adds a cell with a count. Zero is left blank, so that the other counts stand
 * out. */
static void add_count(struct table *table, uint64_t count)
{
    table_addf(table, "%.0llu", (unsigned long long)count);
}

/* Returns a time to come as people say it, in local time, or "" for 0. */
static struct phrase print_next(int64_t at_ms, int64_t now_ms)
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct phrase phrase = {""};
    struct tm date;

    if (at_ms && localtime_r(&seconds, &date))
        (void)strftime(phrase.text, sizeof(phrase.text),
                       at_ms - now_ms < 6 * HF_PERIOD_DAY ? "%a %H:%M"
                                                          : "%Y-%m-%d",
                       &date);
    return phrase;
}

static void add_row(struct lockctl *ctl, const struct listing *listing,
                    const struct history_job *job, struct table *table)
{
    const char *key = job->info.last.key;
    bool shows_current =
        job->info.running.run.started_ms && !job->info.failures;
    const struct hf_holder current = hf_holder_of_start(&job->info.running);
    const struct hf_holder *who =
        shows_current ? &current : &job->info.last.who;
    const struct hf_result *result = &job->info.last.result;
    struct hf_job_totals sum = count_runs(&listing->history, job);
    /* The name of a host's own job already says where it runs. */
    bool names_hosts = hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS) &&
                       !job->info.name[0];

    table_add(table, hf_job_name(&job->info));
    table_add(table, hf_job_state_names[job->info.state]);
    table_add(table, job->info.failures ? job->info.cause.text : "");
    table_add(table,
              who->since_wall_ms
                  ? age_print(MAX(now_ms(ctl) - who->since_wall_ms, 0)).text
                  : "");
    table_add(table, !shows_current && result->ending
                         ? history_duration(result->ran_ms).text
                         : "");
    table_add(table, job->info.usual_ms
                         ? history_duration(job->info.usual_ms).text
                         : "");
    add_count(table, job->info.misses);
    add_count(table, sum.runs);
    add_count(table, sum.failures);
    add_count(table, refused_find(&listing->refused, key, job->owner)->refused);
    add_count(table, sum.gave_up);
    table_add(table, names_hosts ? hf_holder_host(who) : "");
    table_add(table, print_next(job->info.next_ms, now_ms(ctl)).text);
    table_addf(table, "%.*s%s", SCHEDULE_SHOWN, job->info.schedule,
               strlen(job->info.schedule) > SCHEDULE_SHOWN ? "..." : "");
    add_count(table, names_hosts ? job->info.listing_hosts : 0);
    if (who->since_wall_ms || job->owner)
        jobs_add_user_cell(table, &job->info, who);
    else
        table_add(table, "");
    /* The key of a shell line names only the shell. */
    table_add(table, is_shell_line(key) ? who->program : "");
    table_add(table, find_line(listing, job).text);
}

static void print_table(struct lockctl *ctl, const struct listing *listing)
{
    const struct history_jobs *jobs = &listing->history.jobs;
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < jobs->count; i++)
        add_row(ctl, listing, &jobs->list[i], &table);
    table_finish(&table, terminal_width(), &ctl->out);
}

static struct phrase describe_run(const char *label, struct hf_holder who)
{
    if (!who.since_wall_ms)
        return (struct phrase){""};
    return phrase_of("%s %s", label, history_describe(&who).text);
}

static void print_problem(struct lockctl *ctl, const struct listing *listing,
                          const struct history_job *job)
{
    struct phrase line = find_line(listing, job);
    char output[HF_OUTPUT_SIZE];
    struct phrase owner = {""};

    if (job->owner)
        owner = phrase_of("; only user %s can forget it",
                          hf_user_name(job->owner).text);
    hf_escape_line(
        &ctl->out, "%s: %s%s%s%s%s", hf_job_name(&job->info), job->info.why,
        describe_run(job->info.failures ? ":" : "; last run:",
                     job->info.last.who)
            .text,
        describe_run("; running:", hf_holder_of_start(&job->info.running)).text,
        line.text[0] ? phrase_of("; its line here is %s", line.text).text : "",
        owner.text);
    jobs_read_output(ctl, &job->info, output);
    for (char *rest = output; rest && *rest;)
        (void)hf_buf_printf(&ctl->out, "  | %s\n", strsep(&rest, "\n"));
}

static void print_skipped(struct lockctl *ctl, const struct history_jobs *jobs)
{
    for (size_t i = 0; i < jobs->count; i++) {
        const struct hf_job_info *job = &jobs->list[i].info;

        if (job->skipped_ms)
            hf_escape_line(&ctl->out, "%s: a pause has skipped its run of %s",
                           hf_job_name(job), time_print(job->skipped_ms).text);
    }
}

static void add_counts_json(const struct listing *listing,
                            const struct history_job *job, struct hf_json *json)
{
    struct hf_job_totals sum = count_runs(&listing->history, job);

    hf_json_u64(json, "runs", sum.runs);
    hf_json_u64(json, "failures", sum.failures);
    hf_json_u64(json, "gave_up", sum.gave_up);
    refused_json(
        json, refused_find(&listing->refused, job->info.last.key, job->owner));
}

static void add_job_json(struct lockctl *ctl, const struct listing *listing,
                         const struct history_job *job, struct hf_json *json)
{
    const struct hf_job_info *info = &job->info;
    struct phrase line = find_line(listing, job);
    char output[HF_OUTPUT_SIZE];

    hf_json_object(json, NULL);
    hf_json_fields(json, hf_job_info_fields, info);
    if (line.text[0])
        hf_json_text(json, "crontab", line.text);
    if (!ctl->options.is_check)
        add_counts_json(listing, job, json);
    jobs_read_output(ctl, info, output);
    if (output[0])
        hf_json_text(json, "output", output);
    hf_json_object_end(json);
}

static void add_hosts_json(const struct hf_cron_hosts_out *hosts,
                           struct hf_json *json)
{
    hf_json_array(json, "cron_hosts");
    for (size_t i = 0; i < hosts->count; i++)
        hf_json_record(json, NULL, hf_cron_host_fields, &hosts->items[i]);
    hf_json_array_end(json);
}

/* Returns how many hosts have a problem. Silence is one only for a host with
 * jobs of its own. */
static size_t print_hosts(struct lockctl *ctl,
                          const struct hf_cron_hosts_out *hosts)
{
    size_t problems = 0;

    for (size_t i = 0; i < hosts->count; i++) {
        const struct hf_cron_host *host = &hosts->items[i];
        bool is_problem = !host->is_silent || host->has_own_jobs;

        problems += is_problem;
        if (ctl->options.is_json)
            continue;
        if (!host->is_silent)
            hf_escape_line(&ctl->out, "%s: %s (see lockctl doctor there)",
                           hf_host_name(host->identity, host->host),
                           host->problem);
        else if (is_problem || !ctl->options.is_check)
            hf_escape_line(&ctl->out,
                           "%s: silent, last seen %s ago; is the host up, and "
                           "its cron running?%s",
                           hf_host_name(host->identity, host->host),
                           age_print(now_ms(ctl) - host->seen_ms).text,
                           is_problem ? " It has jobs of its own; if it has "
                                        "left, use lockctl host revoke"
                                      : "");
    }
    return problems;
}

static bool is_incomplete(const struct listing *listing)
{
    const struct hf_jobs_out *summary = &listing->summary;

    return summary->is_sealed || summary->is_moving || summary->has_unrecorded;
}

static void print_json(struct lockctl *ctl, const struct listing *listing)
{
    const struct history_jobs *jobs = &listing->history.jobs;
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "jobs");
    for (size_t i = 0; i < jobs->count; i++)
        add_job_json(ctl, listing, &jobs->list[i], &json);
    hf_json_array_end(&json);
    if (listing->hosts.count)
        add_hosts_json(&listing->hosts, &json);
    hf_json_bool(&json, "more", is_incomplete(listing));
    (void)hf_json_end_line(&json);
}

static int fail_no_job(struct lockctl *ctl, const struct listing *listing)
{
    const char *what = listing->key[0] && !job_is_name(listing->operand)
                           ? listing->key
                           : listing->operand;
    struct phrase advice = {"is that the right store?"};

    if (listing->summary.is_sealed)
        advice =
            phrase_of("the store is sealed; " HF_EMPTY_CLUSTER_ADVICE "NAME");
    else if (*what)
        advice = jobs_near(ctl, what);
    lockctl_note("no job is known%s%s in %s; %s", *what ? " as " : "", what,
                 ctl->transport->name, advice.text);
    return 1;
}

/* Says what may hide a problem. Returns whether there is anything. */
static bool note_doubts(const struct listing *listing)
{
    bool has_skew = listing->skew_ms > HF_DUE_SKEW_MS;

    if (listing->summary.is_sealed)
        lockctl_note("the list may be incomplete, because the store is sealed; "
                     "see lockctl doctor");
    else if (listing->summary.is_moving)
        lockctl_note("the list may be incomplete until lockctl cluster move "
                     "has finished");
    if (listing->summary.has_unrecorded)
        lockctl_note("not everything is known: within the last day a job ran "
                     "without a record, because its identity has too many; see "
                     "the arbiter's log, and its option --identity-records");
    if (has_skew)
        lockctl_note("jobs may be overdue: the clocks of this machine and of "
                     "the arbiter differ by %s",
                     age_print(listing->skew_ms).text);
    return is_incomplete(listing) || has_skew || listing->history.lacks_store;
}

/*
 * Whether we have found anything, which shows that the user named the right
 * store and key. If no operand was given, any job counts, even a retired one.
 */
static bool knows_a_job(const struct listing *listing)
{
    const uint64_t *totals = listing->summary.totals;

    if (job_is_name(listing->operand))
        return listing->history.jobs.count;
    for (int state = 0; state < HF_JOB_RETIRED; state++) {
        if (!hf_job_is_problem(state) && totals[state])
            return true;
    }
    return listing->history.jobs.count ||
           (totals[HF_JOB_RETIRED] && !listing->key[0]);
}

/* Healthy jobs are listed in the order in which they will run. */
static int64_t rank_of(const struct hf_job_info *job)
{
    bool is_healthy = job->state == HF_JOB_NEW || job->state == HF_JOB_OK;

    if (job->state < HF_JOB_NEW)
        return job->state;
    if (is_healthy && job->next_ms)
        return job->next_ms;
    return INT64_MAX;
}

static int problems_first(const void *left, const void *right)
{
    const struct history_job *a = left, *b = right;
    int64_t a_rank = rank_of(&a->info), b_rank = rank_of(&b->info);
    int order = (a_rank > b_rank) - (a_rank < b_rank);

    if (!order)
        order = a->info.state - b->info.state;
    if (!order)
        order = strcmp(a->info.last.key, b->info.last.key);
    return order ? order : (a->owner > b->owner) - (a->owner < b->owner);
}

/* Sorts the jobs, and returns how many of them have a problem. */
static size_t sort_jobs(struct history_jobs *jobs)
{
    size_t problems = 0;

    if (jobs->count)
        qsort(jobs->list, jobs->count, sizeof(*jobs->list), problems_first);
    while (problems < jobs->count &&
           hf_job_is_problem(jobs->list[problems].info.state))
        problems++;
    return problems;
}

/* Prints the jobs that the options ask for. Returns the exit status. */
static int print_jobs(struct lockctl *ctl, struct listing *listing)
{
    struct history_jobs *jobs = &listing->history.jobs;
    bool is_check = ctl->options.is_check;
    bool is_known = knows_a_job(listing);
    size_t problems = sort_jobs(jobs);

    if (is_check)
        jobs->count = problems;
    if (ctl->options.is_json)
        print_json(ctl, listing);
    else if (jobs->count && !is_check)
        print_table(ctl, listing);
    for (size_t i = 0; !ctl->options.is_json && i < problems; i++)
        print_problem(ctl, listing, &jobs->list[i]);
    if (!ctl->options.is_json && !is_check)
        print_skipped(ctl, jobs);
    problems += print_hosts(ctl, &listing->hosts);
    if (!is_known && (is_check || listing->history.is_exact_key ||
                      job_is_name(listing->operand)))
        return fail_no_job(ctl, listing);
    if (!is_known && !ctl->options.is_json && isatty(STDOUT_FILENO))
        lockctl_note("no job is known; a job appears with its first run, or "
                     "after lockctl cron sync on its host");
    return (note_doubts(listing) || problems) && is_check;
}

/* A name may mean several jobs, such as one on each host. All of them are
 * listed. */
static enum hf_err read_named_jobs(struct lockctl *ctl, struct listing *listing,
                                   struct hf_error *error)
{
    const struct phrase name = job_without_host(listing->operand);
    const struct job_query query = {.search = name.text,
                                    .wants_past = wants_counts(ctl)};
    struct history *history = &listing->history;

    listing->key[0] = '\0';
    history->is_exact_key = false;
    if (read_jobs(ctl, listing, &query, error))
        return error->code;
    jobs_keep_named(&history->jobs, listing->operand);
    /* That makes it cheaper to read the past. */
    history->is_exact_key = history->jobs.count == 1;
    if (history->is_exact_key)
        memcpy(listing->key, history->jobs.list->info.last.key, HF_KEY_SIZE);
    return HF_ERR_OK;
}

static enum hf_err read_wanted_jobs(struct lockctl *ctl,
                                    struct listing *listing,
                                    struct hf_error *error)
{
    /* The stores of other users send no totals, so only their jobs show that
     * there are any. */
    bool wants_all = !ctl->options.is_check || others_are_included(ctl);
    const struct job_query query = {.states =
                                        wants_all ? NULL : hf_job_problems,
                                    .wants_past = wants_counts(ctl)};

    if (job_is_name(listing->operand))
        return read_named_jobs(ctl, listing, error);
    if (read_jobs(ctl, listing, &query, error))
        return error->code;
    if (ctl->options.is_check && !listing->history.is_exact_key)
        drop_own_check(&listing->history.jobs);
    return listing->operand[0]
               ? HF_ERR_OK
               : jobs_read_hosts(ctl, TROUBLED_HOSTS, &listing->hosts, error);
}

static int list_jobs(struct lockctl *ctl, struct listing *listing)
{
    struct user_jobs model;
    struct hf_error error;

    if (operand_keys(ctl, job_without_host(listing->operand).text, listing->key,
                     &listing->history.is_exact_key, &error) ||
        lockctl_open(ctl, true, &error) ||
        read_wanted_jobs(ctl, listing, &error))
        return lockctl_fail(&error);
    if (wants_counts(ctl))
        read_past(ctl, listing);
    if (listing->history.failed)
        return lockctl_failf(HF_ERR_NOMEM, "out of memory for the list");
    /* The lines only add to the answer, so a failure here does not matter. */
    model = user_jobs_model(ctl);
    if (listing->history.jobs.count)
        (void)host_jobs_read(&listing->crontabs, &model, &error);
    return print_jobs(ctl, listing);
}

int lockctl_jobs(struct lockctl *ctl)
{
    struct listing listing = {
        .operand = ctl->opts.operand_count ? ctl->opts.operands[0] : "",
        .history = {.key = listing.key,
                    .with_slots = true,
                    .wants_sums = true,
                    .skip_runs = true,
                    .from_ms = now_ms(ctl) - ctl->since_ms}};
    int status;

    ctl->accepts_partial = true;
    status = list_jobs(ctl, &listing);
    history_clear(&listing.history);
    history_clear(&listing.refused);
    host_jobs_clear(&listing.crontabs);
    free(listing.hosts.items);
    return status;
}

/* ---- lockctl forget ------------------------------------------------------ */

static int forget_job(struct lockctl *ctl, const struct hf_job_info *job)
{
    bool is_dry_run = ctl->options.is_dry_run, was_expected;
    struct hf_request request = {.kind = HF_REQUEST_FORGET,
                                 .in.forget.dry_run = is_dry_run};
    struct hf_error error;
    struct hf_json json;
    enum hf_err err;

    memcpy(request.key, job->last.key, sizeof(request.key));
    memcpy(request.cluster, job->cluster, sizeof(request.cluster));
    err = lockctl_call(ctl, &request, &error);
    was_expected = request.out.expected.count > 0;
    hf_request_clear(&request);
    if (err)
        return lockctl_fail(&error);
    if (!ctl->options.is_json) {
        (void)hf_buf_printf(&ctl->out, "%s %s%s\n",
                            is_dry_run ? "would forget" : "forgot", request.key,
                            job->schedule[0]
                                ? "; it comes back unless its line is removed"
                                : "");
        return 0;
    }
    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "key", request.key);
    hf_json_bool(&json, "expected", was_expected);
    hf_json_bool(&json, "dry_run", is_dry_run);
    (void)hf_json_end_line(&json);
    return 0;
}

/* Retires exactly the jobs of our own store that `lockctl jobs KEY` lists. */
int lockctl_forget(struct lockctl *ctl)
{
    struct listing listing = {.operand = ctl->opts.operands[0],
                              .history.key = listing.key};
    const struct job_query query = {.skips_other_users = true};
    const struct history_jobs *jobs = &listing.history.jobs;
    struct hf_error error;
    int status = 0;

    /* An unset shell variable must not retire everything. */
    if (!listing.operand[0])
        status = lockctl_failf(HF_ERR_USAGE, "the name of the job is empty");
    else if (job_operand(ctl, listing.operand, listing.key,
                         &listing.history.is_exact_key, &error) ||
             lockctl_open(ctl, false, &error) ||
             read_jobs(ctl, &listing, &query, &error))
        status = lockctl_fail(&error);
    else if (!jobs->count)
        status = fail_no_job(ctl, &listing);
    for (size_t i = 0; !status && i < jobs->count; i++)
        status = forget_job(ctl, &jobs->list[i].info);
    history_clear(&listing.history);
    return status;
}
