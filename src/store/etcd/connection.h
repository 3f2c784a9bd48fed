/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the members of the cluster are, and a connection to one of them: TCP,
 * with TLS or without. Nothing blocks but hf_endpoints_read.
 */
#ifndef HF_STORE_ETCD_CONNECTION_H
#define HF_STORE_ETCD_CONNECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>

#include "base/err.h"

/* One address of one member. */
struct hf_endpoint {
    struct sockaddr_storage address;
    socklen_t address_size;
    char authority[272]; /* as given: "etcd1.example:2379" */
    char host[256];      /* without the port; the name that TLS checks */
};

enum { HF_ENDPOINTS_MAX = 32 };

struct hf_endpoints {
    struct hf_endpoint at[HF_ENDPOINTS_MAX];
    size_t count;
    bool is_https;
};

/* Read "http://HOST:PORT,..." and look up the names. Errors: USAGE,
 * UNAVAILABLE (unknown host). */
enum hf_err hf_endpoints_read(const char *text, struct hf_endpoints *endpoints,
                              struct hf_error *error);

/* What all connections with TLS have in common. */
struct hf_connection_tls;

/* `ca`, `certificate` and `key` are paths or NULL. Errors: CONFIG, DENIED,
 * NOMEM. */
enum hf_err hf_connection_tls_new(const char *ca, const char *certificate,
                                  const char *key,
                                  struct hf_connection_tls **tls,
                                  struct hf_error *error);
void hf_connection_tls_free(struct hf_connection_tls *tls);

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

#endif
