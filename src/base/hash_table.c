/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table with open addressing and linear probing; see base/hash_table.h.
 */
#include "base/hash_table.h"

#include <stdlib.h>

enum { ROOM_MIN = 16 };

/*
 * Return the row where the search for `id` begins. The multiplication mixes all
 * bits of the id, because the low bits of lease ids are not random.
 */
static size_t home(const struct hf_table *table, uint64_t id)
{
    return (size_t)((id * UINT64_C(0x9e3779b97f4a7c15)) >> 32) &
           (table->room - 1);
}

/*
 * Return the row that has `id`, or else the free row where it would be added.
 */
static struct hf_table_row *row_of(const struct hf_table *table, uint64_t id)
{
    size_t at = home(table, id);

    while (table->rows[at].item && table->rows[at].id != id)
        at = (at + 1) & (table->room - 1);
    return &table->rows[at];
}

void *hf_table_find(const struct hf_table *table, uint64_t id)
{
    return table->room ? row_of(table, id)->item : NULL;
}

static bool grow(struct hf_table *table)
{
    struct hf_table more = {.room = table->room ? table->room * 2 : ROOM_MIN,
                            .count = table->count};

    if (table->count * 4 < table->room * 3)
        return true;
    more.rows = calloc(more.room, sizeof(*more.rows));
    if (!more.rows)
        return false;
    for (size_t i = 0; i < table->room; i++) {
        if (table->rows[i].item)
            *row_of(&more, table->rows[i].id) = table->rows[i];
    }
    free(table->rows);
    *table = more;
    return true;
}

bool hf_table_add(struct hf_table *table, uint64_t id, void *item)
{
    struct hf_table_row *row;

    if (!grow(table))
        return false;
    row = row_of(table, id);
    table->count += !row->item;
    *row = (struct hf_table_row){id, item};
    return true;
}

void *hf_table_remove(struct hf_table *table, uint64_t id)
{
    struct hf_table_row *row = table->room ? row_of(table, id) : NULL;
    void *item = row ? row->item : NULL;
    size_t mask = table->room - 1;
    size_t gap;

    if (!item)
        return NULL;
    table->count--;
    row->item = NULL;
    /* A search stops at a free row, so it could miss the items after the row
     * that is being freed. Move each such item back into the gap. */
    gap = (size_t)(row - table->rows);
    for (size_t at = (gap + 1) & mask; table->rows[at].item;
         at = (at + 1) & mask) {
        size_t wanted = home(table, table->rows[at].id);

        if (((at - wanted) & mask) < ((at - gap) & mask))
            continue;
        table->rows[gap] = table->rows[at];
        table->rows[at].item = NULL;
        gap = at;
    }
    return item;
}

void *hf_table_next(const struct hf_table *table, size_t *at)
{
    while (*at < table->room) {
        void *item = table->rows[(*at)++].item;

        if (item)
            return item;
    }
    return NULL;
}

void hf_table_clear(struct hf_table *table)
{
    free(table->rows);
    *table = (struct hf_table){.rows = NULL};
}
