/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl notify` runs beside each arbiter, and posts the problems of jobs and
 * servers. It is a process of its own, so that a slow webhook delays no lock,
 * and so that it can report the death of its arbiter.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "client/config.h"
#include "client/remote/remote_open.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/notify/notifier.h"

/* Returns the last failure, and notes the others. */
static enum hf_err check_receipts(const struct notifier *notifier,
                                  struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    for (const struct channel *at = &notifier->first; at; at = at->next) {
        const char *name = at->address.class_name;

        if (!at->undelivered[0])
            continue;
        if (err)
            lockctl_note("%s", error->text);
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "%s", at->undelivered);
        if (*name)
            (void)hf_error_wrap(error, "class %s", name);
    }
    return err;
}

static enum hf_err send_test(struct notifier *notifier, struct hf_error *error)
{
    struct lockctl *ctl = notifier->ctl;
    struct hf_json json;

    if (notifier_test(notifier, error) || check_receipts(notifier, error))
        return error->code;
    if (!notifier_serves(notifier, &notifier->first))
        lockctl_note("nobody is told of the servers, or of other classes; add "
                     "everything_else to the setting notify");
    if (ctl->options.is_json) {
        lockctl_begin_json(ctl, &json);
        hf_json_text(&json, "outcome", "delivered");
        hf_json_end_line(&json);
    } else {
        (void)hf_buf_printf(&ctl->out, "the test message was delivered%s\n",
                            notifier->first.next ? " to each webhook" : "");
    }
    return HF_ERR_OK;
}

/*
 * Sleeps between two rounds. Returns false if one of `signals` has come, for
 * which `fd` is a signalfd. During a round, which may block for long, they end
 * the process at once, and its lock expires.
 */
static bool sleep_unless_stopped(const sigset_t *signals, int fd)
{
    struct pollfd stop = {.fd = fd, .events = POLLIN};

    (void)sigprocmask(SIG_BLOCK, signals, NULL);
    if (poll(&stop, 1, NOTIFIER_ROUND_PAUSE_MS) > 0)
        return false;
    (void)sigprocmask(SIG_UNBLOCK, signals, NULL);
    return true;
}

static enum hf_err serve(struct notifier *notifier, struct hf_error *error)
{
    const char *folder = getenv("STATE_DIRECTORY");
    sigset_t signals;
    enum hf_err err;
    int fd;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    fd = signalfd(-1, &signals, SFD_CLOEXEC);
    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot wait for signals");
    if (folder)
        notifier_keep_state(notifier, folder);
    do
        err = notifier_round(notifier, error);
    while (!err && sleep_unless_stopped(&signals, fd));
    close(fd);
    return err;
}

static enum hf_err set_up(struct notifier *notifier, struct hf_config *config,
                          struct hf_error *error)
{
    struct lockctl *ctl = notifier->ctl;

    (void)gethostname(notifier->server, sizeof(notifier->server) - 1);
    ctl->is_quiet = true;
    if (ctl->is_in_shell && !ctl->options.is_test)
        return hf_error_set(error, HF_ERR_USAGE,
                            "notify is a service; in the shell, add --test");
    if (hf_config_read(&ctl->sys, hf_config_file(), config, error) ||
        lockctl_open(ctl, true, error))
        return error->code;
    notifier->command = config->notify_command;
    if (!hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "notify needs an arbiter; give its socket with "
            "--store=unix:PATH. Without one, use cron's mail or "
            "lockrun --on-failure");
    return hf_remote_connect(&ctl->sys, ctl->transport->name,
                             &notifier->poller.http, error);
}

int lockctl_notify(struct lockctl *ctl)
{
    struct hf_config config = {.notify_command = NULL};
    struct notifier notifier;
    struct hf_error error;
    enum hf_err err;

    notifier_init(&notifier, ctl);
    err = set_up(&notifier, &config, &error);
    if (!err)
        err = ctl->options.is_test ? send_test(&notifier, &error)
                                   : serve(&notifier, &error);
    if (notifier.poller.http)
        notifier.poller.http->ops->close(notifier.poller.http);
    notifier_clear(&notifier);
    hf_config_clear(&config);
    return err ? lockctl_fail(&error) : 0;
}
