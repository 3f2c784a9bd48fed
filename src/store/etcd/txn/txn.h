/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a transaction of store.h as a transaction of etcd. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_TXN_TXN_H
#define HF_STORE_ETCD_TXN_TXN_H

#include "store/etcd/task.h"

/* False: it has to wait for another transaction of the same lease. */
bool hf_etcd_txn_send(struct hf_etcd *etcd, struct hf_task *task);
/* Read the identity and the revision, and go on as task->probe says. */
void hf_etcd_probe(struct hf_etcd *etcd, struct hf_task *task,
                   enum hf_task_probe probe);

#endif
