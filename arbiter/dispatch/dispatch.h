/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes the requests that admission lets through, passes each to the lock
 * service of its shard, and sends the answer back. ACQUIRE needs more than
 * that; see acquire.h.
 */
#ifndef ARBITER_DISPATCH_DISPATCH_H
#define ARBITER_DISPATCH_DISPATCH_H

#include "arbiter/admission/admission.h"
#include "arbiter/reply/reply.h"

struct dispatcher;

/* The modules that a dispatcher calls. All of them must outlive it. */
struct dispatch_modules {
    const struct arbiter_context *context;
    struct admission *admission;
    struct policy *policy;
    struct shard_list *shards;
    struct replier *replier;
};

/* NULL: out of memory. */
struct dispatcher *dispatch_new(const struct dispatch_modules *modules);
/* Close the shards first. Nobody gets an answer. `dispatcher` may be NULL. */
void dispatch_free(struct dispatcher *dispatcher);

/* Serve a request whose turn has come. Takes over the ticket. */
void dispatch_request(struct dispatcher *dispatcher,
                      struct hf_exchange *exchange,
                      struct admission_ticket *ticket);
/* The client of an exchange has disconnected. */
void dispatch_disconnect(struct dispatcher *dispatcher,
                         struct hf_exchange *exchange);
/* Act on the timers that are due, and on all answers that the shards, their
 * trails and the policy have. Returns when to call this again. */
struct hf_time dispatch_tick(struct dispatcher *dispatcher);
/* How many requests are in progress. */
size_t dispatch_count(const struct dispatcher *dispatcher);

#endif
