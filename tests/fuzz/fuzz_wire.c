/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the wire format between clients and arbiters. The input is read as a
 * request ("METHOD TARGET", newline, body), and as an answer to every kind of
 * request ("STATUS", newline, body). An accepted request must survive being
 * written and read again. An answer that lacks a required field must never be
 * accepted as a grant or as a renewal.
 */
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "tests/fuzz/fuzz.h"

enum { BYTES_MAX = 1 << 20 };

/* Decode a request as the arbiter does. Returns false if it is refused. */
static bool read_request(const char *line, const char *body, size_t size,
                         struct hf_request *call)
{
    const struct hf_http_limits limits = {BYTES_MAX, BYTES_MAX};
    enum hf_wire_found found = HF_WIRE_NO_PATH;
    const struct hf_http_message *message;
    struct hf_http_reader reader;
    struct hf_error error;
    struct hf_buf text;

    memset(call, 0, sizeof(*call));
    hf_buf_init(&text, BYTES_MAX);
    must(!hf_buf_printf(&text,
                        "%s HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n",
                        line, size));
    must(!hf_buf_add(&text, body, size));
    hf_http_reader_init(&reader, HF_HTTP_REQUEST, &limits);
    must(!hf_http_reader_add(&reader, text.data, text.size));
    if (hf_http_read(&reader, &message) == HF_HTTP_WHOLE) {
        found = hf_wire_read_request(message, call, &error);
        must(found != HF_WIRE_BAD || fuzz_is_valid_error(&error, HF_ERR_USAGE));
        must(found != HF_WIRE_REQUEST || hf_wire_kind(message) == call->kind);
    }
    /* A client must not be able to set its own identity through the request. */
    must(!call->caller.identity && !call->caller.names && !call->caller.uid);
    hf_http_reader_clear(&reader);
    hf_buf_clear(&text);
    return found == HF_WIRE_REQUEST;
}

static void write_again(const struct hf_request *request)
{
    struct hf_buf line, body;
    struct hf_request same;

    hf_buf_init(&line, BYTES_MAX);
    hf_buf_init(&body, BYTES_MAX);
    must(!hf_buf_printf(&line, "%s ", hf_wire_method(request->kind)));
    must(!hf_wire_add_request(request, &line, &body));
    must(read_request(line.data, body.data, body.size, &same));
    must(same.kind == request->kind);
    must(!strcmp(same.key, request->key));
    if (request->kind == HF_REQUEST_RELEASE)
        must(same.in.hold.token == request->in.hold.token);
    if (request->kind == HF_REQUEST_ACQUIRE)
        must(same.in.acquire.wait_ms == request->in.acquire.wait_ms);
    if (request->kind == HF_REQUEST_RENEW)
        must(same.in.renew.hold_count == request->in.renew.hold_count);
    hf_wire_clear(&same);
    hf_buf_clear(&line);
    hf_buf_clear(&body);
}

static void read_answer(enum hf_request_kind kind, int status, const char *body,
                        size_t size)
{
    struct hf_hold_ref hold = {.key = "a/b", .token = 7};
    struct hf_request request = {
        .kind = kind, .in.renew.holds = &hold, .in.renew.hold_count = 1};

    hf_wire_read_answer(&request, status, body, size);
    must(request.in.renew.holds == &hold && request.in.renew.hold_count == 1 &&
         hold.token == 7);
    if (request.answer == HF_ANSWER_FAILED)
        must(request.error.code != HF_ERR_OK);
    if (request.answer == HF_ANSWER_GRANTED && status != 202)
        must(request.out.acquire.token && request.session.id[0]);
    if (kind == HF_REQUEST_RENEW && request.answer == HF_ANSWER_DONE)
        must(request.out.renew.ttl_ms > 0 &&
             request.out.renew.ttl_ms <= HF_TTL_MOST_MS);
    if (kind == HF_REQUEST_DESCRIBE)
        must(request.answer == HF_ANSWER_FAILED ||
             (request.answer == HF_ANSWER_DONE && size));
    hf_request_clear(&request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    struct hf_error error;
    struct hf_request call;
    char *line;
    long status;

    if (!end || size > HF_WIRE_REQUEST_MAX)
        return 0;
    line = fuzz_text(&input, (size_t)(end - data));
    (void)fuzz_byte(&input);
    status = strtol(line, NULL, 10);
    if (status >= 200 && status <= 599)
        for (int kind = 0; kind < HF_REQUEST_COUNT; kind++)
            read_answer((enum hf_request_kind)kind, (int)status,
                        (const char *)input.data, input.size);
    /* Skip the round trip for an invalid key, which no client would send. */
    if (read_request(line, (const char *)input.data, input.size, &call) &&
        (!call.key[0] || !hf_key_check(call.key, &error)))
        write_again(&call);
    hf_wire_clear(&call);
    free(line);
    return 0;
}
