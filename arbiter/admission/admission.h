/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission control: decides which request is served next, and which requests
 * are refused. The model is API Priority and Fairness in Kubernetes.
 *
 * Each kind of request has a priority (api/request.def): urgent, such as a
 * renewal or a release; grant, such as an ACQUIRE; or query, such as a LIST.
 *
 * Each identity has one queue for each priority. Each priority gets a share of
 * the time in every turn of the event loop, and within a priority the
 * identities are served round-robin. While a request is being served it
 * occupies "seats", a measure of its cost. The number of seats is limited,
 * which bounds the load on the store.
 */
#ifndef ARBITER_ADMISSION_ADMISSION_H
#define ARBITER_ADMISSION_ADMISSION_H

#include "arbiter/policy/policy.h"

struct admission;
/* A ticket tracks one request from its arrival until the arbiter has finished
 * all work for it. */
struct admission_ticket;

/* How many requests have been refused since the arbiter started. */
struct admission_refusals {
    uint64_t overloaded;
    uint64_t over_limit; /* refused by a per-identity limit */
};

/* A request that admission_next has taken from its queue. */
struct admitted {
    struct hf_exchange *exchange;
    /* The caller must pass the ticket to admission_end. */
    struct admission_ticket *ticket;
    /* If refusal.code is not OK, the request has been queued for too long, and
     * the caller must refuse it with this error. */
    struct hf_error refusal;
};

/* Create the admission control. Its limits come from the settings and from
 * `connections`, the server's limit of connections. The objects that the
 * pointer arguments refer to must outlive the admission control. Returns NULL
 * if out of memory. */
struct admission *admission_new(const struct arbiter_context *context,
                                const struct shard_list *shards,
                                struct policy *policy,
                                unsigned int connections);
/* Free `admission`, which may be NULL. The server must have been closed, and
 * every ticket from admission_next must have been ended. */
void admission_free(struct admission *admission);

/* Queue a new request, and set exchange->ticket. After an error the caller must
 * refuse the request. Errors: OVERLOADED, NOMEM. */
enum hf_err admission_enqueue(struct admission *admission,
                              struct hf_exchange *exchange,
                              struct hf_error *error);
/* Begin a turn of the event loop. Then call admission_next until it returns
 * false. Update the context's time between these calls, because each priority
 * is served for only a few milliseconds. */
void admission_begin_turn(struct admission *admission);
/* Take the next request to serve from the queues. Returns false if the turn is
 * over. */
bool admission_next(struct admission *admission, struct admitted *next);
/* Return when the next turn must begin, at the latest. */
struct hf_time admission_wake_at(const struct admission *admission);

/* Associate the ticket with its parsed request. The request must not be moved
 * or freed while the ticket has seats. */
void admission_bind(struct admission_ticket *ticket,
                    const struct hf_request *request);
/* Does the ticket still occupy seats? */
bool admission_has_seats(const struct admission_ticket *ticket);
/*
 * Check the load and the limits of the client's identity before the request
 * goes to the lock service. `operations` is the number of requests in progress.
 * A RELEASE always passes. Error: OVERLOADED.
 */
enum hf_err admission_check(struct admission *admission,
                            const struct admission_ticket *ticket,
                            size_t operations, const struct hf_request *request,
                            struct hf_error *error);
/* Call this when an eviction has been answered; see usage_end_eviction. */
void admission_end_eviction(struct admission *admission,
                            const struct hf_request *request);
/* Call this when a request has passed admission_check; see usage_make_room. */
const struct shard *admission_make_room(struct admission *admission,
                                        const struct admission_ticket *ticket,
                                        struct hf_request *request,
                                        char key[HF_KEY_SIZE]);
/* If the request is a WITHDRAW for whose record the identity has no room, set
 * request->reached_withdrawals. The request must still run, to free its key. */
void admission_limit_withdrawal(struct admission *admission,
                                const struct admission_ticket *ticket,
                                struct hf_request *request);
/* Report that the lock service of `shard` (one of the arbiter's stores) has
 * answered the request of this ticket. This updates the overload detection and
 * the usage of the identity. */
void admission_answered(struct admission *admission,
                        const struct admission_ticket *ticket,
                        const struct shard *shard,
                        const struct hf_request *request);
/* Free a ticket, and give up its seats or its place in the queue. `ticket` may
 * be NULL. */
void admission_end(struct admission *admission,
                   struct admission_ticket *ticket);

/* Check whether the arbiter is refusing all new grants because of its load.
 * `operations` is the number of requests in progress. Error: OVERLOADED. */
enum hf_err admission_check_load(const struct admission *admission,
                                 size_t operations, struct hf_error *error);
/* Describe the last limit that was near or reached in the past 15 minutes, or
 * return NULL. The text is valid until the next request is handled. */
const char *admission_near_limit(const struct admission *admission);
/* Return the counts of refused requests, for metrics. */
struct admission_refusals admission_refusals(const struct admission *admission);

#endif
