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
    /* The best match so far, or NULL. Of equally good words the first is
     * kept. */
    const char *best;
    size_t best_size;
    /* A word needs an edit distance below this to become `best`. */
    unsigned int distance;
};

/*
 * Begin a search for words similar to `word`. A known word is similar if its
 * edit distance from `word` is within a limit. The limit is a third of the
 * length of `word`, but at least 1 and at most 3. A known word is also similar
 * if one of the two words begins with the other, and the shorter has at least 3
 * letters.
 */
void hf_spelling_begin(struct hf_spelling *spelling, const char *word);

/*
 * Compare one known word. It must stay valid, because `best` may point to it.
 */
void hf_spelling_offer(struct hf_spelling *spelling, const char *known);

/*
 * Like hf_spelling_offer, for a word without a NUL. `best` may then lack a NUL
 * too, so use `best_size`.
 */
void hf_spelling_offer_bytes(struct hf_spelling *spelling, const char *known,
                             size_t size);

#endif
