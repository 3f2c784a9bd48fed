/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store lock lets one process at a time use the database; see store_lock.h.
 * It is a flock on the database, followed by a flock on the commit record. The
 * flock on the database alone would not be enough. Somebody may replace the
 * database while a process still writes the old file. Two processes would then
 * write the commit record, and the slower one would overwrite the newer
 * contents. Each process that takes the store lock checks the store for lost
 * data.
 *
 * A store has two more parts besides the database, which is at PATH. The
 * superblock, PATH.mark, keeps revisions rising across reboots. The session
 * directory has the commit record, and a file for each lease.
 */
#include "store/sqlite/store_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

#include "base/duration.h"
#include "store/sqlite/embedded.h"
#include "store/sqlite/files.h"
#include "store/sqlite/journal.h"
#include "store/sqlite/lease.h"
#include "store/sqlite/recover.h"
#include "store/sqlite/superblock.h"
#include "store/sqlite/vfs.h"
#include "store/sqlite/wake.h"

enum {
    /* How many times to start again because the files have changed, before
     * giving up. */
    TRIES_MAX = 12,
    /* How long to wait for other programs that hold SQLite's own locks. */
    BUSY_MS = 2000,
    /* How many times a writer waits for `lock_limit` while others commit. */
    WAITS_MAX = 30,
    NEW_BYTES_MAX = 65536
};

/* Return how long the current request may still wait for other processes. */
static int64_t wait_limit_ms(const struct hf_sqlite *sq)
{
    struct hf_duration left = sq->lock_limit;

    if (sq->block_until.ns)
        left = hf_time_since(sq->block_until, sq->sys->steady(sq->sys));
    left.ns = MAX(0, MIN(left.ns, sq->lock_limit.ns));
    return hf_duration_to_ms_up(left);
}

/*
 * Fail because file locks do not work here. An `errnum` of 0 means that an
 * exclusive lock was granted twice.
 */
static bool fail_locks(struct hf_sqlite *sq, const char *path, int errnum)
{
    static const char remedy[] =
        "set HOLDFAST_STORE to a path on a local disk for every job";

    if (errnum)
        return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                          "cannot lock %s: %s: file locks do not work here; %s",
                          path, strerror(errnum), remedy);
    return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                      "%s: file locks do not work here (two opens of the file "
                      "both got the lock); %s",
                      path, remedy);
}

/* Return the modification time of the database, or zero if it is unknown. */
static struct timespec last_write(struct hf_sqlite *sq)
{
    struct stat about;

    if (sq->sys->fstat(sq->sys, sq->db_file.fd, &about))
        return (struct timespec){0};
    return about.st_mtim;
}

/*
 * Lock `fd` exclusively, and give up when nobody has written the database
 * during a wait of `limit`. The limit is meant for a process that is stuck with
 * the lock, not for many that take it in turn. Returns 0 or -errno.
 *
 * Our caller cannot renew while it is blocked here, so extend its leases before
 * each wait. A waiter would otherwise lose its place in the queue.
 */
static int lock_unless_stuck(struct hf_sqlite *sq, int fd,
                             struct hf_duration limit)
{
    int got = sq->sys->lock(sq->sys, fd, HF_LOCK_EXCLUSIVE, hf_duration_ms(0));
    struct timespec before = {.tv_nsec = -1};

    for (int waits = 0; got == -ETIMEDOUT && waits < WAITS_MAX; waits++) {
        struct timespec written = last_write(sq);

        if (written.tv_sec == before.tv_sec &&
            written.tv_nsec == before.tv_nsec)
            break;
        before = written;
        hf_sqlite_extend_leases(sq);
        got = sq->sys->lock(sq->sys, fd, HF_LOCK_EXCLUSIVE, limit);
    }
    return got;
}

static bool lock_file(struct hf_sqlite *sq, struct hf_sqlite_file *file,
                      const char *path)
{
    struct hf_duration limit = hf_duration_ms(wait_limit_ms(sq));
    char who[HF_SQLITE_HOLDER_SIZE];
    int got;

    if (sq->db.read_only)
        got = sq->sys->lock(sq->sys, file->fd, HF_LOCK_SHARED, limit);
    else if (sq->block_until.ns)
        got = sq->sys->lock(sq->sys, file->fd, HF_LOCK_EXCLUSIVE, limit);
    else
        got = lock_unless_stuck(sq, file->fd, limit);
    file->is_locked = !got;
    if (got != -ETIMEDOUT)
        return !got || fail_locks(sq, path, -got);
    /* Finding the process that holds the lock means reading /proc/locks, and no
     * process can take a file lock meanwhile. So do not look for it if the
     * request has a time limit of its own. Such requests are renewals, whose
     * limit is short, and under load many of them time out. */
    return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                      "%s could not be locked within %s: %s holds the lock; if "
                      "it is stopped, resume or kill it",
                      path, hf_duration_print(limit).text,
                      sq->block_until.ns
                          ? "another process"
                          : hf_sqlite_lock_holder(sq->sys, file->fd, who));
}

/*
 * Block or unblock the stop signals of job control. A process that is stopped
 * while it holds the store lock blocks all others, so Ctrl-Z takes effect only
 * after the lock is released. SIGSTOP cannot be blocked.
 */
static void block_stops(struct hf_sqlite *sq, bool blocks)
{
    sigset_t stops;

    sigemptyset(&stops);
    sigaddset(&stops, SIGTSTP);
    sigaddset(&stops, SIGTTIN);
    sigaddset(&stops, SIGTTOU);
    if (blocks && !sq->blocks_stops)
        sigprocmask(SIG_BLOCK, &stops, &sq->signals);
    else if (!blocks && sq->blocks_stops)
        sigprocmask(SIG_SETMASK, &sq->signals, NULL);
    sq->blocks_stops = blocks;
}

/*
 * Test that file locks work: a second open of the locked database must not get
 * the lock. The test closes that second descriptor, and closing any descriptor
 * of a file drops the process's POSIX locks on the file. SQLite's own lock must
 * not be lost that way, so the test runs before SQLite uses the file.
 */
static bool test_locks(struct hf_sqlite *sq)
{
    int flags =
        (sq->db.read_only ? O_RDONLY : O_RDWR) | O_NOFOLLOW | O_NONBLOCK;
    struct hf_sys *sys = sq->sys;
    int fd = sys->open(sys, sq->folder_fd, sq->paths.name, flags, 0);
    int got;

    if (fd < 0)
        return hf_sqlite_check_call(&sq->db, fd, "open", sq->db.path);
    got = sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE);
    sys->close(sys, fd);
    sq->locks_work = got == -EWOULDBLOCK;
    /* If the database has just been replaced, the second open found the new
     * file, so getting its lock proves nothing. Record no error then; the
     * caller starts again. */
    if (!sq->locks_work && hf_sqlite_is_in_place(sq))
        fail_locks(sq, sq->db.path, -got);
    return sq->locks_work;
}

/* ---- are these still our files? ---- */

static bool is_at(struct hf_sqlite *sq, const struct hf_sqlite_file *file,
                  const char *path, struct stat *about)
{
    return !sq->sys->lstat(sq->sys, AT_FDCWD, path, about) &&
           about->st_ino == file->about.st_ino &&
           about->st_dev == file->about.st_dev;
}

bool hf_sqlite_is_in_place(struct hf_sqlite *sq)
{
    struct stat about;

    if (!is_at(sq, &sq->db_file, sq->db.path, &about))
        return false;
    sq->file_id =
        hf_db_checksum(&about.st_ctim, sizeof(about.st_ctim), about.st_ino);
    sq->written_s = about.st_mtime;
    return true;
}

bool hf_sqlite_check_in_place(struct hf_sqlite *sq, bool has_written)
{
    if (hf_sqlite_is_in_place(sq))
        return true;
    sq->db.is_unknown = has_written;
    return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                      "%s was replaced by another file during a %s",
                      sq->db.path, has_written ? "write" : "read");
}

bool hf_sqlite_is_same_recovery(struct hf_sqlite *sq)
{
    struct stat about;

    if (!sq->is_attached || sq->commit_file.fd < 0 ||
        !is_at(sq, &sq->commit_file, sq->commit_path, &about))
        return false;
    /* Retry if the commit record looks damaged, because another process may be
     * writing it at this moment. */
    for (int i = 0; i < TRIES_MAX && !hf_sqlite_read_commit_record(sq); i++)
        hf_db_clear_error(&sq->db);
    return sq->has_commit_record && sq->commit.recovery == sq->recovery;
}

bool hf_sqlite_is_undisturbed(struct hf_sqlite *sq)
{
    if (sq->reclaimed != sq->recovery || !hf_sqlite_is_in_place(sq) ||
        !hf_sqlite_is_same_recovery(sq) || sq->commit.highest < sq->seen)
        return false;
    hf_sqlite_read_superblock(sq);
    hf_db_clear_error(&sq->db);
    return sq->super_state == HF_SQLITE_VALID &&
           hf_sqlite_is_same(sq->super.generation, sq->commit.generation);
}

/* ---- opening ---- */

static bool open_database(struct hf_sqlite *sq, enum hf_sqlite_how how)
{
    struct hf_sqlite_file *file = &sq->db_file;

    if (hf_sqlite_open_folder(sq))
        file->fd = hf_sqlite_open_file(sq, sq->folder_fd, sq->paths.name, how,
                                       &file->about);
    return file->fd >= 0 && hf_sqlite_check_fs(&sq->db, file->fd, sq->db.path);
}

static bool open_commit_record(struct hf_sqlite *sq, enum hf_sqlite_how how)
{
    struct hf_sqlite_file *file = &sq->commit_file;

    if (hf_sqlite_open_run(sq, how))
        file->fd =
            hf_sqlite_open_file(sq, sq->run_fd, "head", how, &file->about);
    return file->fd >= 0 && (file->about.st_dev == sq->db_file.about.st_dev ||
                             hf_sqlite_check_fs(&sq->db, sq->run_fd, sq->run));
}

static bool read_records(struct hf_sqlite *sq)
{
    hf_sqlite_check_call(&sq->db, sq->sys->boot_id(sq->sys, sq->boot), "read",
                         "the kernel's boot id");
    hf_sqlite_read_superblock(sq);
    sq->recovery = hf_sqlite_read_commit_record(sq) ? sq->commit.recovery : 0;
    sq->is_attached = hf_db_ok(&sq->db);
    return sq->is_attached;
}

/*
 * Protect unrelated files in case --store names the wrong path. If neither a
 * valid superblock nor a session directory shows that a store has existed here,
 * refuse the path in two cases:
 * - The file does not begin like our database. It would otherwise be moved
 *   aside as a damaged database.
 * - The file is empty, and PATH.mark is an unrelated file. The superblock of
 *   the new store would otherwise overwrite PATH.mark.
 */
static bool check_header(struct hf_sqlite *sq)
{
    static const char zeros[HF_DB_APPLICATION_AT + 4];
    char header[sizeof(zeros)] = {0};
    const char *id = header + HF_DB_APPLICATION_AT;
    ssize_t got =
        sq->sys->pread(sq->sys, sq->db_file.fd, header, sizeof(header), 0);
    size_t size = got > 0 ? (size_t)got : 0;
    /* A power cut during the creation of the database may have left only a part
     * of the header, or zeros. */
    bool is_ours = !memcmp(header, "SQLite format 3", MIN(size, 16)) &&
                   (size < sizeof(header) || !memcmp(id, "HFLD", 4));
    bool is_blank = !memcmp(header, zeros, size) &&
                    sq->db_file.about.st_size <= NEW_BYTES_MAX;
    struct stat about;

    if (!memcmp(id, "HFAR", 4))
        return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                          "%s is an arbiter's database; use "
                          "--store=unix:/run/holdfast-arbiter/socket",
                          sq->db.path);
    if ((size && (is_ours || is_blank)) ||
        !sq->sys->lstat(sq->sys, AT_FDCWD, sq->run, &about) ||
        !hf_sqlite_read_superblock(sq) || sq->super_state == HF_SQLITE_VALID ||
        (!got && sq->super_state != HF_SQLITE_FOREIGN))
        return hf_db_ok(&sq->db);
    if (got)
        return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                          "%s is not a Holdfast store, and was not changed",
                          sq->db.path);
    return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                      "%s.mark does not belong to a Holdfast store, and "
                      "was not changed: move it away",
                      sq->db.path);
}

void hf_sqlite_detach(struct hf_sqlite *sq)
{
    /* Close the SQLite connection first, because it uses these descriptors. */
    hf_db_disconnect(&sq->db);
    hf_sqlite_close_fifo(sq);
    hf_sqlite_close_fd(sq->sys, &sq->db_file.fd);
    hf_sqlite_close_fd(sq->sys, &sq->journal_fd);
    hf_sqlite_close_fd(sq->sys, &sq->commit_file.fd);
    hf_sqlite_close_fd(sq->sys, &sq->run_fd);
    hf_sqlite_close_fd(sq->sys, &sq->folder_fd);
    sq->is_attached = sq->locks_work = sq->keeps_lock = false;
    sq->db_file.is_locked = sq->commit_file.is_locked = false;
    /* The files that we open next may be another store, so our leases must be
     * checked against it. */
    sq->recovery = sq->reclaimed = 0;
    block_stops(sq, false);
}

/* ---- locking: false without an error means that a file was replaced ---- */

static bool open_and_lock(struct hf_sqlite *sq)
{
    struct stat about;

    if (!open_database(sq, HF_SQLITE_OR_CREATE) ||
        !lock_file(sq, &sq->db_file, sq->db.path) ||
        !hf_sqlite_is_in_place(sq) || !test_locks(sq) || !check_header(sq))
        return false;
    /* A read-only handle continues even if there is no commit record. */
    if (open_commit_record(sq, HF_SQLITE_OR_CREATE) &&
        (!lock_file(sq, &sq->commit_file, sq->commit_path) ||
         !is_at(sq, &sq->commit_file, sq->commit_path, &about)))
        return false;
    return hf_sqlite_is_in_place(sq) && read_records(sq);
}

/*
 * Take the store lock with the files that are already open. The SQLite
 * connection is opened before the lock is taken, so that other processes wait
 * less. That is safe, because opening the connection does not read the
 * database.
 */
static bool lock_again(struct hf_sqlite *sq)
{
    return sq->commit_file.fd >= 0 && hf_sqlite_connect(sq) &&
           lock_file(sq, &sq->db_file, sq->db.path) &&
           lock_file(sq, &sq->commit_file, sq->commit_path) &&
           hf_sqlite_is_in_place(sq) && hf_sqlite_is_same_recovery(sq) &&
           (sq->locks_work || test_locks(sq)) &&
           (sq->commit.sequence == sq->super.sequence ||
            hf_sqlite_read_superblock(sq));
}

/*
 * Take the store lock, and open the files again if they were replaced. Returns
 * false without an error if the handle is read-only and the store does not
 * exist.
 */
static bool take_lock(struct hf_sqlite *sq)
{
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        bool is_missing;

        block_stops(sq, true);
        if (sq->db_file.is_locked ||
            (sq->is_attached ? lock_again(sq) : open_and_lock(sq)))
            return true;
        /* If we have only failed to get the lock, keep the files open, because
         * renewals without the lock still need them. */
        if (!hf_db_ok(&sq->db) && sq->is_attached && !sq->commit_file.is_locked)
            return false;
        is_missing = sq->db_file.fd < 0;
        hf_sqlite_detach(sq);
        if (is_missing || !hf_db_ok(&sq->db))
            return false;
    }
    return hf_db_fail(&sq->db, HF_ERR_UNAVAILABLE,
                      "%s keeps being replaced by other files", sq->db.path);
}

static bool begin_transaction(struct hf_sqlite *sq)
{
    struct hf_db *db = &sq->db;
    int64_t limit_ms = wait_limit_ms(sq);

    hf_db_rollback(db);
    if (!hf_sqlite_check_journal(sq) || !hf_sqlite_connect(sq))
        return false;
    sqlite3_busy_timeout(db->sqlite, (int)MIN(limit_ms, BUSY_MS));
    if (!hf_db_begin(db) || !hf_db_read_meta(db))
        return false;
    db->issued = MAX(db->meta.revision, MAX(sq->commit.highest, sq->seen));
    return true;
}

bool hf_sqlite_lock(struct hf_sqlite *sq)
{
    struct hf_db *db = &sq->db;

    if (sq->keeps_lock) {
        sq->keeps_lock = false;
        return true;
    }
    /* A read-only handle repairs nothing, and treats a missing store as
     * empty. */
    if (db->read_only) {
        if (take_lock(sq) && begin_transaction(sq) && !db->has_tables)
            hf_db_disconnect(db);
        return hf_db_ok(db);
    }
    for (int tries = 0; tries < TRIES_MAX && hf_db_ok(db) && take_lock(sq);
         tries++) {
        if (db->is_damaged)
            hf_sqlite_quarantine(sq, "damaged", "was damaged");
        else if (begin_transaction(sq) && !hf_sqlite_is_in_order(sq))
            hf_sqlite_recover(sq);
        else if (hf_db_ok(db) &&
                 (sq->reclaimed == sq->recovery || hf_sqlite_reclaim(sq)))
            return true;
        if (db->is_damaged)
            hf_db_clear_error(db);
    }
    /* A commit of the repair may have had an unknown outcome, but the caller's
     * request has certainly not been executed. */
    db->is_unknown = false;
    return hf_db_fail(db, HF_ERR_UNAVAILABLE, "%s could not be repaired",
                      db->path);
}

static bool unlock_file(struct hf_sqlite *sq, struct hf_sqlite_file *file)
{
    file->is_locked = file->is_locked && sq->sys->unlock(sq->sys, file->fd);
    return !file->is_locked;
}

void hf_sqlite_unlock(struct hf_sqlite *sq)
{
    hf_db_rollback(&sq->db);
    sq->keeps_lock = false;
    /* If unlocking fails, close the files. Otherwise this process would block
     * all others for as long as it runs. */
    if (!unlock_file(sq, &sq->commit_file) || !unlock_file(sq, &sq->db_file))
        hf_sqlite_detach(sq);
    block_stops(sq, false);
}

/*
 * First try to read the superblock and the commit record without the store
 * lock. That is safe, because every process checks them again when it takes the
 * lock.
 */
bool hf_sqlite_attach(struct hf_sqlite *sq)
{
    if (open_database(sq, HF_SQLITE_IF_THERE) &&
        open_commit_record(sq, HF_SQLITE_IF_THERE) && read_records(sq) &&
        hf_sqlite_records_agree(sq))
        return true;
    hf_sqlite_detach(sq);
    hf_db_clear_error(&sq->db);
    if (take_lock(sq) && !sq->db.read_only)
        hf_sqlite_lock(sq);
    hf_sqlite_unlock(sq);
    return hf_db_ok(&sq->db);
}
