/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which request is served next, and which is refused. The model is API
 * Priority and Fairness of Kubernetes; docs/internals/load.md has the reasons.
 *
 * A request waits in the queue of its identity and priority. Each priority has
 * its part of a turn of the loop, and in it identities take turns. A request
 * that is being served takes seats, which bounds what the store has to do.
 */
#ifndef ARBITER_ADMISSION_ADMISSION_H
#define ARBITER_ADMISSION_ADMISSION_H

#include "arbiter/policy/policy.h"

struct admission;
/* A request, from its arrival until nothing more is done for it. */
struct admission_ticket;

/* How many requests were refused since the start. */
struct admission_refusals {
    uint64_t overloaded;
    uint64_t over_limit; /* of their identity */
};

/* A request whose turn has come. */
struct admitted {
    struct hf_exchange *exchange;
    struct admission_ticket *ticket; /* the caller must end it */
    /* Unless its code is OK: the request has queued too long, so refuse it. */
    struct hf_error refusal;
};

/* The limits come from the settings, and from `connections`, the most that the
 * server accepts. All pointers must outlive it. NULL: out of memory. */
struct admission *admission_new(const struct arbiter_context *context,
                                const struct shard_list *shards,
                                struct policy *policy,
                                unsigned int connections);
/* After the server was closed, and all tickets that were handed out have been
 * ended. `admission` may be NULL. */
void admission_free(struct admission *admission);

/* Queue a new request, and set exchange->ticket. Errors, with which the caller
 * refuses it: OVERLOADED, NOMEM. */
enum hf_err admission_enqueue(struct admission *admission,
                              struct hf_exchange *exchange,
                              struct hf_error *error);
/* Begin a turn; then call admission_next until it returns false. Update the
 * time of the context in between, because a turn lasts some milliseconds at
 * most. */
void admission_begin_turn(struct admission *admission);
bool admission_next(struct admission *admission, struct admitted *next);
struct hf_time admission_wake_at(const struct admission *admission);

/* Say which request the ticket is for. Until the ticket has no seats any more,
 * the request must stay where it is. */
void admission_bind(struct admission_ticket *ticket,
                    const struct hf_request *request);
bool admission_has_seats(const struct admission_ticket *ticket);
/* May the request go to the service, while `operations` requests are in
 * progress? A RELEASE always may, but it can lose its outcome here.
 * Error: OVERLOADED. */
enum hf_err admission_check(struct admission *admission,
                            const struct admission_ticket *ticket,
                            size_t operations, struct hf_request *request,
                            struct hf_error *error);
/* The service has answered the request of this ticket. */
void admission_answered(struct admission *admission,
                        const struct admission_ticket *ticket,
                        const struct hf_request *request);
/* Free a ticket, which may be NULL. */
void admission_end(struct admission *admission,
                   struct admission_ticket *ticket);

/* Would anybody's grant be refused now? Error: OVERLOADED. */
enum hf_err admission_check_load(const struct admission *admission,
                                 size_t operations, struct hf_error *error);
struct admission_refusals admission_refusals(const struct admission *admission);

#endif
