/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The paths of a store, and the checks of its directories and its file system.
 * See path.h. A store is a SQLite database with a few files next to it. Jobs
 * exclude each other only if they use the same store.
 */
#include "store/sqlite/path.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/proc.h"
#include "store/sqlite/sqlite.h"

enum hf_err hf_sqlite_default_path(uid_t uid, char *to, size_t size)
{
    /* Derive the path from the user id alone. HOME, TMPDIR and the like differ
     * between a login, cron and sudo, and jobs with different paths would not
     * exclude each other. */
    int length = uid ? snprintf(to, size, "/var/tmp/holdfast-%u/lock.db", uid)
                     : snprintf(to, size, "/var/lib/holdfast/lock.db");

    return length > 0 && (size_t)length < size ? HF_ERR_OK : HF_ERR_USAGE;
}

bool hf_sqlite_paths_find(struct hf_db *db, struct hf_sqlite_paths *paths,
                          const char *path)
{
    const char *name;
    char usual[64];
    size_t length;

    (void)hf_sqlite_default_path(geteuid(), usual, sizeof(usual));
    path = path ? path : usual;
    if (path[0] != '/')
        return hf_db_fail(db, HF_ERR_USAGE,
                          "the store path %s must begin with /", path);
    name = strrchr(path, '/') + 1;
    length = (size_t)(name - path);
    if (strlen(path) >= HF_SQLITE_PATH_MAX || strlen(name) > 200)
        return hf_db_fail(db, HF_ERR_USAGE, "the store path is too long");
    if (!name[0] || !strcmp(name, ".") || !strcmp(name, ".."))
        return hf_db_fail(db, HF_ERR_USAGE,
                          "the store path %s must name a file", path);
    paths->is_default = !strcmp(path, usual);
    db->path = paths->database = strdup(path);
    paths->folder = strndup(path, length > 1 ? length - 1 : 1);
    if (!paths->database || !paths->folder)
        return hf_db_fail(db, HF_ERR_NOMEM, "no memory for a path");
    paths->name = paths->database + length;
    return true;
}

void hf_sqlite_paths_clear(struct hf_sqlite_paths *paths)
{
    free(paths->folder);
    free(paths->database);
}

const char *hf_sqlite_name(struct hf_sqlite_paths *paths, const char *suffix)
{
    snprintf(paths->sibling, sizeof(paths->sibling), "%s%s", paths->name,
             suffix);
    return paths->sibling;
}

void hf_sqlite_close_fd(struct hf_sys *sys, int *fd)
{
    if (*fd >= 0)
        sys->close(sys, *fd);
    *fd = -1;
}

/* ---- messages ---- */

/*
 * The hints in these messages must not advise the user to give just one job
 * another store path. The locks of that job would then not exclude the jobs
 * that still use this store.
 */
bool hf_sqlite_check_call(struct hf_db *db, ssize_t got, const char *what,
                          const char *path)
{
    enum hf_err code = got == -ENOMEM ? HF_ERR_NOMEM : HF_ERR_UNAVAILABLE;
    const char *hint = "";

    if (got >= 0)
        return hf_db_ok(db);
    if (got == -ENOSPC || got == -EDQUOT) {
        code = HF_ERR_NOSPACE;
    } else if (got == -EACCES || got == -EPERM) {
        code = HF_ERR_DENIED;
        hint = " (to share a store, see \"One lock for several users\" in "
               "lockrun(1))";
    } else if (got == -ELOOP) {
        code = HF_ERR_DENIED;
        hint = ", which a store path must not have; set HOLDFAST_STORE to the "
               "real path for every job";
    } else if (got == -EROFS) {
        hint = " (set HOLDFAST_STORE to the same writable path for every job "
               "that uses the lock)";
    }
    return hf_db_fail(db, code, "cannot %s %s: %s%s", what, path,
                      got == -ELOOP ? "it is a symbolic link"
                                    : strerror((int)-got),
                      db->store.traits.local ? hint : "");
}

bool hf_sqlite_distrust(struct hf_db *db, const char *path,
                        const struct stat *about, const char *why,
                        const char *remedy)
{
    return hf_db_fail(db, HF_ERR_DENIED,
                      "%s %s (owner %u, group %u, mode %04o): %s, or set "
                      "HOLDFAST_STORE to another path for every job",
                      path, why, about->st_uid, about->st_gid,
                      about->st_mode & 07777,
                      remedy ? remedy : "fix or remove it");
}

const char *hf_sqlite_lock_holder(struct hf_sys *sys, int fd,
                                  char who[HF_SQLITE_HOLDER_SIZE])
{
    struct stat about;
    long pid = sys->fstat(sys, fd, &about) ? 0 : hf_proc_flock_holder(&about);

    if (!pid)
        return "another process";
    snprintf(who, HF_SQLITE_HOLDER_SIZE, "process %ld", pid);
    return who;
}

/* ---- file systems ---- */

static const struct {
    const char *name;
    uint32_t magic;
    enum { LOCAL, REMOTE } verdict;
} file_systems[] = {
#define HF_FS(name, magic, verdict) {name, magic, verdict},
#include "base/filesystems.def"
#undef HF_FS
};

enum { FS_COUNT = sizeof(file_systems) / sizeof(file_systems[0]) };

static bool refuse_fs(struct hf_db *db, const char *path, const char *type)
{
    return hf_db_fail(
        db, HF_ERR_UNAVAILABLE,
        "%s is on a file system of type %s, where file locks are not reliable: "
        "%s",
        path, type,
        db->store.traits.local
            ? "set HOLDFAST_STORE to a path on a local disk for every job"
            : "an arbiter needs a local file system");
}

bool hf_sqlite_check_fs(struct hf_db *db, int fd, const char *path)
{
    char unknown[32];
    uint64_t magic = 0;
    int got = db->sys->fs_type(db->sys, fd, &magic);

    if (!hf_sqlite_check_call(db, got, "find the file system of", path))
        return false;
    for (size_t i = 0; magic && i < FS_COUNT; i++) {
        if (file_systems[i].magic == magic)
            return file_systems[i].verdict == LOCAL ||
                   refuse_fs(db, path, file_systems[i].name);
    }
    snprintf(unknown, sizeof(unknown), "0x%llx (unknown)",
             (unsigned long long)magic);
    return refuse_fs(db, path, unknown);
}

/*
 * Refuse a remote file system by its type in the mount table, before any file
 * on it is touched. Of two mounts at the same place, the later one is checked,
 * because it hides the earlier one.
 */
static bool check_mounts(struct hf_db *db)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    struct mntent mount;
    char type[64] = "";
    size_t longest = 0;
    char line[8192];

    /* Without /proc we rely on statfs(2) alone. */
    if (!mounts)
        return true;
    while (getmntent_r(mounts, &mount, line, sizeof(line))) {
        size_t size = strlen(mount.mnt_dir);

        if (size >= longest && !strncmp(db->path, mount.mnt_dir, size) &&
            (size == 1 || db->path[size] == '/' || !db->path[size])) {
            longest = size;
            snprintf(type, sizeof(type), "%s", mount.mnt_type);
        }
    }
    endmntent(mounts);
    for (size_t i = 0; i < FS_COUNT; i++) {
        if (!strcmp(file_systems[i].name, type) &&
            file_systems[i].verdict == REMOTE)
            return refuse_fs(db, db->path, type);
    }
    return strncmp(type, "fuse", 4) != 0 || refuse_fs(db, db->path, type);
}

/* ---- the directories on the path ---- */

bool hf_sqlite_is_ours(uid_t uid)
{
    return uid == 0 || uid == geteuid();
}

/*
 * Like lstat(2), but use only what the kernel has cached, because lstat(2) may
 * wait for a file server that does not answer. Returns 0 or -errno.
 */
static int cached_stat(const char *path, struct stat *about)
{
    struct statx found;

    if (statx(AT_FDCWD, path,
              AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC,
              STATX_TYPE | STATX_MODE | STATX_UID | STATX_GID, &found))
        return -errno;
    about->st_dev = makedev(found.stx_dev_major, found.stx_dev_minor);
    about->st_mode = found.stx_mode;
    about->st_uid = found.stx_uid;
    about->st_gid = found.stx_gid;
    return 0;
}

/*
 * Check a path component whose parent is writable by everybody. `above` is the
 * mode of that parent. Fail if the component is another user's symbolic link.
 * If the parent is not sticky (as with an emptyDir of Kubernetes), anybody may
 * rename the component. The component must then be a directory of ours with
 * mode 0700, because no other user can create such a directory in its place.
 */
static void check_component(struct hf_db *db, const char *path,
                            const struct stat *about, mode_t above)
{
    bool is_ours = hf_sqlite_is_ours(about->st_uid);

    if (S_ISLNK(about->st_mode) && !is_ours)
        hf_sqlite_distrust(db, path, about, "is another user's symbolic link",
                           NULL);
    if (!(above & S_ISVTX) && (!is_ours || (about->st_mode & 077)))
        hf_sqlite_distrust(db, path, about,
                           "must be yours with mode 0700, because its parent "
                           "is writable by everybody",
                           NULL);
}

bool hf_sqlite_check_path(struct hf_db *db, bool skips_owner_checks)
{
    char path[HF_SQLITE_PATH_MAX] = "/";
    struct stat about = {.st_mode = 0};
    int got = cached_stat(path, &about);
    dev_t root = about.st_dev;
    bool is_local = false;
    mode_t above = 0;

    for (size_t size = 0; !got && db->path[size] && hf_db_ok(db);) {
        size += 1 + strcspn(db->path + size + 1, "/");
        snprintf(path, sizeof(path), "%.*s", (int)size, db->path);
        got = cached_stat(path, &about);
        if (got)
            break;
        /* Assume that block devices and the root file system are local. For any
         * other file system consult the mount table, which takes longer. */
        if (!is_local && !major(about.st_dev) && about.st_dev != root)
            is_local = check_mounts(db);
        if (!skips_owner_checks && db->path[size] && (above & S_IWOTH))
            check_component(db, path, &about, above);
        above = S_ISLNK(about.st_mode) ? 0 : about.st_mode;
    }
    /* A missing component is no error here, because the open that follows
     * reports it. */
    return hf_sqlite_check_call(db, got == -ENOENT ? 0 : got, "examine", path);
}
