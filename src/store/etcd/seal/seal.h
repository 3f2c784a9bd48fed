/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether the cluster has lost data, and seals the store if so. Only
 * for src/store/etcd. */
#ifndef HF_STORE_ETCD_SEAL_SEAL_H
#define HF_STORE_ETCD_SEAL_SEAL_H

#include "store/etcd/pb.h"
#include "store/etcd/seal/last_seen.h"

/* Why the store is sealed, as its record says. */
struct hf_etcd_seal {
    char failed[HF_ETCD_FAILED_SIZE]; /* "": it is not */
    uint32_t last_seen; /* the last open epoch that the sealing handle saw */
    int64_t ttl_ms;     /* the longest TTL that any handle has reported */
};

enum hf_etcd_verdict {
    HF_VERDICT_USE,   /* the record is right, sealed or not */
    HF_VERDICT_WRITE, /* it has to be written first */
    HF_VERDICT_ERROR
};
/* Judge etcd->round and the record of the store; NULL: there is none. */
enum hf_etcd_verdict hf_etcd_judge(struct hf_etcd *etcd, const Hf__KeyValue *kv,
                                   struct hf_error *error);
/* Seal the store unless it is sealed. The text is "CHECK: what was found". */
void hf_etcd_seal(struct hf_etcd *etcd, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Does a transaction that puts this epoch into use write the record? */
bool hf_etcd_is_new_epoch(const struct hf_etcd *etcd, uint32_t epoch);
/* The record with another epoch_min and no seal, for a transaction. With 0, the
 * record that the verdict WRITE asks for. */
ProtobufCBinaryData hf_etcd_identity_value(struct hf_build *build,
                                           uint32_t epoch_min);

#endif
