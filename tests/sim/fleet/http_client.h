/* SPDX-License-Identifier: Apache-2.0 */
/* The network below a client: a struct hf_http_client that leads to the
 * simulated servers. All functions are for the current task, which the answers
 * wake. */
#ifndef TESTS_SIM_FLEET_HTTP_CLIENT_H
#define TESTS_SIM_FLEET_HTTP_CLIENT_H

#include "client/http.h"
#include "client/transport.h"
#include "tests/sim/fleet/fleet.h"

/* With the addresses of all arbiters, in the order of this host. */
struct hf_http_client *http_client_new(const struct host *host);
/* With the address of only one. */
struct hf_http_client *http_client_to(const struct host *host,
                                      const struct server *server);
/* For root on the Unix socket of a server. */
struct hf_http_client *http_client_local(const struct server *server);
/* Add these headers to all requests from now on. They are not copied. */
void http_client_set_headers(struct hf_http_client *client,
                             const struct hf_http_header *headers);
/* One attempt, as curl makes it: `call` gets a status, or 0 if no answer comes
 * within `limit`. The caller clears call->answer. */
void http_client_ask(struct hf_http_client *client, size_t address,
                     const struct hf_http_request *request, int64_t limit,
                     struct hf_http_call *call);

/* The real remote transport over `client`, which it takes over. */
struct hf_transport *transport_new(struct machine *machine,
                                   struct hf_http_client *client);
/* Send a request and wait for its answer, like hf_call. The caller clears it.
 * True: the answer is not FAILED. `machine` is that of the transport. */
bool transport_call(struct machine *machine, struct hf_transport *transport,
                    struct hf_request *request);

#endif
