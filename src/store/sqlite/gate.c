/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/gate.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/duration.h"
#include "store/sqlite/lease.h"
#include "store/sqlite/recover.h"
#include "store/sqlite/table.h"
#include "store/sqlite/wake.h"
#include "store/sqlite/watch.h"

/* How often the store may change under us before we give up. */
enum { TRIES_MAX = 12 };

/* ---- locks ---- */

/* The nth word of a line, counted from 0; "" if there is none. */
static const char *word_at(const char *line, int place)
{
    for (; place > 0; place--) {
        line += strcspn(line, " \n");
        line += strspn(line, " ");
    }
    return line;
}

/*
 * The process that holds a flock on that file, from /proc/locks; 0: unknown. On
 * btrfs it is always unknown, because stat(2) reports another device there.
 */
static long find_holder(struct hf_sqlite *sq, int fd)
{
    struct stat about;
    char line[256];
    char file[64];
    FILE *locks;
    long holder = 0;

    if (sq->sys->fstat(sq->sys, fd, &about))
        return 0;
    snprintf(file, sizeof(file), "%02x:%02x:%llu ", major(about.st_dev),
             minor(about.st_dev), (unsigned long long)about.st_ino);
    locks = fopen("/proc/locks", "re");
    if (!locks)
        return 0;
    while (!holder && fgets(line, sizeof(line), locks)) {
        /* "N: FLOCK ADVISORY WRITE PID MAJOR:MINOR:INODE START END" */
        if (!strncmp(word_at(line, 1), "FLOCK ", 6) &&
            !strncmp(word_at(line, 5), file, strlen(file)))
            holder = strtol(word_at(line, 4), NULL, 10);
    }
    fclose(locks);
    /* The process that took it may have exited and left it to a child. */
    if (holder <= 0 || (kill((pid_t)holder, 0) && errno == ESRCH))
        return 0;
    return holder;
}

struct hf_span hf_sqlite_stand_limit(const struct hf_sqlite *sq)
{
    struct hf_span limit = sq->gate_limit;
    struct hf_span left;

    if (!sq->stand_until.ns)
        return limit;
    left = hf_time_since(sq->stand_until, sq->sys->steady(sq->sys));
    if (left.ns >= limit.ns)
        return limit;
    return left.ns > 0 ? left : hf_span_ms(0);
}

/*
 * To list the locks the kernel blocks everybody who wants to take one. So do
 * not look for the holder if the request itself asked for a short wait.
 */
static enum hf_err not_had(struct hf_sqlite *sq, int fd, const char *path,
                           struct hf_span limit, struct hf_error *error)
{
    struct hf_duration_text time =
        hf_duration_print(hf_span_ms(hf_span_to_ms_up(limit)));
    long holder = sq->stand_until.ns ? 0 : find_holder(sq, fd);
    char who[48] = "another process";

    if (holder)
        snprintf(who, sizeof(who), "process %ld", holder);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s could not be locked within %s: %s holds the lock; "
                        "if it is stopped, resume or kill it",
                        path, time.text, who);
}

static enum hf_err no_locks(const char *path, int errnum,
                            struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "cannot lock %s: %s: file locks do not work here; set "
                        "HOLDFAST_STORE to a path on a local disk for every "
                        "job",
                        path, strerror(errnum));
}

static enum hf_err lock_file(struct hf_sqlite *sq, int fd, const char *path,
                             struct hf_error *error)
{
    struct hf_span limit = hf_sqlite_stand_limit(sq);
    int got = sq->sys->lock(
        sq->sys, fd, sq->read_only ? HF_LOCK_SHARED : HF_LOCK_EXCLUSIVE, limit);

    if (got == -ETIMEDOUT)
        return not_had(sq, fd, path, limit, error);
    if (got)
        return no_locks(path, -got, error);
    return HF_ERR_OK;
}

/*
 * A process that is stopped inside the gate keeps everybody out. So ^Z takes
 * effect when we have left. SIGSTOP cannot be blocked.
 */
static void block_stops(struct hf_sqlite *sq)
{
    sigset_t stops;

    if (sq->blocks_stops)
        return;
    sigemptyset(&stops);
    sigaddset(&stops, SIGTSTP);
    sigaddset(&stops, SIGTTIN);
    sigaddset(&stops, SIGTTOU);
    sq->blocks_stops = !sigprocmask(SIG_BLOCK, &stops, &sq->signals);
}

static void allow_stops(struct hf_sqlite *sq)
{
    if (sq->blocks_stops)
        sigprocmask(SIG_SETMASK, &sq->signals, NULL);
    sq->blocks_stops = false;
}

static enum hf_err lock_gate(struct hf_sqlite *sq, struct hf_error *error)
{
    enum hf_err err;

    block_stops(sq);
    err = lock_file(sq, sq->gate_fd, sq->place.path, error);
    sq->is_locked = !err;
    if (err)
        allow_stops(sq);
    return err;
}

/*
 * The second half of the gate. Somebody may put another file in the place of
 * the database while a process still writes the old one. Two processes would
 * then be inside, each with its own lock, and the slower one would overwrite
 * what the other wrote to the head. Always taken after the lock on the
 * database.
 */
static enum hf_err lock_head(struct hf_sqlite *sq, struct hf_error *error)
{
    enum hf_err err = lock_file(sq, sq->head_fd, sq->place.head, error);

    sq->head_is_locked = !err;
    return err;
}

/*
 * Do the locks exclude others? While we hold the gate, a second open of the
 * file must not get the lock. This must happen before SQLite uses the file,
 * because closing any descriptor of it drops SQLite's locks in this process.
 */
static enum hf_err try_locks(struct hf_sqlite *sq, struct hf_error *error)
{
    struct hf_sys *sys = sq->sys;
    int flags = (sq->read_only ? O_RDONLY : O_RDWR) | O_NOFOLLOW | O_NONBLOCK;
    int fd = sys->open(sys, sq->folder_fd, sq->place.name, flags, 0);
    int got;

    if (fd < 0)
        return hf_sqlite_place_error(error, -fd, "open", sq->place.path, "");
    got = sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE);
    sys->close(sys, fd);
    sq->are_locks_tried = got == -EWOULDBLOCK;
    if (sq->are_locks_tried)
        return HF_ERR_OK;
    if (got)
        return no_locks(sq->place.path, -got, error);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s: file locks do not work here (two opens of the "
                        "file both got the lock); set HOLDFAST_STORE to a "
                        "path on a local disk for every job",
                        sq->place.path);
}

/* ---- attach ---- */

static void close_fd(struct hf_sqlite *sq, int *fd)
{
    if (*fd >= 0)
        sq->sys->close(sq->sys, *fd);
    *fd = -1;
}

void hf_sqlite_detach(struct hf_sqlite *sq)
{
    /* SQLite first: it uses these descriptors. */
    hf_sqlite_rollback(sq);
    hf_sqlite_disconnect(sq);
    hf_sqlite_wake_close(sq);
    hf_sqlite_watch_unregistered(sq);
    close_fd(sq, &sq->gate_fd);
    close_fd(sq, &sq->journal_fd);
    close_fd(sq, &sq->head_fd);
    close_fd(sq, &sq->run_fd);
    close_fd(sq, &sq->folder_fd);
    sq->is_attached = sq->are_locks_tried = false;
    sq->is_locked = sq->head_is_locked = sq->stays = false;
    /* Whatever store we find next, we must check that our leases are in it. */
    sq->generation = sq->returned = 0;
    allow_stops(sq);
}

bool hf_sqlite_is_in_place(struct hf_sqlite *sq)
{
    struct stat about;

    if (sq->sys->lstat(sq->sys, AT_FDCWD, sq->place.path, &about))
        return false;
    sq->stamp =
        hf_sqlite_sum(&about.st_ctim, sizeof(about.st_ctim), about.st_ino);
    sq->written_s = about.st_mtime;
    return about.st_ino == sq->gate_ino && about.st_dev == sq->gate_dev;
}

enum hf_err hf_sqlite_commit_quietly(struct hf_sqlite *sq,
                                     struct hf_error *error)
{
    enum hf_err err = hf_sqlite_commit(sq, error);

    if (err)
        return err;
    if (!hf_sqlite_is_in_place(sq))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s was replaced by another file during a write",
                            sq->place.path);
    sq->head.stamp = sq->stamp;
    return hf_sqlite_head_write(sq, error);
}

static enum hf_err open_gate(struct hf_sqlite *sq, enum hf_sqlite_open_how how,
                             bool *is_missing, struct hf_error *error)
{
    struct stat about;
    enum hf_err err = HF_ERR_OK;

    if (!sq->place.is_default)
        err = hf_sqlite_place_way(sq, error);
    if (!err)
        err = hf_sqlite_place_folder(sq, is_missing, error);
    if (err || *is_missing)
        return err;
    err =
        hf_sqlite_place_open(sq, sq->folder_fd, sq->place.folder,
                             sq->place.name, how, &sq->gate_fd, &about, error);
    if (err)
        return err;
    *is_missing = sq->gate_fd < 0;
    if (*is_missing)
        return HF_ERR_OK;
    sq->gate_dev = about.st_dev;
    sq->gate_ino = about.st_ino;
    return hf_sqlite_place_fs(sq, sq->gate_fd, sq->place.path, error);
}

bool hf_sqlite_head_is_in_place(struct hf_sqlite *sq)
{
    struct stat about;

    return !sq->sys->lstat(sq->sys, AT_FDCWD, sq->place.head, &about) &&
           about.st_ino == sq->head_ino && about.st_dev == sq->head_dev;
}

/* head_fd is -1 afterwards if there is no head. */
static enum hf_err open_head(struct hf_sqlite *sq, enum hf_sqlite_open_how how,
                             struct hf_error *error)
{
    struct stat about;
    bool is_missing;
    enum hf_err err = hf_sqlite_place_run(sq, how != HF_SQLITE_OPEN_IF_THERE,
                                          &is_missing, error);

    if (err || is_missing)
        return err;
    err = hf_sqlite_place_open(sq, sq->run_fd, sq->place.run, "head", how,
                               &sq->head_fd, &about, error);
    if (err || sq->head_fd < 0)
        return err;
    sq->head_dev = about.st_dev;
    sq->head_ino = about.st_ino;
    /* The file system of the database has been checked already. */
    if (about.st_dev == sq->gate_dev)
        return HF_ERR_OK;
    return hf_sqlite_place_fs(sq, sq->run_fd, sq->place.run, error);
}

static enum hf_err read_head(struct hf_sqlite *sq, struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    sq->head_found = HF_SQLITE_MISSING;
    if (sq->head_fd >= 0)
        err = hf_sqlite_head_read(sq, error);
    sq->generation =
        sq->head_found == HF_SQLITE_FOUND ? sq->head.generation : 0;
    return err;
}

/* Read the mark and the head, and the id of this boot. */
static enum hf_err read_witnesses(struct hf_sqlite *sq, struct hf_error *error)
{
    int got = sq->sys->boot_id(sq->sys, sq->boot);
    enum hf_err err;

    if (got)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -got,
                                  "cannot read the kernel's boot id");
    err = hf_sqlite_mark_read(sq, error);
    return err ? err : read_head(sq, error);
}

/* How our databases begin: SQLite's magic number and, at offset 68, the
 * application id that the schema sets (sqlite/table.c). */
enum { BEGIN_SIZE = 72, NEW_SIZE_MAX = 65536 };
static bool is_ours(const uint8_t *bytes, size_t size)
{
    static const char magic[16] = "SQLite format 3";

    /* A power cut while the file was created may have left only a part. */
    if (size < BEGIN_SIZE)
        return !memcmp(bytes, magic, size < 16 ? size : 16);
    return !memcmp(bytes, magic, 16) && !memcmp(bytes + 68, "HFLD", 4);
}

/* Or a power cut may have left a small file of zeros. */
static bool is_empty_begin(struct hf_sqlite *sq, const uint8_t *bytes,
                           size_t size)
{
    struct stat about;

    for (size_t i = 0; i < size; i++) {
        if (bytes[i])
            return false;
    }
    return !sq->sys->fstat(sq->sys, sq->gate_fd, &about) &&
           about.st_size <= NEW_SIZE_MAX;
}

/*
 * If --store names the wrong file by mistake, that file must survive. Normally
 * a file that is not a store is set aside and replaced. So refuse it if it does
 * not begin like one of our databases and has no mark or session files beside
 * it. And do not write a mark over an unrelated file of that name if there is
 * no database.
 */
static enum hf_err refuse_strange(struct hf_sqlite *sq, struct hf_error *error)
{
    uint8_t begin[BEGIN_SIZE];
    struct stat about;
    ssize_t got = sq->sys->pread(sq->sys, sq->gate_fd, begin, BEGIN_SIZE, 0);
    enum hf_err err;

    if (got == BEGIN_SIZE && !memcmp(begin + 68, "HFAR", 4))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s is an arbiter's database; use "
                            "--store=unix:/run/holdfast-arbiter/socket",
                            sq->place.path);
    if ((got > 0 && (is_ours(begin, (size_t)got) ||
                     is_empty_begin(sq, begin, (size_t)got))) ||
        !sq->sys->lstat(sq->sys, AT_FDCWD, sq->place.run, &about))
        return HF_ERR_OK;
    /* Only for this check: the mark is read again once the head is locked. */
    err = hf_sqlite_mark_read(sq, error);
    if (err || sq->mark_found == HF_SQLITE_FOUND ||
        (got == 0 && sq->mark_found != HF_SQLITE_STRANGE))
        return err;
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        got ? "%s is not a Holdfast store, and was not changed"
            : "%s.mark does not belong to a Holdfast store, and was not "
              "changed: move it away",
        sq->place.path);
}

static enum hf_err attach_once(struct hf_sqlite *sq, bool *is_missing,
                               struct hf_error *error)
{
    enum hf_sqlite_open_how how =
        sq->read_only ? HF_SQLITE_OPEN_IF_THERE : HF_SQLITE_OPEN_OR_MAKE;
    enum hf_err err = open_gate(sq, how, is_missing, error);

    if (err || *is_missing)
        return err;
    err = lock_gate(sq, error);
    if (err)
        return err;
    if (!hf_sqlite_is_in_place(sq))
        return HF_ERR_OK; /* is_attached stays false: try again */
    err = try_locks(sq, error);
    if (!err)
        err = refuse_strange(sq, error);
    if (!err)
        err = open_head(sq, how, error);
    if (!err && sq->head_fd >= 0)
        err = lock_head(sq, error);
    if (err || (sq->head_fd >= 0 && !hf_sqlite_head_is_in_place(sq)))
        return err;
    /* The database may have been replaced while we waited for the head. */
    if (!hf_sqlite_is_in_place(sq))
        return HF_ERR_OK;
    err = read_witnesses(sq, error);
    sq->is_attached = !err;
    return err;
}

enum hf_err hf_sqlite_attach(struct hf_sqlite *sq, bool *is_missing,
                             struct hf_error *error)
{
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        enum hf_err err;

        *is_missing = false;
        err = attach_once(sq, is_missing, error);
        if (!err && sq->is_attached)
            return HF_ERR_OK;
        hf_sqlite_detach(sq);
        if (err || *is_missing)
            return err;
    }
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s keeps being replaced by other files",
                        sq->place.path);
}

bool hf_sqlite_look(struct hf_sqlite *sq)
{
    struct hf_error ignored;
    bool is_missing = false;

    sq->is_attached =
        !open_gate(sq, HF_SQLITE_OPEN_IF_THERE, &is_missing, &ignored) &&
        !is_missing && !open_head(sq, HF_SQLITE_OPEN_IF_THERE, &ignored) &&
        sq->head_fd >= 0 && !read_witnesses(sq, &ignored) &&
        hf_sqlite_witnesses_agree(sq);
    if (!sq->is_attached)
        hf_sqlite_detach(sq);
    return sq->is_attached;
}

/* ---- entering and leaving ---- */

static bool release_orphan(struct hf_sqlite *sq, int fd, bool *is_locked)
{
    bool is_free = !*is_locked || !sq->sys->unlock(sq->sys, fd);

    *is_locked = false;
    return is_free;
}

void hf_sqlite_stay(struct hf_sqlite *sq)
{
    hf_assert(sq->is_locked && sq->in_txn);
    sq->stays = true;
}

void hf_sqlite_leave(struct hf_sqlite *sq)
{
    bool is_head_free;

    hf_sqlite_rollback(sq);
    sq->stays = false;
    is_head_free = release_orphan(sq, sq->head_fd, &sq->head_is_locked);
    /* If unlocking fails, close the file: otherwise we would lock out everybody
     * for as long as we run. */
    if (!release_orphan(sq, sq->gate_fd, &sq->is_locked) || !is_head_free)
        hf_sqlite_detach(sq);
    allow_stops(sq);
}

bool hf_sqlite_witnesses_agree(const struct hf_sqlite *sq)
{
    const struct hf_sqlite_mark *mark = &sq->mark;
    const struct hf_sqlite_head *head = &sq->head;

    return sq->mark_found == HF_SQLITE_FOUND &&
           sq->head_found == HF_SQLITE_FOUND &&
           mark->sequence == head->mark_sequence &&
           mark->epoch_min == head->epoch_min &&
           !memcmp(mark->id, head->id, sizeof(mark->id)) &&
           !memcmp(mark->census, head->census, sizeof(mark->census)) &&
           !memcmp(mark->boot, sq->boot, sizeof(sq->boot)) &&
           !memcmp(head->boot, sq->boot, sizeof(sq->boot));
}

bool hf_sqlite_is_undisturbed(struct hf_sqlite *sq)
{
    const struct hf_sqlite_head *head = &sq->head;
    struct hf_error ignored;
    int tries = 0;

    if (!sq->is_attached || sq->returned != sq->generation ||
        !hf_sqlite_is_in_place(sq) || !hf_sqlite_head_is_in_place(sq))
        return false;
    /* Somebody may be writing it just now. */
    do {
        if (hf_sqlite_head_read(sq, &ignored))
            return false;
    } while (sq->head_found != HF_SQLITE_FOUND && ++tries < TRIES_MAX);
    return sq->head_found == HF_SQLITE_FOUND &&
           head->generation == sq->generation && head->highest >= sq->seen &&
           !hf_sqlite_mark_read(sq, &ignored) &&
           sq->mark_found == HF_SQLITE_FOUND &&
           !memcmp(sq->mark.census, head->census, sizeof(head->census));
}

/* The mark, the head and the database agree, and no commit was interrupted. */
static bool is_in_order(const struct hf_sqlite *sq)
{
    const struct hf_sqlite_meta *meta = &sq->meta;

    return sq->meta_is_there && hf_sqlite_witnesses_agree(sq) &&
           !memcmp(meta->id, sq->mark.id, sizeof(meta->id)) &&
           !memcmp(meta->boot, sq->boot, sizeof(sq->boot)) &&
           meta->epoch_min == sq->mark.epoch_min &&
           meta->revision == sq->head.revision && !sq->head.committing &&
           sq->head.stamp == sq->stamp && sq->seen <= sq->head.highest &&
           sq->seen_epoch <= meta->epoch_min;
}

/* Take the gate with a handle that is attached. *is_same false: attach anew. */
static enum hf_err take_again(struct hf_sqlite *sq, bool *is_same,
                              struct hf_error *error)
{
    struct hf_error ignored;
    enum hf_err err;

    *is_same = false;
    /* Open the connection before we take the gate: this does not read the file,
     * and nobody has to wait for it. If it fails, it is tried again inside. */
    if (!sq->db)
        (void)hf_sqlite_connect(sq, &ignored);
    err = lock_gate(sq, error);
    if (err || sq->head_fd < 0)
        return err;
    err = lock_head(sq, error);
    if (err)
        return err;
    if (!hf_sqlite_is_in_place(sq) || !hf_sqlite_head_is_in_place(sq))
        return HF_ERR_OK;
    if (!sq->are_locks_tried)
        err = try_locks(sq, error);
    if (!err)
        err = hf_sqlite_head_read(sq, error);
    if (err)
        return err;
    *is_same = sq->head_found == HF_SQLITE_FOUND &&
               sq->head.generation == sq->generation;
    if (*is_same && sq->head.mark_sequence != sq->mark.sequence)
        err = hf_sqlite_mark_read(sq, error);
    return err;
}

static enum hf_err take(struct hf_sqlite *sq, bool *is_missing,
                        struct hf_error *error)
{
    bool is_same = false;
    enum hf_err err = HF_ERR_OK;

    *is_missing = false;
    if (sq->is_attached && !sq->is_locked) {
        err = take_again(sq, &is_same, error);
        /* If we were only kept out, renewals still need the files. */
        if (err ? sq->head_is_locked : !is_same)
            hf_sqlite_detach(sq);
        else if (err)
            hf_sqlite_leave(sq);
    }
    if (!err && !sq->is_attached)
        err = hf_sqlite_attach(sq, is_missing, error);
    return err;
}

/* Take the store as it is: a read-only handle repairs nothing. */
static enum hf_err enter_to_look(struct hf_sqlite *sq, bool *is_missing,
                                 struct hf_error *error)
{
    enum hf_err err = take(sq, is_missing, error);

    if (err || *is_missing)
        return err;
    err = hf_sqlite_journal_judge(sq, error);
    if (!err)
        err = hf_sqlite_connect(sq, error);
    if (!err)
        err = hf_sqlite_begin(sq, false, error);
    if (!err && !sq->meta_is_there)
        *is_missing = true;
    if (err || *is_missing)
        hf_sqlite_leave(sq);
    return err;
}

static enum hf_err enter_once(struct hf_sqlite *sq, bool writing, bool *is_in,
                              struct hf_error *error)
{
    bool is_missing;
    enum hf_err err = take(sq, &is_missing, error);

    *is_in = false;
    if (err)
        return err;
    if (sq->is_damaged)
        return hf_sqlite_set_aside(sq, "damaged", error);
    err = hf_sqlite_journal_judge(sq, error);
    if (!err)
        err = hf_sqlite_connect(sq, error);
    if (!err)
        err = hf_sqlite_begin(sq, writing, error);
    if (!err && is_in_order(sq)) {
        if (sq->returned != sq->generation)
            sq->plain.size = 0;
        *is_in = sq->returned == sq->generation || !sq->leases;
        if (!*is_in) {
            hf_sqlite_rollback(sq);
            err = hf_sqlite_lease_return(sq, error);
        }
        if (!err)
            sq->returned = sq->generation;
        return sq->is_damaged ? HF_ERR_OK : err;
    }
    hf_sqlite_rollback(sq);
    if (!err)
        err = hf_sqlite_recover(sq, error);
    /* The next attempt sets the damaged file aside. */
    return sq->is_damaged ? HF_ERR_OK : err;
}

enum hf_err hf_sqlite_enter(struct hf_sqlite *sq, bool writing,
                            bool *is_missing, struct hf_error *error)
{
    *is_missing = false;
    if (sq->stays) {
        sq->stays = false;
        return HF_ERR_OK;
    }
    if (sq->read_only)
        return enter_to_look(sq, is_missing, error);
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        bool is_in;
        enum hf_err err = enter_once(sq, writing, &is_in, error);

        if (!err && is_in)
            return HF_ERR_OK;
        if (err) {
            hf_sqlite_leave(sq);
            return err;
        }
    }
    hf_sqlite_leave(sq);
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s could not be repaired",
                        sq->place.path);
}
