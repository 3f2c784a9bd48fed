/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and validates the first line and the headers; see http_head.h. */
#include "http/http_head.h"

#include <string.h>
#include <strings.h>

#include "base/hex.h"

/* The numbers of headers and of query parameters are limited because the check
 * for duplicates takes quadratic time. A browser and proxies together send
 * about 30 headers. */
enum { HEADERS_MAX = 64, PARAMETERS_MAX = 16, METHOD_MAX = 16 };

/*
 * Is `c` allowed in the part of a message that `where` names? TOKEN is "token"
 * in RFC 9110. PATH is "pchar" in RFC 3986, plus '/' and '%'. VALUE allows
 * tabs, and every byte that is not a control character.
 */
static bool is_in(char c, enum hf_http_in where)
{
    unsigned char byte = (unsigned char)c;

    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
        (c >= '0' && c <= '9'))
        return true;
    if (where == HF_HTTP_IN_VALUE)
        return c == '\t' || (byte >= ' ' && byte != 0x7f);
    return c && strchr(where == HF_HTTP_IN_TOKEN ? "!#$%&'*+-.^_`|~"
                                                 : "-._~!$&'()*+,;=:@/%",
                       c);
}

bool hf_http_is_in(const char *text, size_t size, enum hf_http_in where)
{
    for (size_t i = 0; i < size; i++)
        if (!is_in(text[i], where))
            return false;
    return true;
}

static int fail(const char **why, int status, const char *text)
{
    *why = text;
    return status;
}

/* ---- the target of a request -------------------------------------------- */

/* Percent-decode [from, end) into `to`, which may equal `from`. Returns the end
 * of the output, or NULL if an escape is malformed, or encodes a control
 * character or the character `refused`. */
static char *percent_decode(char *to, const char *from, const char *end,
                            char refused)
{
    while (from < end) {
        char c = *from++;

        if (c == '%') {
            int high = from < end ? hf_hex_any_case(from[0]) : -1;
            int low =
                high >= 0 && from + 1 < end ? hf_hex_any_case(from[1]) : -1;

            if (low < 0)
                return NULL;
            c = (char)(high * 16 + low);
            from += 2;
            if ((unsigned char)c < ' ' || c == 0x7f || c == refused)
                return NULL;
        }
        *to++ = c;
    }
    return to;
}

/*
 * Does the path contain "//", or a segment that is "." or ".."? We refuse such
 * paths because a proxy normalizes them before it applies its access rules, and
 * so would see a different path than we do.
 */
static bool has_unnormalized_segment(const char *path)
{
    while (*path) {
        size_t size = strcspn(++path, "/");

        if ((size == 0 && *path) || (size == 1 && path[0] == '.') ||
            (size == 2 && path[0] == '.' && path[1] == '.'))
            return true;
        path += size;
    }
    return false;
}

/*
 * Does an earlier pair have the same name? `first` is the start of the list of
 * pairs, and `name` points to a name in that list.
 */
static bool is_repeated(const char *first, const char *name)
{
    while (first < name) {
        if (!strcasecmp(first, name))
            return true;
        first += strlen(first) + 1;
        first += strlen(first) + 1;
    }
    return false;
}

/* Convert a query such as "a=1&b=2", which ends at `end`, to a list of pairs in
 * place. */
static int read_query(char *query, char *end, const char **why)
{
    char *to = query;
    const char *from = query;
    unsigned int count = 0;

    while (from < end) {
        const char *stop = memchr(from, '&', (size_t)(end - from));
        const char *equal;
        char *name = to;

        if (!stop)
            stop = end;
        equal = memchr(from, '=', (size_t)(stop - from));
        if (!equal || equal == from || stop + 1 == end)
            return fail(why, 400, "the query is not NAME=VALUE&NAME=VALUE");
        if (++count > PARAMETERS_MAX)
            return fail(why, 400, "the query has too many parameters");
        to = percent_decode(to, from, equal, '\0');
        if (to) {
            *to++ = '\0';
            to = percent_decode(to, equal + 1, stop, '\0');
        }
        if (!to)
            return fail(why, 400, "a %XX in the query is invalid");
        *to++ = '\0';
        if (is_repeated(query, name))
            return fail(why, 400, "a parameter occurs twice in the query");
        from = stop + 1;
    }
    /*
     * End the list with a second NUL. The pairs take at most one byte more than
     * the query did, and there is room because " HTTP/1.1" follows the query.
     */
    *to = '\0';
    return 0;
}

static int read_target(struct hf_http_head *head, char *data, char *target,
                       char *end, const char **why)
{
    char *query = memchr(target, '?', (size_t)(end - target));
    char *path_end = query ? query : end;
    char *decoded;

    if (target == end || *target != '/')
        return fail(why, 400, "the target must be a path that begins with '/'");
    if (!hf_http_is_in(target, (size_t)(path_end - target), HF_HTTP_IN_PATH))
        return fail(why, 400, "a character in the path must be encoded as %XX");
    decoded = percent_decode(target, target, path_end, '/');
    if (!decoded)
        return fail(why, 400, "a %XX in the path is invalid");
    *decoded = '\0';
    if (has_unnormalized_segment(target))
        return fail(why, 400, "the path has an empty segment, '.' or '..'");
    head->path = (size_t)(target - data);
    head->query = (size_t)(decoded - data);
    if (!query)
        return 0;
    query++;
    /* Refuse a literal '+', which some programs decode as a space and others as
     * a plus sign. */
    for (const char *c = query; c < end; c++)
        if (*c == '+' || (*c != '?' && !is_in(*c, HF_HTTP_IN_PATH)))
            return fail(why, 400,
                        "a character in the query must be encoded as %XX");
    head->query = (size_t)(query - data);
    return read_query(query, end, why);
}

/* ---- the first line ----------------------------------------------------- */

static int read_version(struct hf_http_head *head, const char *version,
                        size_t size, const char **why)
{
    if (size != 8 || memcmp(version, "HTTP/", 5) != 0 || version[6] != '.')
        return fail(why, 400, "the first line is not that of HTTP/1.1");
    if (version[5] != '1' || (version[7] != '0' && version[7] != '1'))
        return fail(why, 505, "only HTTP/1.1 is supported");
    head->is_1_0 = version[7] == '0';
    head->is_kept = !head->is_1_0;
    return 0;
}

static int read_request_line(struct hf_http_head *head, char *data, char *end,
                             const char **why)
{
    char *target = memchr(data, ' ', (size_t)(end - data));
    char *version =
        target ? memchr(target + 1, ' ', (size_t)(end - target - 1)) : NULL;
    int status;

    if (!version)
        return fail(why, 400, "the first line is not METHOD TARGET VERSION");
    status = read_version(head, version + 1, (size_t)(end - version - 1), why);
    if (status)
        return status;
    if (target == data || target - data > METHOD_MAX ||
        !hf_http_is_in(data, (size_t)(target - data), HF_HTTP_IN_TOKEN))
        return fail(why, 400, "the method is invalid");
    *target++ = '\0';
    head->method = 0;
    return read_target(head, data, target, version, why);
}

static int read_status_line(struct hf_http_head *head, const char *data,
                            const char *end, const char **why)
{
    int status;

    if (end - data < 12 || data[8] != ' ')
        return fail(why, 400, "the first line is not VERSION STATUS");
    status = read_version(head, data, 8, why);
    if (status)
        return status;
    for (int i = 9; i < 12; i++) {
        if (data[i] < '0' || data[i] > '9')
            return fail(why, 400, "the status is not a number");
        head->status = head->status * 10 + (data[i] - '0');
    }
    if (head->status < 200 || head->status > 599 ||
        (end - data > 12 && data[12] != ' ') ||
        !hf_http_is_in(data + 12, (size_t)(end - data - 12), HF_HTTP_IN_VALUE))
        return fail(why, 400, "the status is invalid");
    return 0;
}

/* ---- headers ------------------------------------------------------------ */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* Convert the header lines in [from, end) to a list of pairs that starts at
 * `first`. */
static int read_headers(char *first, const char *from, const char *end,
                        enum hf_http_kind kind, const char **why)
{
    char *to = first;
    unsigned int count = 0;

    while (from < end) {
        const char *next =
            (const char *)memchr(from, '\n', (size_t)(end - from)) + 1;
        const char *stop = next - 2;
        const char *colon = memchr(from, ':', (size_t)(stop - from));
        const char *value;
        char *name = to;

        if (++count > HEADERS_MAX)
            return fail(why, 431, "there are too many headers");
        if (is_blank(*from))
            return fail(why, 400, "a header continues on the next line");
        if (!colon || colon == from ||
            !hf_http_is_in(from, (size_t)(colon - from), HF_HTTP_IN_TOKEN))
            return fail(why, 400, "the name of a header is invalid");
        value = colon + 1;
        while (value < stop && is_blank(*value))
            value++;
        while (stop > value && is_blank(stop[-1]))
            stop--;
        if (!hf_http_is_in(value, (size_t)(stop - value), HF_HTTP_IN_VALUE))
            return fail(why, 400, "a header has a control character");
        memmove(to, from, (size_t)(colon - from));
        to += colon - from;
        *to++ = '\0';
        memmove(to, value, (size_t)(stop - value));
        to += stop - value;
        *to++ = '\0';
        if (kind == HF_HTTP_REQUEST && is_repeated(first, name))
            return fail(why, 400, "a header occurs twice");
        from = next;
    }
    *to = '\0';
    return 0;
}

static bool has_word(const char *list, const char *word)
{
    size_t size = strlen(word);

    while (*list) {
        size_t item;

        list += strspn(list, " \t,");
        item = strcspn(list, " \t,");
        if (item == size && !strncasecmp(list, word, size))
            return true;
        list += item;
    }
    return false;
}

static bool read_length(const char *text, uint64_t *length)
{
    size_t size = strlen(text);

    /* A number of up to 18 digits cannot overflow. A leading zero is refused
     * because some parsers would read the number as octal. */
    if (size == 0 || size > 18 || strspn(text, "0123456789") != size ||
        (text[0] == '0' && size > 1))
        return false;
    *length = 0;
    for (; *text; text++)
        *length = *length * 10 + (uint64_t)(*text - '0');
    return true;
}

static bool is_host(const char *host)
{
    size_t size = strlen(host);

    return size > 0 && size <= 255 &&
           strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                        "0123456789-._:[]") == size;
}

/* The values of the headers that the parser itself must interpret. */
struct framing {
    const char *host;
    const char *length;
    const char *coding;
    const char *expect;
};

static int find_framing(struct hf_http_head *head, const char *headers,
                        struct framing *framing, const char **why)
{
    const char *name;
    const char *value;

    while (hf_http_next_pair(&headers, &name, &value)) {
        const char **to = NULL;

        if (!strcasecmp(name, "host"))
            to = &framing->host;
        else if (!strcasecmp(name, "content-length"))
            to = &framing->length;
        else if (!strcasecmp(name, "transfer-encoding"))
            to = &framing->coding;
        else if (!strcasecmp(name, "connection") && has_word(value, "close"))
            head->is_kept = false;
        else if (!strcasecmp(name, "expect"))
            to = &framing->expect;
        if (to && *to)
            return fail(why, 400, "a header occurs twice");
        if (to)
            *to = value;
    }
    if (framing->length && framing->coding)
        return fail(why, 400, "Content-Length and Transfer-Encoding");
    if (framing->length && !read_length(framing->length, &head->body_size))
        return fail(why, 400, "Content-Length is not a number");
    return 0;
}

static int check_request(struct hf_http_head *head,
                         const struct framing *framing, const char **why)
{
    if (framing->coding)
        return fail(why, 411, "a request needs a Content-Length");
    if (framing->host ? !is_host(framing->host) : !head->is_1_0)
        return fail(why, 400, "Host is missing or invalid");
    if (framing->expect && strcasecmp(framing->expect, "100-continue") != 0)
        return fail(why, 417, "Expect is not 100-continue");
    head->is_expecting = framing->expect && !head->is_1_0;
    return 0;
}

static int check_response(struct hf_http_head *head,
                          const struct framing *framing, const char **why)
{
    if (head->status == 204 || head->status == 304) {
        if (framing->coding || (head->status == 204 && head->body_size > 0))
            return fail(why, 400, "this status cannot have a body");
        head->body_size = 0;
        return 0;
    }
    if (framing->coding) {
        if (strcasecmp(framing->coding, "chunked") != 0 || head->is_1_0)
            return fail(why, 400, "Transfer-Encoding is not chunked");
        head->is_chunked = true;
    } else if (!framing->length) {
        return fail(why, 400, "a response needs a Content-Length");
    }
    return 0;
}

int hf_http_head_read(struct hf_http_head *head, enum hf_http_kind kind,
                      char *data, size_t size, const char **why)
{
    struct framing framing = {0};
    char *line_end = memchr(data, '\n', size);
    char *headers = line_end + 1;
    int status;

    *head = (struct hf_http_head){.headers = (size_t)(headers - data)};
    status = kind == HF_HTTP_REQUEST
                 ? read_request_line(head, data, line_end - 1, why)
                 : read_status_line(head, data, line_end - 1, why);
    if (!status)
        status = read_headers(headers, headers, data + size - 2, kind, why);
    if (!status)
        status = find_framing(head, headers, &framing, why);
    if (status)
        return status;
    return kind == HF_HTTP_REQUEST ? check_request(head, &framing, why)
                                   : check_response(head, &framing, why);
}
