/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/hex.h"
#include "store/owner/state.h"

enum {
    HISTORY_MAX = 100000, /* changes that are kept for watches */
    PRUNE_MIN = 1000,     /* older ones are deleted by this many at least */
    PAGE_BYTES = 4096,
    SPACE_MIN = 128 * PAGE_BYTES, /* free pages of the database file */
    SPACE_STEP = 1 << 20,         /* files grow by this */
    LOG_PAGES_MAX = 1000 /* in the log before it is moved to the database */
};

/* Revisions stay below this, so that they fit into the 48 bits of a token. */
#define REVISION_END ((UINT64_C(1) << 48) - (UINT64_C(1) << 40))
#define SECONDS_2026 INT64_C(1767225600)

/*
 * `ttl` is in the row of each key, so that a lease exists on disk exactly as
 * long as it has keys, and costs no write of its own. `how`: 0 a put, 1 a
 * delete, 2 a delete because its lease ended.
 */
static const char schema[] =
    "BEGIN;"
    "CREATE TABLE store(id BLOB,epoch_min,revision,compacted,changes,"
    "ttl_max,pause);"
    "CREATE TABLE record(key BLOB PRIMARY KEY,value BLOB,created,changed,lease,"
    "ttl)WITHOUT ROWID;"
    "CREATE INDEX record_lease ON record(lease)WHERE lease IS NOT NULL;"
    "CREATE TABLE history(revision,key BLOB,value BLOB,created,changed,lease,"
    "how,wall,PRIMARY KEY(revision,key))WITHOUT ROWID;"
    "PRAGMA user_version=1;"
    "PRAGMA application_id=0x48464152;"; /* HFAR */

#define HISTORY_OF_RECORD(how)                                                 \
    "INSERT INTO history SELECT ?3,key,value,created,changed,lease," how       \
    ",?4 FROM record WHERE "

static const char *const texts[] = {
    [HF_OWNER_BEGIN] = "BEGIN IMMEDIATE",
    [HF_OWNER_COMMIT] = "COMMIT",
    [HF_OWNER_ROLLBACK] = "ROLLBACK",
    [HF_OWNER_META_GET] = "SELECT * FROM store",
    [HF_OWNER_META_SET] = "UPDATE store SET epoch_min=?1,revision=?2,"
                          "compacted=?3,changes=?4,ttl_max=?5,pause=?6",
    [HF_OWNER_GET] =
        "SELECT value,created,changed,lease FROM record WHERE key=?1",
    [HF_OWNER_ANY] = "SELECT 1 FROM record WHERE key>=?1 AND key<?2 LIMIT 1",
    [HF_OWNER_LIST] = "SELECT key,value,created,changed,lease FROM record "
                      "WHERE key>=?1 AND key<?2 ORDER BY created,key LIMIT ?3",
    [HF_OWNER_RANGE] =
        "SELECT key,value,created,changed,lease FROM record WHERE key>=?1 AND "
        "key<?2 AND key>?4 ORDER BY key LIMIT ?3",
    [HF_OWNER_COUNT] = "SELECT count(*) FROM record WHERE key>=?1 AND key<?2",
    [HF_OWNER_PUT] = "INSERT INTO record VALUES(?1,?2,?3,?3,?4,?5)ON CONFLICT "
                     "DO UPDATE SET value=?2,changed=?3,lease=?4,ttl=?5",
    [HF_OWNER_TELL_PUT] = HISTORY_OF_RECORD("0") "key=?1",
    [HF_OWNER_TELL_RANGE] = HISTORY_OF_RECORD("1") "key>=?1 AND key<?2",
    [HF_OWNER_DELETE_RANGE] = "DELETE FROM record WHERE key>=?1 AND key<?2",
    [HF_OWNER_TELL_LEASE] = HISTORY_OF_RECORD("2") "lease=?1",
    [HF_OWNER_DELETE_LEASE] = "DELETE FROM record WHERE lease=?1",
    [HF_OWNER_LEASES] = "SELECT lease,max(ttl)FROM record WHERE lease IS NOT "
                        "NULL GROUP BY lease",
    [HF_OWNER_CHANGED] = "SELECT key FROM history WHERE revision>?1",
    [HF_OWNER_CHANGES] =
        "SELECT revision,how,wall,key,value,created,changed,lease FROM history "
        "WHERE revision>?3 AND key>=?1 AND key<?2 ORDER BY revision",
    [HF_OWNER_OLDEST] =
        "SELECT revision FROM history ORDER BY revision LIMIT 1 OFFSET ?1",
    [HF_OWNER_PAGES] = "PRAGMA page_count",
    [HF_OWNER_PRUNE] = "DELETE FROM history WHERE revision<=?1",
};

/* ---- errors ---- */

static bool failed(struct hf_owner *owner, int rc)
{
    int kind = rc & 0xff;

    if (owner->rc)
        return false;
    owner->rc = rc;
    owner->errnum = 0;
    /* SQLite keeps the number of the last call that failed, however old. */
    if (owner->db && (kind == SQLITE_IOERR || kind == SQLITE_CANTOPEN))
        owner->errnum = sqlite3_system_errno(owner->db);
    return false;
}

enum hf_err hf_owner_failure(struct hf_owner *owner, struct hf_error *error)
{
    const char *path = owner->path;
    const char *why = sqlite3_errstr(owner->rc);

    if (owner->errnum == ENOSPC || owner->errnum == EDQUOT)
        owner->rc = SQLITE_FULL;
    switch (owner->rc & 0xff) {
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_MISMATCH:
    case SQLITE_CONSTRAINT:
    case SQLITE_ERROR: /* a table is missing */
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s is damaged (%s): stop the arbiter, and put a "
                            "copy in its place or move it away",
                            path, why);
    case SQLITE_FULL:
        return hf_error_set(error, HF_ERR_NOSPACE, "no space left for %s",
                            path);
    case SQLITE_NOMEM:
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for %s", path);
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return hf_error_set(error, HF_ERR_BUSY,
                            "%s is in use by another program", path);
    default:
        if (owner->errnum)
            return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, owner->errnum,
                                      "cannot use %s (%s)", path, why);
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot use %s: %s",
                            path, why);
    }
}

/* ---- statements ---- */

sqlite3_stmt *hf_owner_sql(struct hf_owner *owner, enum hf_owner_sql which)
{
    sqlite3_stmt **statement = &owner->statements[which];
    int rc;

    if (*statement) {
        sqlite3_reset(*statement);
        return *statement;
    }
    rc = sqlite3_prepare_v3(owner->db, texts[which], -1,
                            SQLITE_PREPARE_PERSISTENT, statement, NULL);
    if (rc)
        (void)failed(owner, rc);
    return *statement;
}

/* An empty value must not become NULL. */
static void bind_bytes(sqlite3_stmt *statement, int place,
                       struct hf_bytes bytes)
{
    sqlite3_bind_blob(statement, place, bytes.size ? bytes.data : "",
                      (int)bytes.size, SQLITE_STATIC);
}

sqlite3_stmt *hf_owner_sql_key(struct hf_owner *owner, enum hf_owner_sql which,
                               struct hf_bytes key)
{
    sqlite3_stmt *statement = hf_owner_sql(owner, which);

    bind_bytes(statement, 1, key);
    return statement;
}

/* No key is longer than KEY_BYTES_MAX, so this is above all with the prefix. */
static sqlite3_stmt *sql_range(struct hf_owner *owner, enum hf_owner_sql which,
                               struct hf_bytes key, bool is_prefix)
{
    sqlite3_stmt *statement = hf_owner_sql(owner, which);
    char end[HF_STORE_KEY_BYTES_MAX + 1];
    size_t size = is_prefix ? sizeof(end) : key.size + 1;

    if (!statement)
        return NULL;
    if (key.size)
        memcpy(end, key.data, key.size);
    memset(end + key.size, is_prefix ? 0xff : 0, size - key.size);
    bind_bytes(statement, 1, key);
    if (sqlite3_bind_blob(statement, 2, end, (int)size, SQLITE_TRANSIENT)) {
        (void)failed(owner, SQLITE_NOMEM);
        return NULL;
    }
    return statement;
}

sqlite3_stmt *hf_owner_sql_prefix(struct hf_owner *owner,
                                  enum hf_owner_sql which,
                                  struct hf_bytes prefix)
{
    return sql_range(owner, which, prefix, true);
}

bool hf_owner_row(struct hf_owner *owner, sqlite3_stmt *statement)
{
    int rc = statement ? sqlite3_step(statement) : SQLITE_DONE;

    if (rc == SQLITE_ROW)
        return true;
    if (statement)
        sqlite3_reset(statement);
    return rc == SQLITE_DONE ? false : failed(owner, rc);
}

bool hf_owner_done(struct hf_owner *owner, sqlite3_stmt *statement)
{
    return statement && !hf_owner_row(owner, statement) && !owner->rc;
}

struct hf_bytes hf_owner_column(sqlite3_stmt *statement, int column)
{
    const char *data = sqlite3_column_blob(statement, column);

    return (struct hf_bytes){
        .data = data, .size = (size_t)sqlite3_column_bytes(statement, column)};
}

static bool execute(struct hf_owner *owner, const char *sql)
{
    int rc = sqlite3_exec(owner->db, sql, NULL, NULL, NULL);

    return rc ? failed(owner, rc) : true;
}

/* ---- changes ---- */

/* The wall clock in units of 2^-14 s since 2026, as in the embedded store. */
static uint64_t clock_revision(int64_t wall_ms)
{
    int64_t ms = wall_ms - SECONDS_2026 * 1000;
    uint64_t revision = ms > 0 ? ((uint64_t)ms << 14) / 1000 : 0;

    return revision < REVISION_END ? revision : 0;
}

uint64_t hf_owner_next_revision(const struct hf_owner *owner)
{
    uint64_t clock = clock_revision(owner->wall_ms);

    return clock > owner->issued ? clock : owner->issued + 1;
}

/* Copy the rows that change to the history. */
static bool tell(struct hf_owner *owner, sqlite3_stmt *statement,
                 uint64_t revision)
{
    sqlite3_bind_int64(statement, 3, (int64_t)revision);
    sqlite3_bind_int64(statement, 4, owner->wall_ms);
    return hf_owner_done(owner, statement);
}

/* `count` keys have changed. Without any, the revision is not used. */
static void count_changes(struct hf_owner *owner, int count, uint64_t revision)
{
    if (!count)
        return;
    owner->meta.revision = owner->issued = revision;
    owner->meta.changes += count;
}

bool hf_owner_put(struct hf_owner *owner, const struct hf_action *action,
                  int64_t ttl_ms, uint64_t revision)
{
    sqlite3_stmt *put = hf_owner_sql(owner, HF_OWNER_PUT);
    sqlite3_stmt *copy = hf_owner_sql(owner, HF_OWNER_TELL_PUT);

    if (owner->is_tight)
        return failed(owner, SQLITE_FULL);
    bind_bytes(put, 1, action->key);
    bind_bytes(put, 2, action->value);
    sqlite3_bind_int64(put, 3, (int64_t)revision);
    if (action->lease) {
        sqlite3_bind_int64(put, 4, (int64_t)action->lease);
        sqlite3_bind_int64(put, 5, ttl_ms);
        if (ttl_ms > owner->meta.ttl_max_ms)
            owner->meta.ttl_max_ms = ttl_ms;
    } else {
        sqlite3_bind_null(put, 4);
        sqlite3_bind_null(put, 5);
    }
    bind_bytes(copy, 1, action->key);
    if (!hf_owner_done(owner, put) || !tell(owner, copy, revision))
        return false;
    count_changes(owner, 1, revision);
    return true;
}

static bool delete_rows(struct hf_owner *owner, sqlite3_stmt *copy,
                        sqlite3_stmt *statement, uint64_t revision)
{
    if (!tell(owner, copy, revision) || !hf_owner_done(owner, statement))
        return false;
    count_changes(owner, sqlite3_changes(owner->db), revision);
    return true;
}

bool hf_owner_delete(struct hf_owner *owner, struct hf_bytes key,
                     bool is_prefix, uint64_t revision)
{
    sqlite3_stmt *copy = sql_range(owner, HF_OWNER_TELL_RANGE, key, is_prefix);
    sqlite3_stmt *statement =
        sql_range(owner, HF_OWNER_DELETE_RANGE, key, is_prefix);

    return delete_rows(owner, copy, statement, revision);
}

bool hf_owner_delete_lease(struct hf_owner *owner, hf_lease_id lease)
{
    sqlite3_stmt *copy = hf_owner_sql(owner, HF_OWNER_TELL_LEASE);
    sqlite3_stmt *statement = hf_owner_sql(owner, HF_OWNER_DELETE_LEASE);

    sqlite3_bind_int64(copy, 1, (int64_t)lease);
    sqlite3_bind_int64(statement, 1, (int64_t)lease);
    return delete_rows(owner, copy, statement, hf_owner_next_revision(owner));
}

/* ---- space ---- */

/*
 * On a full disk locks can still be released, because the space for that is
 * already there: the log keeps its first megabyte, and the database file always
 * has some pages more than are in use, so that the log can be emptied into it.
 */
static void reserve_log(struct hf_owner *owner)
{
    sqlite3_int64 size = SPACE_STEP;
    sqlite3_file *log = NULL;
    int step = SPACE_STEP;

    sqlite3_file_control(owner->db, "main", SQLITE_FCNTL_CHUNK_SIZE, &step);
    sqlite3_file_control(owner->db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
    if (!log || !log->pMethods)
        return;
    (void)log->pMethods->xFileControl(log, SQLITE_FCNTL_CHUNK_SIZE, &step);
    (void)log->pMethods->xFileControl(log, SQLITE_FCNTL_SIZE_HINT, &size);
}

void hf_owner_make_room(struct hf_owner *owner, bool empties_log)
{
    sqlite3_stmt *row = hf_owner_sql(owner, HF_OWNER_PAGES);
    sqlite3_int64 size = SPACE_MIN;

    if (hf_owner_row(owner, row))
        size += sqlite3_column_int64(row, 0) * PAGE_BYTES;
    for (size_t i = 0; i < HF_OWNER_STATEMENTS; i++)
        sqlite3_reset(owner->statements[i]);
    if (!empties_log && size <= owner->space)
        return;
    owner->is_tight = true;
    if (!hf_owner_note_settled(owner, false))
        return; /* the log grows until this works */
    if (empties_log &&
        !sqlite3_wal_checkpoint_v2(owner->db, NULL, SQLITE_CHECKPOINT_PASSIVE,
                                   NULL, NULL))
        owner->log_pages = 0;
    owner->is_tight = sqlite3_file_control(owner->db, "main",
                                           SQLITE_FCNTL_SIZE_HINT, &size) != 0;
    owner->space = owner->is_tight ? 0 : size;
    (void)hf_owner_note_settled(owner, true);
}

/* ---- transactions ---- */

bool hf_owner_begin(struct hf_owner *owner)
{
    owner->rc = SQLITE_OK;
    owner->is_unknown = false;
    owner->wall_ms = owner->sys->wall(owner->sys).ns / 1000000;
    return hf_owner_done(owner, hf_owner_sql(owner, HF_OWNER_BEGIN));
}

/* Delete the oldest changes, many at a time. */
static bool prune(struct hf_owner *owner)
{
    int64_t excess = owner->meta.changes - HISTORY_MAX;
    sqlite3_stmt *statement = hf_owner_sql(owner, HF_OWNER_OLDEST);
    int64_t revision;

    sqlite3_bind_int64(statement, 1, excess - 1);
    if (!hf_owner_row(owner, statement))
        return failed(owner, SQLITE_CORRUPT);
    revision = sqlite3_column_int64(statement, 0);
    statement = hf_owner_sql(owner, HF_OWNER_PRUNE);
    sqlite3_bind_int64(statement, 1, revision);
    if (!hf_owner_done(owner, statement))
        return false;
    owner->meta.changes -= sqlite3_changes(owner->db);
    owner->meta.compacted = (uint64_t)revision;
    return true;
}

static bool write_meta(struct hf_owner *owner)
{
    const struct hf_owner_meta *meta = &owner->meta;
    sqlite3_stmt *statement = hf_owner_sql(owner, HF_OWNER_META_SET);

    sqlite3_bind_int64(statement, 1, meta->identity.epoch_min);
    sqlite3_bind_int64(statement, 2, (int64_t)meta->revision);
    sqlite3_bind_int64(statement, 3, (int64_t)meta->compacted);
    sqlite3_bind_int64(statement, 4, meta->changes);
    sqlite3_bind_int64(statement, 5, meta->ttl_max_ms);
    sqlite3_bind_int64(statement, 6, meta->pause_ms);
    return hf_owner_done(owner, statement);
}

bool hf_owner_commit(struct hf_owner *owner)
{
    bool is_written = owner->meta.revision != owner->saved.revision ||
                      owner->meta.pause_ms != owner->saved.pause_ms;

    if (is_written && owner->meta.changes >= HISTORY_MAX + PRUNE_MIN &&
        !prune(owner))
        return false;
    if (is_written && !write_meta(owner))
        return false;
    if (!hf_owner_done(owner, hf_owner_sql(owner, HF_OWNER_COMMIT))) {
        /* Without space the log has no complete commit. After any other failure
         * it may have one, which counts if the process dies now. */
        owner->is_unknown = is_written && (owner->rc & 0xff) != SQLITE_FULL;
        return false;
    }
    owner->saved = owner->meta;
    if (!is_written)
        return true;
    owner->commits++;
    hf_owner_note(owner);
    hf_owner_make_room(owner, owner->log_pages >= LOG_PAGES_MAX);
    return true;
}

void hf_owner_rollback(struct hf_owner *owner)
{
    int rc = owner->rc;

    /* After some failures SQLite has already done so. */
    if (!sqlite3_get_autocommit(owner->db))
        (void)hf_owner_done(owner, hf_owner_sql(owner, HF_OWNER_ROLLBACK));
    owner->rc = rc;
    owner->meta = owner->saved;
}

/* ---- opening ---- */

static int count_log(void *argument, sqlite3 *db, const char *name, int pages)
{
    struct hf_owner *owner = argument;

    (void)db;
    (void)name;
    owner->log_pages = pages;
    return SQLITE_OK;
}

static bool connect(struct hf_owner *owner, const char *path)
{
    int rc =
        sqlite3_open_v2(path, &owner->db,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX |
                            SQLITE_OPEN_PRIVATECACHE | SQLITE_OPEN_EXRESCODE,
                        NULL);

    if (rc)
        return failed(owner, rc);
    sqlite3_db_config(owner->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    sqlite3_db_config(owner->db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, NULL);
    return execute(owner, "PRAGMA locking_mode=EXCLUSIVE;"
                          "PRAGMA synchronous=FULL;"
                          "PRAGMA temp_store=MEMORY;"
                          "PRAGMA cache_size=-32768");
}

void hf_owner_table_close(struct hf_owner *owner, bool empties_log)
{
    if (!empties_log)
        sqlite3_db_config(owner->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    for (size_t i = 0; i < HF_OWNER_STATEMENTS; i++) {
        sqlite3_finalize(owner->statements[i]);
        owner->statements[i] = NULL;
    }
    sqlite3_close(owner->db);
    owner->db = NULL;
}

enum hf_err hf_owner_table_make(struct hf_owner *owner, const char *path,
                                const struct hf_store_identity *identity,
                                struct hf_error *error)
{
    char id[2 * sizeof(identity->id) + 1];
    char row[128];
    bool is_made;

    hf_hex(identity->id, sizeof(identity->id), id);
    snprintf(row, sizeof(row),
             "INSERT INTO store VALUES(x'%s',%u,0,0,0,0,0);COMMIT", id,
             (unsigned int)identity->epoch_min);
    owner->rc = SQLITE_OK;
    is_made = connect(owner, path) && execute(owner, schema) &&
              execute(owner, row) && execute(owner, "PRAGMA journal_mode=WAL");
    hf_owner_table_close(owner, true);
    return is_made ? HF_ERR_OK : hf_owner_failure(owner, error);
}

static bool read_meta(struct hf_owner *owner)
{
    sqlite3_stmt *row = hf_owner_sql(owner, HF_OWNER_META_GET);
    struct hf_owner_meta *meta = &owner->meta;
    struct hf_bytes id;

    if (!hf_owner_row(owner, row))
        return failed(owner, SQLITE_CORRUPT);
    id = hf_owner_column(row, 0);
    if (id.size != sizeof(meta->identity.id))
        return failed(owner, SQLITE_CORRUPT);
    memcpy(meta->identity.id, id.data, id.size);
    meta->identity.epoch_min = (uint32_t)sqlite3_column_int64(row, 1);
    meta->revision = (uint64_t)sqlite3_column_int64(row, 2);
    meta->compacted = (uint64_t)sqlite3_column_int64(row, 3);
    meta->changes = sqlite3_column_int64(row, 4);
    meta->ttl_max_ms = sqlite3_column_int64(row, 5);
    meta->pause_ms = sqlite3_column_int64(row, 6);
    owner->saved = *meta;
    owner->issued = owner->told = meta->revision;
    return true;
}

/* The pages must make sense, and the index must agree with its table. */
static bool is_sound(struct hf_owner *owner)
{
    sqlite3_stmt *check = NULL;
    int rc = sqlite3_prepare_v2(owner->db, "PRAGMA integrity_check(1)", -1,
                                &check, NULL);
    bool is_ok = false;

    if (!rc && sqlite3_step(check) == SQLITE_ROW)
        is_ok = !strcmp((const char *)sqlite3_column_text(check, 0), "ok");
    sqlite3_finalize(check);
    return is_ok || failed(owner, rc ? rc : SQLITE_CORRUPT);
}

enum hf_err hf_owner_table_open(struct hf_owner *owner, struct hf_error *error)
{
    owner->rc = SQLITE_OK;
    if (!connect(owner, owner->path) ||
        !execute(owner, "PRAGMA journal_mode=WAL") || !is_sound(owner) ||
        !read_meta(owner))
        return hf_owner_failure(owner, error);
    sqlite3_wal_hook(owner->db, count_log, owner);
    reserve_log(owner);
    return HF_ERR_OK;
}
