/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network below the etcd store. A dialer knows where the members are and
 * opens channels to them; a channel is one connection that carries gRPC calls.
 * src/store/etcd/net implements both with sockets, TLS and HTTP/2, and the
 * simulator with a model of etcd. Nothing here blocks, and time limits are the
 * business of the caller.
 */
#ifndef HF_STORE_ETCD_GRPC_DIALER_H
#define HF_STORE_ETCD_GRPC_DIALER_H

#include "store/etcd/grpc/endpoint.h"
#include "store/etcd/grpc/rpc.h"

enum { HF_CHANNEL_WHY_SIZE = 300 };

enum hf_channel_state {
    HF_CHANNEL_CONNECTING,
    HF_CHANNEL_UP,
    HF_CHANNEL_ENDING, /* open calls may finish, but no new call can start */
    HF_CHANNEL_FAILED  /* close it */
};

struct hf_channel;

struct hf_channel_ops {
    /* Send and receive what can be. Calls that get a message or end are added
     * to the channel's ready list. *has_received: bytes have arrived. */
    enum hf_channel_state (*run)(struct hf_channel *channel,
                                 bool *has_received);
    /* Is there something to send, so that `run` is due now? */
    bool (*has_output)(const struct hf_channel *channel);
    /* Start a call on a channel that is up. `token` is that of Authenticate, or
     * "". False: out of memory, or the channel takes no more calls. */
    bool (*start)(struct hf_channel *channel, struct hf_rpc *call,
                  const char *token);
    /* More messages were added to call->out. */
    void (*resume)(struct hf_channel *channel, struct hf_rpc *call);
    /* Forget a call, and tell the server. It may be executed all the same. */
    void (*cancel)(struct hf_channel *channel, struct hf_rpc *call);
    /* Ask the server for a sign of life. */
    void (*ping)(struct hf_channel *channel);
    /* Calls that are open are forgotten, and not changed. */
    void (*close)(struct hf_channel *channel);
};

/* The first member of every implementation. */
struct hf_channel {
    const struct hf_channel_ops *ops;
    char why[HF_CHANNEL_WHY_SIZE]; /* after HF_CHANNEL_FAILED, for people */
};

struct hf_dialer;

struct hf_dialer_ops {
    /* Start to connect. `ready` must outlive the channel. NULL: it has failed
     * at once, and `why` says why. */
    struct hf_channel *(*dial)(struct hf_dialer *dialer,
                               const struct hf_endpoint *endpoint,
                               struct hf_rpc_list *ready,
                               char why[HF_CHANNEL_WHY_SIZE]);
    /* Start the look-ups of names that are due, and put their answers into
     * dialer->endpoints. True: an address is new. */
    bool (*resolve)(struct hf_dialer *dialer, struct hf_time now);
    /* When `resolve` is due even if the descriptor is not readable. */
    struct hf_time (*resolve_at)(const struct hf_dialer *dialer);
    /* Look the names up again, within a second. */
    void (*refresh)(struct hf_dialer *dialer);
    /* Read the TLS files again. Errors: CONFIG, DENIED, NOMEM; the old ones
     * then stay in use. */
    enum hf_err (*reload)(struct hf_dialer *dialer, struct hf_error *error);
    /* When our certificate expires, in seconds since 1970; 0: there is none. */
    int64_t (*certificate_expires)(const struct hf_dialer *dialer);
    /* Close all its channels first. */
    void (*close)(struct hf_dialer *dialer);
};

/* The first member of every implementation. */
struct hf_dialer {
    const struct hf_dialer_ops *ops;
    int fd; /* readable when a channel or a look-up has something; or -1 */
    struct hf_endpoint_list endpoints; /* at least one */
};

#endif
