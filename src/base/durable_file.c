/* SPDX-License-Identifier: Apache-2.0 */
/* The real implementation of base/durable_file.h, which writes in a thread. */
#include "base/durable_file.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"

struct real_file {
    struct hf_durable_file file; /* the first member, for casts */
    char path[PATH_MAX];
    int lock; /* the descriptor of PATH.lock, or -1 */
    /* While there is a writer thread, `content` and `errnum` belong to it. */
    bool has_writer;
    pthread_t writer;
    struct hf_buf content;
    bool appends;
    int errnum;
};

enum { SUFFIX_SIZE = sizeof(".lock") };

static int write_and_sync(const char *path, int flags,
                          const struct hf_buf *content)
{
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
    int errnum;

    if (fd < 0)
        return errno;
    errnum = hf_write_all(fd, content->data, content->size);
    if (!errnum && fsync(fd) != 0)
        errnum = errno;
    (void)close(fd);
    return errnum;
}

static int replace(const char *path, const struct hf_buf *content)
{
    char draft[PATH_MAX + SUFFIX_SIZE];
    int errnum;

    snprintf(draft, sizeof(draft), "%s.new", path);
    errnum = write_and_sync(draft, O_CREAT | O_TRUNC, content);
    if (!errnum && rename(draft, path) != 0)
        errnum = errno;
    return errnum ? errnum : hf_sync_parent(AT_FDCWD, path);
}

static void *run_writer(void *argument)
{
    struct real_file *real = argument;

    if (real->appends)
        real->errnum = write_and_sync(real->path, O_APPEND, &real->content);
    else
        real->errnum = replace(real->path, &real->content);
    return NULL;
}

static int real_read(struct hf_durable_file *file, struct hf_buf *to)
{
    return hf_file_read(AT_FDCWD, file->path, to);
}

static void start_writer(struct hf_durable_file *file,
                         const struct hf_buf *content, bool appends)
{
    struct real_file *real = (struct real_file *)file;

    hf_assert(!real->has_writer);
    real->appends = appends;
    hf_buf_clear(&real->content);
    hf_buf_init(&real->content, content->size + 1);
    if (content->failed ||
        hf_buf_add(&real->content, content->data, content->size)) {
        real->errnum = ENOMEM;
        return;
    }
    real->has_writer = !pthread_create(&real->writer, NULL, run_writer, real);
    if (!real->has_writer)
        /* No thread could be started, so write here, even though that
         * blocks. */
        (void)run_writer(real);
}

static void real_start_write(struct hf_durable_file *file,
                             const struct hf_buf *content)
{
    start_writer(file, content, false);
}

static void real_start_append(struct hf_durable_file *file,
                              const struct hf_buf *content)
{
    start_writer(file, content, true);
}

static int real_finish_write(struct hf_durable_file *file, bool blocks)
{
    struct real_file *real = (struct real_file *)file;

    if (real->has_writer && blocks)
        (void)pthread_join(real->writer, NULL);
    else if (real->has_writer && pthread_tryjoin_np(real->writer, NULL))
        return EINPROGRESS;
    real->has_writer = false;
    return real->errnum;
}

static void real_close(struct hf_durable_file *file)
{
    struct real_file *real = (struct real_file *)file;

    (void)real_finish_write(file, true);
    if (real->lock >= 0)
        (void)close(real->lock);
    hf_buf_clear(&real->content);
    free(real);
}

static const struct hf_durable_file_ops real_ops = {
    .read = real_read,
    .start_write = real_start_write,
    .start_append = real_start_append,
    .finish_write = real_finish_write,
    .close = real_close,
};

static int take_lock(struct real_file *real)
{
    char path[PATH_MAX + SUFFIX_SIZE];

    snprintf(path, sizeof(path), "%s.lock", real->path);
    real->lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (real->lock < 0 || flock(real->lock, LOCK_EX | LOCK_NB) != 0)
        return errno;
    return 0;
}

int hf_durable_file_open(const char *path, bool is_exclusive,
                         struct hf_durable_file **file)
{
    struct real_file *real = calloc(1, sizeof(*real));
    int errnum = 0;

    *file = NULL;
    if (!real)
        return ENOMEM;
    real->file = (struct hf_durable_file){&real_ops, real->path};
    real->lock = -1;
    if (snprintf(real->path, PATH_MAX, "%s", path) >= PATH_MAX)
        errnum = ENAMETOOLONG;
    else if (is_exclusive)
        errnum = take_lock(real);
    if (errnum)
        real_close(&real->file);
    else
        *file = &real->file;
    return errnum;
}
