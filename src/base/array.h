/* SPDX-License-Identifier: Apache-2.0 */
/* Growing arrays: a pointer, a count and a capacity, all zero at first. The
 * owner frees the pointer. */
#ifndef HF_BASE_ARRAY_H
#define HF_BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Make room for items[count]. False: no memory, and nothing has changed. The
 * arguments are evaluated more than once. */
#define HF_ARRAY_RESERVE(items, count, capacity)                               \
    ((items) = hf_array_grow(items, count, &(capacity), sizeof(*(items))),     \
     (count) < (capacity))

/* For the macro. Returns `items` itself if it has room or cannot grow. */
void *hf_array_grow(void *items, size_t count, size_t *capacity,
                    size_t item_size);

static inline bool hf_is_zero(const uint8_t *bytes, size_t size)
{
    while (size && !*bytes++)
        size--;
    return !size;
}

#endif
