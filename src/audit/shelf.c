/* SPDX-License-Identifier: Apache-2.0 */
/* The names of files, and the shelf that is a folder. */
#include "audit/shelf.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct folder {
    struct hf_shelf shelf;
    DIR *dir;
};

struct hf_shelf_name hf_shelf_name(uint64_t number)
{
    struct hf_shelf_name name;

    snprintf(name.text, sizeof(name.text), "%010" PRIu64 ".jsonl.zst", number);
    return name;
}

void hf_shelf_count(const char *name, size_t size, uint64_t *highest)
{
    uint64_t number = strtoull(name, NULL, 10);

    if (number > *highest && size == strlen(hf_shelf_name(1).text) &&
        strncmp(name, hf_shelf_name(number).text, size) == 0)
        *highest = number;
}

static enum hf_err fail(struct hf_error *error, int errnum, const char *what)
{
    enum hf_err code = HF_ERR_UNAVAILABLE;

    if (errnum == EACCES)
        code = HF_ERR_DENIED;
    else if (errnum == ENOSPC || errnum == EDQUOT)
        code = HF_ERR_NOSPACE;
    else if (errnum == EEXIST)
        code = HF_ERR_BUSY;
    return hf_error_set_errno(error, code, errnum, "cannot %s it", what);
}

enum hf_err hf_shelf_load(struct hf_sys *sys, int fd, struct hf_buf *to,
                          struct hf_error *error)
{
    char block[16384];
    ssize_t got;

    do {
        size_t room = to->limit - to->size;

        got = sys->pread(sys, fd, block,
                         room < sizeof(block) ? room : sizeof(block),
                         (off_t)to->size);
        if (got < 0)
            return fail(error, (int)-got, "read");
        if (hf_buf_add(to, block, (size_t)got))
            return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    } while (got == sizeof(block));
    return HF_ERR_OK;
}

static DIR *dir_of(struct hf_shelf *shelf)
{
    return ((struct folder *)shelf)->dir;
}

static enum hf_err folder_scan(struct hf_shelf *shelf, uint64_t *highest,
                               struct hf_error *error)
{
    rewinddir(dir_of(shelf));
    for (;;) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(dir_of(shelf));
        if (!entry)
            return errno ? fail(error, errno, "list") : HF_ERR_OK;
        hf_shelf_count(entry->d_name, strlen(entry->d_name), highest);
    }
}

static enum hf_err folder_get(struct hf_shelf *shelf, uint64_t number,
                              struct hf_buf *to, struct hf_error *error)
{
    struct hf_sys *sys = shelf->sys;
    int fd = sys->open(sys, dirfd(dir_of(shelf)), hf_shelf_name(number).text,
                       O_RDONLY | O_NONBLOCK, 0);
    enum hf_err err;

    if (fd == -ENOENT)
        return hf_error_set(error, HF_ERR_DAMAGED, "it is missing");
    if (fd < 0)
        return fail(error, -fd, "open");
    err = hf_shelf_load(sys, fd, to, error);
    (void)sys->close(sys, fd);
    return err;
}

/* Unlike rename(2), link(2) never replaces a file, and NFS has it too. */
static enum hf_err folder_create(struct hf_shelf *shelf, uint64_t number,
                                 const struct hf_buf *file,
                                 struct hf_error *error)
{
    struct hf_sys *sys = shelf->sys;
    int dir = dirfd(dir_of(shelf));
    uint64_t chance = 0;
    char draft[32];
    ssize_t got;
    int fd;

    (void)sys->random(sys, &chance, sizeof(chance));
    snprintf(draft, sizeof(draft), ".draft-%016" PRIx64, chance);
    fd = sys->open(sys, dir, draft, O_WRONLY | O_CREAT | O_EXCL, 0440);
    if (fd < 0)
        return fail(error, -fd, "create");
    got = sys->pwrite(sys, fd, file->data, file->size, 0);
    if (got >= 0)
        got = sys->fsync(sys, fd);
    (void)sys->close(sys, fd);
    if (got >= 0 && linkat(dir, draft, dir, hf_shelf_name(number).text, 0))
        got = -errno;
    (void)sys->unlink(sys, dir, draft);
    if (got >= 0)
        got = sys->fsync(sys, dir);
    return got < 0 ? fail(error, (int)-got, "write") : HF_ERR_OK;
}

static void folder_close(struct hf_shelf *shelf)
{
    (void)closedir(dir_of(shelf));
    free(shelf);
}

enum hf_err hf_shelf_folder_open(const struct hf_sink_options *options,
                                 struct hf_shelf **shelf,
                                 struct hf_error *error)
{
    static const struct hf_shelf_ops ops = {folder_scan, folder_get,
                                            folder_create, folder_close};
    struct hf_sys *sys = options->sys;
    int made =
        options->read_only ? 0 : sys->mkdir(sys, AT_FDCWD, options->url, 0750);
    struct folder *folder;
    DIR *dir;

    if (made < 0 && made != -EEXIST)
        return fail(error, -made, "create");
    dir = opendir(options->url);
    if (!dir)
        return fail(error, errno, "open");
    folder = malloc(sizeof(*folder));
    if (!folder) {
        (void)closedir(dir);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    *folder = (struct folder){{&ops, sys}, dir};
    *shelf = (struct hf_shelf *)folder;
    return HF_ERR_OK;
}
