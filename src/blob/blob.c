/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a blob store that folders and S3 have in common. */
#include "blob/blob.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"

bool hf_blob_is_s3(const char *url)
{
    return strncmp(url, "s3://", strlen("s3://")) == 0;
}

struct hf_blob_store *hf_blob_open(struct hf_sys *sys, const char *url,
                                   mode_t mode, struct hf_error *error)
{
    return hf_blob_is_s3(url) ? hf_blob_bucket_open(sys, url, error)
                              : hf_blob_folder_open(url, mode, error);
}

enum hf_err hf_blob_fail(struct hf_error *error, int errnum, const char *verb)
{
    enum hf_err code = HF_ERR_UNAVAILABLE;

    if (errnum == EACCES)
        code = HF_ERR_DENIED;
    else if (errnum == ENOSPC || errnum == EDQUOT)
        code = HF_ERR_NOSPACE;
    else if (errnum == EEXIST)
        code = HF_ERR_BUSY;
    else if (errnum == ENOMEM)
        code = HF_ERR_NOMEM;
    return hf_error_set_errno(error, code, errnum, "cannot %s it", verb);
}

enum hf_err hf_blob_read(struct hf_blob_store *store, const char *name,
                         struct hf_buf *to, struct hf_error *error)
{
    int fd = memfd_create("blob", MFD_CLOEXEC);
    int errnum = 0;
    enum hf_err err;

    if (fd < 0)
        return hf_blob_fail(error, errno, "read");
    err = store->ops->get(store, name, to->limit, fd, error);
    if (!err)
        errnum = lseek(fd, 0, SEEK_SET) ? errno : hf_read_all(fd, to);
    (void)close(fd);
    /*
     * Ignore EFBIG, which means that the data exceeds the buffer's limit. That
     * happens if an S3 store ignores the Range header.
     */
    if (errnum && errnum != EFBIG)
        return hf_blob_fail(error, errnum, "read");
    return err;
}

enum hf_err hf_blob_write(struct hf_blob_store *store, const char *name,
                          const struct hf_buf *content, enum hf_blob_put how,
                          struct hf_error *error)
{
    int fd = memfd_create("blob", MFD_CLOEXEC);
    enum hf_err err;

    if (fd < 0)
        return hf_blob_fail(error, errno, "write");
    if (content->failed || hf_write_all(fd, content->data, content->size))
        err = hf_blob_fail(error, ENOMEM, "write");
    else
        err = store->ops->put(store, name, fd, how, error);
    (void)close(fd);
    return err;
}
