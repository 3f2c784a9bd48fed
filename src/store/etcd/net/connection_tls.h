/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The TLS layer of a connection to etcd. Only connection.c calls these
 * functions. They keep OpenSSL's headers inside connection_tls.c.
 */
#ifndef HF_STORE_ETCD_CONNECTION_TLS_H
#define HF_STORE_ETCD_CONNECTION_TLS_H

#include "store/etcd/net/connection.h"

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
