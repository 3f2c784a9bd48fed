/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The handle of the SQLite store in owner mode. One process owns the database,
 * syncs each commit, and keeps the expiry times of leases in memory. Only for
 * owner.c and owner_files.c. Errors are sticky, as db.h describes.
 */
#ifndef HF_STORE_SQLITE_OWNER_H
#define HF_STORE_SQLITE_OWNER_H

#include <limits.h>

#include "base/timers.h"
#include "store/sqlite/db.h"
#include "store/sqlite/path.h"
#include "store/sqlite/sqlite.h"

struct hf_owner_lease {
    struct hf_timer expiry; /* must be the first member */
    hf_lease_id id;
    int64_t ttl_ms;
    struct hf_time expires;
    /* How many times since its last renewal the lease was extended because this
     * process had stalled. */
    unsigned int extensions;
    bool is_ending; /* the open transaction removes this lease */
    struct hf_owner_lease *next_ending;
};

struct hf_owner {
    struct hf_db db; /* must be the first member */
    struct hf_store_status status;
    struct hf_sqlite_paths paths;
    int folder_fd;
    int lock_fd;
    /* The current name of the commit record. */
    char commit_record[NAME_MAX + 1];
    uint64_t commits; /* how many commits have changed something */
    int log_pages;    /* the number of pages in the write-ahead log */
    int64_t space;    /* the bytes reserved for the database file */

    struct hf_table leases;
    struct hf_timers expiries;
    struct hf_owner_lease *ending;
    /* The `now` of the last call of `submit` or `next`, or 0 before the
     * first. */
    struct hf_time turn;
    /* expired leases are not removed before this time */
    struct hf_time next_sweep;
    struct hf_db_list queue; /* the requests that wait for the next commit */
    bool has_new_watch;
};

/* Add a lease that expires one TTL after owner->turn. Errors: NOMEM. */
void hf_owner_add_lease(struct hf_owner *owner, hf_lease_id id, int64_t ttl_ms);

#endif
