/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes files in a blob store; see blob.h. */
#include "cmd/lockctl/cluster/blob.h"

enum { RECORD_SIZE = 4096, MODE = 0600 };

/* Initialises `sys` and opens the blob store. `sys` must live as long as the
 * store. Returns NULL after an error. */
static struct hf_blob_store *open_store(struct hf_sys *sys, const char *url,
                                        struct hf_error *error)
{
    struct hf_blob_store *store;

    hf_sys_init_real(sys);
    store = hf_blob_open(sys, url, MODE, error);
    if (!store)
        hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %s", url, error->text);
    return store;
}

/* Closes the store. Turns the operation's result `err` into one of the errors
 * that blob.h promises, and adds the file's name to the message. */
static enum hf_err close_store(struct hf_blob_store *store, const char *url,
                               const char *name, enum hf_err err,
                               struct hf_error *error)
{
    store->ops->close(store);
    if (!err)
        return HF_ERR_OK;
    if (err != HF_ERR_NOT_HELD && err != HF_ERR_BUSY && err != HF_ERR_DAMAGED)
        err = HF_ERR_UNAVAILABLE;
    return hf_error_set(error, err, "%s in %s: %s", name, url, error->text);
}

enum hf_err blob_get(const char *url, const char *name, int fd,
                     struct hf_error *error)
{
    struct hf_sys sys;
    struct hf_blob_store *store = open_store(&sys, url, error);
    enum hf_err err;

    if (!store)
        return error->code;
    err = store->ops->get(store, name, SIZE_MAX, fd, error);
    return close_store(store, url, name, err, error);
}

enum hf_err blob_put(const char *url, const char *name, int fd,
                     enum hf_blob_put how, struct hf_error *error)
{
    struct hf_sys sys;
    struct hf_blob_store *store = open_store(&sys, url, error);
    enum hf_err err;

    if (!store)
        return error->code;
    err = store->ops->put(store, name, fd, how, error);
    return close_store(store, url, name, err, error);
}

enum hf_err blob_read(const char *url, const char *name,
                      const struct hf_field *fields, void *record,
                      struct hf_error *error)
{
    struct hf_sys sys;
    struct hf_blob_store *store = open_store(&sys, url, error);
    struct hf_buf text = HF_BUF_INIT(RECORD_SIZE);
    enum hf_err err;

    if (!store)
        return error->code;
    err = hf_blob_read(store, name, &text, error);
    if (!err && hf_field_decode(fields, text.size ? text.data : "", text.size,
                                record, error))
        err = hf_error_set(error, HF_ERR_DAMAGED, "it is damaged: %s",
                           error->text);
    hf_buf_clear(&text);
    return close_store(store, url, name, err, error);
}

enum hf_err blob_write(const char *url, const char *name,
                       const struct hf_field *fields, const void *record,
                       enum hf_blob_put how, struct hf_error *error)
{
    struct hf_sys sys;
    struct hf_blob_store *store = open_store(&sys, url, error);
    struct hf_buf text = HF_BUF_INIT(RECORD_SIZE);
    enum hf_err err;

    if (!store)
        return error->code;
    (void)hf_field_encode(fields, record, &text);
    (void)hf_buf_add(&text, "\n", 1);
    err = hf_blob_write(store, name, &text, how, error);
    hf_buf_clear(&text);
    return close_store(store, url, name, err, error);
}
