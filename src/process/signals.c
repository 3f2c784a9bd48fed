/* SPDX-License-Identifier: Apache-2.0 */
/* Reads lockrun's signals from a signalfd; see signals.h. */
#include "process/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

/* These signals report a fault in lockrun itself, so they keep their default
 * action. */
static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};

/* The kernel sends these signals to a process whose write fails, because the
 * pipe has no reader or the file would exceed the size limit. */
static const int write_signals[] = {SIGPIPE, SIGXFSZ};
enum { WRITE_SIGNAL_COUNT = sizeof(write_signals) / sizeof(write_signals[0]) };

/*
 * Whether the signal's disposition is to ignore it. We must check this
 * ourselves, because a signalfd reports a blocked signal even if it is ignored.
 */
static bool is_ignored(int number)
{
    struct sigaction now;

    return number != SIGCHLD && sigaction(number, NULL, &now) == 0 &&
           now.sa_handler == SIG_IGN;
}

static void exit_at_signal(int number)
{
    _exit(128 + number);
}

static void fill_with_all_but_faults(sigset_t *set)
{
    sigfillset(set);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
        sigdelset(set, faults[i]);
}

/* The kernel discards a signal to pid 1 that is neither handled nor blocked. So
 * until signals_capture, a container's stop signal needs a handler. */
static void handle_end_requests(void)
{
    const struct sigaction action = {.sa_handler = exit_at_signal};
    sigset_t handled;

    fill_with_all_but_faults(&handled);
    for (int number = 1; number < NSIG; number++) {
        if (sigismember(&handled, number) == 1 && signal_ends(number) &&
            !is_ignored(number))
            sigaction(number, &action, NULL);
    }
}

/* Until signals_capture, the kernel reaps the orphans that pid 1 inherits. */
static void reap_automatically(void)
{
    struct sigaction action;

    sigaction(SIGCHLD, NULL, &action);
    action.sa_flags |= SA_NOCLDWAIT;
    sigaction(SIGCHLD, &action, NULL);
}

void signals_begin(struct signals *signals)
{
    sigset_t blocked;

    sigemptyset(&blocked);
    for (size_t i = 0; i < WRITE_SIGNAL_COUNT; i++)
        sigaddset(&blocked, write_signals[i]);
    sigprocmask(SIG_BLOCK, &blocked, &signals->given);
    if (getpid() == 1) {
        handle_end_requests();
        reap_automatically();
    }
}

void signals_restore(const struct signals *signals)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction former;

    /* Discard SIGPIPE and SIGXFSZ if they are pending, so that unblocking them
     * does not kill us. Ignoring a signal for a moment discards it. */
    for (size_t i = 0; i < WRITE_SIGNAL_COUNT; i++) {
        sigaction(write_signals[i], &ignore, &former);
        sigaction(write_signals[i], &former, NULL);
    }
    if (signals->child_ignored)
        sigaction(SIGCHLD, &ignore, NULL);
    sigprocmask(SIG_SETMASK, &signals->given, NULL);
}

bool signals_capture(struct signals *signals)
{
    struct sigaction child = {.sa_handler = SIG_DFL};
    struct sigaction former;
    sigset_t taken;

    fill_with_all_but_faults(&taken);
    sigprocmask(SIG_SETMASK, &taken, NULL);
    /* If SIGCHLD were ignored, the kernel would discard the job's exit
     * status. */
    sigaction(SIGCHLD, &child, &former);
    signals->child_ignored = former.sa_handler == SIG_IGN;
    signals->fd = signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK);
    return signals->fd >= 0;
}

void signals_take_all_but_job_control(const struct signals *signals)
{
    sigset_t taken;

    sigfillset(&taken);
    sigdelset(&taken, SIGTSTP);
    sigdelset(&taken, SIGTTIN);
    sigdelset(&taken, SIGTTOU);
    sigdelset(&taken, SIGCONT);
    (void)signalfd(signals->fd, &taken, 0);
    sigprocmask(SIG_SETMASK, &taken, NULL);
}

static bool is_from_own_write(const struct signalfd_siginfo *info)
{
    bool is_known = false;

    for (size_t i = 0; i < WRITE_SIGNAL_COUNT; i++)
        is_known = is_known || write_signals[i] == (int)info->ssi_signo;
    return is_known && info->ssi_pid == (uint32_t)getpid();
}

static bool reached_group(const struct signalfd_siginfo *info)
{
    if (info->ssi_code != SI_KERNEL)
        return false;
    switch (info->ssi_signo) {
    case SIGINT:
    case SIGQUIT:
    case SIGTSTP:
    case SIGTTIN:
    case SIGTTOU:
    case SIGWINCH:
        return true;
    case SIGHUP:
    case SIGCONT:
        /*
         * If lockrun is the session leader, the kernel sends the signals of a
         * hangup to lockrun alone. Otherwise it sends them to the whole process
         * group.
         */
        return getsid(0) != getpid();
    default:
        /* The kernel sends other signals to lockrun alone. An example is the
         * signal of a timer that was set before lockrun was started. */
        return false;
    }
}

bool signals_next(struct signals *signals, struct arrived *arrived)
{
    struct signalfd_siginfo info;

    while (read(signals->fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
        int number = (int)info.ssi_signo;

        if (is_ignored(number) || is_from_own_write(&info))
            continue;
        *arrived = (struct arrived){.number = number,
                                    .reached_group = reached_group(&info)};
        return true;
    }
    return false;
}

bool signal_has_reached(const struct arrived *arrived, pid_t pid)
{
    return arrived->reached_group && getpgid(pid) == getpgrp();
}

bool signals_have_terminal(void)
{
    int fd = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd >= 0) {
        close(fd);
        return true;
    }
    if (errno == ENXIO)
        return false;
    /* /dev/tty may be missing or forbidden, as in a chroot. tcgetpgrp(3) fails
     * for a terminal other than the controlling one. */
    return tcgetpgrp(STDIN_FILENO) >= 0 || tcgetpgrp(STDOUT_FILENO) >= 0 ||
           tcgetpgrp(STDERR_FILENO) >= 0;
}

void signals_stop_self(void)
{
    const struct sigaction usual = {.sa_handler = SIG_DFL};
    struct sigaction former;
    sigset_t stop;
    sigset_t mask;

    sigemptyset(&stop);
    sigaddset(&stop, SIGTSTP);
    sigaction(SIGTSTP, &usual, &former);
    (void)raise(SIGTSTP);
    sigprocmask(SIG_UNBLOCK, &stop, &mask);
    sigprocmask(SIG_SETMASK, &mask, NULL);
    sigaction(SIGTSTP, &former, NULL);
}

const char *signal_name(int number, char to[16])
{
    const char *name = sigabbrev_np(number);

    if (name)
        snprintf(to, 16, "%s", name);
    else if (number >= SIGRTMIN && number <= SIGRTMAX)
        snprintf(to, 16, "RTMIN+%d", number - SIGRTMIN);
    else
        snprintf(to, 16, "%d", number);
    return to;
}

bool signal_stops(int number)
{
    return number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

bool signal_requests_end(int number)
{
    return number == SIGTERM || number == SIGINT || number == SIGQUIT;
}

bool signal_ends(int number)
{
    return number != SIGCHLD && number != SIGCONT && number != SIGURG &&
           number != SIGWINCH && !signal_stops(number);
}
