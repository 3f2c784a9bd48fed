/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client side of HTTP/2 for gRPC calls. This module does no I/O: the caller
 * passes in the bytes that it has received, and takes out the bytes to send.
 * Only h2.c uses the library nghttp2.
 */
#ifndef HF_STORE_ETCD_H2_H
#define HF_STORE_ETCD_H2_H

#include <sys/types.h>

#include "store/etcd/grpc/rpc.h"

struct hf_h2;

/*
 * Create an HTTP/2 session. A call is added to the list `ready` when it
 * receives a message and when it ends. `authority` is not copied. Returns NULL
 * if memory ran out.
 */
struct hf_h2 *hf_h2_new(struct hf_rpc_list *ready, const char *authority,
                        bool is_https);
/*
 * Free the session, which may be NULL. Calls that are still open are not
 * changed.
 */
void hf_h2_free(struct hf_h2 *h2);

/*
 * Open a stream for the call. `token` is the token from etcd's Authenticate
 * call, or "". Returns false if memory ran out or the connection takes no more
 * calls.
 */
bool hf_h2_start(struct hf_h2 *h2, struct hf_rpc *call, const char *token);
/*
 * Continue sending, after bytes were added to call->out or call->is_out_over
 * was set.
 */
void hf_h2_resume(struct hf_h2 *h2, struct hf_rpc *call);
/* Forget the call, and reset its stream. */
void hf_h2_cancel(struct hf_h2 *h2, struct hf_rpc *call);
/* Queue a PING frame. */
void hf_h2_ping(struct hf_h2 *h2);

/*
 * Process bytes that were received. Returns false after a fatal error; the
 * connection must then be closed.
 */
bool hf_h2_take(struct hf_h2 *h2, const uint8_t *data, size_t size);
/*
 * Set *data to the next bytes to send, which are valid until this function is
 * called again. Returns their number, 0 if there is nothing to send, or -1
 * after a fatal error.
 */
ssize_t hf_h2_give(struct hf_h2 *h2, const uint8_t **data);
/* Returns whether the server has sent GOAWAY or the session has finished. */
bool hf_h2_is_ending(const struct hf_h2 *h2);

#endif
