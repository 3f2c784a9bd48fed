/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of the SQLite store in embedded mode, and the formats of its
 * files. In this mode many processes of one kernel use the database, without a
 * daemon and without syncing commits. Only for src/store/sqlite.
 *
 * Terms that all modules of this mode use:
 * - PATH: the database file.
 * - RUN: the session directory, whose contents need not survive a reboot.
 * - superblock, commit record: two small files, described below, that reveal
 *   whether the database has lost commits.
 * - store lock: the pair of flocks that a process holds while it uses the
 *   database (store_lock.h).
 * - session file: a file in RUN that holds the expiry of one lease (session.h).
 * - key cache: the keys of a lease, as its holder last saw them (key_cache.h).
 * - liveness lock: a kernel lock by which a running holder shows which revision
 *   it relies on (liveness_lock.h).
 * - to reclaim: to write the keys of a lease back to the database after a loss
 *   of data.
 * - recovery: the repair of the store after one of its files was lost, damaged
 *   or replaced, or after a reboot (recover.h).
 *
 * Errors are sticky, as db.h describes. Unless a comment says otherwise, a
 * result of false means an error, and the caller must hold the store lock.
 */
#ifndef HF_STORE_SQLITE_EMBEDDED_H
#define HF_STORE_SQLITE_EMBEDDED_H

#include <signal.h>

#include "base/buf.h"
#include "store/sqlite/path.h"

/*
 * The superblock, in the file PATH.mark, keeps revisions rising across reboots.
 * The file has two copies of it, which are written alternately and synced, so
 * that one of them is always valid.
 */
struct hf_sqlite_superblock {
    uint64_t magic;
    uint64_t sequence; /* the copy with the higher number is current */
    uint8_t id[16];    /* the id of the store */
    /* the boot in which the store was last used */
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint8_t generation[16]; /* identifies the session directory of that boot */
    uint64_t bound;         /* no higher revision was ever issued */
    uint64_t epoch_min;
    int64_t ttl_max_ms;  /* no lease with a longer TTL was ever granted */
    uint64_t folder_ino; /* the inode number of the store's directory */
    uint64_t parent_ino; /* that of the parent directory, or 0 if unknown */
    /* If a recovery had to continue at a revision that is ahead of the clock
     * (hf_db_clock), that revision. 0 if there was no such jump, or if the
     * clock has caught up. */
    uint64_t jumped_to;
    int64_t jumped_at; /* the time of that jump, on the steady clock */
    uint64_t sum;
};

/*
 * The commit record, in the file RUN/head, is written before and after each
 * commit. So it knows the last revision even if the database is replaced by an
 * older copy.
 */
struct hf_sqlite_commit_record {
    uint64_t magic;
    uint8_t id[16];
    uint8_t boot[HF_BOOT_ID_SIZE];
    /* A random number that is chosen when the session directory is created. */
    uint8_t generation[16];
    uint64_t sequence; /* the `sequence` of the matching superblock */
    uint64_t epoch_min;
    uint64_t recovery; /* rises when the database is created or recovered */
    /* the database's revision after the last complete commit */
    uint64_t revision;
    uint64_t highest;    /* the highest revision that may have been issued */
    uint64_t committing; /* 1 while the commit of `highest` is in progress */
    uint64_t leases;     /* the sum of the ids of all leases that have keys */
    /* The last revision that changed or deleted the key with the epoch. */
    uint64_t epoch_changed;
    /* A hash of the database's inode number and ctime after the last commit. */
    uint64_t file_id;
    uint64_t folder; /* a hash of the device and inode of its directory */
    /* Copies of the same members of struct hf_db_meta, in case the database is
     * lost. */
    int64_t grace_until;
    uint64_t grace_from;
    uint64_t sum;
};

/* A lease that this handle granted. */
struct hf_sqlite_lease {
    struct hf_sqlite_lease *next;
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time expires;
    /* The locked descriptor of the session file. The descriptor keeps its
     * number even if the file is created again. */
    int fd;
    ino_t ino;  /* the inode number of the session file */
    char *path; /* the path of the session file */
    /* As far as this handle knows, the lease has keys. This is also set if a
     * commit that gave it keys has an unknown outcome. */
    bool has_keys;
    /* The keys in `cache` were certainly committed, so they may be written back
     * after a loss of data. */
    bool may_reclaim;
    struct hf_buf cache;
    enum hf_lease_phase phase;
    struct hf_lease_left left; /* as reported with the phase */
    char *cgroup;              /* as reported with the phase, or NULL */
};

/* One of the two files whose flocks form the store lock. */
struct hf_sqlite_file {
    int fd;
    bool is_locked;
    struct stat about; /* its status at the time when it was opened */
};

struct hf_sqlite {
    struct hf_db db; /* must be the first member */
    struct hf_sys *sys;
    /* The process that opened the handle. No other process may use it. */
    pid_t pid;
    /* Skip the checks of owners and modes. A read-only handle can then read
     * files that a writing handle would refuse. */
    bool skips_owner_checks;
    struct hf_duration lock_limit;
    /* The time limit of the current request (see store.h), or 0 if it has
     * none. */
    struct hf_time block_until;
    /* The current request has tries left, so it may wait for the job of an
     * expired lease to be killed. */
    bool waits_for_jobs;
    hf_lease_id late_job; /* the lease of that job, or 0 */
    struct hf_sqlite_paths paths;
    char run[HF_SQLITE_PATH_MAX + 8];          /* the session directory, RUN */
    char commit_path[HF_SQLITE_PATH_MAX + 16]; /* RUN/head */

    /* The files of the store. `is_attached` says that they are open and
     * checked. */
    bool is_attached;
    bool locks_work;
    bool keeps_lock; /* the store lock is kept for the next request */
    /* The stop signals of job control are blocked while we hold the store lock.
     * `signals` is the signal mask from before. */
    bool blocks_stops;
    sigset_t signals;
    struct hf_sqlite_file db_file;
    struct hf_sqlite_file commit_file;
    int folder_fd;
    int run_fd;
    int journal_fd;
    struct stat folder;
    bool group; /* the members of the directory's group share the store */
    /* A hash of the database's inode number and ctime at the last check. */
    uint64_t file_id;
    time_t written_s; /* the database's mtime at the last check */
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

    /* The state of vfs.c. */
    sqlite3_vfs vfs;
    char vfs_name[32];
    int lock_level; /* the level of SQLite's own lock */
    /* The journal has a valid header, so a commit has begun and not
     * finished. */
    bool journal_is_hot;
    struct hf_sqlite_buffer *journal_buffer;

    /* What this handle remembers between requests. */
    /* The number of the last recovery that this handle has seen, from the
     * member `recovery` of the commit record. */
    uint64_t recovery;
    uint64_t
        reclaimed; /* the last recovery after which we reclaimed our keys */
    uint64_t seen; /* the highest revision in any of our answers */
    uint64_t seen_epoch; /* the highest epoch_min in any of our answers */
    struct hf_sqlite_lease *leases;
    /* The key caches of `leases` are current up to this revision. 0 if they
     * must be read again. */
    uint64_t cached;
    /* the revision in our liveness lock, or 0 if we have none */
    uint64_t liveness;
    int liveness_fds[2];
    /* A key cache has changed or the store was recovered, so the liveness lock
     * must be replaced. */
    bool liveness_is_old;
    /* The last request was a renewal that did not take the store lock. */
    bool has_renewed;
    /* A copy of the key with the epoch, as a GET has last read it.
     * The buffer has the format of a key cache. */
    struct hf_buf epoch_cache;
    uint64_t epoch_cached_at; /* commit.epoch_changed at the time of that GET */
    /* Since the last recovery, a damaged or foreign database was moved aside
     * (hf_sqlite_quarantine in files.h). */
    bool has_quarantined;
    /* The last recovery has created the database, and the jobs before it used
     * one in another directory. Cleared when that has been reported. */
    bool is_in_new_folder;

    /* when to check the watches even without a wake-up */
    struct hf_time poll_at;
    /* If our only watch is that of a waiter: its predecessor (predecessor.h).
     * Otherwise, or if it has none, `lease` is 0. */
    struct hf_sqlite_predecessor {
        hf_lease_id lease;
        size_t key_size;
        char key[HF_STORE_KEY_BYTES_MAX];
    } predecessor;
    int epoll_fd;  /* -1 until fd() is first called */
    int fifo_fd;   /* the FIFO that wakes us, or -1 if there is none */
    uint64_t fifo; /* the number in the name of that FIFO */
    /* The prefixes that are registered for that FIFO, in the format of a key
     * cache. */
    struct hf_buf registered;
};

/* Returns whether two ids of stores, boots or generations are equal. */
static inline bool hf_sqlite_is_same(const uint8_t a[16], const uint8_t b[16])
{
    return !memcmp(a, b, 16);
}

#endif
