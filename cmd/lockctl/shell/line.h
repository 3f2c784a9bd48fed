/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the lines of `lockctl shell`. With a line editor library, which is
 * chosen by configure, there is editing, completion and history (line_edit.c);
 * without one there is none of these (line_none.c).
 */
#ifndef LOCKCTL_SHELL_LINE_H
#define LOCKCTL_SHELL_LINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

/*
 * Append the completions of `text` to `to`, one per line. `text` follows the
 * first `size` bytes of `line`. False: complete file names instead.
 */
typedef bool line_offer_fn(void *with, const char *line, size_t size,
                           const char *text, struct hf_buf *to);

/* Call this before the first line_read. False: there is no history. */
bool line_begin(line_offer_fn *offer, void *with);
/* NULL at the end of input. The caller frees the line. */
char *line_read(const char *prompt);
/* Add a line to the history of the editor. */
void line_remember(const char *line);

/* The same as line_read, without a line editor. */
char *line_plain(const char *prompt);

#endif
