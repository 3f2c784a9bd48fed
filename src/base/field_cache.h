/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of what JSON texts decode to (base/field.h). An arbiter reads a
 * record several times soon after it has written it, and parsing takes much
 * longer than copying. The cache has a fixed number of places, and a new text
 * replaces the one in its place. A NULL cache acts as one that stays empty.
 */
#ifndef HF_BASE_FIELD_CACHE_H
#define HF_BASE_FIELD_CACHE_H

#include "base/field.h"

struct hf_field_cache;

/* Return an empty cache, or NULL if out of memory. */
struct hf_field_cache *hf_field_cache_new(void);
void hf_field_cache_free(struct hf_field_cache *cache);

/*
 * Remember `record`, which was decoded from `text`, or has been encoded to it.
 * Both are copied. `fields` must outlive the cache, and have no STRING or LIST.
 * Nothing is remembered if memory runs out, if the record is very large, or if
 * a member is not valid UTF-8 and so would be read back differently.
 */
void hf_field_cache_put(struct hf_field_cache *cache,
                        const struct hf_field *fields, const char *text,
                        size_t size, const void *record);

/*
 * If `text` is remembered for `fields`, fill in `record` as hf_field_decode
 * would, and return true. `record` must be zero before.
 */
bool hf_field_cache_get(const struct hf_field_cache *cache,
                        const struct hf_field *fields, const char *text,
                        size_t size, void *record);

#endif
