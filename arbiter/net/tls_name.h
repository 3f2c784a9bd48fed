/* SPDX-License-Identifier: Apache-2.0 */
/* The names in a client certificate. */
#ifndef ARBITER_NET_TLS_NAME_H
#define ARBITER_NET_TLS_NAME_H

#include <time.h>

#include "base/err.h"

struct x509_st; /* X509 of OpenSSL */

/* On the heap, or NULL; see struct hf_peer. */
struct hf_tls_names {
    char *spiffe;
    char *name;
    char *issuer;
    time_t issued;
    time_t expires;
};

/* Seconds since 1970; 0 if the date cannot be read. */
time_t hf_tls_start_of(const struct x509_st *certificate);
time_t hf_tls_expiry_of(const struct x509_st *certificate);
/*
 * Errors: NOMEM, DENIED (it has expired, belongs to a CA, or has a SPIFFE name
 * that is invalid or not its only URI).
 */
enum hf_err hf_tls_names_read(struct x509_st *certificate,
                              struct hf_tls_names *names);
/*
 * The same for the certificate in an X-Forwarded-Client-Cert header, which the
 * proxy has verified. Errors: those above, and USAGE if the header is anything
 * but [By=URI;][Hash=HEX;]Cert="PEM". Other fields are refused, because they
 * carry text that the client chose; so is a list of several hops.
 */
enum hf_err hf_tls_names_forwarded(const char *header,
                                   struct hf_tls_names *names);
void hf_tls_names_clear(struct hf_tls_names *names);

#endif
