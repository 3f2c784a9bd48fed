/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a command and forwards signals to it; see child.h. */
#include "cmd/lockfence/pg/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "job/signal_sentinel.h"

enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, SIGNALLED = 128 };

/*
 * We normally need not forward a signal that was sent to the whole job. To
 * detect that case we run an idle helper process, the sentinel
 * (job/signal_sentinel.h), and ask whether it got the same signal. A sender
 * that signals processes one by one may reach the sentinel after us, so we wait
 * HELD_MS before we ask. We also count a signal that the sentinel got up to
 * GOT_WITHIN_MS before we did.
 */
enum { HELD_MS = 50, GOT_WITHIN_MS = 1000 };

struct pg_child {
    pid_t pid;
    struct sentinel sentinel;
    /*
     * Signals that arrived while the command was being started. The command may
     * have missed them, so they are always forwarded.
     */
    sigset_t early;
};

/*
 * Fill the set with the signals to forward. The job control signals are left
 * out, because they must stop and continue this process too.
 */
static void fill_watched(sigset_t *watched)
{
    sigfillset(watched);
    sigdelset(watched, SIGTSTP);
    sigdelset(watched, SIGTTIN);
    sigdelset(watched, SIGTTOU);
    sigdelset(watched, SIGCONT);
}

/*
 * Whether the command has received this signal directly, so that we need not
 * forward it. We assume so in two cases. In the first, the kernel generated the
 * signal, as for ^C at a terminal. In the second, a process signalled our
 * process group or all processes of the job, as lockrun and systemd do.
 *
 * In the second case, a command that has left our process group may have missed
 * the signal. So we forward the signal to such a command, at the risk of a
 * duplicate.
 */
static bool was_delivered(struct pg_child *child, struct hf_sys *sys,
                          const siginfo_t *info)
{
    struct hf_time since =
        hf_time_sub(sys->steady(sys), hf_span_ms(GOT_WITHIN_MS));

    if (sigismember(&child->early, info->si_signo)) {
        sigdelset(&child->early, info->si_signo);
        return false;
    }
    if (info->si_code > 0)
        return true;
    poll(NULL, 0, HELD_MS);
    return sentinel_received_signal(&child->sentinel, info->si_signo,
                                    info->si_pid, since) &&
           getpgid(child->pid) == getpgrp();
}

/*
 * Discard the pending repeats of `delivered`, a signal that the command has
 * received directly. The sentinel reports a series of equal signals only once,
 * so we would otherwise forward the repeats. A copy from another sender is no
 * repeat, and is forwarded.
 */
static void discard_repeats(struct pg_child *child, const siginfo_t *delivered)
{
    const struct timespec no_wait = {0, 0};
    sigset_t number;
    siginfo_t info;

    sigemptyset(&number);
    sigaddset(&number, delivered->si_signo);
    while (sigtimedwait(&number, &info, &no_wait) > 0) {
        if (info.si_pid != delivered->si_pid)
            kill(child->pid, info.si_signo);
    }
}

/* Forward signals until the command exits, and return its wait status. */
static int wait_for(struct pg_child *child, struct hf_sys *sys,
                    const sigset_t *watched, bool *was_interrupted)
{
    int status = 0;

    while (waitpid(child->pid, &status, WNOHANG) != child->pid) {
        siginfo_t info;
        int number = sigwaitinfo(watched, &info);

        if (number <= 0 || number == SIGCHLD)
            continue;
        if (was_delivered(child, sys, &info))
            discard_repeats(child, &info);
        else
            kill(child->pid, number);
        if (number == SIGTERM || number == SIGHUP)
            *was_interrupted = true;
    }
    return status;
}

/* Start the command with the signal mask `mask`. Returns 0 or an errno. */
static int spawn(struct pg_child *child, char **command, const sigset_t *mask)
{
    posix_spawnattr_t attributes;
    int errnum;

    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, mask);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    errnum = posix_spawnp(&child->pid, command[0], NULL, &attributes, command,
                          environ);
    posix_spawnattr_destroy(&attributes);
    sigpending(&child->early);
    return errnum;
}

int pg_child_run(const struct lockfence_run *run, bool *was_interrupted)
{
    struct pg_child child = {.pid = 0};
    sigset_t watched;
    sigset_t former;
    int status = 0;
    int errnum;

    sigfillset(&watched);
    sigprocmask(SIG_SETMASK, &watched, &former);
    sentinel_start(&child.sentinel, run->sys);
    fill_watched(&watched);
    sigprocmask(SIG_SETMASK, &watched, NULL);
    errnum = spawn(&child, run->operands, &former);
    if (!errnum)
        status = wait_for(&child, run->sys, &watched, was_interrupted);
    sentinel_stop(&child.sentinel);
    sigprocmask(SIG_SETMASK, &former, NULL);
    if (errnum) {
        *was_interrupted = true;
        hf_error_set_errno(run->error, HF_ERR_USAGE, errnum, "cannot run %s",
                           run->operands[0]);
        frame_warn(run->error->text);
        return errnum == ENOENT ? NOT_FOUND : CANNOT_EXECUTE;
    }
    *was_interrupted |= WIFSIGNALED(status);
    return WIFSIGNALED(status) ? SIGNALLED + WTERMSIG(status)
                               : WEXITSTATUS(status);
}
