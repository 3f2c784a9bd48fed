/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Late starts and outages, as holdfast-cron(7) describes them. A delayed run
 * tries again and again instead of joining the key's queue. So it needs no
 * lease meanwhile, and a second outage finds it as patient as the first.
 */
#include <sys/param.h>

#include "base/duration.h"
#include "base/retry.h"
#include "cmd/lockrun/fsm/steps.h"
#include "cmd/lockrun/options/limits.h"

/* The last attempt begins at the limit, and may need this long to ask. */
#define LAST_ATTEMPT_MS INT64_C(20000)
#define PAUSE_LEAST_MS INT64_C(2000)
#define PAUSE_MOST_MS HF_PERIOD_MINUTE

/* Without a period or a key of its own, a line is meant to run on each host,
 * and one delayed run cannot stand for the others. */
static bool may_start_later(const struct fsm *fsm)
{
    return fsm->job_run.period_ms ||
           (!fsm->options->key && !limits_slots(fsm->options, &fsm->rules) &&
            hf_key_template_is_per_host(fsm->rules.key));
}

void fsm_give_up(struct fsm *fsm, const struct hf_error *error)
{
    const struct lockrun_options *options = fsm->options;
    const char *name = fsm->key[0] ? fsm->key : options->full_key;
    int64_t waited_ms = hf_time_since(fsm->now, fsm->began_at).ns / 1000000;
    struct hf_error told = *error;

    if (!*name)
        name = options->job_name;
    if (!*name)
        name = options->command && !options->line ? options->command[0]
                                                  : "the line";
    if (fsm->is_delayed)
        (void)hf_error_wrap(&told, "%s was not run, after waiting for %s", name,
                            hf_age_print(waited_ms).text);
    fsm_fail(fsm, &told);
}

static void refuse(struct fsm *fsm, const char *why)
{
    struct hf_error error;

    (void)hf_error_set(&error, HF_ERR_UNAVAILABLE, "%s", why);
    fsm_give_up(fsm, &error);
}

void fsm_line_removed(struct fsm *fsm)
{
    refuse(fsm, "it has left this host's crontabs meanwhile");
}

bool fsm_apply_schedule(struct fsm *fsm)
{
    struct hf_job_run *run = &fsm->job_run;
    int64_t now_ms = fsm->wall.ns / 1000000;

    /* Cron makes up for minutes that it has missed. So its run belongs to the
     * job's last scheduled time, and not to the present minute. */
    if (run->may_repeat && fsm->schedule.last_ms)
        run->period_start_ms = MIN(run->period_start_ms, fsm->schedule.last_ms);
    if (!fsm->is_delayed)
        return true;
    run->scheduled_ms = fsm->schedule.last_ms;
    if (!may_start_later(fsm))
        refuse(fsm, "no arbiter answered when it was due, and it is not "
                    "started later, because its hosts share the key but no "
                    "period; see --once-per");
    else if (now_ms > fsm->delayed_until_ms + LAST_ATTEMPT_MS)
        refuse(fsm, "it is too late now, because this host was stalled or its "
                    "clock was set");
    else if (now_ms < run->scheduled_ms - HF_DUE_SKEW_MS)
        refuse(fsm, "this host's clock was set back, so it is not due");
    return fsm->phase == PHASE_NAMING;
}

/* Returns how long a run may be delayed from now on. That may be negative. */
static int64_t longest_delay_ms(const struct fsm *fsm)
{
    const struct hf_schedule_times *times = &fsm->schedule;
    int64_t halfway_ms = times->last_ms + (times->next_ms - times->last_ms) / 2;

    /* During an outage the class may be unknown. fsm_apply_schedule then
     * decides when an arbiter answers. */
    if (!times->last_ms || fsm->options->is_try ||
        fsm->options->wait.is_given || fsm->rules.fails_open ||
        (fsm->key[0] && !may_start_later(fsm)))
        return 0;
    return MIN(halfway_ms - fsm->wall.ns / 1000000, HF_DELAY_MOST_MS);
}

/* The pauses grow with the time that has passed. The last attempt comes at the
 * very end, and no sooner after its predecessor than the others. */
static int64_t next_pause_ms(struct fsm *fsm, int64_t left_ms)
{
    int64_t passed_ms = hf_time_since(fsm->now, fsm->began_at).ns / 1000000;
    int64_t most_ms = MIN(MAX(passed_ms, PAUSE_LEAST_MS), PAUSE_MOST_MS);
    int64_t pause_ms = most_ms - hf_random_below(most_ms / 2, &fsm->random);

    return left_ms <= most_ms ? left_ms : MIN(pause_ms, left_ms - most_ms / 2);
}

bool fsm_delay(struct fsm *fsm)
{
    int64_t left_ms =
        fsm->is_delayed
            ? hf_time_since(fsm->delayed_until, fsm->now).ns / 1000000
            : longest_delay_ms(fsm);

    if (left_ms <= 0)
        return false;
    fsm_emit(fsm, ACTION_CAPTURE_SIGNALS);
    if (!fsm->is_delayed) {
        fsm->is_delayed = fsm->transport->owner_retries = true;
        fsm->delayed_until = hf_time_add(fsm->now, hf_duration_ms(left_ms));
        fsm->delayed_until_ms = fsm->wall.ns / 1000000 + left_ms;
        fsm_emit(fsm, ACTION_REPORT_DELAY);
    }
    fsm->resume_at =
        hf_time_add(fsm->now, hf_duration_ms(next_pause_ms(fsm, left_ms)));
    fsm_move(fsm, PHASE_CONNECTING);
    return true;
}
