/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers with which operations build transactions for the store. Except in
 * hf_txn_get_extra, nothing is copied: keys and values must stay valid,
 * normally in the operation, until the store has answered. Exceeding the
 * store's limit on conditions or actions fails an assertion. Private to the
 * core.
 */
#ifndef HF_CORE_TXN_H
#define HF_CORE_TXN_H

#include "api/request.h"

struct hf_op;

/* A request to the store. */
struct hf_send {
    /* The first member, so that the store's answer can be cast to this
     * struct. */
    struct hf_store_request store;
    struct hf_op *op; /* NULL for the watch of a wait queue */
    /* The request was sent, and is neither answered nor cancelled. */
    bool out;
    struct hf_time sent_at;
};

struct hf_txn_extra;

/* A transaction with one branch (a set of conditions with its two lists of
 * actions), and possibly extra reads. Initialize it with zeros. */
struct hf_txn {
    struct hf_send send;
    struct hf_branch branch;
    struct hf_condition conditions[HF_STORE_CONDITIONS_MAX];
    struct hf_action then[HF_STORE_ACTIONS_MAX];
    struct hf_action otherwise[HF_STORE_ACTIONS_MAX];
    struct hf_txn_extra *extra; /* NULL until the first extra read */
    size_t extra_count;
};

/*
 * The actions of HF_THEN run if all conditions hold; otherwise those of
 * HF_OTHERWISE run.
 */
enum hf_side { HF_THEN, HF_OTHERWISE };

/* Start an empty transaction, and free the previous answer. */
void hf_txn_begin(struct hf_txn *txn);

/* Add the condition that `key` does not exist. */
void hf_txn_if_absent(struct hf_txn *txn, const char *key);
/* Add the condition that `key` was last written at `revision`. */
void hf_txn_if_unchanged(struct hf_txn *txn, const char *key,
                         uint64_t revision);
/* Add the condition that no key begins with `prefix`. */
void hf_txn_if_prefix_absent(struct hf_txn *txn, const char *prefix);

/* Add a put, which attaches the key to `lease` unless that is 0. */
void hf_txn_put(struct hf_txn *txn, enum hf_side side, const char *key,
                const char *value, size_t size, hf_lease_id lease);
/* Add the deletion of one key, which need not exist. */
void hf_txn_delete(struct hf_txn *txn, enum hf_side side, const char *key);
/* Add the deletion of all keys that begin with `prefix`. */
void hf_txn_delete_prefix(struct hf_txn *txn, enum hf_side side,
                          const char *prefix);

/*
 * Add a read of one key. Returns the index of the action, for hf_txn_record and
 * hf_txn_list_of.
 */
size_t hf_txn_get(struct hf_txn *txn, enum hf_side side, const char *key);

/* Add a read of the `limit` oldest records with this prefix. */
void hf_txn_list(struct hf_txn *txn, enum hf_side side, const char *prefix,
                 uint32_t limit);

/*
 * Add a read of up to `limit` records with this prefix, in the order of their
 * paths. It begins after the path `after`, which may be "".
 */
void hf_txn_range(struct hf_txn *txn, enum hf_side side, const char *prefix,
                  const char *after, uint32_t limit);

/* Add a count of the records with this prefix. */
void hf_txn_count(struct hf_txn *txn, enum hf_side side, const char *prefix);

/*
 * Return whether a range read has left out records because of its limit. If so,
 * copy the last path that it returned to `after`, which has `size` bytes.
 */
bool hf_range_goes_on(const struct hf_action_result *range, char *after,
                      size_t size);

/*
 * Get the result of the action `index` on the side that was executed. The
 * outcome must be COMMITTED. hf_txn_record returns the first record that the
 * action found, or NULL.
 */
const struct hf_record *hf_txn_record(const struct hf_txn *txn, size_t index);
const struct hf_action_result *hf_txn_list_of(const struct hf_txn *txn,
                                              size_t index);

/* ---- extra reads --------------------------------------------------------- */

/* The most extra reads. Together with a full branch they must stay within 100
 * reads, because a larger transaction would cost a commit on etcd. */
enum { HF_TXN_EXTRA_MAX = 78 };

/*
 * Add a read of one key for which the branch has no room. The branch must be
 * complete, and have no conditions. Unlike other keys, `key` is copied; it must
 * fit into HF_PATH_SIZE bytes. Returns false if there is no memory.
 */
bool hf_txn_get_extra(struct hf_txn *txn, const char *key);

/* Return the record that the extra read `index`, counted from 0, has found, or
 * NULL. The outcome must be COMMITTED. */
const struct hf_record *hf_txn_extra_record(const struct hf_txn *txn,
                                            size_t index);

/* Free the memory for extra reads, if there is any, when `txn` is no longer
 * needed. */
void hf_txn_free_extra(struct hf_txn *txn);

#endif
