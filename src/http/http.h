/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses and formats HTTP/1.1 messages, without doing any I/O. The server
 * (arbiter/net/server.h) parses requests with this module, and our Unix socket
 * client parses responses. The parser is strict: it refuses anything that two
 * programs could interpret differently, and the connection must then be closed.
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
    size_t head_bytes_max; /* for the first line and the headers together */
    /* This does not apply to chunked responses, which are returned in parts. */
    size_t body_bytes_max;
};

/* A parsed message. Its pointers are valid until the reader is used again. */
struct hf_http_message {
    const char *method; /* such as "GET"; "" in a response */
    const char *path;   /* percent-decoded, begins with '/'; "" in a response */
    int status;         /* 200 to 599; 0 in a request */
    const char *body;   /* not NUL-terminated */
    size_t body_size;
    bool is_kept; /* the connection may be reused (keep-alive) */
    /*
     * Two lists of name-value pairs; see hf_http_next_pair. Each name and each
     * value ends with a NUL, and an empty name ends the list.
     */
    const char *headers;
    const char *query;
};

/* Return the value of a header without surrounding blanks, or NULL if there is
 * no such header. The name is compared ignoring case. A request has each header
 * at most once; for a response this returns the first occurrence. */
const char *hf_http_header(const struct hf_http_message *message,
                           const char *name);
/* Iterate over message->headers or message->query. Set *at to that pointer
 * before the first call. Returns false after the last pair. */
bool hf_http_next_pair(const char **at, const char **name, const char **value);

/* ---- reading ------------------------------------------------------------ */

enum hf_http_got {
    HF_HTTP_MORE,  /* the message is incomplete: add more bytes */
    HF_HTTP_PART,  /* part of a chunked response; `body` has the new bytes */
    HF_HTTP_WHOLE, /* a complete message, or the last part of a chunked one */
    /* The message is invalid. If it is a request, answer with the reader's
     * `status`. Then close the connection. */
    HF_HTTP_BAD
};

/* The parsed first line and headers; private to this module. The first four
 * members are offsets into the reader's `bytes`. */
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

/* An incremental parser. Its members are private, except `status` and `why`. */
struct hf_http_reader {
    enum hf_http_kind kind;
    unsigned char phase;
    struct hf_http_limits limits;
    struct hf_buf bytes; /* the head, the body, and any input after them */
    size_t seen; /* how much of the head has been searched for its end */
    size_t line; /* the offset of the line that is being searched */
    size_t head_size;
    size_t body_size; /* of the message or part that was returned last */
    size_t chunk_left;
    struct hf_http_head head;
    struct hf_http_message message;
    int status;      /* after HF_HTTP_BAD: the status to send, 400 to 505 */
    const char *why; /* after HF_HTTP_BAD: the reason, a static string */
};

/* Initialize a reader for requests or for responses. The limits are copied. */
void hf_http_reader_init(struct hf_http_reader *reader, enum hf_http_kind kind,
                         const struct hf_http_limits *limits);
/* Free the reader's memory, and reset it to its initial state. */
void hf_http_reader_clear(struct hf_http_reader *reader);
/* Append received bytes. One call may add at most the size of the largest
 * allowed message. Then call hf_http_read until it returns HF_HTTP_MORE.
 * Errors: NOMEM, USAGE (too many bytes). */
enum hf_err hf_http_reader_add(struct hf_http_reader *reader, const void *data,
                               size_t size);
/* Discard the message that was returned last, and parse the next one. *message
 * is set if the result is HF_HTTP_PART or HF_HTTP_WHOLE. A reader without
 * buffered input holds no heap memory. */
enum hf_http_got hf_http_read(struct hf_http_reader *reader,
                              const struct hf_http_message **message);
/* After HF_HTTP_MORE: is the client waiting for "100 Continue" before it sends
 * the body? This returns true at most once for each request. */
bool hf_http_reader_must_continue(struct hf_http_reader *reader);
/* After HF_HTTP_MORE: has no byte of the next message arrived yet? */
bool hf_http_reader_is_empty(const struct hf_http_reader *reader);
/*
 * After HF_HTTP_WHOLE: free the body of the message to save memory. This may
 * move the rest of the message. The pointers in the message are updated, but
 * any copies of them become invalid.
 */
void hf_http_reader_drop_body(struct hf_http_reader *reader);

/* ---- writing ------------------------------------------------------------ */

/* A header to write. An array of headers ends with an entry whose name is
 * NULL. */
struct hf_http_header {
    const char *name;
    const char *value;
};

/*
 * Append a request. `target` is the path and the query, already percent-encoded
 * (see hf_http_add_encoded). `headers` may be NULL; Host and Content-Length are
 * added automatically. Errors: those of the buffer, and USAGE if the method,
 * the target or a header contains a byte that is not allowed there.
 */
enum hf_err hf_http_add_request(struct hf_buf *to, const char *method,
                                const char *target, const char *host,
                                const struct hf_http_header *headers,
                                const void *body, size_t body_size);
/* Append `text`, percent-encoding every byte except letters, digits and
 * "-._~/". */
enum hf_err hf_http_add_encoded(struct hf_buf *to, const char *text);

/*
 * Append the status line and headers of a response, and the empty line after
 * them. `body_size` becomes the Content-Length, except for status 204. If
 * `is_kept` is false, "Connection: close" is added. Errors: those of the
 * buffer, and USAGE if a header contains a byte that is not allowed there.
 */
enum hf_err hf_http_add_response(struct hf_buf *to, int status,
                                 const struct hf_http_header *headers,
                                 size_t body_size, bool is_kept);

#endif
