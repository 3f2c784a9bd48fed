/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockfence/pg/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "job/signal_sentinel.h"

enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, SIGNALLED = 128 };

/* Whoever signals all processes of a job does that one by one. So a signal is
 * held for HELD_MS, and then compared with those that the sentinel has got
 * within GOT_WITHIN_MS. */
enum { HELD_MS = 50, GOT_WITHIN_MS = 1000 };

struct child {
    pid_t pid;
    struct sentinel sentinel;
    /* Came while the command was being started, so it may have missed them. */
    sigset_t early;
};

/* All signals but those of job control, which stop and continue us too. */
static void fill_watched(sigset_t *watched)
{
    sigfillset(watched);
    sigdelset(watched, SIGTSTP);
    sigdelset(watched, SIGTTIN);
    sigdelset(watched, SIGTTOU);
    sigdelset(watched, SIGCONT);
}

/*
 * Has the command got this signal too? It has if the signal came from the
 * terminal, or was sent to the process group or to all processes of the job, as
 * lockrun and systemd do. A command that has left our process group may have
 * missed the signal, and twice is better than never.
 */
static bool has_got(struct child *child, struct hf_sys *sys,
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
    if (info->si_signo >= RECEIVED_SIGNALS)
        return false; /* the sentinel does not note real-time signals */
    poll(NULL, 0, HELD_MS);
    return sentinel_got(&child->sentinel, info->si_signo, info->si_pid,
                        since) &&
           getpgid(child->pid) == getpgrp();
}

/* Returns the wait status of the command. */
static int wait_for(struct child *child, struct hf_sys *sys,
                    const sigset_t *watched, bool *is_cut)
{
    int status = 0;

    while (waitpid(child->pid, &status, WNOHANG) != child->pid) {
        siginfo_t info;
        int number = sigwaitinfo(watched, &info);

        if (number <= 0 || number == SIGCHLD)
            continue;
        if (!has_got(child, sys, &info))
            kill(child->pid, number);
        if (number == SIGTERM || number == SIGHUP)
            *is_cut = true;
    }
    return status;
}

/* Returns 0 or an errno. */
static int spawn(struct child *child, char **command, const sigset_t *mask)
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

int child_run(const struct lockfence_run *run, bool *is_cut)
{
    struct child child = {.pid = 0};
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
        status = wait_for(&child, run->sys, &watched, is_cut);
    sentinel_stop(&child.sentinel);
    sigprocmask(SIG_SETMASK, &former, NULL);
    if (errnum) {
        *is_cut = true;
        hf_error_set_errno(run->error, HF_ERR_USAGE, errnum, "cannot run %s",
                           run->operands[0]);
        frame_say(run->error->text);
        return errnum == ENOENT ? NOT_FOUND : CANNOT_EXECUTE;
    }
    *is_cut |= WIFSIGNALED(status);
    return WIFSIGNALED(status) ? SIGNALLED + WTERMSIG(status)
                               : WEXITSTATUS(status);
}
