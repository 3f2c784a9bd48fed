/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full-screen output and single keys for `lockctl top`. The terminal is
 * restored on every exit, including one by a signal.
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
    SCREEN_NOTHING, /* timeout, new size or any other key: draw again */
    SCREEN_QUIT,    /* q, or the end of input */
    SCREEN_SORT,
    SCREEN_UP,
    SCREEN_DOWN,
    SCREEN_SIGNAL /* a fatal signal: call screen_clear, then screen_die */
};

/* Take over the terminal of standard input and output. Errors: USAGE (there is
 * none, or it is a dumb one), UNAVAILABLE. */
enum hf_err screen_init(struct screen *screen, struct hf_error *error);
/* Restore the terminal. */
void screen_clear(struct screen *screen);

/* Draw as many rows of `picture` as fit. Does nothing while output is stopped
 * (^S). */
void screen_draw(struct screen *screen, const struct hf_buf *picture);
/* Wait for a key, a signal or the timeout. *signal is set for SCREEN_SIGNAL. */
enum screen_event screen_wait(struct screen *screen, int limit_ms, int *signal);
/* Let that signal kill us. */
void screen_die(int signal);

#endif
