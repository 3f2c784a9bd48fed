/* SPDX-License-Identifier: Apache-2.0 */
/* The schema, prepared statements, errors and SQLite transactions. See db.h. */
#include "store/sqlite/db.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

enum {
    FORMAT = 3,
    /* Old changes are deleted in batches of at least this many rows. */
    PRUNE_ROWS = 1000,
    /* Where the integer members of struct hf_db_meta begin, how many there are,
     * and which column of the table `store` has the first of them. */
    INTEGERS_AT = offsetof(struct hf_db_meta, epoch_min),
    INTEGERS = (sizeof(struct hf_db_meta) - INTEGERS_AT) / sizeof(uint64_t),
    INTEGERS_COLUMN = 4
};

#define CLOCK_ORIGIN_S INT64_C(1767225600) /* 2026-01-01T00:00:00Z */
#define NS_PER_S INT64_C(1000000000)

/*
 * The table `history` begins with the same columns as `record`, except that
 * `wall_ms` replaces `ttl_ms` and there is no `queue`. So one function can
 * parse the rows of both.
 */
static const char schema[] =
    "CREATE TABLE record(key BLOB PRIMARY KEY, value, created, changed,"
    " lease, ttl_ms, checksum, queue) WITHOUT ROWID;"
    "CREATE INDEX by_lease ON record(lease);"
    "CREATE INDEX by_queue ON record(queue, created) WHERE queue IS NOT NULL;"
    "CREATE TABLE queue(name BLOB PRIMARY KEY, length) WITHOUT ROWID;"
    "CREATE TABLE history(key, value, created, changed, lease, wall_ms,"
    " checksum, revision, kind, PRIMARY KEY(revision, key)) WITHOUT ROWID;"
    "CREATE TABLE watcher(prefix, fifo, PRIMARY KEY(prefix, fifo))"
    " WITHOUT ROWID;"
    "CREATE TABLE store(format INTEGER PRIMARY KEY, checksum, id, boot,"
    " epoch_min, revision, compacted, changes, digest, leases, grace_until,"
    " grace_from, watchers, sweep_at, file_id, ttl_max_ms);"
    "PRAGMA user_version = 3";

uint64_t hf_db_checksum(const void *bytes, size_t size, uint64_t seed)
{
    const uint8_t *next = bytes;
    uint64_t sum = seed ^ (size * UINT64_C(0x9e3779b97f4a7c15));

    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t word = 0;

        /* A copy of constant size compiles to a single instruction. */
        if (size - at >= sizeof(word))
            memcpy(&word, next + at, sizeof(word));
        else
            memcpy(&word, next + at, size - at);
        sum = (sum ^ word) * UINT64_C(0xff51afd7ed558ccd);
        sum ^= sum >> 32;
    }
    return sum;
}

uint64_t hf_db_clock(struct hf_db *db)
{
    struct hf_wall wall = db->sys->wall(db->sys);
    int64_t seconds = wall.ns / NS_PER_S - CLOCK_ORIGIN_S;

    if (seconds < 0)
        return 0;
    return (uint64_t)seconds << 14 |
           (uint64_t)((wall.ns % NS_PER_S << 14) / NS_PER_S);
}

bool hf_db_random(struct hf_db *db, void *to, size_t size)
{
    int got = db->sys->random(db->sys, to, size);

    if (got)
        hf_db_fail(db, HF_ERR_UNAVAILABLE,
                   "cannot get random bytes from the kernel: %s",
                   strerror(-got));
    return hf_db_ok(db);
}

bool hf_db_new_lease(struct hf_db *db, hf_lease_id *id)
{
    *id = 0;
    while (!*id && hf_db_random(db, id, sizeof(*id)))
        *id &= INT64_MAX;
    return hf_db_ok(db);
}

/* ---- errors ---- */

bool hf_db_fail(struct hf_db *db, enum hf_err code, const char *format, ...)
{
    char text[2 * HF_ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (hf_db_ok(db))
        hf_error_set(&db->error, code, "%s", text);
    return false;
}

bool hf_db_check(struct hf_db *db, int rc)
{
    const char *path = db->path;
    const char *why = sqlite3_errstr(rc);
    int errnum = 0;

    if (!rc || !hf_db_ok(db))
        return hf_db_ok(db);
    /* Use the saved errno only for I/O errors. Both our VFS and SQLite keep the
     * errno of the last failed call, and for other kinds of error that errno
     * may be unrelated. */
    if (rc == SQLITE_IOERR || rc == SQLITE_CANTOPEN)
        errnum = db->io_errno ? db->io_errno : sqlite3_system_errno(db->sqlite);
    if (rc == SQLITE_READONLY && db->read_only)
        return hf_db_fail(db, HF_ERR_UNAVAILABLE,
                          "%s has an unfinished transaction; a user who may "
                          "write to it must open it first",
                          path);
    switch (errnum == ENOSPC || errnum == EDQUOT ? SQLITE_FULL : rc) {
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_SCHEMA:
    case SQLITE_MISMATCH:
    case SQLITE_CONSTRAINT:
    case SQLITE_READONLY: /* the file's header tells SQLite not to write */
    case SQLITE_ERROR:    /* a table is missing or has other columns */
        db->is_damaged = true;
        return hf_db_fail(db, HF_ERR_DAMAGED, "%s is damaged (%s)", path, why);
    case SQLITE_FULL:
        return hf_db_fail(db, HF_ERR_NOSPACE, "no space left for %s", path);
    case SQLITE_NOMEM:
        return hf_db_fail(db, HF_ERR_NOMEM, "no memory for %s", path);
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        db->is_busy = true;
        return hf_db_fail(db, HF_ERR_UNAVAILABLE,
                          "%s is locked by a program that is not Holdfast",
                          path);
    default:
        return hf_db_fail(db, HF_ERR_UNAVAILABLE, "cannot use %s: %s%s%s", path,
                          why, errnum ? ": " : "",
                          errnum ? strerror(errnum) : "");
    }
}

/* ---- statements ---- */

static int bind(sqlite3_stmt *statement, int at,
                const struct hf_db_value *value)
{
    /* SQLite would bind a null pointer as NULL, so give an empty value a real
     * pointer. */
    const char *data = value->bytes.size ? value->bytes.data : "";
    size_t size = value->bytes.size;
    char end[HF_STORE_KEY_BYTES_MAX + 1];

    if (value->type == HF_DB_NULL)
        return sqlite3_bind_null(statement, at);
    if (value->type == HF_DB_INTEGER)
        return sqlite3_bind_int64(statement, at, (int64_t)value->integer);
    if (value->type == HF_DB_PREFIX_END) {
        memset(end, 0xff, sizeof(end));
        data = memcpy(end, data, size);
        size = sizeof(end);
    }
    return sqlite3_bind_blob(statement, at, data, (int)size, SQLITE_TRANSIENT);
}

sqlite3_stmt *hf_db_query(struct hf_db *db, const char *sql,
                          const struct hf_db_value *values)
{
    sqlite3_stmt *statement = hf_table_find(&db->statements, (uintptr_t)sql);
    int rc = SQLITE_OK;

    if (!db->sqlite || !hf_db_ok(db))
        return NULL;
    if (statement) {
        sqlite3_reset(statement);
    } else {
        rc = sqlite3_prepare_v2(db->sqlite, sql, -1, &statement, NULL);
        if (!rc && !hf_table_add(&db->statements, (uintptr_t)sql, statement)) {
            sqlite3_finalize(statement);
            rc = SQLITE_NOMEM;
        }
    }
    for (int i = 0;
         !rc && values && i < sqlite3_bind_parameter_count(statement); i++)
        rc = bind(statement, i + 1, &values[i]);
    return hf_db_check(db, rc) ? statement : NULL;
}

bool hf_db_step(struct hf_db *db, sqlite3_stmt *rows)
{
    int rc = rows && hf_db_ok(db) ? sqlite3_step(rows) : SQLITE_DONE;

    return rc == SQLITE_ROW || (rc != SQLITE_DONE && hf_db_check(db, rc));
}

uint64_t hf_db_number(struct hf_db *db, sqlite3_stmt *rows)
{
    int64_t number = hf_db_step(db, rows) ? sqlite3_column_int64(rows, 0) : 0;

    sqlite3_reset(rows);
    return (uint64_t)number;
}

struct hf_bytes hf_db_column(sqlite3_stmt *rows, int column)
{
    const char *data = sqlite3_column_type(rows, column) == SQLITE_BLOB
                           ? sqlite3_column_blob(rows, column)
                           : NULL;

    if (!data)
        return (struct hf_bytes){"", 0};
    return (struct hf_bytes){data, (size_t)sqlite3_column_bytes(rows, column)};
}

bool hf_db_exec(struct hf_db *db, const char *sql)
{
    return hf_db_ok(db) &&
           hf_db_check(db, sqlite3_exec(db->sqlite, sql, NULL, NULL, NULL));
}

static void for_all_statements(struct hf_db *db, int (*call)(sqlite3_stmt *))
{
    sqlite3_stmt *statement;

    for (size_t at = 0; (statement = hf_table_next(&db->statements, &at));)
        call(statement);
}

/* ---- the connection ---- */

bool hf_db_connect(struct hf_db *db, const char *vfs)
{
    int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE |
                (db->read_only ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE);

    if (!hf_db_check(db, sqlite3_open_v2(db->path, &db->sqlite, flags, vfs))) {
        hf_db_disconnect(db);
        return false;
    }
    sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, NULL);
    /* Keep SQLite from preparing a statement again when its parameters
     * change. */
    sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_ENABLE_QPSG, 1, NULL);
    return true;
}

void hf_db_disconnect(struct hf_db *db)
{
    hf_db_rollback(db);
    for_all_statements(db, sqlite3_finalize);
    hf_table_clear(&db->statements);
    sqlite3_close(db->sqlite);
    db->sqlite = NULL;
    db->has_tables = db->is_damaged = false;
    db->meta = db->committed = (struct hf_db_meta){.revision = 0};
}

/* ---- the table `store` ---- */

static bool parse_meta(sqlite3_stmt *row, struct hf_db_meta *meta)
{
    struct hf_bytes id = hf_db_column(row, 2);
    struct hf_bytes boot = hf_db_column(row, 3);
    int64_t integers[INTEGERS] = {0};

    memcpy(meta->id, id.data, MIN(id.size, sizeof(meta->id)));
    memcpy(meta->boot, boot.data, MIN(boot.size, sizeof(meta->boot)));
    for (int i = 0; i < INTEGERS; i++)
        integers[i] = sqlite3_column_int64(row, INTEGERS_COLUMN + i);
    memcpy((char *)meta + INTEGERS_AT, integers, sizeof(integers));
    return sqlite3_column_int(row, 0) == FORMAT &&
           (uint64_t)sqlite3_column_int64(row, 1) ==
               hf_db_checksum(meta, sizeof(*meta), 0);
}

bool hf_db_read_meta(struct hf_db *db)
{
    sqlite3_stmt *row = hf_db_query(db, "SELECT * FROM store", NULL);
    struct hf_db_meta meta = {.revision = 0};
    uint64_t format;

    db->has_tables = hf_db_step(db, row) && parse_meta(row, &meta);
    db->meta = db->committed = meta;
    if (db->has_tables || (!hf_db_ok(db) && !db->is_damaged))
        return hf_db_ok(db);
    /* There is no valid row in `store`. Find out whether the file is new, was
     * written by a newer version, or is damaged. */
    db->error.code = HF_ERR_OK;
    db->is_damaged = false;
    format = hf_db_number(db, hf_db_query(db, "PRAGMA user_version", NULL));
    if ((int)format > FORMAT)
        return hf_db_fail(db, HF_ERR_UNAVAILABLE,
                          "%s was written by a newer version of Holdfast "
                          "(format %d, this version supports %d): upgrade",
                          db->path, (int)format, FORMAT);
    row = hf_db_query(db, "SELECT count(*) FROM sqlite_schema", NULL);
    return hf_db_check(db,
                       hf_db_number(db, row) || format ? SQLITE_CORRUPT : 0);
}

static void write_meta(struct hf_db *db)
{
    const struct hf_db_meta *meta = &db->meta;
    struct hf_bytes id = {(const char *)meta->id, sizeof(meta->id)};
    struct hf_bytes boot = {(const char *)meta->boot, sizeof(meta->boot)};

    HF_EXECUTE(db, "REPLACE INTO store VALUES(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)",
               HF_INT(FORMAT), HF_INT(hf_db_checksum(meta, sizeof(*meta), 0)),
               HF_BLOB(id), HF_BLOB(boot), HF_INT(meta->epoch_min),
               HF_INT(meta->revision), HF_INT(meta->compacted),
               HF_INT(meta->changes), HF_INT(meta->digest),
               HF_INT(meta->leases), HF_INT(meta->grace_until),
               HF_INT(meta->grace_from), HF_INT(meta->watchers),
               HF_INT(meta->sweep_at), HF_INT(meta->file_id),
               HF_INT(meta->ttl_max_ms));
}

/* ---- transactions ---- */

bool hf_db_begin(struct hf_db *db)
{
    hf_db_rollback(db);
    db->now = db->sys->steady(db->sys);
    db->wall_ms = db->sys->wall(db->sys).ns / 1000000;
    /* If a transaction is still open, the rollback has failed, which happens
     * only for lack of memory. */
    if (!sqlite3_get_autocommit(db->sqlite))
        return hf_db_check(db, SQLITE_NOMEM);
    return hf_db_exec(db, db->read_only ? "BEGIN" : "BEGIN IMMEDIATE");
}

/*
 * Delete the oldest rows of the history, down to history_max. Revisions are
 * always deleted whole.
 */
static void prune(struct hf_db *db)
{
    static const char nth[] =
        "SELECT revision FROM history ORDER BY revision LIMIT 1 OFFSET ?";
    uint64_t excess = db->meta.changes - db->mode->history_max;
    uint64_t revision = hf_db_number(db, HF_QUERY(db, nth, HF_INT(excess - 1)));

    HF_EXECUTE(db, "DELETE FROM history WHERE revision <= ?", HF_INT(revision));
    db->meta.changes -= (uint64_t)sqlite3_changes(db->sqlite);
    db->meta.compacted = MAX(db->meta.compacted, revision);
}

bool hf_db_commit(struct hf_db *db)
{
    bool writes = memcmp(&db->meta, &db->committed, sizeof(db->meta)) != 0;
    int rc;

    if (db->meta.changes >= db->mode->history_max + PRUNE_ROWS)
        prune(db);
    if (writes)
        write_meta(db);
    if (!hf_db_ok(db))
        return false;
    /* Reset all statements, because one that has not returned all its rows
     * would keep SQLite's lock. */
    for_all_statements(db, sqlite3_reset);
    rc = sqlite3_exec(db->sqlite, "COMMIT", NULL, NULL, NULL);
    /* A commit that ran out of space has certainly not taken effect. After any
     * other failure it may have. */
    db->is_unknown = writes && rc && rc != SQLITE_FULL;
    if (!rc)
        db->committed = db->meta;
    return hf_db_check(db, rc);
}

void hf_db_rollback(struct hf_db *db)
{
    for_all_statements(db, sqlite3_reset);
    /* After some errors SQLite has already rolled back by itself. */
    if (db->sqlite && !sqlite3_get_autocommit(db->sqlite))
        (void)sqlite3_exec(db->sqlite, "ROLLBACK", NULL, NULL, NULL);
    db->meta = db->committed;
    db->revision = 0;
    db->skips_history = false;
    db->changes = NULL;
    hf_store_request_clear(&db->arena);
}

void hf_db_create_tables(struct hf_db *db)
{
    db->has_tables = hf_db_exec(db, schema);
}

void hf_db_recover(struct hf_db *db, uint64_t revision, int64_t grace_ms)
{
    struct hf_db_meta *meta = &db->meta;
    struct hf_time end =
        hf_time_add(db->sys->steady(db->sys), hf_duration_ms(grace_ms));

    meta->revision = meta->compacted = MAX(meta->revision, revision);
    db->issued = MAX(db->issued, meta->revision);
    if (grace_ms)
        meta->grace_until = MAX(meta->grace_until, end.ns);
}
