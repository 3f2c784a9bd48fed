/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of certificates that expire soon; see cert_expiry.h. */
#include "arbiter/daemon/cert_expiry.h"

#include <string.h>

#include "arbiter/identity/identity.h"
#include "arbiter/log/log.h"
#include "base/utc.h"

#define NS_PER_S INT64_C(1000000000)
/* We stop tracking a client FORGET seconds after its certificate has expired,
 * since the host has probably been retired. */
enum { DAY = 86400, SOON = HF_EXPIRES_SOON_S, FORGET = 7 * DAY };

static void warn(const char *whose, int64_t expires, int64_t now,
                 const char *advice)
{
    arbiter_log(ARBITER_WARNING, "the certificate of %s %s at %s: %s", whose,
                expires > now ? "expires" : "expired",
                hf_utc_print((struct hf_wall){expires * NS_PER_S}, 0).text,
                advice);
}

static bool is_expiring(int64_t issued, int64_t expires, int64_t now)
{
    return expires < now + SOON && !hf_is_short_lived(issued, expires);
}

bool arbiter_expiry_is_due(const struct arbiter_expiry *expiry,
                           struct hf_wall wall)
{
    return wall.ns / NS_PER_S >= expiry->warned + DAY;
}

void arbiter_expiry_check(struct arbiter_expiry *expiry,
                          const struct hf_tls *tls, int64_t etcd_expires,
                          struct hf_wall wall)
{
    int64_t now = wall.ns / NS_PER_S;

    expiry->warned = now;
    if (etcd_expires && etcd_expires < now + SOON)
        warn("this arbiter for etcd", etcd_expires, now,
             "replace it and send SIGHUP");
    if (tls && is_expiring(hf_tls_issued(tls), hf_tls_expires(tls), now))
        warn("this arbiter", hf_tls_expires(tls), now,
             "replace it; if it is from the arbiter's own CA, restart the "
             "arbiter");
    for (size_t i = expiry->count; i-- > 0;)
        if (expiry->clients[i].expires + FORGET < now)
            expiry->clients[i] = expiry->clients[--expiry->count];
}

void arbiter_expiry_check_client(struct arbiter_expiry *expiry,
                                 const struct hf_peer *peer,
                                 struct hf_wall wall)
{
    int64_t now = wall.ns / NS_PER_S;
    struct arbiter_expiring seen = {.expires = peer->expires, .warned = now};
    size_t i = 0;

    if (!seen.expires || !identity_of_peer(peer, seen.identity))
        return;
    while (i < expiry->count &&
           strcmp(expiry->clients[i].identity, seen.identity) != 0)
        i++;
    if (!is_expiring(peer->issued, peer->expires, now)) {
        if (i < expiry->count)
            expiry->clients[i] = expiry->clients[--expiry->count];
        return;
    }
    if (i == ARBITER_EXPIRING_MAX ||
        (i < expiry->count && now < expiry->clients[i].warned + DAY))
        return;
    if (i == expiry->count)
        expiry->count++;
    expiry->clients[i] = seen;
    warn(seen.identity, seen.expires, now,
         "run lockctl host renew there, or give it a new one");
}
