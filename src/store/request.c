/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory of an answer: a simple arena that belongs to a store request and
 * is freed all at once. The functions are declared in store.h.
 */
#include "store/store.h"

#include <stdalign.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/*
 * One block of the arena. `memory` in the request points to the newest block,
 * from which allocations are made.
 */
struct block {
    struct block *next;
    size_t used;
    size_t size;
    alignas(max_align_t) char bytes[];
};

/*
 * The first block is large enough for the answer to a usual transaction, so
 * most answers need only one malloc.
 */
enum { BLOCK_BYTES = 1024 - sizeof(struct block) };

void hf_store_request_clear(struct hf_store_request *request)
{
    struct block *block = request->memory;

    while (block) {
        struct block *next = block->next;

        free(block);
        block = next;
    }
    request->memory = NULL;
    request->link = NULL;
    request->tag = 0;
}

static struct block *block_new(size_t size)
{
    size_t room = size > BLOCK_BYTES ? size : BLOCK_BYTES;
    struct block *block;

    if (room > SIZE_MAX - sizeof(*block))
        return NULL;
    block = malloc(sizeof(*block) + room);
    if (!block)
        return NULL;
    *block = (struct block){.size = room};
    return block;
}

/*
 * The least size of the block that follows `newest`, which may be NULL. Sizes
 * double up to 32 KB, so that a large answer needs few allocations.
 */
static size_t next_block_size(const struct block *newest)
{
    if (!newest)
        return 0;
    return newest->size < 16384 ? 2 * newest->size : 32768;
}

void *hf_store_alloc(struct hf_store_request *request, size_t size)
{
    struct block *first = request->memory;
    size_t align = alignof(max_align_t);
    void *place;

    if (size > SIZE_MAX - align)
        return NULL;
    size = (size + align - 1) / align * align;
    if (!first || first->size - first->used < size) {
        size_t more = next_block_size(first);
        struct block *block = block_new(size > more ? size : more);

        if (!block)
            return NULL;
        block->next = first;
        request->memory = block;
        first = block;
    }
    place = first->bytes + first->used;
    first->used += size;
    return memset(place, 0, size);
}

char *hf_store_copy(struct hf_store_request *request, const void *bytes,
                    size_t size)
{
    char *copy = size < SIZE_MAX ? hf_store_alloc(request, size + 1) : NULL;

    if (copy && size)
        memcpy(copy, bytes, size);
    return copy;
}
