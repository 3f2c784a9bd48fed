/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sample of the keys in etcd, which is used to estimate where a page of a
 * range read ends. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_WATCH_SAMPLE_H
#define HF_STORE_ETCD_WATCH_SAMPLE_H

#include "store/etcd/task.h"

/* Convert protobuf's type for bytes to the store's. Nothing is copied. */
static inline struct hf_bytes hf_etcd_bytes(ProtobufCBinaryData data)
{
    return (struct hf_bytes){(const char *)data.data, data.len};
}

/*
 * Update the sample with a key that the watch has reported, or that the sweep
 * (see lease/sweep.h) has read. `kv` may be the event of a delete.
 */
void hf_etcd_sample(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/*
 * Shorten the key range of a read that has a limit, if the sample shows that
 * the range contains far more keys than the limit. Returns true if the range
 * was shortened. The sample gives only an estimate, so the shorter range may
 * have too few keys. Unless etcd counts more keys in it than the limit, the
 * caller must assume that further keys follow it. The new range_end is valid
 * until the sample changes.
 */
bool hf_etcd_narrow(const struct hf_etcd *etcd, Hf__RangeRequest *range);
/* Free the sample when the handle is closed. */
void hf_etcd_samples_free(struct hf_etcd *etcd);

#endif
