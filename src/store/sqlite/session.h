/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Session files. In embedded mode each lease has one, named s-LEASE, in the
 * store's runtime directory (RUN). The file contains an area for the client's
 * own use (HF_STORE_STATE_BYTES in store.h), a struct hf_sqlite_session, and a
 * copy of the key cache, which has the keys of the lease as its holder last saw
 * them. The processes of the lease share a locked descriptor of the file. So
 * while the file is locked, one of them is alive. The job is the command that
 * runs under the lease, and the phase of the lease says whether the job has
 * started or ended. embedded.h explains the other terms, and how errors are
 * reported.
 */
#ifndef HF_STORE_SQLITE_SESSION_H
#define HF_STORE_SQLITE_SESSION_H

#include "store/sqlite/embedded.h"
#include "store/sqlite/files.h"

enum { HF_SQLITE_CGROUP_MAX = 1024 };

/*
 * The value of `changed` in the session file of a lease that was revoked or
 * removed.
 */
#define HF_SQLITE_ENDED UINT64_C(0xffffffff454e4445)

/*
 * The store's part of a session file. Its members `job`, `wanted`, `changed`
 * and `term` are written separately, and by different processes.
 */
struct hf_sqlite_session {
    /* This part is written when a phase of the lease begins. */
    struct hf_sqlite_job {
        uint64_t magic;
        uint8_t id[16]; /* the id of the store */
        uint8_t boot[HF_BOOT_ID_SIZE];
        uint64_t lease;
        int64_t booted_wall_ns; /* the wall clock minus the steady clock */
        /* Only for display. It is the pid in the client's own pid namespace. */
        int64_t pid;
        uint32_t phase; /* enum hf_lease_phase */
        uint32_t cgroup_size;
        uint64_t cgroup_ino; /* the inode number of the job's cgroup */
        /* The inode number of the parent cgroup, or 0 if it is unknown. */
        uint64_t cgroup_parent_ino;
        int64_t left_wall_ms; /* the two members of struct hf_lease_left */
        int64_t left_status;
        uint64_t unused; /* keeps the layout of version 0.10.0 */
        uint64_t sum;    /* the checksum of the members above and of `cgroup` */
    } job;
    uint8_t unused[56];
    /* Another process that wants the keys of an expired lease copies
     * term.expires here. That tells the job's guardian to stop waiting for a
     * renewal. */
    int64_t wanted;
    /* The revision at which another process last changed the keys of this
     * lease, or HF_SQLITE_ENDED. */
    uint64_t changed;
    /* This part is written by each renewal. */
    struct hf_sqlite_term {
        int64_t ttl_ms;
        int64_t expires; /* on the steady clock */
        /* The inode number of this file. If the actual inode number differs,
         * the file is a copy, and a copy proves nothing about the lease. */
        uint64_t ino;
        /* Another process has created this file, as a stand-in for the holder's
         * lost file. */
        uint64_t is_placeholder;
        uint64_t sum;
    } term;
    uint8_t unused_too[24];
    char cgroup[HF_SQLITE_CGROUP_MAX];
};

enum {
    HF_SQLITE_CACHE_AT = HF_STORE_STATE_BYTES + sizeof(struct hf_sqlite_session)
};

/* What a session file and the kernel reveal about a lease. */
struct hf_sqlite_evidence {
    bool exists;
    /* The file is undamaged, belongs to this store, and is not a copy. */
    bool is_valid;
    enum hf_lease_proof proof;
    struct hf_time expires; /* 0 if the expiry is unknown */
    struct stat about;
    struct hf_sqlite_session session;
};

/* The name of a file in RUN: a letter, '-' and 16 hex digits. */
struct hf_sqlite_run_name {
    char text[20];
};
/* Return the name of the file with this letter and number. */
struct hf_sqlite_run_name hf_sqlite_run_name(char letter, uint64_t number);

/*
 * Create the session file of `lease`, replacing any existing file. If the lease
 * had a file open, the descriptor keeps its number and the client's area of the
 * file is kept. If lease->path is NULL, the new file is a placeholder for the
 * lost file of another process. If that other process is still alive, it later
 * replaces the placeholder with a file of its own.
 */
bool hf_sqlite_session_create(struct hf_sqlite *sq,
                              struct hf_sqlite_lease *lease);
/*
 * Open the session file of a lease. The return value is the same as for
 * hf_sqlite_open_file.
 */
int hf_sqlite_session_open(struct hf_sqlite *sq, hf_lease_id lease,
                           enum hf_sqlite_how how);
/* Delete the session file of a lease. Errors are ignored. */
void hf_sqlite_session_unlink(struct hf_sqlite *sq, hf_lease_id lease);
/*
 * Read an open session file. Returns whether it is undamaged, and records no
 * error.
 */
bool hf_sqlite_session_read(struct hf_sys *sys, int fd,
                            struct hf_sqlite_session *session);
/*
 * Read the session file of a lease of ours. Returns false, without recording an
 * error, if the file was deleted, replaced, damaged or marked as ended.
 */
bool hf_sqlite_session_is_intact(struct hf_sqlite *sq,
                                 const struct hf_sqlite_lease *own,
                                 struct hf_sqlite_session *session);
/*
 * Examine the open session file `fd`, which is -1 if the file is missing. This
 * never records an error.
 */
void hf_sqlite_session_examine(struct hf_sqlite *sq, int fd,
                               struct hf_sqlite_evidence *found);
/* Open and examine the session file of a lease. This never records an error. */
void hf_sqlite_session_examine_lease(struct hf_sqlite *sq, hf_lease_id lease,
                                     struct hf_sqlite_evidence *found);
/* Write the phase and the cgroup of a lease of ours to its session file. */
bool hf_sqlite_session_phase(struct hf_sqlite *sq,
                             const struct hf_sqlite_lease *own);
/* Write a new expiry to the open session file `fd`. */
bool hf_sqlite_session_renew(struct hf_sqlite *sq, int fd, int64_t ttl_ms,
                             struct hf_time expires);
/*
 * Tell the holder of a lease, through its session file, that the commit of
 * `revision` is about to change its keys.
 */
void hf_sqlite_session_announce(struct hf_sqlite *sq, hf_lease_id lease,
                                uint64_t revision);
/* Write a copy of the key cache to the open session file `fd`. */
bool hf_sqlite_session_write_cache(struct hf_sqlite *sq, int fd,
                                   const struct hf_buf *cache);
/*
 * Read the copy of the key cache. The result is empty if the copy is damaged or
 * cannot be read. In any case the caller must free the result with
 * hf_buf_clear.
 */
struct hf_buf hf_sqlite_session_read_cache(struct hf_sqlite *sq, int fd);
/*
 * Kill the cgroup of the job, because the keys of its lease are about to be
 * taken. Returns false, which is not an error, if the caller must not take the
 * keys yet. The caller should then try again, to give the job's guardian more
 * time.
 */
bool hf_sqlite_session_stop(struct hf_sqlite *sq,
                            const struct hf_sqlite_evidence *found);
/*
 * Mark the session file as ended, for the processes that have it open. This
 * never records an error. Do not delete the file until the commit record shows
 * that the keys of the lease are gone.
 */
void hf_sqlite_session_end(struct hf_sqlite *sq, hf_lease_id lease);
/*
 * Call `visit` with the lease id of each session file, until an error occurs.
 */
bool hf_sqlite_sessions(struct hf_sqlite *sq,
                        void (*visit)(struct hf_sqlite *, hf_lease_id, void *),
                        void *argument);
/*
 * Returns whether this session file was written since the machine was last
 * booted.
 */
bool hf_sqlite_session_is_of_this_boot(struct hf_sqlite *sq,
                                       const struct hf_sqlite_session *session);
/* Returns whether the machine was rebooted since the database was last used. */
bool hf_sqlite_was_rebooted(struct hf_sqlite *sq);

#endif
