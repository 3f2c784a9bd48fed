/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a command and forwards signals to it; see child.h. */
#include "cmd/lockfence/pg/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process/signals.h"

enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, SIGNALLED = 128 };

struct pg_child {
    pid_t pid;
    struct signals signals;
    bool was_told_to_end; /* SIGTERM or SIGHUP has arrived. */
};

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

/* Forward signals until the command exits, and return its wait status. */
static int wait_for_exit(struct pg_child *child)
{
    struct pollfd ready = {.fd = child->signals.fd, .events = POLLIN};
    struct arrived arrived;
    int status = 0;

    /* The command may have missed the signals that arrived while it was being
     * started, so these are always forwarded. */
    while (next_signal(child, &arrived))
        kill(child->pid, arrived.number);
    while (waitpid(child->pid, &status, WNOHANG) != child->pid) {
        (void)poll(&ready, 1, -1);
        while (next_signal(child, &arrived)) {
            if (!signal_has_reached(&arrived, child->pid))
                kill(child->pid, arrived.number);
        }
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
    int errnum;

    if (!signals_capture(&child->signals))
        return errno;
    signals_take_all_but_job_control(&child->signals);
    errnum = spawn(child, command);
    if (!errnum)
        *status = wait_for_exit(child);
    close(child->signals.fd);
    return errnum;
}

int pg_child_run(const struct lockfence_run *run, bool *was_interrupted)
{
    struct pg_child child = {.pid = 0};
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
