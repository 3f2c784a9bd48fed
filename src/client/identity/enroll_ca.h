/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the CA certificate whose fingerprint is in a join token. Only enroll.c
 * uses this module.
 */
#ifndef HF_CLIENT_ENROLL_CA_H
#define HF_CLIENT_ENROLL_CA_H

#include "api/enrollment.h"

/* Return whether the PEM text contains the CA certificate whose fingerprint is
 * in the join token. */
bool hf_pem_has_ca(const char *pem, const struct hf_join_line *join_token);
/*
 * Fetch the token's CA certificate from any of the token's addresses. Only a
 * TLS handshake is made; no request is sent. `proxy` may be NULL. The caller
 * frees *pem. Errors: DENIED (a server has answered, but no server has that
 * CA), UNAVAILABLE.
 */
enum hf_err hf_fetch_ca(const struct hf_join_line *join_token,
                        const char *proxy, char **pem, struct hf_error *error);

#endif
