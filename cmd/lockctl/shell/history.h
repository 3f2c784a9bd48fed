/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The history file of `lockctl shell`, readable only by its owner. There is
 * none if HOME is not set, or if others could write to the file.
 */
#ifndef LOCKCTL_SHELL_HISTORY_H
#define LOCKCTL_SHELL_HISTORY_H

#include <stdbool.h>
#include <stdio.h>

#include "base/err.h"

enum { HISTORY_LINES_MAX = 1000 };

struct shell_history {
    FILE *file; /* NULL: no history is kept */
    char path[4096];
    size_t lines;
};

/*
 * Open the history; create the directory (0700) and file (0600) if needed.
 * Errors: UNAVAILABLE if it cannot be opened (no HOME is no error), DENIED if
 * it is not a regular file that only we can write. `history` can be used even
 * then, but keeps nothing.
 */
enum hf_err shell_history_open(struct shell_history *history,
                               struct hf_error *error);
/* Read the next line, without its newline; false at the end. The next call
 * reuses *buffer; the caller frees it. */
bool shell_history_next(struct shell_history *history, char **buffer,
                        size_t *size);
/* Add a line, and drop the oldest ones if there are too many. */
void shell_history_add(struct shell_history *history, const char *line);
void shell_history_close(struct shell_history *history);

#endif
