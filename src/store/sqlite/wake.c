/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A handle that watches has a FIFO, RUN/w-NUMBER, and a row in the table
 * `watcher` for each prefix. A writer puts a byte into the FIFOs of those whom
 * its changes concern. In case that is lost, a watcher also polls about once a
 * second.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "store/sqlite/session.h"

/* At random, so that many watchers do not collide. */
enum { POLL_MS = 750, POLL_JITTER_MS = 500 };
/* A crowd polls less often: all of it together about 30 times a second. */
enum { CROWD = 32, CROWD_MAX = 4096 };

/* Returns a descriptor or -errno. */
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

/* Delete this row of `watcher` if nobody reads its FIFO; else perhaps wake it.
 */
static void visit(struct hf_sqlite *sq, sqlite3_stmt *row, bool wakes)
{
    uint64_t fifo = (uint64_t)sqlite3_column_int64(row, 1);
    struct stat about;
    int fd = open_fifo(sq, fifo, O_WRONLY, &about);

    if (fd == -ENXIO)
        unlink_fifo(sq, fifo);
    if (fd == -ENXIO || fd == -ENOENT)
        delete_watcher(&sq->db, hf_db_column(row, 0), fifo);
    if (fd >= 0 && wakes) {
        /* As a reader, too: no SIGPIPE if the watcher exits just now. */
        hf_sqlite_close_fd(sq->sys, &fd);
        fd = open_fifo(sq, fifo, O_RDWR, &about);
        /* A full FIFO wakes as well, and after other errors the poll does. */
        if (fd >= 0)
            (void)!TEMP_FAILURE_RETRY(write(fd, "", 1));
    }
    hf_sqlite_close_fd(sq->sys, &fd);
}

/* Wake those who watch a prefix of `key` of at least `least` bytes. These sort
 * before it. At any other row, skip to what that has in common with the key. */
static void wake_key(struct hf_sqlite *sq, struct hf_bytes key, size_t least)
{
    static const char sql[] =
        "SELECT * FROM watcher WHERE prefix <= ? ORDER BY prefix DESC";
    sqlite3_stmt *rows = HF_QUERY(&sq->db, sql, HF_BLOB(key));

    while (key.size >= least && hf_db_step(&sq->db, rows)) {
        struct hf_bytes prefix = hf_db_column(rows, 0);

        if (hf_bytes_has_prefix(key, prefix)) {
            visit(sq, rows, prefix.size >= least);
        } else if (key.size) {
            do
                key.size--;
            while (!hf_bytes_has_prefix(prefix, key));
            rows = HF_QUERY(&sq->db, sql, HF_BLOB(key));
        }
    }
}

/* They wait for the store lock, so they see the commit, even if we are killed.
 */
void hf_sqlite_wake(struct hf_sqlite *sq)
{
    struct hf_db_row first;

    /* With our last key, which saves a commit when the handle is closed. */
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
        /* `fd` must stay constant, so remember the failure. */
        if (sq->epoll_fd < 0)
            sq->epoll_fd = -2;
        listen_to_fifo(sq);
    }
    return MAX(sq->epoll_fd, -1);
}

void hf_sqlite_close_fifo(struct hf_sqlite *sq)
{
    /* In a child process it belongs to the parent. */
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
    /* For writing too: reads then never report an end of file. */
    sq->fifo_fd = open_fifo(sq, sq->fifo, O_RDWR, &about);
    if (sq->fifo_fd < 0)
        unlink_fifo(sq, sq->fifo);
    listen_to_fifo(sq);
    return sq->fifo_fd >= 0 && !hf_sqlite_set_mode(sq, sq->fifo_fd, &about);
}

/* The row of a dead process stays until a key with its prefix changes, which
 * may never happen. So check all rows whenever their number has doubled. */
static void sweep(struct hf_sqlite *sq)
{
    sqlite3_stmt *rows = hf_db_query(&sq->db, "SELECT * FROM watcher", NULL);

    while (hf_db_step(&sq->db, rows))
        visit(sq, rows, false);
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
            sweep(sq);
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

/* Empty the FIFO; returns whether there was anything in it. */
static bool drain(struct hf_sqlite *sq)
{
    bool is_woken = false;
    char bytes[256];

    while (sq->fifo_fd >= 0 && read(sq->fifo_fd, bytes, sizeof(bytes)) > 0)
        is_woken = true;
    return is_woken;
}

/* Two system calls tell, without the lock, whether anything was committed. */
static bool has_news(struct hf_sqlite *sq)
{
    return (sq->fifo_fd < 0 && !sq->db.read_only) ||
           !hf_sqlite_is_same_recovery(sq) ||
           sq->db.watched < sq->commit.highest;
}

void hf_sqlite_poll(struct hf_sqlite *sq, struct hf_time now,
                    bool has_new_watch)
{
    struct hf_db *db = &sq->db;
    uint16_t jitter = 0;
    int64_t factor = 1;

    if (!drain(sq) && !has_new_watch && !hf_time_reached(sq->poll_at, now))
        return;
    hf_db_clear_error(db);
    if (has_new_watch || has_news(sq)) {
        /* A reader cannot repair it, and its changes would prove nothing. */
        if (hf_sqlite_lock(sq) && db->read_only && db->has_tables &&
            hf_sqlite_records_agree(sq) &&
            db->meta.revision < sq->commit.revision)
            hf_db_fail(db, HF_ERR_UNAVAILABLE,
                       "%s was replaced by an older copy, so its history is "
                       "not known; the next job repairs it",
                       db->path);
        hf_db_check_watches(db, HF_DB_WATCH_DUE);
        /* After a failure, the next poll tries again. */
        if (db->watches.first && !db->read_only && !register_watches(sq))
            hf_sqlite_close_fifo(sq);
        hf_sqlite_unlock(sq);
    }
    if (sq->fifo_fd >= 0)
        factor += (int64_t)MIN(db->meta.watchers, CROWD_MAX) / CROWD;
    (void)sq->sys->random(sq->sys, &jitter, sizeof(jitter));
    sq->poll_at = hf_time_add(
        now, hf_span_ms(factor * (POLL_MS + jitter % POLL_JITTER_MS)));
}
