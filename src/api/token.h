/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fencing token is epoch << 48 | revision, and fits into a positive signed
 * 64-bit integer. The revision is that of the store when it granted the key.
 * The epoch is a counter that is raised whenever revisions might repeat, as
 * after a restore, so tokens only rise. Clients may use this header.
 */
#ifndef HF_API_TOKEN_H
#define HF_API_TOKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_EPOCH_MAX UINT32_C(32767)
#define HF_REVISION_MAX ((UINT64_C(1) << 48) - 1)
/*
 * No key is granted at a higher revision than this. Only a fault can bring a
 * store near that limit.
 */
#define HF_REVISION_GRANT_MAX (HF_REVISION_MAX - (UINT64_C(1) << 40))
/* The size of the longest token as a decimal string, with its NUL. */
enum { HF_TOKEN_TEXT_SIZE = 20 };

/*
 * Make a token from an epoch (1 to HF_EPOCH_MAX) and a revision (1 to
 * HF_REVISION_GRANT_MAX). Returns false, leaving *token unchanged, if either is
 * out of range.
 */
bool hf_token_make(uint32_t epoch, uint64_t revision, uint64_t *token);

/* Return the epoch, which is the high part of a token. */
uint32_t hf_token_epoch(uint64_t token);
/* Return the revision, which is the low 48 bits of a token. */
uint64_t hf_token_revision(uint64_t token);

/*
 * Parse a token from 1 to INT64_MAX, given as decimal digits without sign,
 * blank or leading zero. Returns false for anything else, leaving *token
 * unchanged.
 */
bool hf_token_parse(const char *text, size_t size, uint64_t *token);

#endif
