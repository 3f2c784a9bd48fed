/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the tries that were refused without a wait, for each key and hour.
 * They must cost no commit, so this is not in the store: a shared service has
 * it in memory, and the embedded store in a file (client/refusals.h).
 * No decision depends on it.
 *
 * A key belongs to one of a fixed number of sets. A full set forgets the key
 * whose last refusal is oldest. All zero is an empty set, and any bytes are
 * safe.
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
    uint64_t last_ms; /* wall clock */
    uint32_t
        hours[HF_REFUSALS_HOURS]; /* [0]: that of last_ms; then backwards */
    char key[HF_KEY_SIZE];
};

struct hf_refusals_set {
    struct hf_refusals_row rows[HF_REFUSALS_WAYS];
};

/* The number of the key's set, below HF_REFUSALS_SETS. */
size_t hf_refusals_set_of(const char *key);
/* Count one refusal of a valid key. */
void hf_refusals_add(struct hf_refusals_set *set, const char *key,
                     struct hf_wall now);
/* Append the keys that a LIST with `refused_ms` asks for to its answer,
 * whatever its limit. Errors: NOMEM. */
enum hf_err hf_refusals_list(const struct hf_refusals_set *set,
                             struct hf_wall now, struct hf_request *list);

#endif
