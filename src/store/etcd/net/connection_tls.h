/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of TLS, for connection.c alone. Only connection_tls.c uses
 * OpenSSL. */
#ifndef HF_STORE_ETCD_CONNECTION_TLS_H
#define HF_STORE_ETCD_CONNECTION_TLS_H

#include "store/etcd/net/connection.h"

/* Returns a connection on the socket, or NULL: out of memory. `host` is the
 * name or address that the server's certificate must have. */
void *hf_connection_tls_start(struct hf_connection_tls *tls, int fd,
                              const char *host);
void hf_connection_tls_end(void *ssl);
/* As hf_connection_ready, hf_connection_read and hf_connection_write. */
int hf_connection_tls_handshake(void *ssl, char *why, size_t size);
ssize_t hf_connection_tls_read(void *ssl, void *to, size_t size);
ssize_t hf_connection_tls_write(void *ssl, const void *from, size_t size);
/* Write what TLS knows of the last failure. False: nothing. */
bool hf_connection_tls_explain(void *ssl, char *why, size_t size);

#endif
