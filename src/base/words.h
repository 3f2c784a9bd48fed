/* SPDX-License-Identifier: Apache-2.0 */
/* Words, and lists of them in one string, such as "kill, wait, leave". */
#ifndef HF_BASE_WORDS_H
#define HF_BASE_WORDS_H

#include <stdbool.h>
#include <string.h>

static inline bool hf_begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* The index of `word` in `list`, which may be NULL, or -1. Between two words
 * are one or more of the `separators`. */
static inline int hf_word_index(const char *list, const char *separators,
                                const char *word)
{
    for (int i = 0; list && *list; i++) {
        size_t size = strcspn(list, separators);

        if (size == strlen(word) && memcmp(list, word, size) == 0)
            return i;
        list += size + strspn(list + size, separators);
    }
    return -1;
}

#endif
