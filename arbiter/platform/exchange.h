/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An exchange is an HTTP request that is waiting for its answer. A server hands
 * exchanges to the arbiter. That server is arbiter/net in the daemon, and a
 * simulated network in the tests.
 */
#ifndef ARBITER_PLATFORM_EXCHANGE_H
#define ARBITER_PLATFORM_EXCHANGE_H

#include <stdint.h>

#include "api/request.h"
#include "arbiter/platform/peer.h"
#include "base/time.h"
#include "http/http.h"

/* Why the server is returning an exchange to the arbiter. */
enum hf_exchange_event {
    /* A new request has arrived. The arbiter must answer it, now or later. */
    HF_EXCHANGE_REQUEST,
    /*
     * The connection has closed: the client disconnected, read too slowly, or
     * was dropped to make room for other clients. The arbiter must drop its
     * pointers to the exchange, which is freed when the server is next asked
     * for an event.
     */
    HF_EXCHANGE_GONE
};

/* The arbiter attaches these objects to an exchange. They are opaque to the
 * server. */
struct admission_ticket;
struct pending_request;

/* The result of checking the service-account token of a Kubernetes pod
 * (arbiter/identity). It is cached with the connection, so that not every
 * request costs a signature check. */
struct hf_pod_token {
    enum {
        HF_POD_NONE,
        /* The arbiter does not have the key that signed the token, so
         * `identity` is only what the token claims. */
        HF_POD_UNCHECKED,
        HF_POD_VERIFIED
    } state;
    uint64_t hash;           /* of the Authorization header that was checked */
    struct hf_time check_at; /* when to verify the same token again */
    char identity[HF_IDENTITY_SIZE];
};

/* One request and its answer. A connection has at most one exchange at a
 * time. */
struct hf_exchange {
    enum hf_exchange_event event;
    /* The server owns the request and the peer. They stay valid until the
     * exchange is answered. */
    const struct hf_http_message *request;
    const struct hf_peer *peer;
    /* Identifies the connection. The server never reuses a number. */
    uint64_t connection;
    struct hf_time asked_at; /* when the whole request had arrived */
    /* The remaining members are for the arbiter's use. They are all zero on a
     * new connection. */
    struct pending_request *pending;
    struct admission_ticket *ticket;
    struct hf_pod_token pod;
};

#endif
