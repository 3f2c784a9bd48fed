/* SPDX-License-Identifier: Apache-2.0 */
/* What a client of https checks with OpenSSL itself. For programs with libcurl.
 */
#ifndef HF_CLIENT_HTTPS_TRUST_H
#define HF_CLIENT_HTTPS_TRUST_H

#include <stdbool.h>

/* Does the private key belong to the first certificate? Both are PEM text. */
bool hf_is_key_of(const char *certificate, const char *key);

#endif
