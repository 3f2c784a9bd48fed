/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parsing and resolving the addresses of etcd members, and a connection to one
 * member over TCP, with or without TLS. Only hf_endpoint_look_up waits for the
 * network.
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

/*
 * Parse a list of the form "http://HOST:PORT,...". Host names are not looked
 * up. Errors: USAGE.
 */
enum hf_err hf_endpoints_read(const char *text,
                              struct hf_endpoint_list *endpoints,
                              struct hf_error *error);
/*
 * Look up the host of `name`, and set `to` to its addresses. If the lookup
 * fails, `to` gets one entry that has no address. `flags` are passed to
 * getaddrinfo(3), which may block.
 */
void hf_endpoint_look_up(const struct hf_endpoint *name, int flags,
                         struct hf_endpoint_list *to);
/* The TLS settings and certificates that all connections share. */
struct hf_connection_tls;

struct hf_connection {
    int fd;    /* the socket, or -1 if it is closed */
    void *ssl; /* OpenSSL's state, or NULL without TLS */
};

/* Start to connect, with TLS unless `tls` is NULL. Returns 0 or -errno. */
int hf_connection_open(struct hf_connection *connection,
                       const struct hf_endpoint *endpoint,
                       struct hf_connection_tls *tls);
/* Close the connection. Closing it a second time does nothing. */
void hf_connection_close(struct hf_connection *connection);
/*
 * Continue the TCP and TLS handshakes. Returns 0 if the connection is ready for
 * data, -EAGAIN if it is not ready yet, and another -errno if it has failed. If
 * TLS has failed, `why` gets a message.
 */
int hf_connection_ready(struct hf_connection *connection, char *why,
                        size_t size);
/* Return when the member's certificates expire. The connection must be ready.
 */
struct hf_chain_expiry
hf_connection_expiry(const struct hf_connection *connection);
/* These two work like recv(2) and send(2), but return -errno for an error. */
ssize_t hf_connection_read(struct hf_connection *connection, void *to,
                           size_t size);
ssize_t hf_connection_write(struct hf_connection *connection, const void *from,
                            size_t size);
/*
 * Write a message about the read or write that has just failed with `errnum`.
 * An `errnum` of 0 means that the server has closed the connection.
 */
void hf_connection_explain(const struct hf_connection *connection, int errnum,
                           char *why, size_t size);

#endif
