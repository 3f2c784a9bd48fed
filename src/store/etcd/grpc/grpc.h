/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gRPC calls to a cluster: one connection at a time, to one member after the
 * other until one answers. Nothing is ever sent twice: when a connection ends,
 * its calls end, and the caller decides. Pull style, as struct hf_store: call
 * hf_grpc_next until it returns NULL, when `fd` is readable or at `wake_at`.
 *
 * A member that is slow is left only if another one proves to be faster. See
 * "Calls" in docs/internals/etcd-store.md.
 */
#ifndef HF_STORE_ETCD_GRPC_H
#define HF_STORE_ETCD_GRPC_H

#include "store/etcd/grpc/dialer.h"

struct hf_grpc;

/* Takes over the dialer, also if it fails. NULL: no memory. */
struct hf_grpc *hf_grpc_new(struct hf_dialer *dialer);
/* The key that is read to see whether a member works. It need not exist, but
 * must be permitted. It is not copied. */
void hf_grpc_set_probe_key(struct hf_grpc *grpc, const char *key);
/* Look the names up soon, and read the TLS files now. The connection stays.
 * Errors: CONFIG, DENIED, NOMEM. */
enum hf_err hf_grpc_reload(struct hf_grpc *grpc, struct hf_error *error);
/* In seconds since 1970; 0: there is no certificate. */
int64_t hf_grpc_certificate_expires(const struct hf_grpc *grpc);
/* How many addresses there are. */
size_t hf_grpc_endpoint_count(const struct hf_grpc *grpc);
/*
 * A second handle, for address number `endpoint` alone, with the same TLS
 * settings and token. The descriptor of `grpc` is readable for it, too. Close
 * it before `grpc`. Its time limits are a few seconds. NULL: as above.
 */
struct hf_grpc *hf_grpc_beside(const struct hf_grpc *grpc, size_t endpoint);
/* Calls that are not over are forgotten. */
void hf_grpc_close(struct hf_grpc *grpc);

/*
 * The number of the connection that takes calls; 0: there is none at the
 * moment. Each connection has a number of its own.
 */
uint64_t hf_grpc_connection(const struct hf_grpc *grpc);
/* The member that it leads to, or the one that is tried. */
const char *hf_grpc_member(const struct hf_grpc *grpc);
/* Why there is no connection, as a sentence; "" if nothing has failed yet. */
const char *hf_grpc_why(const struct hf_grpc *grpc);
/* Use another member from now on. The calls end as if this one had died. */
void hf_grpc_leave(struct hf_grpc *grpc, const char *why, struct hf_time now);
/* What calls from now on show to prove who we are; see Authenticate. */
bool hf_grpc_set_token(struct hf_grpc *grpc, const char *token);

/* Start a call, which is initialised and has messages in `out`. If that fails,
 * hf_grpc_next returns it as UNSENT. */
void hf_grpc_start(struct hf_grpc *grpc, struct hf_rpc *call,
                   struct hf_time now);
/* More messages were added to `out`. */
void hf_grpc_send(struct hf_grpc *grpc, struct hf_rpc *call);
/* Forget a call, whatever its state. It may be executed all the same. */
void hf_grpc_cancel(struct hf_grpc *grpc, struct hf_rpc *call);
/* Any call that is not over, or NULL; to free them all. */
struct hf_rpc *hf_grpc_any(const struct hf_grpc *grpc);
/* A call that has a new message or is over, or NULL. */
struct hf_rpc *hf_grpc_next(struct hf_grpc *grpc, struct hf_time now);
int hf_grpc_fd(const struct hf_grpc *grpc);
struct hf_time hf_grpc_wake_at(const struct hf_grpc *grpc);

#endif
