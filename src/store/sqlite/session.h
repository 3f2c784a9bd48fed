/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Session files, RUN/s-LEASE, one for each lease. A file holds the client's
 * state (LOCK_STATE), what the kernel can prove about the lease's processes,
 * and a note of its keys, from which a lost database is restored. Only for
 * src/store/sqlite. All functions require the gate, except for creating a
 * file, reading it, and writing its phase and expiry.
 */
#ifndef HF_STORE_SQLITE_SESSION_H
#define HF_STORE_SQLITE_SESSION_H

#include "store/sqlite/handle.h"

enum {
    HF_SQLITE_CGROUP_MAX = 1024,
    /* Offset of the note. */
    HF_SQLITE_NOTE_AT = HF_STORE_STATE_BYTES + 256 + HF_SQLITE_CGROUP_MAX,
    /* "s-" and 16 digits. */
    HF_SQLITE_SESSION_NAME = 20
};

/* Written when a phase begins, by the handle that granted the lease or, in its
 * place, by hf_sqlite_job_phase. */
struct hf_sqlite_session_head {
    uint64_t magic;
    uint8_t id[16]; /* of the store */
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint64_t lease;
    int64_t pid;    /* for people to read; in its own pid namespace */
    uint32_t phase; /* enum hf_lease_phase */
    uint32_t cgroup_size;
    uint64_t cgroup_ino;        /* of the directory of the job's cgroup */
    uint64_t cgroup_parent_ino; /* of its parent; 0: unknown */
    int64_t left_wall_ms;       /* struct hf_lease_left */
    int64_t left_status;
    uint64_t sum; /* of everything above and of the path */
};

/* Written by each renewal. */
struct hf_sqlite_session_term {
    int64_t ttl_ms;
    int64_t expires;      /* steady clock */
    uint64_t ino;         /* of the file: a copy of it proves nothing */
    uint64_t is_stand_in; /* see hf_sqlite_session_stand_in */
    uint64_t sum;
};

/* `changed` of a lease that was revoked or removed. */
#define HF_SQLITE_ENDED UINT64_C(0xffffffff454e4445)

/* The contents of a session file. */
struct hf_sqlite_session {
    bool is_there;
    bool is_whole; /* undamaged, and of this store */
    enum hf_lease_proof proof;
    struct hf_sqlite_session_head head;
    struct hf_sqlite_session_term term;
    uint64_t changed; /* revision at which others last changed its keys */
    int64_t expires;  /* as proven, on the steady clock; 0: unknown */
};

void hf_sqlite_session_name(hf_lease_id lease,
                            char name[HF_SQLITE_SESSION_NAME]);

/*
 * Create the file of a lease whose id, ttl_ms and expires are set, and fill in
 * fd and path. If lease->fd >= 0, create a lost file again: it gets the same
 * descriptor, and the client's bytes and the phase of the old file.
 */
enum hf_err hf_sqlite_session_make(struct hf_sqlite *sq,
                                   struct hf_sqlite_lease *lease,
                                   struct hf_error *error);
/* Has somebody deleted, replaced or damaged the file of our lease? */
bool hf_sqlite_session_is_lost(struct hf_sqlite *sq,
                               const struct hf_sqlite_lease *lease);
/* Write the phase and the cgroup of our lease. Does not need the gate. */
enum hf_err hf_sqlite_session_phase(struct hf_sqlite *sq,
                                    const struct hf_sqlite_lease *lease,
                                    struct hf_error *error);

/* Open the file of another handle's lease; *fd is -1 if it does not exist. */
enum hf_err hf_sqlite_session_open(struct hf_sqlite *sq, hf_lease_id lease,
                                   int *fd, struct hf_error *error);
/* Read an open file. `proof` is NONE. */
void hf_sqlite_session_read(struct hf_sqlite *sq, int fd,
                            struct hf_sqlite_session *session);
/* Tell the owner of a lease that `revision` is about to change its keys. */
enum hf_err hf_sqlite_session_tell(struct hf_sqlite *sq, hf_lease_id lease,
                                   uint64_t revision, struct hf_error *error);
/* The file of a lease is lost, and with it the last renewal. Put one in its
 * place that expires a TTL from now. An owner who is alive replaces it. */
enum hf_err hf_sqlite_session_stand_in(struct hf_sqlite *sq, hf_lease_id id,
                                       int64_t ttl_ms, struct hf_error *error);
/* Write a new expiry to an open file; returns 0 or -errno. */
int hf_sqlite_session_renew(struct hf_sqlite *sq, int fd, int64_t ttl_ms,
                            struct hf_time expires);
/* Read the file of a lease, and ask the kernel about the lease's processes. */
void hf_sqlite_session_prove(struct hf_sqlite *sq, hf_lease_id lease,
                             struct hf_sqlite_session *session);
/* The same for an open file, which may have been deleted. */
void hf_sqlite_session_prove_open(struct hf_sqlite *sq, int fd,
                                  struct hf_sqlite_session *session);
/*
 * The lease has expired and somebody is about to take its keys: kill everything
 * in the cgroup of its job, if it has one. Blocks for up to a second, until the
 * cgroup is empty. If processes are still running, hf_sqlite_notice says so.
 */
void hf_sqlite_session_stop(struct hf_sqlite *sq, hf_lease_id lease);
/* The lease is gone: mark the file as ended, for those who have it open, and
 * delete it. */
void hf_sqlite_session_end(struct hf_sqlite *sq, hf_lease_id lease);

#endif
