/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A transport carries requests to a lock service, which is either in this
 * process or in an arbiter. client/open.h opens a transport. Its functions work
 * like those of a store (store/store.h), and api/request.h says who owns a
 * request. Transports are used by client/session/session.c, and through
 * client/call.h by tools that need no session.
 */
#ifndef HF_CLIENT_TRANSPORT_H
#define HF_CLIENT_TRANSPORT_H

#include <stdbool.h>

#include "api/request.h"
#include "base/time.h"

struct hf_transport;

struct hf_transport_ops {
    /* Start a request. This cannot fail; errors are returned in the answer. */
    void (*submit)(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall);
    /* Cancel a request. The transport does not access the request afterwards,
     * and releases any hold that the request has acquired. */
    void (*cancel)(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall);
    /* Do pending work, and return the next answered request, or NULL. */
    struct hf_request *(*next)(struct hf_transport *transport,
                               struct hf_time now, struct hf_wall wall);
    /* Call `next` when the descriptor from `fd` is readable, and at the time
     * from `wake_at`. */
    int (*fd)(struct hf_transport *transport);
    struct hf_time (*wake_at)(struct hf_transport *transport);
    /* Close the transport and free it. */
    void (*close)(struct hf_transport *transport);
    /* Like close, for a process that is about to exit. It releases what other
     * processes can see, and leaves memory and descriptors to the kernel, which
     * is faster. May be NULL only in tests. */
    void (*end)(struct hf_transport *transport);
};

/* The features that only some lock services have. In the comments below, "it"
 * is the service. Tools test for a feature, never for the kind of service. */
enum hf_feature {
    /* It serves many hosts, and so cannot inspect the holders' processes. */
    HF_FEATURE_MANY_HOSTS = 1 << 0,
    /* It may have several etcd clusters, and a request can name one. */
    HF_FEATURE_CLUSTERS = 1 << 1,
    /* It has its own lock classes, and ignores the caller's class files. */
    HF_FEATURE_CLASSES = 1 << 2,
    /* It authenticates its clients, and knows which person each identity
     * belongs to. It uses this knowledge to hide keys, and to decide who may
     * end another client's hold by force. */
    HF_FEATURE_PERSONS = 1 << 3,
    /* A class can allow its jobs to run without a lock during an outage. */
    HF_FEATURE_FAIL_OPEN = 1 << 4,
    /* It keeps a history of locks, which the request TRAIL reads. */
    HF_FEATURE_TRAIL = 1 << 5,
    /* It answers a WATCH in pages, which are batches of events of a limited
     * size. A page may take a while to arrive, and its
     * events may lack timestamps. Without this feature, a WATCH is answered at
     * once if there are changes to report, so a delay means that there are no
     * changes. */
    HF_FEATURE_PAGED_WATCH = 1 << 6
};

/* Every transport has this struct as its first member. */
struct hf_transport {
    const struct hf_transport_ops *ops;
    /* The name of the store, for messages. It is valid until `close`. */
    const char *name;
    /* The path of the store's database on this machine, which may not exist
     * yet. It is NULL for an arbiter. */
    const char *path;
    unsigned int missing_features; /* bits of enum hf_feature */
    /* When the owner's time to wait is over, or 0 for no limit. The owner may
     * change this for later requests. A request to an arbiter that has no
     * `needed_by` fails 5 s after this time or after it was submitted,
     * whichever is later. */
    struct hf_time wait_until;
    /* The owner has a back-off of its own for an outage. So DESCRIBE, the first
     * request of a session, tries each arbiter only once. */
    bool owner_retries;
};

/* Return whether the service behind the transport has this feature. */
static inline bool hf_supports(const struct hf_transport *transport,
                               enum hf_feature feature)
{
    return !(transport->missing_features & feature);
}

#endif
