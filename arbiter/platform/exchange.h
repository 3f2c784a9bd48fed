/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An HTTP request that waits for its answer, as a server hands it to the
 * arbiter. The server is arbiter/net, or the network of the simulator.
 */
#ifndef ARBITER_PLATFORM_EXCHANGE_H
#define ARBITER_PLATFORM_EXCHANGE_H

#include <stdint.h>

#include "api/request.h"
#include "arbiter/platform/peer.h"
#include "base/time.h"
#include "http/http.h"

enum hf_exchange_news {
    HF_EXCHANGE_REQUEST, /* new: answer it, now or later */
    /* The client has disconnected, reads too slowly, or had to make room.
     * Forget the exchange: it is valid only until the server has more news. */
    HF_EXCHANGE_GONE
};

/* What the arbiter keeps for an exchange; the server does not look inside. */
struct admission_ticket;
struct pending_request;

/* What arbiter/identity has found out about the token of a pod. It stays with
 * the connection, so that not every request costs a signature check. */
struct hf_pod_token {
    enum {
        HF_POD_NONE,
        HF_POD_UNCHECKED, /* the arbiter lacks the key; `identity` is a claim */
        HF_POD_VERIFIED
    } state;
    uint64_t hash; /* of the header */
    struct hf_time check_at;
    char identity[HF_IDENTITY_SIZE];
};

/* One request and its answer. A connection has one at a time. */
struct hf_exchange {
    enum hf_exchange_news news;
    /* Both belong to the server, and last until the exchange is answered. */
    const struct hf_http_message *request;
    const struct hf_peer *peer;
    uint64_t connection;             /* a number that never repeats */
    struct hf_time asked_at;         /* when the request was complete */
    struct pending_request *pending; /* the arbiter's; NULL at first */
    struct admission_ticket *ticket; /* the same */
    struct hf_pod_token pod;         /* the arbiter's; zero at first */
};

#endif
