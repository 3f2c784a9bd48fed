/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How requests reach a lock service: client/open.h opens one. Same functions as
 * a store; api/request.h says who owns a request. Used by client/session.c,
 * and by tools that need no session (client/call.h).
 */
#ifndef HF_CLIENT_TRANSPORT_H
#define HF_CLIENT_TRANSPORT_H

#include <stdbool.h>

#include "api/request.h"
#include "base/time.h"

struct hf_transport;

struct hf_transport_ops {
    void (*submit)(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall);
    /* The transport no longer uses the request, and releases what it had
     * acquired. */
    void (*cancel)(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall);
    struct hf_request *(*next)(struct hf_transport *transport,
                               struct hf_time now, struct hf_wall wall);
    int (*fd)(struct hf_transport *transport);
    struct hf_time (*wake_at)(struct hf_transport *transport);
    void (*close)(struct hf_transport *transport);
    /* Like close, for a process that is about to exit. Releases what other
     * processes can see, and leaves memory and descriptors to the kernel, which
     * is faster. May be NULL only in tests. */
    void (*end)(struct hf_transport *transport);
};

/* What not every lock service has. Tools test for these, and never for the kind
 * of service. */
enum hf_feature {
    HF_FEATURE_MANY_HOSTS = 1
                            << 0, /* so it cannot see the holders' processes */
    HF_FEATURE_CLUSTERS = 1 << 1, /* requests may name a cluster */
    HF_FEATURE_CLASSES = 1 << 2,  /* its own class files, not the caller's */
    HF_FEATURE_PERSONS = 1 << 3, /* hides keys, and forces locks, by identity */
    HF_FEATURE_FAIL_OPEN = 1
                           << 4, /* a class may let jobs run during an outage */
    HF_FEATURE_TRAIL = 1 << 5,   /* it keeps one: the request TRAIL */
    /* WATCH answers in pages, which take time and may lack the time of a
     * change. Otherwise silence means that there are no more changes. */
    HF_FEATURE_PAGED_WATCH = 1 << 6
};

/* First member of every transport. */
struct hf_transport {
    const struct hf_transport_ops *ops;
    /* Where the locks are kept, for people; valid until `close`. */
    const char *name;
    /* Its database on this machine, which may not exist yet; or NULL. */
    const char *path;
    unsigned int missing_features; /* bits of enum hf_feature */
    struct hf_span latency; /* how long an arbiter's last answer took, or 0 */
};

static inline bool hf_supports(const struct hf_transport *transport,
                               enum hf_feature feature)
{
    return !(transport->missing_features & feature);
}

#endif
