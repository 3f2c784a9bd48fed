/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the hooks (the commands of --on-busy, --on-doubt and --on-failure) and
 * reports how they end; see hooks.h. */
#include "cmd/lockrun/hooks.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/duration.h"
#include "client/hold_json.h"
#include "cmd/lockrun/environment.h"
#include "cmd/lockrun/run.h"

static const struct {
    const char *event;
    const char *option;
} names[HOOK_COUNT] = {
    [HOOK_BUSY] = {"busy", "--on-busy"},
    [HOOK_DOUBT] = {"doubt", "--on-doubt"},
    [HOOK_FAILURE] = {"failure", "--on-failure"},
};

/* Starts the shell command `line` as the hook `kind`. Prints a message if the
 * hook cannot be started. Does nothing if `line` is NULL. */
static void start_hook(struct run *run, enum hook_kind kind, const char *line,
                       struct environment_words *words,
                       struct environment_event *event)
{
    struct environment environment;
    struct hf_error error;
    int errnum;

    if (!line)
        return;
    event->name = names[kind].event;
    words->event = event;
    words->key = run->key;
    words->class_name = run->options->class_name;
    if (environment_make(&environment, environ, words, &error)) {
        say(&run->say, "%s: %s", names[kind].option, error.text);
        return;
    }
    errnum = hook_start(&run->hooks[kind], line, environment.list, run->sys,
                        &run->signals);
    environment_clear(&environment);
    if (errnum)
        say(&run->say, "%s: cannot create a process: %s", names[kind].option,
            strerror(errnum));
    else
        say_step(&run->say, "%s: started", names[kind].option);
}

void hooks_busy(struct run *run, const struct hf_hold_info *holder,
                const char *reason, int status)
{
    struct environment_words words = {.token = 0};
    struct environment_event event = {
        .reason = reason, .status = status, .holder = holder};
    struct hf_utc_text since = {""};

    if (holder)
        since = hf_hold_since(holder);
    event.since = since.text;
    start_hook(run, HOOK_BUSY, run->options->on_busy, &words, &event);
}

void hooks_doubt(struct run *run, const char *reason)
{
    struct environment_words words = {
        .token = hf_session_token(run->session),
        .session = hf_session_id(run->session),
        .is_shared = run->options->mode == HF_SHARED,
        .state = hf_session_state_path(run->session),
        .store = run_named_store(run),
    };
    struct environment_event event = {
        .reason = reason, .status = -1, .lockrun = (uint32_t)getpid()};

    if (run->hooks[HOOK_DOUBT].fd >= 0) {
        say_step(&run->say,
                 "--on-doubt: not started, the previous one is still running");
        return;
    }
    start_hook(run, HOOK_DOUBT, run->options->on_doubt, &words, &event);
    if (run->hooks[HOOK_DOUBT].fd >= 0)
        tree_exclude(&run->job.tree, run->hooks[HOOK_DOUBT].pid);
}

void hooks_failure(struct run *run, const char *reason, int status)
{
    struct environment_words words = {.token = 0};
    struct environment_event event = {
        .reason = reason,
        .status = status,
        .cause = run->cause ? run->cause : "command",
        .job_token = run->job_token,
    };

    if (run->options->on_failure && !run_capture_signals(run))
        start_hook(run, HOOK_FAILURE, run->options->on_failure, &words, &event);
}

static void report_hook_end(struct run *run, enum hook_kind kind)
{
    const char *option = names[kind].option;
    int status = 0;

    switch (hook_poll(&run->hooks[kind], &status)) {
    case HOOK_ENDED:
        if (status)
            say(&run->say, "%s: exited with %d", option, status);
        else
            say_step(&run->say, "%s: done", option);
        break;
    case HOOK_KILLED:
        say(&run->say, "%s: killed, because it was still running after %s",
            option, hf_duration_print(HOOK_LIMIT).text);
        break;
    case HOOK_STATUS_UNKNOWN:
        say(&run->say, "%s: exit status unknown, its supervisor was killed",
            option);
        break;
    case HOOK_RUNS:
    case HOOK_NONE:
        break;
    }
}

void hooks_poll(struct run *run)
{
    for (int kind = 0; kind < HOOK_COUNT; kind++)
        report_hook_end(run, (enum hook_kind)kind);
}

bool hooks_are_running(const struct run *run)
{
    for (int kind = 0; kind < HOOK_COUNT; kind++) {
        if (run->hooks[kind].fd >= 0)
            return true;
    }
    return false;
}

int hooks_finish(struct run *run)
{
    struct pollfd ready[HOOK_COUNT + 1];
    int number = 0;

    for (;;) {
        hooks_poll(run);
        if (hooks_are_running(run))
            number = run->late_signal ? run->late_signal
                                      : run_take_ending_signal(run);
        if (number || !hooks_are_running(run))
            return number;
        for (int kind = 0; kind < HOOK_COUNT; kind++)
            ready[kind] =
                (struct pollfd){.fd = run->hooks[kind].fd, .events = POLLIN};
        ready[HOOK_COUNT] =
            (struct pollfd){.fd = run->signals.fd, .events = POLLIN};
        (void)poll(ready, HOOK_COUNT + 1, -1);
    }
}
