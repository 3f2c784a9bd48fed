/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends requests to an OpenID Connect provider, using libcurl. A GET blocks for
 * up to 20 s, and a POST for up to 5 s. The provider's certificate is verified
 * with the system's CAs, or with those in the file that SSL_CERT_FILE names.
 * Only https is allowed, and redirects are not followed.
 */
#ifndef HF_CLIENT_PROVIDER_H
#define HF_CLIENT_PROVIDER_H

#include "base/buf.h"
#include "base/field.h"
#include "base/time.h"

enum { HF_URL_SIZE = 1024, HF_PROVIDER_ANSWER_MAX = 256 * 1024 };

/* The provider's metadata. Each of the three endpoints is "" if the provider
 * does not offer it. */
struct hf_provider {
    char issuer[HF_URL_SIZE];
    char jwks_uri[HF_URL_SIZE];
    char token_endpoint[HF_URL_SIZE];
    char device_authorization_endpoint[HF_URL_SIZE];
    char revocation_endpoint[HF_URL_SIZE];
};

/*
 * GET `url`, or POST to it if `form` is not NULL. `form` alternates names and
 * values, and ends with NULL. The body of the answer is appended to `to`. For a
 * POST, a status from 400 to 499 is not an error here if the body has OAuth's
 * member "error", which explains the refusal; a rate limit is an error, though.
 * Even then *retry_after gets the pause that the provider asks for, or 0; it
 * may be NULL. Errors: UNAVAILABLE, NOMEM. The two functions below have the
 * same errors.
 */
enum hf_err hf_provider_fetch(const char *url, const char *const *form,
                              struct hf_buf *to,
                              struct hf_duration *retry_after,
                              struct hf_error *error);
/* Like hf_provider_fetch, but decode the JSON body into `record` according to
 * `fields`. */
enum hf_err hf_provider_ask(const char *url, const char *const *form,
                            const struct hf_field *fields, void *record,
                            struct hf_duration *retry_after,
                            struct hf_error *error);
/* Fetch the metadata of `issuer`, as in section 4 of OpenID Connect Discovery
 * 1.0. */
enum hf_err hf_provider_discover(const char *issuer,
                                 struct hf_provider *provider,
                                 struct hf_error *error);

#endif
