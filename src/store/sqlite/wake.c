/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Waking the processes that watch keys; see wake.h. A process with watches has
 * a FIFO, named w-NUMBER, in the store's runtime directory, and a row in the
 * table `watcher` for each watched prefix. A process that changes a key writes
 * a byte to the FIFOs of the matching rows. In case a wake-up is lost, each
 * watcher also polls about once a second. The poll of a waiter far back in a
 * queue checks only its predecessor, without the store lock.
 */
#include "store/sqlite/wake.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/commit.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/predecessor.h"
#include "store/sqlite/record.h"
#include "store/sqlite/session.h"
#include "store/sqlite/store_lock.h"
#include "store/sqlite/superblock.h"

/*
 * The interval between polls has a random part, so that many watchers do not
 * poll at the same moment.
 */
enum { POLL_MS = 750, POLL_JITTER_MS = 500 };
/* A waiter that has a predecessor polls this many times less often. */
enum { PREDECESSOR_FACTOR = 8 };

/* Open the FIFO with this number. Returns a descriptor or -errno. */
static int open_fifo(struct hf_sqlite *sq, uint64_t fifo, int flags,
                     struct stat *about)
{
    struct hf_sys *sys = sq->sys;
    int fd = sys->open(sys, sq->run_fd, hf_sqlite_run_name('w', fifo).text,
                       flags | O_NONBLOCK | O_NOFOLLOW, 0);

    if (fd < 0 || (!sys->fstat(sys, fd, about) && S_ISFIFO(about->st_mode)))
        return fd;
    sys->close(sys, fd);
    return -ENOENT;
}

static void unlink_fifo(struct hf_sqlite *sq, uint64_t fifo)
{
    (void)sq->sys->unlink(sq->sys, sq->run_fd,
                          hf_sqlite_run_name('w', fifo).text);
}

static void delete_watcher(struct hf_db *db, struct hf_bytes prefix,
                           uint64_t fifo)
{
    HF_EXECUTE(db, "DELETE FROM watcher WHERE prefix = ? AND fifo = ?",
               HF_BLOB(prefix), HF_INT(fifo));
    if (db->meta.watchers && sqlite3_changes(db->sqlite))
        db->meta.watchers--;
}

static void delete_own_rows(struct hf_sqlite *sq)
{
    struct hf_record record;

    for (size_t at = 0; hf_sqlite_cache_next(&sq->registered, &at, &record);)
        delete_watcher(&sq->db, record.key, sq->fifo);
    hf_sqlite_close_fifo(sq);
}

/* ---- waking ---- */

/*
 * Handle one row of the table `watcher`. If no process reads its FIFO, delete
 * the row. Otherwise wake the process if `wakes` is set.
 */
static void visit_watcher(struct hf_sqlite *sq, sqlite3_stmt *row, bool wakes)
{
    uint64_t fifo = (uint64_t)sqlite3_column_int64(row, 1);
    struct stat about;
    int fd = open_fifo(sq, fifo, O_WRONLY, &about);

    if (fd == -ENXIO)
        unlink_fifo(sq, fifo);
    if (fd == -ENXIO || fd == -ENOENT)
        delete_watcher(&sq->db, hf_db_column(row, 0), fifo);
    if (fd >= 0 && wakes) {
        /* Open the FIFO for reading too, so that the write cannot raise SIGPIPE
         * if the watcher exits just now. */
        hf_sqlite_close_fd(sq->sys, &fd);
        fd = open_fifo(sq, fifo, O_RDWR, &about);
        /* Errors are ignored. A full FIFO wakes the watcher anyway, and after
         * any other error its next poll finds the change. */
        if (fd >= 0)
            (void)!TEMP_FAILURE_RETRY(write(fd, "", 1));
    }
    hf_sqlite_close_fd(sq->sys, &fd);
}

/*
 * Wake the processes that watch a prefix of `key`, provided that the prefix has
 * at least `least` bytes.
 *
 * Every prefix of the key sorts at or before the key, so the table `watcher` is
 * read backwards from the key. When a row is not a prefix of the key, the
 * remaining matches can be no longer than the beginning that the row and the
 * key have in common. So the query starts again from that beginning. For
 * example, if the key is "abc" and the row is "aaz", it starts again from "a".
 */
static void wake_key(struct hf_sqlite *sq, struct hf_bytes key, size_t least)
{
    static const char sql[] =
        "SELECT * FROM watcher WHERE prefix <= ? ORDER BY prefix DESC";
    sqlite3_stmt *rows = HF_QUERY(&sq->db, sql, HF_BLOB(key));

    while (key.size >= least && hf_db_step(&sq->db, rows)) {
        struct hf_bytes prefix = hf_db_column(rows, 0);

        if (hf_bytes_has_prefix(key, prefix)) {
            visit_watcher(sq, rows, prefix.size >= least);
        } else if (key.size) {
            do
                key.size--;
            while (!hf_bytes_has_prefix(prefix, key));
            rows = HF_QUERY(&sq->db, sql, HF_BLOB(key));
        }
    }
}

/*
 * Watchers are woken before the commit. They then wait for the lock on the
 * database, which this process still holds, so they see the commit even if this
 * process is killed right after it.
 */
void hf_sqlite_wake(struct hf_sqlite *sq)
{
    struct hf_db_row first;

    /* If we hold no keys and have no watches any more, delete our rows of the
     * table `watcher` in this commit. That saves a commit when the handle is
     * closed. */
    if (!sq->liveness && !sq->db.watches.first)
        delete_own_rows(sq);
    for (const struct hf_db_change *change = sq->db.changes;
         change && sq->db.meta.watchers; change = change->next) {
        wake_key(sq, change->key, 0);
        if (change->kind != HF_DB_PUT &&
            hf_db_first_in_queue(&sq->db, change->key, &first))
            wake_key(sq, first.record.key, first.record.key.size);
    }
}

/* ---- being woken ---- */

static void listen_to_fifo(struct hf_sqlite *sq)
{
    struct epoll_event event = {.events = EPOLLIN};

    if (sq->epoll_fd >= 0 && sq->fifo_fd >= 0)
        (void)epoll_ctl(sq->epoll_fd, EPOLL_CTL_ADD, sq->fifo_fd, &event);
}

int hf_sqlite_wake_fd(struct hf_store *store)
{
    struct hf_sqlite *sq = (struct hf_sqlite *)store;

    if (sq->epoll_fd == -1) {
        sq->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
        /* Remember a failure as -2 and do not try again, because store.h
         * requires the descriptor to stay the same. */
        if (sq->epoll_fd < 0)
            sq->epoll_fd = -2;
        listen_to_fifo(sq);
    }
    return MAX(sq->epoll_fd, -1);
}

void hf_sqlite_close_fifo(struct hf_sqlite *sq)
{
    /* A child process must not delete the FIFO, which belongs to its parent. */
    if (sq->fifo_fd >= 0 && getpid() == sq->pid)
        unlink_fifo(sq, sq->fifo);
    hf_sqlite_close_fd(sq->sys, &sq->fifo_fd);
    hf_buf_clear(&sq->registered);
}

static bool create_fifo(struct hf_sqlite *sq)
{
    struct stat about;

    if (!hf_db_random(&sq->db, &sq->fifo, sizeof(sq->fifo)) ||
        sq->sys->mkfifo(sq->sys, sq->run_fd,
                        hf_sqlite_run_name('w', sq->fifo).text, 0600))
        return false;
    /* Open the FIFO for writing too, so that a read never reports an end of
     * file. */
    sq->fifo_fd = open_fifo(sq, sq->fifo, O_RDWR, &about);
    if (sq->fifo_fd < 0)
        unlink_fifo(sq, sq->fifo);
    listen_to_fifo(sq);
    return sq->fifo_fd >= 0 && !hf_sqlite_set_mode(sq, sq->fifo_fd, &about);
}

/*
 * Delete the rows of dead processes. Such a row otherwise stays until a key
 * with its prefix changes, which may never happen. This runs whenever the
 * number of rows has roughly doubled.
 */
static void delete_dead_watchers(struct hf_sqlite *sq)
{
    sqlite3_stmt *rows = hf_db_query(&sq->db, "SELECT * FROM watcher", NULL);

    while (hf_db_step(&sq->db, rows))
        visit_watcher(sq, rows, false);
    sq->db.meta.sweep_at = 2 * sq->db.meta.watchers + 64;
}

static bool register_watches(struct hf_sqlite *sq)
{
    size_t before = sq->registered.size;
    struct hf_db *db = &sq->db;
    struct hf_record record;

    if (sq->fifo_fd < 0 && !create_fifo(sq))
        return false;
    for (struct hf_store_request *watch = db->watches.first; watch;
         watch = watch->link) {
        if (hf_sqlite_cache_find(&sq->registered, watch->prefix, &record))
            continue;
        if (db->meta.watchers >= db->meta.sweep_at)
            delete_dead_watchers(sq);
        HF_EXECUTE(db, "REPLACE INTO watcher VALUES(?,?)",
                   HF_BLOB(watch->prefix), HF_INT(sq->fifo));
        db->meta.watchers++;
        record = (struct hf_record){.key = watch->prefix};
        hf_sqlite_cache_add(&sq->registered, &record);
    }
    return !sq->registered.failed &&
           (sq->registered.size == before || hf_sqlite_commit(sq));
}

void hf_sqlite_unregister(struct hf_sqlite *sq)
{
    hf_db_clear_error(&sq->db);
    if (sq->fifo_fd >= 0 && hf_sqlite_lock(sq)) {
        delete_own_rows(sq);
        hf_sqlite_commit(sq);
    }
    hf_sqlite_unlock(sq);
    hf_sqlite_close_fifo(sq);
}

/* Empty our FIFO. Returns whether there was anything in it. */
static bool drain_fifo(struct hf_sqlite *sq)
{
    bool is_woken = false;
    char bytes[256];

    while (sq->fifo_fd >= 0 && read(sq->fifo_fd, bytes, sizeof(bytes)) > 0)
        is_woken = true;
    return is_woken;
}

/*
 * Returns whether a watch may have an answer by now. This needs only a few
 * system calls, and no store lock.
 */
static bool may_have_answer(struct hf_sqlite *sq, bool is_woken)
{
    if ((sq->fifo_fd < 0 && !sq->db.read_only) ||
        !hf_sqlite_is_same_recovery(sq))
        return true;
    if (sq->predecessor.lease)
        return is_woken || !hf_sqlite_predecessor_waits(sq, &sq->predecessor);
    /* The waiters ahead of ours can die without a commit. */
    for (const struct hf_store_request *watch = sq->db.watches.first; watch;
         watch = watch->link) {
        if (watch->wake == HF_WAKE_CHANGED_OR_FIRST)
            return true;
    }
    return sq->db.watched < sq->commit.highest;
}

/*
 * Set sq->predecessor. With `answers`, also answer the watch of each waiter
 * that has no predecessor, so that it removes the dead waiters ahead of it.
 */
static void check_predecessors(struct hf_sqlite *sq, bool answers)
{
    struct hf_db_list *watches = &sq->db.watches;
    struct hf_store_request *next;

    sq->predecessor.lease = 0;
    for (struct hf_store_request *watch = watches->first; watch; watch = next) {
        next = watch->link;
        if (watch->wake == HF_WAKE_CHANGED_OR_FIRST &&
            !hf_sqlite_predecessor_find(sq, watch->prefix, &sq->predecessor) &&
            answers)
            hf_db_append(&sq->db.ready, hf_db_remove(watches, watch));
    }
    if (watches->first != watches->last)
        sq->predecessor.lease = 0;
}

void hf_sqlite_poll(struct hf_sqlite *sq, struct hf_time now,
                    bool has_new_watch)
{
    struct hf_db *db = &sq->db;
    bool is_woken = drain_fifo(sq);
    uint16_t jitter = 0;
    int64_t factor = 1;

    if (!is_woken && !has_new_watch && !hf_time_reached(sq->poll_at, now))
        return;
    hf_db_clear_error(db);
    if (has_new_watch || may_have_answer(sq, is_woken)) {
        /* A read-only handle cannot repair a database that was replaced by an
         * older copy, and must not report the history of that copy. */
        if (hf_sqlite_lock(sq) && db->read_only && db->has_tables &&
            hf_sqlite_records_agree(sq) &&
            db->meta.revision < sq->commit.revision)
            hf_db_fail(db, HF_ERR_UNAVAILABLE,
                       "%s was replaced by an older copy, so its history is "
                       "not known; the next job repairs it",
                       db->path);
        hf_db_check_watches(db, HF_DB_WATCH_DUE);
        /* A new watch gets this answer only at the next poll. A waiter that
         * cannot remove the dead ones yet would otherwise never sleep. */
        check_predecessors(sq, !has_new_watch);
        /* If the registration fails, the next poll tries again. */
        if (db->watches.first && !db->read_only && !register_watches(sq))
            hf_sqlite_close_fifo(sq);
        hf_sqlite_unlock(sq);
    }
    if (sq->fifo_fd >= 0 && sq->predecessor.lease)
        factor = PREDECESSOR_FACTOR;
    (void)sq->sys->random(sq->sys, &jitter, sizeof(jitter));
    sq->poll_at = hf_time_add(
        now, hf_duration_ms(factor * (POLL_MS + jitter % POLL_JITTER_MS)));
}
