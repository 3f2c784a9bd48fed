/* SPDX-License-Identifier: Apache-2.0 */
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
#include "cmd/lockrun/naming.h"

void run_turn(struct run *run)
{
    run->now = run->sys->steady(run->sys);
    run->wall = run->sys->wall(run->sys);
}

/* With --verbose: what the lock service has decided, and why. */
static void tell_trace(const struct run *run)
{
    const char *line = run->say.verbose ? hf_open_trace(run->transport) : NULL;

    while (line && *line) {
        int size = (int)strcspn(line, "\n");

        say_step(&run->say, "%.*s", size, line);
        line += size + 1;
    }
}

enum hf_news run_next_news(struct run *run)
{
    enum hf_news news;

    run_turn(run);
    news = hf_session_next(run->session, run->now, run->wall);
    tell_trace(run);
    /* A renewal may have taken a while. */
    run_turn(run);
    return news;
}

/* Waits until a descriptor is readable, or until `at`. */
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
    run_turn(run);
}

static void tell_notice(struct run *run)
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
    say(&run->say, "%s", error->text);
    return hf_err_status(error->code);
}

int run_take_signals(struct run *run)
{
    struct hf_error error;

    if (run->signals.fd >= 0 || signals_take(&run->signals))
        return 0;
    (void)hf_error_set_errno(&error, HF_ERR_UNAVAILABLE, errno,
                             "cannot watch for signals");
    return run_fail(run, &error);
}

/* Whether a signal ended the wait: its number, otherwise 0. */
int run_take_ending_signal(struct run *run)
{
    struct arrived arrived;

    while (run->signals.fd >= 0 && signals_next(&run->signals, &arrived)) {
        if (signal_ends(arrived.number))
            return arrived.number;
        if (signal_stops(arrived.number))
            signals_stop_us();
    }
    return 0;
}

/* An unread signal would end each wait at once, so that the loop would spin. */
void run_see_session_out(struct run *run)
{
    for (;;) {
        enum hf_news news = run_next_news(run);
        int number;

        if (news == HF_NEWS_RELEASED || news == HF_NEWS_ENDED ||
            news == HF_NEWS_FAILED)
            return;
        if (news != HF_NEWS_NONE)
            continue;
        run_wait(run, HF_TIME_NEVER, -1);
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
    tell_notice(run);
    say_step(&run->say, "the store is %s%s%s", run->transport->name,
             name.from ? ", named by " : "", name.from ? name.from : "");
    tell_trace(run); /* keeps a trace from here on */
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
        .ttl_ms = run->options->ttl.is_given
                      ? hf_span_to_ms_up(run->options->ttl.span)
                      : 0,
        .hold_min = run->options->hold_min.span,
        .grace = run->options->grace.is_given ? run->options->grace.span
                                              : (struct hf_span){-1},
    };
    struct hf_error error;
    int failed;

    if (run->session) {
        run_turn(run);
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
    if (!run->session)
        (void)hf_error_set(&error, HF_ERR_NOMEM,
                           "out of memory for the session");
    return run->session ? 0 : run_fail(run, &error);
}

/* Signals still have their default effect here. */
static int sleep_jitter(struct run *run)
{
    struct hf_span most = run->options->jitter.span;
    struct timespec left;
    uint64_t random;
    int failed;

    /* Only before the first run of --restart. */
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
    /* Without --json-fd a closed standard error is no reason not to run. */
    if (options->is_json)
        return 0;
    (void)events_refuse(number, &error);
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

/* If we wait for hooks or output, or another run follows, we must not keep the
 * store open. Otherwise the process exits next, and the kernel closes it. */
static void leave_store(struct run *run)
{
    tell_notice(run);
    if (hooks_run(run) || run->options->on_failure || run->output.pid ||
        run->options->restarts)
        run->transport->ops->close(run->transport);
    else
        run->transport->ops->end(run->transport);
}

/*
 * A shell that runs a script stops it at ^C only if the command that it waited
 * for was killed by SIGINT; an exit status of 130 lets the script continue with
 * its next line. The first process of a container cannot kill itself.
 */
static _Noreturn void end(const struct run *run, int status)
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

/* Returns the exit status. */
static int run_once(struct run *run)
{
    bool is_held = false;
    int status;
    int number;

    status = open_events(run);
    if (!status)
        status = find_program(run);
    if (!status)
        status = sleep_jitter(run);
    if (!status && run->options->restarts)
        status = run_take_signals(run);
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

        tell_notice(run);
        status = run_job(run);
        run->run_time = hf_time_since(run->now, granted_at);
    }
    if (run->session) {
        run_turn(run);
        hf_session_free(run->session, run->now, run->wall);
    }
    if ((is_held ? !status : run->was_refused) &&
        run->options->expect_every.is_given)
        run_expect(run, is_held);
    if (run->transport)
        leave_store(run);
    if (is_held)
        job_clear(&run->job);
    report_end(run, status);
    number = hooks_finish(run);
    if (number)
        run->late_signal = number;
    /* ^C ends the script around us, whatever lockrun was doing. */
    if (number == SIGINT) {
        run->ended_by = SIGINT;
        run->cause = "signal";
        status = STATUS_SIGNAL + SIGINT;
    }
    run_event_ended(run, status);
    memory_clear(&run->memory);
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
            .keeper = {.is_new = true},
            .hooks = {{.fd = -1}, {.fd = -1}, {.fd = -1}, {.fd = -1}},
        };
        int status = run_once(&run);

        if (!options->restarts || !restart_pause(&run, &pause, &status))
            end(&run, status);
        signals = run.signals;
        program_clear(&run.program);
        hf_sys_init_real(sys); /* the next store may have another clock */
    }
}
