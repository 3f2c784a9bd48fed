/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts the requests of the lock service and their answers to and from HTTP:
 * method, path, status and JSON. The client's remote transport and the arbiter
 * use the same tables (fields.c), so they cannot disagree. This module does no
 * I/O.
 */
#ifndef HF_API_WIRE_H
#define HF_API_WIRE_H

#include "api/request.h"
#include "base/buf.h"
#include "http/http.h"

/* The header in which an arbiter lists all arbiters, as "NAME:PORT,...". */
#define HF_ARBITERS_HEADER "Holdfast-Arbiters"

/* The most bytes in the body of a request, and of an answer. */
enum { HF_WIRE_REQUEST_MAX = 64 * 1024, HF_WIRE_ANSWER_MAX = 1024 * 1024 };

/*
 * Return how long an arbiter keeps a waiter's request open before it answers
 * 202 (still waiting). These regular answers let each side notice in time if
 * the other has gone. `ttl_ms` is the TTL of the waiter's session, or 0 if that
 * is not known.
 */
static inline struct hf_duration hf_wire_poll_duration(int64_t ttl_ms)
{
    return hf_duration_ms(ttl_ms > 0 && ttl_ms < 180000 ? ttl_ms / 6 : 30000);
}

/* ---- for clients -------------------------------------------------------- */

/*
 * Return the HTTP method of a kind of request; "" if it is never sent over
 * HTTP.
 */
const char *hf_wire_method(enum hf_request_kind kind);

/*
 * Append the request's path and query to `target`, and its JSON body, if it has
 * one, to `body`. Errors: NOMEM, USAGE (a text of the request is too long).
 */
enum hf_err hf_wire_add_request(const struct hf_request *request,
                                struct hf_buf *target, struct hf_buf *body);

/*
 * Parse an HTTP response into the request's answer. A status or a body that no
 * arbiter would send gives FAILED with UNAVAILABLE. The caller must check for
 * status 202 (still waiting) itself: the request's `blockers` and `position`
 * then say who blocks the key and where the client is in the queue, but its
 * `answer` is meaningless.
 */
void hf_wire_read_answer(struct hf_request *request, int status,
                         const char *body, size_t size);

/*
 * Parse the body of an error response into `error`. Returns true if the request
 * may have been carried out despite the error. Also returns true if the body
 * has no known error code, as in a response from a proxy.
 */
bool hf_wire_read_problem(int status, const char *body, size_t size,
                          struct hf_error *error);
/* Return whether the body of an error response has the member "foreign". */
bool hf_wire_is_foreign(const char *body, size_t size);

/* ---- for the arbiter ---------------------------------------------------- */

/*
 * Like hf_request_clear, but also free the input that hf_wire_read_request has
 * allocated.
 */
void hf_wire_clear(struct hf_request *request);

/* The result of hf_wire_read_request, with the HTTP status for each failure. */
enum hf_wire_found {
    HF_WIRE_REQUEST,
    HF_WIRE_NO_PATH,   /* 404: no request has this path */
    HF_WIRE_NO_METHOD, /* 405: the path has other methods */
    HF_WIRE_BAD        /* 400: `error` says what is invalid */
};

/*
 * Return the kind of request for the message's method and path, or
 * HF_REQUEST_COUNT if there is none.
 */
enum hf_request_kind hf_wire_kind(const struct hf_http_message *message);

/*
 * Return the KEY, SESSION or CLASS part of the message's path, without checking
 * it; "" if the path has no such part.
 */
const char *hf_wire_name(const struct hf_http_message *message);

enum { HF_WIRE_METHODS_SIZE = 64 };

/*
 * Write the methods that the message's path allows, such as "GET, PUT". This is
 * for the response to HF_WIRE_NO_METHOD.
 */
void hf_wire_methods(const struct hf_http_message *message,
                     char to[HF_WIRE_METHODS_SIZE]);

/*
 * Parse an HTTP message into `request`, which must be all zero. The caller sets
 * request->caller afterwards, and frees the request with hf_wire_clear.
 */
enum hf_wire_found hf_wire_read_request(const struct hf_http_message *message,
                                        struct hf_request *request,
                                        struct hf_error *error);

/*
 * Set *status and append the response body for an answered request. Errors:
 * NOMEM, USAGE (the limit of `body` is exceeded).
 */
enum hf_err hf_wire_add_answer(const struct hf_request *request, int *status,
                               struct hf_buf *body);

/*
 * If `status` is 409 or 412, add the members `code` and `detail` to the `body`
 * that hf_wire_add_answer has written. Errors: as for that function.
 */
enum hf_err hf_wire_add_code(const struct hf_request *request, int status,
                             struct hf_buf *body);

/*
 * Append the response body for an error, as in RFC 9457
 * (application/problem+json). If *status is 0, it is set to the usual status
 * for that error.
 */
enum hf_err hf_wire_add_problem(const struct hf_error *error, int *status,
                                struct hf_buf *body);

#endif
