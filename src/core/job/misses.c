/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the scheduled times without a run; see core/job/misses.h. */
#include "core/job/misses.h"

#include <sys/param.h>

#include "core/job/job_status.h"

/* Each costs a search in the schedule, for which a grant waits. */
enum { COUNTED_AT_ONCE_MAX = 1000 };

static int64_t days_since(const struct hf_misses *misses, int64_t now_ms)
{
    return now_ms / HF_PERIOD_DAY - misses->counted_ms / HF_PERIOD_DAY;
}

static void add_miss(struct hf_misses *misses, int64_t now_ms)
{
    int64_t days = days_since(misses, now_ms);

    if (days > 0) {
        misses->on_day_before = days == 1 ? misses->on_that_day : 0;
        misses->on_that_day = 0;
    }
    misses->on_that_day++;
    misses->counted_ms = now_ms;
}

/* Return the first time after `missed_ms` that needs a run of its own. */
static int64_t time_after(const struct hf_crontab_entry *line,
                          int64_t missed_ms)
{
    if (line->period_ms)
        missed_ms =
            hf_zone_period_end(&line->list->zone, line->period_ms, missed_ms) -
            1;
    return hf_schedule_next(line->schedule, line->zone, missed_ms);
}

/* Return up to when all scheduled times have had a run or were counted. */
static int64_t accounted_until(const struct hf_job *job,
                               const struct hf_job_facts *facts)
{
    /* Version 0.12.0 has not recorded the start of the last run. */
    int64_t started_ms =
        job->last_started_ms ? job->last_started_ms : facts->active_ms;

    return MAX(MAX(started_ms, job->unfinished.run.started_ms),
               job->misses.last_ms);
}

void hf_misses_count(struct hf_job *job, struct hf_crontab_entry *lines,
                     const struct hf_holder *who)
{
    struct hf_crontab_entry *line = hf_job_chosen_line(lines);
    int64_t now_ms = who->since_wall_ms;
    struct hf_job_facts facts;
    int64_t time_ms;

    if (!line || !job->listed_ms || line->has_interval ||
        !hf_job_records_grant(who) || who->run.is_bystander)
        return;
    facts = hf_job_facts_of(job);
    time_ms =
        hf_job_due_after(&facts, line, accounted_until(job, &facts), now_ms);
    for (int count = 0; count < COUNTED_AT_ONCE_MAX; count++) {
        int64_t next_ms;

        if (time_ms > who->run.started_ms - HF_PERIOD_MINUTE)
            return;
        next_ms = time_after(line, time_ms);
        if (next_ms > who->run.started_ms)
            return;
        add_miss(&job->misses, now_ms);
        job->misses.last_ms = time_ms;
        job->misses.was_busy = time_ms < job->ended_ms;
        time_ms = next_ms;
    }
}

uint32_t hf_misses_recent(const struct hf_misses *misses, int64_t now_ms)
{
    int64_t days = days_since(misses, now_ms);

    if (days > 1)
        return 0;
    return misses->on_that_day + (days < 1 ? misses->on_day_before : 0);
}
