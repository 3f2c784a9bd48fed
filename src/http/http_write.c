/* SPDX-License-Identifier: Apache-2.0 */
/* Formats HTTP requests and responses; see http.h. */
#include <string.h>

#include "http/http.h"
#include "http/http_head.h"

/* Return the reason phrase for a status. It is only informative, since clients
 * use the number. */
static const char *phrase(int status)
{
    switch (status) {
    case 200:
        return "OK";
    case 201:
        return "Created";
    case 202:
        return "Accepted";
    case 204:
        return "No Content";
    case 400:
        return "Bad Request";
    case 401:
        return "Unauthorized";
    case 403:
        return "Forbidden";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 408:
        return "Request Timeout";
    case 409:
        return "Conflict";
    case 410:
        return "Gone";
    case 411:
        return "Length Required";
    case 412:
        return "Precondition Failed";
    case 413:
        return "Content Too Large";
    case 414:
        return "URI Too Long";
    case 417:
        return "Expectation Failed";
    case 423:
        return "Locked";
    case 429:
        return "Too Many Requests";
    case 431:
        return "Request Header Fields Too Large";
    case 500:
        return "Internal Server Error";
    case 503:
        return "Service Unavailable";
    case 504:
        return "Gateway Timeout";
    case 505:
        return "HTTP Version Not Supported";
    default:
        return status < 400 ? "Done" : "Refused";
    }
}

/* Append the headers after validating them. A line break in a value would allow
 * the injection of other headers, or of a whole message. */
static enum hf_err add_headers(struct hf_buf *to,
                               const struct hf_http_header *headers)
{
    for (; headers && headers->name; headers++) {
        size_t name = strlen(headers->name);
        size_t value = strlen(headers->value);

        if (name == 0 ||
            !hf_http_is_in(headers->name, name, HF_HTTP_IN_TOKEN) ||
            !hf_http_is_in(headers->value, value, HF_HTTP_IN_VALUE))
            return HF_ERR_USAGE;
        (void)hf_buf_add(to, headers->name, name);
        (void)hf_buf_add(to, ": ", 2);
        (void)hf_buf_add(to, headers->value, value);
        (void)hf_buf_add(to, "\r\n", 2);
    }
    return to->failed;
}

enum hf_err hf_http_add_encoded(struct hf_buf *to, const char *text)
{
    static const char digits[] = "0123456789ABCDEF";

    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;
        char code[3] = {'%', digits[c / 16], digits[c % 16]};
        bool is_plain = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') ||
                        (c >= 'a' && c <= 'z') || strchr("-._~/", c);

        (void)hf_buf_add(to, is_plain ? text : code, is_plain ? 1 : 3);
    }
    return to->failed;
}

enum hf_err hf_http_add_request(struct hf_buf *to, const char *method,
                                const char *target, const char *host,
                                const struct hf_http_header *headers,
                                const void *body, size_t body_size)
{
    const struct hf_http_header first[] = {{"Host", host}, {0}};
    size_t size = strlen(target);

    if (!*method || !hf_http_is_in(method, strlen(method), HF_HTTP_IN_TOKEN) ||
        *target != '/' || strcspn(target, " \t") != size ||
        !hf_http_is_in(target, size, HF_HTTP_IN_VALUE))
        return HF_ERR_USAGE;
    (void)hf_buf_printf(to, "%s %s HTTP/1.1\r\n", method, target);
    if (add_headers(to, first) == HF_ERR_USAGE ||
        add_headers(to, headers) == HF_ERR_USAGE)
        return HF_ERR_USAGE;
    if (body_size > 0 || !strcmp(method, "POST") || !strcmp(method, "PUT"))
        (void)hf_buf_printf(to, "Content-Length: %zu\r\n", body_size);
    (void)hf_buf_add(to, "\r\n", 2);
    return hf_buf_add(to, body, body_size);
}

enum hf_err hf_http_add_response(struct hf_buf *to, int status,
                                 const struct hf_http_header *headers,
                                 size_t body_size, bool is_kept)
{
    (void)hf_buf_printf(to, "HTTP/1.1 %d %s\r\n", status, phrase(status));
    if (add_headers(to, headers) == HF_ERR_USAGE)
        return HF_ERR_USAGE;
    if (status != 204)
        (void)hf_buf_printf(to, "Content-Length: %zu\r\n", body_size);
    if (!is_kept)
        (void)hf_buf_add_str(to, "Connection: close\r\n");
    return hf_buf_add(to, "\r\n", 2);
}
