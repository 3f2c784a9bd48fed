/* SPDX-License-Identifier: Apache-2.0 */
/* A hash table from numbers to pointers, for lease ids and hashes of keys. It
 * owns nothing that it points to. */
#ifndef HF_BASE_HASH_TABLE_H
#define HF_BASE_HASH_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hf_table {
    struct hf_table_row {
        uint64_t id;
        void *item; /* NULL: free */
    } * rows;
    size_t room; /* a power of 2, or 0 */
    size_t count;
};

void *hf_table_find(const struct hf_table *table, uint64_t id);
/* Takes the place of what has the same id. False: no memory. */
bool hf_table_add(struct hf_table *table, uint64_t id, void *item);
/* Returns what was removed, or NULL. */
void *hf_table_remove(struct hf_table *table, uint64_t id);
/*
 * Go through all items: start with *at = 0; NULL is the end. Nothing may be
 * added meanwhile. Whoever removes the item that was returned last must then
 * reduce *at by 1, because another one may have its place; some may come twice.
 */
void *hf_table_next(const struct hf_table *table, size_t *at);
void hf_table_clear(struct hf_table *table);

#endif
