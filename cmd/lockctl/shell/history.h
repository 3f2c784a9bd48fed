/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history file of `lockctl shell`, which only its owner can read. No
 * history is kept if neither XDG_STATE_HOME nor HOME is set, or if other users
 * could write to the file.
 */
#ifndef LOCKCTL_SHELL_HISTORY_H
#define LOCKCTL_SHELL_HISTORY_H

#include <stdbool.h>
#include <stdio.h>

#include "base/err.h"

enum { HISTORY_LINES_MAX = 1000 };

struct shell_history {
    FILE *file; /* NULL if no history is kept */
    char path[4096];
    size_t lines;
};

/*
 * Opens the history file, and creates its directory (0700) and the file (0600)
 * if necessary. If the environment names no directory for the file, this
 * succeeds but no history is kept. Errors: UNAVAILABLE if the file cannot be
 * opened; DENIED unless it is a regular file that only we can write; NOMEM.
 * After an error `history` can still be used, but keeps nothing.
 */
enum hf_err shell_history_open(struct shell_history *history,
                               struct hf_error *error);
/*
 * Reads the next line into *buffer, without its newline. Returns false at the
 * end. As with getline(3), *buffer is reused from call to call, and the caller
 * frees it at the end.
 */
bool shell_history_next(struct shell_history *history, char **buffer,
                        size_t *size);
/* Appends a line. If the file then has more than HISTORY_LINES_MAX lines, drops
 * the older half. */
void shell_history_add(struct shell_history *history, const char *line);
/* Closes the file, if it is open. */
void shell_history_close(struct shell_history *history);

#endif
