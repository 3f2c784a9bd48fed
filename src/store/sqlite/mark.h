/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two files beside the database that bear witness to its state: the mark,
 * which survives a reboot, and the head, which does not. This file reads and
 * writes them; sqlite/recover.c draws the conclusions. Only for
 * src/store/sqlite.
 */
#ifndef HF_STORE_SQLITE_MARK_H
#define HF_STORE_SQLITE_MARK_H

#include "base/err.h"
#include "base/sys.h"

struct hf_sqlite;

enum hf_sqlite_found {
    HF_SQLITE_MISSING,
    HF_SQLITE_STRANGE, /* only for the mark: the file is something else */
    HF_SQLITE_DAMAGED,
    HF_SQLITE_FOUND
};

/*
 * A slot of PATH.mark, as stored in the file. There are two, written
 * alternately and synced, so that one of them is valid at any moment.
 */
struct hf_sqlite_mark {
    uint64_t magic;
    uint64_t sequence;             /* the slot with the higher one is current */
    uint8_t id[16];                /* of the store */
    uint8_t boot[HF_BOOT_ID_SIZE]; /* in which the store was last used */
    uint8_t census[16];            /* of the session directory of that boot */
    uint64_t bound;                /* no higher revision was ever issued */
    uint64_t epoch_min;
    int64_t ttl_max_ms;  /* no lease with a longer TTL was ever granted */
    uint64_t folder_ino; /* of the directory in which it was written */
    uint64_t parent_ino; /* of the one above; 0: unknown */
    uint64_t jumped_to;  /* a revision ahead of the clock; 0: none, or passed */
    int64_t jumped_at;   /* when; steady clock */
    uint64_t sum;
};

/* RUN/head: written before and after each commit, never synced. */
struct hf_sqlite_head {
    uint64_t magic;
    uint8_t id[16];
    uint8_t boot[HF_BOOT_ID_SIZE];
    uint8_t census[16];     /* random; created with the session directory */
    uint64_t mark_sequence; /* of the mark that belongs to it */
    uint64_t epoch_min;
    uint64_t generation; /* rises when the database is created or repaired */
    uint64_t revision;   /* of the database after the last complete commit */
    uint64_t highest;    /* highest revision that may have been issued */
    uint64_t committing; /* 1: a commit of `highest` has begun */
    uint64_t leases;     /* sum of the ids of its lease rows */
    uint64_t plain;      /* last revision that changed a key without a lease */
    uint64_t stamp;  /* inode and ctime of the database after the last commit */
    uint64_t folder; /* device and inode of the directory of that database */
    int64_t grace_until; /* as in the database, in case that is lost */
    uint64_t grace_from;
    uint64_t sum;
};

/* A checksum against damage, not against malice. */
uint64_t hf_sqlite_sum(const void *bytes, size_t size, uint64_t seed);

/* Read PATH.mark into sq->mark, sq->mark_found. Errors: DENIED, UNAVAILABLE. */
enum hf_err hf_sqlite_mark_read(struct hf_sqlite *sq, struct hf_error *error);
/*
 * Write `mark` durably and copy it to sq->mark; magic, sequence and sum are
 * filled in. Requires the gate. Errors: DENIED, UNAVAILABLE, NOSPACE.
 */
enum hf_err hf_sqlite_mark_write(struct hf_sqlite *sq,
                                 const struct hf_sqlite_mark *mark,
                                 struct hf_error *error);

/* Read RUN/head through head_fd to sq->head and sq->head_found. */
enum hf_err hf_sqlite_head_read(struct hf_sqlite *sq, struct hf_error *error);
/* Write sq->head; magic and sum are filled in. Requires the gate. */
enum hf_err hf_sqlite_head_write(struct hf_sqlite *sq, struct hf_error *error);

/* The wall clock as a revision: units of 2^-14 s since 2026; 0 before. */
uint64_t hf_sqlite_clock(struct hf_sqlite *sq);
/*
 * The new bound when `next` is about to be issued. Normally it is an hour ahead
 * of the clock, so that it is written once an hour. If revisions are ahead of
 * the clock, which may happen when the head is lost, it is only a minute
 * ahead of them, so that many losses do not use them up.
 */
uint64_t hf_sqlite_bound(struct hf_sqlite *sq, uint64_t next);
/* Revisions stay below this, which is a year or two before the 48 bits that a
 * token has for them are used up. */
#define HF_SQLITE_REVISION_END ((UINT64_C(1) << 48) - (UINT64_C(1) << 40))

#endif
