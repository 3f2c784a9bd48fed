/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Suggests the known word that is closest to a misspelled one; see
 * base/spelling.h.
 */
#include "base/spelling.h"

#include <stdbool.h>
#include <string.h>
#include <sys/param.h>

enum { WORD_MAX = 63, BEGINNING_MIN = 3 };

/*
 * Return the edit distance of two words: how many letters must be inserted,
 * deleted, replaced or swapped with a neighbor (optimal string alignment).
 * Returns `limit` + 1 if the distance is above `limit`, or if a word is too
 * long.
 */
static unsigned int distance(const char *a, size_t a_size, const char *b,
                             size_t b_size, unsigned int limit)
{
    unsigned int rows[3][WORD_MAX + 1];
    unsigned int *before_last = rows[0];
    unsigned int *last = rows[1];
    unsigned int *row = rows[2];

    if (a_size > WORD_MAX || b_size > WORD_MAX)
        return limit + 1;
    for (size_t j = 0; j <= b_size; j++)
        last[j] = (unsigned int)j;
    for (size_t i = 1; i <= a_size; i++) {
        unsigned int *free_row = before_last;

        row[0] = (unsigned int)i;
        for (size_t j = 1; j <= b_size; j++) {
            row[j] = MIN(last[j - 1] + (a[i - 1] != b[j - 1]),
                         MIN(last[j], row[j - 1]) + 1);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                row[j] = MIN(row[j], before_last[j - 2] + 1);
        }
        before_last = last;
        last = row;
        row = free_row;
    }
    return MIN(last[b_size], limit + 1);
}

void hf_spelling_begin(struct hf_spelling *spelling, const char *word)
{
    size_t near = MAX(1, MIN(3, strlen(word) / 3));

    *spelling =
        (struct hf_spelling){.word = word, .distance = (unsigned int)near + 1};
}

/*
 * Return whether one word begins with the other, as "max-runtime" does with
 * "max-run". Such a pair counts as the weakest acceptable match.
 */
static bool shares_beginning(const char *a, size_t a_size, const char *b,
                             size_t b_size)
{
    size_t common = MIN(a_size, b_size);

    return common >= BEGINNING_MIN && memcmp(a, b, common) == 0;
}

void hf_spelling_offer_bytes(struct hf_spelling *spelling, const char *known,
                             size_t size)
{
    size_t word_size = strlen(spelling->word);
    unsigned int found =
        distance(spelling->word, word_size, known, size, spelling->distance);

    if (!spelling->best &&
        shares_beginning(spelling->word, word_size, known, size))
        found = MIN(found, spelling->distance - 1);
    if (found < spelling->distance) {
        spelling->distance = found;
        spelling->best = known;
        spelling->best_size = size;
    }
}

void hf_spelling_offer(struct hf_spelling *spelling, const char *known)
{
    hf_spelling_offer_bytes(spelling, known, strlen(known));
}
