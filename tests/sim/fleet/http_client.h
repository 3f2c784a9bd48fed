/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated network between a client and the arbiters: an implementation of
 * struct hf_http_client that connects to the simulated servers. A client
 * belongs to the task (simulated process) that creates it, and each answer
 * wakes that task. The client's `close` operation frees it.
 */
#ifndef TESTS_SIM_FLEET_HTTP_CLIENT_H
#define TESTS_SIM_FLEET_HTTP_CLIENT_H

#include "client/remote/http.h"
#include "client/transport.h"
#include "tests/sim/fleet/fleet.h"

/* Create a client that knows all arbiters, starting at host->first_server. */
struct hf_http_client *http_client_new(const struct host *host);
/* Create a client that knows only the arbiter on `server`. */
struct hf_http_client *http_client_to(const struct host *host,
                                      const struct server *server);
/* Create a client that connects as root to the Unix socket of `server`. */
struct hf_http_client *http_client_local(const struct server *server);
/* Add these headers to all requests from now on. They are not copied. */
void http_client_set_headers(struct hf_http_client *client,
                             const struct hf_http_header *headers);
/*
 * Send `request` once to the arbiter with index `address`, without retries, and
 * wait for the answer. call->status is then the HTTP status, or 0 if the
 * connection has failed or no answer came within `limit` nanoseconds. The
 * caller clears call->answer.
 */
void http_client_ask(struct hf_http_client *client, size_t address,
                     const struct hf_http_request *request, int64_t limit,
                     struct hf_http_call *call);

/*
 * Create the transport that real clients use to send their requests to
 * arbiters, with `client` as its HTTP client. The transport takes ownership of
 * `client`.
 */
struct hf_transport *transport_new(struct machine *machine,
                                   struct hf_http_client *client);
/*
 * Send a request and wait for its answer, like hf_call. `machine` is the
 * machine that runs the transport. Returns false if the answer is FAILED. The
 * caller clears the request.
 */
bool transport_call(struct machine *machine, struct hf_transport *transport,
                    struct hf_request *request);

#endif
