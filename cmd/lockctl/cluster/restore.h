/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of restoring an etcd cluster from a snapshot, which `lockctl
 * cluster restore` and `lockctl cluster drill` share.
 * docs/internals/etcd-restore.md explains why a restore can safely be
 * interrupted anywhere.
 */
#ifndef LOCKCTL_CLUSTER_RESTORE_H
#define LOCKCTL_CLUSTER_RESTORE_H

#include "cmd/lockctl/cluster/snapshot.h"

struct restore {
    struct lockctl *ctl; /* The three pointers are borrowed. */
    const struct cluster_config *config;
    const struct snapshot *snapshot;
    /* Random hex digits, from which etcd derives the new cluster id. */
    char id[17];
    uint64_t revision; /* the revision at which the new cluster starts */
    /* The highest epoch that the lost cluster has used according to its
     * witnesses (witness.h), or 0. The restored cluster must start a higher
     * epoch. */
    uint32_t lost_epoch;
};

/* Chooses `id` and `revision`. Errors: UNAVAILABLE. */
enum hf_err restore_plan(struct restore *restore, struct hf_error *error);
/* Unpacks the snapshot on all members, and only then replaces the data of each.
 * The members must be stopped. Errors: UNAVAILABLE, NOMEM. */
enum hf_err restore_install(const struct restore *restore,
                            struct hf_error *error);
/* Checks once that every member answers a linearizable read. Errors: those of
 * cluster_config_etcdctl. */
enum hf_err restore_check_members(const struct restore *restore,
                                  struct hf_error *error);
/*
 * Checks once that the arbiter sees the restored data, and puts the epoch that
 * the arbiter reports into *info. Errors: CONFIG if the arbiter sees other
 * data; those of cluster_config_epoch.
 */
enum hf_err restore_check_arbiter(const struct restore *restore,
                                  struct hf_epoch_info *info,
                                  struct hf_error *error);
/*
 * Decides whether to repeat a check that returned `err`. If the error is
 * temporary and less than five minutes have passed since `first_try`, pauses
 * briefly and returns true.
 */
bool restore_retries(const struct restore *restore, struct hf_time first_try,
                     enum hf_err err);

#endif
