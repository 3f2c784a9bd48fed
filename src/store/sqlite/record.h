/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the rows of the table `record`, and keeps their checksums,
 * the lengths of queues and the history up to date. A queue consists of the
 * keys that are equal up to their first "//". All functions work in the open
 * transaction. A row that is returned points into SQLite's memory, and is valid
 * until the same query reads its next row or runs again. Only for
 * src/store/sqlite. Errors are sticky, as db.h describes.
 */
#ifndef HF_STORE_SQLITE_RECORD_H
#define HF_STORE_SQLITE_RECORD_H

#include "store/sqlite/db.h"

/*
 * Read the next row of a query on the table `record`. Returns false if there is
 * none.
 */
bool hf_db_next(struct hf_db *db, sqlite3_stmt *rows, struct hf_db_row *row);

/*
 * Read the next row of a query on the table `history`. Returns false if there
 * is none.
 */
bool hf_db_next_change(struct hf_db *db, sqlite3_stmt *rows,
                       struct hf_change *change);

/* Read the record of `key`. Returns false if it does not exist. */
bool hf_db_get(struct hf_db *db, struct hf_bytes key, struct hf_db_row *row);

/*
 * Query the records that are ahead of `key` in its queue, nearest first. There
 * are none if the key does not exist. Read them with hf_db_next.
 */
sqlite3_stmt *hf_db_ahead_of(struct hf_db *db, struct hf_bytes key);

/*
 * Read the oldest record in the queue of `key`. Returns false if that queue is
 * empty, or if the key belongs to no queue.
 */
bool hf_db_first_in_queue(struct hf_db *db, struct hf_bytes key,
                          struct hf_db_row *row);

/*
 * Query the records that begin with `prefix` and are not less than `from`, in
 * byte order. Read the result with hf_db_next.
 */
sqlite3_stmt *hf_db_range(struct hf_db *db, struct hf_bytes prefix,
                          struct hf_bytes from);

/*
 * Query the records that begin with `prefix`, oldest first. The caller must not
 * read more than `limit` of them.
 */
sqlite3_stmt *hf_db_oldest(struct hf_db *db, struct hf_bytes prefix,
                           uint32_t limit);

/* Return the number of keys that begin with `prefix`. */
uint64_t hf_db_count(struct hf_db *db, struct hf_bytes prefix);

/* Query the records that are attached to `lease`. */
sqlite3_stmt *hf_db_keys_of(struct hf_db *db, hf_lease_id lease);

/*
 * Return the TTL that is stored with the keys of `lease`, or 0 if the lease has
 * no keys.
 */
int64_t hf_db_stored_ttl_ms(struct hf_db *db, hf_lease_id lease);

/*
 * Write a record. `ttl_ms` is the TTL of its lease, or 0. If record.changed is
 * 0, this function chooses the revisions `created` and `changed`. Otherwise it
 * stores the revisions given in `record`.
 */
void hf_db_put(struct hf_db *db, struct hf_record record, int64_t ttl_ms);

/* Delete a row that was just read. The history gets a change of this `kind`. */
void hf_db_delete(struct hf_db *db, const struct hf_db_row *row,
                  enum hf_db_kind kind);

/* Delete all keys of a lease, in a new revision of their own. */
void hf_db_remove_lease(struct hf_db *db, hf_lease_id lease);

#endif
