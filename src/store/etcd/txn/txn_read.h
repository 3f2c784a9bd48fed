/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads etcd's answer to a transaction that txn.c has sent, and fills in the
 * branches of the request. Also has accessors for the answers to other
 * transactions. Results point into the answer. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_TXN_TXN_READ_H
#define HF_STORE_ETCD_TXN_TXN_READ_H

#include "store/etcd/task.h"

/*
 * The call to etcd for a user's transaction has ended. Answer the user's
 * request, or start it again.
 */
void hf_etcd_txn_answer(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Return the part of `answer` that belongs to one branch of the request (struct
 * hf_branch in store.h). If the reads and writes of the branch were sent
 * separately, `is_last` selects the writes.
 */
const Hf__TxnResponse *hf_etcd_branch_of(const struct hf_task *task,
                                         const Hf__TxnResponse *answer,
                                         size_t branch, bool is_last);
/* Return the answer to the operation `index`, or NULL if that is not a read. */
const Hf__RangeResponse *hf_etcd_range_at(const Hf__TxnResponse *answer,
                                          size_t index);
/*
 * Return the answer to the operation `index`, or NULL if that is not a nested
 * transaction. `answer` may be NULL.
 */
const Hf__TxnResponse *hf_etcd_txn_at(const Hf__TxnResponse *answer,
                                      size_t index);
/*
 * Returns whether the operation `index` was a delete that removed a key. For a
 * nested transaction, its first operation is examined.
 */
bool hf_etcd_has_deleted(const Hf__TxnResponse *answer, size_t index);
/*
 * Return the key that the last operation of the transaction has read, or NULL.
 * Most transactions read the key PREFIX/store there, which identifies the
 * store.
 */
const Hf__KeyValue *hf_etcd_last_read(const Hf__TxnResponse *answer);
/*
 * Convert a key of etcd to a record of store.h, which points into `from`.
 * Returns false if the key is not in the area "kv/", where the user's keys are.
 */
bool hf_etcd_record(const struct hf_etcd *etcd, const Hf__KeyValue *from,
                    struct hf_record *to);

#endif
