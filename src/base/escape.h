/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Make text from unknown sources (such as notes that users attach to locks, or
 * the names of hosts and programs) safe for a terminal or a log. Control
 * characters, marks that change the direction of writing, and invalid UTF-8
 * become escapes such as \n, \t, \x1b or \u202e; a backslash is doubled, so
 * that no plain text looks like an escape. Not for JSON: see base/json.h.
 */
#ifndef HF_BASE_ESCAPE_H
#define HF_BASE_ESCAPE_H

#include <stddef.h>

#include "base/buf.h"

/* Append `size` bytes of `text`, escaped. Errors: NOMEM, USAGE (limit). */
enum hf_err hf_escape_add(struct hf_buf *to, const char *text, size_t size);

/* Append the formatted text, escaped, and a newline. `to` records a failure. */
void hf_escape_line(struct hf_buf *to, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Write the escaped text to `to`, which has `room` bytes (at least 4), with a
 * NUL. If it does not fit it is truncated between two characters and ends in
 * "...". Returns `to`.
 */
const char *hf_escape_cut(char *to, size_t room, const char *text, size_t size);

/*
 * Write the end of a program's output to `to`, which has `room` bytes (at least
 * 1), with a NUL: as many whole characters as fit after escaping. Newlines,
 * tabs and backslashes stay as they are, so escaping the result again changes
 * nothing. `to` and `text` must not overlap.
 */
void hf_escape_tail(char *to, size_t room, const char *text, size_t size);

#endif
