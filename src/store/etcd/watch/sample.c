/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sorted sample of the keys in etcd; see sample.h. Whatever the limit of a
 * read is, etcd counts all keys up to the end of its range, and makes all
 * writes wait while it counts. Counting 250,000 keys takes 75 ms. So the sample
 * is used to shorten the range of a read to about twice its limit, plus a few
 * hundred keys. If the shortened range has too few keys, the read is repeated
 * with the whole range.
 */
#include "store/etcd/watch/sample.h"

#include <stdlib.h>
#include <string.h>

#include "store/check.h"
#include "store/etcd/state.h"
#include "store/etcd/watch/cache.h"

enum { ONE_IN = 128, SAMPLES_MAX = 32768 };

/* Return the index of the first sampled key that is not less than `key`. */
static size_t find(const struct hf_etcd *etcd, struct hf_bytes key)
{
    size_t low = 0, high = etcd->sample_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (hf_bytes_compare(hf_etcd_bytes(etcd->samples[middle]), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void hf_etcd_sample(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    struct hf_bytes key = hf_etcd_bytes(kv->key);
    ProtobufCBinaryData *at;
    uint8_t *copy;
    size_t behind;

    if (!key.size || key.size > HF_STORE_KEY_BYTES_MAX ||
        (hf_etcd_key_hash(etcd, key) >> 1) % ONE_IN)
        return;
    if (!etcd->samples)
        etcd->samples = calloc(SAMPLES_MAX, sizeof(*at));
    if (!etcd->samples)
        return;
    at = &etcd->samples[find(etcd, key)];
    behind = etcd->sample_count - (size_t)(at - etcd->samples);
    if (behind && hf_bytes_compare(hf_etcd_bytes(*at), key) == 0) {
        free(at->data);
        memmove(at, at + 1, --behind * sizeof(*at));
        etcd->sample_count--;
    }
    copy = kv->create_revision && etcd->sample_count < SAMPLES_MAX
               ? malloc(key.size)
               : NULL;
    if (!copy)
        return;
    memmove(at + 1, at, behind * sizeof(*at));
    *at = (ProtobufCBinaryData){key.size, copy};
    memcpy(copy, key.data, key.size);
    etcd->sample_count++;
}

bool hf_etcd_narrow(const struct hf_etcd *etcd, Hf__RangeRequest *range)
{
    size_t at = find(etcd, hf_etcd_bytes(range->key)) +
                2 * (size_t)range->limit / ONE_IN + 4;

    if (at >= etcd->sample_count ||
        hf_bytes_compare(hf_etcd_bytes(etcd->samples[at]),
                         hf_etcd_bytes(range->range_end)) >= 0)
        return false;
    range->range_end = etcd->samples[at];
    return true;
}

void hf_etcd_samples_free(struct hf_etcd *etcd)
{
    for (size_t i = 0; i < etcd->sample_count; i++)
        free(etcd->samples[i].data);
    free(etcd->samples);
}
