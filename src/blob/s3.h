/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The S3 client: signed requests on objects, and error messages for those that
 * fail. All calls block on the network.
 */
#ifndef HF_BLOB_S3_H
#define HF_BLOB_S3_H

#include <stdint.h>

#include "base/err.h"
#include "base/sys.h"
#include "blob/s3_config.h"
#include "blob/s3_http.h"
#include "blob/s3_url.h"

struct hf_s3;

/*
 * `config` and `user_agent` are borrowed and must outlive the result. Errors:
 * NOMEM, UNAVAILABLE.
 */
enum hf_err hf_s3_new(struct hf_sys *sys, const struct hf_s3_config *config,
                      const char *user_agent, struct hf_s3 **s3,
                      struct hf_error *error);
void hf_s3_free(struct hf_s3 *s3);
struct hf_sys *hf_s3_sys(const struct hf_s3 *s3);

/* One request. */
struct hf_s3_call {
    const char *method;
    const struct hf_s3_name *name;
    const struct hf_s3_headers *headers; /* additional headers; NULL: none */
    const struct hf_s3_body *body;       /* NULL: none */
    const char *payload_hash; /* SHA-256 of the body in hex; NULL: no body */
    int to_fd;                /* as in struct hf_s3_request */
    const char *query;        /* as for hf_s3_sign; NULL: none */
};

/*
 * Sign and send one request. Errors: NOMEM, USAGE, CONFIG. All other failures
 * are reported in the answer. Clear the answer after success.
 */
enum hf_err hf_s3_do(struct hf_s3 *s3, const struct hf_s3_call *call,
                     struct hf_s3_answer *answer, struct hf_error *error);

/* The result of a request. */
enum hf_s3_fate {
    HF_S3_DONE,
    HF_S3_ABSENT,   /* 404 on the object */
    HF_S3_CONFLICT, /* a condition failed, or the object changed meanwhile */
    HF_S3_LATER,    /* nothing was done; a retry may help */
    HF_S3_OPEN,     /* it is unknown whether it was done */
    HF_S3_REFUSED   /* nothing was done; a retry does not help */
};
enum hf_s3_fate hf_s3_judge(const struct hf_s3_answer *answer);

/* Turn a failed answer into an error: "s3://B/K: message". */
enum hf_err hf_s3_explain(const struct hf_s3 *s3, const struct hf_s3_name *name,
                          const struct hf_s3_answer *answer,
                          struct hf_error *error);

/* Wait before retry number `retry` (from 1): 0.1 s, doubled each time up to 3
 * s, and randomly shortened by up to half. */
void hf_s3_wait(struct hf_s3 *s3, unsigned int retry);

#endif
