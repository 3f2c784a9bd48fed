/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests to an OpenID Connect provider, with libcurl. Each blocks for up to
 * 20 s, or 5 s with a form. The provider's certificate is checked against those
 * of the system, or those in the file that SSL_CERT_FILE names. Only https is
 * spoken, and no redirection is followed.
 */
#ifndef HF_CLIENT_PROVIDER_H
#define HF_CLIENT_PROVIDER_H

#include "base/buf.h"
#include "base/field.h"

enum { HF_URL_SIZE = 1024, HF_PROVIDER_ANSWER_MAX = 256 * 1024 };

/* The last three are "" if the provider has none. */
struct hf_provider {
    char issuer[HF_URL_SIZE];
    char jwks_uri[HF_URL_SIZE];
    char token_endpoint[HF_URL_SIZE];
    char device_authorization_endpoint[HF_URL_SIZE];
    char revocation_endpoint[HF_URL_SIZE];
};

/*
 * GET `url`, or POST `form`: name, value, ..., NULL. The body is appended to
 * `to`. A POST may have a status from 400 to 499, whose body says what is
 * wrong. Errors of all three: UNAVAILABLE, NOMEM.
 */
enum hf_err hf_provider_fetch(const char *url, const char *const *form,
                              struct hf_buf *to, struct hf_error *error);
/* The same, and decode the body into `record`. */
enum hf_err hf_provider_ask(const char *url, const char *const *form,
                            const struct hf_field *fields, void *record,
                            struct hf_error *error);
/* OpenID Connect Discovery 1.0, section 4. */
enum hf_err hf_provider_discover(const char *issuer,
                                 struct hf_provider *provider,
                                 struct hf_error *error);

#endif
