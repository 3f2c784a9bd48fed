/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server side of TLS 1.2 or later, implemented with OpenSSL. It reads
 * certificates from files, and runs TLS on non-blocking sockets. It knows
 * nothing about HTTP, and its callers need no OpenSSL headers.
 */
#ifndef ARBITER_NET_TLS_H
#define ARBITER_NET_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "arbiter/platform/peer.h"
#include "base/err.h"

/* The paths of the PEM files. hf_tls_new copies the strings. */
struct hf_tls_files {
    const char *chain; /* the server's certificate, then its issuers */
    const char *key;   /* the private key of the certificate */
    /* The CAs that sign client certificates. If NULL, clients are not asked for
     * a certificate. */
    const char *client_ca;
    bool is_required; /* refuse clients that have no certificate */
};

struct hf_tls;

/* Read the files and create a TLS configuration. Errors, whose messages name
 * the file: CONFIG (it is missing or not PEM, or the key does not match the
 * certificate), DENIED (it is not readable), NOMEM. */
enum hf_err hf_tls_new(const struct hf_tls_files *files, struct hf_tls **tls,
                       struct hf_error *error);
/* Change `is_required` for new connections. `tls` must have a `client_ca`. */
void hf_tls_require_certificate(struct hf_tls *tls, bool is_required);
/* Read the files again. New connections use the new contents, and existing
 * connections are not affected. The errors are those of hf_tls_new; after an
 * error the old certificates stay in use. */
enum hf_err hf_tls_reload(struct hf_tls *tls, struct hf_error *error);
/* Has any of the files changed since the last attempt to read them? This also
 * detects a replaced file and a changed symbolic link. It costs one stat(2) for
 * each file. */
bool hf_tls_has_changed(const struct hf_tls *tls);
/* Return when the server's certificate becomes valid, and when it expires, in
 * seconds since 1970. */
int64_t hf_tls_issued(const struct hf_tls *tls);
int64_t hf_tls_expires(const struct hf_tls *tls);
/* Return when the first CA expires, among those for clients and those in the
 * server's chain, in seconds since 1970, or 0 if there is none. Short-lived CAs
 * are left out, because they are replaced automatically. */
int64_t hf_tls_ca_expires(const struct hf_tls *tls);
/* Free the configuration. Connections that use it may stay open. `tls` may be
 * NULL. */
void hf_tls_free(struct hf_tls *tls);

/* ---- connections: for net/server ---------------------------------------- */

struct hf_tls_conn;

/* Start the server side of TLS on the socket `fd`. The caller still owns the
 * socket and must close it. Returns NULL if out of memory. */
struct hf_tls_conn *hf_tls_conn_new(struct hf_tls *tls, int fd);
/* Free the TLS state of a connection. `conn` may be NULL. */
void hf_tls_conn_free(struct hf_tls_conn *conn);
/*
 * These work like recv(2) and send(2), and also perform the handshake. On
 * failure they return -errno: -EAGAIN if the socket must become readable or
 * writable first, and -EPROTO for any TLS error. After -EAGAIN from a write,
 * the next write must begin with the same bytes; they may be at another
 * address, and more bytes may follow them.
 *
 * One call handles a bounded number of TLS records. If none of them had
 * application data, it returns -EINTR. The socket may then still have input, so
 * call again later, without waiting for an event.
 */
ssize_t hf_tls_conn_read(struct hf_tls_conn *conn, void *to, size_t size);
ssize_t hf_tls_conn_write(struct hf_tls_conn *conn, const void *from,
                          size_t size);
/* Did the last call stop because the socket was not writable? That can also
 * happen to a read, for example during the handshake. */
bool hf_tls_conn_wants_write(const struct hf_tls_conn *conn);
/* Send close_notify, without waiting for the client's reply. The connection
 * cannot be read or written afterwards, but the names from hf_tls_conn_peer
 * stay valid. */
void hf_tls_conn_end(struct hf_tls_conn *conn);
/*
 * After the handshake, copy the names and dates of the client certificate to
 * `peer`. The strings belong to the connection. Errors: NOMEM; DENIED (the
 * names are not acceptable, or the certificate has just expired).
 */
enum hf_err hf_tls_conn_peer(struct hf_tls_conn *conn, struct hf_peer *peer);

/*
 * Arbiters have no credentials for each other, so they compare their stores in
 * the handshake: one offers the ids as protocols (ALPN), and the other selects.
 * Neither side is authenticated, so the result may only be reported.
 */

/* Set the ids of our stores, which are like `stores` of struct hf_health. */
void hf_tls_set_stores(struct hf_tls *tls, const char *ids);
/* Like hf_tls_conn_new, but as the client on a connected socket. */
struct hf_tls_conn *hf_tls_offer_stores(struct hf_tls *tls, int fd);
/* Has the server answered by now that it has none of them? `conn` may be NULL.
 */
bool hf_tls_has_other_store(struct hf_tls_conn *conn);

#endif
