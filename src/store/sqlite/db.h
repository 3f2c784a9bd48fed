/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The database of the SQLite store: its schema, its statements and its SQLite
 * transactions. Both modes of the store use it, together with record.h, txn.h
 * and answer.h. In embedded mode (embedded.h) many processes share the
 * database, and in owner mode (owner.h) one server owns it. The modes add
 * locking, syncing, and a way to tell whether a lease is alive. Only for
 * src/store/sqlite; docs/internals/sqlite-store.md explains the design.
 *
 * Errors are sticky, as in stdio. The first error is kept in `error`. After it,
 * queries return no rows, writes do nothing and the commit fails. So check
 * hf_db_ok before you take "not found" as a reason to act outside the database.
 * The usual error codes are DAMAGED, NOSPACE, NOMEM, DENIED and UNAVAILABLE.
 *
 * A grace period is the time after a loss of data in which no new lock is
 * granted, because jobs that the database has forgotten may still be running.
 */
#ifndef HF_STORE_SQLITE_DB_H
#define HF_STORE_SQLITE_DB_H

#include <sqlite3.h>
#include <string.h>

#include "base/hash_table.h"
#include "base/sys.h"
#include "store/store.h"

/*
 * All revisions are below this limit. Revisions are derived from the wall clock
 * (hf_db_clock), and reach the limit about two years before they would overflow
 * their 48 bits in a fencing token.
 */
#define HF_DB_REVISION_END ((UINT64_C(1) << 48) - (UINT64_C(1) << 40))
enum { HF_DB_TTL_MAX_MS = 86400000, HF_DB_EPOCH_MAX = 32767 };
/*
 * The offset of SQLite's application id in the database file. The id is "HFLD"
 * in embedded mode and "HFAR" in owner mode.
 */
enum { HF_DB_APPLICATION_AT = 68 };

/*
 * The only row of the table `store`, with one member for each column except
 * `format` and `checksum`.
 */
struct hf_db_meta {
    uint8_t id[16];
    /* In embedded mode, the id of the boot in which the database was last
     * used. */
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint64_t epoch_min;
    uint64_t revision;  /* the newest revision, or 0 if none was issued */
    uint64_t compacted; /* The history may have gaps up to this revision. */
    uint64_t changes;   /* the number of rows in the table `history` */
    uint64_t digest;    /* the sum of the checksums of all records */
    uint64_t leases;    /* the sum of the ids of all leases that have keys */
    /* The end of the grace period on the steady clock, or 0 if there is
     * none. */
    int64_t grace_until;
    /* The next three members are used only in embedded mode. */
    /* After a loss of data, each running holder writes its keys to the database
     * again. It then shows that it has done so, by moving a kernel lock
     * (liveness_lock.h) to an offset for this revision or a later one. The
     * grace period ends early when all running holders have done that. If this
     * member is 0, the grace period does not end early. */
    uint64_t grace_from;
    uint64_t watchers; /* the number of rows in the table `watcher` */
    /* When `watchers` reaches this number, the rows of dead processes are
     * deleted. */
    uint64_t sweep_at;
    /* The last two members are used only in owner mode. */
    /* A hash of the inode number and birth time of the commit record, a file
     * next to the database (owner_files.c). The hash no longer matches if the
     * directory was copied. */
    uint64_t file_id;
    int64_t ttl_max_ms; /* the longest TTL that a job may have */
};

/*
 * A row of the table `record`. Leases have no table of their own: the id and
 * the TTL of a lease are stored with each of its keys.
 */
struct hf_db_row {
    struct hf_record record;
    int64_t ttl_ms; /* the TTL of the record's lease, or 0 */
    uint64_t checksum;
};

/* The column `kind` of the history. */
enum hf_db_kind { HF_DB_PUT, HF_DB_DELETE, HF_DB_LEASE_ENDED };

/* A key that the current transaction has changed. */
struct hf_db_change {
    struct hf_db_change *next;
    enum hf_db_kind kind;
    struct hf_bytes key;
    bool existed;
    hf_lease_id old_lease;
    hf_lease_id new_lease;
};

/* A list of requests in the order of their arrival. A zeroed list is empty. */
struct hf_db_list {
    struct hf_store_request *first;
    struct hf_store_request *last;
};

struct hf_db;

/* The settings and functions in which the two modes differ. */
struct hf_db_mode {
    uint64_t history_max; /* how many changes are kept for watches */
    /* Return the TTL of a lease, or 0 if the lease does not exist. */
    int64_t (*lease_ttl_ms)(struct hf_db *db, hf_lease_id lease);
    /* Return whether this put may grant a key even though a grace period is
     * running. */
    bool (*admits)(struct hf_db *db, const struct hf_action *put);
    /* Record durably that `revision` and db->epoch are in use, so that the
     * store cannot fall back below them after a crash. Return the revision to
     * use, which may differ from `revision`. NULL in a mode that syncs each
     * commit, where the commit itself ensures this. */
    uint64_t (*reserve)(struct hf_db *db, uint64_t revision);
    /* Set the revision and the identity of an answer. */
    void (*identify)(struct hf_db *db, struct hf_store_request *request);
};

/* The first member of the handle of either mode. */
struct hf_db {
    struct hf_store store;
    const struct hf_db_mode *mode;
    struct hf_sys *sys;
    const char *path;
    bool read_only;
    /* The connection. While it is NULL, the store reads as empty. */
    sqlite3 *sqlite;
    /* The prepared statements, by the address of their SQL text. */
    struct hf_table statements;

    struct hf_error error;
    int io_errno; /* the errno from vfs.c, for the error message */
    /* The commit has reported a failure, but may have taken effect. */
    bool is_unknown;
    bool is_damaged; /* stays set until the connection is closed */
    bool is_busy;    /* another program held SQLite's lock */

    bool has_tables;
    struct hf_db_meta meta; /* includes the changes of the open transaction */
    struct hf_db_meta committed; /* `meta` as of the last commit */
    uint64_t issued;             /* every new revision must be above this one */
    /* The revision that the next change gets. With 0, a new revision is issued
     * for it. */
    uint64_t revision;
    uint32_t epoch; /* the epoch that the current request puts into use, or 0 */
    struct hf_time now; /* the steady clock when the transaction began */
    int64_t wall_ms;    /* the wall clock at the same moment */
    /* The disk is full. While this is set, puts fail, so that the remaining
     * space is left for deletes. */
    bool is_full;
    /* This transaction writes no history, so watchers must read their keys
     * again. */
    bool skips_history;
    /* the changes of this transaction, newest first */
    struct hf_db_change *changes;
    struct hf_store_request arena; /* holds the memory of `changes` */

    struct hf_db_list ready;   /* answered requests, for `next` to return */
    struct hf_db_list watches; /* watches that have nothing to report yet */
    uint64_t watched; /* Those watches have been checked up to this revision. */
    char notice[HF_ERROR_TEXT_MAX];
    char last_notice[HF_ERROR_TEXT_MAX];
};

/* Return whether no error is recorded in db->error. */
static inline bool hf_db_ok(const struct hf_db *db)
{
    return db->error.code == HF_ERR_OK;
}

/* Forget the recorded error. */
static inline void hf_db_clear_error(struct hf_db *db)
{
    db->error.code = HF_ERR_OK;
    db->is_unknown = false;
}

/* ---- statements, commits and recovery ---- */

/*
 * A parameter of a statement. HF_DB_PREFIX_END stands for a value that sorts
 * after all keys that begin with `bytes`.
 */
struct hf_db_value {
    enum { HF_DB_NULL, HF_DB_INTEGER, HF_DB_BLOB, HF_DB_PREFIX_END } type;
    uint64_t integer;
    struct hf_bytes bytes;
};

#define HF_INT(n) ((struct hf_db_value){HF_DB_INTEGER, (uint64_t)(n), {0}})
#define HF_BLOB(bytes) ((struct hf_db_value){HF_DB_BLOB, 0, bytes})
#define HF_END(prefix) ((struct hf_db_value){HF_DB_PREFIX_END, 0, prefix})
#define HF_QUERY(db, sql, ...)                                                 \
    hf_db_query(db, sql, (const struct hf_db_value[]){__VA_ARGS__})
#define HF_EXECUTE(db, ...) ((void)hf_db_step(db, HF_QUERY(db, __VA_ARGS__)))

/*
 * Return the prepared statement for `sql`, with copies of `values` bound to its
 * parameters in order. `sql` must be a string literal, because statements are
 * cached by its address. The statement is valid until the same literal is used
 * again. Returns NULL after an error or without a connection; the other
 * functions treat NULL as a result without rows.
 */
sqlite3_stmt *hf_db_query(struct hf_db *db, const char *sql,
                          const struct hf_db_value *values);
/*
 * Go to the next row of a result. Returns false at the end or after an error.
 * The caller may delete the current row while it iterates.
 */
bool hf_db_step(struct hf_db *db, sqlite3_stmt *rows);
/*
 * Return the first column of the first row as a number, or 0 if there is no
 * row.
 */
uint64_t hf_db_number(struct hf_db *db, sqlite3_stmt *rows);
/*
 * Return a BLOB column of the current row, which is valid until the next step.
 * A column of any other type is returned as empty.
 */
struct hf_bytes hf_db_column(sqlite3_stmt *rows, int column);
/*
 * Run SQL statements that have no parameters. This function, and all below it
 * that return bool, return hf_db_ok.
 */
bool hf_db_exec(struct hf_db *db, const char *sql);
/* Record the result code `rc` of SQLite as an error, unless it is SQLITE_OK. */
bool hf_db_check(struct hf_db *db, int rc);
/*
 * Record an error with a formatted message, unless an earlier error is already
 * recorded.
 */
bool hf_db_fail(struct hf_db *db, enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Fill `to` with random bytes from the kernel. */
bool hf_db_random(struct hf_db *db, void *to, size_t size);
/*
 * Choose the id of a new lease. It is random, so that no id is used twice even
 * if an older copy of the store is restored.
 */
bool hf_db_new_lease(struct hf_db *db, hf_lease_id *id);
/*
 * Open the connection with the named SQLite VFS, or with the default VFS if
 * `vfs` is NULL.
 */
bool hf_db_connect(struct hf_db *db, const char *vfs);
/* Roll back any open transaction, begin a new one, and read the clocks. */
bool hf_db_begin(struct hf_db *db);
/*
 * Read the table `store` into `meta`, and set `has_tables`. A new, empty
 * database is not an error.
 */
bool hf_db_read_meta(struct hf_db *db);
/*
 * Write `meta` and commit the transaction. After a failure the caller must roll
 * back.
 */
bool hf_db_commit(struct hf_db *db);
/* Roll back the open transaction, if there is one, and forget its changes. */
void hf_db_rollback(struct hf_db *db);
/* Roll back, and close the connection. */
void hf_db_disconnect(struct hf_db *db);

/* Return a checksum that detects accidental damage. It is not cryptographic. */
uint64_t hf_db_checksum(const void *bytes, size_t size, uint64_t seed);
/*
 * Return the wall clock as a revision: the time since the start of 2026 in
 * units of 2^-14 s, or 0 for an earlier time.
 */
uint64_t hf_db_clock(struct hf_db *db);
/* Create the tables of a new database, in the open transaction. */
void hf_db_create_tables(struct hf_db *db);
/*
 * Recover a database that may lack commits. Revisions continue at `revision`,
 * which must be above all that were ever issued. The history up to that
 * revision counts as compacted, so all watches end. Unless `grace_ms` is 0, a
 * grace period of that length begins. A running grace period that lasts longer
 * is not shortened.
 */
void hf_db_recover(struct hf_db *db, uint64_t revision, int64_t grace_ms);

#endif
