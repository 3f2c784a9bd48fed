/* SPDX-License-Identifier: Apache-2.0 */
/* Says how a job is doing; see core/job/job_status.h. */
#include "core/job/job_status.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/duration.h"

struct hf_job_facts hf_job_facts_of(const struct hf_job *job)
{
    return (struct hf_job_facts){
        .due = job->due,
        .healthy_ms = job->healthy_ms,
        .is_damaged = !job->version,
        .is_unfinished = job->unfinished.run.started_ms != 0,
        .has_outcome = job->last.result.ending != HF_ENDING_UNKNOWN,
        .has_failures = job->failures > 0,
    };
}

struct hf_due hf_due_at(struct hf_due due, int64_t now_ms)
{
    due.age_ms = now_ms - (due.ok_ms ? due.ok_ms : due.since_ms);
    due.is_overdue = due.every_ms && (due.age_ms > due.every_ms ||
                                      due.age_ms < -HF_DUE_SKEW_MS);
    return due;
}

static bool is_healthy_service(const struct hf_job_facts *facts, int64_t now_ms)
{
    return facts->healthy_ms && facts->healthy_ms <= now_ms;
}

enum hf_job_state hf_job_state_of(const struct hf_job_facts *facts,
                                  bool is_held, int64_t now_ms)
{
    if (facts->is_damaged)
        return HF_JOB_FAILED;
    if (facts->is_unfinished && !is_held)
        return HF_JOB_LOST;
    if (facts->has_failures && !is_healthy_service(facts, now_ms))
        return facts->has_outcome ? HF_JOB_FAILED : HF_JOB_LOST;
    if (hf_due_at(facts->due, now_ms).is_overdue)
        return HF_JOB_OVERDUE;
    if (facts->is_unfinished)
        return HF_JOB_RUNNING;
    if (facts->due.every_ms || (facts->has_outcome && !facts->due.is_forgotten))
        return HF_JOB_OK;
    return HF_JOB_RETIRED;
}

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
static void explain_absence(struct hf_job_info *to,
                            const struct hf_freeze *freeze, int64_t now_ms)
{
    const struct hf_due *due = &to->due;
    int64_t running_ms = to->running.run.started_ms;

    if (running_ms && due->tried_ms)
        add_why(to, "it was skipped, because a run is still going on");
    else if (running_ms)
        add_why(to, "a run is still going on");
    else if (freeze)
        add_why(to, "it is frozen for another %s by %s (%s)",
                hf_age_print(freeze->until_wall_ms - now_ms).text, freeze->by,
                freeze->why);
    else if (due->tried_ms)
        add_why(to,
                "it was started %s ago, but did not get the lock; look for "
                "another holder, a freeze or a quota",
                hf_age_print(now_ms - due->tried_ms).text);
    else if (to->last.who.since_wall_ms > now_ms - due->age_ms)
        add_why(to, "the last run had no --expect-every, or could not record "
                    "its success");
    else
        add_why(to, "it was never started since, or could not use the store; "
                    "look at its crontab line or timer");
}

static void explain(struct hf_job_info *to, const struct hf_freeze *freeze,
                    int64_t now_ms)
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
    if (to->failures)
        add_why(to, "its last run failed (%s)", to->cause.text);
    else
        explain_absence(to, freeze, now_ms);
    if (to->failures > 1)
        add_why(to, ", %u failures in a row", (unsigned)to->failures);
}

void hf_job_describe(const struct hf_job *job, bool is_held,
                     const struct hf_freeze *freeze, int64_t now_ms,
                     struct hf_job_info *to)
{
    struct hf_job_facts facts = hf_job_facts_of(job);
    struct hf_job now = *job;

    /* The record does not say that a run is lost until the next run begins. */
    if (!is_held)
        hf_job_lose_run(&now);
    else if (is_healthy_service(&facts, now_ms))
        now.failures = 0;
    *to = (struct hf_job_info){
        .last = now.last,
        .running = now.unfinished,
        .state = (int)hf_job_state_of(&facts, is_held, now_ms),
        .failures = now.failures,
        .cause = hf_result_cause(&now.last.result),
        .due = hf_due_at(now.due, now_ms),
    };
    memcpy(to->last.key, job->last.key, sizeof(to->last.key));
    if (to->last.who.since_wall_ms && !to->last.result.ending)
        to->cause = (struct hf_cause){HF_CAUSE_LOST};
    if (facts.is_damaged)
        add_why(to, "its record cannot be read; lockctl forget replaces it");
    else if (hf_job_is_problem(to->state))
        explain(to, freeze, now_ms);
}

bool hf_lease_is_dead(const struct hf_store_request *shown)
{
    return shown->outcome == HF_OUTCOME_COMMITTED &&
           (shown->proof == HF_PROOF_DEAD || shown->remaining_ms < 0);
}
