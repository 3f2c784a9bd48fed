/* SPDX-License-Identifier: Apache-2.0 */
/* What a client of https checks with OpenSSL itself. For programs with libcurl.
 */
#ifndef HF_CLIENT_HTTPS_TRUST_H
#define HF_CLIENT_HTTPS_TRUST_H

#include <stdbool.h>

/* Does the private key belong to the first certificate? Both are PEM text. */
bool hf_is_key_of(const char *certificate, const char *key);

/* Does libcurl use the OpenSSL that the next function needs? */
bool hf_can_check_spiffe_id(void);
/* Let the SSL_CTX `context` accept only a server whose chain is valid and whose
 * SPIFFE ID is among `ids`, which have commas in between and are borrowed. */
void hf_require_spiffe_id(void *context, char *ids);

#endif
