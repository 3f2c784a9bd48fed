/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Single HTTP requests for the remote transport (remote.c), over a Unix socket
 * (socket.c) or, in programs that link libcurl, over https (https.c). The same
 * functions as a store or a transport. Nothing is repeated here, except a
 * request that an idle connection did not take because the arbiter had closed
 * it.
 */
#ifndef HF_CLIENT_HTTP_H
#define HF_CLIENT_HTTP_H

#include "base/buf.h"
#include "base/err.h"
#include "base/time.h"

/* One request. It belongs to the caller, and must not move until `next` has
 * returned it or `cancel` was called. */
struct hf_http_call {
    const char *method;
    struct hf_buf target;
    struct hf_buf body;
    /* https: send the token of lockctl login, if there is one. `submit` then
     * blocks while that is refreshed. */
    bool as_person;
    bool is_overdue; /* for `cancel`: the arbiter has not answered in time */

    /* The answer: a status, or 0 and the reason in `error`. */
    int status;
    struct hf_buf answer;
    struct hf_error error;
    /* Right before its first byte was sent. */
    struct hf_time sent_at;

    /* ---- for the client's use ---- */
    struct hf_http_call *link;
    void *conn;
};

struct hf_http_client;

struct hf_http_client_ops {
    void (*submit)(struct hf_http_client *client, struct hf_http_call *call,
                   struct hf_time now);
    /* Closes its connection, which the arbiter notices. */
    void (*cancel)(struct hf_http_client *client, struct hf_http_call *call);
    struct hf_http_call *(*next)(struct hf_http_client *client,
                                 struct hf_time now);
    int (*fd)(struct hf_http_client *client);
    struct hf_time (*wake_at)(struct hf_http_client *client);
    /* Send a request now, without waiting for the answer or for anything else.
     * It may get lost. */
    void (*tell)(struct hf_http_client *client, struct hf_http_call *call);
    void (*close)(struct hf_http_client *client);
};

struct hf_http_client {
    const struct hf_http_client_ops *ops;
};

/* `path` is copied. NULL: out of memory or descriptors. */
struct hf_http_client *hf_socket_client_new(const char *path);

#endif
