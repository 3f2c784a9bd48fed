/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits a line of `lockctl shell` into words at blanks. Quotes and backslashes
 * work as in a shell, but nothing is expanded. Pure.
 */
#ifndef LOCKCTL_SHELL_WORDS_H
#define LOCKCTL_SHELL_WORDS_H

#include <stddef.h>

#include "base/err.h"

enum { SHELL_WORDS_MAX = 64 };

struct shell_words {
    size_t count;
    char *words[SHELL_WORDS_MAX + 1]; /* ended by NULL, within `text` */
    char *text;
};

/*
 * Split the first `size` bytes of `line`. Errors: USAGE (an unterminated quote,
 * too many words), NOMEM. Call shell_words_clear even after an error.
 */
enum hf_err shell_words_split(struct shell_words *words, const char *line,
                              size_t size, struct hf_error *error);
void shell_words_clear(struct shell_words *words);

#endif
