/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completion for `lockctl shell`: commands and options from the tool's table.
 * For keys, classes and files it only says which of them must be completed.
 * Pure.
 */
#ifndef LOCKCTL_SHELL_COMPLETION_H
#define LOCKCTL_SHELL_COMPLETION_H

#include "base/buf.h"
#include "cli/opts.h"
#include "cmd/lockctl/shell/words.h"

struct shell_offer {
    struct hf_buf list; /* completions, one per line */
    /* What else to complete: keys, classes or files that start with `rest`. The
     * first `before` bytes of the text go in front of each. */
    enum hf_opt_offer due;
    const char *rest;
    size_t before;
};

/* Complete `text`, which follows `words`. The caller clears offer->list. */
void shell_offer_find(const struct hf_tool *tool,
                      const struct shell_words *words, const char *text,
                      struct shell_offer *offer);

/* Commands that only the shell has, ended by NULL: help, exit, quit. */
extern const char *const shell_commands[];

#endif
