/* SPDX-License-Identifier: Apache-2.0 */
/* Renewing and showing leases. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_LEASE_RENEW_H
#define HF_STORE_ETCD_LEASE_RENEW_H

#include "store/etcd/task.h"

/* Answer the request, or queue it. False: it has to wait. */
bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_lease_show(struct hf_etcd *etcd, struct hf_task *task);
/* Answer a request for HF_LEASE_ALL from what is known. */
void hf_etcd_show_all(struct hf_etcd *etcd, struct hf_task *task);
struct hf_time hf_etcd_renew_tend(struct hf_etcd *etcd);
void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
