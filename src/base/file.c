/* SPDX-License-Identifier: Apache-2.0 */
/* Whole-file reads and atomic writes; see base/file.h. */
#include "base/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

int hf_write_all(int fd, const void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t written = write(fd, (const char *)data + done, size - done);

        if (written >= 0)
            done += (size_t)written;
        else if (errno != EINTR)
            return errno;
    }
    return 0;
}

int hf_read_all(int fd, struct hf_buf *to)
{
    char block[16384];
    ssize_t got;

    while ((got = TEMP_FAILURE_RETRY(read(fd, block, sizeof(block)))) > 0) {
        size_t room = to->limit - to->size;

        if (hf_buf_add(to, block, (size_t)got < room ? (size_t)got : room))
            return ENOMEM;
        if ((size_t)got > room)
            return EFBIG;
    }
    return got ? errno : 0;
}

int hf_file_read(int dir, const char *path, struct hf_buf *to)
{
    int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
    int errnum;

    if (fd < 0)
        return errno;
    errnum = hf_read_all(fd, to);
    (void)close(fd);
    return errnum;
}

int hf_sync_parent(int dir, const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[PATH_MAX] = ".";
    int errnum;
    int fd;

    if (slash)
        snprintf(parent, sizeof(parent), "%.*s/", (int)(slash - path), path);
    fd = openat(dir, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    errnum = fsync(fd) ? errno : 0;
    (void)close(fd);
    return errnum;
}

int hf_file_begin(struct hf_temp_file *file, int dir, const char *path,
                  mode_t mode)
{
    *file = (struct hf_temp_file){.fd = -1, .dir = dir, .path = path};
    do {
        unsigned int suffix = 0;

        if (TEMP_FAILURE_RETRY(getrandom(&suffix, sizeof(suffix), 0)) < 0)
            return errno;
        if (snprintf(file->temp_path, PATH_MAX, "%s.part-%06x", path,
                     suffix & 0xffffff) >= PATH_MAX)
            return ENAMETOOLONG;
        file->fd = openat(dir, file->temp_path,
                          O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    } while (file->fd < 0 && errno == EEXIST);
    return file->fd < 0 ? errno : 0;
}

void hf_file_abort(struct hf_temp_file *file)
{
    (void)close(file->fd);
    (void)unlinkat(file->dir, file->temp_path, 0);
}

/*
 * An exclusive commit uses link(2), which unlike rename(2) never replaces a
 * file, and also works on NFS.
 */
int hf_file_commit(struct hf_temp_file *file, int flags)
{
    bool is_durable = flags & HF_FILE_DURABLE;
    bool is_exclusive = flags & HF_FILE_EXCLUSIVE;
    int errnum = is_durable && fsync(file->fd) ? errno : 0;
    int dir = file->dir;

    if (close(file->fd) && !errnum)
        errnum = errno;
    if (!errnum) {
        int result;

        if (is_exclusive)
            result = linkat(dir, file->temp_path, dir, file->path, 0);
        else
            result = renameat(dir, file->temp_path, dir, file->path);
        if (result)
            errnum = errno;
    }
    if (errnum || is_exclusive)
        (void)unlinkat(dir, file->temp_path, 0);
    return !errnum && is_durable ? hf_sync_parent(dir, file->path) : errnum;
}

int hf_file_write(int dir, const char *path, const struct hf_buf *content,
                  mode_t mode, int flags)
{
    struct hf_temp_file file;
    int errnum =
        content->failed ? ENOMEM : hf_file_begin(&file, dir, path, mode);

    if (errnum)
        return errnum;
    errnum = hf_write_all(file.fd, content->data, content->size);
    if (!errnum)
        return hf_file_commit(&file, flags);
    hf_file_abort(&file);
    return errnum;
}
