/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the value of one option. Not for use outside this folder. */
#ifndef HF_CLI_OPTS_VALUE_H
#define HF_CLI_OPTS_VALUE_H

#include "cli/opts.h"

/* An option that the parser has recognised: its row, the table that contains
 * the row, and its spelling for error messages. */
struct hf_opt_match {
    const struct hf_opt *row;
    int table;
    char shown[40];
};

/*
 * Parses `value` and stores it in the struct `to`, in the member that
 * match->row specifies. `value` is NULL if the option takes none. Errors:
 * USAGE, as from hf_opt_error; INTERNAL if the row has no member.
 */
enum hf_err hf_opt_set(const struct hf_opt_match *match, const char *value,
                       void *to, struct hf_error *error);

/* Sets *index to the position of `value` in the NULL-terminated `words`.
 * Errors: USAGE, with a message that lists the words. */
enum hf_err hf_opt_find_word(const struct hf_opt_match *match,
                             const char *const *words, const char *value,
                             int *index, struct hf_error *error);

/* Sets and returns a USAGE error about an option, in the form "--wait: MESSAGE
 * (HINT)". */
enum hf_err hf_opt_error(const struct hf_opt_match *match,
                         struct hf_error *error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
