/* SPDX-License-Identifier: Apache-2.0 */
/* A request that the arbiter is working on. Only for arbiter/dispatch. */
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

    struct pending_request *all; /* newest first */
    size_t count;
    struct hf_table acquires; /* those that are an ACQUIRE, by their `name` */
    struct hf_timers timers;
};

enum pending_stage {
    PENDING_SUBMITTED, /* the service has the request */
    PENDING_OPENING,   /* it is opening a session for an ACQUIRE */
    PENDING_GRANTED,   /* an ACQUIRE whose answer nobody has got yet */
    PENDING_DEFERRED   /* an ACQUIRE that begins only if its client returns */
};

struct pending_request {
    struct hf_request_box box;       /* first, see pending_of */
    struct hf_exchange *exchange;    /* NULL: nobody waits for the answer */
    struct admission_ticket *ticket; /* may be NULL */
    struct shard *shard;
    struct hf_request *listed; /* a joined request: the parts so far */
    struct caller_texts caller;
    struct pending_request *next;
    struct pending_request **link;

    /* The rest is for an ACQUIRE. */
    uint64_t name; /* in dispatcher->acquires; 0: it is no ACQUIRE */
    enum pending_stage stage;
    bool has_own_session; /* the arbiter has opened `opened` for it */
    bool was_reopened;    /* the first one was of an epoch that had ended */
    bool was_sent_away;   /* and its client has not asked again since */
    struct hf_session_ref opened;
    int64_t ttl_ms;              /* of its session; 0: not known */
    struct hf_acquire_in *asked; /* while the request is a SESSION_OPEN */
    struct hf_timer timer;       /* to end the long poll, or to give up */
    uint64_t told_on;            /* the connection of its last 202 */
    struct hf_time told_at;
    /* Before this time, the client is not sent away because etcd is slow. */
    struct hf_time stays_until;
};

static inline struct pending_request *pending_of(struct hf_request *request)
{
    return (struct pending_request *)request->box;
}

/* With an empty request. NULL: out of memory. */
struct pending_request *pending_new(struct dispatcher *dispatcher);
/* Also ends its ticket. The service must not have the request. */
void pending_free(struct dispatcher *dispatcher,
                  struct pending_request *pending);

/* Check the request against the limits of its client. False: it was refused,
 * and has been freed. */
bool pending_admit(struct dispatcher *dispatcher,
                   struct pending_request *pending);
/* Pass the request to the lock service of its shard. */
void pending_submit(struct dispatcher *dispatcher,
                    struct pending_request *pending);
/* Take it back from the service. It must not be packed. */
void pending_cancel(struct dispatcher *dispatcher,
                    struct pending_request *pending);
/*
 * Submit a RENEW, SESSION_CLOSE or END_MIN_HOLD of `session`, or a RELEASE of
 * what `from` was granted, in the name of the client of `from`. Nobody waits
 * for the answer. The new request takes over the ticket of `from`. Without
 * memory nothing is submitted, and the lease ends by itself.
 */
void pending_submit_for(struct dispatcher *dispatcher,
                        struct pending_request *from, enum hf_request_kind kind,
                        const struct hf_session_ref *session);

/* The same for a SESSION_CLOSE that takes back what the ACQUIRE `from` may have
 * got, with its minimum hold. With `unless_adopted` it leaves the session alone
 * if another arbiter has given it to the client. */
void pending_take_back(struct dispatcher *dispatcher,
                       struct pending_request *from,
                       const struct hf_session_ref *session,
                       bool unless_adopted);

/* Send the answer that the request contains, or an error. Afterwards the
 * request has no exchange. A `status` of 0 stands for the usual one. */
void pending_reply(struct dispatcher *dispatcher,
                   struct pending_request *pending, int status);
void pending_refuse(struct dispatcher *dispatcher,
                    struct pending_request *pending, int status,
                    const struct hf_error *error);
/* The same, and say that the request may still take effect. */
void pending_refuse_unsettled(struct dispatcher *dispatcher,
                              struct pending_request *pending,
                              const struct hf_error *error);

#endif
