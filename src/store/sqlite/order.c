/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/order.h"

#include <endian.h>
#include <string.h>

struct hf_bytes hf_sqlite_queue_of(struct hf_bytes name)
{
    const char *end = name.size ? memmem(name.data, name.size, "//", 2) : NULL;

    name.size = end ? (size_t)(end - name.data) + 2 : 0;
    return name;
}

/* The cell with the count. Those of the entries follow it. */
static void key_of_queue(struct hf_sqlite_key *key, struct hf_bytes queue)
{
    hf_sqlite_key_record(key, queue);
    key->bytes[0] = HF_SQLITE_QUEUE;
}

static void key_of_entry(struct hf_sqlite_key *key, struct hf_bytes name,
                         uint64_t created)
{
    struct hf_bytes queue = hf_sqlite_queue_of(name);
    uint64_t number = htobe64(created);

    key_of_queue(key, queue);
    hf_sqlite_key_add(key, &number, sizeof(number));
    hf_sqlite_key_add(key, name.data + queue.size, name.size - queue.size);
}

enum hf_err hf_sqlite_order_move(struct hf_sqlite *sq, struct hf_bytes name,
                                 uint64_t from, uint64_t to,
                                 struct hf_error *error)
{
    struct hf_bytes queue = hf_sqlite_queue_of(name);
    struct hf_sqlite_cell cell = {.created = 0};
    struct hf_sqlite_key key;
    enum hf_err err;
    uint64_t count;
    bool found;

    if (!queue.size || from == to)
        return HF_ERR_OK;
    key_of_queue(&key, queue);
    err = hf_sqlite_get(sq, &key, &found, &cell, error);
    count = cell.created;
    cell = (struct hf_sqlite_cell){.created = 0};
    if (!err && from && count) {
        key_of_entry(&key, name, from);
        err = hf_sqlite_delete(sq, &key, error);
        count--;
    }
    if (!err && to) {
        key_of_entry(&key, name, to);
        err = hf_sqlite_put(sq, &key, &cell, error);
        count++;
    }
    if (err)
        return err;
    key_of_queue(&key, queue);
    cell.created = count;
    return count ? hf_sqlite_put(sq, &key, &cell, error)
                 : hf_sqlite_delete(sq, &key, error);
}

enum hf_err hf_sqlite_order_walk(struct hf_sqlite *sq, struct hf_bytes queue,
                                 uint64_t *count, struct hf_error *error)
{
    struct hf_sqlite_cell cell = {.created = 0};
    struct hf_sqlite_key key;
    enum hf_err err;
    bool found;

    key_of_queue(&key, queue);
    err = hf_sqlite_walk(sq, &key, error);
    if (!err)
        err = hf_sqlite_walk_next(sq, &found, &cell, error);
    *count = err ? 0 : cell.created;
    return err;
}

enum hf_err hf_sqlite_order_next(struct hf_sqlite *sq, struct hf_bytes queue,
                                 struct hf_sqlite_key *key,
                                 struct hf_sqlite_cell *cell,
                                 struct hf_error *error)
{
    size_t rest_at = 1 + queue.size + sizeof(uint64_t);
    bool found;
    enum hf_err err = hf_sqlite_walk_next(sq, &found, cell, error);

    hf_sqlite_key_record(key, queue);
    if (err)
        return err;
    if (found && cell->key_size >= rest_at) {
        hf_sqlite_key_add(key, cell->key + rest_at, cell->key_size - rest_at);
        err = hf_sqlite_get(sq, key, &found, cell, error);
        if (err || found)
            return err;
    }
    sq->is_damaged = true;
    return hf_error_set(error, HF_ERR_DAMAGED,
                        "%s is damaged (a queue and its index differ)",
                        sq->place.path);
}

enum hf_err hf_sqlite_order_first(struct hf_sqlite *sq, struct hf_bytes name,
                                  struct hf_sqlite_key *room,
                                  struct hf_bytes *first,
                                  struct hf_error *error)
{
    struct hf_bytes queue = hf_sqlite_queue_of(name);
    struct hf_sqlite_cell cell;
    enum hf_err err;
    uint64_t count;

    *first = (struct hf_bytes){(const char *)room->bytes + 1, 0};
    if (!queue.size)
        return HF_ERR_OK;
    err = hf_sqlite_order_walk(sq, queue, &count, error);
    if (count) {
        err = hf_sqlite_order_next(sq, queue, room, &cell, error);
        first->size = err ? 0 : room->size - 1;
    }
    hf_sqlite_walk_end(sq);
    return err;
}
