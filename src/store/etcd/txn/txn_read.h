/* SPDX-License-Identifier: Apache-2.0 */
/* From etcd's answer to the branches of a transaction. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_TXN_TXN_READ_H
#define HF_STORE_ETCD_TXN_TXN_READ_H

#include "store/etcd/task.h"

void hf_etcd_txn_answer(struct hf_etcd *etcd, struct hf_task *task);
/* The answer of one branch: what it read, or (`is_last`) what it wrote. */
const Hf__TxnResponse *hf_etcd_branch_of(const struct hf_task *task,
                                         const Hf__TxnResponse *answer,
                                         size_t branch, bool is_last);
/* The answer to operation `index`; NULL if that is not a read. */
const Hf__RangeResponse *hf_etcd_range_at(const Hf__TxnResponse *answer,
                                          size_t index);
/* The same for a transaction; `answer` may be NULL. */
const Hf__TxnResponse *hf_etcd_txn_at(const Hf__TxnResponse *answer,
                                      size_t index);
/* Was that operation, or the first one in it, a delete that found a key? */
bool hf_etcd_has_deleted(const Hf__TxnResponse *answer, size_t index);
/* The record of the store, where a transaction has read it last; or NULL. */
const Hf__KeyValue *hf_etcd_identity_in(const Hf__TxnResponse *answer);
/* A record as the user knows it. False: it is none of the user's. */
bool hf_etcd_record(const struct hf_etcd *etcd, const Hf__KeyValue *from,
                    struct hf_record *to);

#endif
