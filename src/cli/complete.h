/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completion from a tool's option table, for the scripts in completions/ and
 * for `lockctl shell`. Of keys, classes, files and programs it only says that
 * they are due. Pure.
 */
#ifndef HF_CLI_COMPLETE_H
#define HF_CLI_COMPLETE_H

#include "base/buf.h"
#include "cli/opts.h"

struct hf_completion {
    const char *text;   /* the word to complete; borrowed */
    bool with_help;     /* add a tab and a description to words that have one */
    struct hf_buf list; /* whole words, one per line */
    /* What else to complete: keys, classes or files that start with `rest`. The
     * first `before` bytes of the text go in front of each. */
    enum hf_opt_offer due;
    const char *rest;
    size_t before;
    /* Not 0: the text is an argument of the program in this word, from 1. */
    size_t job;
};

/* The caller clears to->list. */
void hf_completion_init(struct hf_completion *to, const char *text);
/* Complete the text, which follows the tool's name and `words`. */
void hf_complete(const struct hf_tool *tool, char *const *words, size_t count,
                 struct hf_completion *to);

/*
 * The answer to `TOOL --complete WORD... TEXT`; `count` includes TEXT. Its
 * first line is one of these, where SKIP is the length of "--name=" in TEXT, or
 * 0:
 *
 *     words SKIP           the other lines are whole words, with descriptions
 *     file SKIP            complete the name of a file
 *     command SKIP         complete the name of a program
 *     run SKIP COMMAND     give COMMAND the rest of TEXT; it prints the values
 *     job N                complete as for the program in WORD number N
 *
 * Errors: NOMEM, USAGE (limit of `out`).
 */
enum hf_err hf_complete_print(const struct hf_tool *tool, char *const *words,
                              size_t count, struct hf_buf *out);

#endif
