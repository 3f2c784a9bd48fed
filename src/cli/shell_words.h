/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits a line into words at blanks. Blanks inside single
 * or double quotes do not split, and outside of single quotes a backslash
 * escapes any character. Nothing is expanded.
 */
#ifndef HF_CLI_SHELL_WORDS_H
#define HF_CLI_SHELL_WORDS_H

#include <stddef.h>

#include "base/err.h"

enum { SHELL_WORDS_MAX = 64 };

struct shell_words {
    size_t count;
    /* Terminated by NULL. The words point into `text`. */
    char *words[SHELL_WORDS_MAX + 1];
    char *text;
};

/*
 * Splits the first `size` bytes of `line`. Errors: USAGE for an unterminated
 * quote or too many words; NOMEM. Call shell_words_clear even after an error.
 */
enum hf_err shell_words_split(struct shell_words *words, const char *line,
                              size_t size, struct hf_error *error);
/* Frees the words. */
void shell_words_clear(struct shell_words *words);

#endif
