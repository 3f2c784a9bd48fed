/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the output, errors and questions of a command. */
#ifndef LOCKCTL_CONTEXT_OUTPUT_H
#define LOCKCTL_CONTEXT_OUTPUT_H

#include "cmd/lockctl/context/lockctl.h"

/* Prints "lockctl: MESSAGE" on standard error, and returns the exit status for
 * the error. */
int lockctl_fail(const struct hf_error *error);

/* Like lockctl_fail, but formats a new error with the given code. */
int lockctl_failf(enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prints "lockctl: MESSAGE" on standard error, for something that is not an
 * error. The text is not escaped. */
void lockctl_note(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

/*
 * Asks the user a question. Moves the pending output, typically the plan of a
 * dangerous command, to standard error, and prints `question` after it. Then
 * reads a line into `to`, without its newline; the line is "" at the end of
 * input. Returns `to`.
 */
const char *lockctl_ask(struct lockctl *ctl, const char *question, char *to,
                        int size);

/* Writes the buffer ctl->out to standard output, and empties the buffer. If
 * that fails, prints an error and returns false. */
bool lockctl_flush(struct lockctl *ctl);

#endif
