/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The answers that the HTTP server sends by itself, without involving its
 * caller. This header is private to arbiter/net; the functions with which the
 * caller answers are in server.h.
 */
#ifndef ARBITER_NET_EXCHANGE_H
#define ARBITER_NET_EXCHANGE_H

#include "arbiter/net/state.h"

/* Answer with the error `status` and the explanation `why`. The connection is
 * closed after this answer. */
void hf_exchange_refuse(struct hf_conn *conn, int status, const char *why,
                        struct hf_time now);
/* Send "100 Continue", which tells the client to send the body. */
void hf_exchange_continue(struct hf_conn *conn, struct hf_time now);
/* Close the connection to make room for other clients. A client that is waiting
 * for an answer first gets a 503, so that it retries. */
void hf_conn_shed(struct hf_conn *conn, struct hf_time now);

#endif
