/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server with clients in the same process, for unit tests of arbiter/net. The
 * time is that of the test. Functions fail the test if something does not work.
 */
#ifndef HF_TESTS_NET_LAB_H
#define HF_TESTS_NET_LAB_H

#include "arbiter/net/server.h"

struct net_lab {
    struct hf_server_options options; /* change them before net_lab_start */
    struct hf_server *server;
    struct hf_time now;
    char *folder;
    char path[64]; /* of the Unix socket */
};

/* Options with short limits. */
void net_lab_init(struct net_lab *lab);
/* Start the server on a Unix socket. */
void net_lab_start(struct net_lab *lab);
void net_lab_stop(struct net_lab *lab);

/* Connect to the Unix socket. Returns a descriptor that does not block. */
int net_lab_connect(struct net_lab *lab);
/* Connect to 127.0.0.1. `address` becomes that of the client. */
int net_lab_connect_port(uint16_t port, char address[64]);
/* The port of the TCP socket that was added last; 0 if there is none. */
uint16_t net_lab_port(const struct hf_server *server);
/* A new socket that listens on lab->path, in place of the server's. */
int net_lab_listener(struct net_lab *lab);
void net_lab_send(int fd, const char *text);

/* What happens now; NULL: nothing. */
struct hf_exchange *net_lab_next(struct net_lab *lab);
/* The next one must be a request with this method and path. */
struct hf_exchange *net_lab_request(struct net_lab *lab, const char *what);
/* Let the server do what it can; there must be no news. */
void net_lab_quiet(struct net_lab *lab);
/* Let some time pass, and then the same. */
void net_lab_pass(struct net_lab *lab, int64_t ms);
/* After how many milliseconds does the server want to continue? */
int64_t net_lab_wakes_in_ms(struct net_lab *lab);
void net_lab_answer(struct net_lab *lab, struct hf_exchange *exchange,
                    const char *body);

/*
 * What the client has received so far: "STATUS BODY" for each answer, "..." for
 * an incomplete one, and "end" if the server has closed. In `to`, which is
 * returned.
 */
enum { NET_LAB_TEXT = 512 };
const char *net_lab_received(int fd, char to[NET_LAB_TEXT]);

#endif
