/* SPDX-License-Identifier: Apache-2.0 */
/* Grows arrays by doubling; see base/array.h. */
#include "base/array.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

void *hf_array_grow(void *items, size_t count, size_t *capacity,
                    size_t item_size)
{
    size_t wanted = count ? 2 * count : 16;
    void *grown;

    if (count < *capacity || count > SIZE_MAX / 2 / item_size)
        return items;
    grown = realloc(items, wanted * item_size);
    if (!grown)
        return items;
    *capacity = wanted;
    return grown;
}

size_t hf_array_seek(const void *items, size_t count, size_t offset,
                     const char *text)
{
    size_t low = 0;
    size_t high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const char *item;

        memcpy(&item, (const char *)items + middle * sizeof(item),
               sizeof(item));
        if (strcmp(item + offset, text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
