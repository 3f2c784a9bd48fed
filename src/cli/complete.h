/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completes a command line from a tool's option table, for the shell scripts in
 * completions/ and for `lockctl shell`. This module does no I/O, so it cannot
 * list keys, classes, files or programs; it only tells the caller which of them
 * to offer.
 */
#ifndef HF_CLI_COMPLETE_H
#define HF_CLI_COMPLETE_H

#include "base/buf.h"
#include "cli/opts.h"

struct hf_completion {
    const char *text; /* the incomplete word under the cursor; borrowed */
    /* Whether to append a tab and a description to each candidate that has
     * one. */
    bool with_help;
    struct hf_buf list; /* the candidates, as whole words, one per line */
    /*
     * The kind of candidates that the caller must look up itself: keys,
     * classes, files or programs. These candidates must start with `rest`. The
     * caller puts the first `before` bytes of `text`, such as "--key=", in
     * front of each.
     */
    enum hf_opt_offer due;
    const char *rest;
    size_t before;
    /*
     * If this is not 0, `text` is an argument of another program that the tool
     * runs. The value is the position of that program's name among the words,
     * counted from 1.
     */
    size_t job;
};

/* Prepares to complete `text`. The caller clears to->list afterwards. */
void hf_completion_init(struct hf_completion *to, const char *text);
/* Finds the candidates for to->text. `words` are the `count` words between the
 * tool's name and that text. */
void hf_complete(const struct hf_tool *tool, char *const *words, size_t count,
                 struct hf_completion *to);

/*
 * Appends the answer to `TOOL --complete WORD... TEXT`, which the shell scripts
 * call; `count` includes TEXT. The first line of the answer has one of the
 * following forms. SKIP is the length of a leading "--name=" in TEXT, or 0.
 *
 *     words SKIP           the other lines are whole words, with descriptions
 *     file SKIP            complete the name of a file
 *     command SKIP         complete the name of a program
 *     run SKIP COMMAND     give COMMAND the rest of TEXT; it prints the values
 *     job N                complete as for the program in WORD number N
 *
 * Errors: NOMEM; USAGE if the answer exceeds the limit of `out`.
 */
enum hf_err hf_complete_print(const struct hf_tool *tool, char *const *words,
                              size_t count, struct hf_buf *out);

#endif
