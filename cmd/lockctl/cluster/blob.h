/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes snapshots and small records in a blob store (blob/blob.h),
 * which is a folder or an S3 bucket named by `url`. Each call opens the store
 * anew. New local files are readable only by their owner. Errors are
 * UNAVAILABLE unless noted otherwise, and their message names the file.
 *
 * A folder that hangs is given up after 30 s for a record, and after ten
 * minutes for another file. A write may then still take effect.
 */
#ifndef LOCKCTL_CLUSTER_BLOB_H
#define LOCKCTL_CLUSTER_BLOB_H

#include "base/field.h"
#include "blob/blob.h"

enum { BLOB_URL_MAX = 700, BLOB_NAME_SIZE = 256 };

/* Copies the blob `name` into the empty file `fd`. Returns NOT_HELD if there is
 * no such blob. */
enum hf_err blob_get(const char *url, const char *name, int fd,
                     struct hf_error *error);
/* Stores the whole file `fd` as the blob `name`. Returns BUSY if `how` is
 * HF_BLOB_CREATE and the blob exists already. */
enum hf_err blob_put(const char *url, const char *name, int fd,
                     enum hf_blob_put how, struct hf_error *error);

/* Like blob_get, but decodes a small JSON object into `record`. Returns DAMAGED
 * if the object does not match `fields`. */
enum hf_err blob_read(const char *url, const char *name,
                      const struct hf_field *fields, void *record,
                      struct hf_error *error);
/* Like blob_put, but stores `record` as a JSON object with the members
 * `fields`. */
enum hf_err blob_write(const char *url, const char *name,
                       const struct hf_field *fields, const void *record,
                       enum hf_blob_put how, struct hf_error *error);

#endif
