/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/admission.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arbiter/arbiter.h"
#include "core/record.h"

/* The shares are not strict priorities, or one identity's renewals could keep
 * all others from getting a lock. */
static const struct {
    int64_t share_ms; /* of one turn of the loop */
    unsigned int seats;
    unsigned int identity_seats;
} levels[HF_PRIORITIES] = {
    [HF_PRIORITY_URGENT] = {8, UINT_MAX, 512},
    [HF_PRIORITY_GRANT] = {3, 256, 128}, /* four group commits */
    [HF_PRIORITY_LOOK] = {1, 16, 8},
};

enum {
    SCAN_SEATS = 4,
    COUNT_SEATS = 32,       /* of a grant that counts a large namespace */
    SCAN_RECORDS = 64,      /* an answer with more is as costly as a list */
    BYTES_PER_SEAT = 512,   /* of the body: a renewal may list 500 holds */
    ROWS_PER_SEAT = 8,      /* that etcd reads; see weigh_key */
    COUNTED_PER_SEAT = 256, /* that it only counts */
    WATCH_WEIGHT = 50,      /* each keeps up to a megabyte of changes */
    SLOW_PARTS = 60 /* a renewal is slow if it takes this part of its TTL */
};

#define SLOW_LEAST hf_span_ms(250)
#define QUEUE_LIMIT hf_span_ms(5000)
/* So that a cluster that is away does not take all seats from the others. */
#define SEAT_LIMIT hf_span_ms(1000)
#define LOOK_EVERY hf_span_ms(10)
#define FORGET_EVERY hf_span_ms(10000)
#define LOG_EVERY hf_span_ms(10000)

/* ---- accounts ------------------------------------------------------------ */

/* NULL: out of memory. */
static struct arbiter_account *account_of(struct arbiter *arbiter,
                                          const struct hf_exchange *exchange,
                                          char name[HF_IDENTITY_SIZE])
{
    struct arbiter_admission *all = &arbiter->admission;
    struct arbiter_account *account;
    struct hf_error error;
    int status = arbiter_authenticate(arbiter, exchange, name, &error);
    uint64_t id;

    /* A thief must not use up the limits of the host that was enrolled anew. */
    if (status == 403 || (status && !arbiter_identify(exchange->peer, name)))
        snprintf(name, HF_IDENTITY_SIZE, "anonymous:%u",
                 exchange->peer->source);
    id = hf_siphash(all->key, name, strlen(name));
    account = hf_table_find(&all->accounts, id);
    if (account)
        return account;
    account = calloc(1, sizeof(*account));
    if (!account || !hf_table_add(&all->accounts, id, account)) {
        free(account);
        return NULL;
    }
    account->id = id;
    account->is_exempt = arbiter_is_operator(exchange->peer);
    for (int i = 0; i <= HF_PRIORITIES; i++)
        TAILQ_INIT(&account->flows[i].queue);
    return account;
}

static void forget_idle(struct arbiter_admission *all)
{
    struct arbiter_account *account;
    size_t at = 0;

    while ((account = hf_table_next(&all->accounts, &at))) {
        uint64_t sum = account->connections;

        for (int i = 0; i <= HF_PRIORITIES; i++)
            sum += account->flows[i].requests;
        for (int i = 0; i < USAGES; i++)
            sum += account->used[i];
        if (!sum) {
            free(hf_table_remove(&all->accounts, account->id));
            at--;
        }
    }
}

/* ---- tickets ------------------------------------------------------------- */

/* Costly requests queue apart, so that renewals pass them. */
static struct arbiter_flow *flow_of(const struct hf_exchange_ticket *ticket)
{
    return &ticket->account
                ->flows[ticket->is_costly ? HF_PRIORITIES : ticket->priority];
}

static void dequeue(struct arbiter_level *level,
                    struct hf_exchange_ticket *ticket)
{
    struct arbiter_flow *flow = flow_of(ticket);

    TAILQ_REMOVE(&flow->queue, ticket, entry);
    ticket->exchange = NULL;
    if (TAILQ_EMPTY(&flow->queue)) {
        TAILQ_REMOVE(&level->flows, flow, entry);
        level->flow_count--;
    }
}

static void unseat(struct arbiter_level *level,
                   struct hf_exchange_ticket *ticket)
{
    TAILQ_REMOVE(&level->seated, ticket, entry);
    level->seats -= ticket->seats;
    flow_of(ticket)->seats -= ticket->seats - ticket->overdue_seats;
    ticket->seats = 0;
}

void admission_end(struct arbiter *arbiter, struct hf_exchange_ticket *ticket)
{
    struct arbiter_level *level;

    if (!ticket)
        return;
    level = &arbiter->admission.levels[ticket->priority];
    if (ticket->exchange)
        dequeue(level, ticket);
    else if (ticket->seats)
        unseat(level, ticket);
    arbiter->admission.has_news |= level->flow_count > 0;
    flow_of(ticket)->seats -= ticket->overdue_seats;
    flow_of(ticket)->requests -= ticket->weight;
    free(ticket);
}

/* ---- refusals ------------------------------------------------------------ */

static enum hf_err count_refusal(struct arbiter *arbiter, uint64_t *counter,
                                 const struct hf_error *error)
{
    ++*counter;
    if (hf_time_reached(arbiter->admission.log_at, arbiter->now)) {
        arbiter->admission.log_at = hf_time_add(arbiter->now, LOG_EVERY);
        arbiter_log(ARBITER_WARNING, "refusing requests: %s", error->text);
    }
    return error->code;
}

static enum hf_err over_limit(struct arbiter *arbiter, const char *name,
                              const struct arbiter_limit *limit,
                              struct hf_error *error)
{
    (void)hf_error_set(error, HF_ERR_OVERLOADED,
                       "%s has reached its limit of %s (%u); try again later, "
                       "or raise --identity-%s of the arbiter",
                       name, limit->name, limit->most, limit->name);
    return count_refusal(arbiter, &arbiter->metrics.limited, error);
}

static enum hf_err overloaded(struct hf_error *error, const char *why)
{
    return hf_error_set(error, HF_ERR_OVERLOADED,
                        "the arbiter is overloaded (%s) and serves only "
                        "jobs that are running; try again later",
                        why);
}

enum hf_err admission_check_load(const struct arbiter *arbiter,
                                 size_t operations, struct hf_error *error)
{
    if (arbiter->admission.is_overloaded)
        return overloaded(error, "renewals are slow");
    if (operations > arbiter->admission.operations_max)
        return overloaded(error, "it has reached --operations");
    return HF_ERR_OK;
}

enum hf_err admission_check(struct arbiter *arbiter,
                            const struct hf_exchange_ticket *ticket,
                            struct hf_request *request, struct hf_error *error)
{
    const struct arbiter_admission *all = &arbiter->admission;
    const struct arbiter_account *account = ticket->account;
    const struct arbiter_limit *limit;

    /* Root may always look, to find out what is wrong. */
    if ((ticket->priority == HF_PRIORITY_GRANT ||
         (ticket->priority == HF_PRIORITY_LOOK && !account->is_exempt)) &&
        admission_check_load(arbiter, arbiter->work_count, error))
        return count_refusal(arbiter, &arbiter->metrics.full, error);
    if (account->is_exempt)
        return HF_ERR_OK;
    /* A renewal could not check more, and its end would stall the store. */
    if (request->kind == HF_REQUEST_ACQUIRE && request->session.id[0] &&
        usage_session_is_full(arbiter, ticket->account,
                              request->session.lease)) {
        (void)hf_error_set(error, HF_ERR_OVERLOADED,
                           "a session can have at most %d holds; %s must "
                           "release some, or open another session",
                           HF_SESSION_HOLDS_MAX, request->caller.identity);
        return count_refusal(arbiter, &arbiter->metrics.limited, error);
    }
    limit = ticket->priority == HF_PRIORITY_GRANT &&
                    flow_of(ticket)->requests > all->requests.most
                ? &all->requests
                : usage_check(all, account, request);
    if (!limit)
        return HF_ERR_OK;
    if (request->kind != HF_REQUEST_RELEASE)
        return over_limit(arbiter, request->caller.identity, limit, error);
    /* The key is released in any case. */
    request->in.hold.result.ending = HF_ENDING_UNKNOWN;
    (void)hf_error_set(error, HF_ERR_OVERLOADED,
                       "%s has reached its limit of records, so the outcome "
                       "of %s is not recorded; raise --identity-records",
                       request->caller.identity, request->key);
    (void)count_refusal(arbiter, &arbiter->metrics.limited, error);
    return HF_ERR_OK;
}

/*
 * As in CoDel (RFC 8289), one slow moment, such as an election, is no overload.
 * It is one if a renewal that came after it is slow too, and none was quick.
 */
static void measure(struct arbiter *arbiter, struct hf_time since,
                    int64_t ttl_ms)
{
    struct arbiter_admission *all = &arbiter->admission;
    struct hf_span took = hf_time_since(arbiter->now, since);

    if (took.ns < SLOW_LEAST.ns ||
        took.ns < hf_span_ms(ttl_ms).ns / SLOW_PARTS) {
        /* That of a long TTL says nothing about those of shorter ones. */
        if (took.ns < SLOW_LEAST.ns)
            all->slow_until = arbiter->now;
        return;
    }
    if (hf_time_reached(all->slow_until, arbiter->now))
        all->slow_since = arbiter->now;
    all->is_overloaded |= since.ns >= all->slow_since.ns;
    all->slow_until = hf_time_add(arbiter->now, (struct hf_span){2 * took.ns});
}

void admission_answered(struct arbiter *arbiter,
                        const struct hf_exchange_ticket *ticket,
                        const struct hf_request *request)
{
    /* One that lists many holds may be slow by itself. */
    if (request->kind == HF_REQUEST_RENEW &&
        request->answer == HF_ANSWER_DONE && request->in.renew.hold_count <= 8)
        measure(arbiter, ticket->since, request->out.renew.ttl_ms);
    if (request->kind == HF_REQUEST_SHOW &&
        request->out.records.info_count > SCAN_RECORDS)
        ticket->account->scans_until = hf_time_add(arbiter->now, FORGET_EVERY);
    if (request->is_near_quota)
        ticket->account->counts_until = hf_time_add(arbiter->now, FORGET_EVERY);
    if (!ticket->account->is_exempt)
        usage_note(arbiter, ticket->account, request);
}

/* ---- queues -------------------------------------------------------------- */

/* What a request costs etcd grows with the waiters and shared holds of its key,
 * whichever arbiters they came through. */
static void weigh_key(const struct arbiter *arbiter,
                      struct hf_exchange_ticket *ticket,
                      enum hf_request_kind kind)
{
    const char *key = hf_wire_name(ticket->exchange->request);
    char room[HF_PATHS_ROOM];
    struct hf_paths paths;
    uint64_t rows = 0;

    if (hf_key_check(key, NULL))
        return;
    hf_paths_make(&paths, room, key, NULL, NULL);
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct hf_store_traits *traits =
            &hf_service_store(arbiter->shards[i].service)->traits;

        rows += hf_count_seen(traits, paths.waits);
        if (rows || kind != HF_REQUEST_RELEASE)
            rows += hf_count_seen(traits, paths.shares);
    }
    rows /= kind == HF_REQUEST_ACQUIRE ? COUNTED_PER_SEAT : ROWS_PER_SEAT;
    ticket->is_costly = rows && ticket->priority == HF_PRIORITY_URGENT;
    ticket->seats += MIN(rows, levels[ticket->priority].identity_seats - 1);
}

/* Health checks, and whatever else needs no store, are urgent. */
static void classify(const struct arbiter *arbiter,
                     struct hf_exchange_ticket *ticket,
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
        weigh_key(arbiter, ticket, kind);
}

/* Beyond its connections, an identity can still renew and release, with a new
 * one each time. Those of a proxy belong to nobody. */
static const struct arbiter_limit *
exceeded(const struct arbiter_admission *all,
         const struct hf_exchange_ticket *ticket, const char *name)
{
    struct arbiter_account *account = ticket->account;
    char peer[HF_IDENTITY_SIZE];
    bool is_forwarded = arbiter_identify(ticket->exchange->peer, peer) &&
                        strcmp(peer, name) != 0;

    if (!is_forwarded &&
        !hf_exchange_count(ticket->exchange, &account->connections,
                           all->connections.most) &&
        (ticket->priority != HF_PRIORITY_URGENT ||
         flow_of(ticket)->requests >= all->connections.most))
        return &all->connections;
    /* Twice, since a waiter counts twice while it asks again. */
    return flow_of(ticket)->requests >=
                   all->requests.most *
                       (ticket->priority == HF_PRIORITY_GRANT ? 2 : 1)
               ? &all->requests
               : NULL;
}

void admission_enqueue(struct arbiter *arbiter, struct hf_exchange *exchange)
{
    char name[HF_IDENTITY_SIZE];
    struct arbiter_account *account = account_of(arbiter, exchange, name);
    struct hf_exchange_ticket *ticket =
        account ? calloc(1, sizeof(*ticket)) : NULL;
    struct arbiter_level *level;
    struct hf_error error;
    const struct arbiter_limit *limit;

    if (!ticket) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        arbiter_refuse(arbiter, exchange, 0, &error);
        return;
    }
    ticket->account = account;
    ticket->exchange = exchange;
    classify(arbiter, ticket, exchange->request);
    limit =
        account->is_exempt ? NULL : exceeded(&arbiter->admission, ticket, name);
    if (limit) {
        free(ticket);
        (void)over_limit(arbiter, name, limit, &error);
        arbiter_refuse(arbiter, exchange, 0, &error);
        return;
    }
    level = &arbiter->admission.levels[ticket->priority];
    if (TAILQ_EMPTY(&flow_of(ticket)->queue)) {
        TAILQ_INSERT_TAIL(&level->flows, flow_of(ticket), entry);
        level->flow_count++;
    }
    TAILQ_INSERT_TAIL(&flow_of(ticket)->queue, ticket, entry);
    flow_of(ticket)->requests += ticket->weight;
    exchange->ticket = ticket;
}

/* Does its own identity keep it waiting? One whose renewals queue gets nothing
 * else, so it stops growing before anybody else notices. */
static bool is_held_back(const struct hf_exchange_ticket *ticket)
{
    const struct arbiter_account *account = ticket->account;

    return (ticket->priority != HF_PRIORITY_URGENT &&
            !TAILQ_EMPTY(&account->flows[HF_PRIORITY_URGENT].queue)) ||
           (!account->is_exempt &&
            flow_of(ticket)->seats >= levels[ticket->priority].identity_seats);
}

static void serve(struct arbiter *arbiter, struct arbiter_level *level,
                  struct hf_exchange_ticket *ticket, bool is_late)
{
    struct hf_exchange *exchange = ticket->exchange;
    struct arbiter_flow *flow = flow_of(ticket);
    struct hf_error error;

    dequeue(level, ticket);
    exchange->ticket = NULL;
    if (!hf_time_reached(ticket->account->scans_until, arbiter->now) &&
        hf_wire_kind(exchange->request) == HF_REQUEST_SHOW)
        ticket->seats += SCAN_SEATS;
    if (!hf_time_reached(ticket->account->counts_until, arbiter->now) &&
        ticket->priority == HF_PRIORITY_GRANT)
        ticket->seats = MAX(ticket->seats, COUNT_SEATS);
    TAILQ_INSERT_TAIL(&level->seated, ticket, entry);
    level->seats += ticket->seats;
    flow->seats += ticket->seats;
    ticket->since = exchange->asked_at.ns > flow->served_at.ns
                        ? exchange->asked_at
                        : flow->served_at;
    ticket->served_at = flow->served_at = arbiter->now;
    if (is_late) {
        (void)overloaded(&error, "requests queue for too long");
        (void)count_refusal(arbiter, &arbiter->metrics.full, &error);
        arbiter_refuse(arbiter, exchange, 0, &error);
    }
    if (is_late || arbiter_serve_status(arbiter, exchange))
        admission_end(arbiter, ticket);
    else
        arbiter_take(arbiter, exchange, ticket);
}

/* Who only waits for a key or a change needs no seat. */
static void unseat_waiting(struct arbiter_level *level, struct hf_time now)
{
    struct hf_exchange_ticket *next = TAILQ_FIRST(&level->seated);

    while (next) {
        struct hf_exchange_ticket *ticket = next;

        next = TAILQ_NEXT(ticket, entry);
        if (ticket->request->waiter ||
            ticket->request->kind == HF_REQUEST_WATCH) {
            unseat(level, ticket);
        } else if (hf_time_reached(hf_time_add(ticket->served_at, SEAT_LIMIT),
                                   now)) {
            /* Or the slower its lists are, the more of them it could run. */
            if (ticket->priority == HF_PRIORITY_LOOK || ticket->is_costly)
                ticket->overdue_seats = ticket->seats;
            unseat(level, ticket);
        } else if (ticket->priority == HF_PRIORITY_URGENT) {
            return; /* the rest is younger, and never waits */
        }
    }
}

static void serve_level(struct arbiter *arbiter, enum hf_priority priority)
{
    struct arbiter_admission *all = &arbiter->admission;
    struct arbiter_level *level = &all->levels[priority];
    struct hf_time until =
        hf_time_add(arbiter->now, hf_span_ms(levels[priority].share_ms));

    if (level->flow_count)
        unseat_waiting(level, arbiter->now);
    for (size_t skipped = 0; skipped < level->flow_count;) {
        struct arbiter_flow *flow = TAILQ_FIRST(&level->flows);
        struct hf_exchange_ticket *ticket = TAILQ_FIRST(&flow->queue);
        bool is_late = priority != HF_PRIORITY_URGENT &&
                       hf_time_reached(
                           hf_time_add(ticket->exchange->asked_at, QUEUE_LIMIT),
                           arbiter->now);
        bool needs_no_seat =
            is_late || (all->is_overloaded && priority == HF_PRIORITY_GRANT);

        if (!needs_no_seat && level->seats >= levels[priority].seats)
            return;
        TAILQ_REMOVE(&level->flows, flow, entry);
        TAILQ_INSERT_TAIL(&level->flows, flow, entry);
        if (!needs_no_seat &&
            (is_held_back(ticket) ||
             arbiter_policy_await(arbiter, ticket->exchange))) {
            skipped++;
            continue;
        }
        skipped = 0;
        serve(arbiter, level, ticket, is_late);
        arbiter->now = arbiter->sys->steady(arbiter->sys);
        if (hf_time_reached(until, arbiter->now)) {
            all->has_news = true;
            return;
        }
    }
}

void admission_serve(struct arbiter *arbiter)
{
    struct arbiter_admission *all = &arbiter->admission;

    all->has_news = false;
    all->is_overloaded &= !hf_time_reached(all->slow_until, arbiter->now);
    usage_expire(arbiter);
    for (int i = 0; i < HF_PRIORITIES; i++)
        serve_level(arbiter, (enum hf_priority)i);
    if (hf_time_reached(all->forget_at, arbiter->now)) {
        all->forget_at = hf_time_add(arbiter->now, FORGET_EVERY);
        forget_idle(all);
    }
}

struct hf_time admission_wake_at(const struct arbiter *arbiter)
{
    for (int i = 0; i < HF_PRIORITIES; i++) {
        if (arbiter->admission.levels[i].flow_count)
            return arbiter->admission.has_news
                       ? arbiter->now
                       : hf_time_add(arbiter->now, LOOK_EVERY);
    }
    return HF_TIME_NEVER;
}

void admission_init(struct arbiter *arbiter)
{
    struct arbiter_admission *all = &arbiter->admission;

    (void)arbiter->sys->random(arbiter->sys, all->key, sizeof(all->key));
    for (int i = 0; i < HF_PRIORITIES; i++) {
        TAILQ_INIT(&all->levels[i].flows);
        TAILQ_INIT(&all->levels[i].seated);
    }
}

void admission_clear(struct arbiter *arbiter)
{
    struct arbiter_admission *all = &arbiter->admission;

    for (int i = 0; i < HF_PRIORITIES; i++) {
        while (all->levels[i].flow_count)
            admission_end(
                arbiter,
                TAILQ_FIRST(&TAILQ_FIRST(&all->levels[i].flows)->queue));
    }
    usage_clear(all);
    forget_idle(all);
    hf_table_clear(&all->accounts);
}
