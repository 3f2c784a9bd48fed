/* SPDX-License-Identifier: Apache-2.0 */
/* The pause between two runs of --restart; see restart.h. */
#include "cmd/lockrun/restart.h"

#include <poll.h>
#include <string.h>

#include "base/duration.h"
#include "cmd/lockrun/run.h"

#define PAUSE_FIRST hf_span_ms(1000)
#define PAUSE_MOST hf_span_ms(30000)
/* A job that ran for this long counts as healthy, so the pause starts again at
 * PAUSE_FIRST. */
#define HEALTHY hf_span_ms(60000)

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
static bool was_ended_by_signal(const struct run *run)
{
    return job_was_told_to_end(&run->job) || run->late_signal ||
           (run->ended_by && run->cause);
}

/* Returns the signal that ended the sleep, or 0. */
static int sleep_for(struct run *run, struct hf_span span)
{
    struct pollfd ready = {.fd = run->signals.fd, .events = POLLIN};
    struct hf_time until = hf_time_add(run->now, span);
    int number = 0;

    while (!number && !hf_time_reached(until, run->now)) {
        struct timespec left =
            hf_span_to_timespec(hf_time_since(until, run->now));

        (void)ppoll(&ready, 1, &left, NULL);
        number = run_take_ending_signal(run);
        /*
         * Reap the children that have exited. These are our helper processes
         * and, if lockrun is pid 1 of a container, all orphans. The helper for
         * --output-on-failure needs __WALL and sends no SIGCHLD
         * (job/clone_child.h), so it is usually reaped only at the end of the
         * pause.
         */
        tree_reap_children();
        run_read_clocks(run);
    }
    return number;
}

bool restart_pause(struct run *run, struct hf_span *pause, int *status)
{
    struct hf_span span;
    uint8_t random = 0;

    /* job.given_up means that processes of the last run could not be killed. Do
     * not restart then, because the next run would overlap with them. */
    if (was_ended_by_signal(run) || is_permanent_failure(run->cause) ||
        run->job.given_up || run->signals.fd < 0)
        return false;
    pause->ns *= 2;
    if (pause->ns == 0 || run->run_time.ns >= HEALTHY.ns)
        *pause = PAUSE_FIRST;
    *pause = hf_span_min(*pause, PAUSE_MOST);
    /* Sleep for a random time between half of the pause and all of it, so that
     * hosts do not all retry at once. */
    (void)run->sys->random(run->sys, &random, sizeof(random));
    span = hf_span_ms(hf_span_to_ms_up(*pause) * (256 + random) / 512);
    say(&run->say, "this run ended with %d; asking for the lock again in %s",
        *status, hf_duration_print(span).text);
    run_read_clocks(run);
    run->ended_by = sleep_for(run, span);
    if (run->ended_by)
        *status = STATUS_SIGNAL + run->ended_by;
    return !run->ended_by;
}
