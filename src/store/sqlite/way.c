/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "store/sqlite/handle.h"
#include "store/sqlite/place.h"

/* What we know about one path. */
struct seen {
    bool is_there;
    uint32_t major; /* of its device; 0: not on a block device */
    uint32_t minor;
    struct stat about; /* only mode and owner */
};

/*
 * The lstat of `sys` may wait for a file server that does not answer. This asks
 * only for what the kernel already knows.
 */
static int look(const char *path, struct seen *seen)
{
    struct statx found;
    int errnum;

    *seen = (struct seen){.is_there = false};
    if (statx(AT_FDCWD, path,
              AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC,
              STATX_TYPE | STATX_MODE | STATX_UID | STATX_GID, &found)) {
        errnum = errno;
        return errnum == ENOENT ? 0 : -errnum;
    }
    seen->is_there = true;
    seen->major = found.stx_dev_major;
    seen->minor = found.stx_dev_minor;
    seen->about.st_mode = found.stx_mode;
    seen->about.st_uid = found.stx_uid;
    seen->about.st_gid = found.stx_gid;
    return 0;
}

/*
 * A file system on a block device is local, and so is the root file system. For
 * all others look up the type in the table of mounts, which takes longer.
 */
static bool is_surely_local(const struct seen *seen, const struct seen *root)
{
    return seen->major != 0 ||
           (root->major == seen->major && root->minor == seen->minor);
}

/*
 * Could another user put something else in the place of this part of the path?
 * Where everybody may rename it (an emptyDir of Kubernetes), it must be a
 * private directory of ours, which nobody else can make.
 */
static enum hf_err judge(const char *path, const struct stat *about,
                         mode_t *above, struct hf_error *error)
{
    bool is_ours = hf_sqlite_place_is_ours(about->st_uid);
    bool is_link = S_ISLNK(about->st_mode);

    if ((*above & S_IWOTH) && is_link && !is_ours)
        return hf_sqlite_place_refuse(error, path, "", about,
                                      "is another user's symbolic link");
    if ((*above & S_IWOTH) && !(*above & S_ISVTX) &&
        (!is_ours || (about->st_mode & 077)))
        return hf_sqlite_place_refuse(error, path, "", about,
                                      "must be yours with mode 0700, because "
                                      "its parent is writable by everybody");
    *above = is_link ? 0 : about->st_mode;
    return HF_ERR_OK;
}

enum hf_err hf_sqlite_place_way(const struct hf_sqlite *sq,
                                struct hf_error *error)
{
    const char *whole = sq->place.path;
    size_t folder_size = strlen(sq->place.folder);
    char path[HF_SQLITE_PATH_MAX] = "/";
    mode_t above = 0;
    bool is_named = false; /* we have looked in the table of mounts */
    struct seen root;
    struct seen seen;
    enum hf_err err;
    int got = look("/", &root);

    for (size_t size = 0; !got && whole[size];) {
        size++;
        size += strcspn(whole + size, "/");
        snprintf(path, sizeof(path), "%.*s", (int)size, whole);
        got = look(path, &seen);
        /* If it does not exist, the open that follows reports that. */
        if (got || !seen.is_there)
            break;
        if (!is_named && !is_surely_local(&seen, &root)) {
            err = hf_sqlite_place_mounts(&sq->place, error);
            if (err)
                return err;
            is_named = true;
        }
        if (sq->trusts || size > folder_size)
            continue;
        err = judge(path, &seen.about, &above, error);
        if (err)
            return err;
    }
    return got ? hf_sqlite_place_error(error, -got, "examine", path, "")
               : HF_ERR_OK;
}
