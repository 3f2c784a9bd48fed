/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads lockrun's signals from a signalfd, so that they interrupt nothing. For
 * each signal it reports whether the kernel sent the signal to
 * the job as well. It also remembers the signal mask and the dispositions with
 * which lockrun was started, because the job must get the same ones.
 *
 * `lockfence pg run` uses this module in the same way for its command.
 */
#ifndef HF_PROCESS_SIGNALS_H
#define HF_PROCESS_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

struct signals {
    /* The signalfd, which is readable when a signal has arrived; -1 before
     * signals_capture. */
    int fd;
    sigset_t given; /* the signal mask that lockrun was started with */
    /* SIGCHLD was ignored when lockrun started, so the job must start with
     * SIGCHLD ignored too. */
    bool child_ignored;
};

/* A signal that lockrun has received. */
struct arrived {
    int number;
    /*
     * The kernel sent the signal to the whole foreground process group, as it
     * does for ^C, a hangup or a new window size. See signal_has_reached.
     */
    bool reached_group;
};

/*
 * Saves the signal mask with which lockrun was started, and blocks SIGPIPE and
 * SIGXFSZ, so that a failed write returns an error instead of killing lockrun.
 * In pid 1, makes SIGTERM, SIGINT and SIGQUIT end the process, as elsewhere.
 * Call this before the other functions.
 */
void signals_begin(struct signals *signals);
/* Restores the original signal mask and dispositions. Call this before lockrun
 * replaces itself with a command. */
void signals_restore(const struct signals *signals);
/*
 * Blocks all signals that can be blocked, except those that report a fault in
 * lockrun itself, such as SIGSEGV. Then opens the signalfd that receives the
 * blocked signals. Returns false and sets errno if the descriptor cannot be
 * opened.
 */
bool signals_capture(struct signals *signals);
/*
 * Unblocks SIGTSTP, SIGTTIN, SIGTTOU and SIGCONT after signals_capture, so that
 * they stop and resume this process as usual. From then on, signals_next
 * reports all other signals, even those such as SIGTRAP. This is for a process
 * without a guardian, whose command nobody would end if one of them killed it.
 */
void signals_take_all_but_job_control(const struct signals *signals);
/*
 * Reads the next signal into *arrived, without blocking. Returns false if none
 * has arrived. Signals that were ignored when lockrun was started are not
 * reported, except for SIGCHLD.
 */
bool signals_next(struct signals *signals, struct arrived *arrived);

/*
 * Whether the terminal has sent this signal to the process `pid` too, so that
 * it need not be forwarded. That is not so if the process has left our process
 * group, as timeout(1) and interactive shells do.
 */
bool signal_has_reached(const struct arrived *arrived, pid_t pid);
/* Whether this process has a controlling terminal. */
bool signals_have_terminal(void);

/*
 * Stops lockrun until it receives SIGCONT, just as ^Z stops a program that does
 * not catch SIGTSTP. Has no effect in an orphaned process group, where there is
 * no shell to resume lockrun (as under `ssh -t`, or as the command of a
 * terminal window).
 */
void signals_stop_self(void);

/*
 * Writes the name of a signal without "SIG" into `to`, and returns `to`.
 * Examples are "TERM" and "RTMIN+3"; a signal without a name is written as its
 * number.
 */
const char *signal_name(int number, char to[16]);
/* Whether the signal is SIGTERM, SIGINT or SIGQUIT, which ask for the end of
 * the whole job. */
bool signal_requests_end(int number);
/* Whether the default action of the signal is to end the process. */
bool signal_ends(int number);
/* Whether the signal is SIGTSTP, SIGTTIN or SIGTTOU, whose default action is to
 * stop the process. SIGSTOP is left out, because it cannot be caught. */
bool signal_stops(int number);

#endif
