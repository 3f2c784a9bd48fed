/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The order in which the server serves the connections that have work to do.
 * "Turns" in docs/internals/net.md gives the reasons. This module is private to
 * arbiter/net.
 */
#ifndef ARBITER_NET_READY_H
#define ARBITER_NET_READY_H

#include "arbiter/net/state.h"

/* Queue the connection for processing by hf_server_next. If it is queued
 * already, it keeps its place. */
void hf_conn_set_ready(struct hf_conn *conn);
/* Take the connection out of its queue, if it is in one. */
void hf_conn_clear_ready(struct hf_conn *conn);
/* Has the connection been served many times without completing a request? */
bool hf_conn_is_slow(const struct hf_conn *conn);
/* Dequeue the connection to serve next, and charge one step to its rank. A rank
 * is skipped once it has used up its budget in this turn of the event loop.
 * Returns NULL if all ranks are empty or skipped. */
struct hf_conn *hf_ready_next(struct hf_server *server, struct hf_time now);
/* Is any connection queued? */
bool hf_ready_any(const struct hf_server *server);

#endif
