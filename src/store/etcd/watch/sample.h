/* SPDX-License-Identifier: Apache-2.0 */
/* A sample of the keys, which tells where a page of a list probably ends. Only
 * for src/store/etcd. */
#ifndef HF_STORE_ETCD_WATCH_SAMPLE_H
#define HF_STORE_ETCD_WATCH_SAMPLE_H

#include "store/etcd/task.h"

static inline struct hf_bytes hf_etcd_bytes(ProtobufCBinaryData data)
{
    return (struct hf_bytes){(const char *)data.data, data.len};
}

/* The watch or the sweep shows this key, or that it was deleted. */
void hf_etcd_sample(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/* Move the end of a range with a limit closer, if many keys follow. True: then
 * an answer whose count is not above the limit may be incomplete. */
bool hf_etcd_narrow(const struct hf_etcd *etcd, Hf__RangeRequest *range);
void hf_etcd_samples_free(struct hf_etcd *etcd);

#endif
