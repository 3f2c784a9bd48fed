/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signs S3 requests with AWS Signature Version 4, in the header form. It reads
 * no clock and uses no network. The algorithm is the "Signature Version 4
 * signing process" in the S3 reference of AWS.
 *
 * We do not use the signer of libcurl (7.88), because it misorders two headers
 * if the name of one is a prefix of the other (docs/decisions.md).
 */
#ifndef HF_BLOB_S3_SIGN_H
#define HF_BLOB_S3_SIGN_H

#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/time.h"

/* HF_S3_HASH_SIZE is the size of a SHA-256 in hex, with its NUL. */
enum { HF_S3_HEADERS_MAX = 48, HF_S3_HASH_SIZE = 65 };
#define HF_S3_HASH_OF_NOTHING                                                  \
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

/* The headers of one request, in the order in which they were added. */
struct hf_s3_headers {
    size_t count;
    char *names[HF_S3_HEADERS_MAX]; /* lower case; owned by the struct */
    char *values[HF_S3_HEADERS_MAX];
};

/*
 * Add a header, or replace the one with the same name. The name is converted to
 * lower case. Errors: NOMEM; USAGE: an invalid character, or too many headers.
 */
enum hf_err hf_s3_headers_add(struct hf_s3_headers *headers, const char *name,
                              const char *value, struct hf_error *error);
/* Find the value of a header, or NULL. `name` must be in lower case. */
const char *hf_s3_headers_find(const struct hf_s3_headers *headers,
                               const char *name);
/* Free all headers, and leave the list empty. */
void hf_s3_headers_clear(struct hf_s3_headers *headers);

/* The credentials and the region. All strings are borrowed. */
struct hf_s3_signer {
    const char *access_key;
    const char *secret_key;
    const char *session_token; /* NULL for long-term keys */
    const char *region;
};

/*
 * Append `text`, percent-encoding everything but A-Z a-z 0-9 - . _ ~. With
 * `keeps_slash`, '/' is not encoded either. Errors: NOMEM, USAGE (too long).
 */
enum hf_err hf_s3_encode(struct hf_buf *to, const char *text, size_t size,
                         bool keeps_slash);

/*
 * Add x-amz-date, x-amz-content-sha256, x-amz-security-token (if there is a
 * session token), and authorization, which signs all headers in the list. The
 * list must contain host. `path` and `query` must be encoded; the parameters of
 * the query, without '?', must be sorted and each have a '='. `payload_hash` is
 * hex, or UNSIGNED-PAYLOAD. Errors: NOMEM, USAGE.
 */
enum hf_err hf_s3_sign(const struct hf_s3_signer *signer, const char *method,
                       const char *path, const char *query,
                       const char *payload_hash, struct hf_wall now,
                       struct hf_s3_headers *headers, struct hf_error *error);

#endif
