/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An HTTP/1.1 server on Unix sockets, TLS and loopback. It knows nothing of
 * locks: requests come out of hf_server_next, and the caller answers each one
 * when it likes. Single-threaded, no callbacks, never blocks; time is an
 * argument. Errors of a client end its connection and concern nobody else. The
 * program must ignore SIGPIPE, because OpenSSL does not prevent it.
 *
 *     for (;;) {
 *         while ((exchange = hf_server_next(server, now)))
 *             switch (exchange->news) ...
 *         wait until hf_server_fd is readable or hf_server_wake_at is reached
 *     }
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
     * When this many clients are connected, a new one takes the place of the
     * one that has been idle for longest, else of one that needs more than a
     * second for its request, else of the exchange that has been waiting for
     * longest (hf_exchange_may_wait). Otherwise it has to queue.
     */
    unsigned int connections_max;
    /* Of these, places that waiting exchanges never take. */
    unsigned int connections_reserve;
    /* Of all answers. Beyond it, who has read nothing for longest is cut off.
     */
    size_t unsent_bytes_max;
    struct hf_span request_limit; /* to connect and send a complete request */
    struct hf_span idle_limit;    /* between two requests */
    struct hf_span send_limit;    /* without the client reading anything */
};

/* Sensible values, each with its reason (server.c). */
void hf_server_options_init(struct hf_server_options *options);

/* Errors: NOMEM, UNAVAILABLE (no descriptors are left). */
enum hf_err hf_server_new(const struct hf_server_options *options,
                          struct hf_server **server, struct hf_error *error);
/* Closes all connections, without answers; removes its Unix sockets. */
void hf_server_close(struct hf_server *server);

/* ---- where it listens --------------------------------------------------- */

/*
 * Errors of these functions: USAGE (the address is invalid), DENIED, CONFIG
 * (the address cannot be used, or somebody listens there), NOMEM, UNAVAILABLE.
 */
/* Replaces a socket that nobody listens on. `mode` as in chmod(2). */
enum hf_err hf_server_listen_unix(struct hf_server *server, const char *path,
                                  mode_t mode, struct hf_error *error);
/*
 * `address` is numeric, IPv4 or IPv6. `tls` is borrowed until the server is
 * closed. Without it, only 127.0.0.0/8 and ::1 are accepted. Port 0 takes any
 * free port.
 */
enum hf_err hf_server_listen_tls(struct hf_server *server, const char *address,
                                 uint16_t port, struct hf_tls *tls,
                                 struct hf_error *error);
/* Would that function accept the address? Nothing is opened. */
enum hf_err hf_server_check_address(const char *address, uint16_t port,
                                    bool has_tls, struct hf_error *error);
/*
 * Take over a listening socket, also if this fails. `tls` as above, and NULL
 * for a Unix socket. The file of a Unix socket is not removed.
 */
enum hf_err hf_server_listen_fd(struct hf_server *server, int fd,
                                struct hf_tls *tls, struct hf_error *error);
/*
 * How many sockets did systemd hand to this process (LISTEN_FDS)? The first is
 * descriptor 3. Removes the variables, so that children do not believe them.
 */
int hf_server_handed(void);

/* ---- the loop ----------------------------------------------------------- */

/*
 * Do what can be done without waiting, and return an exchange with news, or
 * NULL. Call it until it returns NULL, which it does after a bounded amount of
 * work, whatever clients send.
 */
struct hf_exchange *hf_server_next(struct hf_server *server,
                                   struct hf_time now);
int hf_server_fd(const struct hf_server *server);
/* Has passed already if hf_server_next has something to do. */
struct hf_time hf_server_wake_at(const struct hf_server *server);

/*
 * Stop listening, close idle connections, and the others after their answers.
 * The caller goes on with the loop until hf_server_is_drained, and answers
 * those that wait.
 */
void hf_server_drain(struct hf_server *server, struct hf_time now);
bool hf_server_is_drained(const struct hf_server *server);

/* Is the connection of an earlier exchange that could wait still open? */
bool hf_server_is_open(const struct hf_server *server, uint64_t connection);

struct hf_server_count {
    unsigned int connections; /* all of them */
    unsigned int idle;
    unsigned int waiting; /* exchanges marked with hf_exchange_may_wait */
    uint64_t accepted;    /* these are totals */
    uint64_t requests;
    uint64_t refused; /* invalid requests */
    uint64_t late;    /* closed because a limit of time had passed */
    uint64_t shed;    /* closed to make room */
};
void hf_server_count(const struct hf_server *server,
                     struct hf_server_count *count);

/*
 * The groups of the client of a Unix socket, as of when it connected. Returns
 * how many there are; at most `max` are written. 0 for other clients.
 */
size_t hf_exchange_groups(const struct hf_exchange *exchange, gid_t *to,
                          size_t max);

/* ---- answers ------------------------------------------------------------ */

/*
 * This ends the caller's use of the exchange. `headers` may be NULL. If an
 * answer cannot be sent, the connection is closed, which is all that could be
 * done about it.
 */
void hf_exchange_answer(struct hf_exchange *exchange, int status,
                        const struct hf_http_header *headers, const void *body,
                        size_t body_size, struct hf_time now);
/*
 * The answer may take long, and the client can cope with being cut off: it may
 * be told to come back later (503) to make room for others. The body of the
 * request is freed.
 */
void hf_exchange_may_wait(struct hf_exchange *exchange, struct hf_time now);

/*
 * Count the connection in *counter for as long as it is open, unless it is
 * counted already. False: *counter has reached `most`, and the connection is
 * closed after this answer.
 */
bool hf_exchange_count(struct hf_exchange *exchange, unsigned int *counter,
                       unsigned int most);

#endif
