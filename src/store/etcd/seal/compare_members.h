/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that the members of the cluster have the same data, and seals the
 * store if they do not. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_SEAL_COMPARE_MEMBERS_H
#define HF_STORE_ETCD_SEAL_COMPARE_MEMBERS_H

#include "base/time.h"

struct hf_etcd;

/*
 * Begin a comparison at the newest known revision, unless one is running. With
 * only one address there is nothing to compare.
 */
void hf_etcd_comparison_start(struct hf_etcd *etcd);
/*
 * Continue the comparison. When it ends, checks.members_agree is updated.
 * Returns when to call this function again.
 */
struct hf_time hf_etcd_comparison_tick(struct hf_etcd *etcd);
/* Returns whether the comparison still waits for any member. */
bool hf_etcd_comparison_is_running(const struct hf_etcd *etcd);
/* Returns whether it waits for the first lookup of a member's name. */
bool hf_etcd_comparison_awaits_lookup(const struct hf_etcd *etcd);
/* Abort the comparison, if one is running, and close its connections. */
void hf_etcd_comparison_stop(struct hf_etcd *etcd);

#endif
