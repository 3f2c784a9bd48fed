/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends one HTTP request to an S3 store through libcurl. Does not follow
 * redirects, verifies TLS certificates, and does not retry. It distinguishes a
 * request that was never sent from one whose outcome is unknown. Used only by
 * s3.c; only s3_http.c uses libcurl. Blocks.
 */
#ifndef HF_BLOB_S3_HTTP_H
#define HF_BLOB_S3_HTTP_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/time.h"
#include "blob/s3_sign.h"

/* Answers are short: an error or a guard object. Other objects are written to a
 * file. */
enum { HF_S3_ANSWER_MAX = 65536, HF_S3_WHY_SIZE = 256 };

struct hf_s3_http;

struct hf_s3_http_options {
    const char *ca_bundle;  /* NULL: the system's certificates */
    const char *user_agent; /* borrowed */
    struct hf_span connect_limit;
    /* Give up after this time without a byte in either direction. */
    struct hf_span idle_limit;
};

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

struct hf_s3_request {
    const char *method;
    const char *url;
    const struct hf_s3_headers *headers; /* including the signature */
    const struct hf_s3_body *body;       /* NULL: none */
    int to_fd; /* for the body of a 2xx answer; -1: keep it in the answer */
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

/* Errors: NOMEM, UNAVAILABLE (libcurl cannot be initialized). */
enum hf_err hf_s3_http_new(const struct hf_s3_http_options *options,
                           struct hf_s3_http **http, struct hf_error *error);
void hf_s3_http_free(struct hf_s3_http *http);

/*
 * Overwrites `answer`; clear it after each call. Returns only local errors
 * (NOMEM, USAGE: invalid headers or URL). Errors of the store or the network
 * are in the answer.
 */
enum hf_err hf_s3_http_do(struct hf_s3_http *http,
                          const struct hf_s3_request *request,
                          struct hf_s3_answer *answer, struct hf_error *error);
void hf_s3_answer_clear(struct hf_s3_answer *answer);

#endif
