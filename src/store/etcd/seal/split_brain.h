/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what happens when two etcd clusters have the same store, as they do
 * if lost servers come back after a restore. Only for src/store/etcd; see "Two
 * clusters" in docs/internals/etcd-seal.md.
 */
#ifndef HF_STORE_ETCD_SPLIT_BRAIN_H
#define HF_STORE_ETCD_SPLIT_BRAIN_H

#include <etcd.pb-c.h>

#include "store/store.h"

struct hf_etcd;

/* The store as one cluster has it, according to its store record. */
struct hf_etcd_copy {
    uint64_t cluster;
    int64_t restored_at_ms; /* since 1970; 0 if it was never restored */
    uint32_t epoch_min;
    bool is_sealed;
    /* It was found at a member that a restore has left out. The handle sends no
     * requests there, so it cannot switch to this copy. */
    bool is_left_out;
};

/* The failed check of the older cluster. */
#define HF_ETCD_REPLACED                                                       \
    HF_CHECK_TWO_CLUSTERS                                                      \
    "the store was restored to another cluster, which replaces this one"
/* The failed check of the newer cluster, if its epoch is not the higher one. */
#define HF_ETCD_EPOCH_WAS_USED                                                 \
    HF_CHECK_TWO_CLUSTERS                                                      \
    "the cluster that this one has replaced may have used its "                \
    "epoch, or a higher one"

enum hf_etcd_resolution {
    HF_ETCD_STAY,
    HF_ETCD_SEAL_OTHER, /* stay, and write the seal into the other cluster */
    /* Stay, and seal the other cluster until it has passed our epochs. */
    HF_ETCD_RAISE_OTHER,
    HF_ETCD_SWITCHED
};

/* Give the dialer the members that `kv` lists, which is the key
 * HF_LEFT_OUT_KEY, or NULL if that does not exist. */
void hf_etcd_follow_left_out(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/*
 * Handle the copy `other`, which was found at `address`. This may seal the
 * store, or make the handle switch to the other cluster.
 */
enum hf_etcd_resolution
hf_etcd_resolve_split_brain(struct hf_etcd *etcd,
                            const struct hf_etcd_copy *other,
                            const char *address);
/*
 * Call this when the handle goes from a sealed copy to the other one. If the
 * epoch there is high enough to end the seal, the round drops it, and does not
 * look for our writes to the former cluster. Otherwise it writes the seal
 * there.
 */
void hf_etcd_take_seal_along(struct hf_etcd *etcd);

#endif
