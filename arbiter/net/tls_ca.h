/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The built-in certificate authority (CA), for teams that have no CA of their
 * own. It signs the certificates of the arbiters and of the hosts. Its state is
 * a folder with two files, authority.pem for the CA and arbiter.pem for this
 * arbiter. Each file contains a certificate followed by its private key. All
 * keys are ECDSA P-256.
 *
 * While the CA is being replaced, authority.pem contains the old CA followed by
 * the new CA, and both are trusted. The first CA in the file signs the
 * arbiters' certificates, and the last signs the hosts' certificates.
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
 * Create whatever is missing: the folder (its parent must exist), the CA, and a
 * server certificate for `name`, which is the host name or IP address of the
 * arbiter. An existing server certificate is replaced if it is for another
 * name, is from another CA, or expires within 30 days. Several processes may
 * call this concurrently. Errors: CONFIG (a file is malformed, or `name` is
 * invalid), DENIED, UNAVAILABLE (a write failed), NOMEM.
 */
enum hf_err hf_tls_ca_prepare(const char *folder, const char *name,
                              struct hf_error *error);

/*
 * Create a key and a certificate with the common name `host`. Appends, as PEM,
 * the host's certificate, the certificates of the CAs, and the host's key.
 * hf_tls_ca_prepare must have been called, and `host` must satisfy
 * hf_is_host_name. The errors are those of hf_tls_ca_prepare.
 * With `is_proxy`, the certificate is also valid for a server named `host`.
 */
enum hf_err hf_tls_ca_enroll(const char *folder, const char *host,
                             bool is_proxy, struct hf_buf *to,
                             struct hf_error *error);
/* Read the name, public key and dates from credentials that hf_tls_ca_enroll
 * has made. Errors: CONFIG (also if the certificate has expired or is from
 * another CA), DENIED. */
enum hf_err hf_tls_ca_read_host(const char *folder, const char *pem,
                                struct hf_host *host, struct hf_error *error);
/* Read the same from the value of an X-Forwarded-Client-Cert header. Errors:
 * NOT_HELD (it has no valid host certificate of this CA), CONFIG, DENIED. */
enum hf_err hf_tls_ca_read_forwarded(const char *folder, const char *header,
                                     struct hf_host *host,
                                     struct hf_error *error);
/*
 * Issue a certificate for the name, public key and dates in out->host. Sets
 * out->certificates to that certificate followed by those of the CAs; the
 * caller frees the array. Errors: USAGE (the public key is invalid), CONFIG,
 * DENIED, NOMEM.
 */
enum hf_err hf_tls_ca_certify(const char *folder, struct hf_enrollment_out *out,
                              struct hf_error *error);
/* Compute the SHA-256 fingerprint of the certificate of the CA that signs the
 * arbiters' certificates. Errors: CONFIG, DENIED, NOMEM. */
enum hf_err hf_tls_ca_fingerprint(const char *folder,
                                  uint8_t to[HF_SHA256_SIZE],
                                  struct hf_error *error);

/* Create a CA with the common name `name`, and append its certificate and key
 * to `to` as PEM. Error: NOMEM. */
enum hf_err hf_tls_ca_new(const char *name, struct hf_buf *to,
                          struct hf_error *error);
/*
 * Issue a certificate for use with etcd, signed by the CA in `authority_pem`
 * (from hf_tls_ca_new), and append the certificate and its key to `to`. If
 * `member` is NULL, the certificate is for a client of etcd. Otherwise it is
 * for the etcd member on the host `member`. If `ca` is not NULL, the CA's
 * certificate is appended to `ca`. Errors: CONFIG, NOMEM.
 */
enum hf_err hf_tls_ca_sign(const char *authority_pem, const char *member,
                           struct hf_buf *ca, struct hf_buf *to,
                           struct hf_error *error);

/* Is this a point on the curve P-256? Also false if out of memory. */
bool hf_tls_is_public_key(const uint8_t key[HF_PUBLIC_KEY_SIZE]);
/* Compute a SHA-256 hash. Returns false if out of memory. */
bool hf_tls_sha256(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE]);

/* Overwrite and free a buffer that contains a private key. */
void hf_tls_pem_clear(struct hf_buf *pem);

#endif
