/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes files in a blob store; see blob.h. */
#include "cmd/lockctl/cluster/blob.h"

#include <unistd.h>

#include "subprocess/child.h"

enum { RECORD_SIZE = 4096, MODE = 0600 };
/* How long a folder may take for a small record, and for a snapshot. */
enum { RECORD_LIMIT_S = 30, FILE_LIMIT_S = 600 };

/* One copy between the blob `name` and the file `fd`. */
struct transfer {
    const char *url;
    const char *name;
    int fd;
    bool is_record;
    bool is_put;
    enum hf_blob_put how;
};

static enum hf_err copy(const void *argument, struct hf_error *error)
{
    const struct transfer *transfer = argument;
    struct hf_blob_store *store;
    struct hf_sys sys;
    enum hf_err err;

    hf_sys_init_real(&sys);
    store = hf_blob_open(&sys, transfer->url, MODE, error);
    if (!store)
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %s", transfer->url,
                            error->text);
    if (transfer->is_put)
        err = store->ops->put(store, transfer->name, transfer->fd,
                              transfer->how, error);
    else
        err = store->ops->get(store, transfer->name,
                              transfer->is_record ? RECORD_SIZE : SIZE_MAX,
                              transfer->fd, error);
    store->ops->close(store);
    if (!err)
        return HF_ERR_OK;
    if (err != HF_ERR_NOT_HELD && err != HF_ERR_BUSY && err != HF_ERR_DAMAGED)
        err = HF_ERR_UNAVAILABLE;
    return hf_error_set(error, err, "%s in %s: %s", transfer->name,
                        transfer->url, error->text);
}

/* A folder may be on a network mount whose server is gone. Any system call then
 * blocks until its process is killed. Requests to S3 have their own limits. */
static enum hf_err copy_in_time(const struct transfer *transfer,
                                struct hf_error *error)
{
    if (hf_blob_is_s3(transfer->url))
        return copy(transfer, error);
    return child_call(copy, transfer, transfer->url,
                      transfer->is_record ? RECORD_LIMIT_S : FILE_LIMIT_S,
                      error);
}

enum hf_err blob_get(const char *url, const char *name, int fd,
                     struct hf_error *error)
{
    const struct transfer transfer = {.url = url, .name = name, .fd = fd};

    return copy_in_time(&transfer, error);
}

enum hf_err blob_put(const char *url, const char *name, int fd,
                     enum hf_blob_put how, struct hf_error *error)
{
    const struct transfer transfer = {
        .url = url, .name = name, .fd = fd, .is_put = true, .how = how};

    return copy_in_time(&transfer, error);
}

enum hf_err blob_read(const char *url, const char *name,
                      const struct hf_field *fields, void *record,
                      struct hf_error *error)
{
    struct transfer transfer = {.url = url, .name = name, .is_record = true};
    char text[RECORD_SIZE] = "";
    enum hf_err err;
    ssize_t size;

    if (child_memory_file("", 0, &transfer.fd, error))
        return error->code;
    err = copy_in_time(&transfer, error);
    size = pread(transfer.fd, text, sizeof(text), 0);
    close(transfer.fd);
    if (!err && hf_field_decode(fields, text, size > 0 ? (size_t)size : 0,
                                record, error))
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "%s in %s: it is damaged: %s", name, url,
                            error->text);
    return err;
}

enum hf_err blob_write(const char *url, const char *name,
                       const struct hf_field *fields, const void *record,
                       enum hf_blob_put how, struct hf_error *error)
{
    struct transfer transfer = {.url = url,
                                .name = name,
                                .is_record = true,
                                .is_put = true,
                                .how = how};
    struct hf_buf text = HF_BUF_INIT(RECORD_SIZE);
    enum hf_err err;

    if (hf_field_encode(fields, record, &text) || hf_buf_add(&text, "\n", 1))
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "%s in %s: out of memory",
                           name, url);
    else
        err = child_memory_file(text.data, text.size, &transfer.fd, error);
    hf_buf_clear(&text);
    if (err)
        return err;
    err = copy_in_time(&transfer, error);
    close(transfer.fd);
    return err;
}
