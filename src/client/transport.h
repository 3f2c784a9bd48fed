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

/* First member of every transport. */
struct hf_transport {
    const struct hf_transport_ops *ops;
    /* Where the locks are kept, for people; valid until `close`. */
    const char *place;
    /* `place` is the path of a database on this machine, which may not exist
     * yet. */
    bool is_file;
};

#endif
