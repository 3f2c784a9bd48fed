/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full-screen output and single-key input for `lockctl ls --live`. The terminal
 * is also restored if ^C, SIGTERM or a similar signal ends lockctl.
 */
#ifndef LOCKCTL_LOCKS_SCREEN_H
#define LOCKCTL_LOCKS_SCREEN_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <termios.h>

#include "base/buf.h"

struct screen {
    struct termios former;
    sigset_t former_signals;
    int signal_fd;
    size_t rows;
    size_t columns;
};

enum screen_event {
    /* A timeout, a new window size or an unassigned key: just draw again. */
    SCREEN_NOTHING,
    SCREEN_QUIT, /* q, or the end of input */
    SCREEN_SORT,
    SCREEN_UP,
    SCREEN_DOWN,
    /* A fatal signal arrived: call screen_clear, and then screen_die. */
    SCREEN_SIGNAL
};

/* Takes over the terminal of standard input and output. Errors: USAGE if there
 * is no terminal or it is a dumb one; UNAVAILABLE. */
enum hf_err screen_init(struct screen *screen, struct hf_error *error);
/* Restores the terminal and the signal mask. */
void screen_clear(struct screen *screen);

/* Draws as many lines of `picture` as fit. Does nothing while the terminal's
 * output is stopped (^S). */
void screen_draw(struct screen *screen, const struct hf_buf *picture);
/* Waits for a key or a signal, for at most `limit_ms`. Sets *signal if the
 * result is SCREEN_SIGNAL. */
enum screen_event screen_wait(struct screen *screen, int limit_ms, int *signal);
/* Raises the signal with its default action, so that lockctl dies of it. */
void screen_die(int signal);

#endif
