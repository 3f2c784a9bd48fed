/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keeper process of `lockctl acquire`, and the functions with which
 * `lockctl release` finds and ends it; see acquire.h. The *keeper* is a
 * placeholder job under which lockrun holds a key for another process, the
 * *owner*.
 */
#include "cmd/lockctl/locks/acquire_keeper.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/json.h"
#include "base/pidfd.h"
#include "cmd/lockctl/cluster/child.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/acquire.h"
#include "cmd/lockctl/locks/process.h"
#include "cmd/lockctl/main.h"

#define KEEPER_NAME "holdfast-keeper"
/* How long we wait for lockrun to exit. This is longer than lockrun keeps
 * trying to release a key. */
enum { END_WAIT_MS = 60000 };

static const char *const names[] = {
    "LOCK_TOKEN", "LOCK_KEY",      "LOCK_CLASS", "LOCK_SESSION",
    "LOCK_EPOCH", "LOCK_REVISION", "LOCK_STATE", "LOCK_STORE",
    "LOCK_SLOT",  "LOCK_SHARED",   NULL};

static void add_shell(struct hf_buf *to)
{
    for (size_t i = 0; names[i]; i++) {
        const char *at = getenv(names[i]);

        if (!at) {
            (void)hf_buf_printf(to, "unset %s;\n", names[i]);
            continue;
        }
        (void)hf_buf_printf(to, "export %s", names[i]);
        child_add_quoted(to, "=", at);
        (void)hf_buf_add_str(to, ";\n");
    }
}

static void add_json(struct hf_buf *to)
{
    struct hf_json json;

    hf_json_begin_line(&json, to);
    for (size_t i = 0; names[i]; i++) {
        const char *value = getenv(names[i]);

        if (value)
            hf_json_text(&json, names[i], value);
    }
    hf_json_end_line(&json);
}

/* Forwards SIGTERM to the owner. Returns when the owner has exited, or when
 * `lockctl release` tells us to exit. */
static void wait_for_owner(int signals)
{
    for (;;) {
        struct pollfd ready[] = {{.fd = KEEPER_OWNER_FD, .events = POLLIN},
                                 {.fd = signals, .events = POLLIN}};
        struct signalfd_siginfo arrived;

        if (poll(ready, 2, -1) < 0)
            continue;
        if (ready[0].revents)
            return;
        if (read(signals, &arrived, sizeof(arrived)) <= 0)
            continue;
        if (arrived.ssi_signo == SIGTERM)
            (void)hf_pidfd_signal(KEEPER_OWNER_FD, SIGTERM);
        /*
         * Only a SIGUSR1 from sigqueue(3) is from `lockctl release`. A SIGUSR1
         * from kill(2) is ignored, because it may have been sent to all
         * processes of a service.
         */
        if (arrived.ssi_signo != SIGTERM && arrived.ssi_code == SI_QUEUE)
            return;
    }
}

int lockctl_keeper(struct lockctl *ctl)
{
    pid_t pid = getpid();
    sigset_t set;
    int signals;

    if (hf_pidfd_signal(KEEPER_OWNER_FD, 0) && errno != ESRCH)
        return lockctl_failf(HF_ERR_USAGE,
                             "only lockctl acquire starts a keeper");
    sigfillset(&set);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigaddset(&set, SIGTERM);
    signals = signalfd(-1, &set, SFD_CLOEXEC);
    if (signals < 0 || write(KEEPER_WATCHER_FD, &pid, sizeof(pid)) < 0)
        return lockctl_failf(HF_ERR_UNAVAILABLE, "cannot keep the key: %s",
                             strerror(errno));
    (void)hf_buf_add(&ctl->out, "", 1);
    if (ctl->options.is_json)
        add_json(&ctl->out);
    else
        add_shell(&ctl->out);
    (void)hf_buf_add(&ctl->out, "", 1);
    (void)prctl(PR_SET_NAME, KEEPER_NAME);
    if (lockctl_flush(ctl))
        wait_for_owner(signals);
    hf_buf_reset(&ctl->out);
    (void)!write(KEEPER_WATCHER_FD, "", 1);
    close(signals);
    return 0;
}

pid_t keeper_find(const struct hf_hold_info *hold)
{
    struct process_tree tree;

    process_tree_read(hold, &tree);
    for (size_t i = 0; !tree.has_lost_holder && i < tree.count; i++) {
        /* The name alone is not enough, because an ordinary job may have the
         * keeper of another hold among its descendants. So also check that the
         * process has this hold's LOCK_SESSION. */
        if (strcmp(tree.list[i].name, KEEPER_NAME) == 0 &&
            process_has_session(tree.list[i].pid, hold->who.session))
            return (pid_t)tree.list[i].pid;
    }
    return 0;
}

enum hf_err keeper_end(pid_t keeper, const struct hf_hold_info *hold,
                       struct hf_error *error)
{
    struct pollfd lockrun = {.fd = hf_pidfd_open((pid_t)hold->who.pid),
                             .events = POLLIN};
    const union sigval nothing = {.sival_ptr = NULL};
    enum hf_err err = HF_ERR_OK;

    if ((lockrun.fd < 0 || sigqueue(keeper, SIGUSR1, nothing)) &&
        errno != ESRCH)
        err = hf_error_set_errno(error, HF_ERR_DENIED, errno,
                                 "cannot end pid %d, which keeps the key",
                                 (int)keeper);
    else if (lockrun.fd >= 0 && poll(&lockrun, 1, END_WAIT_MS) <= 0)
        err = hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "lockrun (pid %u) has not released the key yet; see lockctl show",
            (unsigned)hold->who.pid);
    if (lockrun.fd >= 0)
        close(lockrun.fd);
    return err;
}
