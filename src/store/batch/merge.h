/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Combines several transactions into one, and gives each its own part of the
 * answer. It also says which transactions may be combined. batch.c decides when
 * to do so.
 */
#ifndef HF_STORE_BATCH_MERGE_H
#define HF_STORE_BATCH_MERGE_H

#include "store/store.h"

enum { HF_KEY_FILTER_WORDS = 128 };

/* A Bloom filter of keys and prefixes. It is empty if it is zero. */
struct hf_key_filter {
    uint64_t bits[HF_KEY_FILTER_WORDS];
    bool has_all; /* It has a prefix that the bits cannot stand for. */
};

/*
 * Several transactions combined into one. It contains copies of their input,
 * because one of them may be cancelled and freed while the others are still in
 * flight. Initialize it with zeros.
 */
struct hf_merged {
    struct hf_store_request request;
    /* Only its `memory` is used, as an arena for the copies. */
    struct hf_store_request copies;
    struct hf_branch branches[HF_STORE_BRANCHES_MAX];
    struct hf_key_filter named;
    struct hf_key_filter written;
};

/*
 * Returns whether either transaction writes a key that the other one names in a
 * condition, a read or a write. Such transactions must not be combined.
 */
bool hf_merge_conflicts(const struct hf_merged *merged,
                        const struct hf_store_request *other);
/*
 * Append copies of the branches of `from`. The total must not exceed
 * HF_STORE_BRANCHES_MAX. Returns false, and appends nothing, if memory ran out.
 */
bool hf_merge_add(struct hf_merged *merged,
                  const struct hf_store_request *from);
/*
 * Give the request `to` its own part of the combined answer. `place` is the
 * index of its first branch in the combined transaction. If memory runs out,
 * the outcome of `to` is UNKNOWN.
 */
void hf_merge_answer(const struct hf_merged *merged, size_t place,
                     struct hf_store_request *to);
/* Free the copies and the combined answer, but not `merged` itself. */
void hf_merge_clear(struct hf_merged *merged);

#endif
