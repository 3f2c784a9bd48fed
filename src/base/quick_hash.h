/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A multiplicative hash of whole words, several times as fast as siphash.h. It
 * is for caches and filters in memory where a collision costs only a bounded
 * amount of work: collisions are easy to construct, and the result depends on
 * the byte order.
 */
#ifndef HF_BASE_QUICK_HASH_H
#define HF_BASE_QUICK_HASH_H

#include <string.h>

#include "base/fnv.h"

static inline uint32_t hf_quick_hash(const char *bytes, size_t size)
{
    const uint64_t golden_ratio = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = size;

    for (uint64_t word; size >= sizeof(word); size -= sizeof(word)) {
        memcpy(&word, bytes, sizeof(word));
        bytes += sizeof(word);
        hash = (hash ^ hash >> 32 ^ word) * golden_ratio;
    }
    hash = hf_fnv(hash ^ hash >> 32, bytes, size);
    return (uint32_t)(hash * golden_ratio >> 32);
}

#endif
