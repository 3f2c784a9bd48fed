/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the hooks (the commands of --on-busy, --on-doubt and --on-failure) and
 * reports how they end; see hooks.h. */
#include "cmd/lockrun/process/hooks.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/utc.h"
#include "cmd/lockrun/process/ending_signal.h"
#include "cmd/lockrun/process/environment.h"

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
static void start_hook(struct hooks *hooks, enum hook_kind kind,
                       const char *line, struct environment_values *words,
                       struct environment_event *event)
{
    struct environment environment;
    struct hf_error error;
    int errnum;

    if (!line)
        return;
    event->name = names[kind].event;
    words->event = event;
    words->key = hooks->key;
    words->class_name = hooks->options->class_name;
    if (environment_make(&environment, environ, words, &error)) {
        say(hooks->say, "%s: %s", names[kind].option, error.text);
        return;
    }
    errnum = hook_start(&hooks->running[kind], line, environment.list,
                        hooks->sys, hooks->signals);
    environment_clear(&environment);
    if (errnum)
        say(hooks->say, "%s: cannot create a process: %s", names[kind].option,
            strerror(errnum));
    else
        say_step(hooks->say, "%s: started", names[kind].option);
}

void hooks_busy(struct hooks *hooks, const struct hf_hold_info *holder,
                const char *reason, int status)
{
    struct environment_values words = {.token = 0};
    struct environment_event event = {
        .reason = reason, .status = status, .holder = holder};
    struct hf_utc_text since = {""};

    if (holder && holder->who.since_wall_ms)
        since = hf_utc_print_ms(holder->who.since_wall_ms, 0);
    event.since = since.text;
    start_hook(hooks, HOOK_BUSY, hooks->options->on_busy, &words, &event);
}

pid_t hooks_doubt(struct hooks *hooks, struct environment_values *words,
                  const char *reason)
{
    struct environment_event event = {
        .reason = reason, .status = -1, .lockrun = (uint32_t)getpid()};

    if (hooks->running[HOOK_DOUBT].fd >= 0) {
        say_step(hooks->say,
                 "--on-doubt: not started, the previous one is still running");
        return 0;
    }
    start_hook(hooks, HOOK_DOUBT, hooks->options->on_doubt, words, &event);
    return hooks->running[HOOK_DOUBT].fd >= 0 ? hooks->running[HOOK_DOUBT].pid
                                              : 0;
}

void hooks_failure(struct hooks *hooks, struct environment_event *event)
{
    struct environment_values words = {.token = 0};

    if (!hooks->options->on_failure)
        return;
    if (hooks->signals->fd < 0 && !signals_capture(hooks->signals))
        say(hooks->say, "cannot watch for signals: %s", strerror(errno));
    else
        start_hook(hooks, HOOK_FAILURE, hooks->options->on_failure, &words,
                   event);
}

static void report_hook_end(struct hooks *hooks, enum hook_kind kind)
{
    const char *option = names[kind].option;
    int status = 0;

    switch (hook_poll(&hooks->running[kind], &status)) {
    case HOOK_ENDED:
        if (status)
            say(hooks->say, "%s: exited with %d", option, status);
        else
            say_step(hooks->say, "%s: done", option);
        break;
    case HOOK_KILLED:
        say(hooks->say, "%s: killed, because it was still running after %s",
            option, hf_duration_print(HOOK_LIMIT).text);
        break;
    case HOOK_STATUS_UNKNOWN:
        say(hooks->say, "%s: exit status unknown, its supervisor was killed",
            option);
        break;
    case HOOK_RUNS:
    case HOOK_NONE:
        break;
    }
}

void hooks_poll(struct hooks *hooks)
{
    for (int kind = 0; kind < HOOK_COUNT; kind++)
        report_hook_end(hooks, (enum hook_kind)kind);
}

bool hooks_are_running(const struct hooks *hooks)
{
    for (int kind = 0; kind < HOOK_COUNT; kind++) {
        if (hooks->running[kind].fd >= 0)
            return true;
    }
    return false;
}

int hooks_finish(struct hooks *hooks, int late_signal)
{
    struct pollfd ready[HOOK_COUNT + 1];
    int number = 0;

    for (;;) {
        hooks_poll(hooks);
        if (hooks_are_running(hooks))
            number =
                late_signal ? late_signal : take_ending_signal(hooks->signals);
        if (number || !hooks_are_running(hooks))
            return number;
        for (int kind = 0; kind < HOOK_COUNT; kind++)
            ready[kind] = (struct pollfd){.fd = hooks->running[kind].fd,
                                          .events = POLLIN};
        ready[HOOK_COUNT] =
            (struct pollfd){.fd = hooks->signals->fd, .events = POLLIN};
        (void)poll(ready, HOOK_COUNT + 1, -1);
    }
}
