/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions of store.h in embedded mode. Each request except a watch is
 * executed completely inside `submit`. embedded.h explains the terms.
 *
 * In this mode many processes share the database, without a server. A process
 * holds the store lock while it uses the database.
 */
#include "store/sqlite/embedded.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "store/check.h"
#include "store/sqlite/answer.h"
#include "store/sqlite/commit.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/lease.h"
#include "store/sqlite/recover.h"
#include "store/sqlite/sqlite.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/superblock.h"
#include "store/sqlite/txn.h"
#include "store/sqlite/wake.h"

static void identify(struct hf_db *db, struct hf_store_request *request)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)db;
    uint64_t revision = sq->has_commit_record ? sq->commit.revision : 0;

    if (sq->db_file.is_locked)
        revision = db->committed.revision;
    sq->seen = MAX(sq->seen, revision);
    sq->seen_epoch = MAX(sq->seen_epoch, sq->super.epoch_min);
    request->revision = db->read_only ? revision : sq->seen;
    memcpy(request->identity.id, sq->super.id, sizeof(request->identity.id));
    request->identity.epoch_min = (uint32_t)sq->super.epoch_min;
}

static bool is_write_request(const struct hf_store_request *request)
{
    if (request->kind == HF_STORE_TXN)
        return hf_store_txn_writes(request);
    return request->kind != HF_STORE_LEASE_SHOW &&
           request->kind != HF_STORE_WATCH;
}

static void run_txn(struct hf_sqlite *sq, struct hf_store_request *request)
{
    bool is_writing = is_write_request(request);
    hf_lease_id late = 0;
    bool must_sync;

    for (size_t i = 0; is_writing && i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        for (size_t j = 0; !late && j < branch->condition_count; j++)
            late = hf_sqlite_remove_ended(sq, &branch->conditions[j]);
    }
    sq->late_job = late;
    if (late)
        return;
    hf_db_txn(&sq->db, request);
    if (!hf_db_ok(&sq->db) || request->outcome != HF_OUTCOME_COMMITTED)
        return;
    hf_sqlite_cache_epoch(sq, request);
    must_sync = request->is_durable && sq->db.changes;
    if (sq->db.changes)
        hf_sqlite_commit(sq);
    else if (hf_sqlite_cache_refresh(sq))
        sq->keeps_lock = request->more && !is_writing && !sq->db.read_only;
    if (must_sync && hf_db_ok(&sq->db))
        hf_sqlite_sync(sq);
}

/*
 * Execute the request once, under the store lock. With `is_full`, puts fail and
 * deletes write no history, so that deletes still work on a full disk.
 */
static void try_request(struct hf_sqlite *sq, struct hf_store_request *request,
                        bool is_full)
{
    struct hf_db *db = &sq->db;

    hf_db_start(db, request);
    if (hf_sqlite_lock(sq) && hf_db_is_expected(db, request)) {
        db->is_full = db->skips_history = is_full;
        if (request->kind == HF_STORE_TXN)
            run_txn(sq, request);
        else
            hf_sqlite_lease_locked(sq, request);
        db->is_full = false;
    }
    hf_db_finish(db, request);
    if (!sq->keeps_lock)
        hf_sqlite_unlock(sq);
}

/*
 * Execute the request. A job that holds a lock is watched by a guardian
 * process, which should kill the job when its lease expires. If the request
 * needs the keys of an expired lease whose job has not been killed yet, retry
 * for about two seconds, without holding the store lock in between.
 *
 * The limit is a number of tries rather than a deadline. If the whole machine
 * stalls, a deadline could pass before the guardian has had a chance to run.
 */
static void try_request_and_wait(struct hf_sqlite *sq,
                                 struct hf_store_request *request, bool is_full)
{
    for (int ms = 1;; ms *= 2) {
        sq->waits_for_jobs = ms <= 1024;
        try_request(sq, request, is_full);
        if (!sq->late_job || request->outcome != HF_OUTCOME_COMMITTED)
            break;
        (void)poll(NULL, 0, ms);
    }
    sq->waits_for_jobs = false;
    sq->late_job = 0;
}

static void run_locked(struct hf_sqlite *sq, struct hf_store_request *request)
{
    struct hf_db *db = &sq->db;

    try_request_and_wait(sq, request, false);
    /* Try again after damage was found. When the second try takes the store
     * lock, the damaged database is moved aside and replaced. */
    if (db->error.code == HF_ERR_DAMAGED && !db->is_unknown && !db->read_only)
        try_request_and_wait(sq, request, false);
    if (db->error.code == HF_ERR_NOSPACE && !db->is_unknown &&
        is_write_request(request)) {
        /* Keep the first error, because it names the file that had no space. */
        struct hf_error first = db->error;

        try_request_and_wait(sq, request, true);
        if (db->error.code == HF_ERR_NOSPACE && !db->is_unknown)
            request->error = first;
    }
}

/*
 * Try to execute the request without the store lock. Returns false if it needs
 * the lock.
 */
static bool run_unlocked(struct hf_sqlite *sq, struct hf_store_request *request)
{
    bool has_renewed = sq->has_renewed;

    sq->has_renewed = false;
    if (request->kind == HF_STORE_TXN)
        return has_renewed && hf_sqlite_cache_answers(sq, request);
    return hf_sqlite_lease_unlocked(sq, request);
}

static void embedded_submit(struct hf_store *store,
                            struct hf_store_request *request,
                            struct hf_time now)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;
    struct hf_db *db = &sq->db;

    hf_db_start(db, request);
    if (getpid() != sq->pid)
        hf_db_fail(db, HF_ERR_INTERNAL,
                   "a store is used by a process that did not open it");
    else if (!hf_store_request_check(request, &db->error) && db->read_only &&
             is_write_request(request))
        hf_db_fail(db, HF_ERR_DENIED, "%s was opened read-only", db->path);
    sq->block_until = request->block_until;
    if (hf_db_ok(db) && request->kind == HF_STORE_WATCH) {
        hf_db_append(&db->watches, request);
        hf_sqlite_poll(sq, now, true);
    } else {
        if (!hf_db_ok(db) || run_unlocked(sq, request))
            hf_db_finish(db, request);
        else
            run_locked(sq, request);
        hf_db_append(&db->ready, request);
    }
    sq->block_until = (struct hf_time){0};
}

static struct hf_store_request *embedded_next(struct hf_store *store,
                                              struct hf_time now)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;
    struct hf_db_list *ready = &sq->db.ready;

    if (!ready->first && sq->db.watches.first && getpid() == sq->pid)
        hf_sqlite_poll(sq, now, false);
    if (!ready->first && sq->keeps_lock)
        hf_sqlite_unlock(sq);
    return hf_db_remove(ready, ready->first);
}

static struct hf_time embedded_wake_at(struct hf_store *store)
{
    const struct hf_sqlite *sq = (struct hf_sqlite *)store;

    if (sq->db.ready.first)
        return (struct hf_time){INT64_MIN};
    return sq->db.watches.first ? sq->poll_at : HF_TIME_NEVER;
}

/*
 * Release what other processes can see: our registrations as a watcher, and the
 * locks of our leases. A child process that has inherited the handle leaves the
 * registrations alone, because they are its parent's.
 */
static void embedded_end(struct hf_store *store)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;

    if (getpid() == sq->pid)
        hf_sqlite_unregister(sq);
    while (sq->leases)
        hf_sqlite_forget_lease(sq, sq->leases);
}

static void embedded_close(struct hf_store *store)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;

    embedded_end(store);
    hf_sqlite_detach(sq);
    hf_sqlite_close_fd(sq->sys, &sq->epoll_fd);
    free(sq->journal_buffer);
    hf_buf_clear(&sq->epoch_cache);
    hf_sqlite_paths_clear(&sq->paths);
    free(sq);
}

static enum hf_err copy_error(const struct hf_sqlite *sq,
                              struct hf_error *error)
{
    if (error && !hf_db_ok(&sq->db))
        *error = sq->db.error;
    return sq->db.error.code;
}

enum hf_err hf_sqlite_open(struct hf_sys *sys,
                           const struct hf_sqlite_options *options,
                           struct hf_store **store, struct hf_error *error)
{
    static const struct hf_store_ops ops = {.submit = embedded_submit,
                                            .cancel = hf_db_cancel,
                                            .next = embedded_next,
                                            .fd = hf_sqlite_wake_fd,
                                            .wake_at = embedded_wake_at,
                                            .close = embedded_close,
                                            .end = embedded_end};
    static const struct hf_db_mode mode = {.history_max = 50000,
                                           .lease_ttl_ms =
                                               hf_sqlite_lease_ttl_ms,
                                           .admits = hf_sqlite_admits,
                                           .reserve = hf_sqlite_reserve,
                                           .identify = identify};
    struct hf_sqlite *sq = calloc(1, sizeof(*sq));
    enum hf_err err;

    if (!sq)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for a store");
    sq->db = (struct hf_db){.store.ops = &ops, .mode = &mode, .sys = sys};
    sq->db.store.traits = (struct hf_store_traits){.cheap_conflict = true,
                                                   .local = true,
                                                   .keeps_epoch = true,
                                                   .watches_queues = true};
    sq->db.read_only = options->read_only;
    sq->sys = sys;
    sq->pid = getpid();
    sq->skips_owner_checks = options->read_only && !options->is_strict;
    sq->lock_limit = options->lock_limit;
    sq->folder_fd = sq->db_file.fd = sq->run_fd = sq->commit_file.fd = -1;
    sq->journal_fd = sq->epoll_fd = sq->fifo_fd = -1;
    if (hf_sqlite_paths_find(&sq->db, &sq->paths, options->path) &&
        hf_sqlite_attach(sq))
        *store = &sq->db.store;
    err = copy_error(sq, error);
    if (err)
        embedded_close(&sq->db.store);
    return err;
}

enum hf_err hf_sqlite_open_beside(struct hf_store *store, const char *suffix,
                                  int *fd, struct hf_error *error)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;

    hf_db_clear_error(&sq->db);
    *fd = hf_sqlite_open_file(sq, sq->folder_fd,
                              hf_sqlite_name(&sq->paths, suffix),
                              HF_SQLITE_OR_CREATE, NULL);
    return copy_error(sq, error);
}
