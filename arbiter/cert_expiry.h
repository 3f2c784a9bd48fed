/* SPDX-License-Identifier: Apache-2.0 */
/* Warns once a day of each certificate that expires within 30 days. */
#ifndef ARBITER_CERT_EXPIRY_H
#define ARBITER_CERT_EXPIRY_H

#include "api/request.h"
#include "arbiter/net/peer.h"

struct arbiter;

/* More clients than this are not named; the log would be full of them. */
enum { ARBITER_EXPIRING_MAX = 64 };

/* All times are in seconds since 1970. */
struct arbiter_expiry {
    int64_t warned; /* of the arbiter's own certificate */
    size_t count;
    struct arbiter_expiring {
        char identity[HF_IDENTITY_SIZE];
        int64_t expires;
        int64_t warned;
    } clients[ARBITER_EXPIRING_MAX];
};

/* Call this in each turn of the loop, */
void arbiter_expiry_tick(struct arbiter *arbiter);
/* and this for each request. */
void arbiter_expiry_see(struct arbiter *arbiter, const struct hf_peer *peer);

#endif
