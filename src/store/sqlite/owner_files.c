/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files of the store in owner mode, in which one server process (the
 * arbiter) owns the database, and the check that the database has every commit.
 * See owner_files.h. If commits may be missing, the epoch is raised, and no
 * lock is granted for a grace period.
 *
 * The commit record is an empty file named .NAME.commit-REVISION-EPOCH, which
 * is renamed after each commit. The database stores a hash of that file's inode
 * number and birth time. Neither changes with chown or chmod, or when a backup
 * is made. Two signs reveal that the database may lack commits. First, in a
 * copy of the directory, the commit record has another inode number or birth
 * time. Second, if an older copy is written over the files, the newer commit
 * record remains, because it has another name. That name then shows a higher
 * revision than the database has.
 */
#include "store/sqlite/owner_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/owner.h"
#include "store/sqlite/record.h"

enum {
    /* How far the epoch is raised if the original commit record is lost. A copy
     * of the database cannot know how many times the epoch was raised after the
     * copy was made. */
    EPOCH_MARGIN = 20,
    PAGE_BYTES = 4096,
    SPACE_MIN = 128 * PAGE_BYTES, /* free space kept in the database file */
    SPACE_STEP = 1 << 20,         /* files grow in steps of this size */
    LOG_PAGES_MAX = 1000          /* a log of this many pages is checkpointed */
};

/*
 * The revision and the epoch in the name of the newest commit record, and the
 * identity of that file.
 */
struct last_commit {
    uint64_t revision;
    uint64_t epoch;
    uint64_t file_id;
};

static bool check_call(struct hf_owner *owner, ssize_t got)
{
    return hf_sqlite_check_call(&owner->db, got, "open the files of",
                                owner->db.path);
}

/* Open or create a file. Returns a negative number after an error. */
static int open_file(struct hf_owner *owner, const char *name)
{
    struct hf_sys *sys = owner->db.sys;
    int fd = sys->open(sys, owner->folder_fd, name,
                       O_RDWR | O_CREAT | O_NOFOLLOW, 0600);

    check_call(owner, fd);
    return fd;
}

/* ---- the commit record ---- */

/*
 * Return the identity of the commit record: a hash of its inode number and
 * birth time. If the file system has no birth times, the ctime of the lock file
 * is used instead. On such a file system, chown and chmod make the store look
 * like a copy.
 */
static uint64_t identify_record(struct hf_owner *owner)
{
    struct statx about = {.stx_mask = 0};
    struct statx lock = {.stx_mask = 0};
    int fd = open_file(owner, owner->commit_record);

    if (fd >= 0 &&
        (statx(fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &about) ||
         statx(owner->lock_fd, "", AT_EMPTY_PATH, STATX_CTIME, &lock)))
        check_call(owner, -errno);
    hf_sqlite_close_fd(owner->db.sys, &fd);
    if (!(about.stx_mask & STATX_BTIME) || !about.stx_btime.tv_sec)
        about.stx_btime = lock.stx_ctime;
    return hf_db_checksum(&about.stx_btime, sizeof(about.stx_btime),
                          about.stx_ino);
}

/*
 * Find the newest commit record and delete all others. If there is none, create
 * one.
 */
static bool read_record(struct hf_owner *owner, struct last_commit *last)
{
    struct hf_sys *sys = owner->db.sys;
    char *newest = owner->commit_record;
    size_t prefix =
        (size_t)snprintf(newest, NAME_MAX, ".%s.commit-", owner->paths.name);
    DIR *folder = opendir(owner->paths.folder);
    const struct dirent *entry;

    if (!folder)
        return check_call(owner, -errno);
    for (errno = 0; (entry = readdir(folder)); errno = 0) {
        const char *name = entry->d_name;
        uint64_t revision;
        char *end;

        if (strncmp(name, newest, prefix) != 0 || !strcmp(name, newest))
            continue;
        revision = strtoull(name + prefix, &end, 10);
        (void)sys->unlink(sys, owner->folder_fd,
                          revision < last->revision ? name : newest);
        if (revision >= last->revision) {
            last->revision = revision;
            last->epoch = *end ? strtoull(end + 1, NULL, 10) : 0;
            snprintf(newest, sizeof(owner->commit_record), "%s", name);
        }
    }
    if (check_call(owner, -errno))
        last->file_id = identify_record(owner);
    closedir(folder);
    return hf_db_ok(&owner->db);
}

/*
 * Rename the commit record after a commit. The rename is not synced. After a
 * power cut or an error the record may be older than the database, which does
 * no harm.
 */
static void write_record(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    char name[sizeof(owner->commit_record)];

    snprintf(name, sizeof(name), ".%s.commit-%llu-%u", owner->paths.name,
             (unsigned long long)db->meta.revision,
             (unsigned int)db->meta.epoch_min);
    if (!db->sys->rename(db->sys, owner->folder_fd, owner->commit_record,
                         owner->folder_fd, name))
        memcpy(owner->commit_record, name, sizeof(name));
}

/* ---- commits ---- */

/*
 * Reserve disk space, so that locks can still be released when the disk is
 * full. The first megabyte of the write-ahead log stays allocated, so a commit
 * can reuse that space after a checkpoint. The database file has spare pages,
 * so the checkpoint itself needs no new space.
 */
void hf_owner_reserve(struct hf_owner *owner, bool checkpoint)
{
    struct hf_db *db = &owner->db;
    sqlite3_int64 size;

    hf_db_clear_error(db);
    size =
        (int64_t)hf_db_number(db, hf_db_query(db, "PRAGMA page_count", NULL));
    size = size * PAGE_BYTES + SPACE_MIN;
    hf_db_clear_error(db);
    if (!checkpoint && size <= owner->space)
        return;
    if (checkpoint && !sqlite3_wal_checkpoint(db->sqlite, NULL))
        owner->log_pages = 0;
    db->is_full =
        sqlite3_file_control(db->sqlite, "main", SQLITE_FCNTL_SIZE_HINT, &size);
    owner->space = db->is_full ? 0 : size;
}

bool hf_owner_commit(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    bool has_changes = db->meta.revision != db->committed.revision;
    int64_t left_ms = (db->meta.grace_until - db->now.ns) / 1000000;

    if (!hf_db_commit(db))
        return false;
    owner->status.no_grants[0] = '\0';
    if (db->meta.grace_until && left_ms > 0)
        snprintf(owner->status.no_grants, sizeof(owner->status.no_grants),
                 "grace period: the store was lost or replaced, so new locks "
                 "are granted in %lld s; see arbiter(8)",
                 (long long)((left_ms + 999) / 1000));
    if (has_changes) {
        owner->commits++;
        write_record(owner);
        hf_owner_reserve(owner, owner->log_pages >= LOG_PAGES_MAX);
    } else if (db->is_full) {
        hf_owner_reserve(owner, false);
    }
    if (db->is_full)
        snprintf(owner->status.no_grants, sizeof(owner->status.no_grants),
                 "the disk of the store is full, so no lock is granted; make "
                 "room on it");
    return true;
}

bool hf_owner_is_resumed(struct hf_owner *owner)
{
    struct hf_sys *sys = owner->db.sys;

    return !sys->unlink(sys, owner->folder_fd,
                        hf_sqlite_name(&owner->paths, ".resume"));
}

/* ---- opening ---- */

static bool lock_files(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    struct hf_sys *sys = db->sys;
    const char *name = hf_sqlite_name(&owner->paths, ".lock");
    char who[HF_SQLITE_HOLDER_SIZE];
    int got;

    owner->folder_fd = sys->open(sys, AT_FDCWD, owner->paths.folder,
                                 O_RDONLY | O_DIRECTORY, 0);
    if (!check_call(owner, owner->folder_fd) ||
        !hf_sqlite_check_fs(db, owner->folder_fd, db->path))
        return false;
    owner->lock_fd = open_file(owner, name);
    if (owner->lock_fd < 0)
        return false;
    got = sys->try_lock(sys, owner->lock_fd, HF_LOCK_EXCLUSIVE);
    if (got != -EWOULDBLOCK)
        return check_call(owner, got);
    return hf_db_fail(db, HF_ERR_BUSY, "%s is in use by another arbiter, %s",
                      db->path,
                      hf_sqlite_lock_holder(sys, owner->lock_fd, who));
}

/*
 * Check that the file is the database of an arbiter. The header is read
 * directly, before SQLite can change anything.
 */
static bool check_header(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    struct hf_sys *sys = db->sys;
    const char *log = hf_sqlite_name(&owner->paths, "-wal");
    char header[HF_DB_APPLICATION_AT + 4] = {0};
    int fd = open_file(owner, owner->paths.name);
    ssize_t got = fd < 0 ? fd : sys->pread(sys, fd, header, sizeof(header), 0);
    const char *why = NULL;
    struct stat about;

    hf_sqlite_close_fd(sys, &fd);
    if (!got && !sys->lstat(sys, owner->folder_fd, log, &about) &&
        about.st_size)
        why = "is missing or empty, but its log (-wal) exists: put both back, "
              "or move the log away to start with an empty store";
    else if (!memcmp(header + HF_DB_APPLICATION_AT, "HFLD", 4))
        why = "is the store of lockrun, which works without an arbiter: give "
              "the arbiter another path";
    else if (got > 0 && memcmp(header + HF_DB_APPLICATION_AT, "HFAR", 4) != 0)
        why = "is not the database of an arbiter, or its beginning is damaged; "
              "it was not changed";
    if (why)
        hf_db_fail(db, HF_ERR_UNAVAILABLE, "%s %s", db->path, why);
    return check_call(owner, got);
}

static int count_log(void *owner, sqlite3 *sqlite, const char *name, int pages)
{
    (void)sqlite;
    (void)name;
    ((struct hf_owner *)owner)->log_pages = pages;
    return SQLITE_OK;
}

static bool connect_database(struct hf_owner *owner)
{
    struct hf_db *db = &owner->db;
    sqlite3_int64 size = SPACE_STEP;
    sqlite3_file *log = NULL;
    int step = SPACE_STEP;

    if (!hf_db_connect(db, NULL))
        return false;
    /* No checkpoint on close yet, so that a database that we refuse stays
     * unchanged. */
    sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    sqlite3_wal_hook(db->sqlite, count_log, owner);
    hf_db_exec(db, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL;"
                   "PRAGMA temp_store = MEMORY; PRAGMA cache_size = -32768");
    if (!hf_db_number(db, hf_db_query(db, "PRAGMA application_id", NULL)))
        hf_db_exec(db, "PRAGMA application_id = 0x48464152"); /* HFAR */
    if (!hf_db_exec(db, "PRAGMA journal_mode = WAL") || !hf_db_begin(db) ||
        !hf_db_read_meta(db))
        return false;
    sqlite3_file_control(db->sqlite, "main", SQLITE_FCNTL_CHUNK_SIZE, &step);
    sqlite3_file_control(db->sqlite, "main", SQLITE_FCNTL_JOURNAL_POINTER,
                         &log);
    if (log && log->pMethods) {
        (void)log->pMethods->xFileControl(log, SQLITE_FCNTL_CHUNK_SIZE, &step);
        (void)log->pMethods->xFileControl(log, SQLITE_FCNTL_SIZE_HINT, &size);
    }
    return true;
}

/*
 * Check all pages and records, and load the leases. Returns false if the
 * records are not those of the last commit, which happens if a write-ahead log
 * is combined with an older database.
 */
static bool load_database(struct hf_owner *owner, int64_t *longest_ms)
{
    static const char sql[] =
        "SELECT integrity_check = 'ok' FROM pragma_integrity_check";
    struct hf_db *db = &owner->db;
    struct hf_db_row row;
    sqlite3_stmt *rows;

    if (!hf_db_number(db, hf_db_query(db, sql, NULL)))
        hf_db_check(db, SQLITE_CORRUPT);
    db->meta.digest = 0;
    rows = hf_db_query(db, "SELECT * FROM record", NULL);
    while (hf_db_next(db, rows, &row)) {
        if (row.record.lease &&
            !hf_table_find(&owner->leases, row.record.lease))
            hf_owner_add_lease(owner, row.record.lease, row.ttl_ms);
        db->meta.digest += row.checksum;
        *longest_ms = MAX(*longest_ms, row.ttl_ms);
    }
    return db->meta.digest == db->committed.digest;
}

/*
 * Begin a grace period, in which no new lock is granted. `is_new` is false if a
 * restart has interrupted an earlier grace period. That grace period then
 * begins again in full, but the epoch is not raised again.
 */
static void begin_grace(struct hf_owner *owner, const struct last_commit *last,
                        bool is_new)
{
    struct hf_db *db = &owner->db;
    struct hf_db_meta *meta = &db->meta;
    uint64_t known = MAX(meta->revision, last->revision);
    uint64_t clock = hf_db_clock(db);
    bool knows_epoch = meta->file_id == last->file_id;

    if (is_new) {
        meta->epoch_min = MAX(meta->epoch_min, last->epoch) +
                          (knows_epoch ? 1 : EPOCH_MARGIN);
        /* An operator ends a grace period by creating PATH.resume. Delete any
         * such file now, because it was not meant for this grace period. */
        (void)hf_owner_is_resumed(owner);
    }
    meta->grace_until = 0; /* the old value may be from another boot */
    hf_db_recover(db, MAX(known + 1, clock), meta->ttl_max_ms);
    hf_db_notify(db,
                 "%s is a copy or has lost data. Jobs that it does not know "
                 "may still be running, so no new locks are granted for %lld "
                 "s, the longest TTL; see arbiter(8)",
                 db->path, (long long)(meta->ttl_max_ms / 1000));
    if (!knows_epoch)
        hf_db_notify(db,
                     "the epoch is now %u: if jobs have had a higher one, run "
                     "lockctl epoch advance --above=EPOCH",
                     (unsigned int)meta->epoch_min);
}

bool hf_owner_attach(struct hf_owner *owner,
                     const struct hf_owner_options *options)
{
    int64_t ttl_max_ms =
        options->ttl_max_ms ? options->ttl_max_ms : HF_DB_TTL_MAX_MS;
    struct hf_db *db = &owner->db;
    struct hf_db_meta *meta = &db->meta;
    struct last_commit last = {.revision = 0};
    int64_t longest_ms = 0;
    bool is_complete;

    if (!lock_files(owner) || !check_header(owner) ||
        !connect_database(owner) || !read_record(owner, &last) ||
        !check_call(owner, db->sys->fsync(db->sys, owner->folder_fd)))
        return false;
    if (db->has_tables) {
        is_complete = load_database(owner, &longest_ms) &&
                      meta->file_id == last.file_id &&
                      meta->revision >= last.revision;
    } else {
        is_complete = !last.revision && !options->was_used;
        hf_db_create_tables(db);
        hf_db_random(db, meta->id, sizeof(meta->id));
        meta->epoch_min = HF_FIRST_EPOCH_SQLITE;
    }
    db->issued = meta->revision;
    /* The stored `ttl_max_ms` is the length of a grace period, so it must cover
     * the TTL of every running job. If the configured limit was lowered, jobs
     * with longer TTLs may still be running. So lower the stored value only as
     * far as the longest TTL of the existing leases. If the database may lack
     * leases, do not lower it at all. */
    if (is_complete && !meta->grace_until)
        meta->ttl_max_ms = MIN(meta->ttl_max_ms, longest_ms);
    meta->ttl_max_ms = MAX(meta->ttl_max_ms, ttl_max_ms);
    if (!is_complete || meta->grace_until)
        begin_grace(owner, &last, !is_complete);
    meta->file_id = last.file_id;
    if (!hf_owner_commit(owner))
        return false;
    hf_owner_reserve(owner, false);
    sqlite3_db_config(db->sqlite, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0, NULL);
    return true;
}
