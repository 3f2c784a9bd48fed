/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A certificate authority for teams that have none: it signs the certificate of
 * one arbiter and those of the hosts that use it. It lives in a folder of the
 * arbiter, in two files that each contain a certificate with its private key:
 * authority.pem and arbiter.pem. Keys are ECDSA P-256.
 */
#ifndef ARBITER_NET_TLS_CA_H
#define ARBITER_NET_TLS_CA_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define HF_TLS_CA_FILE "authority.pem"
#define HF_TLS_OWN_FILE "arbiter.pem"

/*
 * Create what is missing: the folder (its parent must exist), the authority,
 * and a certificate for `name`, the host name or IP address of the arbiter. The
 * certificate is replaced if it is for another name or about to expire. Several
 * processes may do this at once. Errors: CONFIG (a file is not what it should
 * be, or `name` is invalid), DENIED, UNAVAILABLE (cannot write), NOMEM.
 */
enum hf_err hf_tls_ca_prepare(const char *folder, const char *name,
                              struct hf_error *error);

struct hf_tls_enrolled {
    struct hf_buf ca; /* PEM, like the two below */
    struct hf_buf certificate;
    struct hf_buf key;
    int64_t expires; /* seconds since 1970 */
};

/*
 * Make a key and a client certificate for a host, whose name becomes the common
 * name: 1 to 64 letters, digits, dots and dashes. Call hf_tls_ca_prepare
 * before, and hf_tls_enrolled_clear in any case. Errors: as above, and USAGE
 * (the name).
 */
enum hf_err hf_tls_ca_enroll(const char *folder, const char *host,
                             struct hf_tls_enrolled *enrolled,
                             struct hf_error *error);
void hf_tls_enrolled_clear(struct hf_tls_enrolled *enrolled);

#endif
