/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opening and creating the files of an embedded store, with checks of their
 * owners and modes; see files.h. A file that fails a check is never deleted to
 * get past it.
 *
 * In embedded mode many processes share the database, without a server. Each
 * lease has a session file, and the directory of these files is called the
 * session directory, or RUN.
 */
#include "store/sqlite/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/embedded.h"
#include "store/sqlite/journal.h"
#include "store/sqlite/sqlite.h"
#include "store/sqlite/store_lock.h"

/*
 * Fail because a file belongs to another user. The message normally advises
 * fixing or removing the file. It does not if the file is the database or its
 * directory, at a path that our user has chosen, because the other user may be
 * using that store.
 */
static bool refuse_owner(struct hf_sqlite *sq, const char *path,
                         const struct stat *about)
{
    bool is_named = !sq->paths.is_default && (!strcmp(path, sq->paths.folder) ||
                                              !strcmp(path, sq->db.path));

    return hf_sqlite_distrust(&sq->db, path, about, "belongs to another user",
                              is_named ? "run this command as that user"
                                       : NULL);
}

/*
 * Set the mode explicitly, because every member of the group must be able to
 * use the file, whatever the umask of its creator is.
 */
int hf_sqlite_set_mode(struct hf_sqlite *sq, int fd, struct stat *about)
{
    mode_t mode = sq->group ? 0660 : 0600;
    int got = 0;

    if (S_ISDIR(about->st_mode))
        mode = sq->group ? 02770 : 0700;
    if (sq->group && about->st_gid != sq->folder.st_gid) {
        got = sq->sys->fchown(sq->sys, fd, (uid_t)-1, sq->folder.st_gid);
        about->st_gid = sq->folder.st_gid;
    }
    if (!got && (about->st_mode & 07777) != mode)
        got = sq->sys->fchmod(sq->sys, fd, mode);
    about->st_mode = (about->st_mode & S_IFMT) | mode;
    return got;
}

/* ---- directories ---- */

static bool is_for_group(const struct stat *about)
{
    return (about->st_mode & (S_IWGRP | S_IWOTH)) == S_IWGRP;
}

/*
 * Returns whether the directory is shared with a group that we are in, and was
 * created by a member of that group. Root counts as being in every group.
 * Normally the directory's group proves who created it, because only a member
 * can assign that group. The exception is a parent that is world-writable, is
 * setgid and has the same group: a directory that anybody creates there
 * inherits the group. So the result is false in that case.
 */
static bool is_of_member(struct hf_sqlite *sq, const char *path,
                         const struct stat *about)
{
    char parent[HF_SQLITE_PATH_MAX + 8];
    gid_t gid = about->st_gid;
    struct stat above;

    snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(path, '/') - path),
             path);
    return is_for_group(about) &&
           (geteuid() == 0 || getegid() == gid || group_member(gid)) &&
           !sq->sys->lstat(sq->sys, AT_FDCWD, parent, &above) &&
           !((above.st_mode & S_IWOTH) && (above.st_mode & S_ISGID) &&
             above.st_gid == gid);
}

/*
 * Open a directory and check its owner and mode. If it is missing and `mode` is
 * not 0, create it. Returns -1 if it does not exist, or after an error.
 */
static int open_directory(struct hf_sqlite *sq, const char *path, int flags,
                          mode_t mode, struct stat *about)
{
    struct hf_sys *sys = sq->sys;
    struct hf_db *db = &sq->db;
    int fd = sys->open(sys, AT_FDCWD, path, O_DIRECTORY | flags, 0);

    if (fd == -ENOENT) {
        if (!mode || db->read_only)
            return -1;
        fd = sys->mkdir(sys, AT_FDCWD, path, mode);
        hf_sqlite_check_call(db, fd == -EEXIST ? 0 : fd, "create", path);
        fd = sys->open(sys, AT_FDCWD, path, O_DIRECTORY | flags, 0);
    }
    if (fd == -ENOTDIR && !sys->lstat(sys, AT_FDCWD, path, about) &&
        S_ISLNK(about->st_mode))
        fd = -ELOOP;
    if (hf_sqlite_check_call(db, fd, "open", path) &&
        hf_sqlite_check_call(db, sys->fstat(sys, fd, about), "examine", path) &&
        !sq->skips_owner_checks) {
        if ((about->st_mode & S_IWOTH) && !(about->st_mode & S_ISVTX))
            hf_sqlite_distrust(db, path, about, "is writable by everybody",
                               "use a directory of mode 0700 inside it");
        if (!hf_sqlite_is_ours(about->st_uid) && !is_of_member(sq, path, about))
            refuse_owner(sq, path, about);
    }
    if (!hf_db_ok(db))
        hf_sqlite_close_fd(sys, &fd);
    return fd;
}

/*
 * Returns whether this is the default store of the directory's owner, even if
 * it was reached by another path. All processes must look for the session files
 * in the same directory, whichever path they use. Otherwise living holders
 * would look dead, and dead ones alive.
 */
static bool is_default_store(struct hf_sqlite *sq)
{
    struct stat about;
    char path[64];
    char *name;

    (void)hf_sqlite_default_path(sq->folder.st_uid, path, sizeof(path));
    name = strrchr(path, '/');
    *name++ = '\0';
    return !strcmp(name, sq->paths.name) &&
           !sq->sys->lstat(sq->sys, AT_FDCWD, path, &about) &&
           about.st_ino == sq->folder.st_ino &&
           about.st_dev == sq->folder.st_dev;
}

/*
 * Choose the session directory, RUN. For a user's default store that is not
 * shared with a group, RUN is on a file system in memory, for speed. For any
 * other store it is next to the database, so that RUN is accessible to
 * everybody who can use the store: the members of the store's group, and
 * containers that share the volume. Users other than root get /dev/shm, because
 * it exists for every user and usually survives a logout, unlike /run/user.
 */
static void find_run(struct hf_sqlite *sq)
{
    uid_t uid = sq->folder.st_uid;

    if (sq->group || !is_default_store(sq))
        snprintf(sq->run, sizeof(sq->run), "%s.run", sq->db.path);
    else if (uid == 0)
        snprintf(sq->run, sizeof(sq->run), "/run/holdfast");
    else
        snprintf(sq->run, sizeof(sq->run), "/dev/shm/holdfast-%u", uid);
    snprintf(sq->commit_path, sizeof(sq->commit_path), "%s/head", sq->run);
}

bool hf_sqlite_open_folder(struct hf_sqlite *sq)
{
    const char *path = sq->paths.folder;

    if (sq->paths.is_default)
        sq->folder_fd = open_directory(sq, path, O_NOFOLLOW, 0700, &sq->folder);
    else if (hf_sqlite_check_path(&sq->db, sq->skips_owner_checks))
        sq->folder_fd = open_directory(sq, path, 0, 0, &sq->folder);
    if (sq->folder_fd < 0)
        return !sq->db.read_only &&
               hf_sqlite_check_call(&sq->db, -ENOENT,
                                    "open the store's directory", path);
    sq->group = is_for_group(&sq->folder);
    find_run(sq);
    return true;
}

bool hf_sqlite_open_run(struct hf_sqlite *sq, enum hf_sqlite_how how)
{
    mode_t mode = sq->group ? 0770 : 0700;
    struct stat about = {.st_uid = 0};

    sq->run_fd = open_directory(sq, sq->run, O_NOFOLLOW, 0, &about);
    if (sq->run_fd < 0 && how == HF_SQLITE_OR_CREATE && !sq->db.read_only &&
        hf_db_ok(&sq->db)) {
        sq->run_fd = open_directory(sq, sq->run, O_NOFOLLOW, mode, &about);
        if (sq->run_fd >= 0 && about.st_uid == geteuid())
            return hf_sqlite_check_call(
                &sq->db, hf_sqlite_set_mode(sq, sq->run_fd, &about),
                "set the mode of", sq->run);
    }
    return sq->run_fd >= 0;
}

/* ---- files ---- */

static bool check_file(struct hf_sqlite *sq, const char *path,
                       const struct stat *about)
{
    const char *why = NULL;

    /* A read-only open of a directory succeeds. Report the error that an open
     * for writing would have given. */
    if (S_ISDIR(about->st_mode))
        return hf_sqlite_check_call(&sq->db, -EISDIR, "open", path);
    if (!S_ISREG(about->st_mode))
        why = "is not a regular file";
    else if (sq->skips_owner_checks)
        return true;
    else if (about->st_nlink > 1)
        why = "has more than one hard link";
    else if (about->st_mode & S_IWOTH)
        why = "is writable by everybody";
    else if (!hf_sqlite_is_ours(about->st_uid) &&
             !(sq->group && about->st_gid == sq->folder.st_gid))
        return refuse_owner(sq, path, about);
    return !why || hf_sqlite_distrust(&sq->db, path, about, why, NULL);
}

/*
 * Try to open the file without O_CREAT first. In a sticky directory the
 * kernel's protected_regular setting refuses O_CREAT on another user's file,
 * even for root.
 */
int hf_sqlite_open_file(struct hf_sqlite *sq, int dir, const char *name,
                        enum hf_sqlite_how how, struct stat *about)
{
    int flags =
        (sq->db.read_only ? O_RDONLY : O_RDWR) | O_NOFOLLOW | O_NONBLOCK;
    bool creates = how >= HF_SQLITE_OR_CREATE && !sq->db.read_only;
    char path[HF_SQLITE_PATH_MAX + 512];
    struct hf_sys *sys = sq->sys;
    struct stat own = {.st_mode = 0};
    bool is_new = false;
    int got;
    int fd;

    if (dir < 0 || !hf_db_ok(&sq->db))
        return -1;
    about = about ? about : &own;
    fd = how == HF_SQLITE_NEW ? -ENOENT : sys->open(sys, dir, name, flags, 0);
    for (int tries = 0; creates && fd == -ENOENT && tries < 4; tries++) {
        fd = sys->open(sys, dir, name, flags | O_CREAT | O_EXCL,
                       sq->group ? 0660 : 0600);
        is_new = fd >= 0;
        /* another process has just created it */
        if (fd == -EEXIST && how != HF_SQLITE_NEW)
            fd = sys->open(sys, dir, name, flags, 0);
    }
    if (fd == -ENOENT && !creates)
        return -1;
    got = fd < 0 ? fd : sys->fstat(sys, fd, about);
    if (!got && is_new)
        got = hf_sqlite_set_mode(sq, fd, about);
    snprintf(path, sizeof(path), "%s/%s",
             dir == sq->run_fd ? sq->run : sq->paths.folder, name);
    hf_sqlite_check_call(&sq->db, got, fd < 0 ? "open" : "examine", path);
    if (got || !check_file(sq, path, about))
        hf_sqlite_close_fd(sys, &fd);
    if (how == HF_SQLITE_IF_USABLE)
        hf_db_clear_error(&sq->db);
    return fd;
}

/* ---- quarantine ---- */

/*
 * Copy the database to the file `name`, and empty the original. Unlike a
 * rename, this keeps our flock on the database valid, and works in a sticky
 * directory even if another group member owns the file.
 */
static bool move_contents(struct hf_sqlite *sq, const char *name)
{
    int fd = hf_sqlite_open_file(sq, sq->folder_fd, name, HF_SQLITE_NEW, NULL);
    struct hf_sys *sys = sq->sys;
    char bytes[16384];
    ssize_t got = 1;

    hf_db_clear_error(&sq->db);
    if (fd < 0)
        return false;
    for (off_t at = 0; got > 0; at += got) {
        got = sys->pread(sys, sq->db_file.fd, bytes, sizeof(bytes), at);
        if (got > 0 && sys->pwrite(sys, fd, bytes, (size_t)got, at) < 0)
            got = -1;
    }
    sys->close(sys, fd);
    if (!got && !sys->truncate(sys, sq->db_file.fd, 0))
        return true;
    (void)sys->unlink(sys, sq->folder_fd, name);
    return false;
}

void hf_sqlite_quarantine(struct hf_sqlite *sq, const char *why,
                          const char *what)
{
    struct hf_sys *sys = sq->sys;
    time_t seconds = (time_t)(sys->wall(sys).ns / 1000000000);
    struct stat about;
    struct tm utc;
    char name[256];
    size_t size =
        (size_t)snprintf(name, sizeof(name), "%s.%s", sq->paths.name, why);
    bool is_copied;
    int got = 0;

    hf_db_disconnect(&sq->db);
    size += strftime(name + size, sizeof(name) - size, "-%Y%m%dT%H%M%SZ",
                     gmtime_r(&seconds, &utc));
    for (int i = 1; !sys->lstat(sys, sq->folder_fd, name, &about); i++)
        snprintf(name + size, sizeof(name) - size, "-%d", i);
    is_copied = move_contents(sq, name);
    if (!is_copied) /* there may have been no space for a copy */
        got = sys->rename(sys, sq->folder_fd, sq->paths.name, sq->folder_fd,
                          name);
    if (got) {
        hf_db_fail(
            &sq->db, HF_ERR_DAMAGED,
            "%s is %s and could not be moved out of the way: %s; move it away",
            sq->db.path, why, strerror(-got));
        return;
    }
    hf_db_notify(&sq->db,
                 "%s %s and has been replaced; the old file is kept as %s/%s",
                 sq->db.path, what, sq->paths.folder, name);
    sq->has_quarantined = true;
    (void)hf_sqlite_invalidate_journal(sq);
    /* After a rename, our flock is on the file that was moved aside. So close
     * all files, to be opened and locked again. */
    if (!is_copied)
        hf_sqlite_detach(sq);
}
