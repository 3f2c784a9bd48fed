/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes an object under the rule of the fence: read its mark, check the token,
 * and write on the condition that the object has not changed since. The store
 * checks the condition, so a writer that was suspended after it read the mark
 * is refused. Used by lockfence-helper. docs/internals/s3-fence.md explains why
 * this is safe.
 */
#ifndef HF_FENCE_S3_PUT_H
#define HF_FENCE_S3_PUT_H

#include "blob/s3_body.h"
#include "fence/s3_object.h"

struct hf_s3_put {
    const struct hf_s3_name *name;
    const struct hf_fence_claim *claim;
    const struct hf_s3_bytes *bytes;
    const struct hf_s3_headers *headers; /* such as content-type; or NULL */
    const char *id;                      /* from hf_s3_put_id */
    bool adopt;                          /* accept an object without a mark */
    bool is_guard; /* a guard or claim object, which has no claim object */
};

struct hf_s3_put_result {
    enum hf_fence_verdict verdict;
    unsigned int tries;
    char etag[HF_S3_ETAG_SIZE]; /* "": the store has sent none */
    bool is_etag_kept; /* the object had the same data before: see --stamp */
    bool was_settled;  /* the answer was lost, but the object is ours */
};

/* Create an id of 128 random bits. Error: UNAVAILABLE. */
enum hf_err hf_s3_put_id(struct hf_sys *sys, char id[HF_S3_PUT_ID_SIZE],
                         struct hf_error *error);

/*
 * Errors: those of the rule (hf_fence_check) and of hf_s3_claim_check.
 * UNFENCED: the object has no mark, or the store does not support conditions.
 * UNSETTLED: the outcome is unknown. REJECTED, DENIED, CONFIG, UNAVAILABLE,
 * NOMEM: nothing was changed.
 */
enum hf_err hf_s3_put(struct hf_s3 *s3, const struct hf_s3_put *put,
                      struct hf_s3_put_result *result, struct hf_error *error);

/* The same for an object that holds nothing but a mark. Its data is made here,
 * and differs for each put; put->bytes and put->id are not used. */
enum hf_err hf_s3_put_guard(struct hf_s3 *s3, const struct hf_s3_put *put,
                            struct hf_s3_put_result *result,
                            struct hf_error *error);

#endif
