/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What both modes of the SQLite store have in common: the schema, transactions,
 * watches and the rule for recovery. The modes (shared.h, owner.h) add locking,
 * syncing, and how a lease is known to be alive. Only for src/store/sqlite;
 * docs/internals/sqlite-store.md has the whole picture.
 *
 * Errors stick, as in stdio. After the first one, which is kept in `error`,
 * queries return no rows, writes do nothing and the commit fails. So check
 * hf_db_ok before acting on "not found" outside the database. The codes are
 * DAMAGED, NOSPACE, NOMEM, DENIED and UNAVAILABLE.
 */
#ifndef HF_STORE_SQLITE_DB_H
#define HF_STORE_SQLITE_DB_H

#include <sqlite3.h>
#include <string.h>

#include "base/hash_table.h"
#include "base/sys.h"
#include "store/store.h"

/* Revisions stay below this, a year or two before the 48 bits of a token end.
 */
#define HF_DB_REVISION_END ((UINT64_C(1) << 48) - (UINT64_C(1) << 40))
enum { HF_DB_TTL_MAX_MS = 86400000, HF_DB_EPOCH_MAX = 32767 };
/* Offset in the file of the application id: "HFLD", or "HFAR" in owner mode. */
enum { HF_DB_APPLICATION_AT = 68 };

/* The row of the table `store`, column by column. */
struct hf_db_meta {
    uint8_t id[16];
    uint8_t boot[HF_BOOT_ID_SIZE]; /* shared mode: in which it was last used */
    uint64_t epoch_min;
    uint64_t revision;   /* newest; 0: none was issued yet */
    uint64_t compacted;  /* the history up to here may have gaps */
    uint64_t changes;    /* rows of the history */
    uint64_t digest;     /* sum of the checksums of all records */
    uint64_t leases;     /* sum of the ids of the leases that have keys */
    int64_t grace_until; /* steady clock; 0: no grace period */
    /* Shared mode. */
    uint64_t grace_from; /* it ends if no liveness lock is lower; 0: never */
    uint64_t watchers;   /* rows of that table */
    uint64_t sweep_at;   /* with so many, delete those of dead processes */
    /* Owner mode. */
    uint64_t file_id;   /* identity of the commit record */
    int64_t ttl_max_ms; /* the longest TTL that a job may have */
};

/* A row of the table `record`. A lease is on disk only as part of its keys. */
struct hf_db_row {
    struct hf_record record;
    int64_t ttl_ms; /* of its lease, or 0 */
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

/* Requests in the order of their arrival. All zero: empty. */
struct hf_db_list {
    struct hf_store_request *first;
    struct hf_store_request *last;
};

struct hf_db;

/* In what the modes differ. */
struct hf_db_mode {
    uint64_t history_max; /* changes that are kept for watches */
    /* The TTL of a lease; 0: it does not exist. */
    int64_t (*lease_ttl_ms)(struct hf_db *db, hf_lease_id lease);
    /* May this key be granted although `grace_until` has not passed? */
    bool (*admits)(struct hf_db *db, const struct hf_action *put);
    /* Make sure that `revision` and `epoch` are never issued again, and return
     * the revision to use. NULL: the commit does that, because it is synced. */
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
    sqlite3 *sqlite;            /* NULL: reads as an empty store */
    struct hf_table statements; /* by the address of their text */

    struct hf_error error;
    int io_errno;    /* set by our VFS, for the message */
    bool is_unknown; /* the commit failed, but may count all the same */
    bool is_damaged; /* stays until the connection is closed */
    bool is_busy;    /* another program had SQLite's lock */

    bool has_tables;
    struct hf_db_meta meta;      /* with the changes of this transaction */
    struct hf_db_meta committed; /* without them */
    uint64_t issued;             /* new revisions are above this */
    uint64_t revision;           /* of the next change; 0: it gets a new one */
    uint32_t epoch;     /* that the current request puts into use, or 0 */
    struct hf_time now; /* when the transaction began */
    int64_t wall_ms;    /* the same */
    bool is_full;       /* what space there is, is for deletes */
    bool skips_history; /* in this transaction; watches must read afresh */
    struct hf_db_change *changes;  /* newest first */
    struct hf_store_request arena; /* their memory */

    struct hf_db_list ready;   /* answered */
    struct hf_db_list watches; /* with nothing to report yet */
    uint64_t watched;          /* they have seen all changes up to here */
    char notice[HF_ERROR_TEXT_MAX];
    char last_notice[HF_ERROR_TEXT_MAX];
};

static inline bool hf_db_ok(const struct hf_db *db)
{
    return db->error.code == HF_ERR_OK;
}

static inline void hf_db_clear_error(struct hf_db *db)
{
    db->error.code = HF_ERR_OK;
    db->is_unknown = false;
}

/* ---- db.c: statements, commits and recovery ---- */

/* A parameter of a statement. PREFIX_END is above all keys with that prefix. */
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

/* The statement of a string literal, with copies of one value for each
 * parameter. It is valid until that literal is used again. NULL: no rows. */
sqlite3_stmt *hf_db_query(struct hf_db *db, const char *sql,
                          const struct hf_db_value *values);
/* Go to the next row; false at the end. The current row may be deleted. */
bool hf_db_step(struct hf_db *db, sqlite3_stmt *rows);
/* The first column of the first row, or 0. */
uint64_t hf_db_number(struct hf_db *db, sqlite3_stmt *rows);
struct hf_bytes hf_db_column(sqlite3_stmt *rows, int column);
/* Run statements without parameters. This and the following return hf_db_ok. */
bool hf_db_exec(struct hf_db *db, const char *sql);
/* Fail with a result code of SQLite, unless it is SQLITE_OK. */
bool hf_db_check(struct hf_db *db, int rc);
/* Fail, unless there is an error already. */
bool hf_db_fail(struct hf_db *db, enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool hf_db_random(struct hf_db *db, void *to, size_t size);
/* A random id, so that none is used twice, whatever is restored. */
bool hf_db_new_lease(struct hf_db *db, hf_lease_id *id);
/* `vfs` NULL: the default one. */
bool hf_db_connect(struct hf_db *db, const char *vfs);
bool hf_db_begin(struct hf_db *db);
/* Read `meta` and `has_tables`. */
bool hf_db_read_meta(struct hf_db *db);
/* After a failure, roll back. */
bool hf_db_commit(struct hf_db *db);
void hf_db_rollback(struct hf_db *db);
void hf_db_disconnect(struct hf_db *db);

/* A checksum against damage, not against malice. */
uint64_t hf_db_checksum(const void *bytes, size_t size, uint64_t seed);
/* The wall clock as a revision: units of 2^-14 s since 2026; 0 before. */
uint64_t hf_db_clock(struct hf_db *db);
void hf_db_create_tables(struct hf_db *db);
/*
 * The rule for a database that may lack commits: continue at `revision`, which
 * is above all that were issued, end all watches, and grant nothing for
 * `grace_ms`. A longer grace period goes on.
 */
void hf_db_recover(struct hf_db *db, uint64_t revision, int64_t grace_ms);

/* ---- record.c: records and their history ---- */

/* These four return false if there is no such row. It points into SQLite's
 * memory, until the next call of the same function. */
bool hf_db_next(struct hf_db *db, sqlite3_stmt *rows, struct hf_db_row *row);
bool hf_db_next_change(struct hf_db *db, sqlite3_stmt *rows,
                       struct hf_change *change);
bool hf_db_get(struct hf_db *db, struct hf_bytes key, struct hf_db_row *row);
/* The oldest key in the queue of `key`. */
bool hf_db_first_in_queue(struct hf_db *db, struct hf_bytes key,
                          struct hf_db_row *row);
/* Records with a prefix: from `from` on in byte order, or the oldest first. */
sqlite3_stmt *hf_db_range(struct hf_db *db, struct hf_bytes prefix,
                          struct hf_bytes from);
sqlite3_stmt *hf_db_oldest(struct hf_db *db, struct hf_bytes prefix,
                           uint32_t limit);
uint64_t hf_db_count(struct hf_db *db, struct hf_bytes prefix);
sqlite3_stmt *hf_db_keys_of(struct hf_db *db, hf_lease_id lease);
/* The TTL of a lease according to its keys; 0: it has none. */
int64_t hf_db_stored_ttl_ms(struct hf_db *db, hf_lease_id lease);
/* Write a record. If `changed` is 0, both revisions are filled in. */
void hf_db_put(struct hf_db *db, struct hf_record record, int64_t ttl_ms);
void hf_db_delete(struct hf_db *db, const struct hf_db_row *row,
                  enum hf_db_kind kind);
/* Delete the keys of a lease, in a revision of their own. */
void hf_db_remove_lease(struct hf_db *db, hf_lease_id lease);

/* ---- txn.c: the evaluator ---- */

/* Execute a TXN in the open transaction. Its outcome counts if hf_db_ok. Unless
 * that is COMMITTED, nothing was written. */
void hf_db_txn(struct hf_db *db, struct hf_store_request *request);
/* The actions that `held` selects. */
const struct hf_action *hf_db_side(const struct hf_branch *branch,
                                   size_t *count);
/* The record that a condition names, or the first one with its prefix. */
bool hf_db_find(struct hf_db *db, const struct hf_condition *condition,
                struct hf_db_row *row);
/* Make a copy of `record` the result of a GET. */
void hf_db_result(struct hf_db *db, struct hf_store_request *request,
                  const struct hf_record *record,
                  struct hf_action_result *result);
/* Allocate memory of the answer, and move the bytes of a record there. */
void *hf_db_alloc(struct hf_db *db, struct hf_store_request *request,
                  size_t size);
void hf_db_copy(struct hf_db *db, struct hf_store_request *request,
                struct hf_record *record);

/* ---- answer.c: answers, watches and notices ---- */

/* The `tag` of a watch. An IDLE one is known to have nothing to report. */
enum { HF_DB_WATCH_NEW, HF_DB_WATCH_DUE, HF_DB_WATCH_IDLE };

void hf_db_append(struct hf_db_list *list, struct hf_store_request *request);
/* Returns the request, or NULL if it is not in the list. */
struct hf_store_request *hf_db_remove(struct hf_db_list *list,
                                      struct hf_store_request *request);
/* Begin a request, or begin it again: no error, and the outcome COMMITTED. */
void hf_db_start(struct hf_db *db, struct hf_store_request *request);
void hf_db_refuse(struct hf_store_request *request, enum hf_refusal refusal);
/* Is this the store that the request expects? If not, it is refused. */
bool hf_db_is_expected(struct hf_db *db, struct hf_store_request *request);
/* Complete an answer with the error, or with revision and identity. */
void hf_db_finish(struct hf_db *db, struct hf_store_request *request);
/* Move the watches that have an answer to `ready`. The others get `tag`. */
void hf_db_check_watches(struct hf_db *db, uint32_t tag);
/* The `cancel` of store.h. */
void hf_db_cancel(struct hf_store *store, struct hf_store_request *request);
/* Add a sentence to what hf_sqlite_notice returns. */
void hf_db_notify(struct hf_db *db, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
