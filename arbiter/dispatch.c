/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From a request to its answer. Most requests are passed to the service, and
 * its answer is sent back. ACQUIRE is special in two ways:
 *
 * - Without a session the arbiter opens one first, renews it when the client
 *   asks again, and closes it if the key was not granted. So `curl` needs one
 *   request for a lock.
 * - A long wait is a row of requests with the same grant id. After a while
 *   the client is told to ask again (202), and after a lost connection it does
 *   so by itself. Its wait goes on meanwhile, for a moment, so that it keeps
 *   its place in the queue. If nobody asks again, the wait is given up.
 */
#include <stdlib.h>
#include <string.h>

#include "arbiter/arbiter.h"
#include "base/array.h"

/* The first 202 comes soon, so that the client learns who is in its way. */
#define ASK_FIRST hf_span_ms(500)
/* For the next request of a row, and for a client that connects again. */
#define PATIENCE hf_span_ms(2000)

enum stage {
    ASKED,   /* the service has the request */
    OPENING, /* it opens a session for an ACQUIRE */
    GRANTED, /* an ACQUIRE whose answer nobody has got yet */
};

struct hf_exchange_work {
    struct hf_request_box box;    /* first: the service returns its request */
    struct hf_exchange *exchange; /* NULL: nobody waits for the answer */
    struct hf_exchange_ticket *ticket; /* may be NULL */
    struct arbiter_shard *shard;
    struct hf_request *listed; /* LIST: the answers of earlier shards */
    enum stage stage;
    struct arbiter_client client;
    bool has_own_session; /* opened here, for this ACQUIRE: */
    struct hf_session_ref opened;
    struct hf_acquire_in *asked; /* while the request is a SESSION_OPEN */
    int64_t ttl_ms;
    struct hf_timer timer; /* ask again, or give up */
    uint64_t told_on;      /* the connection of its last 202 */
    struct hf_time told_at;
    uint64_t name; /* of an ACQUIRE, in arbiter->acquires; else 0 */
    struct hf_exchange_work *next;
    struct hf_exchange_work **link;
};

/* ---- works --------------------------------------------------------------- */

static struct hf_exchange_work *work_new(struct arbiter *arbiter)
{
    struct hf_exchange_work *work = calloc(1, sizeof(*work));
    struct hf_request *request = calloc(1, sizeof(*request));

    if (!work || !request ||
        hf_timers_reserve(&arbiter->timers, arbiter->work_count + 1)) {
        free(work);
        free(request);
        return NULL;
    }
    work->box.request = request;
    request->box = &work->box;
    work->next = arbiter->works;
    work->link = &arbiter->works;
    if (work->next)
        work->next->link = &work->next;
    arbiter->works = work;
    arbiter->work_count++;
    return work;
}

/* Equal: the same client asks for the same grant. Never 0. The hash is keyed,
 * so no client can find a collision. */
static uint64_t name_of(const struct arbiter *arbiter,
                        const struct hf_request *request, const uint8_t *grant)
{
    const uint8_t *key = arbiter->admission.key;
    const char *identity = request->caller.identity;
    const uint64_t parts[] = {
        hf_siphash(key, grant, HF_GRANT_ID_SIZE),
        hf_siphash(key, request->key, strlen(request->key)),
        hf_siphash(key, identity, strlen(identity))};

    return hf_siphash(key, parts, sizeof(parts)) | 1;
}

static void due_after(struct arbiter *arbiter, struct hf_exchange_work *work,
                      struct hf_span span)
{
    hf_timers_set(&arbiter->timers, &work->timer,
                  hf_time_add(arbiter->now, span));
}

static void work_free(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    admission_end(arbiter, work->ticket);
    if (work->name)
        (void)hf_table_remove(&arbiter->acquires, work->name);
    hf_timers_set(&arbiter->timers, &work->timer, HF_TIME_NEVER);
    arbiter->work_count--;
    *work->link = work->next;
    if (work->next)
        work->next->link = work->link;
    if (work->box.request)
        hf_wire_clear(work->box.request);
    free(work->box.request);
    free(work->box.packed);
    if (work->listed)
        hf_request_clear(work->listed);
    free(work->listed);
    free(work->client.identity);
    free(work->client.person);
    free(work->client.names);
    free(work->asked);
    free(work);
}

static void submit(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    if (work->box.request->kind == HF_REQUEST_TRAIL)
        arbiter_trail_ask(arbiter, work->shard, work->box.request);
    else
        hf_service_submit(work->shard->service, work->box.request, arbiter->now,
                          arbiter->wall);
}

/* The service removes what the client may not see. */
void arbiter_trail_answered(struct arbiter *arbiter, struct hf_request *request)
{
    struct hf_exchange_work *work = (struct hf_exchange_work *)request->box;

    if (request->answer == HF_ANSWER_FAILED)
        arbiter_answered(arbiter, request);
    else
        hf_service_submit(work->shard->service, request, arbiter->now,
                          arbiter->wall);
}

/* Ask the service for something about a session of `from`, without anybody
 * who waits for the answer. If memory has run out, the lease ends by itself. It
 * counts for the client in the place of `from`. */
static void submit_aside(struct arbiter *arbiter, struct hf_exchange_work *from,
                         enum hf_request_kind kind,
                         const struct hf_session_ref *session)
{
    char *identity = strdup(from->client.identity);
    struct hf_exchange_work *work = identity ? work_new(arbiter) : NULL;
    const struct hf_request *asked = from->box.request;
    struct hf_request *request;

    if (!work) {
        free(identity);
        return;
    }
    work->shard = from->shard;
    request = work->box.request;
    request->caller.identity = request->caller.names = work->client.identity =
        identity;
    if (from->ticket) {
        work->ticket = from->ticket;
        work->ticket->request = request;
        from->ticket = NULL;
    }
    request->kind = kind;
    request->caller.uid = asked->caller.uid;
    request->session = *session;
    memcpy(request->secret, asked->secret, sizeof(request->secret));
    if (kind == HF_REQUEST_RELEASE) {
        memcpy(request->key, asked->key, sizeof(request->key));
        memcpy(request->in.hold.grant, asked->out.acquire.grant,
               sizeof(request->in.hold.grant));
        request->in.hold.mode = asked->in.acquire.mode;
        request->in.hold.token = asked->out.acquire.token;
    }
    submit(arbiter, work);
}

static void close_opened(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    if (work->has_own_session)
        submit_aside(arbiter, work, HF_REQUEST_SESSION_CLOSE, &work->opened);
    work->has_own_session = false;
}

/*
 * The session that was opened here may have the key, and the client was not
 * told. It may have asked another arbiter of the cluster, which found the grant
 * and told it: then its job is running. So only an arbiter that is alone with
 * its store may close the session. Otherwise the lease runs out, unless the
 * client renews it.
 */
static void abandon_opened(struct arbiter *arbiter,
                           struct hf_exchange_work *work)
{
    if (!arbiter->has_cluster)
        close_opened(arbiter, work);
}

/* ---- answers ------------------------------------------------------------- */

static void send_body(struct arbiter *arbiter, struct hf_exchange *exchange,
                      int status, struct hf_buf *body)
{
    bool is_problem = status >= 400 && status != 409 && status != 412;
    char after[2] = "";
    char methods[HF_WIRE_METHODS_SIZE];
    struct hf_http_header headers[] = {
        {"Content-Type",
         is_problem ? "application/problem+json" : "application/json"},
        {NULL, NULL},
        {NULL, NULL}};

    if (status == 405) {
        hf_wire_methods(exchange->request, methods);
        headers[1] =
            (struct hf_http_header){"Allow", *methods ? methods : "GET, HEAD"};
    } else if (status == 503) {
        /* Not all at the same time. */
        after[0] = (char)('1' + arbiter->now.ns / 1000 % 8);
        headers[1] = (struct hf_http_header){"Retry-After", after};
    }
    hf_exchange_answer(exchange, status, status == 204 ? NULL : headers,
                       body->data, body->size, arbiter->now);
    hf_buf_clear(body);
}

void arbiter_refuse(struct arbiter *arbiter, struct hf_exchange *exchange,
                    int status, const struct hf_error *error)
{
    struct hf_buf body = HF_BUF_INIT(HF_WIRE_ANSWER_MAX);

    if (hf_wire_add_problem(error, &status, &body))
        hf_buf_clear(&body);
    arbiter_log_request(arbiter, exchange, status, NULL, error->text);
    send_body(arbiter, exchange, status, &body);
}

/* Send what the request contains as its answer. */
static void send_answer(struct arbiter *arbiter, struct hf_exchange_work *work,
                        int status)
{
    struct hf_exchange *exchange = work->exchange;
    struct hf_request *request = work->box.request;
    struct hf_session_ref session = request->session;
    struct hf_error error;
    struct hf_buf body = HF_BUF_INIT(HF_WIRE_ANSWER_MAX);
    int by_answer;
    enum hf_err err;

    /* Without the grant, the client has no use for the session. */
    if (work->has_own_session && request->answer != HF_ANSWER_GRANTED)
        memset(&request->session, 0, sizeof(request->session));
    err = hf_wire_add_answer(work->box.request, &by_answer, &body);
    request->session = session;
    work->exchange = NULL;
    exchange->work = NULL;
    if (!err) {
        status = status ? status : by_answer;
        arbiter_log_request(arbiter, exchange, status, request, NULL);
        send_body(arbiter, exchange, status, &body);
        return;
    }
    hf_buf_clear(&body);
    (void)hf_error_set(&error, HF_ERR_NOMEM,
                       "the answer is too long; ask for less");
    arbiter_refuse(arbiter, exchange, 0, &error);
}

/* Tell the client to ask again. */
static void still_waiting(struct arbiter *arbiter,
                          struct hf_exchange_work *work)
{
    /* The core may have an answer that it has not handed over yet. */
    enum hf_answer answer = work->box.request->answer;

    work->box.request->answer = HF_ANSWER_BUSY;
    send_answer(arbiter, work, 202);
    work->box.request->answer = answer;
}

/* ---- requests ------------------------------------------------------------ */

/* A waiter's request is packed until the service or its client needs it. The
 * admission looks at requests that have seats. */
static void pack(struct hf_exchange_work *work)
{
    if (work->box.request->waiter && !(work->ticket && work->ticket->seats))
        hf_request_pack(&work->box);
}

static void start_acquire(struct arbiter *arbiter,
                          struct hf_exchange_work *work)
{
    struct hf_request *request = work->box.request;

    request->in.acquire.tell_early = true;
    /* A client that has chosen no id needs it to ask again. */
    memcpy(request->out.acquire.grant, request->in.acquire.grant,
           HF_GRANT_ID_SIZE);
    work->stage = ASKED;
    if (work->exchange && request->in.acquire.wait_ms) {
        due_after(arbiter, work, ASK_FIRST);
        hf_exchange_may_wait(work->exchange, arbiter->now);
    }
    submit(arbiter, work);
}

static void give_up(struct arbiter *arbiter, struct hf_exchange_work *work);

static void lack_memory(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    work->box.request->answer = HF_ANSWER_FAILED;
    (void)hf_error_set(&work->box.request->error, HF_ERR_NOMEM,
                       "out of memory");
    send_answer(arbiter, work, 0);
    work_free(arbiter, work);
}

/* A RELEASE without a token: the client does not want the key any more for
 * which it is waiting. */
static void cancel_wait(struct arbiter *arbiter, struct hf_exchange_work *leave)
{
    const struct hf_request *request = leave->box.request;
    struct hf_exchange_work *work = hf_table_find(
        &arbiter->acquires, name_of(arbiter, request, request->in.hold.grant));

    if (work && !hf_request_unpack(&work->box)) {
        lack_memory(arbiter, leave);
        return;
    }
    if (work) {
        if (work->exchange)
            still_waiting(arbiter, work);
        if (work->stage == GRANTED)
            submit_aside(arbiter, work, HF_REQUEST_RELEASE,
                         &work->box.request->session);
        close_opened(arbiter, work);
        give_up(arbiter, work);
    }
    leave->box.request->answer = HF_ANSWER_DONE;
    send_answer(arbiter, leave, 0);
    work_free(arbiter, leave);
}

/*
 * The client repeats an ACQUIRE that is still known here. There must never be
 * two operations for one grant: when the first one is given up it would release
 * what the second one got. So the new exchange takes the place of the old one.
 */
static void take_up(struct arbiter *arbiter, struct hf_exchange_work *work,
                    struct hf_exchange_work *again)
{
    if (!hf_request_unpack(&work->box)) {
        lack_memory(arbiter, again);
        return;
    }
    if (work->exchange)
        still_waiting(arbiter, work);
    work->exchange = again->exchange;
    work->exchange->work = work;
    /* Only a sign of life keeps the lease, so that a client that has vanished
     * is out of the queue after one TTL. */
    memcpy(again->box.request->secret, work->box.request->secret,
           HF_SECRET_SIZE);
    again->shard = work->shard;
    if (work->has_own_session)
        submit_aside(arbiter, again, HF_REQUEST_RENEW,
                     &work->box.request->session);
    work_free(arbiter, again);
    if (work->stage == GRANTED) {
        send_answer(arbiter, work, 0);
        work_free(arbiter, work);
        return;
    }
    due_after(arbiter, work, hf_wire_poll_span(work->ttl_ms));
    hf_exchange_may_wait(work->exchange, arbiter->now);
    pack(work);
}

/* False: it was refused, and the work is freed. */
static bool admit(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    struct hf_error error;

    if (!admission_check(arbiter, work->ticket, work->box.request, &error))
        return true;
    arbiter_refuse(arbiter, work->exchange, 0, &error);
    work_free(arbiter, work);
    return false;
}

static void take_acquire(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    struct hf_request *request = work->box.request;
    struct hf_exchange_work *earlier;
    uint64_t name;

    if (hf_is_zero(request->in.acquire.grant, HF_GRANT_ID_SIZE))
        (void)arbiter->sys->random(arbiter->sys, request->in.acquire.grant,
                                   sizeof(request->in.acquire.grant));
    name = name_of(arbiter, request, request->in.acquire.grant);
    earlier = hf_table_find(&arbiter->acquires, name);
    if (earlier) {
        take_up(arbiter, earlier, work);
        return;
    }
    if (!admit(arbiter, work))
        return;
    work->name = hf_table_add(&arbiter->acquires, name, work) ? name : 0;
    if (!request->session.id[0])
        work->asked = malloc(sizeof(*work->asked));
    if (!work->name || (!request->session.id[0] && !work->asked)) {
        lack_memory(arbiter, work);
        return;
    }
    if (request->session.id[0]) {
        start_acquire(arbiter, work);
        return;
    }
    work->stage = OPENING;
    *work->asked = request->in.acquire;
    request->kind = HF_REQUEST_SESSION_OPEN;
    request->in.open = (struct hf_open_in){.ttl_ms = work->asked->ttl_ms};
    submit(arbiter, work);
}

/* Read the request and find its shard. Returns 0, or the HTTP status of the
 * refusal in `error`. */
static int route(struct arbiter *arbiter, struct hf_exchange_work *work,
                 struct hf_error *error)
{
    const struct hf_http_message *message = work->exchange->request;
    struct hf_request *request = work->box.request;
    int status;

    switch (hf_wire_read_request(message, request, error)) {
    case HF_WIRE_REQUEST:
        break;
    case HF_WIRE_NO_PATH:
        (void)hf_error_set(error, HF_ERR_USAGE, "there is nothing at %s",
                           message->path);
        return 404;
    case HF_WIRE_NO_METHOD:
        (void)hf_error_set(error, HF_ERR_USAGE, "%s cannot be used with %s",
                           message->method, message->path);
        return 405;
    case HF_WIRE_BAD:
        return 400;
    }
    status =
        arbiter_permit(arbiter, work->exchange, request, &work->client, error);
    if (status)
        return status;
    work->shard = arbiter_route(arbiter, request, error);
    if (!work->shard)
        return error->code == HF_ERR_USAGE ? 400 : 503;
    /* Say whose revision it is, for a WATCH that starts there. */
    if (request->kind == HF_REQUEST_EPOCH_SHOW)
        memcpy(request->cluster, work->shard->config.name,
               sizeof(request->cluster));
    return 0;
}

void arbiter_take(struct arbiter *arbiter, struct hf_exchange *exchange,
                  struct hf_exchange_ticket *ticket)
{
    struct hf_exchange_work *work = work_new(arbiter);
    struct hf_error error;
    int status;

    if (!work) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        admission_end(arbiter, ticket);
        arbiter_refuse(arbiter, exchange, 503, &error);
        return;
    }
    work->exchange = exchange;
    work->ticket = ticket;
    ticket->request = work->box.request;
    status = route(arbiter, work, &error);
    if (status) {
        work_free(arbiter, work);
        arbiter_refuse(arbiter, exchange, status, &error);
        return;
    }
    exchange->work = work;
    if (work->box.request->kind == HF_REQUEST_ACQUIRE)
        take_acquire(arbiter, work);
    else if (work->box.request->kind == HF_REQUEST_RELEASE &&
             !work->box.request->in.hold.token &&
             !hf_key_check(work->box.request->key, NULL))
        cancel_wait(arbiter, work);
    else if (admit(arbiter, work) &&
             !arbiter_policy_take(arbiter, work->box.request,
                                  work->shard->service))
        submit(arbiter, work);
}

void arbiter_resume(struct arbiter *arbiter, struct hf_request *request,
                    bool goes_on)
{
    if (!goes_on) {
        arbiter_answered(arbiter, request);
        return;
    }
    hf_request_clear(request);
    submit(arbiter, (struct hf_exchange_work *)request->box);
}

/* ---- when nobody waits --------------------------------------------------- */

/* Nobody has asked again: leave the queue. */
static void give_up(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    if (!hf_request_unpack(&work->box)) {
        due_after(arbiter, work, PATIENCE);
        return;
    }
    if (work->stage != GRANTED)
        hf_service_cancel(work->shard->service, work->box.request, arbiter->now,
                          arbiter->wall);
    abandon_opened(arbiter, work);
    work_free(arbiter, work);
}

void arbiter_gone(struct arbiter *arbiter, struct hf_exchange *exchange)
{
    struct hf_exchange_work *work = exchange->work;

    admission_end(arbiter, exchange->ticket);
    if (!work)
        return;
    exchange->work = NULL;
    work->exchange = NULL;
    work->told_on = 0;
    /* All else goes on, and keeps its seats while the store works on it. */
    if (work->name)
        due_after(arbiter, work, PATIENCE);
    else if (work->box.request->kind == HF_REQUEST_WATCH)
        give_up(arbiter, work);
}

/* ---- what the service says ----------------------------------------------- */

static void opened(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    struct hf_request *request = work->box.request;

    work->ttl_ms = request->out.open.ttl_ms;
    memset(&request->out, 0, sizeof(request->out));
    request->kind = HF_REQUEST_ACQUIRE;
    request->in.acquire = *work->asked;
    request->out.acquire.ttl_ms = work->ttl_ms;
    free(work->asked);
    work->asked = NULL;
    if (request->answer != HF_ANSWER_DONE) {
        if (work->exchange)
            send_answer(arbiter, work, 0);
        work_free(arbiter, work);
        return;
    }
    work->has_own_session = true;
    work->opened = request->session;
    start_acquire(arbiter, work);
}

/* Is it certain that the ACQUIRE has got nothing? */
static bool is_turned_away(const struct hf_request *request)
{
    return request->answer == HF_ANSWER_BUSY ||
           (request->answer == HF_ANSWER_FAILED && !request->unsettled &&
            (request->error.code == HF_ERR_FROZEN ||
             request->error.code == HF_ERR_QUOTA));
}

void arbiter_answered(struct arbiter *arbiter, struct hf_request *request)
{
    struct hf_exchange_work *work = (struct hf_exchange_work *)request->box;
    bool is_granted = request->kind == HF_REQUEST_ACQUIRE &&
                      request->answer == HF_ANSWER_GRANTED;
    struct arbiter_shard *former =
        arbiter_former_owner(arbiter, work->shard, request);

    if (work->ticket)
        admission_answered(arbiter, work->ticket, request);
    if (work->stage == OPENING) {
        opened(arbiter, work);
        return;
    }
    if (former && work->exchange) {
        hf_request_clear(request);
        work->shard = former;
        submit(arbiter, work);
        return;
    }
    if (arbiter_is_joined(request)) {
        struct arbiter_shard *next =
            arbiter_list_on(arbiter, work->shard, request, &work->listed);

        /* A freeze is finished even if its client has gone. */
        if (next && (work->exchange ||
                     hf_request_row(request)->effect == HF_EFFECT_WRITES)) {
            work->shard = next;
            submit(arbiter, work);
            return;
        }
    }
    if (request->answer == HF_ANSWER_FAILED &&
        request->error.code == HF_ERR_QUOTA)
        arbiter->metrics.over_quota[request->over]++;
    if (request->kind == HF_REQUEST_MAP_MOVE)
        work->shard->probe.next_at = arbiter->now;
    /* The key had been granted to an earlier session, whose answer got lost. */
    if (is_granted && strcmp(request->session.id, work->opened.id) != 0)
        close_opened(arbiter, work);
    if (!work->exchange && is_granted) {
        work->stage = GRANTED;
        return;
    }
    if (work->exchange)
        send_answer(arbiter, work, 0);
    if (is_turned_away(request))
        close_opened(arbiter, work);
    else if (!is_granted)
        abandon_opened(arbiter, work);
    if (request->kind == HF_REQUEST_RELEASE && request->in.hold.last &&
        request->answer == HF_ANSWER_DONE)
        submit_aside(arbiter, work, HF_REQUEST_SESSION_CLOSE,
                     &request->session);
    work_free(arbiter, work);
}

/* ---- time ---------------------------------------------------------------- */

static void due(struct arbiter *arbiter, struct hf_exchange_work *work)
{
    if (work->exchange && !hf_request_unpack(&work->box)) {
        due_after(arbiter, work, PATIENCE);
    } else if (work->exchange) {
        work->told_on = work->exchange->connection;
        work->told_at = arbiter->now;
        still_waiting(arbiter, work);
        due_after(arbiter, work, PATIENCE);
        pack(work);
    } else if (hf_server_is_open(arbiter->server, work->told_on) &&
               hf_time_since(arbiter->now, work->told_at).ns <
                   hf_span_ms(work->ttl_ms / 3).ns) {
        due_after(arbiter, work, PATIENCE); /* its line may be slow */
    } else {
        give_up(arbiter, work);
    }
}

void arbiter_tick(struct arbiter *arbiter)
{
    struct hf_timer *timer;

    while (
        (timer = hf_timers_ring(&arbiter->timers, arbiter->now, UINT64_MAX))) {
        struct hf_exchange_work *work =
            (void *)((char *)timer - offsetof(struct hf_exchange_work, timer));

        due(arbiter, work);
    }
}

static void turn_away(struct arbiter *arbiter, struct hf_exchange_work *work,
                      int status, const struct hf_error *error)
{
    struct hf_exchange *exchange = work->exchange;

    exchange->work = NULL;
    work->exchange = NULL;
    arbiter_refuse(arbiter, exchange, status, error);
    give_up(arbiter, work);
}

void arbiter_dismiss_revoked(struct arbiter *arbiter)
{
    struct hf_exchange_work *next;
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;

    for (struct hf_exchange_work *work = arbiter->works; work; work = next) {
        next = work->next;
        if ((!work->name && work->box.request->kind != HF_REQUEST_WATCH) ||
            !policy_document_revocation(&arbiter->policy.current,
                                        work->client.identity))
            continue;
        /* One that is between two requests cannot ask again. */
        if (!work->exchange)
            work->told_on = 0;
        else if (arbiter_authenticate(arbiter, work->exchange, identity,
                                      &error) == 403)
            turn_away(arbiter, work, 403, &error);
    }
}

void arbiter_dismiss(struct arbiter *arbiter)
{
    struct hf_exchange_work *next;
    struct hf_error error;

    (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                       "the arbiter is stopping; ask again");
    for (struct hf_exchange_work *work = arbiter->works; work; work = next) {
        next = work->next;
        if (!work->exchange || !hf_request_unpack(&work->box))
            continue;
        if (work->box.request->kind == HF_REQUEST_WATCH) {
            turn_away(arbiter, work, 503, &error);
        } else if (work->name &&
                   (work->asked ? work->asked : &work->box.request->in.acquire)
                       ->wait_ms) {
            still_waiting(arbiter, work);
        }
    }
}

void arbiter_forget_all(struct arbiter *arbiter)
{
    while (arbiter->works)
        work_free(arbiter, arbiter->works);
    hf_timers_clear(&arbiter->timers);
    hf_table_clear(&arbiter->acquires);
}
