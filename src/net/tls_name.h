/* SPDX-License-Identifier: Apache-2.0 */
/* The names in a client certificate. Only for tls.c. */
#ifndef HF_NET_TLS_NAME_H
#define HF_NET_TLS_NAME_H

#include <openssl/x509.h>

#include "base/err.h"

/* On the heap, or NULL; see struct hf_peer. */
struct hf_tls_names {
    char *spiffe;
    char *name;
    char *issuer;
    time_t expires;
};

/*
 * Errors: NOMEM, DENIED (it has expired, belongs to a CA, or has a SPIFFE name
 * that is invalid or not its only URI).
 */
enum hf_err hf_tls_names_read(X509 *certificate, struct hf_tls_names *names);
void hf_tls_names_clear(struct hf_tls_names *names);

#endif
