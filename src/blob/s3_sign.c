/* SPDX-License-Identifier: Apache-2.0 */
/* AWS Signature Version 4, and lists of headers; see s3_sign.h. */
#include "blob/s3_sign.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/hex.h"

/*
 * CANONICAL_MAX limits the text that is signed. That text has a few KB of
 * headers, and an object key of up to 1,024 bytes, which percent-encoding can
 * make three times as long.
 */
enum { CANONICAL_MAX = 32768, AUTHORIZATION_MAX = 4096, DIGEST_SIZE = 32 };

/* ---- headers ------------------------------------------------------------ */

static bool is_name(const char *name)
{
    return *name &&
           !name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                              "abcdefghijklmnopqrstuvwxyz0123456789-_.")];
}

/* Return a copy of a name in lower case, or NULL if memory runs out. */
static char *copy_name(const char *name)
{
    char *copy = strdup(name);

    for (char *at = copy; at && *at; at++) {
        if (*at >= 'A' && *at <= 'Z')
            *at = (char)(*at - 'A' + 'a');
    }
    return copy;
}

/* Copy a value without blanks at its ends and with runs of blanks reduced to
 * one. The signature covers this form, so it must also be sent like this. */
static char *copy_value(const char *value)
{
    size_t size = 0;
    char *copy = malloc(strlen(value) + 1);

    if (!copy)
        return NULL;
    for (const char *at = value; *at; at++) {
        if (*at != ' ' || (size && copy[size - 1] != ' '))
            copy[size++] = *at;
    }
    if (size && copy[size - 1] == ' ')
        size--;
    copy[size] = '\0';
    return copy;
}

static size_t index_of(const struct hf_s3_headers *headers, const char *name)
{
    size_t i = 0;

    while (i < headers->count && strcmp(headers->names[i], name) != 0)
        i++;
    return i;
}

enum hf_err hf_s3_headers_add(struct hf_s3_headers *headers, const char *name,
                              const char *value, struct hf_error *error)
{
    char *own_name;
    char *own_value;
    size_t at;

    if (!is_name(name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%s\" is not a valid header name", name);
    for (const char *c = value; *c; c++) {
        if ((unsigned char)*c < 0x20 || *c == 0x7f)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "the value of header \"%s\" contains a control character",
                name);
    }
    own_name = copy_name(name);
    own_value = own_name ? copy_value(value) : NULL;
    if (!own_value) {
        free(own_name);
        return hf_error_set(error, HF_ERR_NOMEM, "no memory for a header");
    }
    at = index_of(headers, own_name);
    if (at == HF_S3_HEADERS_MAX) {
        free(own_name);
        free(own_value);
        return hf_error_set(error, HF_ERR_USAGE, "more than %d headers",
                            HF_S3_HEADERS_MAX);
    }
    if (at < headers->count) {
        free(headers->names[at]);
        free(headers->values[at]);
    } else {
        headers->count++;
    }
    headers->names[at] = own_name;
    headers->values[at] = own_value;
    return HF_ERR_OK;
}

const char *hf_s3_headers_find(const struct hf_s3_headers *headers,
                               const char *name)
{
    size_t at = index_of(headers, name);

    return at < headers->count ? headers->values[at] : NULL;
}

void hf_s3_headers_clear(struct hf_s3_headers *headers)
{
    for (size_t i = 0; i < headers->count; i++) {
        free(headers->names[i]);
        free(headers->values[i]);
    }
    headers->count = 0;
}

/* ---- signing ------------------------------------------------------------ */

enum hf_err hf_s3_encode(struct hf_buf *to, const char *text, size_t size,
                         bool keeps_slash)
{
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)text[i];

        if ((c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
            (c >= '0' && c <= '9') || (c && strchr("-._~", c)) ||
            (c == '/' && keeps_slash))
            hf_buf_add(to, text + i, 1);
        else
            hf_buf_printf(to, "%%%02X", c);
    }
    return to->failed;
}

/* Sort the indices of the headers by name. */
static void sort_headers(const struct hf_s3_headers *headers,
                         size_t order[HF_S3_HEADERS_MAX])
{
    for (size_t i = 0; i < headers->count; i++) {
        size_t at = i;

        for (;
             at && strcmp(headers->names[order[at - 1]], headers->names[i]) > 0;
             at--)
            order[at] = order[at - 1];
        order[at] = i;
    }
}

static void add_signed_names(const struct hf_s3_headers *headers,
                             const size_t *order, struct hf_buf *to)
{
    for (size_t i = 0; i < headers->count; i++)
        hf_buf_printf(to, "%s%s", i ? ";" : "", headers->names[order[i]]);
}

/* Hash the canonical request. */
static enum hf_err hash_request(const char *method, const char *path,
                                const char *query, const char *payload_hash,
                                const struct hf_s3_headers *headers,
                                const size_t *order, char to[HF_S3_HASH_SIZE])
{
    uint8_t digest[DIGEST_SIZE];
    struct hf_buf text = HF_BUF_INIT(CANONICAL_MAX);
    enum hf_err failed;

    hf_buf_printf(&text, "%s\n%s\n%s\n", method, path, query);
    for (size_t i = 0; i < headers->count; i++)
        hf_buf_printf(&text, "%s:%s\n", headers->names[order[i]],
                      headers->values[order[i]]);
    hf_buf_add_str(&text, "\n");
    add_signed_names(headers, order, &text);
    hf_buf_printf(&text, "\n%s", payload_hash);
    failed = text.failed;
    if (!failed &&
        !EVP_Digest(text.data, text.size, digest, NULL, EVP_sha256(), NULL))
        failed = HF_ERR_NOMEM;
    if (!failed)
        hf_hex(digest, sizeof(digest), to);
    hf_buf_clear(&text);
    return failed;
}

/* Derive the signing key with a chain of HMACs over date, region, service and a
 * fixed word, and sign `text` with it. */
static enum hf_err sign_text(const struct hf_s3_signer *signer,
                             const char *date, const char *text,
                             char to[HF_S3_HASH_SIZE])
{
    enum { STEPS = 5 };
    const char *steps[STEPS] = {date, signer->region, "s3", "aws4_request",
                                text};
    uint8_t keys[2][DIGEST_SIZE];
    struct hf_buf secret = HF_BUF_INIT(1024);
    enum hf_err failed;

    hf_buf_printf(&secret, "AWS4%s", signer->secret_key);
    failed = secret.failed;
    for (size_t i = 0; i < STEPS && !failed; i++) {
        const void *key = i ? (void *)keys[(i + 1) % 2] : secret.data;

        if (!HMAC(EVP_sha256(), key, i ? DIGEST_SIZE : (int)secret.size,
                  (const uint8_t *)steps[i], strlen(steps[i]), keys[i % 2],
                  NULL))
            failed = HF_ERR_NOMEM;
    }
    if (!failed)
        hf_hex(keys[(STEPS - 1) % 2], DIGEST_SIZE, to);
    if (secret.data)
        explicit_bzero(secret.data, secret.size);
    hf_buf_clear(&secret);
    return failed;
}

static enum hf_err
add_authorization(const struct hf_s3_signer *signer, const char *stamp,
                  const char *request_hash, struct hf_s3_headers *headers,
                  const size_t *order, struct hf_error *error)
{
    char scope[128];
    char text[512];
    char signature[HF_S3_HASH_SIZE];
    char date[9];
    struct hf_buf value = HF_BUF_INIT(AUTHORIZATION_MAX);
    enum hf_err failed;

    memcpy(date, stamp, 8);
    date[8] = '\0';
    snprintf(scope, sizeof(scope), "%s/%s/s3/aws4_request", date,
             signer->region);
    snprintf(text, sizeof(text), "AWS4-HMAC-SHA256\n%s\n%s\n%s", stamp, scope,
             request_hash);
    failed = sign_text(signer, date, text, signature);
    hf_buf_printf(&value, "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=",
                  signer->access_key, scope);
    add_signed_names(headers, order, &value);
    hf_buf_printf(&value, ", Signature=%s", signature);
    if (!failed)
        failed = value.failed;
    if (failed)
        hf_error_set(error, failed, "cannot sign the request: %s",
                     failed == HF_ERR_NOMEM ? "no memory" : "it is too long");
    else
        failed = hf_s3_headers_add(headers, "authorization", value.data, error);
    hf_buf_clear(&value);
    return failed;
}

enum hf_err hf_s3_sign(const struct hf_s3_signer *signer, const char *method,
                       const char *path, const char *query,
                       const char *payload_hash, struct hf_wall now,
                       struct hf_s3_headers *headers, struct hf_error *error)
{
    time_t seconds = (time_t)(now.ns / 1000000000);
    char request_hash[HF_S3_HASH_SIZE];
    size_t order[HF_S3_HEADERS_MAX];
    char stamp[20];
    struct tm utc;
    enum hf_err failed;

    if (strlen(signer->region) > 64)
        return hf_error_set(error, HF_ERR_USAGE, "\"%s\" is not a valid region",
                            signer->region);
    if (!gmtime_r(&seconds, &utc) ||
        !strftime(stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", &utc))
        return hf_error_set(
            error, HF_ERR_INTERNAL,
            "the clock of this host is not set to a valid date");
    failed = hf_s3_headers_add(headers, "x-amz-date", stamp, error);
    if (!failed)
        failed = hf_s3_headers_add(headers, "x-amz-content-sha256",
                                   payload_hash, error);
    if (!failed && signer->session_token)
        failed = hf_s3_headers_add(headers, "x-amz-security-token",
                                   signer->session_token, error);
    if (failed)
        return failed;
    sort_headers(headers, order);
    failed = hash_request(method, path, query, payload_hash, headers, order,
                          request_hash);
    if (failed)
        return hf_error_set(error, failed, "cannot sign the request: %s",
                            failed == HF_ERR_NOMEM ? "no memory"
                                                   : "it is too long");
    return add_authorization(signer, stamp, request_hash, headers, order,
                             error);
}
