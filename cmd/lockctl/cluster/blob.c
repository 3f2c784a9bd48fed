/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/cluster/blob.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/lockctl/cluster/child.h"

enum { RECORD_SIZE = 4096 };

static bool is_s3(const char *place)
{
    return strncmp(place, "s3://", strlen("s3://")) == 0;
}

/* Returns the length of the place in `to`. */
static size_t join(const char *place, const char *name, char to[PATH_MAX])
{
    size_t size = strlen(place);

    while (size && place[size - 1] == '/')
        size--;
    snprintf(to, PATH_MAX, "%.*s/%s", (int)size, place, name);
    return size;
}

/* This and the next three return 0 or an errno. */
static int copy(int from, int to)
{
    off_t at = 0;
    ssize_t size;

    do
        size = sendfile(to, from, &at, 1 << 30);
    while (size > 0 || (size < 0 && errno == EINTR));
    return size ? errno : 0;
}

static int sync_parent(const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[PATH_MAX];
    int errnum;
    int fd;

    hf_assert(slash);
    snprintf(parent, sizeof(parent), "%.*s/", (int)(slash - path), path);
    fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    errnum = fsync(fd) ? errno : 0;
    close(fd);
    return errnum;
}

/* Not the place itself: it may be on a disk that is not mounted. */
static int make_folders(char *path, size_t place_size)
{
    int errnum = 0;

    for (char *slash = strchr(path + place_size + 1, '/'); slash && !errnum;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        errnum =
            mkdir(path, 0700) && errno != EEXIST ? errno : sync_parent(path);
        *slash = '/';
    }
    return errnum;
}

/* link(2) creates a name only if it is absent, on NFS too. */
static int put_file(const char *path, int from, enum place_how how)
{
    char part[PATH_MAX + 16];
    int errnum;
    int fd;

    snprintf(part, sizeof(part), "%s.part-XXXXXX", path);
    fd = mkostemp(part, O_CLOEXEC);
    if (fd < 0)
        return errno;
    errnum = copy(from, fd);
    if (!errnum && fsync(fd))
        errnum = errno;
    close(fd);
    if (!errnum && (how == PLACE_CREATE ? link : rename)(part, path))
        errnum = errno;
    (void)unlink(part);
    return errnum ? errnum : sync_parent(path);
}

enum hf_err place_get(const char *place, const char *name, int fd,
                      struct hf_error *error)
{
    struct child s3 = {.out = fd, .is_ours = true};
    char path[PATH_MAX];
    int errnum = ENOENT;

    (void)join(place, name, path);
    if (is_s3(place)) {
        enum hf_err err =
            child_run(&s3, CHILD_ARGV("lockctl-s3", "get", path), error);

        if (s3.status != PLACE_S3_NO)
            return err;
    } else if (access(place, X_OK)) {
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot use the folder %s", place);
    } else {
        int from = open(path, O_RDONLY | O_CLOEXEC);

        errnum = from < 0 ? errno : copy(from, fd);
        if (from >= 0)
            close(from);
    }
    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(
        error, errnum == ENOENT ? HF_ERR_NOT_HELD : HF_ERR_UNAVAILABLE, errnum,
        "cannot fetch %s", path);
}

enum hf_err place_put(const char *place, const char *name, int fd,
                      enum place_how how, struct hf_error *error)
{
    struct child s3 = {.in = fd, .is_ours = true};
    char path[PATH_MAX];
    size_t place_size = join(place, name, path);
    int errnum = EEXIST;

    if (place_size + strlen(name) + 1 >= sizeof(path)) {
        errnum = ENAMETOOLONG;
    } else if (is_s3(place)) {
        const char *verb = how == PLACE_CREATE ? "create" : "put";
        enum hf_err err =
            child_run(&s3, CHILD_ARGV("lockctl-s3", verb, path), error);

        if (s3.status != PLACE_S3_NO)
            return err;
    } else {
        errnum = make_folders(path, place_size);
        if (!errnum)
            errnum = put_file(path, fd, how);
    }
    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(
        error, errnum == EEXIST ? HF_ERR_BUSY : HF_ERR_UNAVAILABLE, errnum,
        "cannot write %s", path);
}

enum hf_err place_put_text(const char *place, const char *name,
                           const struct hf_buf *text, enum place_how how,
                           struct hf_error *error)
{
    int fd = memfd_create("text", MFD_CLOEXEC);
    enum hf_err err;

    if (fd < 0 || text->failed ||
        write(fd, text->data, text->size) != (ssize_t)text->size)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else
        err = place_put(place, name, fd, how, error);
    if (fd >= 0)
        close(fd);
    return err;
}

enum hf_err place_read(const char *place, const char *name,
                       const struct hf_field *fields, void *record,
                       struct hf_error *error)
{
    int fd = memfd_create("record", MFD_CLOEXEC);
    char text[RECORD_SIZE];
    enum hf_err err;
    ssize_t size;

    if (fd < 0)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    err = place_get(place, name, fd, error);
    size = pread(fd, text, sizeof(text), 0);
    close(fd);
    if (!err && hf_field_decode(fields, text, size > 0 ? (size_t)size : 0,
                                record, error))
        err = hf_error_set(error, HF_ERR_DAMAGED, "%s/%s is damaged: %s", place,
                           name, error->text);
    return err;
}

enum hf_err place_write(const char *place, const char *name,
                        const struct hf_field *fields, const void *record,
                        enum place_how how, struct hf_error *error)
{
    struct hf_buf text;
    enum hf_err err;

    hf_buf_init(&text, RECORD_SIZE);
    (void)hf_field_encode(fields, record, &text);
    (void)hf_buf_add(&text, "\n", 1);
    err = place_put_text(place, name, &text, how, error);
    hf_buf_clear(&text);
    return err;
}
