/* SPDX-License-Identifier: Apache-2.0 */
/* Between two attempts of --retry; see retry.h. */
#include "cmd/lockrun/supervise/retry.h"

#include <unistd.h>

#include "base/duration.h"
#include "cmd/lockrun/run/run_event.h"

/* Cron would mail any line, and only the last failure is to be told. */
void run_report_attempt(struct run *run)
{
    const struct fsm *fsm = &run->fsm;

    (isatty(STDERR_FILENO) ? say : say_step)(
        &run->say, "attempt %u of %u has failed with %d; the next begins in %s",
        fsm->retries + 1, (unsigned int)run->options->retry.number + 1,
        outcome_verdict(&fsm->outcome), hf_duration_print(fsm->delay).text);
    run_event(run, EVENT_RETRYING);
}

void run_clear_attempt(struct run *run)
{
    int errnum = rewind_apply(&run->rewind);
    struct hf_error error;

    if (run->output.pid) {
        output_decide(&run->output, false);
        close(run->output.fd);
    }
    job_clear(&run->job);
    probes_clear(&run->probes);
    oom_counter_clear(&run->oom_counter);
    if (run->clock_fd >= 0)
        close(run->clock_fd);
    run->output = (struct output){.pid = 0};
    run->probes = (struct probes){.plan = NULL};
    run->clock_fd = -1;
    run->has_recorded_leftovers = false;
    tree_reap_children();
    if (errnum) {
        job_init(&run->job, &run->say, run->options->leftover);
        (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, errnum,
                                 "--retry: cannot rewind the input or output");
        fsm_fail(&run->fsm, &error);
    }
}
