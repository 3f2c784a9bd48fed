/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a job for people; see core/job/job_describe.h. */
#include "core/job/job_describe.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/duration.h"

__attribute__((format(printf, 2, 3))) static void
add_why(struct hf_job_info *to, const char *format, ...)
{
    size_t used = strlen(to->why);
    va_list args;

    va_start(args, format);
    vsnprintf(to->why + used, sizeof(to->why) - used, format, args);
    va_end(args);
}

/* Say why a job that has not failed has not succeeded either. */
static void explain_absence(struct hf_job_info *to, int64_t now_ms)
{
    const struct hf_due *due = &to->due;
    int64_t running_ms = to->running.run.started_ms;

    if (running_ms && due->tried_ms)
        add_why(to, "it was skipped, because a run is still going on");
    else if (running_ms)
        add_why(to, "a run is still going on");
    else if (due->tried_ms)
        add_why(to,
                "it was started %s ago, but did not get the lock; look for "
                "another holder, a freeze or a quota",
                hf_age_print(now_ms - due->tried_ms).text);
    else if (to->last.who.since_wall_ms > now_ms - due->age_ms)
        add_why(to, "the last run could not record its success");
    else
        add_why(to, "it was never started since, or could not use the store; "
                    "look at its crontab line or timer");
}

static void explain(struct hf_job_info *to, int64_t now_ms)
{
    const struct hf_due *due = &to->due;

    if (!to->failures && due->age_ms < 0) {
        add_why(to, "may be overdue: its record is dated in the future; check "
                    "the clocks");
        return;
    }
    if (due->is_overdue && due->age_ms > 0)
        add_why(to, "overdue, no success for %s (expected every %s); ",
                hf_age_print(due->age_ms).text,
                hf_age_print(due->every_ms).text);
    if (to->failures && !to->last.result.ending)
        add_why(to, "its last run %s, outcome unknown", to->cause.text);
    else if (to->failures)
        add_why(to, "its last run failed (%s)", to->cause.text);
    else
        explain_absence(to, now_ms);
    if (to->failures > 1)
        add_why(to, ", %u failures in a row", (unsigned)to->failures);
}

static const char *host_of(const struct hf_crontab_entry *line)
{
    const struct hf_cron_record *record = &line->list->record;

    return hf_host_name(record->identity, record->list.host);
}

static void explain_missed_time(struct hf_job_info *to,
                                const struct hf_job_status *status,
                                int64_t now_ms)
{
    add_why(to, "overdue, it was to run %s ago; ",
            hf_age_print(now_ms - status->missed_ms).text);
    if (hf_cron_line_is_silent(status->line))
        add_why(to, "every host with its line is silent, such as %s",
                host_of(status->line));
    else
        add_why(to,
                "on %s, check cron and lockctl doctor, and start it with "
                "lockctl run",
                host_of(status->line));
}

static void add_line(struct hf_job_info *to,
                     const struct hf_crontab_entry *line, int64_t now_ms)
{
    int offset = (int)hf_cron_line_offset(line, now_ms);

    add_why(to, "%.64s has \"%.48s\" at UTC%c%02d:%02d as %s", host_of(line),
            line->schedule[0] ? line->schedule : "not watched",
            offset < 0 ? '-' : '+', abs(offset) / 60, abs(offset) % 60,
            line->list->record.list.user);
    if (line->period_ms)
        add_why(to, " once per %s%s", hf_period_print(line->period_ms).text,
                line->until_success ? " until success" : "");
}

static void explain_conflict(struct hf_job_info *to,
                             const struct hf_job_status *status, int64_t now_ms)
{
    add_why(to, "conflict, ");
    if (status->has_old_rival) {
        add_line(to, status->line, now_ms);
        add_why(to, ", but ");
        add_line(to, status->rival, now_ms);
    } else if (status->twin) {
        add_why(to,
                "%.64s has the line of %.64s under another key, so it runs "
                "twice; give it one name on all hosts, or use --class=default "
                "if each must run it",
                host_of(status->twin), host_of(status->line));
    } else {
        add_why(to,
                "%.64s and %.64s have had different commands under this name "
                "for a day, and only one runs; make them equal, or give each "
                "its own name",
                host_of(status->line), host_of(status->namesake));
    }
}

static void explain_slow_run(struct hf_job_info *to,
                             const struct hf_job_facts *facts, int64_t now_ms)
{
    add_why(to, "slow, it has been running on %s for %s; ",
            hf_host_name(to->running.identity, to->running.host),
            hf_age_print(now_ms - to->running_since_ms).text);
    if (facts->warn_after_ms)
        add_why(to, "it should take at most %s",
                hf_age_print(facts->warn_after_ms).text);
    else if (to->usual_ms)
        add_why(to, "it usually takes %s", hf_age_print(to->usual_ms).text);
    else
        add_why(to, "it has had no success yet");
}

static void explain_state(struct hf_job_info *to, const struct hf_job *job,
                          const struct hf_job_situation *situation,
                          const struct hf_job_status *status)
{
    const struct hf_freeze *freeze = situation->freeze;
    int64_t now_ms = situation->now_ms;

    if (situation->facts.is_damaged) {
        add_why(to, "its record cannot be read; lockctl forget replaces it");
    } else if (to->state == HF_JOB_OVERDUE && status->missed_ms) {
        explain_missed_time(to, status, now_ms);
    } else if (to->state == HF_JOB_OVERDUE && to->schedule[0] &&
               !status->line->has_interval) {
        add_why(to,
                "overdue, by an --expect-every of %s that its line no longer "
                "has; after lockctl forget, only its schedule counts",
                hf_age_print(to->due.every_ms).text);
    } else if (to->state == HF_JOB_SLOW) {
        explain_slow_run(to, &situation->facts, now_ms);
    } else if (to->state == HF_JOB_REMOVED && job->have_hosts_left) {
        add_why(to, "removed, all hosts that had its line have left; give the "
                    "line to another, or retire the job with lockctl forget");
    } else if (to->state == HF_JOB_REMOVED) {
        add_why(to, "removed, no host has its line any more; put the line "
                    "back, or retire the job with lockctl forget");
    } else if (to->state == HF_JOB_CONFLICT) {
        explain_conflict(to, status, now_ms);
    } else if (to->state == HF_JOB_PAUSED) {
        add_why(to, "paused, for another %s by %s (%s)",
                hf_age_print(freeze->until_wall_ms - now_ms).text,
                hf_freeze_author(freeze), freeze->why);
    } else if (hf_job_is_problem(to->state) || to->state == HF_JOB_RETRYING) {
        explain(to, now_ms);
    }
}

/* Only the identity in such a key can run or list the job, so no other client
 * has a say in its name. */
static void set_name(struct hf_job_info *to,
                     const struct hf_crontab_entry *line)
{
    const char *key = to->last.key;
    const char *claimed =
        line ? line->list->record.list.host : to->last.who.host;
    char owner[HF_KEY_SEGMENT_MAX + 1], name[HF_KEY_SEGMENT_MAX + 1];

    if (!hf_key_is_of_other(key, "nobody"))
        return;
    snprintf(owner, sizeof(owner), "%.*s",
             (int)strcspn(key + strlen("local/"), "/"), key + strlen("local/"));
    if (!*claimed)
        claimed = to->running.host[0] ? to->running.host : owner;
    hf_key_base_name(key, name);
    snprintf(to->name, sizeof(to->name), "%s on %.128s", name,
             hf_host_name(owner, claimed));
}

/* A user may have another uid on each host. */
static void set_user(struct hf_job_info *to,
                     const struct hf_crontab_entry *lines)
{
    uint32_t uid = to->running.run.started_ms && !to->failures
                       ? to->running.uid
                       : to->last.who.uid;

    while (lines->next && lines->list->record.list.uid != uid)
        lines = lines->next;
    memcpy(to->listed_user, lines->list->record.list.user, HF_USER_SIZE);
    to->listed_uid = lines->list->record.list.uid;
}

void hf_job_describe(const struct hf_job *job,
                     const struct hf_job_situation *situation,
                     struct hf_job_info *to)
{
    struct hf_job_status status = hf_job_status_of(situation);
    int64_t now_ms = situation->now_ms;
    struct hf_job now = *job;

    /* The record does not say that a run is lost until the next run begins. */
    if (!situation->is_held)
        hf_job_lose_run(&now);
    else if (hf_job_is_healthy_service(&situation->facts, now_ms))
        now.failures = 0;
    *to = (struct hf_job_info){
        .last = now.last,
        .running = now.unfinished,
        .state = (int)status.state,
        .failures = now.failures,
        .recovery = now.recovery,
        .cause = hf_result_cause(&now.last.result),
        .due = hf_due_at(situation->facts.due, now_ms),
        .skipped_ms = status.skipped_ms,
        .resumed_ms = status.resumed_ms,
        .misses = hf_misses_recent(&job->misses, now_ms),
        .success_ms = job->run_times.success_ms,
        .usual_ms = hf_run_times_usual_ms(&job->run_times),
        .slow_after_ms = status.slow_after_ms,
    };
    if (to->misses && !job->misses.was_busy)
        to->missed_ms = job->misses.last_ms;
    if (to->running.run.started_ms)
        to->running_since_ms = situation->facts.granted_ms;
    memcpy(to->last.key, job->last.key, sizeof(to->last.key));
    if (to->last.who.since_wall_ms && !to->last.result.ending)
        to->cause = (struct hf_cause){HF_CAUSE_LOST};
    if (status.line) {
        snprintf(to->schedule, sizeof(to->schedule), "%s",
                 status.line->schedule);
        to->next_ms = hf_job_next_run(situation, status.line);
    }
    for (const struct hf_crontab_entry *one = situation->lines; one;
         one = one->next)
        to->listing_hosts += !hf_cron_line_is_silent(one);
    snprintf(to->owning_class, sizeof(to->owning_class), "%s",
             status.line ? status.line->class_name : job->last.who.class_name);
    if (situation->lines)
        set_user(to, situation->lines);
    set_name(to, status.line);
    explain_state(to, job, situation, &status);
    to->due.is_overdue = status.is_overdue;
}
