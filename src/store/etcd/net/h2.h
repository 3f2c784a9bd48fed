/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP/2 for gRPC calls, with nghttp2: bytes from the connection go in, bytes
 * for it come out. Only h2.c uses nghttp2.
 */
#ifndef HF_STORE_ETCD_H2_H
#define HF_STORE_ETCD_H2_H

#include <sys/types.h>

#include "store/etcd/grpc/rpc.h"

struct hf_h2;

/* Calls with news are added to `ready`. NULL: out of memory. */
struct hf_h2 *hf_h2_new(struct hf_rpc_list *ready, const char *authority,
                        bool is_https);
/* The calls that are still open end as LOST, or UNSENT. */
void hf_h2_free(struct hf_h2 *h2);

/* Open a stream for the call. `token`: see Authenticate; may be "". Returns
 * false if memory ran out or the connection takes no more calls. */
bool hf_h2_start(struct hf_h2 *h2, struct hf_rpc *call, const char *token);
/* There are more bytes in call->out, or nothing follows. */
void hf_h2_resume(struct hf_h2 *h2, struct hf_rpc *call);
/* Forget the call and tell the server. */
void hf_h2_cancel(struct hf_h2 *h2, struct hf_rpc *call);
void hf_h2_ping(struct hf_h2 *h2);

/* False: the connection is useless now. */
bool hf_h2_take(struct hf_h2 *h2, const uint8_t *data, size_t size);
/* The bytes to send next, or 0; valid until the next call. -1: useless. */
ssize_t hf_h2_give(struct hf_h2 *h2, const uint8_t **data);
/* The server wants no new calls, or the connection is over. */
bool hf_h2_is_ending(const struct hf_h2 *h2);

#endif
