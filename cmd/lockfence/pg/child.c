/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a command and forwards signals to it; see child.h. */
#include "cmd/lockfence/pg/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "job/held_signals.h"
#include "job/signal_sentinel.h"
#include "job/signals.h"

enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, SIGNALLED = 128 };

struct pg_child {
    struct hf_sys *sys;
    pid_t pid;
    struct signals signals;
    struct held_signals held;
    /* An idle helper process, by which we detect the signals that are sent to
     * our process group or to all processes of the job. */
    struct sentinel sentinel;
    bool was_told_to_end; /* SIGTERM or SIGHUP has arrived. */
};

/*
 * Whether the command is still in our process group. A command that has left
 * the group may have missed a signal that the sentinel got. So we forward every
 * signal to such a command, at the risk of a duplicate.
 */
static bool is_in_group(const struct pg_child *child)
{
    return getpgid(child->pid) == getpgrp();
}

/* Read the next signal, other than SIGCHLD. Returns false if there is none. */
static bool next_signal(struct pg_child *child, struct arrived *arrived)
{
    while (signals_next(&child->signals, arrived)) {
        if (arrived->number == SIGTERM || arrived->number == SIGHUP)
            child->was_told_to_end = true;
        if (arrived->number != SIGCHLD)
            return true;
    }
    return false;
}

/* Forward the held signals that are due by `until`, except those that the
 * command has received directly. */
static void forward_held_until(struct pg_child *child, struct hf_time until)
{
    struct held_signal held;

    while (held_signals_take(&child->held, until, &held)) {
        int number = held.arrived.number;

        if (sentinel_received_signal(&child->sentinel, number,
                                     held.arrived.sender, held.same_since) &&
            is_in_group(child))
            continue;
        for (unsigned int i = 0; i < held.copies; i++)
            kill(child->pid, number);
    }
}

static void handle_signal(struct pg_child *child, const struct arrived *arrived)
{
    if (arrived->reached_group) {
        if (!is_in_group(child))
            kill(child->pid, arrived->number);
        return;
    }
    if (held_signals_merge(&child->held, arrived))
        return;
    /* Only one signal of each number can be held. */
    if (held_signals_has(&child->held, arrived->number))
        forward_held_until(child, HF_TIME_NEVER);
    sentinel_resume(&child->sentinel);
    held_signals_add(&child->held, arrived, child->sys->steady(child->sys));
}

/* Sleep until a signal arrives or a held signal is due. */
static void wait_for_signal(struct pg_child *child)
{
    struct pollfd ready = {.fd = child->signals.fd, .events = POLLIN};
    struct hf_time due_at = held_signals_due_at(&child->held);
    struct hf_time now = child->sys->steady(child->sys);
    struct timespec left;

    if (hf_time_reached(due_at, now))
        return;
    left = hf_span_to_timespec(hf_time_since(due_at, now));
    (void)ppoll(&ready, 1, due_at.ns == INT64_MAX ? NULL : &left, NULL);
}

/* Forward signals until the command exits, and return its wait status. */
static int wait_for_exit(struct pg_child *child)
{
    struct arrived arrived;
    int status = 0;

    /* The command may have missed the signals that arrived while it was being
     * started, so these are always forwarded. */
    while (next_signal(child, &arrived))
        kill(child->pid, arrived.number);
    while (waitpid(child->pid, &status, WNOHANG) != child->pid) {
        wait_for_signal(child);
        while (next_signal(child, &arrived))
            handle_signal(child, &arrived);
        forward_held_until(child, child->sys->steady(child->sys));
    }
    /* Signals that are still pending were meant for the command. Discard them,
     * or they would kill us when we unblock them. */
    while (next_signal(child, &arrived))
        continue;
    return status;
}

/* Start the command with our original signal mask. Returns 0 or an errno. */
static int spawn(struct pg_child *child, char **command)
{
    posix_spawnattr_t attributes;
    int errnum;

    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &child->signals.given);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    errnum = posix_spawnp(&child->pid, command[0], NULL, &attributes, command,
                          environ);
    posix_spawnattr_destroy(&attributes);
    return errnum;
}

/* Run the command, and store its wait status. Returns 0 or an errno. */
static int supervise(struct pg_child *child, char **command, int *status)
{
    sigset_t all;
    int errnum;

    if (!signals_capture(&child->signals))
        return errno;
    /* Also block signals such as SIGTRAP. If one of them killed us, nobody
     * would end the command. */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    sentinel_start(&child->sentinel, child->sys);
    signals_allow_job_control(&child->signals);
    errnum = spawn(child, command);
    if (!errnum)
        *status = wait_for_exit(child);
    sentinel_stop(&child->sentinel);
    close(child->signals.fd);
    return errnum;
}

int pg_child_run(const struct lockfence_run *run, bool *was_interrupted)
{
    struct pg_child child = {.sys = run->sys};
    int status = 0;
    int errnum;

    signals_begin(&child.signals);
    errnum = supervise(&child, run->operands, &status);
    signals_restore(&child.signals);
    if (errnum) {
        *was_interrupted = true;
        hf_error_set_errno(run->error, HF_ERR_USAGE, errnum, "cannot run %s",
                           run->operands[0]);
        frame_warn(run->error->text);
        return errnum == ENOENT ? NOT_FOUND : CANNOT_EXECUTE;
    }
    if (WIFSIGNALED(status)) {
        *was_interrupted = true;
        return SIGNALLED + WTERMSIG(status);
    }
    *was_interrupted = child.was_told_to_end && WEXITSTATUS(status) != 0;
    return WEXITSTATUS(status);
}
