/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests LEASE_RENEW and LEASE_SHOW. They are queued, so that many of
 * them share one call to etcd. Only for src/store/etcd; state.h explains the
 * terms.
 */
#ifndef HF_STORE_ETCD_LEASE_RENEW_H
#define HF_STORE_ETCD_LEASE_RENEW_H

#include "store/etcd/task.h"

/*
 * Answer a LEASE_RENEW request at once, or queue it. Returns false if it has to
 * wait for a transaction that is creating or deleting the lease record.
 */
bool hf_etcd_lease_renew(struct hf_etcd *etcd, struct hf_task *task);
/* Answer a LEASE_SHOW request at once, or queue it. */
void hf_etcd_lease_show(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Answer a LEASE_SHOW request that asks how long any lease may still last
 * (HF_LEASE_ALL). The answer is based on the leases that are known now, without
 * a call to etcd.
 */
void hf_etcd_show_all(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Send the queued requests that are due. Returns when to call this function
 * again.
 */
struct hf_time hf_etcd_renew_tick(struct hf_etcd *etcd);
/*
 * `task` is a call to etcd that combined several LEASE_RENEW or LEASE_SHOW
 * requests, and it has ended. Answer or retry each of those requests, and free
 * `task`.
 */
void hf_etcd_renew_answer(struct hf_etcd *etcd, struct hf_task *task);

#endif
