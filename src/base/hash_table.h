/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table from 64-bit numbers, such as lease ids or hashes of keys, to
 * pointers. It does not own the items. A table of zeros is empty.
 */
#ifndef HF_BASE_HASH_TABLE_H
#define HF_BASE_HASH_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hf_table {
    struct hf_table_row {
        uint64_t id;
        void *item; /* NULL if the row is free */
    } * rows;
    size_t room; /* the number of rows: a power of 2, or 0 */
    size_t count;
};

/* Return the item with this id, or NULL. */
void *hf_table_find(const struct hf_table *table, uint64_t id);

/*
 * Add `item`, which must not be NULL, replacing any item with the same id.
 * Returns false if out of memory.
 */
bool hf_table_add(struct hf_table *table, uint64_t id, void *item);

/* Remove the item with this id and return it, or NULL if there is none. */
void *hf_table_remove(struct hf_table *table, uint64_t id);

/*
 * Iterate over all items: start with *at = 0, and call this until it returns
 * NULL. Do not add items meanwhile. After removing the item that was returned
 * last, decrement *at, because another item may have moved into its row. Some
 * items may then be returned twice.
 */
void *hf_table_next(const struct hf_table *table, size_t *at);

/* Free the rows, but not the items. The table is then empty. */
void hf_table_clear(struct hf_table *table);

#endif
