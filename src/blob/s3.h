/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The S3 client: signed requests on objects, and error messages for those that
 * fail. It follows no redirects, verifies TLS certificates, and does not retry.
 * It distinguishes a request that was never sent from one whose outcome is
 * unknown. All calls block on the network.
 */
#ifndef HF_BLOB_S3_H
#define HF_BLOB_S3_H

#include <stdint.h>

#include "base/err.h"
#include "base/sys.h"
#include "blob/s3_config.h"
#include "blob/s3_sign.h"
#include "blob/s3_url.h"

struct hf_s3;

/*
 * Create a client. `sys`, `config` and `user_agent` are borrowed and must
 * outlive it. Errors: NOMEM, UNAVAILABLE.
 */
enum hf_err hf_s3_new(struct hf_sys *sys, const struct hf_s3_config *config,
                      const char *user_agent, struct hf_s3 **s3,
                      struct hf_error *error);
/* Close the connection and free the client, which may be NULL. */
void hf_s3_free(struct hf_s3 *s3);
/* Return the `sys` that was given to hf_s3_new. */
struct hf_sys *hf_s3_sys(const struct hf_s3 *s3);

/*
 * HF_S3_ANSWER_MAX limits the bytes of an answer that is kept in memory, such
 * as an error message. To download a larger object, set `to_fd` in the call.
 */
enum { HF_S3_ANSWER_MAX = 65536, HF_S3_WHY_SIZE = 256, HF_S3_MD5_SIZE = 25 };

/* The body of a request: `size` bytes of a file, followed by `tail`. */
struct hf_s3_body {
    int fd;        /* read with pread(2); -1 if there is only a tail */
    uint64_t size; /* bytes to read from the file */
    const char *tail;
    size_t tail_size;
    /* The MD5 of the whole body in base64, for Content-MD5; "" to send none. */
    char md5[HF_S3_MD5_SIZE];
    /*
     * Normally -1. The test of a store's conditional writes (fence/s3_check.h)
     * sets a socket here to pause the upload: after half of the body, one byte
     * is written to the socket, and the rest of the body is sent only when a
     * byte has been read from it.
     */
    int pause_fd;
};

enum hf_s3_sent {
    HF_S3_ANSWERED, /* `status` is the HTTP status */
    HF_S3_NOT_SENT, /* nothing reached the store */
    HF_S3_UNKNOWN   /* at least partly sent, but no complete answer */
};

struct hf_s3_answer {
    enum hf_s3_sent sent;
    int status;
    struct hf_s3_headers headers; /* only those that callers need */
    struct hf_buf body;
    /*
     * The errno if writing to `to_fd` failed. The data there is then
     * incomplete.
     */
    int write_errno;
    char why[HF_S3_WHY_SIZE]; /* the network error, if there was no answer */
};

enum { HF_S3_OWN_HEADERS = 5 };

/* One request. */
struct hf_s3_call {
    const char *method;
    const struct hf_s3_name *name;
    const struct hf_s3_headers *headers; /* additional headers, or NULL */
    /*
     * Further headers, as borrowed pairs of name and value. A pair whose value
     * is NULL is not sent.
     */
    const char *own_headers[HF_S3_OWN_HEADERS][2];
    const struct hf_s3_body *body; /* NULL if there is no body */
    const char *payload_hash;      /* the body's SHA-256 in hex, or NULL */
    /*
     * The body of a 2xx answer is written to this descriptor. With -1 it is
     * kept in the answer.
     */
    int to_fd;
    const char *query; /* as for hf_s3_sign, or NULL */
};

/*
 * Sign and send one request. Errors: NOMEM, USAGE, CONFIG. Failures of the
 * network or of the store are no errors here; they are described in *answer. If
 * this returns OK, call hf_s3_answer_clear.
 */
enum hf_err hf_s3_send(struct hf_s3 *s3, const struct hf_s3_call *call,
                       struct hf_s3_answer *answer, struct hf_error *error);

/* Free the headers and the body of an answer. */
void hf_s3_answer_clear(struct hf_s3_answer *answer);

/* What an answer means for the caller. */
enum hf_s3_outcome {
    HF_S3_DONE,
    HF_S3_ABSENT,     /* 404 on the object */
    HF_S3_CONFLICT,   /* a condition failed, or the object changed meanwhile */
    HF_S3_RETRYABLE,  /* nothing was done; a retry may help */
    HF_S3_MAYBE_DONE, /* the request may or may not have been executed */
    HF_S3_REFUSED     /* nothing was done; a retry does not help */
};
/* Derive the outcome from the HTTP status, or from the lack of an answer. */
enum hf_s3_outcome hf_s3_classify(const struct hf_s3_answer *answer);

/*
 * Turn an answer whose outcome is not DONE into an error with the message
 * "s3://BUCKET/KEY at HOST: reason". Returns the error's code: UNAVAILABLE if a
 * retry may help, UNSETTLED if the outcome is unknown, and otherwise REJECTED,
 * DENIED, CONFIG or UNFENCED.
 */
enum hf_err hf_s3_explain(const struct hf_s3 *s3, const struct hf_s3_name *name,
                          const struct hf_s3_answer *answer,
                          struct hf_error *error);

/* Wait before retry number `retry` (from 1): 0.1 s, doubled each time up to 3
 * s, and randomly shortened by up to half. The last answer's Retry-After is
 * added, up to 20 s. */
void hf_s3_back_off(struct hf_s3 *s3, unsigned int retry);

#endif
