/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fair queuing and overload detection; see admission.h.
 *
 * A "ticket" tracks one request. While the request is being served, it occupies
 * a number of "seats" that reflects its cost. A request has one of three
 * priorities: urgent (such as a renewal), grant (such as an ACQUIRE) or query
 * (such as a LIST). A "turn" is one iteration of the event loop.
 */
#include "arbiter/admission/admission.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "api/wire.h"
#include "arbiter/admission/usage.h"
#include "arbiter/config/config.h"
#include "arbiter/identity/identity.h"
#include "core/record.h"

/* The budget of each priority: its time in each turn of the event loop, the
 * most seats that its requests may occupy together, and the most seats that one
 * identity may occupy. Every priority gets some time in every turn. If urgent
 * requests always came first instead, the renewals of one identity could keep
 * all other identities from getting a lock. */
static const struct {
    int64_t share_ms; /* its time in each turn of the event loop */
    unsigned int seats;
    unsigned int identity_seats;
} levels[HF_PRIORITIES] = {
    [HF_PRIORITY_URGENT] = {8, UINT_MAX, 512},
    /* Writes are sent to etcd in batches, and 256 grants fill four batches. */
    [HF_PRIORITY_GRANT] = {3, 256, 128},
    [HF_PRIORITY_QUERY] = {1, 16, 8},
};

enum {
    SCAN_SEATS = 4,
    COUNT_SEATS = 32, /* a grant's minimum cost near a namespace quota */
    /* If a SHOW, which reads the holders and waiters of one key, returns more
     * records than this, the next SHOWs of the same identity are charged
     * SCAN_SEATS extra; see scans_until. */
    SCAN_RECORDS = 64,
    /* A request costs one more seat for every BYTES_PER_SEAT bytes of its body,
     * since a renewal may list 500 holds. */
    BYTES_PER_SEAT = 512,
    /* A release or force-release request costs one more seat for every
     * ROWS_PER_SEAT waiters and shared holds of its key, which etcd may have to
     * read. */
    ROWS_PER_SEAT = 8,
    /* A grant costs one more seat for every COUNTED_PER_SEAT waiters and shared
     * holds of its key, which etcd only has to count. */
    COUNTED_PER_SEAT = 256,
    /* A WATCH counts as this many requests toward the limit of its identity,
     * because it can buffer a megabyte of changes. */
    WATCH_WEIGHT = 50,
    /* The arbiter counts as busy (has_load) if the non-urgent requests that
     * arrive within DEMAND_WINDOW cost at least this many seats together. */
    DEMAND_MIN = 100,
    /* A renewal is slow if it takes at least SLOW_MIN, and also at least its
     * session's TTL divided by this number. */
    SLOW_TTL_DIVISOR = 60
};

#define SLOW_MIN hf_duration_ms(250)
#define DEMAND_WINDOW hf_duration_ms(2000)
#define QUEUE_LIMIT hf_duration_ms(5000)
/* A request that is still running after this time gives up its seats. Otherwise
 * the requests for one unreachable etcd cluster would occupy all seats, and
 * block the requests for the other clusters. */
#define SEAT_LIMIT hf_duration_ms(1000)
#define QUEUE_POLL_EVERY hf_duration_ms(10)
#define FORGET_EVERY hf_duration_ms(10000)
#define LOG_EVERY hf_duration_ms(10000)
/* A limit that was near is reported for this long, so that monitoring also sees
 * a short peak. */
#define NEAR_LIMIT_LASTS hf_duration_ms(15 * 60 * 1000)

struct admission_ticket {
    /* While the request is queued, this links the ticket into the queue of its
     * struct flow. While the request has seats, it links the ticket into the
     * `seated` list of its struct level. */
    TAILQ_ENTRY(admission_ticket) entry;
    struct account *account;
    struct hf_exchange *exchange;     /* set only while the ticket is queued */
    const struct hf_request *request; /* set by admission_bind */
    enum hf_priority priority;
    /* The request is urgent, but may make etcd read many rows. */
    bool is_costly;
    unsigned int seats; /* its cost; 0 once it has given up its seats */
    /* For the limit --identity-requests, the request counts as this many
     * requests. */
    unsigned int weight;
    /* When the request reached the front of its identity's queue. Latency is
     * measured from this time. */
    struct hf_time since;
    struct hf_time served_at;
    /* The seats that the request gave up because it ran for longer than
     * SEAT_LIMIT, but that still count against the limit of its identity. */
    unsigned int overdue_seats;
};
TAILQ_HEAD(tickets, admission_ticket);
TAILQ_HEAD(flows, flow);

/* The queues and the resource usage of one identity at this arbiter. */
struct account {
    struct usage_account usage;
    /* The identity is root or the arbiter's own user on the Unix socket, and so
     * has no per-identity limits. */
    bool is_exempt;
    unsigned int connections;
    /* Until this time, each SHOW of the identity costs SCAN_SEATS extra,
     * because a recent SHOW returned many records. */
    struct hf_time scans_until;
    /* Until this time, each grant of the identity costs at least COUNT_SEATS.
     * The reason is that the identity uses a namespace that is near its quota.
     * In such a namespace, each grant makes etcd count all keys of the
     * namespace. */
    struct hf_time counts_until;
    /* A flow holds the identity's requests of one priority. The extra flow at
     * the end is for urgent requests that may make etcd read many rows
     * (`is_costly`). */
    struct flow {
        TAILQ_ENTRY(flow) entry; /* in level.flows while `queue` is not empty */
        struct tickets queue;
        /* The total weight of the flow's queued and running requests. */
        size_t requests;
        unsigned int seats;
        struct hf_time served_at;
    } flows[HF_PRIORITIES + 1];
};

struct admission {
    const struct arbiter_context *context;
    const struct shard_list *shards;
    struct policy *policy;

    /* The maximum number of requests in progress for all clients together,
     * followed by the limits for each identity. */
    size_t operations_max;
    struct identity_limit connections;
    struct identity_limit requests;
    struct usage usage;

    struct hf_table accounts;
    struct hf_time forget_at; /* when to free the idle accounts next */
    struct level {
        /* The flows that have queued requests, in round-robin order. */
        struct flows flows;
        size_t flow_count;
        struct tickets seated; /* the tickets that have seats, oldest first */
        unsigned int seats;
    } levels[HF_PRIORITIES];
    /* A queued request may have become servable, so the next turn should begin
     * at once. */
    bool may_have_ready;

    /* When the latest series of slow renewals began; see measure_renewal. */
    struct hf_time slow_since;
    /* When that series ends, unless another slow renewal extends it. */
    struct hf_time slow_until;
    struct hf_time window_ends;
    /* The seats that non-urgent requests have asked for in the current period
     * of length DEMAND_WINDOW, which ends at `window_ends`. */
    size_t demand;
    struct hf_time loaded_until;
    bool is_overloaded;
    struct hf_time log_at; /* the earliest time to log another refusal */
    struct admission_refusals refusals;
    /* The last limit that was near, and until when it is reported. */
    char near_limit[HF_IDENTITY_SIZE + 128];
    struct hf_time near_limit_until;

    /* The state of the current turn: which priority is being served, and when
     * its share of the time ends. */
    enum hf_priority serving;
    struct hf_time share_ends;
    bool has_served;
};

/* ---- accounts ------------------------------------------------------------ */

/* Find or create the account of the client, and write the account's name to
 * `name`. Returns NULL if out of memory. */
static struct account *account_of(struct admission *admission,
                                  const struct hf_exchange *exchange,
                                  char name[HF_IDENTITY_SIZE])
{
    struct account *account;
    struct hf_error error;
    int status = identity_authenticate(admission->context, admission->policy,
                                       exchange, name, &error);
    uint64_t id;

    /*
     * All clients without credentials share one account, however many addresses
     * they come from. A client with a revoked certificate gets an account for
     * its address, so that a stolen certificate cannot use up the limits of the
     * host that has enrolled again under the same name. Those who enroll
     * through a proxy must not use up the proxy's account, which its health
     * checks need.
     */
    if (identity_is_unenrolled(exchange) ||
        (status == 401 &&
         hf_wire_kind(exchange->request) == HF_REQUEST_HOST_ENROLL))
        snprintf(name, HF_IDENTITY_SIZE, ARBITER_UNENROLLED);
    else if (status == 403 ||
             (status && !identity_of_peer(exchange->peer, name)))
        snprintf(name, HF_IDENTITY_SIZE, "anonymous:%u",
                 exchange->peer->source);
    id = hf_siphash(admission->context->hash_key, name, strlen(name));
    account = hf_table_find(&admission->accounts, id);
    if (account)
        return account;
    account = calloc(1, sizeof(*account));
    if (!account || !hf_table_add(&admission->accounts, id, account)) {
        free(account);
        return NULL;
    }
    account->usage.id = id;
    account->is_exempt = identity_is_root(admission->context, exchange->peer);
    for (int i = 0; i <= HF_PRIORITIES; i++)
        TAILQ_INIT(&account->flows[i].queue);
    return account;
}

static void free_idle_accounts(struct admission *admission)
{
    struct account *account;
    size_t at = 0;

    while ((account = hf_table_next(&admission->accounts, &at))) {
        uint64_t sum = account->connections;

        for (int i = 0; i <= HF_PRIORITIES; i++)
            sum += account->flows[i].requests;
        for (int i = 0; i < USAGES; i++)
            sum += account->usage.used[i];
        if (!sum) {
            free(hf_table_remove(&admission->accounts, account->usage.id));
            at--;
        }
    }
}

/* ---- tickets ------------------------------------------------------------- */

/* Return the flow of a ticket. Urgent requests that may make etcd read many
 * rows (`is_costly`) have a separate flow, so that they do not delay the
 * renewals of the same identity. */
static struct flow *flow_of(const struct admission_ticket *ticket)
{
    return &ticket->account
                ->flows[ticket->is_costly ? HF_PRIORITIES : ticket->priority];
}

static void dequeue(struct level *level, struct admission_ticket *ticket)
{
    struct flow *flow = flow_of(ticket);

    TAILQ_REMOVE(&flow->queue, ticket, entry);
    ticket->exchange = NULL;
    if (TAILQ_EMPTY(&flow->queue)) {
        TAILQ_REMOVE(&level->flows, flow, entry);
        level->flow_count--;
    }
}

static void unseat(struct level *level, struct admission_ticket *ticket)
{
    TAILQ_REMOVE(&level->seated, ticket, entry);
    level->seats -= ticket->seats;
    flow_of(ticket)->seats -= ticket->seats - ticket->overdue_seats;
    ticket->seats = 0;
}

void admission_bind(struct admission_ticket *ticket,
                    const struct hf_request *request)
{
    ticket->request = request;
}

bool admission_has_seats(const struct admission_ticket *ticket)
{
    return ticket->seats != 0;
}

void admission_end(struct admission *admission, struct admission_ticket *ticket)
{
    struct level *level;

    if (!ticket)
        return;
    level = &admission->levels[ticket->priority];
    if (ticket->exchange)
        dequeue(level, ticket);
    else if (ticket->seats)
        unseat(level, ticket);
    admission->may_have_ready |= level->flow_count > 0;
    flow_of(ticket)->seats -= ticket->overdue_seats;
    flow_of(ticket)->requests -= ticket->weight;
    free(ticket);
}

/* ---- limits that are near ------------------------------------------------ */

/* Remember it if `user` has used most of a limit. */
static void note_use(struct admission *admission, const char *user,
                     const char *what, uint64_t used, uint64_t most)
{
    if (!hf_health_is_near(used, most))
        return;
    snprintf(admission->near_limit, sizeof(admission->near_limit),
             "%s has used %llu of its %llu %s", user, (unsigned long long)used,
             (unsigned long long)most, what);
    admission->near_limit_until =
        hf_time_add(admission->context->now, NEAR_LIMIT_LASTS);
}

/* The number of jobs is left out. It may well stay at its limit, because old
 * jobs make room for new ones. */
static void note_identity_use(struct admission *admission,
                              const struct admission_ticket *ticket,
                              const char *name)
{
    const struct account *account = ticket->account;
    const struct identity_limit *limits = admission->usage.limits;

    note_use(admission, name, admission->connections.name, account->connections,
             admission->connections.most);
    note_use(admission, name, admission->requests.name,
             flow_of(ticket)->requests, admission->requests.most);
    for (int i = 0; i < USAGES; i++)
        if (i != USAGE_JOBS)
            note_use(admission, name, limits[i].name, account->usage.used[i],
                     limits[i].most);
}

const char *admission_near_limit(const struct admission *admission)
{
    if (hf_time_reached(admission->near_limit_until, admission->context->now))
        return NULL;
    return admission->near_limit;
}

/* ---- refusals ------------------------------------------------------------ */

static enum hf_err count_refusal(struct admission *admission, uint64_t *counter,
                                 const struct hf_error *error)
{
    ++*counter;
    if (hf_time_reached(admission->log_at, admission->context->now)) {
        admission->log_at = hf_time_add(admission->context->now, LOG_EVERY);
        context_log(admission->context, ARBITER_WARNING,
                    "refusing requests: %s", error->text);
    }
    return error->code;
}

static enum hf_err refuse_over_limit(struct admission *admission,
                                     const char *name,
                                     const struct identity_limit *limit,
                                     struct hf_error *error)
{
    note_use(admission, name, limit->name, limit->most, limit->most);
    (void)hf_error_set(error, HF_ERR_OVERLOADED,
                       "%s has reached its limit of %s (%u); try again later, "
                       "or raise --identity-%s of the arbiter",
                       name, limit->name, limit->most, limit->name);
    return count_refusal(admission, &admission->refusals.over_limit, error);
}

/* Requests also pile up while etcd has no majority, and the message then names
 * that cause. The code stays OVERLOADED, because the request may be for another
 * cluster, and UNAVAILABLE lets some jobs run without a lock. */
static enum hf_err overload_error(const struct admission *admission,
                                  struct hf_error *error, const char *why)
{
    for (size_t i = 0; i < admission->shards->count; i++) {
        const struct shard *shard = &admission->shards->at[i];

        if (probe_lacks_majority(shard->probe))
            return hf_error_set(error, HF_ERR_OVERLOADED,
                                "%s" PROBE_NO_MAJORITY
                                ", and %s; run lockctl doctor",
                                shard->label, why);
    }
    return hf_error_set(error, HF_ERR_OVERLOADED,
                        "the arbiter is overloaded (%s) and serves only "
                        "jobs that are running; try again later",
                        why);
}

enum hf_err admission_check_load(const struct admission *admission,
                                 size_t operations, struct hf_error *error)
{
    if (admission->is_overloaded)
        return overload_error(admission, error, "renewals are slow");
    if (operations > admission->operations_max)
        return overload_error(admission, error, "it has reached --operations");
    return HF_ERR_OK;
}

enum hf_err admission_check(struct admission *admission,
                            const struct admission_ticket *ticket,
                            size_t operations, const struct hf_request *request,
                            struct hf_error *error)
{
    const struct account *account = ticket->account;
    const struct identity_limit *limit;

    /* Under overload, refuse grants and read-only requests. The read-only
     * requests of root are still served, because root may need to diagnose the
     * problem. */
    if ((ticket->priority == HF_PRIORITY_GRANT ||
         (ticket->priority == HF_PRIORITY_QUERY && !account->is_exempt)) &&
        admission_check_load(admission, operations, error))
        return count_refusal(admission, &admission->refusals.overloaded, error);
    note_use(admission, "this arbiter", "operations", operations,
             admission->operations_max);
    if (account->is_exempt)
        return HF_ERR_OK;
    note_identity_use(admission, ticket, request->caller.identity);
    /*
     * Limit a session to HF_SESSION_HOLDS_MAX holds. The first reason is that
     * one renewal could not check more holds than that. The second is that all
     * holds are deleted at once when the session ends, and deleting a larger
     * number would stall the store.
     */
    if (request->kind == HF_REQUEST_ACQUIRE && request->session.id[0] &&
        usage_session_is_full(&admission->usage, &account->usage,
                              request->session.lease)) {
        note_use(admission, request->caller.identity, "holds in one session",
                 HF_SESSION_HOLDS_MAX, HF_SESSION_HOLDS_MAX);
        (void)hf_error_set(error, HF_ERR_OVERLOADED,
                           "a session can have at most %d holds; %s must "
                           "release some, or open another session",
                           HF_SESSION_HOLDS_MAX, request->caller.identity);
        return count_refusal(admission, &admission->refusals.over_limit, error);
    }
    if (ticket->priority == HF_PRIORITY_GRANT &&
        flow_of(ticket)->requests > admission->requests.most)
        limit = &admission->requests;
    else
        limit = usage_check(&admission->usage, &account->usage, request);
    if (!limit)
        return HF_ERR_OK;
    return refuse_over_limit(admission, request->caller.identity, limit, error);
}

void admission_limit_withdrawal(struct admission *admission,
                                const struct admission_ticket *ticket,
                                struct hf_request *request)
{
    const struct identity_limit *limit =
        &admission->usage.limits[USAGE_WITHDRAWALS];
    struct hf_error logged;

    if (request->kind != HF_REQUEST_WITHDRAW ||
        ticket->account->usage.used[USAGE_WITHDRAWALS] < limit->most)
        return;
    request->reached_withdrawals = limit->most;
    (void)refuse_over_limit(admission, request->caller.identity, limit,
                            &logged);
}

const struct shard *admission_make_room(struct admission *admission,
                                        const struct admission_ticket *ticket,
                                        struct hf_request *request,
                                        char key[HF_KEY_SIZE])
{
    const struct shard *shard = usage_make_room(
        &admission->usage, &ticket->account->usage, request, key);
    struct hf_error error;

    if (request->is_at_job_limit) {
        note_use(admission, request->caller.identity, "records of jobs",
                 ticket->account->usage.used[USAGE_JOBS],
                 admission->usage.limits[USAGE_JOBS].most);
        (void)hf_error_set(&error, HF_ERR_OVERLOADED,
                           "%s has reached its limit of jobs, so %s gets no "
                           "new record; raise --identity-records",
                           request->caller.identity,
                           request->key[0] ? request->key : "a crontab line");
        (void)count_refusal(admission, &admission->refusals.over_limit, &error);
    }
    return shard;
}

void admission_end_eviction(struct admission *admission,
                            const struct hf_request *request)
{
    usage_end_eviction(&admission->usage, request);
}

static void count_demand(struct admission *admission,
                         const struct admission_ticket *ticket)
{
    struct hf_time now = admission->context->now;

    if (hf_time_reached(admission->window_ends, now)) {
        admission->window_ends = hf_time_add(now, DEMAND_WINDOW);
        admission->demand = 0;
    }
    if (ticket->priority != HF_PRIORITY_URGENT)
        admission->demand += ticket->seats;
    if (admission->demand >= DEMAND_MIN)
        admission->loaded_until =
            hf_time_add(admission->window_ends, DEMAND_WINDOW);
}

static bool has_load(const struct admission *admission)
{
    return !hf_time_reached(admission->loaded_until, admission->context->now);
}

/*
 * Detect overload from the latency of a renewal. As in CoDel (RFC 8289), one
 * slow moment, such as a leader election, is not an overload. The arbiter is
 * overloaded only if two conditions hold. First, two renewals were slow, the
 * second began after the first was answered, and no fast renewal came in
 * between. Second, the arbiter is busy with requests (has_load). If the arbiter
 * is not busy, only the store is slow, and refusing requests would not help.
 */
static void measure_renewal(struct admission *admission,
                            const struct admission_ticket *ticket,
                            int64_t ttl_ms)
{
    struct hf_time since = ticket->since;
    struct hf_duration took = hf_time_since(admission->context->now, since);

    if (took.ns < SLOW_MIN.ns ||
        took.ns < hf_duration_ms(ttl_ms).ns / SLOW_TTL_DIVISOR) {
        /* End the series of slow renewals only if this renewal took less than
         * SLOW_MIN. A longer delay may be harmless for this session's long TTL,
         * but still be too long for sessions with shorter TTLs. */
        if (took.ns < SLOW_MIN.ns)
            admission->slow_until = admission->context->now;
        return;
    }
    if (hf_time_reached(admission->slow_until, admission->context->now))
        admission->slow_since = admission->context->now;
    if (hf_time_since(ticket->served_at, since).ns >= SLOW_MIN.ns)
        admission->loaded_until =
            hf_time_add(admission->context->now, DEMAND_WINDOW);
    admission->is_overloaded |=
        since.ns >= admission->slow_since.ns && has_load(admission);
    admission->slow_until =
        hf_time_add(admission->context->now, (struct hf_duration){2 * took.ns});
}

void admission_answered(struct admission *admission,
                        const struct admission_ticket *ticket,
                        const struct shard *shard,
                        const struct hf_request *request)
{
    /* Measure only small renewals. A renewal that lists many holds can be slow
     * even if the arbiter is idle. */
    if (request->kind == HF_REQUEST_RENEW &&
        request->answer == HF_ANSWER_DONE && request->in.renew.hold_count <= 8)
        measure_renewal(admission, ticket, request->out.renew.ttl_ms);
    if (request->kind == HF_REQUEST_SHOW &&
        request->out.records.info_count > SCAN_RECORDS)
        ticket->account->scans_until =
            hf_time_add(admission->context->now, FORGET_EVERY);
    if (request->is_near_quota)
        ticket->account->counts_until =
            hf_time_add(admission->context->now, FORGET_EVERY);
    if (ticket->account->is_exempt)
        usage_update_exempt(&admission->usage, shard, request);
    else
        usage_update(&admission->usage, &ticket->account->usage, shard,
                     request);
}

/* ---- queues -------------------------------------------------------------- */

/* Add seats for the waiters and shared holds of the request's key, because the
 * work for etcd grows with their number. The counts include the clients of all
 * arbiters. */
static void add_key_cost(const struct admission *admission,
                         struct admission_ticket *ticket,
                         enum hf_request_kind kind)
{
    const char *key = hf_wire_name(ticket->exchange->request);
    char room[HF_PATHS_ROOM];
    struct hf_paths paths;
    uint64_t rows = 0;

    if (hf_key_check(key, NULL))
        return;
    hf_paths_make(&paths, room, key, NULL, NULL);
    for (size_t i = 0; i < admission->shards->count; i++) {
        const struct hf_store_traits *traits =
            shard_traits(&admission->shards->at[i]);

        rows += hf_count_seen(traits, paths.waits);
        if (rows || kind != HF_REQUEST_RELEASE)
            rows += hf_count_seen(traits, paths.shares);
    }
    rows /= kind == HF_REQUEST_ACQUIRE ? COUNTED_PER_SEAT : ROWS_PER_SEAT;
    ticket->is_costly = rows && ticket->priority == HF_PRIORITY_URGENT;
    ticket->seats += MIN(rows, levels[ticket->priority].identity_seats - 1);
}

/* Set the priority, seats and weight of a ticket. Health checks, and other HTTP
 * requests that are not for the lock service, keep the initial priority, which
 * is urgent. */
static void classify(const struct admission *admission,
                     struct admission_ticket *ticket,
                     const struct hf_http_message *message)
{
    enum hf_request_kind kind = hf_wire_kind(message);

    ticket->seats = 1 + (unsigned int)(message->body_size / BYTES_PER_SEAT);
    ticket->weight = kind == HF_REQUEST_WATCH ? WATCH_WEIGHT : ticket->seats;
    if (kind == HF_REQUEST_COUNT)
        return;
    ticket->priority = hf_request_rows[kind].priority;
    if (hf_request_rows[kind].effect == HF_EFFECT_SCANS)
        ticket->seats = SCAN_SEATS;
    if (kind == HF_REQUEST_ACQUIRE || kind == HF_REQUEST_RELEASE ||
        kind == HF_REQUEST_FORCE || kind == HF_REQUEST_APPROVE)
        add_key_cost(admission, ticket, kind);
}

/*
 * Return the per-identity limit that this request exceeds, or NULL. An identity
 * that has reached its limit of connections can still send urgent requests,
 * such as renewals and releases, on further connections. Each of those further
 * connections is closed after the answer. The connections of a proxy are not
 * counted against any identity.
 */
static const struct identity_limit *
exceeded_limit(const struct admission *admission,
               const struct admission_ticket *ticket, const char *name)
{
    struct arbiter_platform *platform = admission->context->platform;
    struct account *account = ticket->account;
    unsigned int requests_max = admission->requests.most;
    char peer[HF_IDENTITY_SIZE];
    bool is_forwarded = identity_of_peer(ticket->exchange->peer, peer) &&
                        strcmp(peer, name) != 0;

    if (!is_forwarded &&
        !platform->ops->count_connection(platform, ticket->exchange,
                                         &account->connections,
                                         admission->connections.most) &&
        (ticket->priority != HF_PRIORITY_URGENT ||
         flow_of(ticket)->requests >= admission->connections.most))
        return &admission->connections;
    /*
     * Allow twice the limit for grants here. A client that waits for a key
     * repeats its ACQUIRE at intervals, and then counts twice: the original
     * ACQUIRE is still running, and the repetition is queued as a second
     * request. admission_check applies the real limit to new grants.
     */
    if (ticket->priority == HF_PRIORITY_GRANT)
        requests_max *= 2;
    if (flow_of(ticket)->requests >= requests_max)
        return &admission->requests;
    return NULL;
}

enum hf_err admission_enqueue(struct admission *admission,
                              struct hf_exchange *exchange,
                              struct hf_error *error)
{
    char name[HF_IDENTITY_SIZE];
    struct account *account = account_of(admission, exchange, name);
    struct admission_ticket *ticket =
        account ? calloc(1, sizeof(*ticket)) : NULL;
    struct level *level;
    const struct identity_limit *limit;

    if (!ticket)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    ticket->account = account;
    ticket->exchange = exchange;
    classify(admission, ticket, exchange->request);
    count_demand(admission, ticket);
    limit = account->is_exempt ? NULL : exceeded_limit(admission, ticket, name);
    if (limit) {
        free(ticket);
        return refuse_over_limit(admission, name, limit, error);
    }
    level = &admission->levels[ticket->priority];
    if (TAILQ_EMPTY(&flow_of(ticket)->queue)) {
        TAILQ_INSERT_TAIL(&level->flows, flow_of(ticket), entry);
        level->flow_count++;
    }
    TAILQ_INSERT_TAIL(&flow_of(ticket)->queue, ticket, entry);
    flow_of(ticket)->requests += ticket->weight;
    exchange->ticket = ticket;
    return HF_ERR_OK;
}

/*
 * Must this request wait for other requests of its own identity? It must if the
 * identity has used up its seats for this priority. A request that is not
 * urgent also waits while the identity has urgent requests queued. So an
 * identity whose renewals fall behind stops getting new locks, while other
 * identities still get them.
 */
static bool is_held_back(const struct admission_ticket *ticket)
{
    const struct account *account = ticket->account;

    return (ticket->priority != HF_PRIORITY_URGENT &&
            !TAILQ_EMPTY(&account->flows[HF_PRIORITY_URGENT].queue)) ||
           (!account->is_exempt &&
            flow_of(ticket)->seats >= levels[ticket->priority].identity_seats);
}

/* Dequeue the ticket, give it its seats, and return it in `next`. */
static void admit_ticket(struct admission *admission, struct level *level,
                         struct admission_ticket *ticket, bool is_late,
                         struct admitted *next)
{
    struct hf_exchange *exchange = ticket->exchange;
    struct flow *flow = flow_of(ticket);
    struct hf_time now = admission->context->now;

    dequeue(level, ticket);
    exchange->ticket = NULL;
    if (!hf_time_reached(ticket->account->scans_until, now) &&
        hf_wire_kind(exchange->request) == HF_REQUEST_SHOW)
        ticket->seats += SCAN_SEATS;
    if (!hf_time_reached(ticket->account->counts_until, now) &&
        ticket->priority == HF_PRIORITY_GRANT)
        ticket->seats = MAX(ticket->seats, COUNT_SEATS);
    TAILQ_INSERT_TAIL(&level->seated, ticket, entry);
    level->seats += ticket->seats;
    flow->seats += ticket->seats;
    ticket->since = hf_time_max(exchange->asked_at, flow->served_at);
    ticket->served_at = flow->served_at = now;
    next->exchange = exchange;
    next->ticket = ticket;
    next->refusal.code = HF_ERR_OK;
    if (is_late) {
        (void)overload_error(admission, &next->refusal,
                             "requests queue for too long");
        (void)count_refusal(admission, &admission->refusals.overloaded,
                            &next->refusal);
    }
}

/* Take the seats back from requests that only wait for a key or, in a WATCH,
 * for a change, and from requests that have exceeded SEAT_LIMIT. */
static void unseat_waiting(struct level *level, struct hf_time now)
{
    struct admission_ticket *next = TAILQ_FIRST(&level->seated);

    while (next) {
        struct admission_ticket *ticket = next;

        next = TAILQ_NEXT(ticket, entry);
        if (ticket->request->waiter ||
            ticket->request->kind == HF_REQUEST_WATCH) {
            unseat(level, ticket);
        } else if (hf_time_reached(hf_time_add(ticket->served_at, SEAT_LIMIT),
                                   now)) {
            /*
             * Other identities may now use the seats. But for a query, or an
             * urgent request that reads many rows, the seats still count
             * against the limit of its own identity. Otherwise an identity
             * could exceed its limit by sending requests that run for longer
             * than SEAT_LIMIT.
             */
            if (ticket->priority == HF_PRIORITY_QUERY || ticket->is_costly)
                ticket->overdue_seats = ticket->seats;
            unseat(level, ticket);
        } else if (ticket->priority == HF_PRIORITY_URGENT) {
            /* Stop the search, because no later ticket in the list can lose its
             * seats. The later tickets are younger, so they have not reached
             * SEAT_LIMIT either. They are also urgent, and urgent requests
             * never wait for a key. */
            return;
        }
    }
}

/* Take the next request of this priority, serving the identities round-robin.
 * Returns false if no request can be served at the moment. */
static bool next_of_priority(struct admission *admission,
                             enum hf_priority priority, struct admitted *next)
{
    struct level *level = &admission->levels[priority];

    for (size_t skipped = 0; skipped < level->flow_count; skipped++) {
        struct flow *flow = TAILQ_FIRST(&level->flows);
        struct admission_ticket *ticket = TAILQ_FIRST(&flow->queue);
        bool is_late = priority != HF_PRIORITY_URGENT &&
                       hf_time_reached(
                           hf_time_add(ticket->exchange->asked_at, QUEUE_LIMIT),
                           admission->context->now);
        bool will_be_refused = is_late || (admission->is_overloaded &&
                                           priority == HF_PRIORITY_GRANT);

        if (!will_be_refused && level->seats >= levels[priority].seats)
            return false;
        TAILQ_REMOVE(&level->flows, flow, entry);
        TAILQ_INSERT_TAIL(&level->flows, flow, entry);
        if (will_be_refused ||
            (!is_held_back(ticket) &&
             !policy_must_wait(admission->policy, ticket->exchange))) {
            admit_ticket(admission, level, ticket, is_late, next);
            return true;
        }
    }
    return false;
}

/* Start the time share of this priority. Passing HF_PRIORITIES as the priority
 * ends the turn. */
static void begin_share(struct admission *admission, enum hf_priority priority)
{
    struct hf_time now = admission->context->now;

    admission->serving = priority;
    admission->has_served = false;
    if (priority == HF_PRIORITIES)
        return;
    admission->share_ends =
        hf_time_add(now, hf_duration_ms(levels[priority].share_ms));
    if (admission->levels[priority].flow_count)
        unseat_waiting(&admission->levels[priority], now);
}

void admission_begin_turn(struct admission *admission)
{
    struct hf_time now = admission->context->now;

    admission->may_have_ready = false;
    admission->is_overloaded &=
        !hf_time_reached(admission->slow_until, now) && has_load(admission);
    usage_expire(&admission->usage);
    if (hf_time_reached(admission->forget_at, now)) {
        admission->forget_at = hf_time_add(now, FORGET_EVERY);
        free_idle_accounts(admission);
    }
    begin_share(admission, HF_PRIORITY_URGENT);
}

bool admission_next(struct admission *admission, struct admitted *next)
{
    while (admission->serving < HF_PRIORITIES) {
        if (admission->has_served &&
            hf_time_reached(admission->share_ends, admission->context->now)) {
            admission->may_have_ready = true;
        } else if (next_of_priority(admission, admission->serving, next)) {
            admission->has_served = true;
            return true;
        }
        begin_share(admission, admission->serving + 1);
    }
    return false;
}

struct hf_time admission_wake_at(const struct admission *admission)
{
    for (int i = 0; i < HF_PRIORITIES; i++) {
        if (admission->levels[i].flow_count)
            return admission->may_have_ready
                       ? admission->context->now
                       : hf_time_add(admission->context->now, QUEUE_POLL_EVERY);
    }
    return HF_TIME_NEVER;
}

struct admission_refusals admission_refusals(const struct admission *admission)
{
    return admission->refusals;
}

static void set_limits(struct admission *admission, unsigned int connections)
{
    const struct arbiter_options *options = admission->context->options;
    struct identity_limit *used = admission->usage.limits;

    admission->operations_max = (size_t)options->operations.number;
    admission->connections = (struct identity_limit){
        "connections", (unsigned int)MIN(options->identity_connections.number,
                                         connections / 4)};
    admission->requests = (struct identity_limit){
        "requests", (unsigned int)options->identity_requests.number};
    used[USAGE_SESSIONS] = (struct identity_limit){
        "sessions", (unsigned int)options->identity_sessions.number};
    used[USAGE_RECORDS] = used[USAGE_WITHDRAWALS] = used[USAGE_JOBS] =
        (struct identity_limit){"records",
                                (unsigned int)options->identity_records.number};
}

struct admission *admission_new(const struct arbiter_context *context,
                                const struct shard_list *shards,
                                struct policy *policy, unsigned int connections)
{
    struct admission *admission = calloc(1, sizeof(*admission));

    if (!admission)
        return NULL;
    admission->context = context;
    admission->shards = shards;
    admission->policy = policy;
    admission->usage.context = context;
    admission->usage.shards = shards;

    set_limits(admission, connections);
    for (int i = 0; i < HF_PRIORITIES; i++) {
        TAILQ_INIT(&admission->levels[i].flows);
        TAILQ_INIT(&admission->levels[i].seated);
    }
    return admission;
}

void admission_free(struct admission *admission)
{
    if (!admission)
        return;

    for (int i = 0; i < HF_PRIORITIES; i++) {
        while (admission->levels[i].flow_count)
            admission_end(
                admission,
                TAILQ_FIRST(&TAILQ_FIRST(&admission->levels[i].flows)->queue));
    }
    usage_clear(&admission->usage);
    free_idle_accounts(admission);
    hf_table_clear(&admission->accounts);
    free(admission);
}
