/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Logs a warning once a day for each certificate that expires within 30 days.
 * There is no warning for a server or client certificate whose whole lifetime
 * is a week or less (hf_is_short_lived). That exception does not apply to the
 * arbiter's certificate for etcd.
 */
#ifndef ARBITER_DAEMON_CERT_EXPIRY_H
#define ARBITER_DAEMON_CERT_EXPIRY_H

#include "api/request.h"
#include "arbiter/net/tls.h"
#include "arbiter/platform/peer.h"

/* At most this many clients are tracked, so that the warnings cannot flood the
 * log. */
enum { ARBITER_EXPIRING_MAX = 64 };

/* Initialize this struct with zeros. All times are in seconds since 1970. */
struct arbiter_expiry {
    int64_t warned; /* when the arbiter's own certificates were last checked */
    size_t count;
    struct arbiter_expiring {
        char identity[HF_IDENTITY_SIZE];
        int64_t expires;
        int64_t warned;
    } clients[ARBITER_EXPIRING_MAX];
};

/* Warn if one of the arbiter's own certificates expires soon. `tls` may be
 * NULL. `etcd_expires` is the expiry of the client certificate that the arbiter
 * presents to etcd, or 0 if it has none. */
void arbiter_expiry_check(struct arbiter_expiry *expiry,
                          const struct hf_tls *tls, int64_t etcd_expires,
                          struct hf_wall wall);
/* Warn if the certificate of this client expires soon. Call this for every
 * request. */
void arbiter_expiry_check_client(struct arbiter_expiry *expiry,
                                 const struct hf_peer *peer,
                                 struct hf_wall wall);
/* Has a day passed since the last call of arbiter_expiry_check? */
bool arbiter_expiry_is_due(const struct arbiter_expiry *expiry,
                           struct hf_wall wall);

#endif
