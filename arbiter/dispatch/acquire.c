/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/dispatch/acquire.h"

#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "base/array.h"

/* The first 202 comes soon, so that the client learns who is in its way. */
#define FIRST_POLL hf_span_ms(500)
/* How long to wait for the next long poll, or for a client to connect again. */
#define PATIENCE hf_span_ms(2000)
/* The same while its connection is open, if the TTL of its session is not
 * known. */
#define SLOW_POLL hf_span_ms(10000)
/* How long a client that was sent away may take to ask the other arbiters. */
#define ASKING_AROUND hf_span_ms(8000)
/* How long a waiter that has found no faster arbiter stays. This is longer than
 * ASKING_AROUND, so that the other slow arbiters have forgotten the waiter by
 * then. They defer it again, and its request goes on here without a restart. */
#define STAY hf_span_ms(9000)

/* Two requests have the same name if the same client asks for the same grant.
 * Never 0. */
static uint64_t name_of(const struct dispatcher *dispatcher,
                        const struct hf_request *request, const uint8_t *grant)
{
    const uint8_t *key = dispatcher->context->hash_key;
    const char *identity = request->caller.identity;
    const uint64_t parts[] = {
        hf_siphash(key, grant, HF_GRANT_ID_SIZE),
        hf_siphash(key, request->key, strlen(request->key)),
        hf_siphash(key, identity, strlen(identity))};

    return hf_siphash(key, parts, sizeof(parts)) | 1;
}

static void set_timer(struct dispatcher *dispatcher,
                      struct pending_request *pending, struct hf_span span)
{
    hf_timers_set(&dispatcher->timers, &pending->timer,
                  hf_time_add(dispatcher->context->now, span));
}

static void fail_for_memory(struct dispatcher *dispatcher,
                            struct pending_request *pending)
{
    pending->box.request->answer = HF_ANSWER_FAILED;
    (void)hf_error_set(&pending->box.request->error, HF_ERR_NOMEM,
                       "out of memory");
    pending_reply(dispatcher, pending, 0);
    pending_free(dispatcher, pending);
}

static void refuse(struct dispatcher *dispatcher,
                   struct pending_request *pending,
                   const struct hf_error *error)
{
    pending_refuse(dispatcher, pending, 0, error);
    pending_free(dispatcher, pending);
}

/* ---- the session that the arbiter opens ---------------------------------- */

static void close_own_session(struct dispatcher *dispatcher,
                              struct pending_request *pending)
{
    if (pending->has_own_session)
        pending_submit_for(dispatcher, pending, HF_REQUEST_SESSION_CLOSE,
                           &pending->opened);
    pending->has_own_session = false;
}

/* The session may have the key, but the client's job has not started. */
static void take_back(struct dispatcher *dispatcher,
                      struct pending_request *pending, bool unless_adopted)
{
    if (pending->has_own_session)
        pending_take_back(dispatcher, pending, &pending->opened,
                          unless_adopted);
    pending->has_own_session = false;
}

/*
 * The session that was opened here may have the key, and the client was not
 * told. It may have asked another arbiter of the cluster, which found the grant
 * and told it: then its job is running. So only an arbiter that is alone with
 * its store may close the session. Otherwise the store decides.
 */
static void abandon_own_session(struct dispatcher *dispatcher,
                                struct pending_request *pending)
{
    take_back(dispatcher, pending, dispatcher->context->is_on_etcd);
}

/* ---- long polls ---------------------------------------------------------- */

/* The request of a waiter is packed until the service or its client needs it.
 * Admission reads the requests that have seats, so those stay as they are. */
static void pack(struct pending_request *pending)
{
    if (pending->box.request->waiter &&
        !(pending->ticket && admission_has_seats(pending->ticket)))
        hf_request_pack(&pending->box);
}

static void begin_poll(struct dispatcher *dispatcher,
                       struct pending_request *pending, struct hf_span span)
{
    struct arbiter_platform *platform = dispatcher->context->platform;

    set_timer(dispatcher, pending, span);
    platform->ops->mark_long_poll(platform, pending->exchange,
                                  dispatcher->context->now);
}

/* Answer 202: the client is still waiting, and has to ask again. */
static void reply_still_waiting(struct dispatcher *dispatcher,
                                struct pending_request *pending)
{
    /* The core may have an answer that it has not handed over yet. */
    enum hf_answer answer = pending->box.request->answer;

    pending->box.request->answer = HF_ANSWER_BUSY;
    pending_reply(dispatcher, pending, 202);
    pending->box.request->answer = answer;
}

/* The request must not be packed. */
static int64_t wait_ms_of(const struct pending_request *pending)
{
    return pending->asked ? pending->asked->wait_ms
                          : pending->box.request->in.acquire.wait_ms;
}

void acquire_end_poll(struct dispatcher *dispatcher,
                      struct pending_request *pending)
{
    if (pending->exchange && hf_request_unpack(&pending->box) &&
        wait_ms_of(pending))
        reply_still_waiting(dispatcher, pending);
}

void acquire_give_up(struct dispatcher *dispatcher,
                     struct pending_request *pending)
{
    if (!hf_request_unpack(&pending->box)) {
        set_timer(dispatcher, pending, PATIENCE);
        return;
    }
    if (pending->stage == PENDING_SUBMITTED ||
        pending->stage == PENDING_OPENING)
        pending_cancel(dispatcher, pending);
    abandon_own_session(dispatcher, pending);
    pending_free(dispatcher, pending);
}

void acquire_disconnected(struct dispatcher *dispatcher,
                          struct pending_request *pending)
{
    pending->told_on = 0;
    set_timer(dispatcher, pending, PATIENCE);
}

/* Is the client still connected, so that its next poll may only be slow? */
static bool may_be_slow(const struct dispatcher *dispatcher,
                        const struct pending_request *pending)
{
    struct arbiter_platform *platform = dispatcher->context->platform;
    struct hf_span silence =
        hf_time_since(dispatcher->context->now, pending->told_at);
    struct hf_span limit =
        pending->ttl_ms ? hf_span_ms(pending->ttl_ms / 3) : SLOW_POLL;

    return platform->ops->is_connection_open(platform, pending->told_on) &&
           silence.ns < limit.ns;
}

/* Might another arbiter serve this client better? `why` is then the reason. The
 * request must have an exchange. */
static bool should_move(const struct dispatcher *dispatcher,
                        const struct pending_request *pending,
                        struct hf_error *why)
{
    struct hf_time now = dispatcher->context->now;

    if (shard_check_contact(pending->shard, now, why))
        return true;
    return hf_time_reached(pending->stays_until, now) &&
           shard_check_speed(pending->shard, why);
}

/* If the store is slow or out of reach, send the client to another arbiter. Its
 * request stays for a while, so that it keeps its place if it finds none. */
static bool send_away(struct dispatcher *dispatcher,
                      struct pending_request *pending)
{
    struct hf_error error;

    if (!pending->exchange || !should_move(dispatcher, pending, &error))
        return false;
    if (pending->stage == PENDING_DEFERRED)
        pending_refuse(dispatcher, pending, 0, &error);
    else
        pending_refuse_unsettled(dispatcher, pending, &error);
    pending->told_on = 0;
    pending->was_sent_away = true;
    set_timer(dispatcher, pending, ASKING_AROUND);
    return true;
}

/* The client was sent away, and has come back: no other arbiter was better. */
static void let_stay(const struct dispatcher *dispatcher,
                     struct pending_request *pending)
{
    pending->was_sent_away = false;
    if (hf_time_reached(pending->stays_until, dispatcher->context->now))
        pending->stays_until = hf_time_add(dispatcher->context->now, STAY);
}

void acquire_timer(struct dispatcher *dispatcher,
                   struct pending_request *pending)
{
    if (!pending->exchange && !may_be_slow(dispatcher, pending)) {
        acquire_give_up(dispatcher, pending);
        return;
    }
    if (send_away(dispatcher, pending))
        return;
    set_timer(dispatcher, pending, PATIENCE);
    if (pending->exchange && hf_request_unpack(&pending->box) &&
        wait_ms_of(pending)) {
        pending->told_on = pending->exchange->connection;
        pending->told_at = dispatcher->context->now;
        reply_still_waiting(dispatcher, pending);
        pack(pending);
    }
}

/* ---- requests ------------------------------------------------------------ */

static void submit_acquire(struct dispatcher *dispatcher,
                           struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;

    request->in.acquire.tell_early = true;
    /* A client that has chosen no id needs it to ask again. */
    memcpy(request->out.acquire.grant, request->in.acquire.grant,
           HF_GRANT_ID_SIZE);
    pending->stage = PENDING_SUBMITTED;
    if (pending->exchange && request->in.acquire.wait_ms)
        begin_poll(dispatcher, pending, FIRST_POLL);
    else if (pending->exchange) /* it may have to be sent away */
        set_timer(dispatcher, pending, PATIENCE);

    pending_submit(dispatcher, pending);
}

static void open_session(struct dispatcher *dispatcher,
                         struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;

    pending->asked = malloc(sizeof(*pending->asked));
    if (!pending->asked) {
        fail_for_memory(dispatcher, pending);
        return;
    }
    pending->stage = PENDING_OPENING;
    *pending->asked = request->in.acquire;
    request->kind = HF_REQUEST_SESSION_OPEN;
    request->in.open = (struct hf_open_in){.ttl_ms = pending->asked->ttl_ms};
    pending_submit(dispatcher, pending);
}

/*
 * The client repeats an ACQUIRE that is still known here. There must never be
 * two operations for one grant: when the first one is given up it would release
 * what the second one got. So the new exchange takes the place of the old one.
 */
static void resume(struct dispatcher *dispatcher,
                   struct pending_request *pending,
                   struct pending_request *again)
{
    if (!hf_request_unpack(&pending->box)) {
        fail_for_memory(dispatcher, again);
        return;
    }
    if (pending->exchange)
        reply_still_waiting(dispatcher, pending);
    pending->exchange = again->exchange;
    pending->exchange->pending = pending;
    /* Only a sign of life keeps the lease, so that a client that has vanished
     * is out of the queue after one TTL. */
    memcpy(again->box.request->secret, pending->box.request->secret,
           HF_SECRET_SIZE);
    again->shard = pending->shard;
    if (pending->has_own_session)
        pending_submit_for(dispatcher, again, HF_REQUEST_RENEW,
                           &pending->box.request->session);
    pending_free(dispatcher, again);
    if (pending->stage == PENDING_GRANTED) {
        pending_reply(dispatcher, pending, 0);
        pending_free(dispatcher, pending);
        return;
    }
    if (pending->was_sent_away)
        let_stay(dispatcher, pending);
    if (!send_away(dispatcher, pending))
        begin_poll(dispatcher, pending, hf_wire_poll_span(pending->ttl_ms));
    pack(pending);
}

void acquire_begin(struct dispatcher *dispatcher,
                   struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;
    uint8_t *grant = request->in.acquire.grant;
    struct pending_request *earlier;
    struct hf_error error;
    uint64_t name;

    if (hf_is_zero(grant, HF_GRANT_ID_SIZE) &&
        context_random(dispatcher->context, grant, HF_GRANT_ID_SIZE, &error)) {
        refuse(dispatcher, pending, &error);
        return;
    }
    name = name_of(dispatcher, request, grant);
    earlier = hf_table_find(&dispatcher->acquires, name);
    if (earlier && earlier->stage != PENDING_DEFERRED) {
        resume(dispatcher, earlier, pending);
        return;
    }
    /* A client that does not wait asks a second arbiter by itself. */
    if (!request->in.acquire.wait_ms)
        pending->stays_until = HF_TIME_NEVER;
    if (earlier) {
        pending_free(dispatcher, earlier);
        let_stay(dispatcher, pending);
    }
    if (shard_check_contact(pending->shard, dispatcher->context->now, &error)) {
        refuse(dispatcher, pending, &error);
        return;
    }
    if (!pending_admit(dispatcher, pending))
        return;
    if (!hf_table_add(&dispatcher->acquires, name, pending)) {
        fail_for_memory(dispatcher, pending);
        return;
    }
    pending->name = name;
    pending->stage = PENDING_DEFERRED;
    if (send_away(dispatcher, pending))
        return;
    if (!request->session.id[0]) {
        open_session(dispatcher, pending);
        return;
    }
    /* The TTL tells how often the client expects a 202. */
    if (request->in.acquire.ttl_ms >= HF_TTL_LEAST_MS &&
        request->in.acquire.ttl_ms <= HF_TTL_MOST_MS)
        pending->ttl_ms = request->in.acquire.ttl_ms;
    submit_acquire(dispatcher, pending);
}

/* The client has given up before it has heard of its grant. */
static void release_grant(struct dispatcher *dispatcher,
                          struct pending_request *pending)
{
    const struct hf_request *request = pending->box.request;

    pending_submit_for(dispatcher, pending, HF_REQUEST_RELEASE,
                       &request->session);
    if (request->out.acquire.hold_min_ms)
        pending_submit_for(dispatcher, pending, HF_REQUEST_END_MIN_HOLD,
                           &request->session);
}

void acquire_withdraw(struct dispatcher *dispatcher,
                      struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;
    struct pending_request *waiting =
        hf_table_find(&dispatcher->acquires,
                      name_of(dispatcher, request, request->in.hold.grant));

    if (waiting && !hf_request_unpack(&waiting->box)) {
        fail_for_memory(dispatcher, pending);
        return;
    }
    if (waiting) {
        if (waiting->exchange)
            reply_still_waiting(dispatcher, waiting);
        /* A release would look like a run in the history. */
        if (waiting->stage == PENDING_GRANTED && !waiting->has_own_session)
            release_grant(dispatcher, waiting);
        take_back(dispatcher, waiting, false);
        acquire_give_up(dispatcher, waiting);
    }
    request->answer = HF_ANSWER_DONE;
    pending_reply(dispatcher, pending, 0);
    pending_free(dispatcher, pending);
}

/* ---- what the service says ----------------------------------------------- */

static void session_opened(struct dispatcher *dispatcher,
                           struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;

    pending->ttl_ms = request->out.open.ttl_ms;
    memset(&request->out, 0, sizeof(request->out));
    request->kind = HF_REQUEST_ACQUIRE;
    request->in.acquire = *pending->asked;
    request->out.acquire.ttl_ms = pending->ttl_ms;
    free(pending->asked);
    pending->asked = NULL;
    if (request->answer != HF_ANSWER_DONE) {
        if (pending->exchange)
            pending_reply(dispatcher, pending, 0);
        pending_free(dispatcher, pending);
        return;
    }
    pending->has_own_session = true;
    pending->opened = request->session;
    submit_acquire(dispatcher, pending);
}

/* Is it certain that the ACQUIRE has got nothing? A waiter may be passed the
 * key while its arbiter cannot use the store. */
static bool has_got_nothing(const struct hf_request *request)
{
    enum hf_err code = request->error.code;

    if (request->answer != HF_ANSWER_FAILED)
        return request->answer == HF_ANSWER_BUSY;
    if (request->in.acquire.wait_ms && hf_err_is_outage(code))
        return false;
    return !request->unsettled && code != HF_ERR_UNAVAILABLE &&
           code != HF_ERR_NOMEM;
}

/* The arbiter may not have known of an advance when it opened the session. The
 * client has seen nothing of that session, so it need not hear of its end. */
static bool reopen_session(struct dispatcher *dispatcher,
                           struct pending_request *pending)
{
    struct hf_request *request = pending->box.request;

    if (request->answer != HF_ANSWER_LOST || !pending->has_own_session ||
        pending->was_reopened || !pending->exchange || pending->told_at.ns)
        return false;
    pending->was_reopened = true;
    pending->has_own_session = false;
    hf_request_clear(request);
    memset(&request->session, 0, sizeof(request->session));
    hf_timers_set(&dispatcher->timers, &pending->timer, HF_TIME_NEVER);
    open_session(dispatcher, pending);
    return true;
}

void acquire_answered(struct dispatcher *dispatcher,
                      struct pending_request *pending)
{
    const struct hf_request *request = pending->box.request;
    bool is_granted = request->answer == HF_ANSWER_GRANTED;

    if (pending->stage == PENDING_OPENING) {
        session_opened(dispatcher, pending);
        return;
    }
    if (reopen_session(dispatcher, pending))
        return;
    /* The key had been granted to an earlier session, whose answer got lost. */
    if (is_granted && strcmp(request->session.id, pending->opened.id) != 0)
        close_own_session(dispatcher, pending);
    if (is_granted && !pending->exchange) {
        pending->stage = PENDING_GRANTED;
        return;
    }
    if (pending->exchange)
        pending_reply(dispatcher, pending, 0);
    if (has_got_nothing(request))
        close_own_session(dispatcher, pending);
    else if (!is_granted)
        abandon_own_session(dispatcher, pending);
    pending_free(dispatcher, pending);
}
