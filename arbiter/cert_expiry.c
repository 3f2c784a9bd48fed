/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "arbiter/arbiter.h"
#include "arbiter/net/tls.h"
#include "arbiter/store.h"
#include "base/utc.h"

#define NS_PER_S INT64_C(1000000000)
/* FORGET: after its certificate has expired, a host may be gone for good. */
enum { DAY = 86400, SOON = 30 * DAY, FORGET = 7 * DAY };

static void warn(const char *whose, int64_t expires, int64_t now,
                 const char *advice)
{
    arbiter_log(ARBITER_WARNING, "the certificate of %s %s at %s: %s", whose,
                expires > now ? "expires" : "expired",
                hf_utc_print((struct hf_wall){expires * NS_PER_S}, 0).text,
                advice);
}

void arbiter_expiry_tick(struct arbiter *arbiter)
{
    struct arbiter_expiry *expiry = &arbiter->expiry;
    int64_t now = arbiter->wall.ns / NS_PER_S;

    if (now < expiry->warned + DAY)
        return;
    expiry->warned = now;
    if (arbiter->has_cluster) { /* all clusters get the same one */
        int64_t expires = arbiter_cluster_certificate_expires(
            hf_service_store(arbiter->shards[0].service));

        if (expires && expires < now + SOON)
            warn("this arbiter for etcd", expires, now,
                 "replace it and send SIGHUP");
    }
    if (arbiter->tls && hf_tls_expires(arbiter->tls) < now + SOON)
        warn("this arbiter", hf_tls_expires(arbiter->tls), now,
             "replace it and send SIGHUP; if it is from the arbiter's own CA, "
             "restart the arbiter");
    for (size_t i = expiry->count; i-- > 0;)
        if (expiry->clients[i].expires + FORGET < now)
            expiry->clients[i] = expiry->clients[--expiry->count];
}

void arbiter_expiry_see(struct arbiter *arbiter, const struct hf_peer *peer)
{
    struct arbiter_expiry *expiry = &arbiter->expiry;
    int64_t now = arbiter->wall.ns / NS_PER_S;
    struct arbiter_expiring seen = {.expires = peer->expires, .warned = now};
    size_t i = 0;

    if (!seen.expires || !arbiter_identify(peer, seen.identity))
        return;
    while (i < expiry->count &&
           strcmp(expiry->clients[i].identity, seen.identity) != 0)
        i++;
    if (seen.expires >= now + SOON) {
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
         "give that host a new one (arbiter enroll)");
}
