/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests of the lock service and their answers as HTTP: the method, the path
 * and the JSON. The client's remote transport and the arbiter use the same
 * tables (fields.c), so they cannot disagree. Pure.
 */
#ifndef HF_API_WIRE_H
#define HF_API_WIRE_H

#include "api/request.h"
#include "base/buf.h"
#include "http/http.h"

/* The most that a request or an answer may have as its body. */
enum { HF_WIRE_REQUEST_MAX = 64 * 1024, HF_WIRE_ANSWER_MAX = 1024 * 1024 };

/* How long an arbiter holds the request of a waiter before it answers 202, so
 * that each notices in time if the other is gone. `ttl_ms` is that of its
 * session, or 0 if it is not known. */
static inline struct hf_span hf_wire_poll_span(int64_t ttl_ms)
{
    return hf_span_ms(ttl_ms > 0 && ttl_ms < 180000 ? ttl_ms / 6 : 30000);
}

/* ---- for clients -------------------------------------------------------- */

const char *hf_wire_method(enum hf_request_kind kind);
/* Append the path with its query, and the body, which may stay empty. Errors:
 * NOMEM, USAGE (a text of the request is too long). */
enum hf_err hf_wire_add_request(const struct hf_request *request,
                                struct hf_buf *target, struct hf_buf *body);
/*
 * Read the answer into the request. A status or a body that no arbiter sends
 * makes it FAILED with UNAVAILABLE. The status 202 (still waiting) is for the
 * caller: the request then gets `blockers` and `position`, and no answer.
 */
void hf_wire_read_answer(struct hf_request *request, int status,
                         const char *body, size_t size);

/* Read only the body of an error, and return its `unsettled`: true also if the
 * answer is not from an arbiter. */
bool hf_wire_read_problem(int status, const char *body, size_t size,
                          struct hf_error *error);

/* ---- for the arbiter ---------------------------------------------------- */

/* hf_request_clear, and free what hf_wire_read_request has allocated. */
void hf_wire_clear(struct hf_request *request);

/* What hf_wire_read_request found. */
enum hf_wire_found {
    HF_WIRE_REQUEST,
    HF_WIRE_NO_PATH,   /* 404 */
    HF_WIRE_NO_METHOD, /* 405 */
    HF_WIRE_BAD        /* 400, see `error` */
};

/* What kind of request is this? HF_REQUEST_COUNT: none. */
enum hf_request_kind hf_wire_kind(const struct hf_http_message *message);
/* The KEY, SESSION or CLASS in its path, unchecked; "" if it has none. */
const char *hf_wire_name(const struct hf_http_message *message);
/* After NO_METHOD: the methods that the path has, "GET, PUT". */
enum { HF_WIRE_METHODS_SIZE = 64 };
void hf_wire_methods(const struct hf_http_message *message,
                     char to[HF_WIRE_METHODS_SIZE]);
/* `request` is all zero before. It has no identity yet. */
enum hf_wire_found hf_wire_read_request(const struct hf_http_message *message,
                                        struct hf_request *request,
                                        struct hf_error *error);
/* The status, and the body appended to `body`. Errors: NOMEM, USAGE (longer
 * than `body` may be). */
enum hf_err hf_wire_add_answer(const struct hf_request *request, int *status,
                               struct hf_buf *body);
/* The body for an error, as in RFC 9457 (application/problem+json). If *status
 * is 0 it becomes the one for that error. */
enum hf_err hf_wire_add_problem(const struct hf_error *error, int *status,
                                struct hf_buf *body);

/* Append the OpenAPI description of all requests, for an arbiter of this
 * version. Errors: those of the buffer. */
enum hf_err hf_wire_add_openapi(const char *version, struct hf_buf *to);

#endif
