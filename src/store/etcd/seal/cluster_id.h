/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a member with an unexpected cluster id is believed. Either
 * the whole cluster was restored or rebuilt, and the store must be sealed. Or
 * this one member was set up wrongly, and must be ignored. Only for
 * src/store/etcd; see "Another cluster id" in docs/internals/etcd-seal.md.
 */
#ifndef HF_STORE_ETCD_SEAL_CLUSTER_ID_H
#define HF_STORE_ETCD_SEAL_CLUSTER_ID_H

#include "base/err.h"
#include "store/etcd/grpc/endpoint.h"

struct hf_etcd;

/* The addresses that have shown an unexpected cluster id since the last round
 * of checks that has passed. */
struct hf_etcd_other_ids {
    struct {
        uint64_t address; /* a hash of HOST:PORT */
        uint64_t cluster;
    } at[HF_ENDPOINTS_MAX];
    size_t count;
};

/*
 * Check the cluster id of the connected member, which is in etcd->round. The
 * store was last in the cluster `expected`, which had `members` members.
 * Returns OK if the id is the expected one, or if a majority of the addresses
 * has shown it and it is not superseded. Otherwise the error is UNAVAILABLE,
 * and the caller must leave the member without drawing any conclusion from its
 * answers.
 */
enum hf_err hf_etcd_check_cluster_id(struct hf_etcd *etcd, uint64_t expected,
                                     size_t members, struct hf_error *error);

#endif
