/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completion for `lockctl shell`. It offers the same completions as for
 * lockctl's command line, plus the commands that only the shell has.
 */
#ifndef LOCKCTL_SHELL_COMPLETION_H
#define LOCKCTL_SHELL_COMPLETION_H

#include "cli/complete.h"
#include "cli/shell_words.h"

/* Finds the completions of `text`, the incomplete word that follows `words`.
 * The caller clears offer->list. */
void shell_offer_find(const struct hf_tool *tool,
                      const struct shell_words *words, const char *text,
                      struct hf_completion *offer);

/* The commands that only the shell has (help, exit and quit), terminated by
 * NULL. */
extern const char *const shell_commands[];

#endif
