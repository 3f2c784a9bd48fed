/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pending request is a request that the arbiter is working on. This header
 * also defines the dispatcher, which owns all pending requests. The header is
 * private to arbiter/dispatch.
 *
 * An exchange is an HTTP request that is waiting for its answer. A ticket is
 * the record that admission control (arbiter/admission) keeps for a request.
 */
#ifndef ARBITER_DISPATCH_PENDING_H
#define ARBITER_DISPATCH_PENDING_H

#include "arbiter/dispatch/dispatch.h"
#include "arbiter/dispatch/permit.h"
#include "base/hash_table.h"
#include "base/timers.h"

struct dispatcher {
    const struct arbiter_context *context;
    struct admission *admission;
    struct policy *policy;
    struct shard_list *shards;
    struct replier *replier;

    struct pending_request *all; /* a linked list, newest first */
    size_t count;
    struct hf_table acquires; /* the pending ACQUIREs, by their `name` */
    struct hf_timers timers;
};

enum pending_stage {
    PENDING_SUBMITTED, /* the lock service has the request */
    PENDING_OPENING,   /* a session is being opened for an ACQUIRE */
    /* An ACQUIRE has been granted, but its client has not been told yet. */
    PENDING_GRANTED,
    /* The ACQUIRE has not been submitted to the lock service, because the store
     * is slow and the client was told to try other arbiters. The ACQUIRE is
     * carried out only if the client comes back and repeats it. */
    PENDING_DEFERRED
};

struct pending_request {
    struct hf_request_box box;    /* must be first; see pending_of */
    struct hf_exchange *exchange; /* NULL if no client waits for the answer */
    struct admission_ticket *ticket; /* may be NULL */
    struct shard *shard;
    /* For a request that goes to several shards, the merged answers so far. */
    struct hf_request *listed;
    struct caller_texts caller;
    struct pending_request *next;
    struct pending_request **link;
    /* An enrollment has been passed on to policy_revoke_earlier. */
    bool is_revoking;

    /* The remaining members are used only for an ACQUIRE. */
    /* The request's key in dispatcher->acquires. It is 0 for all other kinds of
     * request. */
    uint64_t name;
    enum pending_stage stage;
    bool has_own_session; /* the arbiter has opened the session `opened` */
    /* The arbiter has opened a second session, because the first was already
     * invalid: the store's epoch had been raised, as it is after a restore. */
    bool was_reopened;
    /* The client was told to try another arbiter, and has not come back yet. */
    bool was_sent_away;
    struct hf_session_ref opened;
    int64_t ttl_ms; /* the TTL of the session, or 0 if unknown */
    /* To open a session, the arbiter temporarily turns the ACQUIRE into a
     * SESSION_OPEN. Meanwhile this member saves the input of the ACQUIRE. At
     * other times it is NULL. */
    struct hf_acquire_in *asked;
    struct hf_timer timer; /* ends the long poll, or cancels the wait */
    /* The connection on which we ended the last long poll with 202 (still
     * waiting), and when we did so. last_poll_connection is 0 if we do not
     * expect another poll on that connection. */
    uint64_t last_poll_connection;
    struct hf_time last_poll_at;
    /* Until this time, a slow etcd is no reason to send the client to another
     * arbiter. */
    struct hf_time stays_until;
};

/* Return the pending request that owns `request`. */
static inline struct pending_request *pending_of(struct hf_request *request)
{
    return (struct pending_request *)request->box;
}

/* Create a pending request that contains an empty hf_request. Returns NULL if
 * out of memory. */
struct pending_request *pending_new(struct dispatcher *dispatcher);
/* Free a pending request and end its admission ticket. The request must not be
 * in the lock service. */
void pending_free(struct dispatcher *dispatcher,
                  struct pending_request *pending);

/* Check the request against the load and the limits of its client. If it fails
 * the check, this answers and frees the request, and returns false. */
bool pending_admit(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* Pass the request to the lock service of its shard. */
void pending_submit(struct dispatcher *dispatcher,
                    struct pending_request *pending);
/* Cancel the request in the lock service. A waiting request may be compressed
 * to save memory; the caller must first restore it with hf_request_unpack. */
void pending_cancel(struct dispatcher *dispatcher,
                    struct pending_request *pending);
/*
 * Submit a follow-up request on behalf of the client of `from`: a RENEW or
 * SESSION_CLOSE for `session`, or a RELEASE of the hold that
 * `from` was granted. The answer to the follow-up request is not sent to
 * anyone. The new request takes over the ticket of `from`. If out of memory,
 * nothing is submitted, and the lease eventually expires.
 */
void pending_submit_for(struct dispatcher *dispatcher,
                        struct pending_request *from, enum hf_request_kind kind,
                        const struct hf_session_ref *session);

/*
 * Like pending_submit_for, but submit a SESSION_CLOSE that undoes any grant to
 * the ACQUIRE `from`. With `unless_adopted`, the
 * session stays open if another arbiter has given that session to the client.
 */
void pending_take_back(struct dispatcher *dispatcher,
                       struct pending_request *from,
                       const struct hf_session_ref *session,
                       bool unless_adopted);

/* Send the answer that the request contains, and detach the exchange. If
 * `status` is 0, the HTTP status is derived from the answer. */
void pending_reply(struct dispatcher *dispatcher,
                   struct pending_request *pending, int status);
/* Send `error` as the answer, and detach the exchange. If `status` is 0, the
 * HTTP status is derived from the error's code. */
void pending_refuse(struct dispatcher *dispatcher,
                    struct pending_request *pending, int status,
                    const struct hf_error *error);
/* Like pending_refuse, for an ACQUIRE that is still in progress. The answer
 * tells the client that the request may yet take effect. */
void pending_refuse_unsettled(struct dispatcher *dispatcher,
                              struct pending_request *pending,
                              const struct hf_error *error);

#endif
