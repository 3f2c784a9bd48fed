/* SPDX-License-Identifier: Apache-2.0 */
/* The pause between two runs of --restart; see restart.h. */
#include "cmd/lockrun/fsm/restart.h"

#include <string.h>

#include "base/err.h"

#define PAUSE_FIRST hf_duration_ms(1000)
#define PAUSE_MOST hf_duration_ms(30000)
/* A job that ran for this long counts as healthy, so the pause starts again at
 * PAUSE_FIRST. */
#define HEALTHY hf_duration_ms(60000)

/* Whether the next run would fail in the same way, until a person changes
 * something. */
static bool is_permanent_failure(const char *cause)
{
    return cause && (!strcmp(cause, "exec") ||
                     !strcmp(cause, hf_err_name(HF_ERR_USAGE)) ||
                     !strcmp(cause, hf_err_name(HF_ERR_CONFIG)) ||
                     !strcmp(cause, hf_err_name(HF_ERR_DENIED)));
}

/*
 * Whether a signal to lockrun ended the run, so that the job must not be
 * restarted. A signal that was sent only to the job does not count.
 *
 * Before and after the job, any signal counts that would end an ordinary
 * program.
 */
static bool was_ended_by_signal(const struct outcome *outcome)
{
    return outcome->job.was_told_to_end || outcome->late_signal ||
           (outcome->ended_by && outcome->cause);
}

bool restart_is_allowed(const struct outcome *outcome)
{
    /* The next run would overlap with processes that could not be killed. */
    return !was_ended_by_signal(outcome) &&
           !is_permanent_failure(outcome->cause) && !outcome->job.has_survivors;
}

struct hf_duration restart_delay(struct hf_duration *pause,
                                 struct hf_duration run_time, uint8_t random)
{
    pause->ns *= 2;
    if (pause->ns == 0 || run_time.ns >= HEALTHY.ns)
        *pause = PAUSE_FIRST;
    *pause = hf_duration_min(*pause, PAUSE_MOST);
    /* Sleep for a random time between half of the pause and all of it, so that
     * hosts do not all retry at once. */
    return hf_duration_ms(hf_duration_to_ms_up(*pause) * (256 + random) / 512);
}
