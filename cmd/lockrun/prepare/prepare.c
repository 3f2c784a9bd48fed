/* SPDX-License-Identifier: Apache-2.0 */
/* Begins a run; see prepare.h. */
#include "cmd/lockrun/prepare/prepare.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/duration.h"
#include "client/job/starter.h"
#include "cmd/lockrun/holder/naming.h"
#include "cmd/lockrun/prepare/line.h"
#include "cmd/lockrun/prepare/not_started.h"

static int get_random(struct run *run, void *to, size_t size)
{
    int failed = run->sys->random(run->sys, to, size);
    struct hf_error error;

    if (!failed)
        return 0;
    (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, -failed,
                             "cannot get random bytes");
    return run_fail(run, &error);
}

static int open_events(struct run *run)
{
    const struct lockrun_options *options = run->options;
    int64_t number = options->json_fd.is_given ? options->json_fd.number
                                               : (int64_t)STDERR_FILENO;
    bool is_closed = number <= STDERR_FILENO && run->closed & 1U << number;
    struct hf_error error;

    if (!options->is_json && !options->json_fd.is_given)
        return 0;
    if (events_open(&run->events, (int)number, run->sys, run->fsm.key) &&
        !is_closed) {
        run->say.events = &run->events;
        return 0;
    }
    /* With plain --json, the job runs even if standard error is closed. Only an
     * unusable --json-fd is an error. */
    if (options->is_json)
        return 0;
    (void)events_fd_error(number, &error);
    return run_fail(run, &error);
}

static int find_program(struct run *run)
{
    struct hf_error error;
    int status = program_find(&run->program, run->options->command[0],
                              getenv("PATH"), &error);

    if (status) {
        say(&run->say, "%s", error.text);
        run_set_reason(run, error.text);
        fsm_abort(&run->fsm, status,
                  error.code == HF_ERR_NOMEM ? hf_err_name(error.code)
                                             : "exec");
        run_record_not_started(run, status);
    }
    return status;
}

/* Cron closes the pipe of a job's input at once, but the machine may be busy.
 */
static int keep_input(struct run *run)
{
    enum { WAIT_MS = 1000, WAIT_UNDER_CRON_MS = 30000 };
    struct hf_error error;
    bool is_under_cron;

    if (!run->options->retry.number)
        return 0;
    is_under_cron = run->options->is_cron_shell || hf_starter_find().is_cron;
    if (rewind_prepare(&run->rewind,
                       is_under_cron ? WAIT_UNDER_CRON_MS : WAIT_MS, &error))
        return run_fail(run, &error);
    return 0;
}

/* Initialises all that one run of --restart does not pass on to the next. */
static void reset(struct run *run)
{
    if (run->fsm.back_off.ns) {
        program_clear(&run->program);
        /*
         * Opening the store has configured our monotonic clock: depending on
         * the store, the clock does or does not count the time in which the
         * machine is suspended. The next run may open a different store, so
         * reset the clock to its default.
         */
        hf_sys_init_real(run->sys);
    }
    *run = (struct run){
        .fsm = run->fsm,
        .sys = run->sys,
        .options = run->options,
        .closed = run->closed,
        .signals = run->signals,
        .say = {.verbose = run->options->is_verbose},
        .store = {.store = run->options->store,
                  .classes = getenv("HOLDFAST_CLASSES")},
        .state_writer = {.is_new = true},
        .clock_fd = -1,
    };
    run->hooks = (struct hooks){
        .options = run->options,
        .sys = run->sys,
        .say = &run->say,
        .signals = &run->signals,
        .key = run->fsm.key,
        .running = {{.fd = -1}, {.fd = -1}, {.fd = -1}},
    };
}

void run_prepare(struct run *run)
{
    struct hf_job_run job_run = {.period_ms = 0};
    struct {
        uint8_t id[sizeof(job_run.id)];
        uint64_t for_delays;
    } random;

    reset(run);
    /* This moment decides the run's period, so nothing that waits comes first.
     */
    job_run.started_ms = run->sys->wall(run->sys).ns / 1000000;
    if (open_events(run) || get_random(run, &random, sizeof(random)) ||
        find_program(run) || keep_input(run))
        return;
    memcpy(job_run.id, random.id, sizeof(random.id));
    fsm_set_job_run(&run->fsm, &job_run);
    fsm_prepared(&run->fsm, random.for_delays);
}

/* Sleeps for the random time of --jitter. Signals are not captured yet, so they
 * can end lockrun in the usual way during the sleep. */
void run_sleep_jitter(struct run *run)
{
    struct timespec left = hf_duration_to_timespec(run->fsm.delay);

    say_step(&run->say, "starting in %s",
             hf_duration_print(run->fsm.delay).text);
    while (nanosleep(&left, &left) && errno == EINTR)
        continue;
}

void run_capture_signals(struct run *run)
{
    struct hf_error error;

    if (run->signals.fd >= 0 || signals_capture(&run->signals))
        return;
    (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, errno,
                             "cannot watch for signals");
    fsm_fail(&run->fsm, &error);
}

void run_open_store(struct run *run)
{
    struct hf_store_name name = hf_store_name(run->options->store);
    struct hf_transport *transport;
    struct hf_error error;

    if (hf_open(run->sys, &run->store, &transport, &error)) {
        fsm_fail(&run->fsm, &error);
        return;
    }
    fsm_set_transport(&run->fsm, transport);
    run_find_line(run);
    run_print_store_notice(run);
    say_step(&run->say, "the store is %s%s%s", run->fsm.transport->name,
             name.from ? ", named by " : "", name.from ? name.from : "");
    run_print_trace(run); /* The first call turns the trace on. */
}

void run_open_session(struct run *run)
{
    struct hf_session_options with = {.ttl_ms = 0};

    naming_holder(run->options, &run->program, &with.holder);
    if (!get_random(run, with.random, sizeof(with.random)))
        fsm_open_session(&run->fsm, &with);
}
