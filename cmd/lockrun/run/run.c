/* SPDX-License-Identifier: Apache-2.0 */
/* The helpers that the steps of a run share; see run.h. */
#include "cmd/lockrun/run/run.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockrun/process/clock_watch.h"
#include "cmd/lockrun/process/ending_signal.h"

void run_read_clocks(struct run *run)
{
    struct hf_time now = run->sys->steady(run->sys);

    fsm_set_time(&run->fsm, now, run->sys->wall(run->sys));
}

void run_print_trace(const struct run *run)
{
    const char *line =
        run->say.verbose ? hf_open_trace(run->fsm.transport) : NULL;

    while (line && *line) {
        int size = (int)strcspn(line, "\n");

        say_step(&run->say, "%.*s", size, line);
        line += size + 1;
    }
}

static int fd_of(const struct hf_session *session)
{
    return session ? hf_session_fd(session) : -1;
}

void run_wait(struct run *run, struct hf_time at)
{
    struct fsm *fsm = &run->fsm;
    struct pollfd ready[] = {
        {.fd = run->clock_fd, .events = POLLIN},
        {.fd = run->signals.fd, .events = POLLIN},
        {.fd = fd_of(fsm->session), .events = POLLIN},
        {.fd = fsm->phase == PHASE_RUNNING ? run->job.events_fd : -1,
         .events = POLLPRI},
        {.fd = job_hangup_fd(&run->job)},
    };

    hf_sys_poll(run->sys, ready, sizeof(ready) / sizeof(ready[0]),
                hf_time_min(at, fsm_wake_at(fsm)));
    run_read_clocks(run);
    if (ready[0].revents) {
        clock_watch_reset(run->clock_fd);
        fsm_clock_was_set(fsm);
    }
}

void run_take_signal(struct run *run)
{
    int number = take_ending_signal(&run->signals);

    run_read_clocks(run);
    if (number)
        fsm_signal(&run->fsm, number);
}

void run_print_store_notice(struct run *run)
{
    const char *notice = hf_open_notice(run->fsm.transport);

    if (notice)
        say(&run->say, "%s", notice);
}

const char *run_name(const struct run *run)
{
    return run->options->key ? run->fsm.key : run->program.absolute;
}

const char *run_named_store(const struct run *run)
{
    return hf_store_name(run->options->store).text ? run->fsm.transport->name
                                                   : NULL;
}

void run_set_reason(struct run *run, const char *text)
{
    snprintf(run->reason, sizeof(run->reason), "%.*s",
             (int)sizeof(run->reason) - 1, text);
}

int run_fail(struct run *run, const struct hf_error *error)
{
    fsm_fail(&run->fsm, error);
    return hf_err_status(error->code);
}

void run_report_error(struct run *run)
{
    const struct hf_error *error = &run->fsm.error;

    run_set_reason(run, error->text);
    if (error->code == HF_ERR_NOSPACE &&
        !hf_store_is_remote(run->sys, hf_store_name(run->options->store).text))
        say(&run->say,
            "%s; a job that frees space can use separate locks in memory, with "
            "--store=/dev/shm/holdfast-%u.db",
            error->text, (unsigned int)geteuid());
    else
        say(&run->say, "%s", error->text);
}
