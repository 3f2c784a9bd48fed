/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Session files, RUN/s-LEASE, one for each lease in shared mode. A file has the
 * client's bytes (LOCK_STATE), a struct hf_sqlite_session, and a copy of the
 * key cache. Every process of the lease has it open, which keeps it locked.
 */
#ifndef HF_STORE_SQLITE_SESSION_H
#define HF_STORE_SQLITE_SESSION_H

#include "store/sqlite/shared.h"

enum { HF_SQLITE_CGROUP_MAX = 1024 };

/* `changed` of a lease that was revoked or removed. */
#define HF_SQLITE_ENDED UINT64_C(0xffffffff454e4445)

/* Its three parts are written separately, and by different processes. */
struct hf_sqlite_session {
    /* Written when a phase begins. */
    struct hf_sqlite_job {
        uint64_t magic;
        uint8_t id[16]; /* of the store */
        uint8_t boot[HF_BOOT_ID_SIZE];
        uint64_t lease;
        int64_t booted_wall_ns; /* the wall clock minus the steady clock */
        int64_t pid;    /* for people to read; in its own pid namespace */
        uint32_t phase; /* enum hf_lease_phase */
        uint32_t cgroup_size;
        uint64_t cgroup_ino;        /* of the directory of the job's cgroup */
        uint64_t cgroup_parent_ino; /* of its parent; 0: unknown */
        int64_t left_wall_ms;       /* struct hf_lease_left */
        int64_t left_status;
        uint64_t is_fixed; /* never renewed, so no guardian ends its job */
        uint64_t sum;      /* of everything above and of `cgroup` */
    } job;
    uint8_t unused[56];
    int64_t wanted;   /* the `expires` after which others asked for its keys */
    uint64_t changed; /* revision at which others last changed its keys */
    /* Written by each renewal. */
    struct hf_sqlite_term {
        int64_t ttl_ms;
        int64_t expires;         /* steady clock */
        uint64_t ino;            /* of the file: a copy of it proves nothing */
        uint64_t is_placeholder; /* see hf_sqlite_session_create */
        uint64_t sum;
    } term;
    uint8_t unused_too[24];
    char cgroup[HF_SQLITE_CGROUP_MAX];
};

enum {
    HF_SQLITE_CACHE_AT = HF_STORE_STATE_BYTES + sizeof(struct hf_sqlite_session)
};

/* What the file and the kernel say about a lease. */
struct hf_sqlite_evidence {
    bool exists;
    bool is_valid; /* undamaged, of this store, and not a copy */
    enum hf_lease_proof proof;
    struct hf_time expires; /* 0: unknown */
    struct stat about;
    struct hf_sqlite_session session;
};

/* The name of a file in RUN: a letter, '-' and 16 digits. */
struct hf_sqlite_run_name {
    char text[20];
};
struct hf_sqlite_run_name hf_sqlite_run_name(char letter, uint64_t number);

/*
 * Create the file, in the place of any other. If the lease has had one, it
 * keeps its descriptor and the client's bytes. Without `path` it is a
 * placeholder for the lost file of somebody else, which a holder who is alive
 * replaces.
 */
bool hf_sqlite_session_create(struct hf_sqlite *sq,
                              struct hf_sqlite_lease *lease);
int hf_sqlite_session_open(struct hf_sqlite *sq, hf_lease_id lease,
                           enum hf_sqlite_how how);
void hf_sqlite_session_unlink(struct hf_sqlite *sq, hf_lease_id lease);
/* Returns whether it is undamaged. */
bool hf_sqlite_session_read(struct hf_sys *sys, int fd,
                            struct hf_sqlite_session *session);
/* Read the file of our lease. Has nobody deleted, replaced or damaged it? */
bool hf_sqlite_session_is_intact(struct hf_sqlite *sq,
                                 const struct hf_sqlite_lease *own,
                                 struct hf_sqlite_session *session);
/* Examine an open file (or -1), or that of a lease. Never an error. */
void hf_sqlite_session_examine(struct hf_sqlite *sq, int fd,
                               struct hf_sqlite_evidence *found);
void hf_sqlite_session_prove(struct hf_sqlite *sq, hf_lease_id lease,
                             struct hf_sqlite_evidence *found);
bool hf_sqlite_session_phase(struct hf_sqlite *sq,
                             const struct hf_sqlite_lease *own);
bool hf_sqlite_session_renew(struct hf_sqlite *sq, int fd, int64_t ttl_ms,
                             struct hf_time expires);
/* Tell the holder of a lease that `revision` is about to change its keys. */
void hf_sqlite_session_announce(struct hf_sqlite *sq, hf_lease_id lease,
                                uint64_t revision);
bool hf_sqlite_session_write_cache(struct hf_sqlite *sq, int fd,
                                   const struct hf_buf *cache);
/* Empty if it is damaged or cannot be read. The caller clears it. */
struct hf_buf hf_sqlite_session_read_cache(struct hf_sqlite *sq, int fd);
/* The keys of the lease are about to be taken: kill the cgroup of its job.
 * False: leave them for now, because its guardian may be a moment late. */
bool hf_sqlite_session_stop(struct hf_sqlite *sq,
                            const struct hf_sqlite_evidence *found);
/* Mark the file as ended, for those who have it open. Never an error. Delete it
 * only when the commit record knows that its keys are gone. */
void hf_sqlite_session_end(struct hf_sqlite *sq, hf_lease_id lease);
/* Call `visit` for the lease of each file. */
bool hf_sqlite_sessions(struct hf_sqlite *sq,
                        void (*visit)(struct hf_sqlite *, hf_lease_id, void *),
                        void *argument);
/* Was this session file written since the machine was last booted? */
bool hf_sqlite_session_is_of_this_boot(struct hf_sqlite *sq,
                                       const struct hf_sqlite_session *session);
/* Was the machine rebooted since the database was last used? */
bool hf_sqlite_was_rebooted(struct hf_sqlite *sq);

/* ---- cgroup.c ---- */

/* Store the inode numbers of the directory and its parent in `job`. The path
 * alone is not enough: in another cgroup namespace it names another directory.
 */
void hf_sqlite_cgroup_identify(struct hf_sqlite *sq, const char *path,
                               struct hf_sqlite_job *job);
/* Does the kernel report that the job's own cgroup has no processes? */
bool hf_sqlite_cgroup_is_empty(struct hf_sqlite *sq, const char *path,
                               const struct hf_sqlite_job *job);
/*
 * Kill everything in the cgroup and wait up to a second until it is empty.
 * Leaves the directory alone unless it is the one in `job`, has a name that
 * lockrun gives, and belongs to the owner of the session `file`, which nobody
 * else can write. Returns false if processes are still running in it.
 */
bool hf_sqlite_cgroup_kill(struct hf_sqlite *sq, const char *path,
                           const struct hf_sqlite_job *job,
                           const struct stat *file);

#endif
