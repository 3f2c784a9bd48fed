/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The TLS layer of the connections to etcd. It keeps OpenSSL's headers inside
 * connection_tls.c.
 */
#ifndef HF_STORE_ETCD_CONNECTION_TLS_H
#define HF_STORE_ETCD_CONNECTION_TLS_H

#include "store/etcd/net/connection.h"

/*
 * Load the TLS files. `ca`, `certificate` and `key` are paths or NULL. Each new
 * connection reads the files again if they have changed. The caller frees *tls
 * with hf_connection_tls_free. Errors: CONFIG, DENIED, NOMEM, USAGE (only one
 * of `certificate` and `key` is given).
 */
enum hf_err hf_connection_tls_new(const char *ca, const char *certificate,
                                  const char *key,
                                  struct hf_connection_tls **tls,
                                  struct hf_error *error);

/* Free the TLS settings. `tls` may be NULL. */
void hf_connection_tls_free(struct hf_connection_tls *tls);

/*
 * Read the TLS files again. Errors: as for hf_connection_tls_new. After an
 * error the previous certificates stay in use.
 */
enum hf_err hf_connection_tls_reload(struct hf_connection_tls *tls,
                                     struct hf_error *error);

/*
 * Return when the client certificate expires, in seconds since 1970, or 0 if
 * there is no client certificate.
 */
int64_t hf_connection_tls_expires(const struct hf_connection_tls *tls);

/* ---- for connection.c only ----------------------------------------------- */

/*
 * Begin TLS on the socket `fd`. `host` is the name or address that the server's
 * certificate must contain. Returns the state that the other functions take as
 * `ssl`, or NULL if memory ran out.
 */
void *hf_connection_tls_start(struct hf_connection_tls *tls, int fd,
                              const char *host);
/* Shut TLS down and free `ssl`. The socket stays open. */
void hf_connection_tls_end(void *ssl);
/*
 * These three implement hf_connection_ready, hf_connection_read and
 * hf_connection_write for TLS, and return the same values.
 */
int hf_connection_tls_handshake(void *ssl, char *why, size_t size);
ssize_t hf_connection_tls_read(void *ssl, void *to, size_t size);
ssize_t hf_connection_tls_write(void *ssl, const void *from, size_t size);
/*
 * Write OpenSSL's reason for the last failure to `why`. Returns false if
 * OpenSSL has no reason.
 */
bool hf_connection_tls_explain(void *ssl, char *why, size_t size);

#endif
