/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The dispatcher takes the requests that admission control has let through,
 * passes each to the lock service of its shard, and sends the answer to the
 * client. ACQUIRE needs extra handling; see acquire.h.
 */
#ifndef ARBITER_DISPATCH_DISPATCH_H
#define ARBITER_DISPATCH_DISPATCH_H

#include "arbiter/admission/admission.h"
#include "arbiter/reply/reply.h"

struct dispatcher;

/* The modules that the dispatcher calls. They must all outlive the
 * dispatcher. */
struct dispatch_modules {
    const struct arbiter_context *context;
    struct admission *admission;
    struct policy *policy;
    struct shard_list *shards;
    struct replier *replier;
};

/* Create a dispatcher. Returns NULL if out of memory. */
struct dispatcher *dispatch_new(const struct dispatch_modules *modules);
/* Free the dispatcher, which may be NULL. Requests in progress get no answer.
 * Close the shards first. */
void dispatch_free(struct dispatcher *dispatcher);

/* Start serving a request that admission_next has returned. The dispatcher
 * takes over the ticket. */
void dispatch_request(struct dispatcher *dispatcher,
                      struct hf_exchange *exchange,
                      struct admission_ticket *ticket);
/* Report that the client of an exchange (an unanswered HTTP request) has
 * disconnected. The dispatcher does not use the exchange afterwards. */
void dispatch_disconnect(struct dispatcher *dispatcher,
                         struct hf_exchange *exchange);
/* Handle the timers that are due, and all answers from the shards, from their
 * trails and from the policy module. Returns when to call this again at the
 * latest. */
struct hf_time dispatch_tick(struct dispatcher *dispatcher);
/* Return the number of requests in progress. */
size_t dispatch_count(const struct dispatcher *dispatcher);

#endif
