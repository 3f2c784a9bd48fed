/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a restore, which the drill takes too. docs/internals/
 * etcd-restore.md says why it is safe to stop anywhere.
 */
#ifndef LOCKCTL_CLUSTER_RESTORE_H
#define LOCKCTL_CLUSTER_RESTORE_H

#include "cmd/lockctl/cluster/snapshot.h"

struct restore {
    struct lockctl *ctl; /* these three are borrowed */
    const struct cluster_config *config;
    const struct snapshot *snapshot;
    char id[17];       /* random; the new cluster id is made from it */
    uint64_t revision; /* the new cluster starts with it */
};

/* Choose id and revision. */
enum hf_err restore_plan(struct restore *restore, struct hf_error *error);
/* Unpack the snapshot on all members, and then put it in place on each. */
enum hf_err restore_install(const struct restore *restore,
                            struct hf_error *error);
/* One try: are all members healthy? */
enum hf_err restore_check_members(const struct restore *restore,
                                  struct hf_error *error);
/* One try: does the arbiter see the restored data? CONFIG: it sees other data.
 */
enum hf_err restore_check_arbiter(const struct restore *restore,
                                  struct hf_epoch_info *info,
                                  struct hf_error *error);
/* After a try that failed with `err`: pause, or return false to give up. */
bool restore_retries(const struct restore *restore, struct hf_time first_try,
                     enum hf_err err);

#endif
