/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The internals of the embedded store: a handle, and the types that its files
 * share. The public interface is sqlite.h. Only for src/store/sqlite. Each
 * header describes its own file; docs/internals/embedded-store.md describes how
 * they work together.
 */
#ifndef HF_STORE_SQLITE_HANDLE_H
#define HF_STORE_SQLITE_HANDLE_H

#include <signal.h>
#include <sqlite3.h>

#include "store/sqlite/mark.h"
#include "store/sqlite/place.h"
#include "store/sqlite/sqlite.h"

/* SQL statements; each is prepared when it is first used. */
enum hf_sqlite_statement {
    HF_SQLITE_BEGIN,
    HF_SQLITE_BEGIN_READ,
    HF_SQLITE_COMMIT,
    HF_SQLITE_ROLLBACK,
    HF_SQLITE_CELL_GET,
    HF_SQLITE_CELL_PUT,
    HF_SQLITE_CELL_DELETE,
    HF_SQLITE_CELL_RANGE,
    HF_SQLITE_HISTORY_ADD,
    HF_SQLITE_HISTORY_AFTER,
    HF_SQLITE_HISTORY_OLDEST,
    HF_SQLITE_HISTORY_PRUNE,
    HF_SQLITE_STATEMENTS
};

/*
 * The row that describes the database itself, as stored in its cell: in the
 * byte order of this machine.
 */
struct hf_sqlite_meta {
    uint32_t version;
    uint32_t epoch_min;
    uint8_t id[16];
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint64_t revision;  /* newest; 0: none was issued yet */
    uint64_t floor;     /* all revisions issued from now on are above it */
    uint64_t compacted; /* the history up to here may have gaps */
    uint64_t leases;    /* sum of the ids of the leases that have a row */
    uint64_t watches;   /* number of registrations */
    uint64_t history;   /* number of rows; tells when to prune */
    uint64_t sweep_at;  /* number of registrations at which to drop dead ones */
    int64_t grace_until; /* steady clock; 0: no grace period */
    uint64_t grace_from; /* it ends when no pin is below this; 0: never early */
};

/* Adjacent pieces that are to be written to the journal. */
struct hf_sqlite_buffer {
    int64_t at;
    size_t size;
    uint8_t bytes[24 * 1024];
};

/* Packed records; see sqlite/note.h. All zero: none. */
struct hf_sqlite_note {
    char *bytes;
    size_t size;
    size_t capacity;
};

/* A lease that this handle granted. */
struct hf_sqlite_lease {
    struct hf_sqlite_lease *next;
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time expires;
    int fd;       /* its session file, locked; the number never changes */
    bool has_row; /* it had keys when we last looked */
    ino_t ino;    /* of that file */
    struct hf_sqlite_note note;
    enum hf_lease_phase phase;
    struct hf_lease_left left; /* of the phase */
    char *cgroup;              /* of the phase, or NULL */
    char *path;                /* of the session file */
};

struct hf_sqlite_registration;
struct hf_sqlite_watch;

struct hf_sqlite {
    struct hf_store store; /* first */
    struct hf_sys *sys;
    pid_t pid; /* the process that opened the handle; no other may use it */
    bool read_only;
    bool trusts; /* read even from a place that a writer would refuse */
    struct hf_span gate_limit;
    struct hf_time stand_until; /* of the current request; 0: none */
    struct hf_sqlite_place place;

    /* ---- attached: the files are open; see sqlite/gate.h --------------------
     */
    bool is_attached;
    bool is_locked;       /* we hold the gate */
    bool head_is_locked;  /* and its second half */
    bool blocks_stops;    /* meanwhile; `signals` is the mask before */
    bool stays;           /* the gate is kept for the next request */
    bool are_locks_tried; /* and they work */
    int folder_fd;
    int gate_fd; /* the database file; its flock is the gate */
    int run_fd;
    int head_fd;
    int journal_fd; /* -1 until the journal is first checked */
    sigset_t signals;
    dev_t gate_dev;
    ino_t gate_ino;
    uint64_t stamp;   /* inode and ctime of the database at the last check */
    time_t written_s; /* and its mtime */
    dev_t folder_dev;
    ino_t folder_ino;
    dev_t head_dev;
    ino_t head_ino;
    bool group; /* the store is shared by the members of group `gid` */
    gid_t gid;
    uint8_t boot[HF_BOOT_ID_SIZE];
    enum hf_sqlite_found mark_found;
    struct hf_sqlite_mark mark;
    enum hf_sqlite_found head_found;
    struct hf_sqlite_head head;

    /* ---- connected: SQLite uses the file; see sqlite/table.h ----------------
     */
    sqlite3 *db;
    sqlite3_vfs vfs;
    char vfs_name[32];
    int lock_level;        /* of SQLite's own locks */
    bool journal_is_there; /* it has a header: a commit has begun */
    int io_errno;          /* why the last system call failed for SQLite */
    sqlite3_stmt *statements[HF_SQLITE_STATEMENTS];
    bool in_txn;
    bool is_damaged;    /* something could not be read: set the file aside */
    bool meta_is_there; /* false: an empty database */
    struct hf_sqlite_meta meta;
    uint64_t next_row; /* of history: the least that the walk may return next */
    uint8_t *scratch;  /* where rows are assembled */
    size_t scratch_size;

    /* ---- what this handle remembers -----------------------------------------
     */
    uint64_t generation; /* of the head when we last looked */
    uint64_t returned;   /* the generation that has our leases */
    uint64_t seen;       /* the highest revision in any of our answers */
    uint64_t seen_epoch; /* and the highest epoch_min */
    struct hf_sqlite_lease *leases;
    uint64_t noted;  /* their notes are current up to this revision */
    uint64_t pinned; /* see sqlite/pin.h; 0: no pin, and no pin_fds */
    int pin_fds[2];
    bool pin_is_old;  /* a note or the store has changed since */
    bool has_renewed; /* the last request was a renewal without the gate */
    struct hf_sqlite_note plain; /* the last record read that has no lease */
    uint64_t plain_at;           /* head.plain at that time */
    const char *kept_why;        /* why a file was set aside; NULL: none was */
    char *kept;                  /* its new path */
    char notice[HF_ERROR_TEXT_MAX];
    char told[HF_ERROR_TEXT_MAX]; /* the notice that was returned last */

    /* ---- requests -----------------------------------------------------------
     */
    struct hf_store_request *ready; /* answered, oldest first */
    struct hf_store_request **ready_end;
    struct hf_sqlite_watch *watches;
    struct hf_time watch_at; /* when to look again; NEVER: nothing is watched */
    int epoll_fd;            /* -1 until fd() is first called */
    int fifo_fd;             /* -1: nothing is registered */
    char fifo_name[24];
    struct hf_sqlite_registration *registrations; /* under that name */

    struct hf_sqlite_buffer *journal_buffer; /* allocated by the connection */
};

/* Set the outcome of a request and queue it for `next`. */
void hf_sqlite_answer(struct hf_sqlite *sq, struct hf_store_request *request,
                      enum hf_outcome outcome);
/* Set the revision and identity of an answer to the current ones. */
void hf_sqlite_answer_state(struct hf_sqlite *sq,
                            struct hf_store_request *request);
/* Is the store the one that the request expects? */
bool hf_sqlite_is_expected(const struct hf_sqlite *sq,
                           const struct hf_store_request *request);
/* Add a sentence to what hf_sqlite_notice returns. */
void hf_sqlite_note(struct hf_sqlite *sq, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
