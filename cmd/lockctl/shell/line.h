/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the input lines of `lockctl shell`. If configure found a line editor
 * library, line_edit.c implements this header, with editing, completion and
 * history. Otherwise line_none.c implements it without those features.
 */
#ifndef LOCKCTL_SHELL_LINE_H
#define LOCKCTL_SHELL_LINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

/*
 * The callback for completion. `text` is the incomplete word, which follows the
 * first `size` bytes of `line`. The callback appends the candidates to `to`,
 * one per line. It returns false to have the editor complete file names
 * instead.
 */
typedef bool line_offer_fn(void *with, const char *line, size_t size,
                           const char *text, struct hf_buf *to);

/* Sets up the line editor; call this before the first line_read. `with` is
 * passed to `offer`. Returns false if there is no editor, and so no history. */
bool line_begin(line_offer_fn *offer, void *with);
/* Prints the prompt and reads a line, which the caller frees. Returns NULL at
 * the end of input. */
char *line_read(const char *prompt);
/* Adds a line to the editor's history in memory. */
void line_remember(const char *line);

#endif
