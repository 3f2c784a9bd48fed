/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts, for each key and hour, the requests that found the key busy and did
 * not wait. Such a refusal must not cost a write to the store, so the counts
 * are kept elsewhere. An arbiter keeps them in memory. Without an arbiter, they
 * are kept in a file (client/local/refusals.h). No lock decision depends on
 * them.
 *
 * The table is set-associative: a key belongs to one of a fixed number of sets,
 * and a full set forgets the key whose last refusal is oldest. A set of zeros
 * is empty. The functions tolerate any bytes in a set, such as those of a
 * damaged file.
 */
#ifndef HF_API_REFUSALS_H
#define HF_API_REFUSALS_H

#include "api/request.h"

enum {
    HF_REFUSALS_SETS = 128,
    HF_REFUSALS_WAYS = 8,
    HF_REFUSALS_HOURS = 7 * 24 + 1
};

struct hf_refusals_row {
    uint64_t last_ms; /* the time of the last refusal, in ms since 1970 */
    /* The count for each hour. Index 0 is the hour of last_ms, 1 the hour
     * before, and so on. */
    uint32_t hours[HF_REFUSALS_HOURS];
    char key[HF_KEY_SIZE];
};

struct hf_refusals_set {
    struct hf_refusals_row rows[HF_REFUSALS_WAYS];
};

/* Return the index of the key's set, below HF_REFUSALS_SETS. */
size_t hf_refusals_set_of(const char *key);

/* Count one refusal of a valid key. */
void hf_refusals_add(struct hf_refusals_set *set, const char *key,
                     struct hf_wall now);

/*
 * `list` is a LIST request with `refused_ms`. Append to its answer each key of
 * `set` that begins with the request's prefix and was refused within the last
 * `refused_ms` milliseconds. The request's limit is not applied. Errors: NOMEM.
 */
enum hf_err hf_refusals_list(const struct hf_refusals_set *set,
                             struct hf_wall now, struct hf_request *list);

#endif
