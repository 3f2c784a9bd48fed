/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server's side of TLS, version 1.2 or later, with OpenSSL: certificates
 * from files, and connections on sockets that do not block. Only tls.c uses
 * OpenSSL. It knows nothing of HTTP.
 */
#ifndef ARBITER_NET_TLS_H
#define ARBITER_NET_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "arbiter/platform/peer.h"
#include "base/err.h"

/* PEM files. The paths are copied. */
struct hf_tls_files {
    const char *chain;     /* the server's certificate, then its issuers */
    const char *key;       /* the private key of the certificate */
    const char *client_ca; /* who signs client certificates; NULL: none asked */
    bool is_required;      /* refuse clients that have no certificate */
};

struct hf_tls;

/*
 * Errors, each with the name of the file: CONFIG (missing, not PEM, the key is
 * not that of the certificate), DENIED (not readable), NOMEM.
 */
enum hf_err hf_tls_new(const struct hf_tls_files *files, struct hf_tls **tls,
                       struct hf_error *error);
/*
 * Read the files again. New connections use what they contain now; existing
 * ones are left alone. After an error (as above) nothing has changed.
 */
enum hf_err hf_tls_reload(struct hf_tls *tls, struct hf_error *error);
/* Has a file been rewritten, replaced or swapped by a link since the last try
 * to read it? This takes a stat(2) for each. */
bool hf_tls_has_changed(const struct hf_tls *tls);
/* Seconds since 1970 at which the server's own certificate becomes valid, and
 * at which it expires. */
int64_t hf_tls_issued(const struct hf_tls *tls);
int64_t hf_tls_expires(const struct hf_tls *tls);
/* Connections may outlive it. */
void hf_tls_free(struct hf_tls *tls);

/* ---- connections: for net/server ---------------------------------------- */

struct hf_tls_conn;

/* The caller keeps the socket and closes it. NULL: out of memory. */
struct hf_tls_conn *hf_tls_conn_new(struct hf_tls *tls, int fd);
void hf_tls_conn_free(struct hf_tls_conn *conn);
/*
 * Like recv(2) and send(2), but they return -errno: -EAGAIN if the socket has
 * to become readable or writable first, -EPROTO for everything that is wrong
 * with TLS. They also do the handshake. After -EAGAIN, write the same bytes
 * again (they may have moved, and more may follow).
 */
ssize_t hf_tls_conn_read(struct hf_tls_conn *conn, void *to, size_t size);
ssize_t hf_tls_conn_write(struct hf_tls_conn *conn, const void *from,
                          size_t size);
/* Tell the client that nothing follows, without waiting. After this only the
 * names are left. */
void hf_tls_conn_end(struct hf_tls_conn *conn);
/*
 * Fill in the names, after the handshake. The text belongs to the connection.
 * Errors: NOMEM, DENIED (the certificate has expired since the session that it
 * resumes, or its names are not acceptable).
 */
enum hf_err hf_tls_conn_peer(struct hf_tls_conn *conn, struct hf_peer *peer);

#endif
