/* SPDX-License-Identifier: Apache-2.0 */
/* Says how a job is doing; see core/job/job_status.h. */
#include "core/job/job_status.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* How long after a scheduled time a job is overdue. That is twice the interval
 * of CRON_SYNC, so an edit of a line is known in time. */
#define GRACE_MS (10 * HF_PERIOD_MINUTE)
/* A run is slow after this many times the longest success, but no sooner than
 * GRACE_MS. */
enum { SLOW_FACTOR = 3 };
#define SLOW_WITHOUT_SUCCESS_MS (6 * HF_PERIOD_HOUR)
/* How long it may take to bring a changed line to all hosts. */
#define ROLLOUT_MS HF_PERIOD_HOUR
/* The same for a changed command, which is often tried on one host first. */
#define COMMAND_ROLLOUT_MS HF_PERIOD_DAY

/* The cost of one search in a schedule; see struct hf_job_status. */
enum { SEARCH_COST = 32 };

static int64_t last_activity(const struct hf_job *job)
{
    /* Version 0.10.0 has not recorded when a run ended. */
    int64_t ended_ms =
        job->ended_ms ? job->ended_ms : job->last.who.since_wall_ms;

    return MAX(ended_ms, job->unfinished.run.started_ms);
}

static bool was_stopped(const struct hf_result *result)
{
    /* A shell passes on 128 plus the signal that has ended its program. */
    return result->ending == HF_ENDING_UNKNOWN ||
           result->ending == HF_ENDING_LOST ||
           result->status == 128 + SIGTERM || result->status == 128 + SIGKILL ||
           result->status == 128 + SIGHUP;
}

struct hf_job_facts hf_job_facts_of(const struct hf_job *job)
{
    return (struct hf_job_facts){
        .due = job->due,
        .active_ms = last_activity(job),
        .counted_ms = job->counted.run.started_ms,
        .success_started_ms = job->success_started_ms,
        .recovered_ms = job->recovery.at_ms,
        .misses_counted_ms = job->misses.counted_ms,
        /* Version 0.12.0 has not recorded the grant. */
        .granted_ms =
            job->granted_ms ? job->granted_ms : job->unfinished.run.started_ms,
        .longest_ms = hf_run_times_longest_ms(&job->run_times),
        .warn_after_ms =
            job->healthy_ms ? HF_WARN_OFF : job->unfinished.run.warn_after_ms,
        .failing_since_ms = job->failures ? job->failing_since_ms
                                          : job->unfinished.run.started_ms,
        .times = {.started_ms = MAX(job->unfinished.run.started_ms,
                                    job->last.who.since_wall_ms),
                  .success_ms = job->run_times.success_ms,
                  .ran_ms = job->last.result.ran_ms,
                  .usual_ms = hf_run_times_usual_ms(&job->run_times)},
        .healthy_ms = job->healthy_ms,
        .listed_ms = job->listed_ms,
        .is_removed = job->is_removed,
        .was_overdue = job->was_overdue,
        .is_damaged = !job->version,
        .is_unfinished = job->unfinished.run.started_ms != 0,
        .has_outcome = job->last.result.ending != HF_ENDING_UNKNOWN,
        .has_failures = job->failures > 0,
        .is_only_failure_a_stop =
            job->failures == 1 && was_stopped(&job->last.result),
    };
}

struct hf_due hf_due_at(struct hf_due due, int64_t now_ms)
{
    due.age_ms = now_ms - (due.ok_ms ? due.ok_ms : due.since_ms);
    due.is_overdue = due.every_ms && (due.age_ms > due.every_ms ||
                                      due.age_ms < -HF_DUE_SKEW_MS);
    return due;
}

bool hf_job_is_healthy_service(const struct hf_job_facts *facts, int64_t now_ms)
{
    return facts->healthy_ms && facts->healthy_ms <= now_ms;
}

/* ---- schedules ----------------------------------------------------------- */

/* Whether two lines with one digest have the same times and periods. */
static bool has_same_times(const struct hf_crontab_entry *a,
                           const struct hf_crontab_entry *b, int64_t now_ms)
{
    int64_t apart =
        hf_cron_line_offset(a, now_ms) - hf_cron_line_offset(b, now_ms);
    int64_t hosts_apart = hf_zone_span_at(&a->list->zone, now_ms)->offset -
                          hf_zone_span_at(&b->list->zone, now_ms)->offset;

    if (a->period_ms && hosts_apart * HF_PERIOD_MINUTE % a->period_ms)
        return false;
    return !apart || hf_schedule_repeats_after(a->schedule, apart);
}

/* A silent host counts only if no other has the line. The oldest line comes
 * first, so that a host cannot end an alarm by listing something new. */
static bool precedes(const struct hf_crontab_entry *a,
                     const struct hf_crontab_entry *b)
{
    if (!b)
        return true;
    if (hf_cron_line_is_silent(a) != hf_cron_line_is_silent(b))
        return hf_cron_line_is_silent(b);
    if (a->since_ms != b->since_ms)
        return a->since_ms < b->since_ms;
    return strcmp(a->list->path, b->list->path) < 0;
}

struct hf_crontab_entry *hf_job_chosen_line(struct hf_crontab_entry *lines)
{
    struct hf_crontab_entry *chosen = NULL;

    for (; lines; lines = lines->next) {
        if (precedes(lines, chosen))
            chosen = lines;
    }
    return chosen;
}

static bool is_namesake(const struct hf_crontab_entry *a,
                        const struct hf_crontab_entry *b, int64_t now_ms)
{
    return a->command_digest && b->command_digest &&
           a->command_digest != b->command_digest &&
           MAX(a->command_since_ms, b->command_since_ms) <=
               now_ms - COMMAND_ROLLOUT_MS;
}

static void choose_lines(const struct hf_job_situation *situation,
                         struct hf_job_status *status)
{
    struct hf_crontab_entry *one;

    status->line = hf_job_chosen_line(situation->lines);
    for (one = situation->lines; one; one = one->next) {
        bool agrees = one->digest == status->line->digest &&
                      has_same_times(one, status->line, situation->now_ms);

        if (!agrees && !hf_cron_line_is_silent(one) &&
            precedes(one, status->rival))
            status->rival = one;
        if (!hf_cron_line_is_silent(one) &&
            is_namesake(one, status->line, situation->now_ms))
            status->namesake = one;
        status->cost++;
    }
    status->has_old_rival = status->rival && status->rival->since_ms <=
                                                 situation->now_ms - ROLLOUT_MS;
}

/* Look for a host that does the job's work under another key. A job is renamed
 * while one of its keys is frozen. */
static void find_twin(const struct hf_job_situation *situation,
                      struct hf_job_status *status)
{
    const struct hf_crontab_entry *one = status->line;
    const struct hf_freeze_span now = {situation->now_ms, situation->now_ms};

    if (!one || hf_cron_line_is_silent(one) || situation->freeze)
        return;
    while (one->previous_twin)
        one = one->previous_twin;
    for (; one && !status->twin; one = one->next_twin) {
        if (!hf_cron_line_is_silent(one) &&
            strcmp(one->key, situation->key) != 0 &&
            !hf_freezes_last(situation->freezes, one->key, now))
            status->twin = one;
        status->cost++;
    }
}

/* Like hf_freezes_last, for the present and the past freezes. */
static const struct hf_freeze *
last_freeze(const struct hf_job_situation *situation,
            struct hf_freeze_span span)
{
    const struct hf_freeze *present =
        hf_freezes_last(situation->freezes, situation->key, span);
    const struct hf_freeze *past =
        hf_freezes_last(situation->past_freezes, situation->key, span);

    return !past || (present && present->until_wall_ms > past->until_wall_ms)
               ? present
               : past;
}

/* Return `at_ms`, or 0 if a wrong clock has put it into the future. */
static int64_t unless_future(int64_t at_ms, int64_t now_ms)
{
    return at_ms > now_ms + HF_CLOCK_TOLERANCE_MS ? 0 : at_ms;
}

/* Return `after_ms`, or else the last moment of a period that has had its run.
 */
static int64_t skip_period(const struct hf_job_facts *facts,
                           const struct hf_crontab_entry *line,
                           int64_t after_ms, int64_t now_ms)
{
    int64_t served_ms =
        line->until_success ? facts->success_started_ms : facts->counted_ms;

    if (!line->period_ms || !unless_future(served_ms, now_ms))
        return after_ms;
    return MAX(
        after_ms,
        hf_zone_period_end(&line->list->zone, line->period_ms, served_ms) - 1);
}

int64_t hf_job_due_after(const struct hf_job_facts *facts,
                         struct hf_crontab_entry *line, int64_t after_ms,
                         int64_t now_ms)
{
    int64_t listed_ms = MAX(facts->listed_ms, line->since_ms);

    after_ms = skip_period(facts, line, MAX(after_ms, listed_ms), now_ms);
    if (line->cached_after_ms != after_ms) {
        line->cached_after_ms = after_ms;
        line->cached_next_ms =
            hf_schedule_next(line->schedule, line->zone, after_ms);
    }
    return line->cached_next_ms;
}

struct hf_freeze_span hf_job_attempts_at(const struct hf_crontab_entry *line,
                                         int64_t scheduled_ms)
{
    int64_t delay_ms = line ? line->delay_ms : 0;

    /* Cron's attempt comes within a minute, and the clocks may differ. */
    return (struct hf_freeze_span){scheduled_ms - HF_DUE_SKEW_MS,
                                   scheduled_ms + delay_ms + HF_PERIOD_MINUTE -
                                       1};
}

/* Record that `freeze` has met the attempts for `time_ms`, unless a run for
 * that time may still come. */
static void note_skip(struct hf_job_status *status,
                      const struct hf_freeze *freeze, int64_t time_ms,
                      int64_t now_ms)
{
    int64_t asked_ms = time_ms + status->line->delay_ms + HF_DUE_SKEW_MS;
    int64_t over_ms = freeze->until_wall_ms;

    if (freeze->delays) {
        over_ms += HF_DELAYED_RUN_MS;
        asked_ms = MIN(over_ms, asked_ms + HF_DELAY_MOST_MS + HF_PERIOD_MINUTE);
    }
    over_ms = MAX(over_ms, hf_job_attempts_at(status->line, time_ms).to_ms);
    if (asked_ms <= now_ms && !status->skipped_ms)
        status->skipped_ms = time_ms;
    if (over_ms <= now_ms)
        status->resumed_ms = over_ms;
}

/* Return the first scheduled time later than `after_ms` that neither the period
 * nor a freeze skips, or HF_SCHEDULE_NEVER. */
static int64_t next_run(const struct hf_job_situation *situation,
                        struct hf_job_status *status, int64_t after_ms)
{
    struct hf_crontab_entry *line = status->line;
    int64_t cached_ms = line->cached_after_ms;
    int64_t next_ms =
        hf_job_due_after(&situation->facts, line, after_ms, situation->now_ms);

    if (line->cached_after_ms != cached_ms)
        status->cost += SEARCH_COST;
    while (next_ms != HF_SCHEDULE_NEVER) {
        const struct hf_freeze *freeze =
            last_freeze(situation, hf_job_attempts_at(line, next_ms));

        if (!freeze)
            break;
        note_skip(status, freeze, next_ms, situation->now_ms);
        next_ms = hf_schedule_next(line->schedule, line->zone,
                                   MAX(freeze->until_wall_ms - 1, next_ms));
        status->cost += SEARCH_COST;
    }
    return next_ms;
}

int64_t hf_job_next_run(const struct hf_job_situation *situation,
                        struct hf_crontab_entry *line)
{
    struct hf_job_status status = {.line = line};
    int64_t next_ms = next_run(situation, &status, situation->now_ms);

    return next_ms == HF_SCHEDULE_NEVER ? 0 : next_ms;
}

/* ---- hosts that may have gone -------------------------------------------- */

/* Return whether the job has only ephemeral hosts, and all may have left before
 * `at_ms`. */
static bool may_have_left(const struct hf_job_situation *situation,
                          int64_t at_ms)
{
    const struct hf_crontab *owner = situation->ephemeral_owner;

    if (!situation->lines)
        return owner && owner->heard_ms < at_ms;
    for (const struct hf_crontab_entry *one = situation->lines; one;
         one = one->next) {
        if (!one->list->record.is_ephemeral || one->list->heard_ms >= at_ms)
            return false;
    }
    return true;
}

/* A job that runs only for one host is not overdue if that host may have died
 * before `at_ms`. Its silence is reported instead, and its return begins a new
 * grace. Neither ends an alarm. Without an arbiter, no host is ever heard. */
static bool awaits_host(const struct hf_job_situation *situation,
                        const struct hf_crontab_entry *line, int64_t at_ms)
{
    if (situation->facts.was_overdue)
        return false;
    if (may_have_left(situation, at_ms))
        return true;
    if (!line || !hf_key_owner_size(line->key) || !line->list->heard_ms)
        return false;
    return line->list->heard_ms < at_ms ||
           llabs(situation->now_ms - line->list->returned_ms) < GRACE_MS;
}

/* Return whether the last run may have ended with the shutdown of its ephemeral
 * host, whose own job it is. */
static bool may_be_shut_down(const struct hf_job_situation *situation)
{
    const struct hf_job_facts *facts = &situation->facts;
    const struct hf_crontab *owner = situation->ephemeral_owner;

    if (!owner || owner->heard_ms >= situation->changed_ms)
        return false;
    /* Failures from before that run are still a problem. */
    return facts->is_unfinished ? !situation->is_held && !facts->has_failures
                                : facts->is_only_failure_a_stop;
}

/* ---- overdue and slow ---------------------------------------------------- */

/* While a run is at work, the times that pass are only counted as misses. */
static void find_missed_time(const struct hf_job_situation *situation,
                             struct hf_job_status *status)
{
    const struct hf_crontab_entry *line = status->line;

    status->is_overdue =
        !situation->is_held &&
        status->due_ms <= situation->now_ms - GRACE_MS - line->delay_ms &&
        !awaits_host(situation, line,
                     hf_job_attempts_at(line, status->due_ms).to_ms + 1);
    if (status->is_overdue)
        status->missed_ms = status->due_ms;
}

/* A freeze in the expected interval may have skipped the run, so the interval
 * then begins again at its end. */
static bool has_missed_interval(const struct hf_job_situation *situation,
                                const struct hf_crontab_entry *line)
{
    struct hf_due due = hf_due_at(situation->facts.due, situation->now_ms);
    int64_t from_ms = situation->now_ms - due.age_ms;

    if (!due.is_overdue || due.age_ms < 0)
        return due.is_overdue;
    if (awaits_host(situation, line, from_ms + due.every_ms))
        return false;
    while (from_ms < situation->now_ms - due.every_ms) {
        const struct hf_freeze *freeze = last_freeze(
            situation,
            (struct hf_freeze_span){from_ms, from_ms + due.every_ms});

        if (!freeze)
            return true;
        from_ms = freeze->until_wall_ms;
    }
    return false;
}

/* An interval replaces the schedule only while the line has it. Nor does a
 * schedule replace an interval, so that neither an EXPECT nor a list ends an
 * alarm. */
static void check_overdue(const struct hf_job_situation *situation,
                          struct hf_job_status *status)
{
    if (status->line &&
        !(status->line->has_interval && situation->facts.due.every_ms))
        find_missed_time(situation, status);
    status->is_overdue |= has_missed_interval(situation, status->line);
}

/* Return whether an outage has just ended, which may have delayed a run. */
static bool may_be_delayed(const struct hf_job_situation *situation)
{
    const struct hf_job_facts *facts = &situation->facts;

    return !facts->was_overdue &&
           MAX(facts->listed_ms, facts->due.since_ms) < situation->outage_ms;
}

/* Return after how long the unfinished run is slow, or 0 for never. */
static int64_t slow_after_ms(const struct hf_job_situation *situation,
                             const struct hf_crontab_entry *line)
{
    const struct hf_job_facts *facts = &situation->facts;
    /* The lockrun of 0.12.0 does not say that its run is a worker. */
    bool is_worker = line && line->has_interval && !facts->due.every_ms;

    if (facts->warn_after_ms)
        return MAX(facts->warn_after_ms, 0);
    if (is_worker || (!facts->listed_ms && !facts->due.every_ms))
        return 0;
    return facts->longest_ms ? MAX(SLOW_FACTOR * facts->longest_ms, GRACE_MS)
                             : SLOW_WITHOUT_SUCCESS_MS;
}

/* ---- states -------------------------------------------------------------- */

/* Return whether the failures have begun in a period of --until-success that
 * still has an attempt going on or to come. */
static bool is_retrying(const struct hf_job_situation *situation,
                        const struct hf_job_status *status)
{
    const struct hf_job_facts *facts = &situation->facts;
    const struct hf_crontab_entry *line = status->line;
    int64_t attempt_ms = situation->is_held ? facts->active_ms : status->due_ms;

    return line && line->until_success && facts->failing_since_ms &&
           attempt_ms < hf_zone_period_end(&line->list->zone, line->period_ms,
                                           facts->failing_since_ms) &&
           (situation->is_held ||
            attempt_ms > situation->now_ms - GRACE_MS - line->delay_ms);
}

static bool has_failed(const struct hf_job_situation *situation)
{
    const struct hf_job_facts *facts = &situation->facts;

    if (may_be_shut_down(situation))
        return false;
    return (facts->is_unfinished && !situation->is_held) ||
           (facts->has_failures &&
            !hf_job_is_healthy_service(facts, situation->now_ms));
}

static enum hf_job_state state_of(const struct hf_job_situation *situation,
                                  const struct hf_job_status *status)
{
    const struct hf_job_facts *facts = &situation->facts;
    bool is_running = facts->is_unfinished && situation->is_held;
    bool is_lost = facts->is_unfinished != is_running || !facts->has_outcome;
    bool is_ok =
        facts->due.every_ms || (facts->has_outcome && !facts->due.is_forgotten);

    if (facts->is_damaged)
        return HF_JOB_FAILED;
    if (has_failed(situation) && !is_retrying(situation, status))
        return is_lost ? HF_JOB_LOST : HF_JOB_FAILED;
    if (status->is_overdue)
        return HF_JOB_OVERDUE;
    if (status->slow_after_ms &&
        facts->granted_ms <= situation->now_ms - status->slow_after_ms)
        return HF_JOB_SLOW;
    if (facts->is_removed && !situation->lines && !situation->freeze)
        return HF_JOB_REMOVED;
    if (status->twin || status->namesake || status->has_old_rival)
        return HF_JOB_CONFLICT;
    if (is_running)
        return HF_JOB_RUNNING;
    if (has_failed(situation))
        return HF_JOB_RETRYING;
    if (may_be_shut_down(situation) || (!is_ok && !facts->listed_ms))
        return HF_JOB_RETIRED;
    if (situation->freeze)
        return HF_JOB_PAUSED;
    return is_ok ? HF_JOB_OK : HF_JOB_NEW;
}

struct hf_job_status hf_job_status_of(const struct hf_job_situation *situation)
{
    const struct hf_job_facts *facts = &situation->facts;
    struct hf_job_status status = {.due_ms = HF_SCHEDULE_NEVER, .cost = 1};

    if (facts->listed_ms)
        choose_lines(situation, &status);
    find_twin(situation, &status);
    if (status.line)
        status.due_ms =
            next_run(situation, &status,
                     unless_future(facts->active_ms, situation->now_ms));
    if (!situation->freeze && !may_be_delayed(situation))
        check_overdue(situation, &status);
    if (facts->is_unfinished && situation->is_held)
        status.slow_after_ms = slow_after_ms(situation, status.line);
    status.state = state_of(situation, &status);
    return status;
}

bool hf_lease_is_dead(const struct hf_store_request *shown)
{
    return shown->outcome == HF_OUTCOME_COMMITTED &&
           (shown->proof == HF_PROOF_DEAD || shown->remaining_ms < 0);
}
