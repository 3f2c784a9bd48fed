/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files in a place: a folder that exists, or s3://BUCKET/PREFIX. A file is
 * whole or absent, durable once written, and in a folder only for its owner.
 * Names may have slashes. All calls block, and can fail with UNAVAILABLE.
 */
#ifndef LOCKCTL_CLUSTER_BLOB_H
#define LOCKCTL_CLUSTER_BLOB_H

#include "base/field.h"

/* The exit status of lockctl-s3 for "absent" and for "exists already". */
enum { PLACE_S3_NO = 3 };
enum { PLACE_SIZE_MAX = 700, PLACE_NAME_SIZE = 256 };
enum place_how { PLACE_REPLACE, PLACE_CREATE };

/* Copy it to the empty file `fd`. NOT_HELD: the place has no such file. */
enum hf_err place_get(const char *place, const char *name, int fd,
                      struct hf_error *error);
/* Copy all of the file `fd`. BUSY: PLACE_CREATE, and the name exists. */
enum hf_err place_put(const char *place, const char *name, int fd,
                      enum place_how how, struct hf_error *error);
enum hf_err place_put_text(const char *place, const char *name,
                           const struct hf_buf *text, enum place_how how,
                           struct hf_error *error);

/* The same for a small JSON object. DAMAGED: it does not fit `fields`. */
enum hf_err place_read(const char *place, const char *name,
                       const struct hf_field *fields, void *record,
                       struct hf_error *error);
enum hf_err place_write(const char *place, const char *name,
                        const struct hf_field *fields, const void *record,
                        enum place_how how, struct hf_error *error);

#endif
