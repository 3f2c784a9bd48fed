/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the new contents of a fenced file until they replace it; see
 * file_stage.h.
 */
#include "fence/file_stage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fence/file_mark.h"

/* The size of the buffer through which the input is copied. */
enum { CHUNK_BYTES = 256 * 1024 };
/*
 * A temporary file for the file NAME is called .NAME.fence, plus one of these
 * suffixes. Random digits follow RANDOM_SUFFIX.
 */
#define LINK_SUFFIX ".new"
#define RANDOM_SUFFIX ".new-"

/* ---- opening ------------------------------------------------------------ */

static int random_name(const struct hf_fence_path *location, struct hf_sys *sys,
                       char name[NAME_MAX + 1])
{
    uint64_t random;
    char suffix[32];
    int result = sys->random(sys, &random, sizeof(random));

    if (result < 0)
        return result;
    snprintf(suffix, sizeof(suffix), RANDOM_SUFFIX "%016" PRIx64, random);
    return hf_fence_mark_name(location, suffix, name, NULL) ? -ENAMETOOLONG : 0;
}

/* Create a named file, for file systems without O_TMPFILE. Returns a descriptor
 * or -errno. */
static int open_named(struct hf_fence_stage *stage,
                      const struct hf_fence_path *location, struct hf_sys *sys)
{
    struct stat stat;
    int result = random_name(location, sys, stage->name);
    int fd;

    if (result < 0)
        return result;
    fd = sys->open(sys, location->folder, stage->name,
                   O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW, S_IRUSR | S_IWUSR);
    if (fd < 0)
        return fd;
    result = sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE);
    if (result == 0)
        result = sys->fstat(sys, fd, &stat);
    /*
     * Another writer may have mistaken the file for the leftover of a dead
     * writer, and removed it before we locked it.
     */
    if (result == 0 && stat.st_nlink == 0)
        result = -EAGAIN;
    if (result == 0)
        return fd;
    sys->unlink(sys, location->folder, stage->name);
    sys->close(sys, fd);
    return result;
}

enum hf_err hf_fence_stage_open(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, struct hf_error *error)
{
    stage->size = 0;
    stage->name[0] = '\0';
    stage->is_named = false;
    /*
     * An unnamed file cannot be opened by others, so it can have the default
     * mode from the start.
     */
    stage->fd = sys->open(sys, location->folder, ".", O_TMPFILE | O_RDWR, 0666);
    /* Kernels and file systems report a missing O_TMPFILE differently. */
    if (stage->fd == -EOPNOTSUPP || stage->fd == -EISDIR ||
        stage->fd == -EINVAL || stage->fd == -ENOENT) {
        stage->is_named = true;
        stage->fd = open_named(stage, location, sys);
    }
    if (stage->fd >= 0)
        return HF_ERR_OK;
    stage->name[0] = '\0';
    return hf_fence_io_error(error, -stage->fd,
                             "cannot create a temporary file next to %s",
                             location->path);
}

int hf_fence_stage_set_mode(const struct hf_fence_stage *stage,
                            struct hf_sys *sys)
{
    mode_t mask;

    if (!stage->is_named)
        return 0;
    mask = umask(0);
    umask(mask);
    return sys->fchmod(sys, stage->fd, 0666 & ~mask);
}

/* ---- reading the input -------------------------------------------------- */

/* Wait until a non-blocking input is readable. Returns false if poll fails. */
static bool wait_until_readable(int input)
{
    struct pollfd poll_fd = {.fd = input, .events = POLLIN};

    return poll(&poll_fd, 1, -1) > 0;
}

enum hf_err hf_fence_stage_fill(struct hf_fence_stage *stage,
                                const struct hf_fence_path *location,
                                struct hf_sys *sys, int input,
                                struct hf_error *error)
{
    char *chunk = malloc(CHUNK_BYTES);
    enum hf_err err = HF_ERR_OK;

    if (!chunk)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    while (!err) {
        ssize_t got = read(input, chunk, CHUNK_BYTES);
        int code = errno;
        ssize_t put;

        if (got < 0 &&
            (code == EINTR || (code == EAGAIN && wait_until_readable(input))))
            continue;
        if (got < 0)
            err = hf_error_set_errno(error, HF_ERR_REJECTED, code,
                                     "cannot read standard input, so %s was "
                                     "not changed",
                                     location->path);
        if (got <= 0)
            break;
        put =
            sys->pwrite(sys, stage->fd, chunk, (size_t)got, (off_t)stage->size);
        if (put < 0)
            err = hf_fence_io_error(error, (int)-put,
                                    "cannot write a temporary file next to %s, "
                                    "which was not changed",
                                    location->path);
        stage->size += (uint64_t)got;
    }
    free(chunk);
    return err;
}

/* ---- replacing the file ------------------------------------------------- */

/*
 * Link the unnamed file as .NAME.fence.new. The file needs this temporary name
 * because only rename(2) can replace an existing file; linkat(2) cannot.
 */
static int link_unnamed_file(struct hf_fence_stage *stage,
                             const struct hf_fence_path *location)
{
    char self[64];

    if (hf_fence_mark_name(location, LINK_SUFFIX, stage->name, NULL))
        return -ENAMETOOLONG;
    snprintf(self, sizeof(self), "/proc/self/fd/%d", stage->fd);
    if (!linkat(AT_FDCWD, self, location->folder, stage->name,
                AT_SYMLINK_FOLLOW))
        return 0;
    /*
     * AT_EMPTY_PATH works without /proc, but needs a privilege, so it is only
     * the fallback.
     */
    if (errno == ENOENT &&
        !linkat(stage->fd, "", location->folder, stage->name, AT_EMPTY_PATH))
        return 0;
    stage->name[0] = '\0';
    return -errno;
}

int hf_fence_stage_publish(struct hf_fence_stage *stage,
                           const struct hf_fence_path *location,
                           struct hf_sys *sys)
{
    int result = stage->name[0] ? 0 : link_unnamed_file(stage, location);

    if (result == 0)
        result = sys->rename(sys, location->folder, stage->name,
                             location->folder, location->name);
    if (result == 0)
        stage->name[0] = '\0';
    return result;
}

void hf_fence_stage_clear(struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys)
{
    if (stage->fd < 0)
        return;
    if (stage->name[0])
        sys->unlink(sys, location->folder, stage->name);
    sys->close(sys, stage->fd);
    stage->fd = -1;
    stage->name[0] = '\0';
}

/* ---- leftovers of other writers ----------------------------------------- */

static void remove_if_abandoned(const struct hf_fence_path *location,
                                struct hf_sys *sys, const char *name)
{
    int fd = sys->open(sys, location->folder, name,
                       O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);

    /* If we can lock the file, the writer that created it has died. */
    if (fd >= 0 && sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE) == 0)
        sys->unlink(sys, location->folder, name);
    if (fd >= 0)
        sys->close(sys, fd);
}

static void remove_abandoned_files(const struct hf_fence_path *location,
                                   struct hf_sys *sys)
{
    char prefix[HF_FENCE_MARK_NAME_MAX + 1];
    struct dirent *entry;
    DIR *folder;
    int fd;

    if (hf_fence_mark_name(location, RANDOM_SUFFIX, prefix, NULL))
        return;
    fd = sys->open(sys, location->folder, ".", O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0)
        return;
    folder = fdopendir(fd);
    if (!folder) {
        sys->close(sys, fd);
        return;
    }
    for (entry = readdir(folder); entry; entry = readdir(folder)) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0)
            remove_if_abandoned(location, sys, entry->d_name);
    }
    closedir(folder);
}

void hf_fence_stage_sweep(const struct hf_fence_stage *stage,
                          const struct hf_fence_path *location,
                          struct hf_sys *sys)
{
    char name[HF_FENCE_MARK_NAME_MAX + 1];

    /*
     * If this file system needs named temporary files, their names are random,
     * and we must list the directory to find them. Otherwise there is only one
     * possible name, so we avoid the listing, which can be slow.
     */
    if (stage->is_named)
        remove_abandoned_files(location, sys);
    else if (!hf_fence_mark_name(location, LINK_SUFFIX, name, NULL))
        sys->unlink(sys, location->folder, name);
}
