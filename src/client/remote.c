/* SPDX-License-Identifier: Apache-2.0 */
#include "client/remote.h"

#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "client/failover.h"

enum { TARGET_MAX = 8192 };

/* For how long failures are retried. The longer one outlasts a restart. */
#define RETRY_BRIEF hf_span_ms(2000)
#define RETRY_PATIENT hf_span_ms(10000)
/* A write that arrives twice costs more than a read, and takes longer. */
#define HEDGE_WRITE hf_span_ms(4000)
/* The least time for a renewal, however little is left of the lease. */
#define RENEW_LEAST hf_span_ms(1000)

/* A request on its way. */
struct trip {
    struct hf_request *request;
    struct hf_buf target;
    struct hf_buf body;
    struct hf_time until;      /* the end of the wait of an ACQUIRE */
    struct hf_time overdue_at; /* see is_overdue of the request */
    struct trip *next;
    struct hf_failover failover;
};

struct remote {
    struct hf_transport transport; /* first */
    char *store_name;
    struct hf_sys *sys;
    const struct hf_remote_files *files;
    struct hf_lease_file file; /* for LOCK_STATE; made for the first session */
    struct hf_http_client *http;
    struct trip *trips;
    uint8_t secret[HF_SECRET_SIZE]; /* of all our sessions */
    int64_t ttl_default_ms;         /* of the class that was described last */
    bool class_has_min_hold;        /* the same */
    int64_t ttl_ms; /* of the session that is opened with the hold */
    /* The session that ended with the last release. */
    char ended[HF_SESSION_ID_SIZE];
    struct hf_request_queue answered;
};

static struct remote *own(struct hf_transport *transport)
{
    return (struct remote *)transport;
}

/* ---- trips --------------------------------------------------------------- */

static void trip_free(struct remote *remote, struct trip *trip)
{
    struct trip **at = &remote->trips;

    while (*at != trip)
        at = &(*at)->next;
    *at = trip->next;
    hf_failover_clear(&trip->failover);
    hf_buf_clear(&trip->target);
    hf_buf_clear(&trip->body);
    free(trip);
}

static struct trip *trip_new(struct remote *remote, struct hf_request *request,
                             struct hf_time now)
{
    struct trip *trip = calloc(1, sizeof(*trip));

    if (!trip)
        return NULL;
    trip->request = request;
    trip->until =
        request->kind == HF_REQUEST_ACQUIRE
            ? hf_time_add(now, hf_span_ms(request->in.acquire.wait_ms))
            : now;
    trip->overdue_at = HF_TIME_NEVER;
    trip->failover.http = remote->http;
    hf_buf_init(&trip->target, TARGET_MAX);
    hf_buf_init(&trip->body, HF_WIRE_REQUEST_MAX);
    trip->next = remote->trips;
    remote->trips = trip;
    return trip;
}

/* `poll`: how long the arbiter may hold its answer. */
static void begin(struct trip *trip, struct hf_span poll, struct hf_time now)
{
    const struct hf_request *request = trip->request;
    const struct hf_request_row *row = hf_request_row(request);
    struct hf_span left = hf_time_since(request->needed_by, now);
    struct hf_retry_plan plan = {
        .timeout = HF_FAILOVER_TIMEOUT,
        .retry_for = RETRY_PATIENT,
        .hedge_after =
            row->effect == HF_EFFECT_WRITES ? HEDGE_WRITE : HF_FAILOVER_HEDGE,
        .wait = hf_time_since(hf_time_max(trip->until, now), now),
        .poll = poll,
    };

    if (request->needed_by.ns)
        plan.timeout =
            hf_span_min(plan.timeout, hf_span_max(left, RETRY_PATIENT));
    switch (row->retries) {
    case HF_RETRIES_BRIEF:
        plan.retry_for = RETRY_BRIEF;
        break;
    case HF_RETRIES_PATIENT:
        break;
    case HF_RETRIES_LEASE:
        if (!request->needed_by.ns)
            break;
        plan.timeout = hf_span_max(left, RENEW_LEAST);
        plan.hedge_after.ns = plan.timeout.ns / HF_RETRY_SLOTS;
        /* The session must hear of a failure, and then asks again. */
        plan.retry_for.ns = 0;
        trip->overdue_at = hf_time_add(now, (struct hf_span){left.ns / 2});
        break;
    case HF_RETRIES_POLL:
        plan.poll = plan.hedge_after = HF_SPAN_FOREVER;
        break;
    case HF_RETRIES_ONCE_LONG:
        plan.poll = plan.timeout = hf_span_ms(2 * HF_TTL_MOST_MS);
        __attribute__((fallthrough));
    case HF_RETRIES_ONCE:
        plan.retry_for = RETRY_BRIEF;
        plan.hedge_after = HF_SPAN_FOREVER;
        trip->failover.at_most_once = true;
        break;
    }
    trip->failover.plan = plan;
    hf_failover_begin(&trip->failover, now);
}

/* Anew for each step, since a wait gets shorter. */
static enum hf_err encode(struct trip *trip, struct hf_time now)
{
    struct hf_request *request = trip->request;
    struct hf_span left = hf_time_since(trip->until, now);
    enum hf_err err;

    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.wait_ms = left.ns > 0 ? hf_span_to_ms_up(left) : 0;
    hf_buf_reset(&trip->target);
    hf_buf_reset(&trip->body);
    err = hf_wire_add_request(request, &trip->target, &trip->body);
    if (err)
        return hf_error_set(&request->error, err, "cannot write the request");
    trip->failover.request = (struct hf_http_request){
        .method = hf_wire_method(request->kind),
        .target = trip->target.data,
        .body = trip->body.size ? trip->body.data : NULL,
        .as_person = hf_request_row(request)->sender == HF_SENDER_PERSON,
    };
    return HF_ERR_OK;
}

static void advance(struct remote *remote, struct trip *trip,
                    struct hf_time now);

/* ---- requests ------------------------------------------------------------ */

/*
 * The arbiter opens the session together with the hold, which saves a request.
 * Until then it has no id, and its time is counted from now. A session for many
 * holds needs its id at once; its SESSION_OPEN names a key, and is sent.
 */
static void open_later(struct remote *remote, struct hf_request *request,
                       struct hf_time now)
{
    memset(&request->session, 0, sizeof(request->session));
    remote->ttl_ms = request->in.open.ttl_ms ? request->in.open.ttl_ms
                                             : remote->ttl_default_ms;
    request->out.open.ttl_ms = remote->ttl_ms;
    request->sent_at = now;
    /* Without a file the job runs all the same, and knows no deadline. */
    if (remote->files->make_lease_file && remote->file.fd < 0)
        (void)remote->files->make_lease_file(&remote->file, remote->sys);
    request->out.open.state_fd = remote->file.fd;
    request->out.open.state_path =
        remote->file.path ? strdup(remote->file.path) : NULL;
    request->answer = HF_ANSWER_DONE;
    hf_request_push(&remote->answered, request);
}

/* Is there nothing to tell the arbiter? */
static bool is_done_here(const struct remote *remote,
                         const struct hf_request *request)
{
    if (request->kind == HF_REQUEST_JOB)
        return true;
    return request->kind == HF_REQUEST_SESSION_CLOSE &&
           (!request->session.id[0] ||
            strcmp(request->session.id, remote->ended) == 0);
}

/* Most requests need no owner id, and are spared the look at its file. */
static void add_owner_id(struct remote *remote, struct hf_request *request)
{
    struct hf_acquire_in *acquire = &request->in.acquire;

    if (!remote->files->read_owner_id)
        return;
    if (request->kind == HF_REQUEST_ACQUIRE &&
        (acquire->hold_min_ms || remote->class_has_min_hold))
        remote->files->read_owner_id(remote->sys, acquire->owner_id);
    if (request->kind == HF_REQUEST_END_MIN_HOLD && !request->session.id[0])
        remote->files->read_owner_id(remote->sys, request->in.hold.owner_id);
}

static void remote_submit(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct trip *trip;

    (void)wall;
    if (request->kind == HF_REQUEST_SESSION_OPEN && !request->key[0]) {
        open_later(remote, request, now);
        return;
    }
    if (is_done_here(remote, request)) {
        request->answer = HF_ANSWER_DONE;
        hf_request_push(&remote->answered, request);
        return;
    }
    /* The arbiter renews a session without a hold while we wait. */
    if (request->kind == HF_REQUEST_RENEW && !request->session.id[0])
        return;
    trip = trip_new(remote, request, now);
    if (!trip) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM, "out of memory");
        hf_request_push(&remote->answered, request);
        return;
    }
    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.ttl_ms = remote->ttl_ms;
    memcpy(request->secret, remote->secret, sizeof(request->secret));
    add_owner_id(remote, request);
    if (request->kind == HF_REQUEST_RENEW && request->in.renew.tries_next)
        remote->http->endpoints.current =
            (remote->http->endpoints.current + 1) %
            remote->http->endpoints.count;
    begin(trip, hf_span_ms(0), now);
    advance(remote, trip, now);
}

/* Send a RELEASE or WITHDRAW with the grant id of this ACQUIRE, and wait
 * briefly. False: that arbiter has not carried it out. */
static bool tell_about(struct remote *remote, struct trip *trip, size_t address,
                       enum hf_request_kind kind, uint64_t token)
{
    struct hf_request *acquire = trip->request;
    struct hf_hold_ref hold = {.mode = acquire->in.acquire.mode,
                               .token = token};
    struct hf_request message = {.kind = kind};
    bool is_done;

    memcpy(hold.key, acquire->key, sizeof(hold.key));
    memcpy(hold.grant, acquire->in.acquire.grant, sizeof(hold.grant));
    hf_request_set_hold(&message, &hold);
    if (kind == HF_REQUEST_WITHDRAW)
        memcpy(message.secret, remote->secret, sizeof(message.secret));
    trip->request = &message;
    is_done =
        !encode(trip, remote->sys->steady(remote->sys)) &&
        remote->http->ops->tell(remote->http, address, &trip->failover.request);
    trip->request = acquire;
    return is_done;
}

/* Leave the queue, or let go of what was granted just now. The arbiter that has
 * the request does that by itself, but it may have lost the store without
 * knowing it yet. So another one is told too. */
static void leave(struct remote *remote, struct trip *trip)
{
    const struct hf_endpoints *endpoints = &remote->http->endpoints;

    hf_failover_clear(&trip->failover);
    (void)tell_about(remote, trip, endpoints->current, HF_REQUEST_RELEASE, 0);
    if (endpoints->count == 1 && trip->failover.stray_copies <= 1)
        return;
    for (size_t i = 1; i <= endpoints->count; i++) {
        if (tell_about(remote, trip,
                       (endpoints->current + i) % endpoints->count,
                       HF_REQUEST_WITHDRAW, 0))
            return;
    }
}

/* An ACQUIRE has its answer, but other copies of it may still be on their way.
 */
static void bar_copies(struct remote *remote, struct trip *trip)
{
    const struct hf_request *request = trip->request;
    bool has_arbiter = trip->failover.answer != NULL;

    hf_failover_clear(&trip->failover);
    if (!has_arbiter || !trip->failover.stray_copies)
        return;
    (void)tell_about(
        remote, trip, remote->http->endpoints.current, HF_REQUEST_WITHDRAW,
        request->answer == HF_ANSWER_GRANTED ? request->out.acquire.token : 0);
    trip->request->answered_at = remote->sys->steady(remote->sys);
}

static void remote_cancel(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct trip *trip = remote->trips;

    (void)now;
    (void)wall;
    while (trip && trip->request != request)
        trip = trip->next;
    if (trip) {
        if (request->kind == HF_REQUEST_ACQUIRE && !request->sender_withdraws)
            leave(remote, trip);
        trip_free(remote, trip);
        return;
    }
    (void)hf_request_remove(&remote->answered, request);
}

/* ---- answers ------------------------------------------------------------- */

static void learn(struct remote *remote, const struct hf_request *request)
{
    remote->transport.latency = remote->http->endpoints.latency;
    if (request->answer != HF_ANSWER_DONE)
        return;
    if (request->kind == HF_REQUEST_DESCRIBE) {
        const struct hf_class *class = &request->out.rules;

        remote->ttl_default_ms = class->ttl_default_ms;
        remote->class_has_min_hold =
            class->hold_min_ms || class->duplicate_window_ms;
    }
    if (request->kind == HF_REQUEST_SESSION_OPEN)
        remote->ttl_ms = request->out.open.ttl_ms;
    if (request->kind == HF_REQUEST_RELEASE && request->in.hold.last)
        memcpy(remote->ended, request->session.id, sizeof(remote->ended));
}

/* The attempts are over. False: the request has begun again. */
static bool take_result(struct trip *trip, struct hf_time now)
{
    struct hf_request *request = trip->request;
    const struct hf_failover *failover = &trip->failover;
    const struct hf_http_call *call = failover->answer;

    if (failover->is_timed_out &&
        hf_request_row(request)->retries == HF_RETRIES_POLL) {
        begin(trip, hf_span_ms(0), now);
        return false;
    }
    if (!call) {
        request->answer = HF_ANSWER_FAILED;
        request->unsettled = failover->is_unsettled;
        (void)hf_failover_error(failover, &request->error);
        return true;
    }
    hf_request_clear(request);
    hf_wire_read_answer(request, call->status, call->answer.data,
                        call->answer.size);
    request->sent_at = failover->sent_at;
    if (call->status != 202)
        return true;
    begin(trip,
          hf_wire_poll_span(request->kind == HF_REQUEST_ACQUIRE
                                ? request->in.acquire.ttl_ms
                                : 0),
          now);
    return false;
}

static void advance(struct remote *remote, struct trip *trip,
                    struct hf_time now)
{
    struct hf_request *request = trip->request;

    do {
        if (encode(trip, now)) {
            request->answer = HF_ANSWER_FAILED;
            break;
        }
        if (hf_failover_step(&trip->failover, now))
            continue;
        if (hf_time_reached(trip->overdue_at, now)) {
            trip->overdue_at = HF_TIME_NEVER;
            request->is_overdue = true;
            (void)hf_failover_error(&trip->failover, &request->error);
        }
        return;
    } while (!take_result(trip, now));
    if (request->kind == HF_REQUEST_ACQUIRE)
        bar_copies(remote, trip);
    learn(remote, request);
    trip_free(remote, trip);
    hf_request_push(&remote->answered, request);
}

static struct hf_request *remote_next(struct hf_transport *transport,
                                      struct hf_time now, struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct trip *next;

    (void)wall;
    remote->http->ops->run(remote->http, now);
    for (struct trip *trip = remote->trips; trip; trip = next) {
        next = trip->next;
        advance(remote, trip, now);
    }
    return hf_request_remove(&remote->answered, remote->answered.first);
}

static int remote_fd(struct hf_transport *transport)
{
    return own(transport)->http->fd;
}

static struct hf_time remote_wake_at(struct hf_transport *transport)
{
    struct remote *remote = own(transport);
    struct hf_time at = remote->http->wake_at;

    if (remote->answered.first)
        return (struct hf_time){INT64_MIN};
    for (const struct trip *trip = remote->trips; trip; trip = trip->next)
        at = hf_time_min(hf_time_min(at, trip->overdue_at),
                         hf_retry_wake_at(&trip->failover.retry));
    return at;
}

static void remote_close(struct hf_transport *transport)
{
    struct remote *remote = own(transport);

    while (remote->trips)
        trip_free(remote, remote->trips);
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
