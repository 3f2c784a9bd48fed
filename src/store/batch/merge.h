/* SPDX-License-Identifier: Apache-2.0 */
/* Which transactions may become one, how they do, and how each gets its own
 * answer. batch.c decides when. */
#ifndef HF_STORE_BATCH_MERGE_H
#define HF_STORE_BATCH_MERGE_H

#include "store/store.h"

/*
 * Several transactions as one. It has copies of their input, because each may
 * be cancelled and freed while the others go on. Starts zeroed.
 */
struct hf_merged {
    struct hf_store_request request;
    struct hf_store_request copies; /* only its `memory` is used */
    struct hf_branch branches[HF_STORE_BRANCHES_MAX];
};

/* Does one of the transactions write anything that the other one names? */
bool hf_merge_conflicts(const struct hf_store_request *a,
                        const struct hf_store_request *b);
/* Append the branches of `from`, for which there must be room. False: no
 * memory, and nothing was appended. */
bool hf_merge_add(struct hf_merged *merged,
                  const struct hf_store_request *from);
/* Copy the answer to the request whose branches begin at `place`. Without the
 * memory for that, its outcome is UNKNOWN. */
void hf_merge_answer(const struct hf_merged *merged, size_t place,
                     struct hf_store_request *to);
void hf_merge_clear(struct hf_merged *merged);

#endif
