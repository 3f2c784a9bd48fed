/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl jobs` shows the last run of each job, with overdue and failed jobs
 * first. `lockctl forget` *retires* a job, that is, removes it from that list.
 * A *job* here is a key in one user's store, and a *run* is one hold of that
 * key or one wait for it. The *trail* is the file in which an arbiter (a lock
 * server) records past runs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/row.h"
#include "base/escape.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cli/user.h"
#include "cmd/lockctl/call.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/freeze.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/locks/other_users.h"
#include "cmd/lockctl/main.h"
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
    {.title = "PROGRAMS", .drop = 1},
    {.title = NULL}};

struct job_summary {
    /* The job's last run. If no run is known, this is instead the record that
     * says how often the job should succeed (lockrun --expect-every). */
    const struct history_run *last;
    /* A run that is in progress, or NULL. */
    const struct history_run *running;
    struct hf_due due;       /* all zero without --expect-every */
    struct hf_due forgotten; /* all zero unless `lockctl forget` was used */
    /*
     * Whether the job's state is uncertain. This is set in two cases. In the
     * first, the last known run succeeded, but a later run may be missing
     * because the trail is incomplete. In the second, the job may be overdue
     * although the arbiter says that it is not (may_be_overdue).
     */
    bool is_unknown;
    /* Why the job is overdue or fails --check, or "". The text is not
     * escaped. */
    char why[1024];
    /* A failed run that was followed only by runs without a recorded outcome,
     * or NULL. */
    const struct history_run *earlier_failure;
    size_t runs;
    size_t failures;
    size_t gave_up;
    const struct hf_hold_info *refusals;
};

static int failures_first(const void *left, const void *right)
{
    const struct job_summary *a = left, *b = right;
    int order = b->due.is_overdue - a->due.is_overdue;

    if (!order)
        order = history_has_failed(b->last) - history_has_failed(a->last);
    if (!order)
        order = (b->failures > 0) - (a->failures > 0);
    return order ? order : history_compare_jobs(a->last, b->last);
}

/* Whether `run` and `by` are both shared holds, and `by` ended later. Shared
 * holds need not end in the order of their tokens. */
static bool is_outlasted(const struct history_run *run,
                         const struct history_run *by)
{
    return run->info.kind == HF_SHARE && by->info.kind == HF_SHARE &&
           run->ended_ms && run->ended_ms < by->ended_ms;
}

/*
 * Whether `run` is an attempt that could not start its command, and was made
 * while the failed run `holder` still had the key. Runs are normally ordered by
 * their tokens, which puts `run` last. But `holder` ended later, or has not
 * ended yet, and so must remain the job's last run.
 */
static bool precedes_failure(const struct history_run *run,
                             const struct history_run *holder)
{
    return run->end == HF_EVENT_NOT_STARTED && history_has_failed(holder) &&
           (!holder->has_ended || holder->ended_at > history_token(run));
}

/*
 * Makes `run` the job's last run. A run without a recorded outcome must not
 * hide the failure of the run before it, so that failed run is saved in
 * `earlier_failure`. The failed run is not saved if it ended before `from_ms`,
 * or if `lockctl forget` has dismissed it.
 */
static void set_last(struct job_summary *job, const struct history_run *run,
                     int64_t from_ms)
{
    if (run->info.result.ending || history_has_failed(run))
        job->earlier_failure = NULL;
    else if (history_has_failed(job->last) &&
             history_may_have_ended_since(job->last, from_ms) &&
             history_token(job->last) != job->forgotten.token)
        job->earlier_failure = job->last;
    job->last = run;
}

static void add_run(struct job_summary *job, const struct history_run *run,
                    int64_t from_ms)
{
    bool is_over = run->has_ended || history_has_failed(run);
    bool counts = !run->has_ended ||
                  history_may_have_ended_since(run, from_ms) ||
                  run->info.who.since_wall_ms >= from_ms;

    /* If a key has moved from one etcd cluster to another, both clusters have a
     * record of its --expect-every. Use the one with the lower age_ms, which is
     * the newer one. */
    if (run->due.is_forgotten)
        job->forgotten = run->due;
    else if (run->is_expectation &&
             (!job->due.every_ms || run->due.age_ms < job->due.age_ms))
        job->due = run->due;
    else if (!run->is_expectation && job->last->is_expectation)
        job->last = run;
    if (!hf_is_hold(&run->info)) {
        job->gave_up += counts && is_over;
        return;
    }
    if ((is_over && !is_outlasted(run, job->last) &&
         !precedes_failure(run, job->last)) ||
        !hf_is_hold(&job->last->info))
        set_last(job, run, from_ms);
    if (!is_over && !job->running)
        job->running = run;
    job->runs += counts;
    job->failures += counts && history_has_failed(run);
}

static int by_key(const void *key, const void *sum)
{
    return strcmp(key, ((const struct hf_job_sum *)sum)->key);
}

/* Applies the counts that an arbiter has sent. An arbiter returns only the last
 * run of each key, and merely counts the earlier ones. */
static void add_sum(struct job_summary *job, const struct history *history)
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

/*
 * Whether `lockctl forget` has retired the job, and nothing has happened since.
 * If the last run failed, the job is retired only if `lockctl forget` recorded
 * the token of that very run. We compare tokens rather than times, so that a
 * wrong clock cannot hide a new failure.
 */
static bool is_retired(const struct job_summary *job)
{
    if (!job->forgotten.is_forgotten || job->running || job->due.every_ms ||
        job->due.is_overdue || job->earlier_failure)
        return false;
    return history_has_failed(job->last)
               ? history_token(job->last) == job->forgotten.token
               : job->last->info.who.since_wall_ms <= job->forgotten.since_ms;
}

/* Groups the runs into jobs, drops the retired jobs, and sorts the rest. `jobs`
 * must have room for one job per run. Returns the number of jobs. */
static size_t group_into_jobs(struct history *history, struct job_summary *jobs)
{
    struct history_runs *runs = &history->runs;
    size_t count = 0, kept = 0;

    if (runs->count == 0)
        return 0;
    history_sort_by_job(runs);
    for (size_t i = 0; i < runs->count; i++) {
        if (count == 0 ||
            history_compare_jobs(&runs->list[i - 1], &runs->list[i]))
            jobs[count++].last = &runs->list[i];
        add_run(&jobs[count - 1], &runs->list[i], history->from_ms);
    }
    for (struct job_summary *job = jobs; job < jobs + count; job++) {
        add_sum(job, history);
        job->is_unknown =
            job->last->info.result.ending && !history_has_failed(job->last) &&
            job->last->ended_at <= history->gap_token && history->gap_token;
        if (!is_retired(job))
            jobs[kept++] = *job;
    }
    qsort(jobs, kept, sizeof(*jobs), failures_first);
    return kept;
}

static void add_failure(const struct history_run *run, struct hf_buf *to)
{
    (void)hf_buf_printf(to, "its last run failed (%s): %s",
                        !run->has_ended || run->end == HF_EVENT_ENDED
                            ? "it died or lost its lease"
                            : history_outcome(run).text,
                        history_describe(run).text);
}

static void explain_overdue(const struct job_summary *job, int64_t gap_ms,
                            bool is_frozen, struct hf_buf *to)
{
    const struct history_run *run = job->running ? job->running : job->last;
    const struct hf_due *due = &job->due;
    int64_t since_ms = run->info.who.since_wall_ms;
    const char *what =
        "the last run had no --expect-every, or could not record its success:";

    if (due->tried_ms >= since_ms)
        what = "it was skipped, because the lock was held by";
    else if (job->running)
        what = "a run is still going on:";
    else if (run->is_end_unknown)
        what = "how its last run ended is not known:";
    if (history_has_failed(run) &&
        (!run->ended_ms || run->ended_ms > due->ok_ms))
        add_failure(run, to);
    else if (job->running || (hf_is_hold(&run->info) && since_ms > due->ok_ms &&
                              run->ended_ms >= due->tried_ms))
        (void)hf_buf_printf(to, "%s %s", what, history_describe(run).text);
    else if (gap_ms > MAX(due->ok_ms, due->since_ms))
        (void)hf_buf_add_str(to, "why is not known: the trail has a gap");
    else if (is_frozen)
        (void)hf_buf_add_str(to, "it cannot run until then");
    else if (due->tried_ms)
        (void)hf_buf_printf(to,
                            "it was started at %s, but did not get the lock; "
                            "look for a freeze or a quota",
                            time_print(due->tried_ms).text);
    else
        (void)hf_buf_add_str(to,
                             "it was never started since, or could not use "
                             "the store; look at its crontab line or timer");
}

/*
 * Returns the time since the job's last success, by our own clock. The caller
 * uses it to check an arbiter's statement that the job is not overdue, because
 * the clock of any arbiter may be wrong.
 *
 * If the job has never succeeded, we count from when it was first expected.
 * Otherwise we count from the recorded time of its last success. But a success
 * cannot be later than the end of the last run. So if the trail shows an
 * earlier end, we count from that end instead.
 */
static int64_t age_by_our_clock(const struct job_summary *job, int64_t asked_ms)
{
    const struct hf_due *due = &job->due;

    if (!due->ok_ms)
        return asked_ms - due->since_ms;
    /*
     * With --slots, a job has several keys, called slots, and a success in any
     * slot is recorded under the first slot. So if this key is a slot, we
     * ignore the end of its last run: the recorded success may be that of a
     * later run in another slot.
     */
    if (job->last->latest_ms && hf_is_hold(&job->last->info) &&
        !hf_key_slot(job->last->info.key) && !job->is_unknown)
        return asked_ms - MIN(due->ok_ms, job->last->latest_ms);
    return asked_ms - due->ok_ms;
}

/*
 * Returns whether the arbiter's record says that the job is not overdue, but
 * our own clock or the trail contradicts that record.
 */
static bool may_be_overdue(const struct job_summary *job, int64_t asked_ms,
                           int64_t now_ms)
{
    const struct hf_due *due = &job->due;

    if (!due->every_ms || due->is_overdue)
        return false;
    return due->ok_ms > now_ms + HF_AUDIT_CONFIRM_MS ||
           age_by_our_clock(job, asked_ms) >
               due->every_ms + HF_AUDIT_CONFIRM_MS;
}

/*
 * Sets job->why if the job is or may be overdue, or if --check must report a
 * failed run. If the job has no --expect-every, a failure from before the time
 * of --since is not reported. Otherwise a job that failed once and never ran
 * again would fail --check forever.
 */
static void explain_job(struct lockctl *ctl, const struct history *history,
                        struct job_summary *job)
{
    const struct history_run *last = job->last;
    const struct hf_due *due = &job->due;
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    struct hf_buf why = HF_BUF_INIT(4 * sizeof(job->why));

    if (due->is_overdue && (!due->every_ms || due->age_ms < 0)) {
        (void)hf_buf_add_str(&why, "may be overdue: its record is damaged, or "
                                   "dated in the future");
    } else if (due->is_overdue) {
        (void)hf_buf_printf(
            &why, "overdue, no success for %s (expected every %s); ",
            age_print(due->age_ms).text, age_print(due->every_ms).text);
        explain_overdue(
            job, history->gap_ms,
            !last->owner && freeze_explain(ctl, last->info.key, &why), &why);
        if (last->owner)
            (void)hf_buf_printf(&why, "; only user %s can forget it",
                                hf_user_name(last->owner).text);
    } else if (hf_supports(ctl->transport, HF_FEATURE_TRAIL) &&
               !history_has_failed(last) &&
               may_be_overdue(job, history->asked_ms, now_ms)) {
        job->is_unknown = true;
        (void)hf_buf_printf(
            &why,
            "may be overdue (expected every %s): the time of its last success "
            "cannot be trusted; check the clocks of this machine and of the "
            "arbiters",
            age_print(due->every_ms).text);
    } else if (ctl->options.is_check && history_has_failed(last) &&
               (due->every_ms || !last->ended_ms ||
                history_may_have_ended_since(last, history->from_ms))) {
        add_failure(last, &why);
    } else if (ctl->options.is_check && job->earlier_failure) {
        (void)hf_buf_printf(
            &why, "a run failed (%s), and no later one has an outcome: %s",
            history_outcome(job->earlier_failure).text,
            history_describe(job->earlier_failure).text);
    }
    if (why.failed)
        ctl->out.failed = why.failed;
    snprintf(job->why, sizeof(job->why), "%s", why.data ? why.data : "");
    hf_buf_clear(&why);
}

/* Adds a cell with a count. Zero is left blank, so that the other counts stand
 * out. */
static void add_count(struct table *table, size_t count)
{
    table_addf(table, "%.0zu", count);
}

/* The key of a shell line names only the shell, so show the line's programs. */
static const char *programs_of(const struct hf_hold_info *run)
{
    return strstr(run->key, "/bin/sh/line-") ? run->who.program : "";
}

static void print_text(struct lockctl *ctl, const struct job_summary *jobs,
                       size_t count, int64_t now_ms)
{
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < count; i++) {
        const struct history_run *last = jobs[i].last;
        int64_t since_ms = last->info.who.since_wall_ms;

        table_add(&table, last->info.key);
        if (jobs[i].due.is_overdue)
            table_add(&table, "overdue");
        else if (jobs[i].is_unknown || last->is_expectation)
            table_add(&table, "unknown");
        else
            table_add(&table, history_outcome(last).text);
        if (since_ms > 0)
            table_add(&table, age_print(MAX(now_ms - since_ms, 0)).text);
        else
            table_add(&table, "");
        table_add(&table,
                  last->is_expectation ? "" : history_run_time(last).text);
        add_count(&table, jobs[i].runs);
        add_count(&table, jobs[i].failures);
        add_count(&table, jobs[i].refusals->refused);
        add_count(&table, jobs[i].gave_up);
        table_add(&table, jobs[i].running ? "running" : "");
        table_add(&table, since_ms ? time_print(since_ms).text : "");
        table_add(&table, hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS)
                              ? hf_holder_where(&last->info.who)
                              : "");
        table_add(&table, since_ms || last->owner
                              ? hf_user_name(last->info.who.uid).text
                              : "");
        table_add(&table, programs_of(&last->info));
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

static void print_json(struct lockctl *ctl, const struct job_summary *jobs,
                       size_t count, bool more)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "jobs");
    for (size_t i = 0; i < count; i++) {
        hf_json_object(&json, NULL);
        hf_json_text(&json, "key", jobs[i].last->info.key);
        hf_json_bool(&json, "running", jobs[i].running != NULL);
        hf_json_bool(&json, "overdue", jobs[i].due.is_overdue);
        hf_json_bool(&json, "unknown", jobs[i].is_unknown);
        hf_json_text(&json, "why", jobs[i].why);
        if (jobs[i].due.every_ms) {
            hf_json_i64(&json, "expect_every_ms", jobs[i].due.every_ms);
            history_time_json(&json, "last_success", jobs[i].due.ok_ms);
        }
        hf_json_u64(&json, "runs", jobs[i].runs);
        hf_json_u64(&json, "failures", jobs[i].failures);
        hf_json_u64(&json, "gave_up", jobs[i].gave_up);
        refused_json(&json, jobs[i].refusals);
        if (jobs[i].last->is_expectation)
            hf_json_null(&json, "last");
        else
            history_json(&json, "last", jobs[i].last);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_bool(&json, "more", more);
    (void)hf_json_end_line(&json);
}

static int fail_no_job(struct lockctl *ctl, const struct history *history)
{
    const char *advice = "is that the right store?";

    if (history->more && !history->first_ms)
        advice = HF_EMPTY_CLUSTER_ADVICE "NAME";
    else if (*history->key)
        advice = "lockctl jobs lists them";
    lockctl_note("no job is known%s%s in %s; %s", *history->key ? " as " : "",
                 history->key, ctl->transport->name, advice);
    return 1;
}

/*
 * Prints the jobs that the options ask for. `all` is the number of entries in
 * `jobs`. Returns the exit status.
 */
static int print_jobs(struct lockctl *ctl, struct history *history,
                      struct job_summary *jobs, size_t all)
{
    struct history refused = {.key = history->key};
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    bool is_check = ctl->options.is_check, is_all_ok = true;
    size_t count = 0;
    /*
     * Whether we have found anything, which shows that the user named the right
     * store and key. If no operand was given, any job counts, even a retired
     * one. If an operand was given, it must match a job that is not retired.
     */
    bool is_known = *history->key ? all : history->runs.count;

    refused_read_all(ctl, &refused);
    for (struct job_summary *job = jobs; job < jobs + all; job++) {
        job->refusals =
            refused_find(&refused, job->last->info.key, job->last->owner);
        explain_job(ctl, history, job);
        is_all_ok = is_all_ok && !job->why[0];
        if (job->why[0] || (!is_check && (!ctl->options.is_failed ||
                                          history_has_failed(job->last))))
            jobs[count++] = *job;
    }
    if (ctl->options.is_json)
        print_json(ctl, jobs, count, history->more || history->has_unrecorded);
    else if (count && !is_check)
        print_text(ctl, jobs, count, now_ms);
    for (size_t i = 0; !ctl->options.is_json && i < count; i++) {
        char text[sizeof(jobs->why)];

        hf_escape_cut(text, sizeof(text), jobs[i].why, strlen(jobs[i].why));
        if (text[0])
            (void)hf_buf_printf(&ctl->out, "%s: %s\n", jobs[i].last->info.key,
                                text);
    }
    if (!is_known && (is_check || history->is_whole))
        (void)fail_no_job(ctl, history);
    else if (history->more)
        lockctl_note("the list may be incomplete: use a longer PREFIX, or see "
                     "whether the store is sealed");
    if (history->has_unrecorded)
        lockctl_note("not everything is known: within the last day a job ran "
                     "without a record, because its identity has too many; see "
                     "the arbiter's log, and its option --identity-records");
    history_note_gaps(history);
    history_clear(&refused);
    if (!is_check)
        return history->is_whole && !is_known;
    return !is_all_ok || !is_known || history->more || history->has_gaps ||
           history->lacks_store || history->has_unrecorded;
}

static enum hf_err read_jobs(struct lockctl *ctl, struct history *history,
                             struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_EXPECT_LIST};
    enum hf_err err = history_read(ctl, history, error);

    memcpy(list.key, history->key, strlen(history->key) + 1);
    if (!err)
        err = lockctl_call(ctl, &list, error);
    for (size_t i = 0; i < list.out.expected.count; i++) {
        struct history_run run = {.info.kind = HF_WAITER,
                                  .is_expectation = true,
                                  .due = list.out.expected.items[i].due};

        memcpy(run.info.key, list.out.expected.items[i].key, HF_KEY_SIZE);
        if (hf_key_matches(run.info.key, history->key, history->is_whole))
            history_add(history, &run);
    }
    history->more |= list.out.expected.more;
    history->has_unrecorded |= list.out.expected.has_unrecorded;
    hf_request_clear(&list);
    return err;
}

static int forget_job(struct lockctl *ctl, const struct job_summary *job)
{
    bool is_dry_run = ctl->options.is_dry_run, was_expected;
    struct hf_request request = {.kind = HF_REQUEST_FORGET,
                                 .in.forget.dry_run = is_dry_run};
    struct hf_error error;
    struct hf_json json;
    enum hf_err err;

    memcpy(request.key, job->last->info.key, sizeof(request.key));
    if (history_has_failed(job->last))
        request.in.forget.token = history_token(job->last);
    else if (job->earlier_failure)
        request.in.forget.token = history_token(job->earlier_failure);
    err = lockctl_call(ctl, &request, &error);
    was_expected = request.out.expected.count > 0;
    hf_request_clear(&request);
    if (err)
        return lockctl_fail(&error);
    if (job->due.every_ms && !was_expected)
        return lockctl_failf(HF_ERR_USAGE,
                             "%s is expected in a cluster that had its key "
                             "before; name that with --cluster",
                             request.key);
    if (!ctl->options.is_json) {
        (void)hf_buf_printf(
            &ctl->out, "%s %s%s\n", is_dry_run ? "would forget" : "forgot",
            request.key, was_expected ? "" : ", which had no --expect-every");
        return 0;
    }
    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "key", request.key);
    hf_json_bool(&json, "expected", was_expected);
    hf_json_bool(&json, "dry_run", is_dry_run);
    (void)hf_json_end_line(&json);
    return 0;
}

int lockctl_jobs(struct lockctl *ctl)
{
    bool forgets = ctl->opts.command->id == LOCKCTL_FORGET;
    const char *what = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    char key[HF_KEY_SIZE];
    /* `lockctl forget` retires a job only in the etcd cluster that serves its
     * key now. So do not read the clusters that served the key earlier. */
    struct history history = {.key = key,
                              .is_whole = true,
                              .with_slots = true,
                              .skips_former_clusters = forgets,
                              .wants_sums = true,
                              .from_ms = ctl->sys.wall(&ctl->sys).ns / 1000000 -
                                         ctl->since_ms};
    struct job_summary *jobs;
    struct hf_error error;
    size_t count;
    int status = 0;

    if ((forgets ? operand_key(ctl, what, key, &error)
                 : operand_keys(ctl, what, key, &history.is_whole, &error)) ||
        lockctl_open(ctl, !forgets, &error) ||
        read_jobs(ctl, &history, &error)) {
        history_clear(&history);
        return lockctl_fail(&error);
    }
    if (!forgets)
        others_read(ctl, read_jobs, &history);
    jobs = calloc(history.runs.count + 1, sizeof(*jobs));
    count = jobs ? group_into_jobs(&history, jobs) : 0;
    if (!jobs || history.failed)
        status = lockctl_failf(HF_ERR_NOMEM, "out of memory for the list");
    else if (!forgets)
        status = print_jobs(ctl, &history, jobs, count);
    else if (count == 0)
        status = fail_no_job(ctl, &history);
    for (size_t i = 0; forgets && !status && i < count; i++)
        status = forget_job(ctl, &jobs[i]);
    free(jobs);
    history_clear(&history);
    return status;
}

/* `lockctl forget` retires exactly the jobs that `lockctl jobs` would list, so
 * the two commands share their code. */
int lockctl_forget(struct lockctl *ctl)
{
    return lockctl_jobs(ctl);
}
