/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the members of the cluster are, and a connection to one of them: TCP,
 * with TLS or without. Nothing blocks but hf_endpoint_look_up.
 */
#ifndef HF_STORE_ETCD_CONNECTION_H
#define HF_STORE_ETCD_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

#include "base/err.h"
#include "store/etcd/grpc/endpoint.h"

/* Read "http://HOST:PORT,...". Names are not looked up. Errors: USAGE. */
enum hf_err hf_endpoints_read(const char *text,
                              struct hf_endpoint_list *endpoints,
                              struct hf_error *error);
/* Set `to` to the addresses of `name`, or to one entry without an address.
 * `flags` are those of getaddrinfo. */
void hf_endpoint_look_up(const struct hf_endpoint *name, int flags,
                         struct hf_endpoint_list *to);
/* What all connections with TLS have in common. */
struct hf_connection_tls;

/* `ca`, `certificate` and `key` are paths or NULL. A new connection reads the
 * files again if they have changed. Errors: CONFIG, DENIED, NOMEM. */
enum hf_err hf_connection_tls_new(const char *ca, const char *certificate,
                                  const char *key,
                                  struct hf_connection_tls **tls,
                                  struct hf_error *error);
void hf_connection_tls_free(struct hf_connection_tls *tls);
/* Read the files again. Errors: as above; then the old ones stay in use. */
enum hf_err hf_connection_tls_reload(struct hf_connection_tls *tls,
                                     struct hf_error *error);
/* When our certificate expires, in seconds since 1970; 0: there is none. */
int64_t hf_connection_tls_expires(const struct hf_connection_tls *tls);

struct hf_connection {
    int fd;    /* -1: closed */
    void *ssl; /* NULL: no TLS */
};

/* Start to connect. Returns 0 or -errno. `tls` NULL: without TLS. */
int hf_connection_open(struct hf_connection *connection,
                       const struct hf_endpoint *endpoint,
                       struct hf_connection_tls *tls);
void hf_connection_close(struct hf_connection *connection);
/*
 * Is the connection ready for data, after the handshakes? Returns 0, -EAGAIN
 * (not yet), or another -errno; `why` then has a sentence if TLS failed.
 */
int hf_connection_ready(struct hf_connection *connection, char *why,
                        size_t size);
/* Like recv(2) and send(2), but they return -errno. */
ssize_t hf_connection_read(struct hf_connection *connection, void *to,
                           size_t size);
ssize_t hf_connection_write(struct hf_connection *connection, const void *from,
                            size_t size);
/* Write why a read or write has just failed with `errnum`; 0: at the end. */
void hf_connection_explain(const struct hf_connection *connection, int errnum,
                           char *why, size_t size);

#endif
