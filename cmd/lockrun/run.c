/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a run from start to exit, and the helpers that they share; see
 * run.h.
 */
#include "cmd/lockrun/run.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/duration.h"
#include "cmd/lockrun/get_key.h"
#include "cmd/lockrun/naming.h"
#include "cmd/lockrun/not_started.h"
#include "cmd/lockrun/report.h"
#include "cmd/lockrun/restart.h"
#include "cmd/lockrun/run_event.h"
#include "cmd/lockrun/supervise.h"

/* A hypervisor's pause can stop all clocks of this machine. Only the next
 * renewal then reveals that the lease has expired, so it must come soon. */
#define RENEW_WITHIN hf_span_ms(5000)

void run_read_clocks(struct run *run)
{
    run->now = run->sys->steady(run->sys);
    run->wall = run->sys->wall(run->sys);
}

/* With --verbose, prints the lock service's trace of what it has decided and
 * why. */
static void print_trace(const struct run *run)
{
    const char *line = run->say.verbose ? hf_open_trace(run->transport) : NULL;

    while (line && *line) {
        int size = (int)strcspn(line, "\n");

        say_step(&run->say, "%.*s", size, line);
        line += size + 1;
    }
}

enum hf_session_event run_next_session_event(struct run *run)
{
    enum hf_session_event event;

    run_read_clocks(run);
    event = hf_session_next(run->session, run->now, run->wall);
    print_trace(run);
    /* Read the clocks again, because a renewal may have taken a while. */
    run_read_clocks(run);
    return event;
}

void run_wait(struct run *run, struct hf_time at, int events_fd)
{
    struct pollfd ready[] = {
        {.fd = run->signals.fd, .events = POLLIN},
        {.fd = hf_session_fd(run->session), .events = POLLIN},
        {.fd = events_fd, .events = POLLPRI},
        {.fd = job_hangup_fd(&run->job)},
        {.fd = slots_fd(&run->slots, TURN_OF_HOST), .events = POLLIN},
        {.fd = slots_fd(&run->slots, TURN_OF_ALL), .events = POLLIN},
    };

    hf_sys_poll(run->sys, ready, sizeof(ready) / sizeof(ready[0]),
                hf_time_min(at, hf_session_wake_at(run->session)));
    run_read_clocks(run);
}

static void print_store_notice(struct run *run)
{
    const char *notice = hf_open_notice(run->transport);

    if (notice)
        say(&run->say, "%s", notice);
}

const char *run_name(const struct run *run)
{
    return run->options->key ? run->key : run->program.absolute;
}

void run_set_reason(struct run *run, const char *text)
{
    snprintf(run->reason, sizeof(run->reason), "%.*s",
             (int)sizeof(run->reason) - 1, text);
}

int run_fail(struct run *run, const struct hf_error *error)
{
    run_set_reason(run, error->text);
    run->cause = hf_err_name(error->code);
    run->was_refused = run->key[0] && (error->code == HF_ERR_FROZEN ||
                                       error->code == HF_ERR_QUOTA);
    if (error->code == HF_ERR_NOSPACE &&
        !hf_store_is_remote(run->sys, hf_store_name(run->options->store).text))
        say(&run->say,
            "%s; a job that frees space can use separate locks in memory, with "
            "--store=/dev/shm/holdfast-%u.db",
            error->text, (unsigned int)geteuid());
    else
        say(&run->say, "%s", error->text);
    return hf_err_status(error->code);
}

int run_capture_signals(struct run *run)
{
    struct hf_error error;

    if (run->signals.fd >= 0 || signals_capture(&run->signals))
        return 0;
    (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, errno,
                             "cannot watch for signals");
    return run_fail(run, &error);
}

int run_take_ending_signal(struct run *run)
{
    struct arrived arrived;

    while (run->signals.fd >= 0 && signals_next(&run->signals, &arrived)) {
        if (arrived.number == SIGCHLD)
            tree_reap_children();
        if (signal_ends(arrived.number))
            return arrived.number;
        if (signal_stops(arrived.number))
            signals_stop_self();
    }
    return 0;
}

void run_wait_for_session_end(struct run *run)
{
    for (;;) {
        enum hf_session_event event = run_next_session_event(run);
        int number;

        if (event == HF_SESSION_RELEASED || event == HF_SESSION_ENDED ||
            event == HF_SESSION_FAILED)
            return;
        if (event != HF_SESSION_NO_EVENT)
            continue;
        run_wait(run, HF_TIME_NEVER, -1);
        /* Read the signals, because an unread signal would end each wait
         * immediately and make this loop spin. */
        number = run_take_ending_signal(run);
        if (!run->late_signal)
            run->late_signal = number;
    }
}

const char *run_named_store(const struct run *run)
{
    return hf_store_name(run->options->store).text ? run->transport->name
                                                   : NULL;
}

static int open_store(struct run *run)
{
    struct hf_store_name name = hf_store_name(run->options->store);
    struct hf_error error;

    if (hf_open(run->sys, &run->store, &run->transport, &error))
        return run_fail(run, &error);
    print_store_notice(run);
    say_step(&run->say, "the store is %s%s%s", run->transport->name,
             name.from ? ", named by " : "", name.from ? name.from : "");
    print_trace(run); /* The first call turns the trace on. */
    return 0;
}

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

int run_open_session(struct run *run)
{
    struct hf_session_options with = {
        .grace = {-1},
        .renew_within = RENEW_WITHIN,
    };
    struct hf_error error;
    int failed;

    if (run->options->ttl.is_given)
        with.ttl_ms = hf_span_to_ms_up(run->options->ttl.span);
    if (run->options->grace.is_given)
        with.grace = run->options->grace.span;
    if (run->session) {
        run_read_clocks(run);
        hf_session_free(run->session, run->now, run->wall);
        run->session = NULL;
    }
    memcpy(with.class_name, run->options->class_name,
           strlen(run->options->class_name) + 1);
    naming_holder(run->options, &run->program, &with.holder);
    failed = get_random(run, with.random, sizeof(with.random));
    if (failed)
        return failed;
    run->session = hf_session_new(run->transport, &with);
    if (run->session)
        return 0;
    (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory for the session");
    return run_fail(run, &error);
}

/* Sleeps for the random time of --jitter. Signals are not captured yet, so they
 * can end lockrun in the usual way during the sleep. */
static int sleep_jitter(struct run *run)
{
    struct hf_span most = run->options->jitter.span;
    struct timespec left;
    uint64_t random;
    int failed;

    /* With --restart, sleep only before the first run. We recognise a later run
     * by the signalfd, which is already open then. */
    if (most.ns <= 0 || run->signals.fd >= 0)
        return 0;
    failed = get_random(run, &random, sizeof(random));
    if (failed)
        return failed;
    most.ns = (int64_t)(random % ((uint64_t)most.ns + 1));
    say_step(&run->say, "starting in %s", hf_duration_print(most).text);
    left = hf_span_to_timespec(most);
    while (nanosleep(&left, &left) && errno == EINTR)
        continue;
    return 0;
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
    if (events_open(&run->events, (int)number, run->sys, run->key) &&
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
        run->cause =
            error.code == HF_ERR_NOMEM ? hf_err_name(error.code) : "exec";
        run_record_not_started(run, status);
    }
    return status;
}

/*
 * Ends our use of the store. If lockrun may still have to wait for hooks or
 * output, or if another run may follow, we close the store. Otherwise the
 * process exits next, and we leave the closing to the kernel.
 */
static void close_store(struct run *run)
{
    print_store_notice(run);
    if (hooks_are_running(run) || run->options->on_failure || run->output.pid ||
        run->options->restarts)
        run->transport->ops->close(run->transport);
    else
        run->transport->ops->end(run->transport);
}

/*
 * Exits with `status`. If SIGINT ended the run, lockrun instead kills itself
 * with SIGINT, so that ^C also aborts a shell script that called lockrun. After
 * a normal exit with 130, the script would continue. If lockrun is pid 1 of a
 * container, it cannot kill itself, and so calls exit() even after SIGINT.
 */
static _Noreturn void exit_run(const struct run *run, int status)
{
    const struct sigaction usual = {.sa_handler = SIG_DFL};
    sigset_t interrupt;

    if (run->ended_by == SIGINT) {
        sigemptyset(&interrupt);
        sigaddset(&interrupt, SIGINT);
        (void)sigaction(SIGINT, &usual, NULL);
        (void)raise(SIGINT);
        (void)sigprocmask(SIG_UNBLOCK, &interrupt, NULL);
    }
    exit(status);
}

/* Performs one run, from finding the program to waiting for the hooks. Returns
 * the exit status. */
static int run_once(struct run *run)
{
    bool is_held = false;
    int status;
    int number;

    /* This moment decides the run's period, so nothing that waits comes first.
     */
    run->job_run.started_ms = run->sys->wall(run->sys).ns / 1000000;
    run->job_run.is_expected = run->options->expect_every.is_given;
    status = open_events(run);
    if (!status)
        status = get_random(run, run->job_run.id, sizeof(run->job_run.id));
    if (!status)
        status = find_program(run);
    if (!status)
        status = sleep_jitter(run);
    if (!status && run->options->restarts)
        status = run_capture_signals(run);
    if (!status)
        status = open_store(run);
    if (!status)
        status = run_open_session(run);
    if (!status)
        status = run_get_key(run, &is_held);
    watch_stop(&run->watch);
    slots_end_turns(run);
    if (is_held) {
        struct hf_time granted_at = run->now;

        print_store_notice(run);
        status = run_job(run);
        run->run_time = hf_time_since(run->now, granted_at);
    }
    if (run->session) {
        run_read_clocks(run);
        hf_session_free(run->session, run->now, run->wall);
    }
    /* The release records a success, unless the job held no key, or a slot:
     * what is expected of all slots is in the record of the first. */
    if ((is_held ? !status && (run->slots.count || run->is_unlocked)
                 : run->was_refused) &&
        run->options->expect_every.is_given)
        run_expect(run, is_held);
    if (run->transport)
        close_store(run);
    if (is_held)
        job_clear(&run->job);
    report_end(run, status);
    number = hooks_finish(run);
    if (number)
        run->late_signal = number;
    /* A ^C while we wait for hooks must also abort the script that called
     * lockrun. */
    if (number == SIGINT) {
        run->ended_by = SIGINT;
        run->cause = "signal";
        status = STATUS_SIGNAL + SIGINT;
    }
    run_event_ended(run, status);
    oom_counter_clear(&run->oom_counter);
    return status;
}

_Noreturn void run_command(struct hf_sys *sys,
                           const struct lockrun_options *options,
                           unsigned int closed)
{
    struct signals signals = {.fd = -1};
    struct hf_span pause = {0};

    signals_begin(&signals);
    for (;;) {
        struct run run = {
            .sys = sys,
            .options = options,
            .closed = closed,
            .say = {.verbose = options->is_verbose},
            .signals = signals,
            .store = {.store = options->store,
                      .classes = getenv("HOLDFAST_CLASSES")},
            .state_writer = {.is_new = true},
            .hooks = {{.fd = -1}, {.fd = -1}, {.fd = -1}},
        };
        int status = run_once(&run);

        if (!options->restarts || !restart_pause(&run, &pause, &status))
            exit_run(&run, status);
        signals = run.signals;
        program_clear(&run.program);
        /*
         * Opening the store has configured our monotonic clock: depending on
         * the store, the clock does or does not count the time in which the
         * machine is suspended. The next run may open a different store, so
         * reset the clock to its default.
         */
        hf_sys_init_real(sys);
    }
}
