/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The incremental parser for HTTP messages; see http.h. It finds the head and
 * the body of each message, and leaves the contents of the head to http_head.c.
 */
#include "http/http.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "http/http_head.h"

/* ---- the message -------------------------------------------------------- */

bool hf_http_next_pair(const char **at, const char **name, const char **value)
{
    if (!**at)
        return false;
    *name = *at;
    *value = *name + strlen(*name) + 1;
    *at = *value + strlen(*value) + 1;
    return true;
}

const char *hf_http_header(const struct hf_http_message *message,
                           const char *name)
{
    const char *at = message->headers;
    const char *this;
    const char *value;

    while (hf_http_next_pair(&at, &this, &value))
        if (!strcasecmp(this, name))
            return value;
    return NULL;
}

/* ---- the reader --------------------------------------------------------- */

enum phase {
    IN_HEAD,
    IN_BODY,
    IN_CHUNK_SIZE,
    IN_CHUNK,
    AFTER_CHUNK,
    AFTER_LAST_CHUNK,
    COMPLETE, /* the whole message has been returned to the caller */
    BROKEN
};

void hf_http_reader_init(struct hf_http_reader *reader, enum hf_http_kind kind,
                         const struct hf_http_limits *limits)
{
    *reader = (struct hf_http_reader){.kind = kind, .limits = *limits};
    hf_buf_init(&reader->bytes,
                2 * (limits->head_bytes_max + limits->body_bytes_max));
}

void hf_http_reader_clear(struct hf_http_reader *reader)
{
    hf_buf_clear(&reader->bytes);
    hf_http_reader_init(reader, reader->kind, &reader->limits);
}

enum hf_err hf_http_reader_add(struct hf_http_reader *reader, const void *data,
                               size_t size)
{
    return hf_buf_add(&reader->bytes, data, size);
}

bool hf_http_reader_is_empty(const struct hf_http_reader *reader)
{
    return reader->bytes.size == 0;
}

bool hf_http_reader_must_continue(struct hf_http_reader *reader)
{
    bool is_waiting = reader->phase == IN_BODY && reader->head.is_expecting;

    reader->head.is_expecting = false;
    return is_waiting;
}

static enum hf_http_got reject_message(struct hf_http_reader *reader,
                                       int status, const char *why)
{
    reader->phase = BROKEN;
    reader->status = status;
    reader->why = why;
    return HF_HTTP_BAD;
}

/* Remove the bytes in [from, to). */
static void remove_bytes(struct hf_buf *bytes, size_t from, size_t to)
{
    if (from == to)
        return;
    memmove(bytes->data + from, bytes->data + to, bytes->size - to);
    bytes->size -= to - from;
    bytes->data[bytes->size] = '\0';
}

/* Remove from the buffer the message or part that was returned last. */
static void discard_returned(struct hf_http_reader *reader)
{
    size_t from = reader->phase == COMPLETE ? 0 : reader->head_size;

    remove_bytes(&reader->bytes, from, reader->head_size + reader->body_size);
    reader->body_size = 0;
    if (reader->phase != COMPLETE)
        return;
    reader->phase = IN_HEAD;
    reader->head_size = reader->seen = reader->line = 0;
    if (reader->bytes.size == 0)
        hf_buf_clear(&reader->bytes);
}

/* Search for the empty line that ends the head. The lines are checked in order,
 * so that the result does not depend on how the input was split into reads. */
static enum hf_http_got find_head(struct hf_http_reader *reader)
{
    const char *data = reader->bytes.data;
    size_t size = reader->bytes.size;

    while (reader->seen < size) {
        const char *end =
            memchr(data + reader->seen, '\n', size - reader->seen);
        size_t line = reader->line;

        reader->seen = end ? (size_t)(end - data) + 1 : size;
        if (reader->seen > reader->limits.head_bytes_max)
            return line == 0 ? reject_message(reader, 414,
                                              "the first line is too long")
                             : reject_message(reader, 431,
                                              "the headers are too long");
        if (!end)
            return HF_HTTP_MORE;
        if (end == data + line || end[-1] != '\r')
            return reject_message(reader, 400,
                                  "a line does not end with CR LF");
        reader->line = reader->seen;
        if (reader->seen - line > 2)
            continue;
        if (line == 0)
            return reject_message(reader, 400, "the first line is empty");
        reader->head_size = reader->seen;
        return HF_HTTP_WHOLE;
    }
    return HF_HTTP_MORE;
}

static enum hf_http_got read_head(struct hf_http_reader *reader)
{
    enum hf_http_got got = find_head(reader);
    const char *why = NULL;
    int status;

    if (got != HF_HTTP_WHOLE)
        return got;
    status = hf_http_head_read(&reader->head, reader->kind, reader->bytes.data,
                               reader->head_size, &why);
    if (status)
        return reject_message(reader, status, why);
    if (reader->head.body_size > reader->limits.body_bytes_max)
        return reject_message(reader, 413, "the body is too large");
    reader->phase = reader->head.is_chunked ? IN_CHUNK_SIZE : IN_BODY;
    return HF_HTTP_WHOLE;
}

/* ---- chunks ------------------------------------------------------------- */

/* Parse the line with the size of a chunk, "HEX CR LF". Chunk extensions are
 * refused. Returns the length of the line, 0 if it is incomplete, or -1 if it
 * is invalid. */
static int read_chunk_size(const char *from, size_t size, size_t *chunk)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    size_t at = 0;

    *chunk = 0;
    for (; at < size && from[at] != '\r'; at++) {
        const char *digit = from[at] ? strchr(digits, from[at]) : NULL;

        if (!digit || at == 7)
            return -1;
        *chunk = *chunk * 16 + (size_t)(digit - digits) % 16;
    }
    if (at + 1 >= size)
        return at < size && at == 0 ? -1 : 0;
    return at > 0 && from[at + 1] == '\n' ? (int)at + 2 : -1;
}

/* Parse CR LF. Returns 2, or 0 if the input is incomplete, or -1 if it is
 * invalid. */
static int read_line_end(const char *from, size_t size)
{
    if (size < 2)
        return size == 1 && from[0] != '\r' ? -1 : 0;
    return from[0] == '\r' && from[1] == '\n' ? 2 : -1;
}

/* Parse the next element of a chunked body at the offset `from`. Payload bytes
 * are moved down to the offset *to, which is advanced. Returns the number of
 * bytes consumed, 0 if more input is needed, or -1 if the input is invalid. */
static int read_chunk_step(struct hf_http_reader *reader, size_t from,
                           size_t *to)
{
    char *data = reader->bytes.data;
    size_t left = reader->bytes.size - from;
    int used;

    switch ((enum phase)reader->phase) {
    case IN_CHUNK_SIZE:
        used = read_chunk_size(data + from, left, &reader->chunk_left);
        if (used > 0)
            reader->phase = reader->chunk_left ? IN_CHUNK : AFTER_LAST_CHUNK;
        return used;
    case IN_CHUNK:
        if (left > reader->chunk_left)
            left = reader->chunk_left;
        memmove(data + *to, data + from, left);
        *to += left;
        reader->chunk_left -= left;
        if (reader->chunk_left == 0)
            reader->phase = AFTER_CHUNK;
        return (int)left;
    case AFTER_CHUNK:
    case AFTER_LAST_CHUNK: /* trailers are refused */
        used = read_line_end(data + from, left);
        if (used > 0)
            reader->phase =
                reader->phase == AFTER_CHUNK ? IN_CHUNK_SIZE : COMPLETE;
        return used;
    case IN_HEAD:
    case IN_BODY:
    case COMPLETE:
    case BROKEN:
        break;
    }
    return 0;
}

static enum hf_http_got read_chunks(struct hf_http_reader *reader)
{
    size_t from = reader->head_size;
    size_t to = from;
    int used = 1;

    while (used > 0 && reader->phase != COMPLETE) {
        used = read_chunk_step(reader, from, &to);
        if (used > 0)
            from += (size_t)used;
    }
    remove_bytes(&reader->bytes, to, from);
    reader->body_size = to - reader->head_size;
    if (used < 0)
        return reject_message(reader, 400, "a chunk is invalid");
    if (reader->phase == COMPLETE)
        return HF_HTTP_WHOLE;
    return reader->body_size > 0 ? HF_HTTP_PART : HF_HTTP_MORE;
}

/* ---- whole messages ------------------------------------------------------ */

static void set_message(struct hf_http_reader *reader)
{
    const struct hf_http_head *head = &reader->head;
    const char *data = reader->bytes.data;
    bool is_request = reader->kind == HF_HTTP_REQUEST;

    reader->message = (struct hf_http_message){
        .method = is_request ? data + head->method : "",
        .path = is_request ? data + head->path : "",
        .query = is_request ? data + head->query : "",
        .headers = data + head->headers,
        .status = head->status,
        .body = data + reader->head_size,
        .body_size = reader->body_size,
        .is_kept = head->is_kept,
    };
}

void hf_http_reader_drop_body(struct hf_http_reader *reader)
{
    struct hf_buf *bytes = &reader->bytes;
    char *data;

    hf_assert(reader->phase == COMPLETE);
    remove_bytes(bytes, reader->head_size,
                 reader->head_size + reader->body_size);
    reader->body_size = 0;
    data = realloc(bytes->data, bytes->size + 1);
    if (data) {
        bytes->data = data;
        bytes->capacity = bytes->size + 1;
    }
    set_message(reader);
}

enum hf_http_got hf_http_read(struct hf_http_reader *reader,
                              const struct hf_http_message **message)
{
    enum hf_http_got got;

    if (reader->phase == BROKEN)
        return HF_HTTP_BAD;
    discard_returned(reader);
    if (reader->phase == IN_HEAD) {
        got = read_head(reader);
        if (got != HF_HTTP_WHOLE)
            return got;
    }
    if (reader->phase == IN_BODY) {
        size_t size = (size_t)reader->head.body_size;

        if (reader->bytes.size - reader->head_size < size)
            return HF_HTTP_MORE;
        reader->body_size = size;
        reader->phase = COMPLETE;
        got = HF_HTTP_WHOLE;
    } else {
        got = read_chunks(reader);
    }
    if (got == HF_HTTP_PART || got == HF_HTTP_WHOLE) {
        set_message(reader);
        *message = &reader->message;
    }
    return got;
}
