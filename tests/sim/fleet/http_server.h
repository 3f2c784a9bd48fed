/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated HTTP server of an arbiter, which replaces arbiter/net. It
 * accepts connections and hands each request to the arbiter as a struct
 * hf_exchange. A packet carries either one whole request, or the status and the
 * body of one answer.
 */
#ifndef TESTS_SIM_FLEET_HTTP_SERVER_H
#define TESTS_SIM_FLEET_HTTP_SERVER_H

#include <sys/queue.h>

#include "arbiter/platform/platform.h"
#include "tests/sim/fleet/network.h"

struct http_server {
    struct machine *machine;
    struct task *task; /* This task is woken whenever a packet arrives. */
    bool is_draining;
    bool ignores_certificates; /* Clients on other machines have no name. */
    TAILQ_HEAD(, http_connection) connections;
};

/*
 * Listen on `machine`, on behalf of the current task. A client on the same
 * machine is treated as root on the Unix socket. Any other client is treated as
 * having a certificate with the name of its machine.
 */
void http_server_open(struct http_server *server, struct machine *machine);
/* Stop listening, and close all connections. */
void http_server_close(struct http_server *server);
/*
 * The following functions have the same contracts as the corresponding
 * functions of the real server in arbiter/net/server.h.
 */
struct hf_exchange *http_server_next(struct http_server *server);
void http_server_drain(struct http_server *server);
bool http_server_is_drained(const struct http_server *server);
bool http_server_is_open(const struct http_server *server, uint64_t connection);
void http_server_answer(struct hf_exchange *exchange, int status,
                        const struct hf_http_header *headers,
                        const struct hf_buf *body);
bool http_server_count(struct hf_exchange *exchange, unsigned int *counter,
                       unsigned int most);

#endif
