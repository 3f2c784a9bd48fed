/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Growing arrays. An array is a pointer, a count and a capacity, all zero at
 * first. The owner frees the pointer.
 */
#ifndef HF_BASE_ARRAY_H
#define HF_BASE_ARRAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/*
 * Make room for items[count]. The result is true if there is room. If memory
 * runs out, the result is false and nothing has changed. The arguments are
 * evaluated more than once.
 */
#define HF_ARRAY_RESERVE(items, count, capacity)                               \
    ((items) = hf_array_grow(items, count, &(capacity), sizeof(*(items))),     \
     (count) < (capacity))

/*
 * The function behind HF_ARRAY_RESERVE. Returns the grown array, or `items`
 * itself if that has room or cannot grow.
 */
void *hf_array_grow(void *items, size_t count, size_t *capacity,
                    size_t item_size);

/*
 * `items` is an array of pointers to structs, ordered by the text that each
 * struct has at `offset`. Return the position of the first one whose text is
 * not less than `text`.
 */
size_t hf_array_seek(const void *items, size_t count, size_t offset,
                     const char *text);

/* Return whether all `size` bytes are zero. */
static inline bool hf_is_zero(const uint8_t *bytes, size_t size)
{
    for (uint64_t word; size >= sizeof(word); size -= sizeof(word)) {
        memcpy(&word, bytes, sizeof(word));
        if (word)
            return false;
        bytes += sizeof(word);
    }
    while (size && !*bytes++)
        size--;
    return !size;
}

#endif
