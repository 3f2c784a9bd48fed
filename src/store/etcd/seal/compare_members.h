/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the members of the cluster have the same data. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_SEAL_COMPARE_MEMBERS_H
#define HF_STORE_ETCD_SEAL_COMPARE_MEMBERS_H

#include "base/time.h"

struct hf_etcd;

void hf_etcd_agree_start(struct hf_etcd *etcd);
struct hf_time hf_etcd_agree_tend(struct hf_etcd *etcd);
bool hf_etcd_agree_is_running(const struct hf_etcd *etcd);
void hf_etcd_agree_stop(struct hf_etcd *etcd);

#endif
