/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fixture for the unit tests of arbiter/net: a real HTTP server and its
 * clients in one process. The server's clock advances only when the test says
 * so. Each function fails the current test if something goes wrong. An
 * "exchange" is one request that is waiting for its answer.
 */
#ifndef HF_TESTS_NET_LAB_H
#define HF_TESTS_NET_LAB_H

#include "arbiter/net/server.h"

struct net_lab {
    /* The test may change these before net_lab_start. */
    struct hf_server_options options;
    struct hf_server *server;
    struct hf_time now;
    char *folder;
    char path[64]; /* The path of the Unix socket. */
};

/* Initialize the fixture, with server options that have short limits. */
void net_lab_init(struct net_lab *lab);
/* Start the server on a Unix socket. */
void net_lab_start(struct net_lab *lab);
/* Close the server, and remove the fixture's directory. */
void net_lab_stop(struct net_lab *lab);

/* Connect to the Unix socket, and return a nonblocking descriptor. */
int net_lab_connect(struct net_lab *lab);
/*
 * Connect to `port` on 127.0.0.1, and return the descriptor. The client's own
 * address is written to `address`.
 */
int net_lab_connect_port(uint16_t port, char address[64]);
/*
 * Return the port of the TCP socket that was added last, or 0 if there is none.
 */
uint16_t net_lab_port(const struct hf_server *server);
/* Return a new socket that listens on lab->path, replacing the server's. */
int net_lab_listener(struct net_lab *lab);
/* Send `text` on `fd`, and check that all of it was sent. */
void net_lab_send(int fd, const char *text);

/* Run the server, and return the next exchange that it reports, or NULL. */
struct hf_exchange *net_lab_next(struct net_lab *lab);
/*
 * Like net_lab_next, but check that the exchange is a request whose method and
 * path are `what`.
 */
struct hf_exchange *net_lab_request(struct net_lab *lab, const char *what);
/* Run the server, and check that it reports no exchange. */
void net_lab_quiet(struct net_lab *lab);
/* Advance the clock by `ms` milliseconds, and then call net_lab_quiet. */
void net_lab_pass(struct net_lab *lab, int64_t ms);
/* Return the number of milliseconds until the server's next timer. */
int64_t net_lab_wakes_in_ms(struct net_lab *lab);
/* Answer the exchange with status 200 and this body. */
void net_lab_answer(struct net_lab *lab, struct hf_exchange *exchange,
                    const char *body);

/*
 * net_lab_received describes what the client on `fd` has received so far:
 * "STATUS BODY" for each answer, "..." for an incomplete answer, and "end" if
 * the server has closed the connection. The answers and "end" are separated by
 * "|". The function writes this text to `to`, and returns `to`.
 */
enum { NET_LAB_TEXT = 512 };
const char *net_lab_received(int fd, char to[NET_LAB_TEXT]);

#endif
