/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The database: this is the only place with SQL. There are two tables: `cell`
 * has the current state, under keys whose first byte is the kind, and `history`
 * has all changes. Everything here requires the gate. Only for
 * src/store/sqlite.
 *
 * All functions return these errors: DAMAGED (the file), NOSPACE, NOMEM, DENIED
 * (read-only), UNAVAILABLE (I/O errors, locks of other programs).
 */
#ifndef HF_STORE_SQLITE_TABLE_H
#define HF_STORE_SQLITE_TABLE_H

#include "store/sqlite/handle.h"

/* The kind of a cell: the first byte of its key. */
enum hf_sqlite_kind {
    HF_SQLITE_RECORD = 'k',   /* + key: a struct hf_record */
    HF_SQLITE_ATTACHED = 'a', /* + lease (8 bytes, big-endian) + key */
    HF_SQLITE_LEASE = 'l',    /* + lease; created: TTL in ms, changed: expiry */
    HF_SQLITE_WATCH = 'w',    /* + size of prefix (2) + prefix + name of FIFO */
    HF_SQLITE_QUEUE = 'q',    /* see sqlite/order.h */
    HF_SQLITE_META = 'm'
};

enum {
    HF_SQLITE_KEY_MAX = 1 + 8 + HF_STORE_KEY_BYTES_MAX + 32,
    HF_SQLITE_SCHEMA = 2
};

/* The key of a cell, including its kind. */
struct hf_sqlite_key {
    size_t size;
    uint8_t bytes[HF_SQLITE_KEY_MAX];
};

/* The checksum of a row does not prove that a key is valid, since anybody can
 * compute one: its size must also be possible for its kind. */
static inline bool hf_sqlite_is_key(const uint8_t *key, size_t size)
{
    enum { LEASE_SIZE = 1 + sizeof(hf_lease_id) };

    switch ((enum hf_sqlite_kind)key[0]) {
    case HF_SQLITE_RECORD:
        return size > 1 && size <= 1 + HF_STORE_KEY_BYTES_MAX;
    case HF_SQLITE_ATTACHED:
        return size > LEASE_SIZE && size <= LEASE_SIZE + HF_STORE_KEY_BYTES_MAX;
    case HF_SQLITE_LEASE:
        return size == LEASE_SIZE;
    case HF_SQLITE_WATCH:
        return size > 3 && size <= HF_SQLITE_KEY_MAX;
    case HF_SQLITE_QUEUE:
        return size > 1 &&
               size <= 1 + sizeof(uint64_t) + HF_STORE_KEY_BYTES_MAX;
    case HF_SQLITE_META:
        return size == 1;
    }
    return false;
}

/* The bytes are copies, or SQLite's and valid until the statement's
 * next use. */
struct hf_sqlite_cell {
    const uint8_t *key;
    size_t key_size;
    const void *value;
    size_t value_size;
    uint64_t created;
    uint64_t changed;
    hf_lease_id lease;
};

/* A row of history. */
struct hf_sqlite_change {
    uint64_t revision;
    uint32_t sequence; /* its position within the revision */
    int64_t wall_ms;
    bool is_delete;
    bool by_lease;
    struct hf_bytes key;
    struct hf_bytes value;
    uint64_t created;
    uint64_t changed;
    hf_lease_id lease;
};

/* ---- connection ---- */

/* Connect SQLite to the file on which we hold the gate. */
enum hf_err hf_sqlite_connect(struct hf_sqlite *sq, struct hf_error *error);
void hf_sqlite_disconnect(struct hf_sqlite *sq);

/* Begin a transaction and read `meta`. meta_is_there is false for a new, empty
 * database. `writing` takes SQLite's write lock. */
enum hf_err hf_sqlite_begin(struct hf_sqlite *sq, bool writing,
                            struct hf_error *error);
enum hf_err hf_sqlite_commit(struct hf_sqlite *sq, struct hf_error *error);
/* Does nothing without a transaction. */
void hf_sqlite_rollback(struct hf_sqlite *sq);
/* Create the tables. */
enum hf_err hf_sqlite_make_tables(struct hf_sqlite *sq, struct hf_error *error);
/* Write sq->meta. */
enum hf_err hf_sqlite_meta_put(struct hf_sqlite *sq, struct hf_error *error);

/* ---- cells ---- */

void hf_sqlite_key_record(struct hf_sqlite_key *key, struct hf_bytes name);
void hf_sqlite_key_lease(struct hf_sqlite_key *key, hf_lease_id lease);
void hf_sqlite_key_attached(struct hf_sqlite_key *key, hf_lease_id lease,
                            struct hf_bytes name);
/* The key of a registration. With an empty `fifo` it is the common prefix of
 * all registrations for `prefix`. */
void hf_sqlite_key_watch(struct hf_sqlite_key *key, struct hf_bytes prefix,
                         const char *fifo);
/* Append bytes, which must fit. */
void hf_sqlite_key_add(struct hf_sqlite_key *key, const void *bytes,
                       size_t size);

/* *found: the cell exists. It is valid until the next get. */
enum hf_err hf_sqlite_get(struct hf_sqlite *sq, const struct hf_sqlite_key *key,
                          bool *found, struct hf_sqlite_cell *cell,
                          struct hf_error *error);
/* Create or overwrite a cell. */
enum hf_err hf_sqlite_put(struct hf_sqlite *sq, const struct hf_sqlite_key *key,
                          const struct hf_sqlite_cell *cell,
                          struct hf_error *error);
enum hf_err hf_sqlite_delete(struct hf_sqlite *sq,
                             const struct hf_sqlite_key *key,
                             struct hf_error *error);

/*
 * Walk the cells whose key begins with `prefix`, in the order of their keys:
 * call hf_sqlite_walk, then hf_sqlite_walk_next until *found is false. To stop
 * earlier, call hf_sqlite_walk_end. Only one walk at a time; do not write cells
 * meanwhile.
 */
enum hf_err hf_sqlite_walk(struct hf_sqlite *sq,
                           const struct hf_sqlite_key *prefix,
                           struct hf_error *error);
/* The same from `from`, which need not exist, to the last key of its kind. */
enum hf_err hf_sqlite_walk_from(struct hf_sqlite *sq,
                                const struct hf_sqlite_key *from,
                                struct hf_error *error);
enum hf_err hf_sqlite_walk_next(struct hf_sqlite *sq, bool *found,
                                struct hf_sqlite_cell *cell,
                                struct hf_error *error);
void hf_sqlite_walk_end(struct hf_sqlite *sq);

/* ---- history ---- */

/* A revision can have this many changes: a row number has 15 bits for them. */
enum { HF_SQLITE_CHANGES_MAX = 1 << 15 };
/* Rows that are always kept, and how many more there must be to prune them. */
enum { HF_SQLITE_HISTORY_KEPT = 50000, HF_SQLITE_HISTORY_SLACK = 1000 };

enum hf_err hf_sqlite_history_add(struct hf_sqlite *sq,
                                  const struct hf_sqlite_change *change,
                                  struct hf_error *error);
/* Walk the rows whose revision is above `after`. */
enum hf_err hf_sqlite_history_after(struct hf_sqlite *sq, uint64_t after,
                                    struct hf_error *error);
enum hf_err hf_sqlite_history_next(struct hf_sqlite *sq, bool *found,
                                   struct hf_sqlite_change *change,
                                   struct hf_error *error);
void hf_sqlite_history_end(struct hf_sqlite *sq);
/* Delete about HF_SQLITE_HISTORY_SLACK of the oldest rows. Updates `compacted`
 * in `meta`, which the caller writes. */
enum hf_err hf_sqlite_history_prune(struct hf_sqlite *sq,
                                    struct hf_error *error);
/* Does the history have the removal of this lease? Reads all of it. */
enum hf_err hf_sqlite_history_ended(struct hf_sqlite *sq, hf_lease_id lease,
                                    bool *was_ended, struct hf_error *error);

#endif
