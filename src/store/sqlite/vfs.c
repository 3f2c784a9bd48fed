/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The SQLite VFS of embedded mode; see vfs.h. SQLite reads and writes the
 * database and the journal through descriptors that we have opened and checked,
 * so nobody can substitute another file. When SQLite deletes the journal to end
 * a transaction, this VFS only invalidates the journal's header and keeps the
 * file. Our processes exclude each other with the store lock rather than with
 * the locks of SQLite.
 */
#include "store/sqlite/vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "store/sqlite/embedded.h"
#include "store/sqlite/journal.h"

enum file_kind { DATABASE, JOURNAL };

/* A file that SQLite has open: either the database or the journal. */
struct file {
    sqlite3_file base; /* must be the first member */
    struct hf_sqlite *sq;
    enum file_kind kind;
};

/*
 * The range of bytes that SQLite uses for its own locks. These locks only keep
 * out other programs that use SQLite on the file. Among our own processes the
 * store lock is enough, so the whole range is locked at once.
 */
enum { LOCK_BYTE = 0x40000000, LOCK_BYTES = 512 };

/* A buffer that joins adjacent writes to the journal. */
struct hf_sqlite_buffer {
    int64_t at;
    size_t size;
    uint8_t bytes[24 * 1024];
};

static struct file *file_of(sqlite3_file *file)
{
    return (struct file *)file;
}

static int fd_of(const struct file *file)
{
    return file->kind == DATABASE ? file->sq->db_file.fd : file->sq->journal_fd;
}

/*
 * Save the errno for the error message, and return SQLite's result code:
 * `code`, or SQLITE_FULL if a write ran out of space.
 */
static int io_error(struct file *file, ssize_t got, int code)
{
    file->sq->db.io_errno = (int)-got;
    if (code == SQLITE_IOERR_WRITE && (got == -ENOSPC || got == -EDQUOT))
        return SQLITE_FULL;
    return code;
}

/* ---- the journal's buffer ---- */

/*
 * Write the buffer to the journal. SQLite makes three small writes for each
 * page, and the buffer joins them. The only requirement is that they reach the
 * journal before anything is written to the database.
 */
static int flush_journal(struct file *file)
{
    struct hf_sqlite *sq = file->sq;
    struct hf_sqlite_buffer *buffer = sq->journal_buffer;
    size_t size = buffer->size;
    ssize_t put;

    if (!size)
        return SQLITE_OK;
    if (buffer->at == 0)
        sq->journal_is_hot = true;
    put = sq->sys->pwrite(sq->sys, sq->journal_fd, buffer->bytes, size,
                          buffer->at);
    /* After an error keep the buffer, because SQLite reads the journal back to
     * undo the changes in its cache. */
    if (put < 0)
        return io_error(file, put, SQLITE_IOERR_WRITE);
    buffer->size = 0;
    return SQLITE_OK;
}

static int write_journal(struct file *file, const void *bytes, int size,
                         sqlite3_int64 at)
{
    struct hf_sqlite_buffer *buffer = file->sq->journal_buffer;
    int rc = SQLITE_OK;

    if (buffer->size && (at != buffer->at + (sqlite3_int64)buffer->size ||
                         (size_t)size > sizeof(buffer->bytes) - buffer->size))
        rc = flush_journal(file);
    if (rc)
        return rc;
    if ((size_t)size > sizeof(buffer->bytes)) {
        ssize_t put = file->sq->sys->pwrite(file->sq->sys, fd_of(file), bytes,
                                            (size_t)size, at);

        return put < 0 ? io_error(file, put, SQLITE_IOERR_WRITE) : SQLITE_OK;
    }
    if (!buffer->size)
        buffer->at = at;
    memcpy(buffer->bytes + buffer->size, bytes, (size_t)size);
    buffer->size += (size_t)size;
    return SQLITE_OK;
}

/* ---- files ---- */

static int file_close(sqlite3_file *base)
{
    struct file *file = file_of(base);

    /* Discard the buffer. Anything in it concerns pages that never reached the
     * database. */
    if (file->kind == JOURNAL)
        file->sq->journal_buffer->size = 0;
    return SQLITE_OK;
}

static int file_read(sqlite3_file *base, void *to, int size, sqlite3_int64 at)
{
    struct file *file = file_of(base);
    int rc = file->kind == JOURNAL ? flush_journal(file) : SQLITE_OK;
    ssize_t got;

    if (rc)
        return rc;
    got =
        file->sq->sys->pread(file->sq->sys, fd_of(file), to, (size_t)size, at);
    if (got == size)
        return SQLITE_OK;
    if (got < 0)
        return io_error(file, got, SQLITE_IOERR_READ);
    memset((char *)to + got, 0, (size_t)(size - got));
    return SQLITE_IOERR_SHORT_READ;
}

static int file_write(sqlite3_file *base, const void *bytes, int size,
                      sqlite3_int64 at)
{
    struct file *file = file_of(base);
    ssize_t put;
    int rc;

    if (file->kind == JOURNAL)
        return write_journal(file, bytes, size, at);
    rc = flush_journal(file);
    if (rc)
        return rc;
    put = file->sq->sys->pwrite(file->sq->sys, fd_of(file), bytes, (size_t)size,
                                at);
    return put < 0 ? io_error(file, put, SQLITE_IOERR_WRITE) : SQLITE_OK;
}

static int file_truncate(sqlite3_file *base, sqlite3_int64 size)
{
    struct file *file = file_of(base);
    int rc = flush_journal(file);
    int got;

    if (rc)
        return rc;
    if (file->kind == JOURNAL && size == 0)
        file->sq->journal_is_hot = false;
    got = file->sq->sys->truncate(file->sq->sys, fd_of(file), size);
    return got ? io_error(file, got, SQLITE_IOERR_TRUNCATE) : SQLITE_OK;
}

/*
 * Never call fsync. A power cut may lose or tear the database, but no lock can
 * be granted twice because of that. No lease survives a reboot, and a separate,
 * synced file (the superblock) keeps revisions rising.
 */
static int file_sync(sqlite3_file *base, int flags)
{
    (void)flags;
    return flush_journal(file_of(base));
}

static int file_size(sqlite3_file *base, sqlite3_int64 *size)
{
    struct file *file = file_of(base);
    struct stat about;
    int rc = file->kind == JOURNAL ? flush_journal(file) : SQLITE_OK;
    int got;

    if (rc)
        return rc;
    got = file->sq->sys->fstat(file->sq->sys, fd_of(file), &about);
    if (got)
        return io_error(file, got, SQLITE_IOERR_FSTAT);
    *size = about.st_size;
    return SQLITE_OK;
}

static int set_lock(struct file *file, short type)
{
    struct flock lock = {.l_type = type,
                         .l_whence = SEEK_SET,
                         .l_start = LOCK_BYTE,
                         .l_len = LOCK_BYTES};
    int errnum;

    if (!TEMP_FAILURE_RETRY(fcntl(fd_of(file), F_SETLK, &lock)))
        return SQLITE_OK;
    errnum = errno;
    if (errnum == EAGAIN || errnum == EACCES)
        return SQLITE_BUSY;
    return io_error(file, -errnum, SQLITE_IOERR_LOCK);
}

static int file_lock(sqlite3_file *base, int level)
{
    struct file *file = file_of(base);
    int rc = SQLITE_OK;

    if (file->kind == JOURNAL || level == SQLITE_LOCK_NONE)
        return SQLITE_OK;
    if (file->sq->lock_level == SQLITE_LOCK_NONE)
        rc = set_lock(file, file->sq->db.read_only ? F_RDLCK : F_WRLCK);
    if (!rc && level > file->sq->lock_level)
        file->sq->lock_level = level;
    return rc;
}

static int file_unlock(sqlite3_file *base, int level)
{
    struct file *file = file_of(base);

    if (file->kind == JOURNAL || level >= file->sq->lock_level)
        return SQLITE_OK;
    file->sq->lock_level = level;
    return level == SQLITE_LOCK_NONE ? set_lock(file, F_UNLCK) : SQLITE_OK;
}

/*
 * No other process can hold SQLite's RESERVED lock, because we hold the store
 * lock.
 */
static int file_check_reserved(sqlite3_file *base, int *is_reserved)
{
    (void)base;
    *is_reserved = 0;
    return SQLITE_OK;
}

static int file_control(sqlite3_file *base, int what, void *argument)
{
    (void)base;
    (void)what;
    (void)argument;
    return SQLITE_NOTFOUND;
}

static int file_sector(sqlite3_file *base)
{
    (void)base;
    return 512;
}

/*
 * The file only has to survive the death of a process, not a power cut. So
 * writes can be declared safe and in order, which saves SQLite a second write
 * of the journal's header.
 */
static int file_characteristics(sqlite3_file *base)
{
    (void)base;
    return SQLITE_IOCAP_SAFE_APPEND | SQLITE_IOCAP_SEQUENTIAL |
           SQLITE_IOCAP_POWERSAFE_OVERWRITE;
}

static const sqlite3_io_methods methods = {
    .iVersion = 1,
    .xClose = file_close,
    .xRead = file_read,
    .xWrite = file_write,
    .xTruncate = file_truncate,
    .xSync = file_sync,
    .xFileSize = file_size,
    .xLock = file_lock,
    .xUnlock = file_unlock,
    .xCheckReservedLock = file_check_reserved,
    .xFileControl = file_control,
    .xSectorSize = file_sector,
    .xDeviceCharacteristics = file_characteristics,
};

/* ---- names ---- */

static struct hf_sqlite *sqlite_of(sqlite3_vfs *vfs)
{
    return vfs->pAppData;
}

/* Return SQLite's default VFS, which handles all other files. */
static sqlite3_vfs *default_vfs(void)
{
    return sqlite3_vfs_find("unix");
}

static bool ends_with(const char *text, const char *end)
{
    size_t text_size = strlen(text);
    size_t end_size = strlen(end);

    return text_size >= end_size && !strcmp(text + text_size - end_size, end);
}

static int vfs_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *base,
                    int flags, int *out_flags)
{
    struct file *file = file_of(base);
    struct hf_sqlite *sq = sqlite_of(vfs);

    base->pMethods = NULL;
    if (!(flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_MAIN_JOURNAL)))
        return default_vfs()->xOpen(default_vfs(), name, base, flags,
                                    out_flags);
    if (flags & SQLITE_OPEN_MAIN_JOURNAL && sq->journal_fd < 0)
        return SQLITE_CANTOPEN;
    file->sq = sq;
    file->kind = flags & SQLITE_OPEN_MAIN_DB ? DATABASE : JOURNAL;
    base->pMethods = &methods;
    if (out_flags)
        *out_flags = flags;
    return SQLITE_OK;
}

/*
 * SQLite commits a transaction by deleting the journal. Here the transaction is
 * committed once the journal's header has been invalidated.
 */
static int vfs_delete(sqlite3_vfs *vfs, const char *name, int sync)
{
    struct hf_sqlite *sq = sqlite_of(vfs);
    int got;

    (void)sync;
    if (!ends_with(name, "-journal"))
        return SQLITE_IOERR_DELETE;
    sq->journal_buffer->size = 0;
    got = sq->journal_is_hot ? hf_sqlite_invalidate_journal(sq) : 0;
    if (got)
        sq->db.io_errno = -got;
    return got ? SQLITE_IOERR_DELETE : SQLITE_OK;
}

/*
 * Tell SQLite whether a file exists. The journal is reported as existing only
 * while it has a valid header, which marks an unfinished transaction, and every
 * other file is reported as missing. So SQLite ignores any write-ahead log next
 * to the database.
 */
static int vfs_access(sqlite3_vfs *vfs, const char *name, int flags, int *out)
{
    (void)flags;
    *out = ends_with(name, "-journal") && sqlite_of(vfs)->journal_is_hot;
    return SQLITE_OK;
}

static int vfs_full_pathname(sqlite3_vfs *vfs, const char *name, int size,
                             char *out)
{
    int length = snprintf(out, (size_t)size, "%s", name);

    (void)vfs;
    return length >= 0 && length < size ? SQLITE_OK : SQLITE_CANTOPEN;
}

static int vfs_randomness(sqlite3_vfs *vfs, int size, char *out)
{
    struct hf_sqlite *sq = sqlite_of(vfs);

    memset(out, 0, (size_t)size);
    return sq->sys->random(sq->sys, out, (size_t)size) ? 0 : size;
}

bool hf_sqlite_connect(struct hf_sqlite *sq)
{
    sqlite3_vfs *vfs = &sq->vfs;
    unsigned char ignored;

    if (sq->db.sqlite)
        return true;
    /* Switch off SQLite's memory statistics, which are slow, and its
     * preallocated pages. These calls have an effect only before SQLite is
     * first used. */
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    (void)sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
    if (!sq->journal_buffer)
        sq->journal_buffer = malloc(sizeof(*sq->journal_buffer));
    if (!sq->journal_buffer || sqlite3_initialize())
        return hf_db_check(&sq->db, SQLITE_NOMEM);
    snprintf(sq->vfs_name, sizeof(sq->vfs_name), "holdfast-%p", (void *)sq);
    *vfs = *default_vfs();
    vfs->szOsFile = MAX(vfs->szOsFile, (int)sizeof(struct file));
    vfs->mxPathname = HF_SQLITE_PATH_MAX + 16;
    vfs->zName = sq->vfs_name;
    vfs->pAppData = sq;
    vfs->xOpen = vfs_open;
    vfs->xDelete = vfs_delete;
    vfs->xAccess = vfs_access;
    vfs->xFullPathname = vfs_full_pathname;
    vfs->xRandomness = vfs_randomness;
    sq->db.io_errno = 0;
    sq->lock_level = SQLITE_LOCK_NONE;
    sq->journal_buffer->size = 0;
    /* Make ours the default VFS while SQLite seeds its random numbers, so that
     * SQLite does not open /dev/urandom for the seed. The VFS can be
     * unregistered afterwards, because the connection keeps a pointer to it. */
    sqlite3_vfs_register(vfs, 1);
    hf_db_connect(&sq->db, sq->vfs_name);
    /* Discard any earlier seed, which we may share with a parent or a sibling
     * after a fork. The journal keeps pages of earlier transactions, and only a
     * random number in their checksums keeps a rollback from restoring them. */
    sqlite3_randomness(0, NULL);
    sqlite3_randomness(1, &ignored);
    sqlite3_vfs_unregister(vfs);
    return hf_db_ok(&sq->db);
}
