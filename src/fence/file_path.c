/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a file and checks that it can be fenced; see file_path.h. */
#include "fence/file_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum verdict { LOCAL, REMOTE };

static const struct {
    const char *name;
    uint32_t magic;
    enum verdict verdict;
} file_systems[] = {
#define HF_FS(name, magic, verdict) {name, magic, verdict},
#include "base/filesystems.def"
#undef HF_FS
};

enum { FS_COUNT = sizeof(file_systems) / sizeof(file_systems[0]) };

enum hf_err hf_fence_io_error(struct hf_error *error, int errnum,
                              const char *format, ...)
{
    char what[HF_ERROR_TEXT_MAX];
    enum hf_err code = HF_ERR_UNAVAILABLE;
    va_list args;

    va_start(args, format);
    vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    if (errnum == ENOSPC || errnum == EDQUOT)
        code = HF_ERR_NOSPACE;
    else if (errnum == EACCES || errnum == EPERM || errnum == EROFS)
        code = HF_ERR_DENIED;
    else if (errnum == ENOMEM)
        code = HF_ERR_NOMEM;
    return hf_error_set_errno(error, code, errnum, "%s", what);
}

/* ---- finding the file --------------------------------------------------- */

/* Resolve `path` to an absolute path without symlinks. If the file does not
 * exist yet, resolve its directory. */
static enum hf_err resolve(const char *path, char *to, bool *exists,
                           struct hf_error *error)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    size_t size = (size_t)(name - path);
    struct stat link;

    *exists = realpath(path, to) != NULL;
    if (*exists)
        return HF_ERR_OK;
    if (errno != ENOENT || name[0] == '\0')
        return hf_fence_io_error(error, errno, "%s", path);
    if (lstat(path, &link) == 0)
        return hf_error_set(error, HF_ERR_UNFENCED,
                            "%s is a symlink to a file that does not exist: "
                            "name the file itself",
                            path);
    if (size >= sizeof(folder))
        return hf_error_set(error, HF_ERR_USAGE, "the path is too long");
    memcpy(folder, path, size);
    folder[size] = '\0';
    if (!realpath(size > 0 ? folder : ".", to))
        return hf_error_set_errno(error, HF_ERR_USAGE, errno,
                                  "%s: cannot find its directory", path);
    size = strlen(to);
    if (size + strlen(name) + 2 > PATH_MAX)
        return hf_error_set(error, HF_ERR_USAGE, "the path is too long");
    if (strcmp(to, "/") != 0)
        to[size++] = '/';
    memcpy(to + size, name, strlen(name) + 1);
    return HF_ERR_OK;
}

enum hf_err hf_fence_path_find(struct hf_fence_path *location,
                               struct hf_sys *sys, const char *path,
                               struct hf_error *error)
{
    char *slash;
    enum hf_err err;

    location->folder = -1;
    location->name = "";
    if (path[0] == '\0')
        return hf_error_set(error, HF_ERR_USAGE, "the path is empty");
    err = resolve(path, location->path, &location->exists, error);
    if (err)
        return err;
    /* Open the directory once; all names are relative to it. */
    slash = strrchr(location->path, '/');
    location->name = slash + 1;
    *slash = '\0';
    location->folder =
        sys->open(sys, AT_FDCWD, slash == location->path ? "/" : location->path,
                  O_RDONLY | O_DIRECTORY, 0);
    *slash = '/';
    if (location->folder < 0)
        return hf_fence_io_error(error, -location->folder,
                                 "cannot open the directory of %s",
                                 location->path);
    return hf_fence_path_refresh(location, sys, error);
}

void hf_fence_path_clear(struct hf_fence_path *location, struct hf_sys *sys)
{
    if (location->folder >= 0)
        sys->close(sys, location->folder);
    location->folder = -1;
}

/* ---- checking the file -------------------------------------------------- */

static const char *describe_type(mode_t mode)
{
    if (S_ISDIR(mode))
        return "a directory";
    if (S_ISLNK(mode))
        return "a symbolic link";
    if (S_ISFIFO(mode))
        return "a pipe";
    if (S_ISSOCK(mode))
        return "a socket";
    return "a device";
}

/*
 * Return whether the file itself is a mount point, as after a bind mount. Such
 * a file also has another path, and writers that use that path would compare
 * their tokens with a different .NAME.fence file. Kernels before 5.8 do not
 * report mount ids. There this function returns false, and the rename that
 * would replace the file fails instead.
 */
static bool is_mount_point(const struct hf_fence_path *location)
{
    struct statx folder;
    struct statx file;

    if (statx(location->folder, "", AT_EMPTY_PATH, STATX_MNT_ID, &folder) ||
        statx(location->folder, location->name, AT_SYMLINK_NOFOLLOW,
              STATX_MNT_ID, &file))
        return false;
    return (folder.stx_mask & file.stx_mask & STATX_MNT_ID) &&
           folder.stx_mnt_id != file.stx_mnt_id;
}

enum hf_err hf_fence_path_refresh(struct hf_fence_path *location,
                                  struct hf_sys *sys, struct hf_error *error)
{
    int result =
        sys->lstat(sys, location->folder, location->name, &location->stat);

    location->exists = result == 0;
    if (result == -ENOENT)
        return HF_ERR_OK;
    if (result < 0)
        return hf_fence_io_error(error, -result, "%s", location->path);
    if (!S_ISREG(location->stat.st_mode))
        return hf_error_set(error, HF_ERR_UNFENCED,
                            "%s is %s: only a regular file can be fenced",
                            location->path,
                            describe_type(location->stat.st_mode));
    if (location->stat.st_nlink > 1)
        return hf_error_set(
            error, HF_ERR_UNFENCED,
            "%s has %lu hard links, each of which would have its own mark",
            location->path, (unsigned long)location->stat.st_nlink);
    if (is_mount_point(location))
        return hf_error_set(error, HF_ERR_UNFENCED,
                            "%s is a mount point: write to the file at its "
                            "original path, because its mark is there",
                            location->path);
    return HF_ERR_OK;
}

enum hf_err hf_fence_path_check_writable(const struct hf_fence_path *location,
                                         struct hf_error *error)
{
    if (!location->exists)
        return HF_ERR_OK;
    /* Refuse a write-protected file even to root: the mode is deliberate. */
    if (!(location->stat.st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)))
        return hf_error_set(
            error, HF_ERR_DENIED,
            "%s is read-only (mode %03o): run chmod u+w if it may be written",
            location->path, (unsigned int)location->stat.st_mode & 0777);
    if (faccessat(location->folder, location->name, W_OK, AT_EACCESS))
        return hf_fence_io_error(error, errno, "cannot write %s",
                                 location->path);
    return HF_ERR_OK;
}

enum hf_err hf_fence_path_check_local(const struct hf_fence_path *location,
                                      struct hf_sys *sys, const char *advice,
                                      struct hf_error *error)
{
    uint64_t type;
    int result = sys->fs_type(sys, location->folder, &type);
    size_t i;

    if (result < 0)
        return hf_fence_io_error(error, -result, "%s", location->path);
    for (i = 0; i < FS_COUNT && file_systems[i].magic != (uint32_t)type; i++)
        continue;
    if (i < FS_COUNT && file_systems[i].verdict == LOCAL)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_UNFENCED,
        "%s is on a file system (%s) whose locks and renames may not exclude "
        "writers on other hosts, so it cannot be fenced (%s)",
        location->path, i < FS_COUNT ? file_systems[i].name : "of unknown kind",
        advice);
}
