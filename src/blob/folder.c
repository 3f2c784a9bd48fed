/* SPDX-License-Identifier: Apache-2.0 */
/* The blob store in a folder. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/file.h"
#include "blob/blob.h"

struct folder {
    struct hf_blob_store store;
    DIR *dir;
    mode_t mode;
};

static DIR *dir_of(struct hf_blob_store *store)
{
    return ((struct folder *)store)->dir;
}

/*
 * Copy at most `limit` bytes from the start of `from`. Returns 0 or an errno.
 */
static int copy(int from, int to, size_t limit)
{
    off_t at = 0;
    ssize_t size;

    do {
        size_t left = limit - (size_t)at;

        size = sendfile(to, from, &at, left < INT_MAX ? left : INT_MAX);
    } while (size > 0 || (size < 0 && errno == EINTR));
    return size ? errno : 0;
}

static enum hf_err folder_get(struct hf_blob_store *store, const char *name,
                              size_t limit, int fd, struct hf_error *error)
{
    int from =
        openat(dirfd(dir_of(store)), name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int errnum;

    if (from < 0 && errno == ENOENT)
        return hf_error_set(error, HF_ERR_NOT_HELD, "it is missing");
    if (from < 0)
        return hf_blob_fail(error, errno, "open");
    errnum = copy(from, fd, limit);
    (void)close(from);
    return errnum ? hf_blob_fail(error, errnum, "read") : HF_ERR_OK;
}

/* Create the parent directories of `name`. Returns 0 or an errno. */
static int make_parents(int dir, const char *name)
{
    int errnum = 0;

    for (const char *slash = strchr(name, '/'); slash && !errnum;
         slash = strchr(slash + 1, '/')) {
        char path[PATH_MAX];

        snprintf(path, sizeof(path), "%.*s", (int)(slash - name), name);
        if (mkdirat(dir, path, 0700) && errno != EEXIST)
            return errno;
        errnum = hf_sync_parent(dir, path);
    }
    return errnum;
}

static enum hf_err folder_put(struct hf_blob_store *store, const char *name,
                              int fd, enum hf_blob_put how,
                              struct hf_error *error)
{
    int flags = how == HF_BLOB_CREATE ? HF_FILE_EXCLUSIVE : 0;
    int dir = dirfd(dir_of(store));
    int errnum = make_parents(dir, name);
    struct hf_temp_file file;

    if (!errnum)
        errnum =
            hf_file_begin(&file, dir, name, ((struct folder *)store)->mode);
    if (errnum)
        return hf_blob_fail(error, errnum, "create");
    errnum = copy(fd, file.fd, SIZE_MAX);
    if (errnum)
        hf_file_abort(&file);
    else
        errnum = hf_file_commit(&file, flags | HF_FILE_DURABLE);
    return errnum ? hf_blob_fail(error, errnum, "write") : HF_ERR_OK;
}

static enum hf_err folder_list(struct hf_blob_store *store, const char *after,
                               hf_blob_visit_fn *visit, void *context,
                               struct hf_error *error)
{
    rewinddir(dir_of(store));
    for (;;) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(dir_of(store));
        if (!entry)
            return errno ? hf_blob_fail(error, errno, "list") : HF_ERR_OK;
        if (strcmp(entry->d_name, after) > 0)
            visit(context, entry->d_name, strlen(entry->d_name));
    }
}

static void folder_close(struct hf_blob_store *store)
{
    (void)closedir(dir_of(store));
    free(store);
}

/*
 * A missing folder is not created, because it may be on a disk that is not
 * mounted at the moment.
 */
struct hf_blob_store *hf_blob_folder_open(const char *path, mode_t mode,
                                          struct hf_error *error)
{
    static const struct hf_blob_ops ops = {folder_get, folder_put, folder_list,
                                           folder_close};
    struct folder *folder = malloc(sizeof(*folder));
    DIR *dir = folder ? opendir(path) : NULL;

    if (!dir) {
        (void)hf_blob_fail(error, errno, "open");
        free(folder);
        return NULL;
    }
    *folder = (struct folder){{&ops}, dir, mode};
    return (struct hf_blob_store *)folder;
}
