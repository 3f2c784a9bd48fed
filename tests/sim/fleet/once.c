/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a line runs once in each period; see once.h. */
#include "tests/sim/fleet/once.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "tests/sim/fleet/verdict.h"

/* The periods are short, so that a simulation has many of them. */
enum { PERIOD_MS = 10000, UNTIL_SUCCESS_PERIOD_MS = 180000 };
/* Two clocks that are less wrong than this are within the service's tolerance.
 */
#define FAR_OFF (140 * SECOND)

/* What is remembered of each run with a period. */
struct attempt {
    const struct line *line;
    const struct host *host;
    struct hf_job_run job_run;
    int64_t asked_at;
    bool has_started;
    bool has_succeeded;
    /* When its release was confirmed, or NEVER. */
    int64_t released_at;
};

static struct attempt *attempts;
static size_t attempt_count, attempt_capacity;
static int64_t may_forget_until;
static int64_t clock_set_at;
static bool has_host_been_far_off, has_server_been_off;

void once_may_forget_until(int64_t until)
{
    may_forget_until = until;
}

static bool is_far_off(const struct machine *machine)
{
    return llabs(machine->wall_offset) > FAR_OFF;
}

void once_clock_was_set(const struct machine *machine, bool is_host)
{
    clock_set_at = world.now;
    has_host_been_far_off |= is_host && is_far_off(machine);
    has_server_been_off |= !is_host;
}

bool once_may_refuse_clock(const struct run *run)
{
    bool is_wrong = is_far_off(run->host->machine);

    if (!run->job_run.period_ms)
        return false;
    /* The period comes from lockrun's start, which may be long before it asks.
     */
    is_wrong |= clock_set_at >= attempts[run->attempt].asked_at;
    for (size_t i = 0; i < fleet.plan.server_count; i++)
        is_wrong |= is_far_off(fleet.servers[i].machine);
    return is_wrong;
}

void once_begin(struct run *run)
{
    const struct line_plan *plan = run->line->plan;
    struct hf_sys *sys = &run->host->machine->sys;
    struct hf_job_run *job_run = &run->job_run;

    job_run->started_ms = sys->wall(sys).ns / MS;
    (void)sys->random(sys, job_run->id, sizeof(job_run->id));
    if ((plan->class != CLASS_ONCE && plan->class != CLASS_BATCH) ||
        run->is_shared)
        return;
    job_run->may_repeat = plan->class == CLASS_BATCH;
    job_run->until_success = plan->until_success;
    job_run->period_ms =
        job_run->until_success ? UNTIL_SUCCESS_PERIOD_MS : PERIOD_MS;
    job_run->period_start_ms =
        job_run->started_ms - job_run->started_ms % job_run->period_ms;
    hf_assert(HF_ARRAY_RESERVE(attempts, attempt_count, attempt_capacity));
    run->attempt = attempt_count++;
    attempts[run->attempt] = (struct attempt){.line = run->line,
                                              .host = run->host,
                                              .job_run = *job_run,
                                              .asked_at = world.now,
                                              .released_at = NEVER};
}

static int64_t minute_of(const struct hf_job_run *job_run)
{
    return job_run->started_ms / HF_PERIOD_MINUTE;
}

static bool forbids(const struct attempt *earlier, const struct run *run)
{
    const struct hf_job_run *ours = &run->job_run;

    if (earlier->line != run->line || !earlier->has_started ||
        earlier->job_run.period_start_ms != ours->period_start_ms ||
        earlier->asked_at <= may_forget_until)
        return false;
    if (ours->until_success)
        return (earlier->has_succeeded && earlier->released_at != NEVER) ||
               minute_of(&earlier->job_run) == minute_of(ours);
    return !ours->may_repeat || earlier->host != run->host;
}

void once_job_starts(const struct run *run)
{
    /* If a host and an arbiter agree on a wrong time, they make the service
     * disbelieve a right one. */
    bool is_promised = !(has_host_been_far_off && has_server_been_off);

    if (!run->job_run.period_ms)
        return;
    for (size_t i = 0; is_promised && i < attempt_count; i++) {
        if (forbids(&attempts[i], run))
            verdict_fail("twice",
                         "%s starts, but %s has had the run of this period",
                         run->name, attempts[i].host->machine->name);
    }
    attempts[run->attempt].has_started = true;
}

void once_job_ends(const struct run *run, const struct hf_result *result,
                   bool is_confirmed)
{
    if (!run->job_run.period_ms)
        return;
    attempts[run->attempt].has_succeeded = !hf_result_has_failed(result);
    if (is_confirmed)
        attempts[run->attempt].released_at = world.now;
}

/* Return whether `other` is a good reason to skip `run`. */
static bool justifies(const struct attempt *other, const struct run *run,
                      const struct hf_job_start *named)
{
    const struct hf_job_run *ours = &run->job_run, *its = &other->job_run;
    bool has_given_back = !other->has_started &&
                          other->released_at < run->asked_at &&
                          other->asked_at > may_forget_until;

    if (other->line != run->line || its->started_ms < ours->period_start_ms ||
        has_given_back)
        return false;
    if (ours->until_success && other->has_succeeded)
        return true;
    if (its->started_ms != named->run.started_ms ||
        strcmp(other->host->machine->name, named->host) != 0)
        return false;
    if (ours->until_success)
        return minute_of(its) >= minute_of(ours);
    return !ours->may_repeat || other->host != run->host ||
           its->period_start_ms > ours->period_start_ms;
}

void once_duplicate(const struct run *run, const struct hf_job_start *earlier)
{
    for (size_t i = 0; run->job_run.period_ms && i < attempt_count; i++) {
        if (i != run->attempt && justifies(&attempts[i], run, earlier))
            return;
    }
    verdict_fail("skipped",
                 "%s is called a duplicate of a run on %s, which has not used "
                 "up its period",
                 run->name, earlier->host);
}
