/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps room in etcd, by compaction and by refusing new records. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_SPACE_H
#define HF_STORE_ETCD_SPACE_H

#include "store/etcd/task.h"

/* Ask for the size if that is due, and return when to call this again. */
struct hf_time hf_etcd_space_tend(struct hf_etcd *etcd);
void hf_etcd_space_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Any call has ended, perhaps for lack of space. */
void hf_etcd_space_hear(struct hf_etcd *etcd, const struct hf_rpc *call);
/* True: there is no room for the request, and it was answered as FAILED. */
bool hf_etcd_space_refuses(struct hf_etcd *etcd, struct hf_task *task);

void hf_etcd_guard_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
