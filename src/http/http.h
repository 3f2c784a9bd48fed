/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes HTTP/1.1 messages. No I/O: bytes go in, messages come out.
 * The server (arbiter/net/server.h) reads requests with it, our own client
 * reads responses. It is strict: what two programs could understand differently
 * is refused, and then the connection must be closed. docs/internals/net.md
 * lists what is refused.
 */
#ifndef HF_HTTP_HTTP_H
#define HF_HTTP_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

enum hf_http_kind { HF_HTTP_REQUEST, HF_HTTP_RESPONSE };

struct hf_http_limits {
    size_t head_bytes_max; /* first line and headers */
    size_t body_bytes_max; /* chunked responses have no limit: see PART */
};

/* All pointers are valid until the reader is used again. */
struct hf_http_message {
    const char *method; /* of a request, such as "GET"; else "" */
    const char *path;   /* of a request: decoded, begins with '/'; else "" */
    int status;         /* of a response, 200 to 599; else 0 */
    const char *body;   /* not terminated */
    size_t body_size;
    bool is_kept; /* may the connection be used again? */
    /* For the functions below: NAME NUL VALUE NUL ... NUL */
    const char *headers;
    const char *query;
};

/*
 * The value of a header, without blanks around it; NULL if there is none. The
 * case of the name does not matter. Requests have each header at most once; for
 * a response this is the first one.
 */
const char *hf_http_header(const struct hf_http_message *message,
                           const char *name);
/*
 * Go through message->headers or message->query: `*at` begins with that
 * pointer. Returns false after the last pair.
 */
bool hf_http_next_pair(const char **at, const char **name, const char **value);

/* ---- reading ------------------------------------------------------------ */

enum hf_http_got {
    HF_HTTP_MORE,  /* the message is incomplete: add more bytes */
    HF_HTTP_PART,  /* a part of a chunked response: its body is what is new */
    HF_HTTP_WHOLE, /* a complete message, or the last part of a chunked one */
    HF_HTTP_BAD    /* invalid: answer `status`, if it is a request, and close */
};

/* What the head of a message says; private. The offsets are in `bytes`. */
struct hf_http_head {
    size_t method;
    size_t path;
    size_t query;
    size_t headers;
    uint64_t body_size;
    int status;
    bool is_chunked;
    bool is_kept;
    bool is_1_0;
    bool is_expecting;
};

/* Private, except `status` and `why`. */
struct hf_http_reader {
    enum hf_http_kind kind;
    unsigned char phase;
    struct hf_http_limits limits;
    struct hf_buf bytes; /* the head, the body, and what follows */
    size_t seen;         /* bytes of the head that were searched for its end */
    size_t line;         /* where the line that they end in begins */
    size_t head_size;
    size_t body_size; /* of the message or part that was returned */
    size_t chunk_left;
    struct hf_http_head head;
    struct hf_http_message message;
    int status;      /* after BAD: the answer to such a request, 400 to 505 */
    const char *why; /* after BAD: a sentence; static storage */
};

void hf_http_reader_init(struct hf_http_reader *reader, enum hf_http_kind kind,
                         const struct hf_http_limits *limits);
void hf_http_reader_clear(struct hf_http_reader *reader);
/*
 * Add received bytes, at most as many as the largest message may have; then
 * call hf_http_read until it returns MORE. Errors: NOMEM, USAGE (too many).
 */
enum hf_err hf_http_reader_add(struct hf_http_reader *reader, const void *data,
                               size_t size);
/*
 * Forget the message that was returned before, and return the next one: sets
 * `*message` for PART and WHOLE. An empty reader uses no memory.
 */
enum hf_http_got hf_http_read(struct hf_http_reader *reader,
                              const struct hf_http_message **message);
/*
 * After MORE: does the client wait for "100 Continue" before it sends the body?
 * This is true once for each request.
 */
bool hf_http_reader_must_continue(struct hf_http_reader *reader);
/* Is there no part of a message, after hf_http_read returned MORE? */
bool hf_http_reader_is_empty(const struct hf_http_reader *reader);
/* After WHOLE: free the body. The other pointers in the message may change. */
void hf_http_reader_drop_body(struct hf_http_reader *reader);

/* ---- writing ------------------------------------------------------------ */

/* An array of these ends with a NULL name. */
struct hf_http_header {
    const char *name;
    const char *value;
};

/*
 * Append a request. `target` is the path and the query, already encoded (see
 * hf_http_add_encoded). `headers` may be NULL; Host and Content-Length are
 * added. Errors: those of the buffer; USAGE also if a header, the method or the
 * target has a byte that is not allowed there.
 */
enum hf_err hf_http_add_request(struct hf_buf *to, const char *method,
                                const char *target, const char *host,
                                const struct hf_http_header *headers,
                                const void *body, size_t body_size);
/* Append text with %XX for all but letters, digits and "-._~/". */
enum hf_err hf_http_add_encoded(struct hf_buf *to, const char *text);

/*
 * Append the head of a response, including the empty line. Errors: those of the
 * buffer; USAGE also if a header has a byte that is not allowed there.
 */
enum hf_err hf_http_add_response(struct hf_buf *to, int status,
                                 const struct hf_http_header *headers,
                                 size_t body_size, bool is_kept);

#endif
