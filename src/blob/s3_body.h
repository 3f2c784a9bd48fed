/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prepares the data of an S3 object for sending. The data is a file, or a
 * stream that is first saved to a temporary file. It is hashed, and optionally
 * stamped (see below). So the length is known, nothing is sent before the data
 * is complete, a retry sends the same data, and the store can verify the data
 * against the signed hash.
 */
#ifndef HF_BLOB_S3_BODY_H
#define HF_BLOB_S3_BODY_H

#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"
#include "blob/s3.h"

/* The limit of AWS for one PUT: 5 GiB. Multipart uploads are not used;
 * docs/decisions.md explains why. */
#define HF_S3_BODY_MAX (UINT64_C(5) << 30)

/*
 * A stamp is a unique text that is appended to the data, in a form that
 * decompressors ignore or as a line of text. It gives each put a different
 * ETag, even if the data is otherwise the same, so that If-Match detects every
 * write.
 */
enum hf_s3_stamp {
    HF_S3_STAMP_NONE,
    HF_S3_STAMP_GZIP, /* an empty gzip member with the text as its comment */
    HF_S3_STAMP_ZSTD, /* a skippable zstd frame */
    HF_S3_STAMP_LINE  /* a line of text that starts with `prefix` */
};

struct hf_s3_bytes {
    struct hf_s3_body body;
    struct hf_buf tail;
    char hash[HF_S3_HASH_SIZE]; /* SHA-256 in hex */
};

/*
 * Open the file `path`, or read standard input for "-", and hash the data. A
 * stream is saved in the directory `temporary`, or in /tmp if that is NULL.
 * Call hf_s3_bytes_clear after success.
 *
 * Errors: UNAVAILABLE (the data cannot be read), NOSPACE (the directory is
 * full), USAGE (more than HF_S3_BODY_MAX bytes, or `path` is a directory),
 * NOMEM.
 */
enum hf_err hf_s3_bytes_open(struct hf_sys *sys, const char *path,
                             const char *temporary, struct hf_s3_bytes *bytes,
                             struct hf_error *error);

/*
 * Append `text`, which must be unique to this put, as a stamp, and update the
 * hash. For HF_S3_STAMP_LINE, a newline is added first if the data does not end
 * with a newline. Errors: USAGE (the data is not in the gzip or zstd format
 * that the stamp needs, or the stamp or the stamped data is too long),
 * UNAVAILABLE, NOMEM.
 */
enum hf_err hf_s3_bytes_stamp(struct hf_sys *sys, struct hf_s3_bytes *bytes,
                              enum hf_s3_stamp stamp, const char *prefix,
                              const char *text, struct hf_error *error);

/* Copy `data` into *bytes, and hash it. Call hf_s3_bytes_clear after success.
 * Errors: NOMEM, USAGE. */
enum hf_err hf_s3_bytes_make(struct hf_sys *sys, struct hf_s3_bytes *bytes,
                             const char *data, size_t size,
                             struct hf_error *error);

/* Close the file and free the buffer. */
void hf_s3_bytes_clear(struct hf_sys *sys, struct hf_s3_bytes *bytes);

#endif
