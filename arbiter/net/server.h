/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An HTTP/1.1 server for Unix sockets, TLS, and plain TCP on loopback. It knows
 * nothing about locks: hf_server_next returns requests, and the caller answers
 * each of them, at once or later. The server is single-threaded, has no
 * callbacks, never blocks, and gets the time as an argument. An error on one
 * connection closes only that connection. The program must ignore SIGPIPE,
 * because OpenSSL's writes can raise it.
 *
 *     for (;;) {
 *         while ((exchange = hf_server_next(server, now)))
 *             switch (exchange->event) ...
 *         wait until hf_server_fd is readable or hf_server_wake_at is reached
 *     }
 *
 * An exchange is one request that is waiting for its answer.
 */
#ifndef ARBITER_NET_SERVER_H
#define ARBITER_NET_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "arbiter/platform/exchange.h"
#include "base/err.h"
#include "base/time.h"
#include "http/http.h"

struct hf_server;
struct hf_tls;

struct hf_server_options {
    struct hf_http_limits limits;
    /*
     * The limit of open connections. At this limit the server makes room for a
     * new client by closing another connection, such as an idle connection or
     * the oldest long poll; make_room in listen.c gives the order. If no
     * connection may be closed, the new client waits in the kernel's backlog.
     */
    unsigned int connections_max;
    /* This many of the connections_max connections are kept for ordinary
     * requests: long polls may not occupy them. */
    unsigned int connections_reserve;
    /* The limit for the buffered output of all connections together. Beyond it,
     * the server closes the connection whose client has read nothing for
     * longest. */
    size_t unsent_bytes_max;
    struct hf_duration
        request_limit;             /* for the handshake and a whole request */
    struct hf_duration idle_limit; /* for the pause between two requests */
    struct hf_duration send_limit; /* for a client that reads no output */
};

/* Set all options to their defaults. server.c gives the reasons for them. */
void hf_server_options_init(struct hf_server_options *options);

/* Create a server that does not listen yet. The options are copied. Errors:
 * NOMEM, UNAVAILABLE (out of descriptors). */
enum hf_err hf_server_new(const struct hf_server_options *options,
                          struct hf_server **server, struct hf_error *error);
/* Close all connections without answering them, remove the Unix sockets that
 * the server created, and free the server. `server` may be NULL. */
void hf_server_close(struct hf_server *server);

/* ---- where it listens --------------------------------------------------- */

/* The functions in this section have these errors: USAGE (the address is
 * invalid), DENIED, CONFIG (the address cannot be used, or is in use), NOMEM,
 * UNAVAILABLE. */
/* Listen on a Unix socket with the permissions `mode`. An existing socket file
 * is replaced if no process listens on it. */
enum hf_err hf_server_listen_unix(struct hf_server *server, const char *path,
                                  mode_t mode, struct hf_error *error);
/* Listen on a numeric IPv4 or IPv6 address. Port 0 selects any free port. `tls`
 * must outlive the server. If `tls` is NULL, the server speaks plain HTTP, and
 * the address must be in 127.0.0.0/8 or be ::1. */
enum hf_err hf_server_listen_tls(struct hf_server *server, const char *address,
                                 uint16_t port, struct hf_tls *tls,
                                 struct hf_error *error);
/* Check whether hf_server_listen_tls would accept the address, without opening
 * a socket. */
enum hf_err hf_server_check_address(const char *address, uint16_t port,
                                    bool has_tls, struct hf_error *error);
/* Serve the listening socket `fd`. The server takes over `fd`, even if this
 * fails. `tls` is as for hf_server_listen_tls, and must be NULL for a Unix
 * socket. The server does not remove the file of such a socket. */
enum hf_err hf_server_listen_fd(struct hf_server *server, int fd,
                                struct hf_tls *tls, struct hf_error *error);
/* Return how many sockets systemd has passed to this process (LISTEN_FDS). The
 * first is descriptor 3. This also removes the LISTEN_* variables from the
 * environment, so that child processes do not inherit them. */
int hf_server_inherited_sockets(void);

/* ---- the loop ----------------------------------------------------------- */

/*
 * Do the I/O that is possible without blocking, and return the next exchange
 * that has an event, or NULL. Call this until it returns NULL. It returns NULL
 * after a bounded amount of work, whatever the clients send; we call such a
 * series of calls a "turn".
 */
struct hf_exchange *hf_server_next(struct hf_server *server,
                                   struct hf_time now);
/* Return a descriptor that is readable when hf_server_next has I/O to do. */
int hf_server_fd(const struct hf_server *server);
/* Return when hf_server_next must be called even if hf_server_fd is not
 * readable. The time is in the past if there is work to do now. */
struct hf_time hf_server_wake_at(const struct hf_server *server);

/* Begin a graceful shutdown: stop listening, close idle connections, and close
 * each other connection after its answer. The caller keeps running its loop,
 * and answers the open exchanges, until hf_server_is_drained. */
void hf_server_drain(struct hf_server *server, struct hf_time now);
/* Have all connections been closed after hf_server_drain? */
bool hf_server_is_drained(const struct hf_server *server);

/* Is this connection still open? This function works only for a connection on
 * which hf_exchange_mark_long_poll was called; for others it returns false. */
bool hf_server_is_open(const struct hf_server *server, uint64_t connection);

struct hf_server_count {
    unsigned int connections; /* open connections, in any state */
    unsigned int idle;
    unsigned int waiting; /* exchanges marked with hf_exchange_mark_long_poll */
    uint64_t accepted;    /* this and the rest: totals since the start */
    uint64_t requests;
    uint64_t refused; /* invalid requests */
    uint64_t late;    /* connections closed because of a timeout */
    uint64_t shed;    /* connections closed to make room for others */
};
/* Copy the server's statistics to *count. */
void hf_server_count(const struct hf_server *server,
                     struct hf_server_count *count);

/* Fill `to` with the supplementary groups that the client of a Unix socket had
 * when it connected, and return their number. Returns 0 for other clients, and
 * if there are more than `max` groups. */
size_t hf_exchange_groups(const struct hf_exchange *exchange, gid_t *to,
                          size_t max);

/* ---- answers ------------------------------------------------------------ */

/* Send the answer. The caller must not use the exchange afterwards. `headers`
 * may be NULL. No error is returned: if the answer cannot be sent, the server
 * closes the connection. */
void hf_exchange_answer(struct hf_exchange *exchange, int status,
                        const struct hf_http_header *headers, const void *body,
                        size_t body_size, struct hf_time now);
/* Mark the exchange as a long poll: its answer may take long, and its client
 * can retry. The server may answer it with 503 to make room for other clients.
 * This frees the body of the request. */
void hf_exchange_mark_long_poll(struct hf_exchange *exchange,
                                struct hf_time now);

/*
 * Add 1 to *counter, which the server subtracts again when the connection
 * closes. A connection is counted only once; later calls return true and add
 * nothing. If *counter has already reached `most`, this adds nothing and
 * returns false, and the connection is closed after this answer.
 */
bool hf_exchange_count(struct hf_exchange *exchange, unsigned int *counter,
                       unsigned int most);

#endif
