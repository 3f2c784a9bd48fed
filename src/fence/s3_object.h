/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the mark of an S3 object (the highest fencing token that has written
 * it) from its metadata. s3_put.h checks and raises the mark.
 */
#ifndef HF_FENCE_S3_OBJECT_H
#define HF_FENCE_S3_OBJECT_H

#include "blob/s3.h"
#include "fence/rule.h"

enum { HF_S3_ETAG_SIZE = 128, HF_S3_PUT_ID_SIZE = 33 };
/* A version of an object is named by its ETag and the id of its put. */
enum { HF_S3_VERSION_SIZE = HF_S3_ETAG_SIZE + HF_S3_PUT_ID_SIZE };

/*
 * The metadata that holds the mark. HF_S3_META_PUT is a random id for each put,
 * so that a writer can recognize its own write after a lost answer.
 */
#define HF_S3_META_TOKEN "x-amz-meta-lock-token"
#define HF_S3_META_SESSION "x-amz-meta-lock-grant"
#define HF_S3_META_KEY "x-amz-meta-lock-key"
#define HF_S3_META_PUT "x-amz-meta-lock-put"
/* The version of an object that a holder has read. It is stored on the separate
 * object that records the read (s3_claim.h). */
#define HF_S3_META_READ "x-amz-meta-lock-read"

struct hf_s3_object {
    bool exists;
    bool is_marked;
    struct hf_fence_mark mark;
    char put[HF_S3_PUT_ID_SIZE];
    char read[HF_S3_VERSION_SIZE]; /* HF_S3_META_READ, or "" */
    char etag[HF_S3_ETAG_SIZE];    /* as sent by the store, including quotes */
    char modified[64];
    uint64_t size;
};

/*
 * Read the metadata of an object with a HEAD request; retry a few times if the
 * store cannot be reached. A missing object is not an error. Errors: those of
 * hf_s3_send and hf_s3_explain; UNFENCED (no ETag), REJECTED (an invalid mark).
 */
enum hf_err hf_s3_read_mark(struct hf_s3 *s3, const struct hf_s3_name *name,
                            struct hf_s3_object *object,
                            struct hf_error *error);

#endif
