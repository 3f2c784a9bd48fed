/* SPDX-License-Identifier: Apache-2.0 */
/*
 * "Did you mean ...?": finds the word in a list that is most similar to a
 * misspelled one.
 *
 *     hf_spelling_begin(&spelling, "tttl");
 *     for (each known word)
 *         hf_spelling_offer(&spelling, word);
 *     if (spelling.best)
 *         ... "did you mean spelling.best?"
 */
#ifndef HF_BASE_SPELLING_H
#define HF_BASE_SPELLING_H

#include <stddef.h>

struct hf_spelling {
    const char *word;
    const char *best; /* the best match so far, the first of equals; or NULL */
    size_t best_size;
    unsigned int distance; /* a better match must be below this */
};

/* A match may differ by a third of the word's letters, at least 1, at most 3;
 * or one of the two begins with the other, which must have 3 letters. */
void hf_spelling_begin(struct hf_spelling *spelling, const char *word);
void hf_spelling_offer(struct hf_spelling *spelling, const char *known);
/* The same for a word that has no NUL; `best` then has none either. */
void hf_spelling_offer_bytes(struct hf_spelling *spelling, const char *known,
                             size_t size);

#endif
