/* SPDX-License-Identifier: Apache-2.0 */
/* The requests about a store's epoch and its shard map. */
#ifndef HF_API_EPOCH_H
#define HF_API_EPOCH_H

#include "api/hold.h"
#include "api/shard_map.h"

/*
 * The advice in every message about an empty etcd cluster. It names both
 * `restore` and `init`, because a new cluster looks the same as one that has
 * lost all its data. Append the name of the cluster, or "NAME".
 */
#define HF_EMPTY_CLUSTER_ADVICE                                                \
    "after a loss of data, run lockctl cluster restore; only if the cluster "  \
    "is new or has no snapshot, run lockctl cluster init "

struct hf_epoch_info {
    bool exists;
    uint32_t epoch;
    bool sealed; /* The store grants nothing until the epoch is advanced. */
    char store_id[33];
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t at_wall_ms;
    uint64_t revision; /* the revision of the epoch record */
    uint64_t store_revision;
    /* The last epoch that began after a loss of data, or 0; and the revision
     * after which that epoch began. */
    uint32_t restored_epoch;
    uint64_t restored_after;
    /* How long an advance of the epoch would wait for the existing leases to
     * end. */
    int64_t longest_lease_ms;
    char name[HF_HOST_SIZE]; /* the name of the cluster */
    uint32_t next;           /* the epoch that an advance would choose */
    /* All zero unless the store is an etcd cluster. */
    struct hf_store_checks checks;
};

struct hf_epoch_show_in {
    bool skip_leases; /* do not compute longest_lease_ms */
};

struct hf_advance_in {
    /* The revision of the store's epoch record as the operator has last seen
     * it. The request to raise the epoch fails if the record has changed
     * since. */
    uint64_t revision;
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    /* The name of the cluster; used only for its first epoch. */
    char name[HF_HOST_SIZE];
    uint32_t above; /* choose a higher epoch than this */
    /* Raise the epoch even if the store has lost data, and there is no record
     * elsewhere of the epochs that it had used. The new epoch may then repeat
     * an earlier one. */
    bool unwitnessed;
    bool now; /* do not wait for leases */
};

struct hf_map_out {
    struct hf_map_info *items; /* exactly one item */
    size_t count;
};

#endif
