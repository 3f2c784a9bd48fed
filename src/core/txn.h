/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Store requests, as operations build them. Nothing is copied or allocated
 * between core and store: keys and values stay in the memory of the operation.
 * Private to the core.
 */
#ifndef HF_CORE_TXN_H
#define HF_CORE_TXN_H

#include "api/request.h"

struct hf_op;

/* A request to the store. */
struct hf_send {
    struct hf_store_request store; /* first, so that it can be cast back */
    struct hf_op *op; /* NULL: the watch of a queue, see core/op.h */
    bool out;         /* the store has it */
    struct hf_time sent_at;
};

/* A transaction with one branch. */
struct hf_txn {
    struct hf_send send; /* first */
    struct hf_branch branch;
    struct hf_condition conditions[HF_STORE_CONDITIONS_MAX];
    struct hf_action then[HF_STORE_ACTIONS_MAX];
    struct hf_action otherwise[HF_STORE_ACTIONS_MAX];
};

enum hf_side { HF_THEN, HF_OTHERWISE };

/* Start an empty transaction, and free the previous answer. */
void hf_txn_begin(struct hf_txn *txn);
void hf_txn_if_absent(struct hf_txn *txn, const char *key);
void hf_txn_if_unchanged(struct hf_txn *txn, const char *key,
                         uint64_t revision);
void hf_txn_if_prefix_absent(struct hf_txn *txn, const char *prefix);
void hf_txn_put(struct hf_txn *txn, enum hf_side side, const char *key,
                const char *value, size_t size, hf_lease_id lease);
void hf_txn_delete(struct hf_txn *txn, enum hf_side side, const char *key);
void hf_txn_delete_prefix(struct hf_txn *txn, enum hf_side side,
                          const char *prefix);
/* Returns the index of the action, for hf_txn_record and hf_txn_list_of. */
size_t hf_txn_get(struct hf_txn *txn, enum hf_side side, const char *key);
void hf_txn_list(struct hf_txn *txn, enum hf_side side, const char *prefix,
                 uint32_t limit);

/* In the order of their paths, behind the path `after`, which may be "". */
void hf_txn_range(struct hf_txn *txn, enum hf_side side, const char *prefix,
                  const char *after, uint32_t limit);
void hf_txn_count(struct hf_txn *txn, enum hf_side side, const char *prefix);
/* Has a range more records than it has returned? Then `after` becomes the last
 * path. It has `size` bytes. */
bool hf_range_goes_on(const struct hf_action_result *range, char *after,
                      size_t size);

/* After COMMITTED: results of the side that was executed. NULL: no record. */
const struct hf_record *hf_txn_record(const struct hf_txn *txn, size_t index);
const struct hf_action_result *hf_txn_list_of(const struct hf_txn *txn,
                                              size_t index);

#endif
