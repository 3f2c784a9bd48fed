/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for words, and for lists of words in one string, such as "kill, wait,
 * leave".
 */
#ifndef HF_BASE_WORDS_H
#define HF_BASE_WORDS_H

#include <stdbool.h>
#include <string.h>

/* The names of the shells that read a line as sh(1) does. */
#define HF_SHELLS "ash bash dash ksh sh zsh"

/* Return whether `start` is a prefix of `text`. */
static inline bool hf_begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* If *text begins with `word`, move it past that word and return true. */
static inline bool hf_accept(const char **text, const char *word)
{
    if (!hf_begins_with(*text, word))
        return false;
    *text += strlen(word);
    return true;
}

/*
 * Return the index of `word` in `list`, or -1 if it is not there or `list` is
 * NULL. The words of the list are separated by one or more of the characters in
 * `separators`.
 */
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

/* Return whether `word` is one of `words`, which are separated by blanks. */
static inline bool hf_is_among(const char *word, const char *words)
{
    return hf_word_index(words, " ", word) >= 0;
}

/* Copy `text` to *room, advance *room past it, and return the copy. */
static inline const char *hf_pack_text(char **room, const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = memcpy(*room, text, size);

    *room += size;
    return copy;
}

#endif
