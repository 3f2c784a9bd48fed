/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading and writing records, together with their checksums, queues and
 * history. See record.h. A record is a key with its value. A queue consists of
 * the keys that are equal up to their first "//", such as those of the clients
 * that wait for one lock. The history is the table of recent changes, from
 * which watches are answered.
 */
#include "store/sqlite/record.h"

#include <sys/param.h>

#include "store/sqlite/db.h"
#include "store/sqlite/txn.h"

/*
 * Return the name of the key's queue: the key up to and including its first
 * "//". The name is empty if the key has no "//".
 */
static struct hf_bytes queue_of(struct hf_bytes key)
{
    const char *end = key.size ? memmem(key.data, key.size, "//", 2) : NULL;

    key.size = end ? (size_t)(end - key.data) + 2 : 0;
    return key;
}

static bool is_queue(struct hf_bytes prefix)
{
    return prefix.size && queue_of(prefix).size == prefix.size;
}

/*
 * Return the checksum of a row. It detects a flipped bit in the data even if
 * SQLite's own structures are intact. In the table `record`, `ms` is the TTL
 * and `seed` is 0. In the table `history`, `ms` is the time of the change, and
 * `seed` encodes the change's revision and kind.
 */
static uint64_t checksum(const struct hf_record *record, int64_t ms,
                         uint64_t seed)
{
    uint64_t numbers[] = {record->created, record->changed, record->lease,
                          (uint64_t)ms};
    uint64_t sum = hf_db_checksum(record->key.data, record->key.size, seed);

    sum = hf_db_checksum(record->value.data, record->value.size, sum);
    return hf_db_checksum(numbers, sizeof(numbers), sum);
}

/* ---- reading ---- */

/*
 * Parse the current row, and return whether it is valid. The sizes are checked
 * as well as the checksum, because an attacker can compute a valid checksum.
 */
static bool parse_row(sqlite3_stmt *rows, uint64_t seed, struct hf_db_row *row)
{
    struct hf_record *record = &row->record;

    record->key = hf_db_column(rows, 0);
    record->value = hf_db_column(rows, 1);
    record->created = (uint64_t)sqlite3_column_int64(rows, 2);
    record->changed = (uint64_t)sqlite3_column_int64(rows, 3);
    record->lease = (uint64_t)sqlite3_column_int64(rows, 4);
    row->ttl_ms = sqlite3_column_int64(rows, 5);
    row->checksum = (uint64_t)sqlite3_column_int64(rows, 6);
    return record->key.size && record->key.size <= HF_STORE_KEY_BYTES_MAX &&
           record->value.size <= HF_STORE_VALUE_BYTES_MAX &&
           row->checksum == checksum(record, row->ttl_ms, seed);
}

bool hf_db_next(struct hf_db *db, sqlite3_stmt *rows, struct hf_db_row *row)
{
    if (!hf_db_step(db, rows))
        return false;
    if (!parse_row(rows, 0, row) || row->ttl_ms > HF_DB_TTL_MAX_MS ||
        (row->record.lease && row->ttl_ms <= 0))
        return hf_db_check(db, SQLITE_CORRUPT);
    return true;
}

bool hf_db_next_change(struct hf_db *db, sqlite3_stmt *rows,
                       struct hf_change *change)
{
    struct hf_db_row row;
    uint64_t kind;

    if (!hf_db_step(db, rows))
        return false;
    change->revision = (uint64_t)sqlite3_column_int64(rows, 7);
    kind = (uint64_t)sqlite3_column_int64(rows, 8);
    if (!parse_row(rows, change->revision << 2 ^ kind, &row))
        hf_db_check(db, SQLITE_CORRUPT);
    change->is_delete = kind != HF_DB_PUT;
    change->by_lease = kind == HF_DB_LEASE_ENDED;
    change->wall_ms = sqlite3_column_int64(rows, 5);
    change->record = row.record;
    return hf_db_ok(db);
}

bool hf_db_get(struct hf_db *db, struct hf_bytes key, struct hf_db_row *row)
{
    return hf_db_next(
        db, HF_QUERY(db, "SELECT * FROM record WHERE key = ?", HF_BLOB(key)),
        row);
}

sqlite3_stmt *hf_db_range(struct hf_db *db, struct hf_bytes prefix,
                          struct hf_bytes from)
{
    return HF_QUERY(
        db,
        "SELECT * FROM record WHERE key >= max(?, ?) AND key < ? ORDER BY key",
        HF_BLOB(prefix), HF_BLOB(from), HF_END(prefix));
}

sqlite3_stmt *hf_db_oldest(struct hf_db *db, struct hf_bytes prefix,
                           uint32_t limit)
{
    if (is_queue(prefix))
        return HF_QUERY(
            db, "SELECT * FROM record WHERE queue = ? ORDER BY created, key",
            HF_BLOB(prefix));
    return HF_QUERY(db,
                    "SELECT * FROM record WHERE key >= ? AND key < ? "
                    "ORDER BY created, key LIMIT ?",
                    HF_BLOB(prefix), HF_END(prefix), HF_INT(limit));
}

sqlite3_stmt *hf_db_ahead_of(struct hf_db *db, struct hf_bytes key)
{
    struct hf_db_row row;

    if (!hf_db_get(db, key, &row))
        return NULL;
    return HF_QUERY(db,
                    "SELECT * FROM record WHERE queue = ? "
                    "AND (created, key) < (?, ?) "
                    "ORDER BY created DESC, key DESC",
                    HF_BLOB(queue_of(key)), HF_INT(row.record.created),
                    HF_BLOB(key));
}

bool hf_db_first_in_queue(struct hf_db *db, struct hf_bytes key,
                          struct hf_db_row *row)
{
    struct hf_bytes queue = queue_of(key);

    return queue.size && hf_db_next(db, hf_db_oldest(db, queue, 1), row);
}

uint64_t hf_db_count(struct hf_db *db, struct hf_bytes prefix)
{
    const char *sql =
        is_queue(prefix)
            ? "SELECT length FROM queue WHERE name = ?"
            : "SELECT count(*) FROM record WHERE key >= ? AND key < ?";

    return hf_db_number(db, HF_QUERY(db, sql, HF_BLOB(prefix), HF_END(prefix)));
}

sqlite3_stmt *hf_db_keys_of(struct hf_db *db, hf_lease_id lease)
{
    return HF_QUERY(db, "SELECT * FROM record WHERE lease = ?", HF_INT(lease));
}

int64_t hf_db_stored_ttl_ms(struct hf_db *db, hf_lease_id lease)
{
    struct hf_db_row row;

    return hf_db_next(db, hf_db_keys_of(db, lease), &row) ? row.ttl_ms : 0;
}

/* ---- writing ---- */

/*
 * Return the revision for the current change, and issue a new one if it has
 * none yet. Revisions follow the wall clock, so they keep rising even if all
 * files are lost.
 */
static uint64_t revision_of_change(struct hf_db *db)
{
    uint64_t next;

    if (db->revision || !hf_db_ok(db))
        return db->revision;
    next = hf_db_clock(db);
    next = MAX(next, db->issued + 1);
    if (next >= HF_DB_REVISION_END)
        hf_db_fail(
            db, HF_ERR_UNAVAILABLE,
            "%s has used up its revisions, or the clock is centuries ahead",
            db->path);
    else if (db->mode->reserve)
        next = db->mode->reserve(db, next);
    db->meta.epoch_min = MAX(db->meta.epoch_min, db->epoch);
    db->meta.revision = db->revision = db->issued = next;
    return next;
}

/*
 * Add a change to db->changes and to the table `history`. `old` is the previous
 * record, or NULL for a new key.
 */
static void log_change(struct hf_db *db, enum hf_db_kind kind,
                       const struct hf_record *record,
                       const struct hf_record *old)
{
    struct hf_bytes key = record->key;
    struct hf_db_change *change =
        hf_db_alloc(db, &db->arena, sizeof(*change) + key.size);
    uint64_t revision = revision_of_change(db);

    if (!change)
        return;
    key.data = memcpy(change + 1, key.data, key.size);
    *change = (struct hf_db_change){.next = db->changes,
                                    .kind = kind,
                                    .key = key,
                                    .existed = old != NULL,
                                    .old_lease = old ? old->lease : 0,
                                    .new_lease =
                                        kind == HF_DB_PUT ? record->lease : 0};
    db->changes = change;
    if (db->skips_history) {
        db->meta.compacted = revision;
        return;
    }
    HF_EXECUTE(db, "INSERT INTO history VALUES(?,?,?,?,?,?,?,?,?)",
               HF_BLOB(key), HF_BLOB(record->value), HF_INT(record->created),
               HF_INT(record->changed), HF_INT(record->lease),
               HF_INT(db->wall_ms),
               HF_INT(checksum(record, db->wall_ms, revision << 2 ^ kind)),
               HF_INT(revision), HF_INT(kind));
    db->meta.changes++;
}

/*
 * Update the stored length of a queue. It is stored because each waiter asks
 * for it, and counting the rows each time would be slow.
 */
static void resize_queue(struct hf_db *db, struct hf_bytes queue, int64_t by)
{
    uint64_t length;

    if (!queue.size)
        return;
    length = hf_db_count(db, queue) + (uint64_t)by;
    if (length)
        HF_EXECUTE(db, "REPLACE INTO queue VALUES(?,?)", HF_BLOB(queue),
                   HF_INT(length));
    else
        HF_EXECUTE(db, "DELETE FROM queue WHERE name = ?", HF_BLOB(queue));
}

/*
 * Remove a deleted or overwritten row from the two totals in db->meta: the sum
 * of all checksums, and the sum of the ids of all leases.
 */
static void subtract_from_sums(struct hf_db *db, const struct hf_db_row *old)
{
    db->meta.digest -= old->checksum;
    if (old->record.lease && !hf_db_stored_ttl_ms(db, old->record.lease))
        db->meta.leases -= old->record.lease;
}

void hf_db_put(struct hf_db *db, struct hf_record record, int64_t ttl_ms)
{
    struct hf_bytes queue = queue_of(record.key);
    struct hf_db_value null = {.type = HF_DB_NULL};
    struct hf_db_row old;
    bool exists = hf_db_get(db, record.key, &old);
    uint64_t sum;

    if (!hf_db_check(db, db->is_full ? SQLITE_FULL : SQLITE_OK))
        return;
    if (!record.changed) {
        record.changed = revision_of_change(db);
        record.created = exists ? old.record.created : record.changed;
    }
    sum = checksum(&record, ttl_ms, 0);
    db->meta.digest += sum;
    if (record.lease && !hf_db_stored_ttl_ms(db, record.lease))
        db->meta.leases += record.lease;
    log_change(db, HF_DB_PUT, &record, exists ? &old.record : NULL);
    HF_EXECUTE(db, "REPLACE INTO record VALUES(?,?,?,?,?,?,?,?)",
               HF_BLOB(record.key), HF_BLOB(record.value),
               HF_INT(record.created), HF_INT(record.changed),
               HF_INT(record.lease), HF_INT(ttl_ms), HF_INT(sum),
               queue.size ? HF_BLOB(queue) : null);
    if (exists)
        subtract_from_sums(db, &old);
    else
        resize_queue(db, queue, 1);
}

void hf_db_delete(struct hf_db *db, const struct hf_db_row *row,
                  enum hf_db_kind kind)
{
    struct hf_bytes key = row->record.key;

    log_change(db, kind, &row->record, &row->record);
    resize_queue(db, queue_of(key), -1);
    HF_EXECUTE(db, "DELETE FROM record WHERE key = ?", HF_BLOB(key));
    /* If the row was not deleted, the database is damaged. Without this check,
     * a loop that deletes each row that it finds would never end. */
    if (sqlite3_changes(db->sqlite) != 1)
        hf_db_check(db, SQLITE_CORRUPT);
    subtract_from_sums(db, row);
}

void hf_db_remove_lease(struct hf_db *db, hf_lease_id lease)
{
    struct hf_db_row row;

    db->revision = 0;
    while (hf_db_next(db, hf_db_keys_of(db, lease), &row))
        hf_db_delete(db, &row, HF_DB_LEASE_ENDED);
}
