/* SPDX-License-Identifier: Apache-2.0 */
/* Grows arrays by doubling; see base/array.h. */
#include "base/array.h"

#include <stdint.h>
#include <stdlib.h>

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
