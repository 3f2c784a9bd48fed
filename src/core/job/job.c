/* SPDX-License-Identifier: Apache-2.0 */
/* The rules that change the record of a job; see core/job/job.h. */
#include "core/job/job.h"

#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/escape.h"

static const struct hf_job_start no_start;

static bool is_same_run(const struct hf_job_run *a, const struct hf_job_run *b)
{
    return !hf_is_zero(a->id, sizeof(a->id)) &&
           memcmp(a->id, b->id, sizeof(a->id)) == 0;
}

void hf_job_drop_future_starts(struct hf_job *job, int64_t now_ms)
{
    int64_t latest_ms = now_ms + HF_CLOCK_TOLERANCE_MS;

    if (job->counted.run.started_ms > latest_ms)
        job->counted = no_start;
    if (job->success_started_ms > latest_ms)
        job->success_started_ms = 0;
    if (job->last_started_ms > latest_ms)
        job->last_started_ms = 0;
}

/*
 * Return whether `run` repeats the run that its owner had in the same period. A
 * run of a later period does not tell us who had this one.
 */
static bool is_repeat_by_owner(const struct hf_job_run *counted,
                               const struct hf_job_run *run)
{
    /* For a late start, period_start_ms lies whole periods further back. */
    int64_t elapsed_ms =
        (run->started_ms - run->period_start_ms) % run->period_ms;

    return run->owner && run->owner == counted->owner &&
           counted->started_ms < run->started_ms - elapsed_ms + run->period_ms;
}

/* A start of 0 is none, also for a machine whose clock says 1970. */
static bool is_since(int64_t started_ms, int64_t since_ms)
{
    return started_ms && started_ms >= since_ms;
}

static bool is_period_used(const struct hf_job *job,
                           const struct hf_job_run *run)
{
    const struct hf_job_run *counted = &job->counted.run;
    int64_t minute_ms = run->started_ms - run->started_ms % HF_PERIOD_MINUTE;

    if (!run->period_ms || is_same_run(counted, run) ||
        is_repeat_by_owner(counted, run))
        return false;
    if (!run->until_success)
        return is_since(counted->started_ms, run->period_start_ms);
    /* A job that fails at once must not be tried by each host in turn, so there
     * is only one attempt in a minute. */
    return is_since(job->success_started_ms, run->period_start_ms) ||
           is_since(counted->started_ms, MAX(minute_ms, run->period_start_ms));
}

/* Return whether `other` has done the work of a run that an outage has delayed.
 * The delay lasts an hour at most, so a later start is that of a wrong clock.
 */
static bool replaces(const struct hf_job_run *other,
                     const struct hf_job_run *run)
{
    return run->scheduled_ms && !is_same_run(other, run) &&
           other->started_ms >= run->scheduled_ms &&
           other->started_ms <=
               run->started_ms + HF_PERIOD_HOUR + HF_CLOCK_TOLERANCE_MS;
}

bool hf_job_is_duplicate(const struct hf_job *job, const struct hf_job_run *run,
                         struct hf_job_start *earlier)
{
    if (is_period_used(job, run) || replaces(&job->counted.run, run))
        *earlier = job->counted;
    else if (replaces(&job->unfinished.run, run))
        *earlier = job->unfinished;
    else if (replaces(&job->last.who.run, run) &&
             job->last.result.ending != HF_ENDING_NOT_STARTED)
        *earlier = hf_job_start_of(&job->last.who);
    else
        return false;
    return true;
}

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

/* One user may have different uids on different hosts, unless it is root. */
static bool is_other_user(const struct hf_job_start *start,
                          const struct hf_holder *who)
{
    return start->uid != who->uid && (start->uid == 0 || who->uid == 0 ||
                                      strcmp(start->host, who->host) == 0);
}

bool hf_job_is_other(const struct hf_job_start *earlier,
                     const struct hf_holder *who)
{
    /* A program may have different paths, so only its base name counts. A run
     * by hand has no period. */
    return strcmp(base_name(earlier->program), base_name(who->program)) != 0 ||
           is_other_user(earlier, who) ||
           (earlier->run.period_ms &&
            earlier->run.period_ms != who->run.period_ms);
}

static void count_failure(struct hf_job *job, int64_t started_ms)
{
    if (!job->failures)
        job->failing_since_ms = started_ms;
    if (job->failures < UINT32_MAX)
        job->failures++;
    job->recovery = (struct hf_recovery){.at_ms = 0};
}

void hf_job_drop_output(struct hf_job *job)
{
    job->output[0] = job->success_output[0] = '\0';
    job->output_ms = 0;
}

void hf_job_set_lost(struct hf_job *job, const struct hf_job_start *start)
{
    job->last = (struct hf_hold_info){.who = hf_holder_of_start(start)};
    hf_job_drop_output(job);
    count_failure(job, start->run.started_ms);
}

static void clear_unfinished(struct hf_job *job)
{
    job->unfinished = no_start;
    job->granted_ms = job->healthy_ms = 0;
}

void hf_job_lose_run(struct hf_job *job)
{
    if (!job->unfinished.run.started_ms)
        return;
    hf_job_set_lost(job, &job->unfinished);
    job->last_started_ms =
        MAX(job->last_started_ms, job->unfinished.run.started_ms);
    clear_unfinished(job);
}

void hf_job_retire(struct hf_job *job, bool is_running, int64_t now_ms)
{
    if (!is_running)
        hf_job_lose_run(job);
    hf_job_drop_output(job);
    job->expected_by[0] = '\0';
    job->failures = 0;
    job->listed_ms = 0;
    job->is_removed = job->have_hosts_left = job->was_overdue = false;
    job->due = (struct hf_due){.since_ms = now_ms, .is_forgotten = true};
}

struct hf_job_start hf_job_start_of(const struct hf_holder *who)
{
    struct hf_job_start start = {
        .run = who->run, .pid = who->pid, .uid = who->uid};

    memcpy(start.identity, who->identity, sizeof(start.identity));
    memcpy(start.host, who->host, sizeof(start.host));
    memcpy(start.program, who->program, sizeof(start.program));
    return start;
}

/* Return whether the run must leave the state of the job alone. */
static bool stands_by(const struct hf_job *job, const struct hf_job_run *run)
{
    return run->is_bystander && job->listed_ms && !job->is_removed &&
           !is_same_run(&job->unfinished.run, run);
}

void hf_job_grant(struct hf_job *job, const struct hf_holder *who)
{
    struct hf_job_start start = hf_job_start_of(who);

    if (!hf_job_records_grant(who))
        return;
    if (!is_same_run(&job->unfinished.run, &who->run))
        hf_job_lose_run(job);
    if (!stands_by(job, &who->run)) {
        job->unfinished = start;
        if (hf_job_run_is_endless(&who->run))
            job->unfinished.run.warn_after_ms = HF_WARN_OFF;
        job->granted_ms = who->since_wall_ms;
        job->healthy_ms = who->run.is_service
                              ? who->since_wall_ms + HF_SERVICE_HEALTHY_MS
                              : 0;
    }
    if (who->run.period_ms && !is_same_run(&job->counted.run, &who->run)) {
        job->counted_before = job->counted;
        job->counted = start;
        /* A repeat by the owner may claim an earlier start, which must not
         * reopen a period. */
        job->counted.run.started_ms =
            MAX(who->run.started_ms, job->counted_before.run.started_ms);
    }
}

static bool has_succeeded(const struct hf_result *result)
{
    return result->ending == HF_ENDING_EXIT && result->status == 0;
}

/* Return whether the run is a success for `until_success`. */
static bool ends_attempts(const struct hf_result *result)
{
    return result->ending == HF_ENDING_EXIT &&
           has_succeeded(result) != result->shell_disagrees;
}

/* The run that counts has ended. It uses up its period if it was started. */
static void end_counted_run(struct hf_job *job, const struct hf_result *result)
{
    struct hf_job_run *counted = &job->counted.run;

    if (ends_attempts(result))
        job->success_started_ms =
            MAX(job->success_started_ms, counted->started_ms);
    if (result->ending == HF_ENDING_NOT_STARTED)
        job->counted = job->counted_before;
    else
        /* A request with this id is now a late copy, and no longer a retry. */
        memset(counted->id, 0, sizeof(counted->id));
    job->counted_before = no_start;
}

static struct hf_recovery recovery_from(const struct hf_hold_info *failed,
                                        int64_t now_ms)
{
    struct hf_recovery recovery = {.at_ms = now_ms, .cause = {HF_CAUSE_LOST}};
    const char *host = hf_holder_host(&failed->who);

    if (failed->result.ending)
        recovery.cause = hf_result_cause(&failed->result);
    hf_escape_cut(recovery.host, sizeof(recovery.host), host, strlen(host));
    return recovery;
}

/* Return whether `run` is a later attempt in the period in which the failures
 * have begun. Those were no problem, so their end is no recovery. */
static bool is_retry(const struct hf_job *job, const struct hf_job_run *run)
{
    return job->listed_ms && run->until_success && run->period_ms &&
           job->failing_since_ms >= run->period_start_ms;
}

static void record_outcome(struct hf_job *job, const struct hf_hold_info *run,
                           int64_t now_ms)
{
    if (job->failures && has_succeeded(&run->result) &&
        !is_retry(job, &run->who.run))
        job->recovery = recovery_from(&job->last, now_ms);
    job->last = *run;
    /* `counted` has that already. */
    if (run->who.run.period_ms)
        job->last.who.run.started_ms = 0;
    job->was_overdue = false;
    job->success_output[0] = '\0';
    if (!has_succeeded(&run->result) || !job->output_ms ||
        job->output_ms + HF_JOB_KEPT_MS < now_ms)
        hf_job_drop_output(job);
    job->has_new_outcome = true;
    if (job->due.is_forgotten && run->who.since_wall_ms > job->due.since_ms)
        job->due = (struct hf_due){0};
    /* Nobody has checked the clock of a run without a period. */
    if (run->who.run.until_success && !run->who.run.period_ms &&
        ends_attempts(&run->result))
        job->success_started_ms =
            MAX(job->success_started_ms, MIN(run->who.run.started_ms, now_ms));
    if (!has_succeeded(&run->result)) {
        count_failure(job, run->who.run.started_ms);
        return;
    }
    job->failures = 0;
    job->failing_since_ms = 0;
    hf_run_times_add(&job->run_times, run->result.ran_ms, now_ms);
    if (job->due.every_ms) {
        job->due.ok_ms = now_ms;
        job->due.tried_ms = 0;
    }
}

static void finish_run(struct hf_job *job, int64_t now_ms)
{
    if (job->healthy_ms && job->healthy_ms <= now_ms)
        job->failures = 0;
    clear_unfinished(job);
}

void hf_job_end(struct hf_job *job, const struct hf_hold_info *run,
                int64_t now_ms)
{
    bool is_bystander = stands_by(job, &run->who.run);

    if (is_same_run(&job->unfinished.run, &run->who.run))
        finish_run(job, now_ms);
    else if (run->token)
        hf_job_lose_run(job);
    if (is_same_run(&job->counted.run, &run->who.run))
        end_counted_run(job, &run->result);
    if (is_bystander)
        return;
    job->ended_ms = MAX(
        now_ms, MIN(run->who.run.started_ms, now_ms + HF_CLOCK_TOLERANCE_MS));
    if (job->listed_ms)
        job->last_started_ms = MAX(job->last_started_ms,
                                   MIN(run->who.run.started_ms, job->ended_ms));
    if (run->result.ending)
        record_outcome(job, run, now_ms);
}

void hf_job_take_back(struct hf_job *job, const struct hf_job_run *run)
{
    static const struct hf_result not_started = {.ending =
                                                     HF_ENDING_NOT_STARTED};

    if (is_same_run(&job->unfinished.run, run))
        clear_unfinished(job);
    if (is_same_run(&job->counted.run, run))
        end_counted_run(job, &not_started);
}

int64_t hf_job_period_end_ms(const struct hf_job_run *run)
{
    return run->started_ms + hf_period_longest_ms(run->period_ms) +
           HF_CLOCK_TOLERANCE_MS;
}

bool hf_job_may_evict(const struct hf_job *job, int64_t now_ms)
{
    return !job->due.every_ms && !job->listed_ms && !job->failures &&
           !job->unfinished.run.started_ms &&
           hf_job_period_end_ms(&job->counted.run) <= now_ms;
}

bool hf_job_has_expired(const struct hf_job *job, int64_t now_ms)
{
    return hf_job_may_evict(job, now_ms) &&
           job->written_ms + HF_JOB_KEPT_MS < now_ms;
}
