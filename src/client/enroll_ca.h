/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the CA that a join token names by its fingerprint. Only for enroll.c.
 */
#ifndef HF_CLIENT_ENROLL_CA_H
#define HF_CLIENT_ENROLL_CA_H

#include "api/enrollment.h"

/* Is the CA of the token among the certificates in this PEM text? */
bool hf_pem_has_ca(const char *pem, const struct hf_join_line *token);
/*
 * Get that CA's certificate from any of the token's addresses. Nothing is sent
 * but a TLS handshake. `proxy` may be NULL. The caller frees *pem.
 * Errors: DENIED (a server has answered, but none has that CA), UNAVAILABLE.
 */
enum hf_err hf_fetch_ca(const struct hf_join_line *token, const char *proxy,
                        char **pem, struct hf_error *error);

#endif
