/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots and records in the blob store at `url` (blob/blob.h), only for
 * their owner. Errors are UNAVAILABLE unless noted, and name the file.
 */
#ifndef LOCKCTL_CLUSTER_BLOB_H
#define LOCKCTL_CLUSTER_BLOB_H

#include "base/field.h"
#include "blob/blob.h"

enum { BLOB_URL_MAX = 700, BLOB_NAME_SIZE = 256 };

/* Copy it to the empty file `fd`. NOT_HELD: there is no such file. */
enum hf_err blob_get(const char *url, const char *name, int fd,
                     struct hf_error *error);
/* Copy all of the file `fd`. BUSY: HF_BLOB_CREATE, and the name exists. */
enum hf_err blob_put(const char *url, const char *name, int fd,
                     enum hf_blob_put how, struct hf_error *error);

/* The same for a small JSON object. DAMAGED: it does not fit `fields`. */
enum hf_err blob_read(const char *url, const char *name,
                      const struct hf_field *fields, void *record,
                      struct hf_error *error);
enum hf_err blob_write(const char *url, const char *name,
                       const struct hf_field *fields, const void *record,
                       enum hf_blob_put how, struct hf_error *error);

#endif
