/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One connection of the HTTP server: its life cycle, and its buffered input and
 * output. This module is private to arbiter/net.
 */
#ifndef ARBITER_NET_CONN_H
#define ARBITER_NET_CONN_H

#include "arbiter/net/state.h"

/* Create a connection for the accepted socket `fd`, and take over `fd`. `tls`
 * is NULL for a plain socket. Returns NULL, after closing `fd`, if out of
 * memory. */
struct hf_conn *hf_conn_new(struct hf_server *server, int fd,
                            struct hf_tls *tls, struct hf_time now);
/* Free a connection. It must have been closed with hf_conn_close, and must not
 * be in a `ready` queue any more. */
void hf_conn_free(struct hf_conn *conn);
/* Take the connection out of the counts of those that have sent no request.
 * Does nothing if it has sent one before. */
void hf_conn_uncount_newcomer(struct hf_conn *conn);
/* Recompute the state of the connection (enum hf_conn_state), and move the
 * connection to the server's list for that state. */
void hf_conn_update_state(struct hf_conn *conn, struct hf_time now);
/* Close the socket immediately. If the user of the server has not answered the
 * connection's request yet, hf_server_next will report that request with the
 * event HF_EXCHANGE_GONE. */
void hf_conn_close(struct hf_conn *conn);
/* Send bytes, and buffer what the socket does not accept at once. An error
 * closes the connection. */
void hf_conn_send(struct hf_conn *conn, const struct hf_buf *bytes,
                  struct hf_time now);
/* Return how many bytes of output are buffered. */
size_t hf_conn_unsent(const struct hf_conn *conn);
/* Send as much of the buffered output as the socket accepts. */
void hf_conn_flush(struct hf_conn *conn, struct hf_time now);
/* Read from a plain or a TLS connection. Returns the number of bytes, 0 at the
 * end of the input, or -errno. hf_tls_conn_read explains -EINTR. */
ssize_t hf_conn_read(struct hf_conn *conn, void *to, size_t size);
/* Shut down our side of the connection. The connection then stays in the state
 * ENDING until the client closes its side, or until a timeout. */
void hf_conn_shut_down(struct hf_conn *conn, struct hf_time now);

#endif
