/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which messages http/http.h accepts and refuses. Most messages are tried
 * with their bytes split at every position.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "http/http.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/nth_malloc.h"

static const struct hf_http_limits limits = {.head_bytes_max = 300,
                                             .body_bytes_max = 100};

#define HOST "Host: a\r\n"
#define GET "GET / HTTP/1.1\r\n" HOST
#define POST "POST / HTTP/1.1\r\n" HOST
#define OK "HTTP/1.1 200 OK\r\n"

/* ---- describing a parsed message as one line of text --------------------- */

static void describe(const struct hf_http_message *message, struct hf_buf *to)
{
    const char *at = message->query;
    const char *name;
    const char *value;

    if (message->status)
        assert_int_equal(hf_buf_printf(to, "%d", message->status), 0);
    else
        assert_int_equal(
            hf_buf_printf(to, "%s %s", message->method, message->path), 0);
    while (hf_http_next_pair(&at, &name, &value))
        assert_int_equal(hf_buf_printf(to, " %s=%s", name, value), 0);
    at = message->headers;
    while (hf_http_next_pair(&at, &name, &value))
        assert_int_equal(hf_buf_printf(to, " %s:%s", name, value), 0);
    assert_int_equal(hf_buf_add_str(to, message->is_kept ? " [" : " close ["),
                     0);
}

/*
 * Feed `text` to a reader in two pieces, divided at `split`, and return a
 * description of the messages, which the caller frees. The parts of a chunked
 * response are joined.
 */
static char *read_split(enum hf_http_kind kind, const char *text, size_t size,
                        size_t split)
{
    const struct hf_http_message *message;
    struct hf_http_reader reader;
    bool is_open = false;
    struct hf_buf to;

    hf_buf_init(&to, 4096);
    hf_http_reader_init(&reader, kind, &limits);
    for (int half = 0; half < 2; half++) {
        enum hf_http_got got;

        assert_int_equal(hf_http_reader_add(&reader, half ? text + split : text,
                                            half ? size - split : split),
                         0);
        while ((got = hf_http_read(&reader, &message)) == HF_HTTP_PART ||
               got == HF_HTTP_WHOLE) {
            if (!is_open)
                describe(message, &to);
            assert_int_equal(hf_buf_add(&to, message->body, message->body_size),
                             0);
            is_open = got == HF_HTTP_PART;
            if (!is_open)
                assert_int_equal(hf_buf_add_str(&to, "]\n"), 0);
        }
        if (got == HF_HTTP_BAD && half == 1)
            assert_int_equal(
                hf_buf_printf(&to, "%d %s", reader.status, reader.why), 0);
        if (got == HF_HTTP_MORE && half == 1 &&
            !hf_http_reader_is_empty(&reader))
            assert_int_equal(hf_buf_add_str(&to, "..."), 0);
    }
    hf_http_reader_clear(&reader);
    assert_int_equal(hf_buf_add(&to, "", 0), 0);
    return hf_buf_take(&to);
}

static void expect_bytes(enum hf_http_kind kind, const char *text, size_t size,
                         const char *expected)
{
    for (size_t split = 0; split <= size; split++) {
        char *found = read_split(kind, text, size, split);

        if (strcmp(found, expected) != 0)
            fail_msg("split at %zu:\n%s\nis read as: %s\nexpected:   %s", split,
                     text, found, expected);
        free(found);
    }
}

static void expect(enum hf_http_kind kind, const char *text,
                   const char *expected)
{
    expect_bytes(kind, text, strlen(text), expected);
}

struct row {
    const char *text;
    const char *expected;
};

static void expect_rows(enum hf_http_kind kind, const struct row *rows)
{
    for (; rows->text; rows++)
        expect(kind, rows->text, rows->expected);
}

/* ---- requests ----------------------------------------------------------- */

static void a_dropped_body_leaves_the_head_and_the_next_request(void **state)
{
    static const char text[] =
        "POST /a?b=c HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc"
        "PUT /d HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\ne";
    const struct hf_http_message *message;
    struct hf_http_reader reader;

    (void)state;
    hf_http_reader_init(&reader, HF_HTTP_REQUEST, &limits);
    assert_int_equal(hf_http_reader_add(&reader, text, strlen(text)), 0);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_WHOLE);
    hf_http_reader_drop_body(&reader);
    hf_http_reader_drop_body(&reader);
    assert_int_equal(message->body_size, 0);
    assert_string_equal(message->path, "/a");
    assert_string_equal(hf_http_header(message, "Host"), "a");
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_WHOLE);
    assert_string_equal(message->path, "/d");
    assert_memory_equal(message->body, "e", 1);
    hf_http_reader_drop_body(&reader);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_MORE);
    assert_true(hf_http_reader_is_empty(&reader));
    hf_http_reader_clear(&reader);
}

static void valid_requests_are_read(void **state)
{
    static const struct row rows[] = {
        {GET "\r\n", "GET / Host:a []\n"},
        {"DELETE /v1/locks/a/b%2525/c+d?token=5&note=x%20%2F HTTP/1.1\r\n" HOST
         "\r\n",
         "DELETE /v1/locks/a/b%25/c+d token=5 note=x / Host:a []\n"},
        {"GET /a/?b=&c=%26%3d HTTP/1.1\r\n" HOST "\r\n",
         "GET /a/ b= c=&= Host:a []\n"},
        {"GET /? HTTP/1.1\r\n" HOST "\r\n", "GET / Host:a []\n"},
        {POST "Content-Length: 5\r\n\r\nhello",
         "POST / Host:a Content-Length:5 [hello]\n"},
        {POST "Content-Length: 0\r\n\r\n",
         "POST / Host:a Content-Length:0 []\n"},
        /* Two requests that arrive together. */
        {POST "Content-Length: 2\r\n\r\nhi" GET "\r\n",
         "POST / Host:a Content-Length:2 [hi]\nGET / Host:a []\n"},
        {GET "A:b\r\nC: \t d e\t \r\nF:\r\n\r\n",
         "GET / Host:a A:b C:d e F: []\n"},
        {GET "Connection: x, CLOSE\r\n\r\n",
         "GET / Host:a Connection:x, CLOSE close []\n"},
        {GET "Connection: closed\r\n\r\n",
         "GET / Host:a Connection:closed []\n"},
        {"GET / HTTP/1.0\r\n\r\n", "GET / close []\n"},
        {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
         "GET / Connection:keep-alive close []\n"},
        {"GET / HTTP/1.1\r\nHost: [::1]:80\r\n\r\n",
         "GET / Host:[::1]:80 []\n"},
        {POST "Expect: 100-continue\r\nContent-Length: 1\r\n\r\na",
         "POST / Host:a Expect:100-continue Content-Length:1 [a]\n"},
        {"", ""},
        {GET, "..."},
        {POST "Content-Length: 5\r\n\r\nhell", "..."},
        {0}};

    (void)state;
    expect_rows(HF_HTTP_REQUEST, rows);
}

#define LINE "400 the first line is not METHOD TARGET VERSION"
#define BAD_VERSION "400 the first line is not that of HTTP/1.1"
#define TWICE "400 a header occurs twice"
#define NAME "400 the name of a header is invalid"
#define LENGTH "400 Content-Length is not a number"
#define BOTH "400 Content-Length and Transfer-Encoding"
#define CRLF "400 a line does not end with CR LF"
#define IN_PATH "400 a character in the path must be encoded as %XX"
#define IN_QUERY "400 a character in the query must be encoded as %XX"
#define BAD_HOST "400 Host is missing or invalid"
#define CONTROL "400 a header has a control character"

static void invalid_first_lines_are_refused(void **state)
{
    static const struct row rows[] = {
        {"\r\n" GET "\r\n", "400 the first line is empty"},
        {"GET /\r\n\r\n", LINE},
        {"GET\r\n\r\n", LINE},
        {"GET / HTTP/1.1 \r\n" HOST "\r\n", BAD_VERSION},
        {"GET  / HTTP/1.1\r\n" HOST "\r\n", BAD_VERSION},
        {"GET / http/1.1\r\n" HOST "\r\n", BAD_VERSION},
        {"GET / HTTP/1.10\r\n" HOST "\r\n", BAD_VERSION},
        {"GET / HTTP/1.2\r\n" HOST "\r\n", "505 only HTTP/1.1 is supported"},
        {"GET / HTTP/3.0\r\n" HOST "\r\n", "505 only HTTP/1.1 is supported"},
        {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "505 only HTTP/1.1 is supported"},
        {" / HTTP/1.1\r\n" HOST "\r\n", "400 the method is invalid"},
        {"G\tT / HTTP/1.1\r\n" HOST "\r\n", "400 the method is invalid"},
        {"ABCDEFGHIJKLMNOPQ / HTTP/1.1\r\n" HOST "\r\n",
         "400 the method is invalid"},
        {"GET http://a/ HTTP/1.1\r\n" HOST "\r\n",
         "400 the target must be a path that begins with '/'"},
        {"CONNECT a:443 HTTP/1.1\r\n" HOST "\r\n",
         "400 the target must be a path that begins with '/'"},
        {"OPTIONS * HTTP/1.1\r\n" HOST "\r\n",
         "400 the target must be a path that begins with '/'"},
        {"GET /a\\b HTTP/1.1\r\n" HOST "\r\n", IN_PATH},
        {"GET /a#b HTTP/1.1\r\n" HOST "\r\n", IN_PATH},
        {"GET /\x01 HTTP/1.1\r\n" HOST "\r\n", IN_PATH},
        {"GET /\xc3\xa4 HTTP/1.1\r\n" HOST "\r\n", IN_PATH},
        {"GET /a%2Fb HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the path is invalid"},
        {"GET /%00 HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the path is invalid"},
        {"GET /%0d%0a HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the path is invalid"},
        {"GET /%4 HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the path is invalid"},
        {"GET /%g0 HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the path is invalid"},
        {"GET //a HTTP/1.1\r\n" HOST "\r\n",
         "400 the path has an empty segment, '.' or '..'"},
        {"GET /a/../b HTTP/1.1\r\n" HOST "\r\n",
         "400 the path has an empty segment, '.' or '..'"},
        {"GET /a/%2e%2E HTTP/1.1\r\n" HOST "\r\n",
         "400 the path has an empty segment, '.' or '..'"},
        {"GET /. HTTP/1.1\r\n" HOST "\r\n",
         "400 the path has an empty segment, '.' or '..'"},
        {"GET /?a=b+c HTTP/1.1\r\n" HOST "\r\n", IN_QUERY},
        {"GET /?a=\" HTTP/1.1\r\n" HOST "\r\n", IN_QUERY},
        {"GET /?a HTTP/1.1\r\n" HOST "\r\n",
         "400 the query is not NAME=VALUE&NAME=VALUE"},
        {"GET /?=a HTTP/1.1\r\n" HOST "\r\n",
         "400 the query is not NAME=VALUE&NAME=VALUE"},
        {"GET /?a=1& HTTP/1.1\r\n" HOST "\r\n",
         "400 the query is not NAME=VALUE&NAME=VALUE"},
        {"GET /?a=1&&b=2 HTTP/1.1\r\n" HOST "\r\n",
         "400 the query is not NAME=VALUE&NAME=VALUE"},
        {"GET /?a=%0 HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the query is invalid"},
        {"GET /?a%00=1 HTTP/1.1\r\n" HOST "\r\n",
         "400 a %XX in the query is invalid"},
        {"GET /?a=1&%61=2 HTTP/1.1\r\n" HOST "\r\n",
         "400 a parameter occurs twice in the query"},
        {0}};

    (void)state;
    expect_rows(HF_HTTP_REQUEST, rows);
}

/*
 * Each of these has been used for request smuggling: it made a proxy and a
 * server disagree on where a request ends, or on its host.
 */
static void smuggled_requests_are_refused(void **state)
{
    static const struct row rows[] = {
        {POST
         "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
         BOTH},
        {POST
         "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n",
         BOTH},
        {POST "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
         "411 a request needs a Content-Length"},
        {POST "Transfer-Encoding: identity\r\n\r\n",
         "411 a request needs a Content-Length"},
        {POST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", NAME},
        {POST "Transfer-Encoding\t: chunked\r\n\r\n0\r\n\r\n", NAME},
        {POST "X: x\r\n Transfer-Encoding: chunked\r\n\r\n",
         "400 a header continues on the next line"},
        {POST "X: x\rTransfer-Encoding: chunked\r\n\r\n", CONTROL},
        {POST "X: x\nTransfer-Encoding: chunked\r\n\r\n", CRLF},
        {POST "Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello", TWICE},
        {POST "Content-Length: 5\r\ncontent-length: 6\r\n\r\nhello", TWICE},
        {POST "Content-Length: 5, 5\r\n\r\nhello", LENGTH},
        {POST "Content-Length: +5\r\n\r\nhello", LENGTH},
        {POST "Content-Length: -5\r\n\r\nhello", LENGTH},
        {POST "Content-Length: 0x5\r\n\r\nhello", LENGTH},
        {POST "Content-Length: 05\r\n\r\nhello", LENGTH},
        {POST "Content-Length: 5 5\r\n\r\nhello", LENGTH},
        {POST "Content-Length:\r\n\r\n", LENGTH},
        {POST "Content-Length: 18446744073709551621\r\n\r\nhello", LENGTH},
        {POST "Content-Length: 99999999999999999\r\n\r\n",
         "413 the body is too large"},
        {POST "Content-Length: 101\r\n\r\n", "413 the body is too large"},
        {GET "Host: b\r\n\r\n", TWICE},
        {GET "Authorization: a\r\nAuthorization: b\r\n\r\n", TWICE},
        {"GET / HTTP/1.1\r\n\r\n", BAD_HOST},
        {"GET / HTTP/1.1\r\nHost:\r\n\r\n", BAD_HOST},
        {"GET / HTTP/1.1\r\nHost: a, b\r\n\r\n", BAD_HOST},
        {"GET / HTTP/1.1\r\nHost: a@b\r\n\r\n", BAD_HOST},
        {"GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", BAD_HOST},
        {"GET / HTTP/1.0\r\nHost: a b\r\n\r\n", BAD_HOST},
        {GET ": x\r\n\r\n", NAME},
        {GET "x\r\n\r\n", NAME},
        {GET "x y: z\r\n\r\n", NAME},
        {GET "x\x80: z\r\n\r\n", NAME},
        {GET "x: \x7f\r\n\r\n", CONTROL},
        {GET "x: y\n\r\n", CRLF},
        {GET "\n", CRLF},
        {"\n", CRLF},
        {"GET / HTTP/1.1\n" HOST "\r\n", CRLF},
        {GET "Expect: 100\r\n\r\n", "417 Expect is not 100-continue"},
        /* The first request is valid and is read; the second is refused. */
        {GET "\r\n" GET "x\r\n\r\n", "GET / Host:a []\n" NAME},
        {0}};
    static const char nul[] = GET "x: a\0b\r\n\r\n";

    (void)state;
    expect_rows(HF_HTTP_REQUEST, rows);
    expect_bytes(HF_HTTP_REQUEST, nul, sizeof(nul) - 1, CONTROL);
}

static void long_messages_are_refused(void **state)
{
    char text[1024];
    char many[4096] = GET;
    size_t size = strlen(many);
    const struct hf_http_limits wide = {.head_bytes_max = 4096};
    const struct hf_http_message *message;
    struct hf_http_reader reader;

    (void)state;
    /*
     * A head of exactly 300 bytes, the limit in these tests, is still accepted.
     */
    (void)snprintf(text, sizeof(text), GET "x: %0*d\r\n\r\n", 268, 0);
    assert_int_equal(strlen(text), 300);
    {
        char *found = read_split(HF_HTTP_REQUEST, text, 300, 300);

        assert_memory_equal(found, "GET / Host:a x:000", 18);
        free(found);
    }
    (void)snprintf(text, sizeof(text), GET "x: %0*d\r\n\r\n", 269, 0);
    expect(HF_HTTP_REQUEST, text, "431 the headers are too long");
    (void)snprintf(text, sizeof(text), GET "x: %0*d", 400, 0);
    expect(HF_HTTP_REQUEST, text, "431 the headers are too long");
    (void)snprintf(text, sizeof(text), "GET /%0*d HTTP/1.1\r\n\r\n", 290, 0);
    expect(HF_HTTP_REQUEST, text, "414 the first line is too long");
    (void)snprintf(text, sizeof(text), "%0*d", 400, 0);
    expect(HF_HTTP_REQUEST, text, "414 the first line is too long");
    for (int i = 0; i < 64; i++)
        size +=
            (size_t)snprintf(many + size, sizeof(many) - size, "x%d:\r\n", i);
    (void)snprintf(many + size, sizeof(many) - size, "\r\n");
    hf_http_reader_init(&reader, HF_HTTP_REQUEST, &wide);
    assert_int_equal(hf_http_reader_add(&reader, many, strlen(many)), 0);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_BAD);
    assert_int_equal(reader.status, 431);
    hf_http_reader_clear(&reader);
}

/* ---- responses ---------------------------------------------------------- */

static void responses_are_read(void **state)
{
    static const struct row rows[] = {
        {OK "Content-Length: 2\r\n\r\nhi", "200 Content-Length:2 [hi]\n"},
        {"HTTP/1.1 204 No Content\r\n\r\n" OK "Content-Length: 0\r\n\r\n",
         "204 []\n200 Content-Length:0 []\n"},
        {"HTTP/1.1 503 \r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
         "503 Content-Length:0 Connection:close close []\n"},
        {"HTTP/1.1 409\r\nContent-Length: 0\r\n\r\n",
         "409 Content-Length:0 []\n"},
        /*
         * In a response a header may be repeated, because proxies add headers
         * like Via.
         */
        {OK "Via: a\r\nVia: b\r\nContent-Length: 0\r\n\r\n",
         "200 Via:a Via:b Content-Length:0 []\n"},
        {OK "Transfer-Encoding: chunked\r\n\r\n"
            "2\r\nhi\r\n0B\r\n1\r\n4567\r\n\r\n\r\n0\r\n\r\n" OK
            "Content-Length: 0\r\n\r\n",
         "200 Transfer-Encoding:chunked [hi1\r\n4567\r\n\r\n]\n"
         "200 Content-Length:0 []\n"},
        {OK "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
         "200 Transfer-Encoding:chunked []\n"},
        {OK "\r\nhi", "400 a response needs a Content-Length"},
        {OK "Content-Length: 1\r\nContent-Length: 1\r\n\r\n1", TWICE},
        {OK "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", BOTH},
        {OK "Transfer-Encoding: gzip, chunked\r\n\r\n",
         "400 Transfer-Encoding is not chunked"},
        {"HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
         "400 Transfer-Encoding is not chunked"},
        {"HTTP/1.1 204 None\r\nContent-Length: 1\r\n\r\n1",
         "400 this status cannot have a body"},
        {"HTTP/1.1 100 Continue\r\n\r\n", "400 the status is invalid"},
        {"HTTP/1.1 600 Odd\r\n\r\n", "400 the status is invalid"},
        {"HTTP/1.1 2000\r\n\r\n", "400 the status is invalid"},
        {"HTTP/1.1 2x0 OK\r\n\r\n", "400 the status is not a number"},
        {"HTTP/1.1\r\n\r\n", "400 the first line is not VERSION STATUS"},
        {"HTTP/2.0 200 OK\r\n\r\n", "505 only HTTP/1.1 is supported"},
        {GET "\r\n", "400 the first line is not VERSION STATUS"},
        {"http/1.1 200 OK\r\n\r\n", BAD_VERSION},
        {0}};
    static const char *const chunks[] = {
        "2;x=y\r\nhi\r\n", "\r\nhi\r\n",       "-2\r\nhi\r\n", "2 \r\nhi\r\n",
        "2\nhi\r\n",       "2\rxhi\r\n",       "2\r\nhi\n",    "2\r\nhi!\r\n",
        "00000002\r\nhi",  "0\r\nA: b\r\n\r\n"};

    (void)state;
    expect_rows(HF_HTTP_RESPONSE, rows);
    for (size_t i = 0; i < sizeof(chunks) / sizeof(chunks[0]); i++) {
        char text[128];
        char *found;

        (void)snprintf(text, sizeof(text),
                       OK "Transfer-Encoding: chunked\r\n\r\n%s", chunks[i]);
        for (size_t split = 0; split <= strlen(text); split++) {
            found = read_split(HF_HTTP_RESPONSE, text, strlen(text), split);
            assert_non_null(strstr(found, "400 a chunk is invalid"));
            free(found);
        }
    }
}

static void a_stream_comes_in_parts(void **state)
{
    const struct hf_http_message *message;
    struct hf_http_reader reader;
    struct hf_buf chunk;

    (void)state;
    hf_http_reader_init(&reader, HF_HTTP_RESPONSE, &limits);
    assert_int_equal(hf_http_reader_add(&reader,
                                        OK "Transfer-Encoding: chunked\r\n\r\n",
                                        strlen(OK) + 30),
                     0);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_MORE);
    /* The chunks add up to much more than the reader's limit for one body. */
    for (int i = 0; i < 1000; i++) {
        hf_buf_init(&chunk, 100);
        assert_int_equal(hf_buf_add_str(&chunk, "8\r\n{\"a\":1}\n\r\n"), 0);
        assert_int_equal(hf_http_reader_add(&reader, chunk.data, chunk.size),
                         0);
        assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_PART);
        assert_int_equal(message->status, 200);
        assert_string_equal(hf_http_header(message, "transfer-encoding"),
                            "chunked");
        assert_int_equal(message->body_size, 8);
        assert_memory_equal(message->body, "{\"a\":1}\n", 8);
        hf_buf_clear(&chunk);
        assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_MORE);
    }
    hf_http_reader_clear(&reader);
}

/* ---- writing ------------------------------------------------------------ */

static void what_is_written_can_be_read(void **state)
{
    static const struct hf_http_header headers[] = {{"A", "b c"}, {0}};
    struct hf_buf to;
    struct hf_buf target;

    (void)state;
    hf_buf_init(&to, 1000);
    hf_buf_init(&target, 1000);
    assert_int_equal(hf_buf_add_str(&target, "/v1/"), 0);
    assert_int_equal(hf_http_add_encoded(&target, "a/b%20/c +\xc3\xa4?"), 0);
    assert_string_equal(target.data, "/v1/a/b%2520/c%20%2B%C3%A4%3F");
    assert_int_equal(
        hf_http_add_request(&to, "PUT", target.data, "a", headers, "hello", 5),
        0);
    expect(HF_HTTP_REQUEST, to.data,
           "PUT /v1/a/b%20/c +\xc3\xa4? Host:a A:b c Content-Length:5 "
           "[hello]\n");
    hf_buf_reset(&to);
    assert_int_equal(
        hf_http_add_request(&to, "GET", "/?a=b", "a", NULL, NULL, 0), 0);
    expect(HF_HTTP_REQUEST, to.data, "GET / a=b Host:a []\n");
    hf_buf_reset(&to);
    assert_int_equal(hf_http_add_response(&to, 409, headers, 2, false), 0);
    assert_int_equal(hf_buf_add_str(&to, "hi"), 0);
    expect(HF_HTTP_RESPONSE, to.data,
           "409 A:b c Content-Length:2 Connection:close close [hi]\n");
    hf_buf_clear(&to);
    hf_buf_clear(&target);
}

static void a_header_cannot_add_another(void **state)
{
    static const struct hf_http_header bad[][2] = {{{"A", "b\r\nC: d"}, {0}},
                                                   {{"A", "b\n"}, {0}},
                                                   {{"A:", "b"}, {0}},
                                                   {{"", "b"}, {0}}};
    static const char *const targets[] = {"", "a", "/a b", "/a\r\nB: c"};
    struct hf_buf to;

    (void)state;
    hf_buf_init(&to, 1000);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(hf_http_add_response(&to, 200, bad[i], 0, true),
                         HF_ERR_USAGE);
        assert_int_equal(
            hf_http_add_request(&to, "GET", "/", "a", bad[i], NULL, 0),
            HF_ERR_USAGE);
        assert_int_equal(
            hf_http_add_request(&to, "GET", targets[i], "a", NULL, NULL, 0),
            HF_ERR_USAGE);
    }
    assert_int_equal(
        hf_http_add_request(&to, "GET", "/", "a\r\nB: c", NULL, NULL, 0),
        HF_ERR_USAGE);
    assert_int_equal(hf_http_add_request(&to, "G T", "/", "a", NULL, NULL, 0),
                     HF_ERR_USAGE);
    hf_buf_clear(&to);
}

/* ---- memory ------------------------------------------------------------- */

static void an_empty_reader_uses_no_memory(void **state)
{
    const struct hf_http_message *message;
    struct hf_http_reader reader;

    (void)state;
    hf_http_reader_init(&reader, HF_HTTP_REQUEST, &limits);
    assert_int_equal(hf_http_reader_add(&reader, GET "\r\n", strlen(GET) + 2),
                     0);
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_WHOLE);
    assert_null(hf_http_header(message, "A"));
    assert_string_equal(hf_http_header(message, "HOST"), "a");
    assert_false(hf_http_next_pair(&(const char *){message->query},
                                   &(const char *){NULL},
                                   &(const char *){NULL}));
    assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_MORE);
    assert_true(hf_http_reader_is_empty(&reader));
    assert_null(reader.bytes.data);
    hf_http_reader_clear(&reader);
}

static void each_allocation_may_fail(void **state)
{
    (void)state;
    for (unsigned int n = 1;; n++) {
        const struct hf_http_message *message;
        struct hf_http_reader reader;
        struct hf_buf to;
        enum hf_err err;

        hf_http_reader_init(&reader, HF_HTTP_REQUEST, &limits);
        hf_buf_init(&to, 1000);
        nth_malloc_fail(n);
        err = hf_http_add_request(&to, "POST", "/", "a", NULL, to.data, 0);
        if (!err)
            err = hf_http_reader_add(&reader, to.data, to.size);
        if (!err)
            assert_int_equal(hf_http_read(&reader, &message), HF_HTTP_WHOLE);
        hf_buf_clear(&to);
        hf_http_reader_clear(&reader);
        if (!nth_malloc_end()) {
            assert_int_equal(err, HF_ERR_OK);
            assert_int_equal(n, 3);
            break;
        }
        assert_int_equal(err, HF_ERR_NOMEM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(valid_requests_are_read),
        cmocka_unit_test(a_dropped_body_leaves_the_head_and_the_next_request),
        cmocka_unit_test(invalid_first_lines_are_refused),
        cmocka_unit_test(smuggled_requests_are_refused),
        cmocka_unit_test(long_messages_are_refused),
        cmocka_unit_test(responses_are_read),
        cmocka_unit_test(a_stream_comes_in_parts),
        cmocka_unit_test(what_is_written_can_be_read),
        cmocka_unit_test(a_header_cannot_add_another),
        cmocka_unit_test(an_empty_reader_uses_no_memory),
        cmocka_unit_test(each_allocation_may_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
