/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates a transaction of store.h into a transaction of etcd, and sends it.
 * txn_read.h handles the answer. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_TXN_TXN_H
#define HF_STORE_ETCD_TXN_TXN_H

#include "store/etcd/task.h"

/*
 * Send the transaction of the task's request. Returns false if the request has
 * to wait. That happens if memory ran out, or if the request uses a lease whose
 * lease record is being created or deleted by another transaction.
 */
bool hf_etcd_txn_send(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Send a peek for the task: a call that only reads the current revision and the
 * key PREFIX/store, which identifies the store. `peek` says what then happens
 * to the request.
 */
void hf_etcd_peek(struct hf_etcd *etcd, struct hf_task *task,
                  enum hf_task_peek peek);

#endif
