/* SPDX-License-Identifier: Apache-2.0 */
/* Owner mode: one process has the database, syncs each commit, and keeps the
 * times of leases in memory. Only for owner*.c; errors stick as in db.h. */
#ifndef HF_STORE_SQLITE_OWNER_H
#define HF_STORE_SQLITE_OWNER_H

#include <limits.h>

#include "base/timers.h"
#include "store/sqlite/db.h"
#include "store/sqlite/path.h"
#include "store/sqlite/sqlite.h"

struct hf_owner_lease {
    struct hf_timer expiry; /* first */
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time expires;
    unsigned int extensions; /* because of stalls, since its last renewal */
    bool is_ending;          /* removed by the open transaction */
    struct hf_owner_lease *next_ending;
};

struct hf_owner {
    struct hf_db db; /* first */
    struct hf_store_status status;
    struct hf_sqlite_paths paths;
    int folder_fd;
    int lock_fd;
    char commit_record[NAME_MAX + 1]; /* its current name */
    uint64_t commits;                 /* that have written something */
    int log_pages;                    /* in the write-ahead log */
    int64_t space;                    /* bytes reserved for the database */

    struct hf_table leases;
    struct hf_timers expiries;
    struct hf_owner_lease *ending;
    struct hf_time turn;       /* `now` of the last call; 0: there was none */
    struct hf_time next_sweep; /* no lease is removed before this */
    struct hf_db_list queue;   /* for the next commit */
    bool has_new_watch;
};

/* Lock, open or create, check and recover the database. */
bool hf_owner_attach(struct hf_owner *owner,
                     const struct hf_owner_options *options);
/* Commit, and update the commit record and the status. */
bool hf_owner_commit(struct hf_owner *owner);
/* Reserve space for deletes. `checkpoint`: first empty the log. Clears errors.
 */
void hf_owner_reserve(struct hf_owner *owner, bool checkpoint);
/* Has an operator asked to end the grace period? Each request counts once. */
bool hf_owner_is_resumed(struct hf_owner *owner);
void hf_owner_add_lease(struct hf_owner *owner, hf_lease_id id, int64_t ttl_ms);

#endif
