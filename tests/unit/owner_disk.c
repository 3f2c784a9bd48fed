/* SPDX-License-Identifier: Apache-2.0 */
/* The SQLite VFS that counts and fails writes; see owner_disk.h. */
#include "tests/unit/owner_disk.h"

#include <signal.h>
#include <sqlite3.h>
#include <stddef.h>
#include <unistd.h>

/* An open file. The file of the real VFS follows it in the same allocation. */
struct file {
    sqlite3_file base;
    sqlite3_file *real;
};

static struct owner_disk disk;
static sqlite3_vfs *real_vfs;

static sqlite3_file *real_of(sqlite3_file *file)
{
    return ((struct file *)file)->real;
}

void owner_disk_call(void)
{
    disk.calls++;
    if (disk.calls == disk.kills_at)
        kill(getpid(), SIGKILL);
}

static bool must_fail(void)
{
    owner_disk_call();
    if (!disk.fails_at || disk.calls < disk.fails_at ||
        (disk.calls > disk.fails_at && !disk.fails_always))
        return false;
    disk.has_failed = true;
    return true;
}

static int file_close(sqlite3_file *file)
{
    return real_of(file)->pMethods->xClose(real_of(file));
}

static int file_read(sqlite3_file *file, void *to, int size, sqlite3_int64 at)
{
    return real_of(file)->pMethods->xRead(real_of(file), to, size, at);
}

static int file_write(sqlite3_file *file, const void *from, int size,
                      sqlite3_int64 at)
{
    if (must_fail())
        return disk.code;
    return real_of(file)->pMethods->xWrite(real_of(file), from, size, at);
}

static int file_truncate(sqlite3_file *file, sqlite3_int64 size)
{
    if (must_fail())
        return disk.code;
    return real_of(file)->pMethods->xTruncate(real_of(file), size);
}

static int file_sync(sqlite3_file *file, int flags)
{
    disk.syncs++;
    if (disk.fails_sync) {
        disk.fails_sync = false;
        return SQLITE_IOERR_FSYNC;
    }
    if (must_fail())
        return disk.code;
    return real_of(file)->pMethods->xSync(real_of(file), flags);
}

static int file_size(sqlite3_file *file, sqlite3_int64 *size)
{
    return real_of(file)->pMethods->xFileSize(real_of(file), size);
}

static int file_lock(sqlite3_file *file, int level)
{
    return real_of(file)->pMethods->xLock(real_of(file), level);
}

static int file_unlock(sqlite3_file *file, int level)
{
    return real_of(file)->pMethods->xUnlock(real_of(file), level);
}

static int file_reserved(sqlite3_file *file, int *is_locked)
{
    return real_of(file)->pMethods->xCheckReservedLock(real_of(file),
                                                       is_locked);
}

static int file_control(sqlite3_file *file, int what, void *argument)
{
    return real_of(file)->pMethods->xFileControl(real_of(file), what, argument);
}

static int file_sector(sqlite3_file *file)
{
    return real_of(file)->pMethods->xSectorSize(real_of(file));
}

static int file_traits(sqlite3_file *file)
{
    return real_of(file)->pMethods->xDeviceCharacteristics(real_of(file));
}

static int vfs_open(sqlite3_vfs *vfs, const char *path, sqlite3_file *opened,
                    int flags, int *flags_out)
{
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
        .xCheckReservedLock = file_reserved,
        .xFileControl = file_control,
        .xSectorSize = file_sector,
        .xDeviceCharacteristics = file_traits,
    };
    struct file *file = (struct file *)opened;
    int rc;

    (void)vfs;
    file->real = (sqlite3_file *)(file + 1);
    rc = real_vfs->xOpen(real_vfs, path, file->real, flags, flags_out);
    file->base.pMethods = rc ? NULL : &methods;
    return rc;
}

struct owner_disk *owner_disk_install(void)
{
    static sqlite3_vfs vfs;

    if (!real_vfs) {
        real_vfs = sqlite3_vfs_find(NULL);
        vfs = *real_vfs;
        vfs.zName = "owner-disk";
        vfs.szOsFile += (int)sizeof(struct file);
        vfs.xOpen = vfs_open;
        sqlite3_vfs_register(&vfs, 1);
    }
    disk = (struct owner_disk){0};
    return &disk;
}

void owner_disk_fail(struct owner_disk *counters, unsigned int nth, int code)
{
    *counters = (struct owner_disk){.fails_at = nth, .code = code};
}
