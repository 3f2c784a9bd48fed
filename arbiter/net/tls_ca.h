/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A certificate authority for teams that have none: it signs the certificate of
 * each arbiter and those of the hosts. It lives in a folder of the arbiter, in
 * two files that each contain a certificate and then its private key:
 * authority.pem and arbiter.pem. Keys are ECDSA P-256.
 *
 * While the CA is being replaced, authority.pem has the old one and then the
 * new one. Both are trusted. The first signs for arbiters, the last for hosts.
 */
#ifndef ARBITER_NET_TLS_CA_H
#define ARBITER_NET_TLS_CA_H

#include <stdbool.h>
#include <stdint.h>

#include "api/enrollment.h"
#include "base/buf.h"
#include "base/err.h"

#define HF_TLS_CA_FILE "authority.pem"
#define HF_TLS_CA_NAME "Holdfast arbiter CA"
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

/*
 * Make the credentials of a host, whose name becomes the common name. Appends,
 * as PEM: its certificate, those of the CAs, and its key. Call
 * hf_tls_ca_prepare before, and check the name with hf_is_host_name. Errors: as
 * above.
 */
enum hf_err hf_tls_ca_enroll(const char *folder, const char *host,
                             struct hf_buf *to, struct hf_error *error);
/* Describe such credentials. Errors: CONFIG (also if they have expired, or are
 * from another CA), DENIED. */
enum hf_err hf_tls_ca_read_host(const char *folder, const char *pem,
                                struct hf_host *host, struct hf_error *error);
/* Set out->certificates for the name, the key and the times in out->host; the
 * caller frees them. Errors: USAGE (the key), CONFIG, DENIED, NOMEM. */
enum hf_err hf_tls_ca_certify(const char *folder, struct hf_enrollment_out *out,
                              struct hf_error *error);
/* The SHA-256 of the certificate of the CA that signs for arbiters. Errors:
 * CONFIG, DENIED, NOMEM. */
enum hf_err hf_tls_ca_fingerprint(const char *folder,
                                  uint8_t to[HF_SHA256_SIZE],
                                  struct hf_error *error);

/* Append the certificate and the key of a new CA. Error: NOMEM. */
enum hf_err hf_tls_ca_new(const char *name, struct hf_buf *to,
                          struct hf_error *error);
/*
 * With such a CA, append a new certificate and its key to `to`: for the etcd
 * member on the host `member`, or for a client of etcd if that is NULL. Unless
 * `ca` is NULL, it gets the CA's certificate. Errors: CONFIG, NOMEM.
 */
enum hf_err hf_tls_ca_sign(const char *authority_pem, const char *member,
                           struct hf_buf *ca, struct hf_buf *to,
                           struct hf_error *error);

/* False: out of memory. */
bool hf_tls_sha256(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE]);

/* hf_buf_clear for text with a private key. */
void hf_tls_pem_clear(struct hf_buf *pem);

#endif
