/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The certificate checks that the https client makes with OpenSSL directly,
 * because libcurl does not offer them. Only programs with libcurl link this
 * module.
 */
#ifndef HF_CLIENT_HTTPS_TRUST_H
#define HF_CLIENT_HTTPS_TRUST_H

#include <stdbool.h>

/* Return whether the private key matches the first certificate in
 * `certificate`. Both arguments are PEM text. */
bool hf_is_key_of(const char *certificate, const char *key);

/* Return whether the first certificate in the PEM text has expired by this
 * host's clock. Returns false if there is no certificate. */
bool hf_has_expired(const char *certificate);

/* Return whether libcurl uses the same major version of OpenSSL as this
 * program. hf_require_spiffe_id works only if it does. */
bool hf_can_check_spiffe_id(void);
/* Make the SSL_CTX `context` accept only a server whose certificate chain is
 * valid and whose SPIFFE ID is in the comma-separated list `ids`. `ids` must
 * outlive the context. */
void hf_require_spiffe_id(void *context, char *ids);

/* Keep OpenSSL from freeing its tables at exit, which takes 3 % of a short
 * job's instructions. Call this before any other use of OpenSSL. */
void hf_skip_openssl_cleanup(void);

#endif
