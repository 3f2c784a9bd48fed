/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of an arbiter's store, and what its files call of each other. Only
 * for src/store/owner.
 */
#ifndef HF_STORE_OWNER_STATE_H
#define HF_STORE_OWNER_STATE_H

#include <sqlite3.h>

#include "store/owner/owner.h"

/* The statements; their texts are in table.c. */
enum hf_owner_sql {
    HF_OWNER_BEGIN,
    HF_OWNER_COMMIT,
    HF_OWNER_ROLLBACK,
    HF_OWNER_META_GET,
    HF_OWNER_META_SET,
    HF_OWNER_GET,
    HF_OWNER_ANY,
    HF_OWNER_LIST,
    HF_OWNER_RANGE,
    HF_OWNER_COUNT,
    HF_OWNER_PUT,
    HF_OWNER_TELL_PUT,
    HF_OWNER_TELL_RANGE,
    HF_OWNER_DELETE_RANGE,
    HF_OWNER_TELL_LEASE,
    HF_OWNER_DELETE_LEASE,
    HF_OWNER_LEASES,
    HF_OWNER_CHANGED,
    HF_OWNER_CHANGES,
    HF_OWNER_OLDEST,
    HF_OWNER_PRUNE,
    HF_OWNER_PAGES,
    HF_OWNER_STATEMENTS
};

/* The one row that describes the store. */
struct hf_owner_meta {
    struct hf_store_identity identity;
    uint64_t revision;
    uint64_t compacted; /* changes up to here are not kept */
    int64_t changes;    /* the number of rows in the history */
    int64_t ttl_max_ms; /* the longest TTL that a key ever had */
    int64_t pause_ms;   /* after a loss: grant nothing for this long */
};

struct hf_owner_lease {
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time lapses;
    unsigned int spared; /* how often a gap has saved it since its renewal */
    bool is_ending;      /* removed by the transaction that is being written */
    struct hf_owner_lease *next_ending;
    struct hf_owner_lease *behind; /* in the same bucket */
};

/* A hash table by id. */
struct hf_owner_leases {
    struct hf_owner_lease **buckets;
    size_t bucket_count; /* a power of 2 */
    size_t count;
    hf_lease_id next;      /* the id of the next lease */
    struct hf_time lapses; /* no lease lapses before this */
    struct hf_owner_lease *ending;
};

/* Requests in the order of their arrival. */
struct hf_owner_list {
    struct hf_store_request *first;
    struct hf_store_request **end;
};

/* What the two files beside the database say, see witness.c. */
struct hf_owner_note {
    char magic[8];
    uint8_t id[16];
    uint64_t revision; /* of the last commit; 0: none yet */
    uint32_t epoch_min;
    uint32_t is_settled; /* `database` is valid: no checkpoint was going on */
    int64_t pid;
    struct hf_owner_stamp {
        uint64_t inode;
        int64_t changed_s;
        int64_t changed_ns;
    } lock, database;
    uint64_t sum;
};

struct hf_owner {
    struct hf_store store;
    struct hf_sys *sys;
    char *path;
    int64_t ttl_max_ms; /* as given by the caller */
    int folder_fd;
    int lock_fd;
    int note_fd;
    bool has_note; /* `note` was read from the file */
    struct hf_owner_note note;
    char notice[HF_ERROR_TEXT_MAX];
    bool is_told;   /* the notice was returned */
    bool is_open;   /* the files belong to this process */
    bool has_begun; /* the first turn of the loop has come */

    sqlite3 *db;
    sqlite3_stmt *statements[HF_OWNER_STATEMENTS];
    int rc; /* the first failure since the transaction began, or SQLITE_OK */
    int errnum;
    bool is_unknown;  /* it may have been committed all the same */
    int log_pages;    /* in the write-ahead log */
    uint64_t commits; /* that have written something */
    int64_t space;    /* the size that the database file has at least */

    struct hf_owner_meta meta;  /* with the changes of this transaction */
    struct hf_owner_meta saved; /* as committed */
    uint64_t issued;            /* the highest revision ever used */
    int64_t wall_ms;            /* of this transaction */
    bool is_tight;              /* what space there is, is for deletes */

    struct hf_owner_leases leases;
    struct hf_time turn;         /* `now` of the last call */
    struct hf_time paused_until; /* after a loss; 0: not paused */
    struct hf_time rests_until;  /* no lease is removed before this */
    struct hf_owner_list queue;
    struct hf_owner_list ready;
    struct hf_owner_list watches;
    uint64_t told; /* watches know all changes up to this revision */
    bool has_new_watch;
};

/* ---- table.c: the database ---- */

/*
 * These return false if SQLite failed. The reason is then in `rc`, and the
 * whole transaction must be rolled back.
 */
enum hf_err hf_owner_table_make(struct hf_owner *owner, const char *path,
                                const struct hf_store_identity *identity,
                                struct hf_error *error);
enum hf_err hf_owner_table_open(struct hf_owner *owner, struct hf_error *error);
/* Reserve some space, so that locks can be released on a full disk. With
 * `empties_log`, move the log into the database, so that it starts again. */
void hf_owner_make_room(struct hf_owner *owner, bool empties_log);
/* `empties_log`: the database file may be written. */
void hf_owner_table_close(struct hf_owner *owner, bool empties_log);
bool hf_owner_begin(struct hf_owner *owner);
/* Write what has changed, once for all requests. */
bool hf_owner_commit(struct hf_owner *owner);
void hf_owner_rollback(struct hf_owner *owner);
/* Describe the failure of `rc`. */
enum hf_err hf_owner_failure(struct hf_owner *owner, struct hf_error *error);

/* A statement with its parameters reset, or NULL. */
sqlite3_stmt *hf_owner_sql(struct hf_owner *owner, enum hf_owner_sql which);
/* The same, with ?1 and ?2 as the limits of all keys that begin with `prefix`.
 */
sqlite3_stmt *hf_owner_sql_prefix(struct hf_owner *owner,
                                  enum hf_owner_sql which,
                                  struct hf_bytes prefix);
/* Go to the next row. False at the end, and after a failure. */
bool hf_owner_row(struct hf_owner *owner, sqlite3_stmt *statement);
/* Execute a statement without rows. */
bool hf_owner_done(struct hf_owner *owner, sqlite3_stmt *statement);
struct hf_bytes hf_owner_column(sqlite3_stmt *statement, int column);
/* The same as hf_owner_sql, with ?1 as `key`. */
sqlite3_stmt *hf_owner_sql_key(struct hf_owner *owner, enum hf_owner_sql which,
                               struct hf_bytes key);

/* The revision that the next change will have. */
uint64_t hf_owner_next_revision(const struct hf_owner *owner);
bool hf_owner_put(struct hf_owner *owner, const struct hf_action *action,
                  int64_t ttl_ms, uint64_t revision);
/* Delete one key, or all that begin with it. */
bool hf_owner_delete(struct hf_owner *owner, struct hf_bytes key,
                     bool is_prefix, uint64_t revision);
bool hf_owner_delete_lease(struct hf_owner *owner, hf_lease_id lease);

/* ---- txn.c ---- */

/* Execute a transaction and fill in its answer. */
bool hf_owner_txn(struct hf_owner *owner, struct hf_store_request *request,
                  struct hf_time now);
/* Copy the columns value, created, changed and lease from `column` on. Returns
 * false if there is no memory. */
bool hf_owner_record(struct hf_store_request *request, struct hf_bytes key,
                     sqlite3_stmt *row, int column, struct hf_record *to);

/* ---- lease.c: leases and their times, in memory ---- */

struct hf_owner_lease *hf_owner_lease_find(struct hf_owner *owner,
                                           hf_lease_id id);
/* Returns NULL if there is no memory. `id` 0: a new one. */
struct hf_owner_lease *hf_owner_lease_add(struct hf_owner *owner,
                                          hf_lease_id id, int64_t ttl_ms,
                                          struct hf_time now);
/* GRANT, RENEW, SHOW and PHASE, which need no transaction. */
void hf_owner_lease_answer(struct hf_owner *owner,
                           struct hf_store_request *request,
                           struct hf_time now);
/* Delete its keys, in a revision of their own. It is gone with the commit. */
bool hf_owner_lease_end(struct hf_owner *owner, struct hf_owner_lease *lease);
/* The same for all that have lapsed. */
bool hf_owner_leases_lapse(struct hf_owner *owner, struct hf_time now);
/* The transaction was committed or not: forget ended leases, or keep them. */
void hf_owner_leases_settle(struct hf_owner *owner, bool is_committed);
/* The process did not run for `gap`: renewals may be waiting. */
void hf_owner_leases_spare(struct hf_owner *owner, struct hf_span gap,
                           struct hf_time now);
void hf_owner_leases_free(struct hf_owner *owner);

/* ---- watch.c ---- */

/* The `tag` of an outstanding watch. */
enum {
    HF_OWNER_WATCH_NEW,  /* it has been told nothing yet */
    HF_OWNER_WATCH_IDLE, /* it knows everything up to `told` */
    HF_OWNER_WATCH_HIT   /* there are changes after `told` */
};

/* Answer the watches that have something to report. */
void hf_owner_watches_tell(struct hf_owner *owner);

/* ---- witness.c: what a copy of the files cannot have ---- */

/* Lock the place. BUSY if another process has it. */
enum hf_err hf_owner_lock(struct hf_owner *owner, struct hf_error *error);
/* Is the database that is about to be opened the one that was closed or
 * abandoned last? Call this before SQLite opens it. */
enum hf_err hf_owner_compare(struct hf_owner *owner, bool *is_in_place,
                             struct hf_error *error);
/* "cannot open PATHname", for a failed call. */
enum hf_err hf_owner_refuse(struct hf_owner *owner, int errnum,
                            const char *name, struct hf_error *error);
/* Note that this process has the database as it is now. */
enum hf_err hf_owner_note_begin(struct hf_owner *owner, struct hf_error *error);
/* Note the last commit. Cheap: nothing is synced. */
void hf_owner_note(struct hf_owner *owner);
/* The database file is about to be written, or that is over. Returns false if
 * it cannot be noted. */
bool hf_owner_note_settled(struct hf_owner *owner, bool is_settled);

/* ---- open.c ---- */

/* Lock, find or create, and check the database. After an error, close. */
enum hf_err hf_owner_attach(struct hf_owner *owner, struct hf_error *error);

/* ---- owner.c ---- */

void hf_owner_append(struct hf_owner_list *list,
                     struct hf_store_request *request);

#endif
