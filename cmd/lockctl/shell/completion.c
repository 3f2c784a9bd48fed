/* SPDX-License-Identifier: Apache-2.0 */
/* Completion for `lockctl shell`; see completion.h. */
#include "cmd/lockctl/shell/completion.h"

#include <string.h>

const char *const shell_commands[] = {"help", "exit", "quit", NULL};

void shell_offer_find(const struct hf_tool *tool,
                      const struct shell_words *words, const char *text,
                      struct hf_completion *offer)
{
    /* Complete "help class sh" like "class sh". */
    size_t skip = words->count && !strcmp(words->words[0], "help") ? 1 : 0;

    hf_completion_init(offer, text);
    for (const char *const *own = shell_commands; *own; own++) {
        if (!words->count && strncmp(*own, text, strlen(text)) == 0)
            (void)hf_buf_printf(&offer->list, "%s\n", *own);
    }
    hf_complete(tool, words->words + skip, words->count - skip, offer);
    if (skip)
        offer->due = HF_OFFER_NOTHING;
}
