/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether the cluster has lost data, and seals the store if it has.
 * Only for src/store/etcd; state.h explains the other terms.
 *
 * epoch_min is the lowest epoch that may be used. The store record holds
 * epoch_min and the seal. A round is the series of calls (cluster.h) whose
 * answers are checked here.
 */
#ifndef HF_STORE_ETCD_SEAL_SEAL_H
#define HF_STORE_ETCD_SEAL_SEAL_H

#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/seal/split_brain.h"

/* The part of the store record that describes a seal. */
struct hf_etcd_seal {
    /* The check that has failed, or "" if the store is not sealed. */
    char failed[HF_ETCD_FAILED_SIZE];
    /* The last epoch that the sealing handle saw without a seal. */
    uint32_t last_seen;
    int64_t ttl_ms; /* the longest TTL that any handle has reported */
};

enum hf_etcd_verdict {
    /* The store record is up to date, whether it is sealed or not. */
    HF_ETCD_VERDICT_USE,
    HF_ETCD_VERDICT_WRITE, /* the store record must be written first */
    HF_ETCD_VERDICT_ERROR
};
/*
 * Run the checks on the answers in etcd->round and on the store record `kv`,
 * which is NULL if the cluster has none. With HF_ETCD_VERDICT_WRITE,
 * etcd->round has the record to write. With HF_ETCD_VERDICT_ERROR, `error` says
 * why the cluster cannot be used.
 */
enum hf_etcd_verdict hf_etcd_evaluate_round(struct hf_etcd *etcd,
                                            const Hf__KeyValue *kv,
                                            struct hf_error *error);
/*
 * Returns whether `kv`, the store record of the other cluster `cluster`, shows
 * that an arbiter has used our store there. If so, fills in `copy`.
 */
bool hf_etcd_read_copy(const struct hf_etcd *etcd, uint64_t cluster,
                       const Hf__KeyValue *kv, struct hf_etcd_copy *copy);
/*
 * Seal the store, unless it is sealed already. The formatted text must have the
 * form "CHECK: what was found". The seal is saved in the state file at once,
 * and the next round writes it to etcd.
 */
void hf_etcd_seal(struct hf_etcd *etcd, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Seal the store, even if it is sealed already, until an epoch above `epoch`
 * begins. */
void hf_etcd_seal_above(struct hf_etcd *etcd, uint32_t epoch,
                        const char *failed);
/*
 * Returns whether a transaction that starts `epoch` must also write the store
 * record. That is so if the transaction raises epoch_min, lifts a seal, or
 * starts the store's first epoch.
 */
bool hf_etcd_is_new_epoch(const struct hf_etcd *etcd, uint32_t epoch);
/*
 * Build the value of the store record. If `epoch_min` is not 0, the record has
 * that epoch and no seal; this is for a transaction that starts the epoch. With
 * 0, it is the record that HF_ETCD_VERDICT_WRITE asks for.
 */
ProtobufCBinaryData hf_etcd_identity_value(struct hf_build *build,
                                           uint32_t epoch_min);
/*
 * Build the value that seals another cluster, whose store record is `kv`, with
 * the check `failed`. Its next epoch will be at least `epoch_min`. The value is
 * empty if memory ran out.
 */
ProtobufCBinaryData hf_etcd_sealed_value(struct hf_build *build,
                                         const Hf__KeyValue *kv,
                                         const char *failed,
                                         uint32_t epoch_min);

#endif
