/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The index of queues. Keys that are equal up to and including their first "//"
 * form a queue, and that part is its name. The index has their order and their
 * number, so a LIST of a queue costs the same however long it is. Conditions
 * never use it. Only for src/store/sqlite. Requires an open transaction; errors
 * as in sqlite/table.h.
 */
#ifndef HF_STORE_SQLITE_ORDER_H
#define HF_STORE_SQLITE_ORDER_H

#include "store/sqlite/table.h"

/* The name of the queue of this key; empty if it is in none. */
struct hf_bytes hf_sqlite_queue_of(struct hf_bytes name);

/* The creation revision of a key changes; 0: the key does not exist. */
enum hf_err hf_sqlite_order_move(struct hf_sqlite *sq, struct hf_bytes name,
                                 uint64_t from, uint64_t to,
                                 struct hf_error *error);

/* Start a walk over the *count keys of a queue, oldest first. End it with
 * hf_sqlite_walk_end. */
enum hf_err hf_sqlite_order_walk(struct hf_sqlite *sq, struct hf_bytes queue,
                                 uint64_t *count, struct hf_error *error);
/* Read the next record, at most *count times. cell->key points into `key`. */
enum hf_err hf_sqlite_order_next(struct hf_sqlite *sq, struct hf_bytes queue,
                                 struct hf_sqlite_key *key,
                                 struct hf_sqlite_cell *cell,
                                 struct hf_error *error);

/* The first key of the queue of `name`, kept in `room`; empty: there is none.
 */
enum hf_err hf_sqlite_order_first(struct hf_sqlite *sq, struct hf_bytes name,
                                  struct hf_sqlite_key *room,
                                  struct hf_bytes *first,
                                  struct hf_error *error);

#endif
