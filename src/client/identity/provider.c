/* SPDX-License-Identifier: Apache-2.0 */
/* Blocking requests to an OpenID Connect provider; see provider.h. */
#include "client/identity/provider.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "http/curl.h"

/* A POST has the shorter time limit because a user is waiting for it. The
 * longer limit mostly applies to the arbiter's background fetch of keys. */
enum { FORM_LIMIT_MS = 5000, LIMIT_MS = 20000 };

/* URL-encode the form, and make it the body of the request. Returns false if
 * out of memory. */
static bool set_form(CURL *easy, const char *const *form)
{
    struct hf_buf body = HF_BUF_INIT(HF_PROVIDER_ANSWER_MAX);
    bool is_set;

    for (; *form; form += 2) {
        char *value = curl_easy_escape(easy, form[1], 0);

        if (!value)
            break;
        (void)hf_buf_printf(&body, "%s%s=%s", body.size ? "&" : "", *form,
                            value);
        curl_free(value);
    }
    is_set =
        !*form && !body.failed &&
        curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, body.data) == CURLE_OK;
    hf_buf_clear(&body);
    return is_set;
}

enum { QUOTE_MAX = 300 }; /* bytes of a refusal in an error */

/* A rate limit says nothing about the login, whatever the form of its body. But
 * some providers send the device flow's slow_down with that status. */
static bool is_oauth_error(long status, const char *body)
{
    return status / 100 == 4 && strstr(body, "\"error\"") &&
           (status != 429 || strstr(body, "\"slow_down\""));
}

enum hf_err hf_provider_fetch(const char *url, const char *const *form,
                              struct hf_buf *to,
                              struct hf_duration *retry_after,
                              struct hf_error *error)
{
    char why[CURL_ERROR_SIZE];
    const struct hf_curl_options options = {.url = url,
                                            .ca_file = getenv("SSL_CERT_FILE"),
                                            .answer = to,
                                            .why = why};
    bool has_own_ca = options.ca_file && *options.ca_file;
    CURL *easy = curl_easy_init();
    const char *body;
    CURLcode result;
    long status = 0;

    if (!hf_curl_set_up(easy, &options) || (form && !set_form(easy, form))) {
        curl_easy_cleanup(easy);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS,
                     (long)(form ? FORM_LIMIT_MS : LIMIT_MS));
    /* Clear the CA directory, or else libcurl would also trust the system's
     * CAs. */
    if (has_own_ca)
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    result = curl_easy_perform(easy);
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (retry_after)
        *retry_after = hf_curl_retry_after(easy);
    curl_easy_cleanup(easy);
    if (result == CURLE_PEER_FAILED_VERIFICATION && !has_own_ca)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot read %s: %s; if its CA is private, install "
                            "that CA with update-ca-certificates(8)",
                            url, hf_curl_why(result, why));
    if (result != CURLE_OK)
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot read %s: %s",
                            url, hf_curl_why(result, why));
    body = to->size ? to->data : "";
    if (status != 200 && !(form && is_oauth_error(status, body)))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s answers with status %ld%s%.*s", url, status,
                            *body ? ": " : "", QUOTE_MAX, body);
    return HF_ERR_OK;
}

enum hf_err hf_provider_ask(const char *url, const char *const *form,
                            const struct hf_field *fields, void *record,
                            struct hf_duration *retry_after,
                            struct hf_error *error)
{
    struct hf_buf body = HF_BUF_INIT(HF_PROVIDER_ANSWER_MAX);
    enum hf_err err;

    err = hf_provider_fetch(url, form, &body, retry_after, error);
    if (!err && hf_field_decode(fields, body.size ? body.data : "{}",
                                body.size ? body.size : 2, record, error))
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "the answer of %s: %s",
                           url, error->text);
    hf_buf_clear(&body);
    return err;
}

enum hf_err hf_provider_discover(const char *issuer,
                                 struct hf_provider *provider,
                                 struct hf_error *error)
{
    static const struct hf_field fields[] = {
        HF_FIELD(struct hf_provider, issuer, TEXT, ALWAYS),
        HF_FIELD(struct hf_provider, jwks_uri, TEXT, ALWAYS),
        HF_FIELD(struct hf_provider, token_endpoint, TEXT, OPTIONAL),
        HF_FIELD(struct hf_provider, device_authorization_endpoint, TEXT,
                 OPTIONAL),
        HF_FIELD(struct hf_provider, revocation_endpoint, TEXT, OPTIONAL),
        HF_FIELD_IGNORE_OTHERS,
    };
    size_t size = strlen(issuer);
    char url[2 * HF_URL_SIZE];

    snprintf(url, sizeof(url), "%.1024s%s.well-known/openid-configuration",
             issuer, size && issuer[size - 1] == '/' ? "" : "/");
    if (hf_provider_ask(url, NULL, fields, provider, NULL, error))
        return error->code;
    if (strcmp(provider->issuer, issuer) != 0)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the provider at %s calls itself %s; the setting issuer "
            "must be exactly its name",
            issuer, provider->issuer);
    return HF_ERR_OK;
}
