/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the HTTP reader. The input is read as responses if it begins with
 * "HTTP/", and otherwise as requests. The result must not depend on how the
 * bytes are split into pieces. An accepted request must survive being written
 * and read again.
 */
#include <string.h>

#include "http/http.h"
#include "tests/fuzz/fuzz.h"

static const struct hf_http_limits limits = {.head_bytes_max = 1000,
                                             .body_bytes_max = 500};

/*
 * Append a description of the message to `to`, so that results can be compared.
 */
static void describe(const struct hf_http_message *message, struct hf_buf *to)
{
    const char *pairs[] = {message->query, message->headers};
    const char *name;
    const char *value;

    must(!hf_buf_printf(to, "%s %s %d %d\n", message->method, message->path,
                        message->status, message->is_kept));
    for (int i = 0; i < 2; i++)
        while (hf_http_next_pair(&pairs[i], &name, &value)) {
            must(*name != '\0');
            must(!hf_buf_printf(to, "%s=%s\n", name, value));
        }
}

static bool has_control(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            return true;
    return false;
}

/*
 * Serialize an accepted request, and check that parsing the result gives the
 * same request.
 */
static void write_again(const struct hf_http_message *message)
{
    const struct hf_http_message *same;
    struct hf_http_reader reader;
    struct hf_buf target;
    struct hf_buf to;
    const char *at = message->query;
    const char *name;
    const char *value;

    must(message->path[0] == '/' && !has_control(message->path));
    hf_buf_init(&target, 10000);
    hf_buf_init(&to, 20000);
    must(!hf_http_add_encoded(&target, message->path));
    for (char mark = '?'; hf_http_next_pair(&at, &name, &value); mark = '&') {
        must(!has_control(name) && !has_control(value));
        must(!hf_buf_add(&target, &mark, 1));
        must(!hf_http_add_encoded(&target, name));
        must(!hf_buf_add_str(&target, "="));
        must(!hf_http_add_encoded(&target, value));
    }
    must(!hf_http_add_request(&to, message->method, target.data, "a", NULL,
                              message->body, message->body_size));
    hf_http_reader_init(&reader, HF_HTTP_REQUEST,
                        &(struct hf_http_limits){10000, 10000});
    must(!hf_http_reader_add(&reader, to.data, to.size));
    must(hf_http_read(&reader, &same) == HF_HTTP_WHOLE);
    must(!strcmp(same->method, message->method));
    must(!strcmp(same->path, message->path));
    must(same->body_size == message->body_size);
    must(!same->body_size ||
         !memcmp(same->body, message->body, same->body_size));
    at = message->query;
    for (const char *same_at = same->query;
         hf_http_next_pair(&at, &name, &value);) {
        const char *same_name, *same_value;

        must(hf_http_next_pair(&same_at, &same_name, &same_value) &&
             !strcmp(same_name, name) && !strcmp(same_value, value));
    }
    hf_http_reader_clear(&reader);
    hf_buf_clear(&target);
    hf_buf_clear(&to);
}

/*
 * Feed the input to a reader in pieces of `step` bytes, and describe its
 * messages in `to`. Returns the HTTP status with which the reader has rejected
 * the input, or 0.
 */
static int read_all(const uint8_t *data, size_t size, size_t step,
                    struct hf_buf *to)
{
    enum hf_http_kind kind = size >= 5 && !memcmp(data, "HTTP/", 5)
                                 ? HF_HTTP_RESPONSE
                                 : HF_HTTP_REQUEST;
    const struct hf_http_message *message;
    struct hf_http_reader reader;
    enum hf_http_got got = HF_HTTP_MORE;
    bool is_open = false;
    int status;

    hf_http_reader_init(&reader, kind, &limits);
    for (size_t at = 0; at < size && got != HF_HTTP_BAD; at += step) {
        must(!hf_http_reader_add(&reader, data + at,
                                 size - at < step ? size - at : step));
        while ((got = hf_http_read(&reader, &message)) == HF_HTTP_PART ||
               got == HF_HTTP_WHOLE) {
            must(got == HF_HTTP_WHOLE || kind == HF_HTTP_RESPONSE);
            if (!is_open)
                describe(message, to);
            must(!hf_buf_add(to, message->body, message->body_size));
            is_open = got == HF_HTTP_PART;
            if (kind == HF_HTTP_REQUEST)
                write_again(message);
        }
    }
    status = got == HF_HTTP_BAD ? reader.status : 0;
    must(!status || (status >= 400 && status <= 505 && reader.why));
    must(got == HF_HTTP_BAD || !hf_http_reader_is_empty(&reader) ||
         !reader.bytes.data);
    hf_http_reader_clear(&reader);
    return status;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t steps[] = {1, 7, 0};
    struct hf_buf whole;
    int status;

    if (size > limits.head_bytes_max + limits.body_bytes_max)
        size = limits.head_bytes_max + limits.body_bytes_max;
    hf_buf_init(&whole, 100000);
    status = read_all(data, size, size + 1, &whole);
    steps[2] = size / 2 + 1;
    for (size_t i = 0; i < 3; i++) {
        struct hf_buf split;

        hf_buf_init(&split, 100000);
        must(read_all(data, size, steps[i], &split) == status);
        /*
         * `whole` and `split` describe the messages that were read from the
         * unsplit and from the split input. They must be equal, except for an
         * invalid response: how much of a chunked body is delivered before the
         * error depends on how the input was split.
         */
        must(split.size == whole.size
                 ? !whole.size || !memcmp(split.data, whole.data, whole.size)
                 : status == 400 && size >= 5 && !memcmp(data, "HTTP/", 5));
        hf_buf_clear(&split);
    }
    hf_buf_clear(&whole);
    return 0;
}
