/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The remote transport: encodes requests as HTTP, chooses their retry policy,
 * and cleans up after an ACQUIRE that was cancelled or sent more than once. See
 * remote.h and docs/internals/failover.md.
 *
 * An attempt is one copy of a request, sent to one arbiter. All attempts of an
 * ACQUIRE carry the same grant id, a random id that the client has chosen. A
 * WITHDRAW makes the store refuse further attempts with that id.
 */
#include "client/remote/remote.h"

#include <stdlib.h>
#include <string.h>

#include "api/token.h"
#include "api/wire.h"
#include "base/array.h"
#include "client/remote/failover.h"

enum { TARGET_MAX = 8192 };

/* How long failed attempts are retried. RETRY_PATIENT is long enough for an
 * arbiter to restart. */
#define RETRY_BRIEF hf_duration_ms(2000)
#define RETRY_PATIENT hf_duration_ms(10000)
/* How long a write may be unanswered before a copy is sent to the next address
 * (hedging). This is longer than for a read, because a write normally takes
 * longer, and because a duplicate write costs the store more. */
#define HEDGE_WRITE hf_duration_ms(4000)
/* The minimum timeout of a renewal, however little is left of the lease. */
#define RENEW_TIMEOUT_MIN hf_duration_ms(1000)
/* How long an answer may take after hf_transport.wait_until. */
#define LAST_ANSWER hf_duration_ms(5000)

/* A request that is in flight, with all its attempts. */
struct flight {
    struct hf_request *request;
    struct hf_buf target;
    struct hf_buf body;
    char epochs[HF_EPOCHS_TEXT_SIZE]; /* only for ACQUIRE and RENEW */
    struct hf_time until;      /* when an ACQUIRE stops waiting for the key */
    struct hf_time overdue_at; /* when to set request->is_slow */
    struct hf_time give_up_at; /* see hf_transport.wait_until */
    bool is_one_round;         /* see hf_transport.owner_retries */
    bool was_queued;           /* an arbiter has answered with 202 */
    struct flight *next;
    struct hf_failover failover;
};

struct remote {
    struct hf_transport transport; /* must be first */
    char *store_name;
    struct hf_sys *sys;
    const struct hf_remote_files *files;
    /* The file in which the job can read its deadline, and which the variable
     * LOCK_STATE names. It is created when the first session is opened. */
    struct hf_lease_file file;
    struct hf_http_client *http;
    struct flight *flights;
    /* A random secret that proves that a session belongs to this transport. */
    uint8_t secret[HF_SECRET_SIZE];
    /* This comes from the answer to the most recent DESCRIBE, the request
     * that reads the rules of a lock class. */
    int64_t ttl_default_ms;
    /* The TTL to send with an ACQUIRE, for the session that the arbiter opens
     * when it handles that request. */
    int64_t ttl_ms;
    /* The id of the most recent session whose last hold we have released. The
     * arbiter closes a session at that release, so this session needs no
     * SESSION_CLOSE. */
    char ended[HF_SESSION_ID_SIZE];
    struct hf_request_queue answered;
    /* The epochs of our own grants, in case they cannot be saved. */
    struct hf_epochs epochs;
    /* A grant that we may have got, but that no arbiter could be told to take
     * back. Its key is "" if there is none. */
    struct hf_hold_ref stray;
};

static struct remote *remote_of(struct hf_transport *transport)
{
    return (struct remote *)transport;
}

/* ---- the epochs that this host has seen (rule S13) ----------------------- */

static bool remembers_epochs(const struct remote *remote)
{
    return remote->files->load_epochs && !remote->http->is_local;
}

static void recall_epochs(struct remote *remote, struct flight *flight)
{
    struct hf_epochs epochs = remote->epochs;
    enum hf_request_kind kind = flight->request->kind;

    /* A renewal must not wait for a disk, and needs only its own epoch. */
    if (kind == HF_REQUEST_ACQUIRE && remembers_epochs(remote))
        remote->files->load_epochs(remote->sys, &epochs);
    if (kind == HF_REQUEST_ACQUIRE || kind == HF_REQUEST_RENEW)
        hf_epochs_print(&epochs, flight->epochs);
}

static void remember_epoch(struct remote *remote,
                           const struct hf_acquire_out *grant)
{
    uint32_t epoch = hf_token_epoch(grant->token);
    struct hf_epochs saved = {.count = 0};

    if (!remembers_epochs(remote) ||
        hf_is_zero(grant->store_id, sizeof(grant->store_id)) ||
        !hf_epochs_raise(&remote->epochs, grant->store_id, epoch))
        return;
    remote->files->load_epochs(remote->sys, &saved);
    if (hf_epochs_raise(&saved, grant->store_id, epoch))
        remote->files->save_epochs(remote->sys, &saved);
}

/* ---- requests in flight -------------------------------------------------- */

static void flight_free(struct remote *remote, struct flight *flight)
{
    struct flight **at = &remote->flights;

    while (*at != flight)
        at = &(*at)->next;
    *at = flight->next;
    hf_failover_clear(&flight->failover);
    hf_buf_clear(&flight->target);
    hf_buf_clear(&flight->body);
    free(flight);
}

static struct flight *flight_new(struct remote *remote,
                                 struct hf_request *request, struct hf_time now)
{
    struct flight *flight = calloc(1, sizeof(*flight));

    if (!flight)
        return NULL;
    flight->request = request;
    flight->until =
        request->kind == HF_REQUEST_ACQUIRE
            ? hf_time_add(now, hf_duration_ms(request->in.acquire.wait_ms))
            : now;
    flight->overdue_at = HF_TIME_NEVER;
    flight->give_up_at = HF_TIME_NEVER;
    if (remote->transport.wait_until.ns && !request->needed_by.ns)
        flight->give_up_at = hf_time_add(
            hf_time_max(remote->transport.wait_until, now), LAST_ANSWER);
    flight->is_one_round =
        remote->transport.owner_retries && request->kind == HF_REQUEST_DESCRIBE;
    flight->failover.http = remote->http;
    hf_buf_init(&flight->target, TARGET_MAX);
    hf_buf_init(&flight->body, HF_WIRE_REQUEST_MAX);
    flight->next = remote->flights;
    remote->flights = flight;
    return flight;
}

/* Hedge early enough that each address is asked before the request is given up.
 * The last poll of a waiter gets as much time as a new request. */
static void fit_into_wait(struct flight *flight, struct hf_retry_plan *plan,
                          struct hf_time now)
{
    struct hf_duration left;

    flight->give_up_at =
        hf_time_max(flight->give_up_at, hf_time_add(now, LAST_ANSWER));
    left = hf_time_since(flight->give_up_at, hf_time_add(now, plan->poll));
    plan->timeout = hf_duration_min(plan->timeout, left);
}

/* Choose the retry policy for the request, and start its attempts. `poll` is
 * how long the arbiter may deliberately delay its answer. */
static void begin_attempts(struct flight *flight, struct hf_duration poll,
                           struct hf_time now)
{
    const struct hf_request *request = flight->request;
    const struct hf_request_row *row = hf_request_row(request);
    struct hf_duration left = hf_time_since(request->needed_by, now);
    struct hf_retry_plan plan = {
        .timeout = HF_FAILOVER_TIMEOUT,
        .retry_for = RETRY_PATIENT,
        .is_one_round = flight->is_one_round,
        .hedge_after =
            row->effect == HF_EFFECT_WRITES ? HEDGE_WRITE : HF_FAILOVER_HEDGE,
        .wait = hf_time_since(hf_time_max(flight->until, now), now),
    };

    /* An arbiter answers at the end of the wait, even if no 202 is due yet. */
    plan.poll = hf_duration_min(poll, plan.wait);
    if (request->needed_by.ns)
        plan.timeout =
            hf_duration_min(plan.timeout, hf_duration_max(left, RETRY_PATIENT));
    switch (row->retries) {
    case HF_RETRIES_BRIEF:
        plan.retry_for = RETRY_BRIEF;
        break;
    case HF_RETRIES_PATIENT:
        /* Even a read may have to wait here, because it is the first request of
         * a job, and all hosts begin their handshakes in the same second. */
        plan.hedge_after = HEDGE_WRITE;
        /* Without its release, a run that has succeeded would count as lost. */
        if (request->kind == HF_REQUEST_RELEASE && request->in.hold.is_job)
            plan.retry_for = plan.timeout =
                hf_duration_max(left, RETRY_PATIENT);
        break;
    case HF_RETRIES_LEASE:
        plan.is_renewal = true;
        plan.hedge_after = HEDGE_WRITE;
        /* An answer that takes a third of the TTL confirms no grant. */
        if (request->in.renew.ttl.ns)
            plan.hedge_after = hf_duration_min(
                HEDGE_WRITE,
                (struct hf_duration){request->in.renew.ttl.ns / 6});
        if (!request->needed_by.ns)
            break;
        plan.timeout = hf_duration_max(left, RENEW_TIMEOUT_MIN);
        /* Try each address only once. The session has to learn of a failure,
         * and schedules the retry itself. */
        plan.retry_for.ns = 0;
        flight->overdue_at =
            hf_time_add(now, (struct hf_duration){left.ns / 2});
        break;
    case HF_RETRIES_POLL:
        plan.poll = plan.hedge_after = HF_DURATION_FOREVER;
        break;
    case HF_RETRIES_ONCE_LONG:
        plan.poll = plan.timeout = hf_duration_ms(2 * HF_TTL_MOST_MS);
        __attribute__((fallthrough));
    case HF_RETRIES_ONCE:
        plan.retry_for = RETRY_BRIEF;
        plan.hedge_after = HF_DURATION_FOREVER;
        flight->failover.at_most_once = true;
        break;
    }
    if (flight->give_up_at.ns != INT64_MAX && !flight->failover.at_most_once)
        fit_into_wait(flight, &plan, now);
    flight->failover.plan = plan;
    hf_failover_begin(&flight->failover, now);
}

/* Encode the request as HTTP. This is repeated before each hf_failover_step,
 * because the remaining wait of an ACQUIRE keeps getting shorter. */
static enum hf_err encode_request(struct flight *flight, struct hf_time now)
{
    struct hf_request *request = flight->request;
    struct hf_duration left = hf_time_since(flight->until, now);
    enum hf_err err;

    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.wait_ms =
            left.ns > 0 ? hf_duration_to_ms_up(left) : 0;
    hf_buf_reset(&flight->target);
    hf_buf_reset(&flight->body);
    err = hf_wire_add_request(request, &flight->target, &flight->body);
    if (err)
        return hf_error_set(&request->error, err, "cannot write the request");
    flight->failover.request = (struct hf_http_request){
        .method = hf_wire_method(request->kind),
        .target = flight->target.data,
        .body = flight->body.size ? flight->body.data : NULL,
        .epochs = flight->epochs[0] ? flight->epochs : NULL,
        .as_person = hf_request_row(request)->sender == HF_SENDER_PERSON,
    };
    return HF_ERR_OK;
}

static void advance_flight(struct remote *remote, struct flight *flight,
                           struct hf_time now);

/* ---- requests ------------------------------------------------------------ */

/* Answer a SESSION_OPEN locally. The arbiter will open the session together
 * with the ACQUIRE, which saves a round trip. Until then the session has no id,
 * and its lease is counted from now.
 *
 * A SESSION_OPEN that names a key is not handled here, but is sent to the
 * arbiter. The client library uses that form, because it needs the session id
 * to cancel a wait without blocking. */
static void defer_session_open(struct remote *remote,
                               struct hf_request *request, struct hf_time now)
{
    memset(&request->session, 0, sizeof(request->session));
    remote->ttl_ms = request->in.open.ttl_ms ? request->in.open.ttl_ms
                                             : remote->ttl_default_ms;
    request->out.open.ttl_ms = remote->ttl_ms;
    request->sent_at = now;
    /* If the file cannot be created, the job still runs, but cannot read its
     * deadline from LOCK_STATE. */
    if (remote->files->make_lease_file && remote->file.fd < 0)
        (void)remote->files->make_lease_file(&remote->file, remote->sys);
    request->out.open.state_fd = remote->file.fd;
    request->out.open.state_path =
        remote->file.path ? strdup(remote->file.path) : NULL;
    request->answer = HF_ANSWER_DONE;
    hf_request_push(&remote->answered, request);
}

/*
 * Return whether the request can be completed without the arbiter. That is so
 * in two cases: a JOB, which reports the phase of the job and matters only to a
 * local store; and a SESSION_CLOSE for a session that the arbiter has never
 * opened or has already closed.
 */
static bool is_done_locally(const struct remote *remote,
                            const struct hf_request *request)
{
    if (request->kind == HF_REQUEST_JOB)
        return true;
    return request->kind == HF_REQUEST_SESSION_CLOSE &&
           (!request->session.id[0] ||
            strcmp(request->session.id, remote->ended) == 0);
}

static void remote_submit(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = remote_of(transport);
    struct flight *flight;

    (void)wall;
    if (request->kind == HF_REQUEST_SESSION_OPEN && !request->key[0]) {
        defer_session_open(remote, request, now);
        return;
    }
    if (is_done_locally(remote, request)) {
        request->answer = HF_ANSWER_DONE;
        hf_request_push(&remote->answered, request);
        return;
    }
    /* Our session has no id until the key is granted. Until then, the arbiter
     * renews the session's lease itself. So this RENEW is neither sent nor
     * answered; the session cancels it later. */
    if (request->kind == HF_REQUEST_RENEW && !request->session.id[0])
        return;
    flight = flight_new(remote, request, now);
    if (!flight) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM, "out of memory");
        hf_request_push(&remote->answered, request);
        return;
    }
    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.ttl_ms = remote->ttl_ms;
    recall_epochs(remote, flight);
    memcpy(request->secret, remote->secret, sizeof(request->secret));
    if (request->kind == HF_REQUEST_ACQUIRE &&
        request->in.acquire.run.may_repeat && remote->files->read_owner_id)
        remote->files->read_owner_id(remote->sys, request->in.acquire.owner_id);
    begin_attempts(flight, hf_duration_ms(0), now);
    advance_flight(remote, flight, now);
}

static struct hf_hold_ref grant_of(const struct hf_request *acquire)
{
    struct hf_hold_ref hold = {.mode = acquire->in.acquire.mode};

    memcpy(hold.key, acquire->key, sizeof(hold.key));
    memcpy(hold.grant, acquire->in.acquire.grant, sizeof(hold.grant));
    return hold;
}

/* Send a RELEASE or a WITHDRAW for a grant to one address, with the buffers of
 * a flight that is over, and wait briefly for the answer. Returns false if that
 * arbiter has not confirmed it. */
static bool send_for_grant(struct remote *remote, struct flight *flight,
                           size_t address, enum hf_request_kind kind,
                           const struct hf_hold_ref *hold)
{
    struct hf_request *own = flight->request;
    struct hf_request message = {.kind = kind};
    bool is_done;

    hf_request_set_hold(&message, hold);
    if (kind == HF_REQUEST_WITHDRAW)
        memcpy(message.secret, remote->secret, sizeof(message.secret));
    flight->request = &message;
    is_done = !encode_request(flight, remote->sys->steady(remote->sys)) &&
              remote->http->ops->send_and_wait(remote->http, address,
                                               &flight->failover.request);
    flight->request = own;
    return is_done;
}

/*
 * Cancel an ACQUIRE: leave the queue, or release the key if it has just been
 * granted. To do so, we send a RELEASE to the arbiter that is handling the
 * ACQUIRE. That arbiter may have lost contact with the store without knowing it
 * yet. So we also send a WITHDRAW, preferably to another arbiter. The WITHDRAW
 * makes the store refuse this grant id. If the key was granted but the answer
 * has not reached us, only the WITHDRAW gives the run's period back.
 */
static void cancel_acquire(struct remote *remote, struct flight *flight)
{
    const struct hf_endpoints *endpoints = &remote->http->endpoints;
    struct hf_hold_ref hold = grant_of(flight->request);

    hf_failover_clear(&flight->failover);
    (void)send_for_grant(remote, flight, endpoints->current, HF_REQUEST_RELEASE,
                         &hold);
    for (size_t i = 1; i <= endpoints->count; i++) {
        if (send_for_grant(remote, flight,
                           (endpoints->current + i) % endpoints->count,
                           HF_REQUEST_WITHDRAW, &hold))
            return;
    }
    remote->stray = hold;
}

/* Call this when an arbiter answers again, before the next ACQUIRE. A stray
 * hold would block that, and at its expiry count as a lost run. */
static void withdraw_stray_grant(struct remote *remote, struct flight *flight)
{
    hf_failover_clear(&flight->failover);
    if (send_for_grant(remote, flight, remote->http->endpoints.current,
                       HF_REQUEST_WITHDRAW, &remote->stray))
        remote->stray.key[0] = '\0';
    flight->request->answered_at = remote->sys->steady(remote->sys);
}

/*
 * Call this when an arbiter has answered an ACQUIRE. If other attempts may
 * still take effect, send a WITHDRAW, so that such a late copy cannot take the
 * key.
 */
static void withdraw_late_copies(struct remote *remote, struct flight *flight)
{
    const struct hf_request *request = flight->request;
    struct hf_hold_ref hold = grant_of(request);

    hf_failover_clear(&flight->failover);
    if (!flight->failover.unanswered_copies)
        return;
    if (request->answer == HF_ANSWER_GRANTED)
        hold.token = request->out.acquire.token;
    (void)send_for_grant(remote, flight, remote->http->endpoints.current,
                         HF_REQUEST_WITHDRAW, &hold);
    flight->request->answered_at = remote->sys->steady(remote->sys);
}

/* Cancel an ACQUIRE that has ended without an answer, if it may have got the
 * key (rule L5). */
static void withdraw_unanswered(struct remote *remote, struct flight *flight)
{
    bool may_have_key;

    hf_failover_clear(&flight->failover);
    may_have_key = flight->was_queued || flight->failover.unanswered_copies;
    if (!may_have_key || flight->request->sender_withdraws)
        return;
    cancel_acquire(remote, flight);
    flight->request->answered_at = remote->sys->steady(remote->sys);
}

static void remote_cancel(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = remote_of(transport);
    struct flight *flight = remote->flights;

    (void)now;
    (void)wall;
    while (flight && flight->request != request)
        flight = flight->next;
    if (flight) {
        if (request->kind == HF_REQUEST_ACQUIRE && !request->sender_withdraws)
            cancel_acquire(remote, flight);
        flight_free(remote, flight);
        return;
    }
    (void)hf_request_remove(&remote->answered, request);
}

/* ---- answers ------------------------------------------------------------- */

static void remember_answer(struct remote *remote, struct hf_request *request)
{
    if (request->answer == HF_ANSWER_GRANTED)
        remember_epoch(remote, &request->out.acquire);
    if (request->answer != HF_ANSWER_DONE)
        return;
    if (request->kind == HF_REQUEST_DESCRIBE)
        remote->ttl_default_ms = request->out.rules.ttl_default_ms;
    if (request->kind == HF_REQUEST_SESSION_OPEN)
        remote->ttl_ms = request->out.open.ttl_ms;
    if (request->kind == HF_REQUEST_RELEASE && request->in.hold.last)
        memcpy(remote->ended, request->session.id, sizeof(remote->ended));
}

/* Read the answer into the request. Returns false if it does not fit the
 * request, and the attempts go on (rule L1). */
static bool accept_answer(struct flight *flight, struct hf_time now)
{
    struct hf_request *request = flight->request;
    struct hf_failover *failover = &flight->failover;
    const struct hf_http_call *call = failover->answer;
    bool may_retry = !failover->at_most_once && !failover->http->is_local;
    struct hf_request asked;

    hf_request_clear(request);
    asked = *request;
    hf_wire_read_answer(request, call->status, call->answer.data,
                        call->answer.size);
    if (!may_retry || call->status == 202 ||
        request->answer != HF_ANSWER_FAILED ||
        request->error.code != HF_ERR_UNAVAILABLE)
        return true;
    hf_failover_reject(failover, &request->error, now);
    hf_request_clear(request);
    *request = asked;
    return false;
}

/* Handle the outcome of the attempts. Returns true if the request has its final
 * answer, and false if it goes on, for example with the next long poll. */
static bool handle_result(struct remote *remote, struct flight *flight,
                          struct hf_time now)
{
    struct hf_request *request = flight->request;
    const struct hf_failover *failover = &flight->failover;
    const struct hf_http_call *call = failover->answer;

    if (failover->is_timed_out &&
        hf_request_row(request)->retries == HF_RETRIES_POLL) {
        begin_attempts(flight, hf_duration_ms(0), now);
        return false;
    }
    if (!call) {
        request->answer = HF_ANSWER_FAILED;
        request->unsettled = failover->is_unsettled;
        request->may_pass = !failover->http->is_local;
        (void)hf_failover_error(failover, &request->error);
        return true;
    }
    if (!accept_answer(flight, now))
        return false;
    request->sent_at = failover->sent_at;
    if (call->status != 202)
        return true;
    flight->was_queued = true;
    recall_epochs(remote, flight);
    begin_attempts(flight,
                   hf_wire_poll_duration(request->kind == HF_REQUEST_ACQUIRE
                                             ? request->in.acquire.ttl_ms
                                             : 0),
                   now);
    return false;
}

static void advance_flight(struct remote *remote, struct flight *flight,
                           struct hf_time now)
{
    struct hf_request *request = flight->request;

    if (request->kind == HF_REQUEST_ACQUIRE &&
        request->in.acquire.run.period_ms)
        request->in.acquire.clock_ms =
            remote->sys->wall(remote->sys).ns / 1000000;
    do {
        if (encode_request(flight, now)) {
            request->answer = HF_ANSWER_FAILED;
            break;
        }
        if (hf_failover_step(&flight->failover, now))
            continue;
        if (hf_time_reached(flight->give_up_at, now)) {
            request->answer = HF_ANSWER_FAILED;
            (void)hf_failover_error(&flight->failover, &request->error);
            break;
        }
        if (hf_time_reached(flight->overdue_at, now)) {
            flight->overdue_at = HF_TIME_NEVER;
            request->is_slow = true;
            (void)hf_failover_error(&flight->failover, &request->error);
        }
        return;
    } while (!handle_result(remote, flight, now));
    if (request->kind == HF_REQUEST_ACQUIRE && flight->failover.answer)
        withdraw_late_copies(remote, flight);
    else if (request->kind == HF_REQUEST_ACQUIRE)
        withdraw_unanswered(remote, flight);
    else if (request->kind == HF_REQUEST_DESCRIBE && remote->stray.key[0] &&
             request->answer == HF_ANSWER_DONE)
        withdraw_stray_grant(remote, flight);
    if (request->answer == HF_ANSWER_NOT_HELD) {
        hf_failover_clear(&flight->failover);
        request->unsettled = flight->failover.unanswered_copies > 0;
    }
    remember_answer(remote, request);
    flight_free(remote, flight);
    hf_request_push(&remote->answered, request);
}

static struct hf_request *remote_next(struct hf_transport *transport,
                                      struct hf_time now, struct hf_wall wall)
{
    struct remote *remote = remote_of(transport);
    struct flight *next;

    (void)wall;
    remote->http->ops->run(remote->http, now);
    for (struct flight *flight = remote->flights; flight; flight = next) {
        next = flight->next;
        advance_flight(remote, flight, now);
    }
    return hf_request_remove(&remote->answered, remote->answered.first);
}

static int remote_fd(struct hf_transport *transport)
{
    return remote_of(transport)->http->fd;
}

static struct hf_time remote_wake_at(struct hf_transport *transport)
{
    struct remote *remote = remote_of(transport);
    struct hf_time at = remote->http->wake_at;

    if (remote->answered.first)
        return (struct hf_time){INT64_MIN};
    for (const struct flight *flight = remote->flights; flight;
         flight = flight->next) {
        at = hf_time_min(hf_time_min(at, flight->overdue_at),
                         hf_retry_wake_at(&flight->failover.retry));
        at = hf_time_min(at, flight->give_up_at);
    }
    return at;
}

static void remote_close(struct hf_transport *transport)
{
    struct remote *remote = remote_of(transport);

    while (remote->flights)
        flight_free(remote, remote->flights);
    remote->http->ops->close(remote->http);
    if (remote->files->end_lease_file)
        remote->files->end_lease_file(&remote->file, remote->sys);
    free(remote->store_name);
    free(remote);
}

static const struct hf_transport_ops remote_ops = {
    .submit = remote_submit,
    .cancel = remote_cancel,
    .next = remote_next,
    .fd = remote_fd,
    .wake_at = remote_wake_at,
    .close = remote_close,
    .end = remote_close,
};

enum hf_err hf_remote_new(struct hf_sys *sys, const char *store_name,
                          struct hf_http_client *http,
                          const struct hf_remote_files *files,
                          struct hf_transport **transport,
                          struct hf_error *error)
{
    struct remote *remote = calloc(1, sizeof(*remote));
    uint64_t *seed = &http->endpoints.random;

    if (remote)
        remote->store_name = strdup(store_name);
    if (!remote || !remote->store_name) {
        free(remote);
        http->ops->close(http);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    remote->transport =
        (struct hf_transport){.ops = &remote_ops, .name = remote->store_name};
    remote->http = http;
    remote->sys = sys;
    remote->files = files;
    remote->file.fd = -1;
    if (sys->random(sys, remote->secret, sizeof(remote->secret)) ||
        sys->random(sys, seed, sizeof(*seed))) {
        remote_close(&remote->transport);
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot get random bytes");
    }

    *transport = &remote->transport;
    return HF_ERR_OK;
}

const struct hf_http_client *
hf_remote_http(const struct hf_transport *transport)
{
    return ((const struct remote *)transport)->http;
}
