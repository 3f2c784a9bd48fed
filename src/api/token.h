/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fencing token: epoch << 48 | revision, a positive signed 64-bit integer.
 * Pure arithmetic. Clients may use this header.
 */
#ifndef HF_API_TOKEN_H
#define HF_API_TOKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_EPOCH_MAX UINT32_C(32767)
#define HF_REVISION_MAX ((UINT64_C(1) << 48) - 1)
/* Nothing is granted beyond this. A revision this high can only be a fault. */
#define HF_REVISION_GRANT_MAX (HF_REVISION_MAX - (UINT64_C(1) << 40))
/* Longest decimal form, NUL included. */
enum { HF_TOKEN_TEXT_SIZE = 20 };

/* False if a part is out of range (epoch 1 to HF_EPOCH_MAX, revision 1 to
 * HF_REVISION_GRANT_MAX); *token is then unchanged. */
bool hf_token_make(uint32_t epoch, uint64_t revision, uint64_t *token);
uint32_t hf_token_epoch(uint64_t token);
uint64_t hf_token_revision(uint64_t token);
/*
 * Parse strict decimal: digits only, no sign, blank or leading zero, 1 to
 * INT64_MAX. False otherwise; *token is then unchanged.
 */
bool hf_token_parse(const char *text, size_t size, uint64_t *token);

#endif
