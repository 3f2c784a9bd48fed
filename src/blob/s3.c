/* SPDX-License-Identifier: Apache-2.0 */
#include "blob/s3.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct hf_s3 {
    struct hf_sys *sys;
    const struct hf_s3_config *config;
    struct hf_s3_http *http;
};

enum hf_err hf_s3_new(struct hf_sys *sys, const struct hf_s3_config *config,
                      const char *user_agent, struct hf_s3 **s3,
                      struct hf_error *error)
{
    struct hf_s3_http_options options = {
        .ca_bundle = config->ca_bundle,
        .user_agent = user_agent,
        .connect_limit = hf_span_ms(10000),
        .idle_limit = hf_span_ms(60000),
    };
    struct hf_s3 *new = calloc(1, sizeof(*new));
    enum hf_err failed;

    if (!new)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for S3");
    failed = hf_s3_http_new(&options, &new->http, error);
    if (failed) {
        free(new);
        return failed;
    }
    new->sys = sys;
    new->config = config;
    *s3 = new;
    return HF_ERR_OK;
}

void hf_s3_free(struct hf_s3 *s3)
{
    if (!s3)
        return;
    hf_s3_http_free(s3->http);
    free(s3);
}

struct hf_sys *hf_s3_sys(const struct hf_s3 *s3)
{
    return s3->sys;
}

void hf_s3_wait(struct hf_s3 *s3, unsigned int retry)
{
    unsigned int ms = retry > 5 ? 3000 : 100u << (retry - 1);
    uint16_t chance = 0;

    /* Without a random number, wait for the full time. */
    if (s3->sys->random(s3->sys, &chance, sizeof(chance)) < 0)
        chance = 0;
    poll(NULL, 0, (int)(ms - ms / 2 * chance / UINT16_MAX));
}

/* ---- requests ----------------------------------------------------------- */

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

    for (size_t i = 0; call->headers && i < call->headers->count && !failed;
         i++)
        failed = hf_s3_headers_add(headers, call->headers->names[i],
                                   call->headers->values[i], error);
    if (failed)
        return failed;
    return hf_s3_sign(
        &signer, call->method, address->path, call->query ? call->query : "",
        call->payload_hash ? call->payload_hash : HF_S3_HASH_OF_NOTHING,
        s3->sys->wall(s3->sys), headers, error);
}

enum hf_err hf_s3_do(struct hf_s3 *s3, const struct hf_s3_call *call,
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
        const struct hf_s3_request request = {
            .method = call->method,
            .url = address.url,
            .headers = &headers,
            .body = call->body,
            .to_fd = call->to_fd,
        };

        failed = hf_s3_http_do(s3->http, &request, answer, error);
        if (failed)
            hf_s3_answer_clear(answer);
    }
    hf_s3_headers_clear(&headers);
    return failed;
}

/* ---- answers ------------------------------------------------------------ */

/* Copy the text of an element of an XML error, truncated to fit; "" if it is
 * missing. For messages only: hf_error_set escapes it for terminals. */
static void read_element(const struct hf_s3_answer *answer, const char *name,
                         char *to, size_t room)
{
    char open[32];
    const char *at;
    size_t size;

    to[0] = '\0';
    snprintf(open, sizeof(open), "<%s>", name);
    at = answer->body.size ? strstr(answer->body.data, open) : NULL;
    if (!at)
        return;
    at += strlen(open);
    size = strcspn(at, "<");
    if (size >= room)
        size = room - 1;
    memcpy(to, at, size);
    to[size] = '\0';
}

enum hf_s3_fate hf_s3_judge(const struct hf_s3_answer *answer)
{
    char code[64];

    switch (answer->sent) {
    case HF_S3_NOT_SENT:
        return HF_S3_LATER;
    case HF_S3_UNKNOWN:
        return HF_S3_OPEN;
    case HF_S3_ANSWERED:
        break;
    }
    switch (answer->status) {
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
        return HF_S3_OPEN;
    default: /* all others are classified below */
        break;
    }
    if (answer->status / 100 == 2)
        return HF_S3_DONE;
    /* 500, 502, 503, 504 ...: the request may have been executed. */
    return answer->status / 100 == 5 ? HF_S3_OPEN : HF_S3_REFUSED;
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
        {NULL, 400,
         "the store rejected the request as invalid (wrong region?)"},
        {NULL, 404, "the object or bucket does not exist"},
    };

    for (size_t i = 0; i < sizeof(hints) / sizeof(hints[0]); i++)
        if (hints[i].code ? !strcmp(hints[i].code, code)
                          : hints[i].status == status)
            return hints[i].hint;
    return NULL;
}

static enum hf_err error_of(const struct hf_s3_answer *answer)
{
    switch (hf_s3_judge(answer)) {
    case HF_S3_DONE:
        return HF_ERR_INTERNAL;
    case HF_S3_LATER:
        return HF_ERR_UNAVAILABLE;
    case HF_S3_OPEN:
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
    return hf_error_set(
        error, err, "s3://%s/%.200s at %.200s: %s%sHTTP %d%s%s%s%s",
        name->bucket, name->key, address.host, hint ? hint : "",
        hint ? ": " : "", answer->status, code[0] ? " " : "", code,
        message[0] && !hint ? ": " : "", hint ? "" : message);
}
