/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A blob store: files in a folder that exists, or under s3://BUCKET/PREFIX. A
 * file is whole or absent, and durable once written. Names may have slashes.
 * All calls block. Errors: UNAVAILABLE, DENIED, NOSPACE, NOMEM, and from S3
 * USAGE, CONFIG and REJECTED. The caller adds the name of the file to them.
 */
#ifndef HF_BLOB_BLOB_H
#define HF_BLOB_BLOB_H

#include "base/buf.h"
#include "base/sys.h"

enum hf_blob_put { HF_BLOB_REPLACE, HF_BLOB_CREATE };

struct hf_blob_store;
/* `name` has `size` bytes, and need not end with a NUL. */
typedef void hf_blob_visit_fn(void *context, const char *name, size_t size);

struct hf_blob_ops {
    /* Copy the first `limit` bytes (SIZE_MAX: all) to the empty file `fd`.
     * NOT_HELD: there is no such file. */
    enum hf_err (*get)(struct hf_blob_store *store, const char *name,
                       size_t limit, int fd, struct hf_error *error);
    /* Store all of the file `fd`. BUSY: HF_BLOB_CREATE, and the name exists. */
    enum hf_err (*put)(struct hf_blob_store *store, const char *name, int fd,
                       enum hf_blob_put how, struct hf_error *error);
    /* Visit the first 1,000 or more names without a slash that sort behind
     * `after`, in any order. */
    enum hf_err (*list)(struct hf_blob_store *store, const char *after,
                        hf_blob_visit_fn *visit, void *context,
                        struct hf_error *error);
    void (*close)(struct hf_blob_store *store);
};

struct hf_blob_store {
    const struct hf_blob_ops *ops;
};

bool hf_blob_is_s3(const char *url);
/* `mode` is for new files in a folder. `sys` is borrowed. NULL: see `error`. */
struct hf_blob_store *hf_blob_open(struct hf_sys *sys, const char *url,
                                   mode_t mode, struct hf_error *error);

/* `get` and `put` for bytes in memory. Reading stops at the limit of `to`. */
enum hf_err hf_blob_read(struct hf_blob_store *store, const char *name,
                         struct hf_buf *to, struct hf_error *error);
enum hf_err hf_blob_write(struct hf_blob_store *store, const char *name,
                          const struct hf_buf *content, enum hf_blob_put how,
                          struct hf_error *error);

/* Set the error "cannot VERB it: ...", with the code that suits `errnum`. */
enum hf_err hf_blob_fail(struct hf_error *error, int errnum, const char *verb);

/* The two kinds, for hf_blob_open. */
struct hf_blob_store *hf_blob_folder_open(const char *path, mode_t mode,
                                          struct hf_error *error);
struct hf_blob_store *hf_blob_bucket_open(struct hf_sys *sys, const char *url,
                                          struct hf_error *error);

#endif
