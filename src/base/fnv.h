/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The 64-bit FNV-1a hash (draft-eastlake-fnv). It is used to derive short
 * names, and as a checksum, for example to detect partly written files. If an
 * attacker can choose the input, use siphash.h instead.
 */
#ifndef HF_BASE_FNV_H
#define HF_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define HF_FNV_START UINT64_C(0xcbf29ce484222325)

/*
 * Continue a hash with these bytes. `hash` is HF_FNV_START, or the result for
 * the preceding bytes.
 */
static inline uint64_t hf_fnv(uint64_t hash, const void *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ ((const uint8_t *)bytes)[i]) * UINT64_C(0x100000001b3);
    return hash;
}

/* Continue a hash with a text and its NUL, which sets it apart from the next.
 */
static inline uint64_t hf_fnv_text(uint64_t hash, const char *text)
{
    return hf_fnv(hash, text, strlen(text) + 1);
}

#endif
