/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared mode: many processes of one kernel use the database, without a daemon
 * and without syncs. This is its handle, and what its files call of each other.
 * Errors stick as in db.h; unless a comment says otherwise, false means an
 * error, and a function needs the store lock.
 */
#ifndef HF_STORE_SQLITE_SHARED_H
#define HF_STORE_SQLITE_SHARED_H

#include <signal.h>

#include "base/buf.h"
#include "store/sqlite/path.h"

/* The superblock, PATH.mark, keeps revisions rising across reboots. The file
 * has two copies, written alternately and synced, so that one is always valid.
 */
struct hf_sqlite_superblock {
    uint64_t magic;
    uint64_t sequence;             /* the copy with the higher one is current */
    uint8_t id[16];                /* of the store */
    uint8_t boot[HF_BOOT_ID_SIZE]; /* in which the store was last used */
    uint8_t generation[16];        /* of the session directory of that boot */
    uint64_t bound;                /* no higher revision was ever issued */
    uint64_t epoch_min;
    int64_t ttl_max_ms;  /* no lease with a longer TTL was ever granted */
    uint64_t folder_ino; /* of the directory in which it was written */
    uint64_t parent_ino; /* of the one above; 0: unknown */
    uint64_t jumped_to;  /* a revision ahead of the clock; 0: none, or passed */
    int64_t jumped_at;   /* when; steady clock */
    uint64_t sum;
};

/* The commit record, RUN/head, is written before and after each commit. */
struct hf_sqlite_commit_record {
    uint64_t magic;
    uint8_t id[16];
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint8_t generation[16]; /* random; created with the session directory */
    uint64_t sequence;      /* of the superblock that belongs to it */
    uint64_t epoch_min;
    uint64_t recovery;   /* rises when the database is created or recovered */
    uint64_t revision;   /* of the database after the last complete commit */
    uint64_t highest;    /* highest revision that may have been issued */
    uint64_t committing; /* 1: a commit of `highest` has begun */
    uint64_t leases;     /* as in the database */
    uint64_t plain;      /* last revision that changed a key without a lease */
    uint64_t file_id;    /* inode and ctime of the database after the commit */
    uint64_t folder;     /* device and inode of its directory */
    int64_t grace_until; /* as in the database, in case that is lost */
    uint64_t grace_from;
    uint64_t sum;
};

/* A lease that this handle granted. */
struct hf_sqlite_lease {
    struct hf_sqlite_lease *next;
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time expires;
    int fd;     /* its session file, locked; the number never changes */
    ino_t ino;  /* of that file */
    char *path; /* of that file */
    bool is_fixed;
    bool has_keys;  /* after our last change of them; or it may have */
    bool may_claim; /* it certainly has */
    struct hf_buf cache;
    enum hf_lease_phase phase;
    struct hf_lease_left left; /* of the phase */
    char *cgroup;              /* of the phase, or NULL */
};

/* One of the two files whose flocks are the store lock. */
struct hf_sqlite_file {
    int fd;
    bool is_locked;
    struct stat about; /* when it was opened */
};

struct hf_sqlite {
    struct hf_db db; /* first */
    struct hf_sys *sys;
    pid_t pid;   /* the process that opened the handle; no other may use it */
    bool trusts; /* read even files that a writer would refuse */
    struct hf_span lock_limit;
    struct hf_time stand_until; /* of the current request; 0: none */
    bool waits_for_jobs;        /* it can try again */
    hf_lease_id late_job;       /* for which it does; 0: none */
    struct hf_sqlite_paths paths;
    char run[HF_SQLITE_PATH_MAX + 8];          /* the session directory, RUN */
    char commit_path[HF_SQLITE_PATH_MAX + 16]; /* RUN/head */

    /* The files, once they are open and checked. */
    bool is_attached;
    bool locks_work;
    bool keeps_lock;   /* for the next request */
    bool blocks_stops; /* while we have it; `signals` is the mask before */
    sigset_t signals;
    struct hf_sqlite_file db_file;
    struct hf_sqlite_file commit_file;
    int folder_fd;
    int run_fd;
    int journal_fd;
    struct stat folder;
    bool group;       /* the members of the directory's group share the store */
    uint64_t file_id; /* inode and ctime of the database at the last check */
    time_t written_s; /* and its mtime */
    uint8_t boot[HF_BOOT_ID_SIZE];
    enum {
        HF_SQLITE_MISSING,
        HF_SQLITE_FOREIGN,
        HF_SQLITE_DAMAGED,
        HF_SQLITE_VALID
    } super_state;
    struct hf_sqlite_superblock super;
    bool has_commit_record;
    struct hf_sqlite_commit_record commit;

    /* For vfs.c. */
    sqlite3_vfs vfs;
    char vfs_name[32];
    int lock_level;      /* of SQLite's own locks */
    bool journal_is_hot; /* it has a header: a commit has begun */
    struct hf_sqlite_buffer *journal_buffer;

    /* What this handle remembers. */
    uint64_t recovery;   /* of the commit record when we last looked */
    uint64_t reclaimed;  /* the recovery after which we have claimed our keys */
    uint64_t seen;       /* the highest revision in any of our answers */
    uint64_t seen_epoch; /* and the highest epoch_min */
    struct hf_sqlite_lease *leases;
    uint64_t cached;   /* their key caches are current up to this revision */
    uint64_t liveness; /* the revision of our liveness lock; 0: we have none */
    int liveness_fds[2];
    bool liveness_is_old; /* a key cache or the store has changed since */
    bool has_renewed;     /* the last request was a renewal without the lock */
    struct hf_buf plain;  /* key cache of the last GET of a key without lease */
    uint64_t plain_at;    /* commit.plain at that time */
    bool has_quarantined; /* since the last recovery */

    struct hf_time poll_at;   /* when to check the watches without a wake-up */
    int epoll_fd;             /* -1 until fd() is first called */
    int fifo_fd;              /* -1: nothing is registered */
    uint64_t fifo;            /* the number in its name */
    struct hf_buf registered; /* key cache of the prefixes for that FIFO */
};

/* Compare ids of stores, boots or generations. */
static inline bool hf_sqlite_is_same(const uint8_t a[16], const uint8_t b[16])
{
    return !memcmp(a, b, 16);
}

/* ---- files.c: opening files with checks of owner and mode; needs no lock ----
 */

enum hf_sqlite_how {
    HF_SQLITE_IF_THERE,
    HF_SQLITE_IF_USABLE, /* never an error */
    HF_SQLITE_OR_CREATE, /* a read-only handle creates nothing */
    HF_SQLITE_NEW        /* it must not exist */
};

/* Open folder_fd and run_fd. False, too, if the directory does not exist. */
bool hf_sqlite_open_folder(struct hf_sqlite *sq);
bool hf_sqlite_open_run(struct hf_sqlite *sq, enum hf_sqlite_how how);
/* Open a regular file with one link and a trusted owner, in one of these two.
 * Returns -1 if `how` says so, or after an error. `about` may be NULL. */
int hf_sqlite_open_file(struct hf_sqlite *sq, int dir, const char *name,
                        enum hf_sqlite_how how, struct stat *about);
/* Give a new file the store's mode and group; returns 0 or -errno. */
int hf_sqlite_set_mode(struct hf_sqlite *sq, int fd, struct stat *about);
/* Keep the database as PATH.WHY-DATE, and leave an empty one. Needs the store
 * lock, and may detach. `what` is for the notice. */
void hf_sqlite_quarantine(struct hf_sqlite *sq, const char *why,
                          const char *what);

/* ---- superblock.c: it and the commit record; reading needs no lock ---- */

bool hf_sqlite_read_superblock(struct hf_sqlite *sq);
/* Write it durably, and copy it to sq->super. */
bool hf_sqlite_write_superblock(struct hf_sqlite *sq,
                                struct hf_sqlite_superblock super);
/* Returns has_commit_record. */
bool hf_sqlite_read_commit_record(struct hf_sqlite *sq);
bool hf_sqlite_write_commit_record(struct hf_sqlite *sq);
/* Write that the database is complete as it is now. */
bool hf_sqlite_record_commit(struct hf_sqlite *sq);
/* Do the two agree with each other and with this boot? */
bool hf_sqlite_records_agree(const struct hf_sqlite *sq);
/* The new bound when `next` is about to be issued. */
uint64_t hf_sqlite_bound(struct hf_sqlite *sq, uint64_t next);
/* The `reserve` of struct hf_db_mode. */
uint64_t hf_sqlite_reserve(struct hf_db *db, uint64_t revision);

/* ---- store_lock.c; none of these needs the lock ---- */

/* Open the files. Takes the store lock only if something needs recovery. */
bool hf_sqlite_attach(struct hf_sqlite *sq);
/* Close them, which releases the lock. Leases and requests stay. */
void hf_sqlite_detach(struct hf_sqlite *sq);
/* Take the store lock, check and recover the store, and begin a transaction.
 * Call hf_sqlite_unlock even after an error; it rolls back. */
bool hf_sqlite_lock(struct hf_sqlite *sq);
void hf_sqlite_unlock(struct hf_sqlite *sq);
/* Does PATH name the file that we have open? Sets `file_id`. If not, the first
 * only says so, and the second fails. */
bool hf_sqlite_is_in_place(struct hf_sqlite *sq);
bool hf_sqlite_check_in_place(struct hf_sqlite *sq, bool has_written);
/* Has nobody recovered the store since we had the lock? Reads the commit
 * record. The second also looks at the other files. Never an error. */
bool hf_sqlite_is_same_recovery(struct hf_sqlite *sq);
bool hf_sqlite_is_undisturbed(struct hf_sqlite *sq);

/* ---- vfs.c, journal.c: SQLite uses our descriptors, and syncs nothing ---- */

bool hf_sqlite_connect(struct hf_sqlite *sq);
/* Invalidate the journal of a killed process if it belongs to another file. */
bool hf_sqlite_check_journal(struct hf_sqlite *sq);
/* Returns 0 or -errno. */
int hf_sqlite_invalidate_journal(struct hf_sqlite *sq);

/* ---- commit.c, recover.c ---- */

/* Commit, and tell the processes that do not have the store lock. */
bool hf_sqlite_commit(struct hf_sqlite *sq);
/* Do the database, the commit record and the superblock agree? */
bool hf_sqlite_is_in_order(const struct hf_sqlite *sq);
/* Make them agree, in the open transaction. Check the store again afterwards.
 */
void hf_sqlite_recover(struct hf_sqlite *sq);
/* The `admits` of struct hf_db_mode: ends the grace period if all have claimed.
 */
bool hf_sqlite_admits(struct hf_db *db, const struct hf_action *put);

/* ---- lease.c ---- */

struct hf_sqlite_lease *hf_sqlite_own_lease(struct hf_sqlite *sq,
                                            hf_lease_id id);
int64_t hf_sqlite_lease_ttl_ms(struct hf_db *db, hf_lease_id id);
/* Execute a LEASE_* request without the lock; false: use the second. */
bool hf_sqlite_lease_unlocked(struct hf_sqlite *sq,
                              struct hf_store_request *request);
void hf_sqlite_lease_locked(struct hf_sqlite *sq,
                            struct hf_store_request *request);
/* Remove the leases of others that are over and in the way of a condition.
 * Returns one that stays for now, see hf_sqlite_session_stop, or 0. */
hf_lease_id hf_sqlite_remove_ended(struct hf_sqlite *sq,
                                   const struct hf_condition *condition);
/* After a recovery: claim the keys of our leases. A transaction stays open. */
bool hf_sqlite_reclaim(struct hf_sqlite *sq);
/* Free our lease. If it has keys, it continues. Needs no lock. */
void hf_sqlite_forget(struct hf_sqlite *sq, struct hf_sqlite_lease *own);

/* ---- key_cache.c: the keys of a lease, as its holder last saw them ---- */

enum { HF_SQLITE_CACHE_MAX = 64 * 1024 * 1024 };

/* These three work in memory. *at begins as 0. False: no such record. */
void hf_sqlite_cache_add(struct hf_buf *cache, const struct hf_record *record);
bool hf_sqlite_cache_next(const struct hf_buf *cache, size_t *at,
                          struct hf_record *record);
bool hf_sqlite_cache_find(const struct hf_buf *cache, struct hf_bytes key,
                          struct hf_record *record);
/* Update our key caches and our liveness lock from the open transaction. The
 * caller must not learn of a key before that. */
bool hf_sqlite_cache_update(struct hf_sqlite *sq);
/* The same, if others may have changed our keys. */
bool hf_sqlite_cache_refresh(struct hf_sqlite *sq);
/* Cache a key without a lease that this TXN has read. */
void hf_sqlite_cache_plain(struct hf_sqlite *sq,
                           const struct hf_store_request *request);
/* Without the lock: is the cache still true, and does it answer this TXN? */
bool hf_sqlite_cache_is_valid(struct hf_sqlite *sq,
                              const struct hf_sqlite_lease *own);
bool hf_sqlite_cache_answers(struct hf_sqlite *sq,
                             struct hf_store_request *request);
/* Write the cached keys to the database, with their old revisions. */
void hf_sqlite_claim(struct hf_sqlite *sq, const struct hf_sqlite_lease *lease);

/* ---- liveness_lock.c: what running holders show, and no copy can ---- */

/* Replace the liveness lock of this handle; after an error the old one stays.
 */
bool hf_sqlite_liveness_lock(struct hf_sqlite *sq, uint64_t revision,
                             int64_t ttl_ms);
void hf_sqlite_liveness_unlock(struct hf_sqlite *sq);
/* The highest revision below `end` in any liveness lock; 0: none. With `above`,
 * those count that were taken before the directory was replaced. */
uint64_t hf_sqlite_live_revision(struct hf_sqlite *sq, bool above,
                                 uint64_t end);
/* The highest revision and the longest TTL, without the locks that are known to
 * be those of strangers. These may have to search /proc. */
uint64_t hf_sqlite_trusted_revision(struct hf_sqlite *sq, bool above);
int64_t hf_sqlite_trusted_ttl_ms(struct hf_sqlite *sq);
/* The inode number of the directory above; 0: it cannot be read. */
uint64_t hf_sqlite_parent_ino(struct hf_sqlite *sq);

/* ---- wake.c: waking the processes that watch keys ---- */

/* Wake those whom the open transaction concerns. */
void hf_sqlite_wake(struct hf_sqlite *sq);
/* The others need no lock. Check our watches, if there is a reason. */
void hf_sqlite_poll(struct hf_sqlite *sq, struct hf_time now,
                    bool has_new_watch);
/* Delete our registrations and our FIFO, or only the FIFO. */
void hf_sqlite_unregister(struct hf_sqlite *sq);
void hf_sqlite_close_fifo(struct hf_sqlite *sq);
/* The `fd` of store.h. */
int hf_sqlite_wake_fd(struct hf_store *store);

#endif
