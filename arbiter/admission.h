/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which request is served next, and which is refused. The model is API
 * Priority and Fairness of Kubernetes; docs/internals/load.md has the reasons.
 *
 * A request waits in the queue of its identity and priority. Each priority has
 * its part of a turn of the loop, and in it identities take turns. A request
 * that is being served takes seats, which bounds what the store has to do.
 */
#ifndef ARBITER_ADMISSION_H
#define ARBITER_ADMISSION_H

#include <sys/queue.h>

#include "api/request.h"
#include "arbiter/net/server.h"
#include "base/hash_table.h"
#include "base/siphash.h"
#include "base/timers.h"

struct arbiter;

/* A request, from its arrival until nothing more is done for it. */
struct hf_exchange_ticket {
    TAILQ_ENTRY(hf_exchange_ticket) entry; /* while it is queued or has seats */
    struct arbiter_account *account;
    struct hf_exchange *exchange;     /* while it is queued */
    const struct hf_request *request; /* once the service has it */
    enum hf_priority priority;
    bool is_costly;       /* it is urgent, but may read many rows */
    unsigned int seats;   /* 0: it has given them up */
    unsigned int weight;  /* as how many requests it counts */
    struct hf_time since; /* when it was the next one of its identity */
    struct hf_time served_at;
    unsigned int overdue_seats; /* that only its identity still counts */
};
TAILQ_HEAD(arbiter_tickets, hf_exchange_ticket);
TAILQ_HEAD(arbiter_flows, arbiter_flow);

/* What an identity can leave in the store; see usage.c. */
enum arbiter_usage { USAGE_SESSIONS, USAGE_RECORDS, USAGE_RESULTS, USAGES };

/* What one identity has at this arbiter. */
struct arbiter_account {
    uint64_t id;    /* a hash of its name */
    bool is_exempt; /* root on the socket has no limits */
    unsigned int connections;
    uint64_t used[USAGES];
    struct hf_time scans_until;  /* each of its SHOWs counts as a list */
    struct hf_time counts_until; /* each of its grants counts a namespace */
    struct arbiter_flow {
        TAILQ_ENTRY(arbiter_flow) entry; /* while its queue is not empty */
        struct arbiter_tickets queue;
        size_t requests; /* queued or in progress, by weight */
        unsigned int seats;
        struct hf_time served_at;
    } flows[HF_PRIORITIES + 1]; /* the last one is for costly requests */
};

struct arbiter_admission {
    /* Limits: of all requests in progress, and for each identity. */
    size_t operations_max;
    struct arbiter_limit {
        const char *name; /* its option is --identity-NAME */
        unsigned int most;
    } connections, requests, used[USAGES];

    uint8_t key[HF_SIPHASH_KEY_SIZE];
    struct hf_table accounts;
    struct hf_time forget_at; /* those that have nothing */
    struct arbiter_level {
        struct arbiter_flows flows; /* whose turn is next, first */
        size_t flow_count;
        struct arbiter_tickets seated; /* oldest first */
        unsigned int seats;
    } levels[HF_PRIORITIES];
    bool has_news; /* a queued request may have become ready */

    struct hf_time slow_since; /* all renewals since then were slow */
    struct hf_time slow_until; /* unless more of them follow */
    bool is_overloaded;
    struct hf_time log_at; /* log no refusal before */

    struct hf_table charges; /* usage.c */
    struct hf_timers timers;
};

/* Set the limits before. */
void admission_init(struct arbiter *arbiter);
/* After the server was closed, and all works were freed. */
void admission_clear(struct arbiter *arbiter);

/* Queue a new request, or refuse it. */
void admission_enqueue(struct arbiter *arbiter, struct hf_exchange *exchange);
/* Serve queued requests, for some milliseconds at most. */
void admission_serve(struct arbiter *arbiter);
struct hf_time admission_wake_at(const struct arbiter *arbiter);
/* Free a ticket, which may be NULL. */
void admission_end(struct arbiter *arbiter, struct hf_exchange_ticket *ticket);

/* May the request go to the service? It may lose the outcome of a job here.
 * Error: OVERLOADED. */
enum hf_err admission_check(struct arbiter *arbiter,
                            const struct hf_exchange_ticket *ticket,
                            struct hf_request *request, struct hf_error *error);
/* Would anybody's grant be refused now? Error: OVERLOADED. */
enum hf_err admission_check_load(const struct arbiter *arbiter,
                                 size_t operations, struct hf_error *error);
/* The service has answered. */
void admission_answered(struct arbiter *arbiter,
                        const struct hf_exchange_ticket *ticket,
                        const struct hf_request *request);

/* ---- usage.c, for admission.c ---- */

/* Returns the limit that the request would exceed, or NULL. */
const struct arbiter_limit *usage_check(const struct arbiter_admission *all,
                                        const struct arbiter_account *account,
                                        const struct hf_request *request);
/* Does the session with this lease have as many holds as it may? */
bool usage_session_is_full(const struct arbiter *arbiter,
                           const struct arbiter_account *account,
                           hf_lease_id lease);
void usage_note(struct arbiter *arbiter, struct arbiter_account *account,
                const struct hf_request *request);
/* Forget what is gone from the store by now. */
void usage_expire(struct arbiter *arbiter);
void usage_clear(struct arbiter_admission *all);

#endif
