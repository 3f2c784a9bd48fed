/* SPDX-License-Identifier: Apache-2.0 */
/* Warns once a day of each certificate that expires within 30 days, unless it
 * is short-lived (hf_is_short_lived). */
#ifndef ARBITER_DAEMON_CERT_EXPIRY_H
#define ARBITER_DAEMON_CERT_EXPIRY_H

#include "api/request.h"
#include "arbiter/net/tls.h"
#include "arbiter/platform/peer.h"

/* More clients than this are not named; the log would be full of them. */
enum { ARBITER_EXPIRING_MAX = 64 };

/* Starts zeroed. All times are in seconds since 1970. */
struct arbiter_expiry {
    int64_t warned; /* of the arbiter's own certificate */
    size_t count;
    struct arbiter_expiring {
        char identity[HF_IDENTITY_SIZE];
        int64_t expires;
        int64_t warned;
    } clients[ARBITER_EXPIRING_MAX];
};

/* Check the arbiter's own certificates. `tls` may be NULL. `etcd_expires` is
 * for the certificate that the arbiter shows to etcd; 0: it has none. */
void arbiter_expiry_check(struct arbiter_expiry *expiry,
                          const struct hf_tls *tls, int64_t etcd_expires,
                          struct hf_wall wall);
/* Call this for each request. */
void arbiter_expiry_see(struct arbiter_expiry *expiry,
                        const struct hf_peer *peer, struct hf_wall wall);
/* Is it time for arbiter_expiry_check? */
bool arbiter_expiry_is_due(const struct arbiter_expiry *expiry,
                           struct hf_wall wall);

#endif
