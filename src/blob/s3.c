/* SPDX-License-Identifier: Apache-2.0 */
/* Sends signed S3 requests with libcurl, and explains answers; see s3.h. */
#include "blob/s3.h"

#include "base/file.h"
#include "http/curl.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/*
 * A header line of an answer is ignored if it has HEADER_LINE_MAX bytes or
 * more. The longest value that we need is a lock key, of up to 512 bytes.
 */
enum { HEADER_LINE_MAX = 4096 };

/* A request fails after IDLE_LIMIT_S without a byte in either direction. */
enum { CONNECT_LIMIT_MS = 10000, IDLE_LIMIT_S = 60 };

/* AWS's own clients pause for no longer than this. */
#define RETRY_AFTER_MAX hf_duration_ms(20000)

struct hf_s3 {
    struct hf_sys *sys;
    const struct hf_s3_config *config;
    const char *user_agent;
    CURL *easy;
    CURLSH *pool;
    char error_text[CURL_ERROR_SIZE];
    struct hf_duration retry_after; /* of the last answer */
};

/* State that the callbacks of one request share. */
struct transfer {
    struct hf_s3 *s3;
    const struct hf_s3_call *call;
    struct hf_s3_answer *answer;
    uint64_t at; /* position in the body */
    bool has_paused;
    bool has_no_memory;
    int read_errno;
};

/* ---- callbacks ---------------------------------------------------------- */

static uint64_t body_size(const struct hf_s3_body *body)
{
    return body->size + body->tail_size;
}

/*
 * Write a byte to `pause_fd` to report that half of the body was sent, and wait
 * for a byte from `pause_fd` before sending the rest.
 */
static void pause_at_half(struct transfer *transfer)
{
    int fd = transfer->call->body->pause_fd;
    char byte = 0;

    transfer->has_paused = true;
    if (send(fd, &byte, 1, MSG_NOSIGNAL) == 1)
        (void)TEMP_FAILURE_RETRY(read(fd, &byte, 1));
}

static size_t read_callback(char *to, size_t size, size_t count, void *context)
{
    struct transfer *transfer = context;
    const struct hf_s3_body *body = transfer->call->body;
    uint64_t half = body_size(body) / 2;
    size_t room = size * count;
    ssize_t got;

    if (body->pause_fd >= 0 && !transfer->has_paused) {
        if (transfer->at >= half)
            pause_at_half(transfer);
        else if (room > half - transfer->at)
            room = (size_t)(half - transfer->at);
    }
    if (transfer->at < body->size) {
        if (room > body->size - transfer->at)
            room = (size_t)(body->size - transfer->at);
        got = pread(body->fd, to, room, (off_t)transfer->at);
        if (got <= 0) {
            transfer->read_errno = got < 0 ? errno : EIO;
            return CURL_READFUNC_ABORT;
        }
    } else {
        size_t done = (size_t)(transfer->at - body->size);

        if (room > body->tail_size - done)
            room = body->tail_size - done;
        if (room)
            memcpy(to, body->tail + done, room);
        got = (ssize_t)room;
    }
    transfer->at += (uint64_t)got;
    return (size_t)got;
}

static int rewind_body(void *context, curl_off_t offset, int origin)
{
    struct transfer *transfer = context;

    if (origin != SEEK_SET || offset < 0 ||
        (uint64_t)offset > body_size(transfer->call->body))
        return CURL_SEEKFUNC_FAIL;
    transfer->at = (uint64_t)offset;
    return CURL_SEEKFUNC_OK;
}

static bool is_needed_header(const char *name, size_t size)
{
    static const char *const wanted[] = {"etag",
                                         "content-length",
                                         "content-type",
                                         "last-modified",
                                         "x-amz-bucket-region",
                                         "x-amz-version-id",
                                         "date",
                                         "location"};

    if (size > 16 && !strncasecmp(name, "x-amz-meta-lock-", 16))
        return true;
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
        if (size == strlen(wanted[i]) && !strncasecmp(name, wanted[i], size))
            return true;
    return false;
}

static size_t header_callback(char *from, size_t size, size_t count,
                              void *context)
{
    struct transfer *transfer = context;
    size_t length = size * count;
    char line[HEADER_LINE_MAX];
    char *colon;

    /*
     * A status line starts a new block of headers. Discard any earlier block,
     * which belonged to a "100 Continue" or came from a proxy.
     */
    if (length >= 5 && !memcmp(from, "HTTP/", 5))
        hf_s3_headers_clear(&transfer->answer->headers);
    colon = memchr(from, ':', length);
    if (!colon || length >= sizeof(line) ||
        !is_needed_header(from, (size_t)(colon - from)))
        return length;
    memcpy(line, from, length);
    line[length] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    line[colon - from] = '\0';
    /* Ignore headers with invalid values. */
    if (hf_s3_headers_add(&transfer->answer->headers, line,
                          line + (colon - from) + 1, NULL) == HF_ERR_NOMEM) {
        transfer->has_no_memory = true;
        return 0;
    }
    return length;
}

static size_t write_callback(char *from, size_t size, size_t count,
                             void *context)
{
    struct transfer *transfer = context;
    size_t length = size * count;
    long status = 0;

    curl_easy_getinfo(transfer->s3->easy, CURLINFO_RESPONSE_CODE, &status);
    if (transfer->call->to_fd >= 0 && status / 100 == 2) {
        transfer->answer->write_errno =
            hf_write_all(transfer->call->to_fd, from, length);
        return transfer->answer->write_errno ? 0 : length;
    }
    if (!hf_buf_add(&transfer->answer->body, from, length))
        return length;
    transfer->has_no_memory = transfer->answer->body.failed == HF_ERR_NOMEM;
    return 0;
}

/* ---- the request -------------------------------------------------------- */

enum hf_err hf_s3_new(struct hf_sys *sys, const struct hf_s3_config *config,
                      const char *user_agent, struct hf_s3 **s3,
                      struct hf_error *error)
{
    struct hf_s3 *new;

    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot initialize libcurl");
    new = malloc(sizeof(*new));
    if (new)
        *new = (struct hf_s3){.sys = sys,
                              .config = config,
                              .user_agent = user_agent,
                              .easy = curl_easy_init()};
    if (!new || !new->easy) {
        free(new);
        curl_global_cleanup();
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for S3");
    }
    new->pool = hf_curl_pool_new();
    if (!new->pool) {
        hf_s3_free(new);
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for S3");
    }
    *s3 = new;
    return HF_ERR_OK;
}

void hf_s3_free(struct hf_s3 *s3)
{
    if (!s3)
        return;
    curl_easy_cleanup(s3->easy);
    curl_share_cleanup(s3->pool);
    free(s3);
    curl_global_cleanup();
}

/*
 * Build the list of request headers for libcurl; NULL on failure. The entries
 * "Accept:" and "Content-Type:" suppress libcurl's default values.
 */
static struct curl_slist *make_header_list(const struct hf_s3_headers *headers)
{
    struct curl_slist *list = curl_slist_append(NULL, "Accept:");
    bool is_complete = list && (hf_s3_headers_find(headers, "content-type") ||
                                curl_slist_append(list, "Content-Type:"));

    for (size_t i = 0; i < headers->count && is_complete; i++) {
        const char *value = headers->values[i];
        char line[2 * HEADER_LINE_MAX + 1];

        /* curl sends a header without a value if it is given as "name;". */
        is_complete =
            snprintf(line, sizeof(line), "%s%s%s", headers->names[i],
                     *value ? ": " : ";", value) < (int)sizeof(line) &&
            curl_slist_append(list, line);
    }
    if (is_complete)
        return list;
    curl_slist_free_all(list);
    return NULL;
}

static bool set_request(struct hf_s3 *s3, struct transfer *transfer,
                        const char *url, struct curl_slist *list)
{
    const struct hf_s3_call *call = transfer->call;
    CURL *easy = s3->easy;
    CURLcode bad = CURLE_OK;
    const struct hf_curl_options options = {.url = url,
                                            .allows_http = true,
                                            .ca_file = s3->config->ca_bundle,
                                            .why = s3->error_text};

    if (!hf_curl_set_up(easy, &options))
        return false;
    bad |= curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS,
                            (long)CONNECT_LIMIT_MS);
    bad |= curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
    bad |= curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, (long)IDLE_LIMIT_S);
    bad |= curl_easy_setopt(easy, CURLOPT_USERAGENT, s3->user_agent);
    /* A key may contain "a/../b"; for S3 that is an ordinary name. */
    bad |= curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
    bad |= curl_easy_setopt(easy, CURLOPT_HTTPHEADER, list);
    bad |= curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, header_callback);
    bad |= curl_easy_setopt(easy, CURLOPT_HEADERDATA, transfer);
    bad |= curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, write_callback);
    bad |= curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer);
    if (!strcmp(call->method, "HEAD")) {
        bad |= curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
    } else if (call->body) {
        bad |= curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
        bad |= curl_easy_setopt(easy, CURLOPT_READFUNCTION, read_callback);
        bad |= curl_easy_setopt(easy, CURLOPT_READDATA, transfer);
        bad |= curl_easy_setopt(easy, CURLOPT_SEEKFUNCTION, rewind_body);
        bad |= curl_easy_setopt(easy, CURLOPT_SEEKDATA, transfer);
        bad |= curl_easy_setopt(easy, CURLOPT_INFILESIZE_LARGE,
                                (curl_off_t)body_size(call->body));
    } else if (strcmp(call->method, "GET") != 0) {
        bad |= curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method);
    }
    return bad == CURLE_OK;
}

static void record_failure(struct hf_s3 *s3, struct transfer *transfer,
                           CURLcode result)
{
    struct hf_s3_answer *answer = transfer->answer;
    curl_off_t sent_after = 0;

    /*
     * libcurl reports when it began to send the request, or 0 if it never had a
     * connection.
     */
    curl_easy_getinfo(s3->easy, CURLINFO_PRETRANSFER_TIME_T, &sent_after);
    answer->sent = sent_after > 0 ? HF_S3_UNKNOWN : HF_S3_NOT_SENT;
    if (transfer->read_errno)
        snprintf(answer->why, sizeof(answer->why),
                 "cannot read the data to send: %s",
                 strerror(transfer->read_errno));
    else if (answer->body.failed == HF_ERR_USAGE)
        snprintf(answer->why, sizeof(answer->why),
                 "the answer is longer than %d bytes", HF_S3_ANSWER_MAX);
    else
        snprintf(answer->why, sizeof(answer->why), "%s",
                 hf_curl_why(result, s3->error_text));
}

/*
 * Run one transfer. Network failures are recorded in *answer; only NOMEM is
 * returned. The caller clears the answer in any case.
 */
static enum hf_err perform(struct hf_s3 *s3, const struct hf_s3_call *call,
                           const char *url, const struct hf_s3_headers *headers,
                           struct hf_s3_answer *answer, struct hf_error *error)
{
    struct transfer transfer = {.s3 = s3, .call = call, .answer = answer};
    struct curl_slist *list = make_header_list(headers);
    CURLcode result;
    long status = 0;

    *answer = (struct hf_s3_answer){.sent = HF_S3_NOT_SENT};
    hf_buf_init(&answer->body, HF_S3_ANSWER_MAX);
    s3->error_text[0] = '\0';
    curl_easy_reset(s3->easy);
    if (!list || !hf_curl_renew(&s3->easy, s3->pool) ||
        !set_request(s3, &transfer, url, list)) {
        curl_slist_free_all(list);
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for a request");
    }
    result = curl_easy_perform(s3->easy);
    curl_easy_getinfo(s3->easy, CURLINFO_RESPONSE_CODE, &status);
    s3->retry_after =
        hf_duration_min(hf_curl_retry_after(s3->easy), RETRY_AFTER_MAX);
    if (result == CURLE_OK && status) {
        answer->sent = HF_S3_ANSWERED;
        answer->status = (int)status;
    } else {
        record_failure(s3, &transfer, result);
    }
    curl_slist_free_all(list);
    if (transfer.has_no_memory)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for an answer");
    return HF_ERR_OK;
}

void hf_s3_answer_clear(struct hf_s3_answer *answer)
{
    hf_s3_headers_clear(&answer->headers);
    hf_buf_clear(&answer->body);
}

struct hf_sys *hf_s3_sys(const struct hf_s3 *s3)
{
    return s3->sys;
}

void hf_s3_back_off(struct hf_s3 *s3, unsigned int retry)
{
    unsigned int ms = retry > 5 ? 3000 : 100u << (retry - 1);
    uint16_t random_part = 0;

    /* Without a random number, wait for the full time. */
    if (s3->sys->random(s3->sys, &random_part, sizeof(random_part)) < 0)
        random_part = 0;
    ms -= ms / 2 * random_part / UINT16_MAX;
    poll(NULL, 0, (int)(ms + hf_duration_to_ms_up(s3->retry_after)));
}

/* ---- signing ------------------------------------------------------------ */

static enum hf_err sign(struct hf_s3 *s3, const struct hf_s3_call *call,
                        const struct hf_s3_url *address,
                        struct hf_s3_headers *headers, struct hf_error *error)
{
    const struct hf_s3_config *config = s3->config;
    const struct hf_s3_signer signer = {
        .access_key = config->access_key,
        .secret_key = config->secret_key,
        .session_token = config->session_token,
        .region = config->region,
    };
    enum hf_err failed =
        hf_s3_headers_add(headers, "host", address->host, error);

    /* This comes first, so that a checksum from the user replaces it. */
    if (!failed && call->body && call->body->md5[0])
        failed =
            hf_s3_headers_add(headers, "content-md5", call->body->md5, error);
    for (size_t i = 0; call->headers && i < call->headers->count && !failed;
         i++)
        failed = hf_s3_headers_add(headers, call->headers->names[i],
                                   call->headers->values[i], error);
    for (size_t i = 0; i < HF_S3_OWN_HEADERS && !failed; i++)
        if (call->own_headers[i][1])
            failed = hf_s3_headers_add(headers, call->own_headers[i][0],
                                       call->own_headers[i][1], error);
    if (failed)
        return failed;
    return hf_s3_sign(
        &signer, call->method, address->path, call->query ? call->query : "",
        call->payload_hash ? call->payload_hash : HF_S3_HASH_OF_NOTHING,
        s3->sys->wall(s3->sys), headers, error);
}

enum hf_err hf_s3_send(struct hf_s3 *s3, const struct hf_s3_call *call,
                       struct hf_s3_answer *answer, struct hf_error *error)
{
    struct hf_s3_headers headers = {.count = 0};
    struct hf_s3_url address;
    enum hf_err failed =
        hf_s3_url_make(s3->config, call->name, &address, error);

    if (failed)
        return failed;
    if (call->query) {
        size_t size = strlen(address.url);
        size_t room = sizeof(address.url) - size;

        if ((size_t)snprintf(address.url + size, room, "?%s", call->query) >=
            room)
            return hf_error_set(error, HF_ERR_USAGE, "the URL is too long");
    }
    failed = sign(s3, call, &address, &headers, error);
    if (!failed) {
        failed = perform(s3, call, address.url, &headers, answer, error);
        if (failed)
            hf_s3_answer_clear(answer);
    }
    hf_s3_headers_clear(&headers);
    return failed;
}

/* ---- answers ------------------------------------------------------------ */

/* Copy the text of the XML element `name` from an error answer, truncated to
 * fit. A missing element gives "". Control characters are not escaped here;
 * hf_error_set does that. */
static void read_element(const struct hf_s3_answer *answer, const char *name,
                         char *to, size_t room)
{
    char open[32];
    const char *at;

    snprintf(open, sizeof(open), "<%s>", name);
    at = answer->body.size ? strstr(answer->body.data, open) : NULL;
    at = at ? at + strlen(open) : "";
    snprintf(to, room, "%.*s", (int)strcspn(at, "<"), at);
}

enum hf_s3_outcome hf_s3_classify(const struct hf_s3_answer *answer)
{
    char code[64];

    switch (answer->sent) {
    case HF_S3_NOT_SENT:
        return HF_S3_RETRYABLE;
    case HF_S3_UNKNOWN:
        return HF_S3_MAYBE_DONE;
    case HF_S3_ANSWERED:
        break;
    }
    switch (answer->status) {
    case 400:
        /* AWS sends this, and not 408, if an upload has stalled. */
        read_element(answer, "Code", code, sizeof(code));
        return strcmp(code, "RequestTimeout") ? HF_S3_REFUSED : HF_S3_RETRYABLE;
    case 412:
    case 409:
        return HF_S3_CONFLICT;
    case 404:
        read_element(answer, "Code", code, sizeof(code));
        return strcmp(code, "NoSuchBucket") ? HF_S3_ABSENT : HF_S3_REFUSED;
    case 501:
        return HF_S3_REFUSED;
    case 408:
    case 429:
        return HF_S3_MAYBE_DONE;
    default: /* all others are classified below */
        break;
    }
    if (answer->status / 100 == 2)
        return HF_S3_DONE;
    /* 500, 502, 503, 504 ...: the request may have been executed. */
    return answer->status / 100 == 5 ? HF_S3_MAYBE_DONE : HF_S3_REFUSED;
}

/* A hint for the user, chosen by the error code of the store or the HTTP
 * status. */
static const char *hint_of(int status, const char *code)
{
    static const struct {
        const char *code;
        int status;
        const char *hint;
    } hints[] = {
        {"NoSuchBucket", 0, "the bucket does not exist"},
        {"SignatureDoesNotMatch", 0,
         "the secret key does not match the access key id, or a proxy changed "
         "the request"},
        {"InvalidAccessKeyId", 0, "the store does not know this access key id"},
        {"ExpiredToken", 0, "the session token has expired"},
        {"RequestTimeTooSkewed", 0,
         "the clocks of this host and of the store differ too much"},
        {"AuthorizationHeaderMalformed", 0,
         "the region is wrong (AWS_REGION, --region)"},
        {"XAmzContentSHA256Mismatch", 0,
         "the data was corrupted on its way, or the file changed while it was "
         "sent"},
        {"BadDigest", 0,
         "the data was corrupted on its way, or the file changed while it was "
         "sent"},
        {"EntityTooLarge", 0,
         "the store does not accept objects of this size in one request"},
        {NULL, 403,
         "permission denied (without permission to list the bucket, a missing "
         "object gives the same error)"},
        {NULL, 501,
         "the store does not support conditional writes, so it cannot be "
         "fenced"},
        {NULL, 301, "the bucket is in another region"},
        {NULL, 307, "the bucket is in another region, or was just created"},
        {"", 400, "the store rejected the request as invalid (wrong region?)"},
        {NULL, 404, "the object or bucket does not exist"},
    };

    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++)
        if ((!hints[i].code || !strcmp(hints[i].code, code)) &&
            (!hints[i].status || hints[i].status == status))
            return hints[i].hint;
    return NULL;
}

static enum hf_err error_of(const struct hf_s3_answer *answer)
{
    switch (hf_s3_classify(answer)) {
    case HF_S3_DONE:
        return HF_ERR_INTERNAL;
    case HF_S3_RETRYABLE:
        return HF_ERR_UNAVAILABLE;
    case HF_S3_MAYBE_DONE:
        return HF_ERR_UNSETTLED;
    case HF_S3_ABSENT:
    case HF_S3_CONFLICT:
        return HF_ERR_REJECTED;
    case HF_S3_REFUSED:
        break;
    }
    if (answer->status == 501)
        return HF_ERR_UNFENCED;
    if (answer->status == 403 || answer->status == 401)
        return HF_ERR_DENIED;
    return answer->status / 100 == 3 ? HF_ERR_CONFIG : HF_ERR_REJECTED;
}

enum hf_err hf_s3_explain(const struct hf_s3 *s3, const struct hf_s3_name *name,
                          const struct hf_s3_answer *answer,
                          struct hf_error *error)
{
    const char *region =
        hf_s3_headers_find(&answer->headers, "x-amz-bucket-region");
    enum hf_err err = error_of(answer);
    struct hf_s3_url address;
    const char *hint;
    char message[200];
    char code[64];

    if (hf_s3_url_make(s3->config, name, &address, NULL))
        address.host[0] = '\0';
    if (answer->sent != HF_S3_ANSWERED)
        return hf_error_set(error, err, "s3://%s/%.200s at %.200s: %s",
                            name->bucket, name->key, address.host, answer->why);
    read_element(answer, "Code", code, sizeof(code));
    read_element(answer, "Message", message, sizeof(message));
    hint = hint_of(answer->status, code);
    if (region && strcmp(region, s3->config->region) != 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "s3://%s: the bucket is in region %.64s, but the "
                            "request was for %s (AWS_REGION, --region)",
                            name->bucket, region, s3->config->region);
    return hf_error_set(error, err,
                        "s3://%s/%.200s at %.200s: %s%sHTTP %d%s%s%s%s",
                        name->bucket, name->key, address.host, hint ? hint : "",
                        hint ? ": " : "", answer->status, code[0] ? " " : "",
                        code, message[0] ? ": " : "", message);
}
