/* SPDX-License-Identifier: Apache-2.0 */
/*
 * SipHash-2-4 (Aumasson and Bernstein, 2012), a keyed hash for short texts.
 * Only somebody who knows the key can compute it, so it serves as a message
 * authentication code. It is not meant for passwords or files.
 */
#ifndef HF_BASE_SIPHASH_H
#define HF_BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

enum { HF_SIPHASH_KEY_SIZE = 16 };

/* Return the hash of `size` bytes of `text`. */
uint64_t hf_siphash(const uint8_t key[HF_SIPHASH_KEY_SIZE], const void *text,
                    size_t size);

#endif
