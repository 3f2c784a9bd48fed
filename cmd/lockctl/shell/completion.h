/* SPDX-License-Identifier: Apache-2.0 */
/* Completion for `lockctl shell`: that of lockctl, plus its own commands. */
#ifndef LOCKCTL_SHELL_COMPLETION_H
#define LOCKCTL_SHELL_COMPLETION_H

#include "cli/complete.h"
#include "cmd/lockctl/shell/words.h"

/* Complete `text`, which follows `words`. The caller clears offer->list. */
void shell_offer_find(const struct hf_tool *tool,
                      const struct shell_words *words, const char *text,
                      struct hf_completion *offer);

/* Commands that only the shell has, ended by NULL: help, exit, quit. */
extern const char *const shell_commands[];

#endif
