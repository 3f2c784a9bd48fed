/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Single HTTP requests to an arbiter, over a Unix socket (socket.c) or, in
 * programs that link libcurl, over https (https.c). Time limits and retries are
 * in failover.h. Nothing is repeated here, except a request that an idle
 * connection did not take because the arbiter had closed it.
 */
#ifndef HF_CLIENT_HTTP_H
#define HF_CLIENT_HTTP_H

#include "base/buf.h"
#include "base/err.h"
#include "base/retry.h"

enum { HF_ADDRESSES_MAX = 16, HF_HTTP_TELL_MS = 1000 };

struct hf_http_request {
    const char *method;
    const char *target;
    const char *body; /* JSON, or NULL */
    /* https: send the token of lockctl login, if there is one. `submit` then
     * blocks while that is refreshed. */
    bool as_person;
};

/* One attempt. It and its request belong to the caller, and must not move until
 * it is done or cancelled. */
struct hf_http_call {
    const struct hf_http_request *request;
    size_t address; /* index in `addresses` of the client */

    void *conn;        /* the client's; NULL when the call is done */
    bool is_sent;      /* the arbiter may have got it */
    const char *stage; /* until then, for people: "the TLS handshake" */

    /* The answer: a status, or 0 and the cause in `error`. */
    int status;
    struct hf_buf answer;
    struct hf_span retry_after; /* 0 if there is no such header */
    struct hf_error error;
};

struct hf_http_client;

struct hf_http_client_ops {
    /* The call may be done at once. */
    void (*submit)(struct hf_http_client *client, struct hf_http_call *call,
                   struct hf_time now);
    /* For a call that is not done. The arbiter sees its connection close. */
    void (*cancel)(struct hf_http_client *client, struct hf_http_call *call);
    /* Do the I/O of all calls: when `fd` is readable, and at `wake_at`. */
    void (*run)(struct hf_http_client *client, struct hf_time now);
    /* Send a request to this address, and wait up to HF_HTTP_TELL_MS for the
     * answer: an arbiter drops a request whose client has gone before its turn.
     * False: another address should be told. */
    bool (*tell)(struct hf_http_client *client, size_t address,
                 const struct hf_http_request *request);
    void (*close)(struct hf_http_client *client);
};

struct hf_http_client {
    const struct hf_http_client_ops *ops;
    int fd; /* of epoll(7) */
    struct hf_time wake_at;
    const char *addresses[HF_ADDRESSES_MAX];
    /* Set by the caller: the next call there needs a new connection, and the
     * credentials as they are now. */
    bool reconnects[HF_ADDRESSES_MAX];
    struct hf_endpoints endpoints;
    bool is_local; /* no connection is ever lost in silence */
};

/* `path` is copied. NULL: out of memory or descriptors. */
struct hf_http_client *hf_socket_client_new(const char *path);

#endif
