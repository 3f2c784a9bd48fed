/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface to the network below the etcd store. A dialer knows the
 * addresses of the etcd members and opens channels to them. A channel is one
 * connection that carries gRPC calls. src/store/etcd/net implements both with
 * sockets, TLS and HTTP/2, and the simulator implements them with a model of
 * etcd. No function blocks, and the caller enforces all time limits.
 */
#ifndef HF_STORE_ETCD_GRPC_DIALER_H
#define HF_STORE_ETCD_GRPC_DIALER_H

#include "store/etcd/grpc/endpoint.h"
#include "store/etcd/grpc/rpc.h"

enum { HF_CHANNEL_WHY_SIZE = 300 };

enum hf_channel_state {
    HF_CHANNEL_CONNECTING,
    HF_CHANNEL_UP,
    HF_CHANNEL_ENDING, /* Open calls may finish, but no new call can start. */
    HF_CHANNEL_FAILED  /* the caller must close the channel */
};

struct hf_channel;

struct hf_channel_ops {
    /*
     * Send and receive as much as is possible without blocking, and return the
     * new state. A call is added to the channel's ready list when it receives a
     * message and when it ends. Sets *has_received if any bytes have arrived.
     */
    enum hf_channel_state (*run)(struct hf_channel *channel,
                                 bool *has_received);
    /* Returns whether there is data to send, so that `run` must be called
     * now. */
    bool (*has_output)(const struct hf_channel *channel);
    /* Start a call on a channel that is up. `token` is the token from etcd's
     * Authenticate call, or "". Returns false if memory ran out or the channel
     * takes no more calls. */
    bool (*start)(struct hf_channel *channel, struct hf_rpc *call,
                  const char *token);
    /* Continue sending, after more messages were added to call->out. */
    void (*resume)(struct hf_channel *channel, struct hf_rpc *call);
    /* Forget a call, and tell the server to cancel it. The server may still
     * execute the call. */
    void (*cancel)(struct hf_channel *channel, struct hf_rpc *call);
    /* Send a ping, which the server answers if the connection is alive. */
    void (*ping)(struct hf_channel *channel);
    /* Close and free the channel. Open calls are forgotten, and their structs
     * are not changed. */
    void (*close)(struct hf_channel *channel);
};

/* The first member of the struct of every kind of channel. */
struct hf_channel {
    const struct hf_channel_ops *ops;
    /* A message that says why the state is HF_CHANNEL_FAILED. */
    char why[HF_CHANNEL_WHY_SIZE];
    struct hf_chain_expiry expiry;
};

struct hf_dialer;

struct hf_dialer_ops {
    /* Start to connect to `endpoint`. The list `ready` must outlive the
     * channel. If the attempt fails at once, this returns NULL and writes the
     * reason to `why`. */
    struct hf_channel *(*dial)(struct hf_dialer *dialer,
                               const struct hf_endpoint *endpoint,
                               struct hf_rpc_list *ready,
                               char why[HF_CHANNEL_WHY_SIZE]);
    /* Start the DNS lookups that are due, and store the answers that have
     * arrived in dialer->endpoints. Returns true if there is a new address. */
    bool (*resolve)(struct hf_dialer *dialer, struct hf_time now);
    /* Return the time at which to call `resolve` even if the dialer's
     * descriptor is not readable. */
    struct hf_time (*resolve_at)(const struct hf_dialer *dialer);
    /* Make `resolve` look up the host names again within a second. */
    void (*refresh)(struct hf_dialer *dialer);
    /* Replace dialer->left_out with `urls`, which are separated by commas.
     * `resolve` looks up their names too. If `urls` is empty or invalid, the
     * list becomes empty. Returns false if memory ran out. */
    bool (*set_left_out)(struct hf_dialer *dialer, const char *urls);
    /* Read the TLS files again. Errors: CONFIG, DENIED, NOMEM. After an error
     * the previous certificates stay in use. */
    enum hf_err (*reload)(struct hf_dialer *dialer, struct hf_error *error);
    /* Return when the client certificate expires, in seconds since 1970, or 0
     * if there is no client certificate. */
    int64_t (*certificate_expires)(const struct hf_dialer *dialer);
    /* Free the dialer. The caller must close all its channels first. */
    void (*close)(struct hf_dialer *dialer);
};

/* The first member of the struct of every kind of dialer. */
struct hf_dialer {
    const struct hf_dialer_ops *ops;
    /* A descriptor that is readable when a channel or a DNS lookup has work to
     * do, or -1. */
    int fd;
    struct hf_endpoint_list endpoints; /* always has at least one entry */
    /* The former members that restores have left out. They get no requests,
     * but may have a second cluster (seal/split_brain.h). */
    struct hf_endpoint_list left_out;
};

#endif
