/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data of an object before it is sent: a file, or a stream that is first
 * saved to a temporary file. It is hashed, and stamped if requested. So the
 * length is known, nothing is sent before the data is complete, a retry sends
 * the same data, and the store can verify it against the signed hash.
 */
#ifndef HF_BLOB_S3_BODY_H
#define HF_BLOB_S3_BODY_H

#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"
#include "blob/s3.h"

/* The limit of AWS for one PUT: 5 GiB. Multipart uploads are not used;
 * docs/internals/s3-fence.md explains why. */
#define HF_S3_BODY_MAX (UINT64_C(5) << 30)

/*
 * A stamp is appended to the data, in a form that readers ignore. It makes the
 * data of each put unique, and so its ETag.
 */
enum hf_s3_stamp {
    HF_S3_STAMP_NONE,
    HF_S3_STAMP_GZIP, /* an empty member whose comment is the stamp */
    HF_S3_STAMP_ZSTD, /* a skippable frame */
    HF_S3_STAMP_LINE  /* a line of text that starts with `prefix` */
};

struct hf_s3_bytes {
    struct hf_s3_body body;
    struct hf_buf tail;
    char hash[HF_S3_HASH_SIZE]; /* SHA-256 in hex */
};

/*
 * Open the file `path`, or read standard input for "-". `temporary` is the
 * directory to store a stream in (NULL: /tmp). Errors: UNAVAILABLE: cannot be
 * read; NOSPACE: the directory is full; USAGE: more than HF_S3_BODY_MAX, or a
 * directory; NOMEM. Call hf_s3_bytes_clear after success.
 */
enum hf_err hf_s3_bytes_take(struct hf_sys *sys, const char *path,
                             const char *temporary, struct hf_s3_bytes *bytes,
                             struct hf_error *error);

/*
 * Append a stamp and update the hash. `text` is unique to this put. A line of
 * text is preceded by a newline if the data does not end with one. Errors:
 * USAGE: the data does not have the format of the stamp; UNAVAILABLE, NOMEM.
 */
enum hf_err hf_s3_bytes_stamp(struct hf_sys *sys, struct hf_s3_bytes *bytes,
                              enum hf_s3_stamp stamp, const char *prefix,
                              const char *text, struct hf_error *error);

/* Use a copy of `data` instead of a file. Errors: NOMEM, USAGE. */
enum hf_err hf_s3_bytes_make(struct hf_sys *sys, struct hf_s3_bytes *bytes,
                             const char *data, size_t size,
                             struct hf_error *error);

void hf_s3_bytes_clear(struct hf_sys *sys, struct hf_s3_bytes *bytes);

#endif
