/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Accepts connections on the listening sockets of the HTTP server. This header
 * is private to arbiter/net; the functions that open those sockets are in
 * server.h.
 */
#ifndef ARBITER_NET_LISTEN_H
#define ARBITER_NET_LISTEN_H

#include "arbiter/net/state.h"

/* Is `what`, the pointer in an epoll event, a listener rather than a
 * connection? */
bool hf_is_listener(const struct hf_server *server, const void *what);
/* Accept a bounded number of new connections. If the server is full, this
 * closes another connection to make room, or else pauses accepting. */
void hf_listener_accept(struct hf_server *server, struct hf_listener *listener,
                        struct hf_time now);
/* Start accepting connections again after a pause. */
void hf_listener_resume(struct hf_server *server);
/* Accept the clients in the backlogs of all listeners, up to the limit of
 * connections. */
void hf_listener_accept_backlog(struct hf_server *server, struct hf_time now);
/* Close all listeners, and remove the Unix sockets that the server created. */
void hf_listener_close_all(struct hf_server *server);

#endif
