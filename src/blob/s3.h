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

struct hf_s3;

/*
 * s3_url.c: turns "s3://BUCKET/KEY" and the endpoint of the store into host,
 * path and URL, in path or virtual-host style. Pure. Used by the S3 fence.
 */

/* The limit of AWS for keys, and the usual limit for bucket names. */
enum { HF_S3_KEY_MAX = 1024, HF_S3_BUCKET_MAX = 63 };

struct hf_s3_name {
    char bucket[HF_S3_BUCKET_MAX + 1];
    char key[HF_S3_KEY_MAX + 1];
};

/*
 * Parse "s3://BUCKET/KEY". The key may be empty only if `key_may_be_empty`.
 * Error: USAGE.
 */
enum hf_err hf_s3_name_parse(const char *text, bool key_may_be_empty,
                             struct hf_s3_name *name, struct hf_error *error);

struct hf_s3_url {
    char host[512];                     /* for the Host header: name[:port] */
    char path[3 * HF_S3_KEY_MAX + 512]; /* percent-encoded, starts with '/' */
    char url[3 * HF_S3_KEY_MAX + 1088];
};

/* Error: CONFIG: the endpoint is not an http or https URL, or has parts that
 * are not supported. */
enum hf_err hf_s3_url_make(const struct hf_s3_config *config,
                           const struct hf_s3_name *name,
                           struct hf_s3_url *address, struct hf_error *error);

/*
 * `config` and `user_agent` are borrowed and must outlive the result. Errors:
 * NOMEM, UNAVAILABLE.
 */
enum hf_err hf_s3_new(struct hf_sys *sys, const struct hf_s3_config *config,
                      const char *user_agent, struct hf_s3 **s3,
                      struct hf_error *error);
void hf_s3_free(struct hf_s3 *s3);
struct hf_sys *hf_s3_sys(const struct hf_s3 *s3);

/* Answers are short: an error or a guard object. Other objects are written to a
 * file. */
enum { HF_S3_ANSWER_MAX = 65536, HF_S3_WHY_SIZE = 256 };

/* The body of a request: `size` bytes of the file, then the tail. */
struct hf_s3_body {
    int fd;        /* read with pread(2); -1: no file, only the tail */
    uint64_t size; /* bytes to read from the file */
    const char *tail;
    size_t tail_size;
    /*
     * -1, or a socket for the probe: after half of the body is sent, one byte
     * is written to it, and one is read from it before the rest is sent.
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
    struct hf_s3_headers headers; /* those that the fence needs */
    struct hf_buf body;
    /* errno if writing to `to_fd` failed; then the data there is incomplete */
    int write_errno;
    char why[HF_S3_WHY_SIZE]; /* the network error, if there was no answer */
};

enum { HF_S3_OWN_HEADERS = 5 };

/* One request. */
struct hf_s3_call {
    const char *method;
    const struct hf_s3_name *name;
    const struct hf_s3_headers *headers; /* additional headers; NULL: none */
    /* Name and value of more headers, borrowed. Value NULL: it is left out. */
    const char *own_headers[HF_S3_OWN_HEADERS][2];
    const struct hf_s3_body *body; /* NULL: none */
    const char *payload_hash; /* SHA-256 of the body in hex; NULL: no body */
    int to_fd; /* for the body of a 2xx answer; -1: keep it in the answer */
    const char *query; /* as for hf_s3_sign; NULL: none */
};

/*
 * Sign and send one request. Errors: NOMEM, USAGE, CONFIG. All other failures
 * are reported in the answer. Clear the answer after success.
 */
enum hf_err hf_s3_do(struct hf_s3 *s3, const struct hf_s3_call *call,
                     struct hf_s3_answer *answer, struct hf_error *error);

void hf_s3_answer_clear(struct hf_s3_answer *answer);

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
