/* SPDX-License-Identifier: Apache-2.0 */
#include "client/remote.h"

#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "api/wire.h"
#include "client/https.h"
#include "client/lease_file.h"

enum { TARGET_MAX = 8192 };

/* How long to try again if the arbiter cannot be reached: it may be starting.
 */
#define TRY_FOR hf_span_ms(10000)
/* Without any answer for this long, a connection is given up. A renewal must
 * leave time for another one. */
#define ANSWER_LIMIT hf_span_ms(10000)
#define RENEW_LIMIT hf_span_ms(2000)
/* The arbiter answers at the latest after 30 s, see arbiter/dispatch.c. */
#define POLL_LIMIT hf_span_ms(45000)
#define RETRY_FIRST hf_span_ms(50)
#define RETRY_MOST hf_span_ms(2000)

/* A request on its way. */
struct trip {
    struct hf_request *request;
    struct hf_http_call call;
    bool is_out;             /* the HTTP client has it */
    struct hf_time until;    /* the end of the wait of an ACQUIRE */
    struct hf_time give_up;  /* repeat it until then */
    struct hf_time at;       /* when to repeat it, or to stop listening */
    struct hf_span interval; /* between two tries */
    struct trip *next;
};

struct remote {
    struct hf_transport transport; /* first */
    char *place;
    struct hf_sys *sys;
    struct hf_lease_file file; /* for LOCK_STATE; made for the first session */
    struct hf_http_client *http;
    struct trip *trips;
    uint8_t secret[HF_SECRET_SIZE]; /* of all our sessions */
    int64_t ttl_default_ms;         /* of the class that was described last */
    int64_t ttl_ms; /* of the session that is opened with the hold */
    /* The session that ended with the last release. */
    char ended[HF_SESSION_ID_SIZE];
    struct hf_request *first; /* answered */
    struct hf_request **end;
};

static struct remote *own(struct hf_transport *transport)
{
    return (struct remote *)transport;
}

static void deliver(struct remote *remote, struct hf_request *request)
{
    request->link = NULL;
    *remote->end = request;
    remote->end = &request->link;
}

/* ---- trips --------------------------------------------------------------- */

static void trip_free(struct remote *remote, struct trip *trip)
{
    struct trip **at = &remote->trips;

    while (*at != trip)
        at = &(*at)->next;
    *at = trip->next;
    if (trip->is_out)
        remote->http->ops->cancel(remote->http, &trip->call);
    hf_buf_clear(&trip->call.target);
    hf_buf_clear(&trip->call.body);
    hf_buf_clear(&trip->call.answer);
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
    trip->interval = RETRY_FIRST;
    trip->at = HF_TIME_NEVER;
    trip->give_up = now;
    hf_buf_init(&trip->call.target, TARGET_MAX);
    hf_buf_init(&trip->call.body, HF_WIRE_REQUEST_MAX);
    hf_buf_init(&trip->call.answer, HF_WIRE_ANSWER_MAX);
    trip->next = remote->trips;
    remote->trips = trip;
    return trip;
}

static void finish(struct remote *remote, struct trip *trip)
{
    struct hf_request *request = trip->request;

    trip_free(remote, trip);
    deliver(remote, request);
}

static void fail(struct remote *remote, struct trip *trip,
                 const struct hf_error *error)
{
    trip->request->answer = HF_ANSWER_FAILED;
    trip->request->error = *error;
    finish(remote, trip);
}

static struct hf_span answer_limit(const struct hf_request *request)
{
    switch (request->kind) {
    case HF_REQUEST_RENEW:
        return RENEW_LIMIT;
    case HF_REQUEST_ACQUIRE:
    case HF_REQUEST_WATCH:
    case HF_REQUEST_FORCE: /* a login may be refreshed first */
    case HF_REQUEST_APPROVE:
    case HF_REQUEST_FREEZE:
    case HF_REQUEST_THAW:
        return POLL_LIMIT;
    case HF_REQUEST_EPOCH_ADVANCE:
        /* It waits for the longest lease. */
        return hf_span_ms(2 * HF_TTL_MOST_MS);
    default:
        return ANSWER_LIMIT;
    }
}

static void go(struct remote *remote, struct trip *trip, struct hf_time now)
{
    struct hf_request *request = trip->request;
    struct hf_span left = hf_time_since(trip->until, now);
    struct hf_error error;
    enum hf_err err;

    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.wait_ms = left.ns > 0 ? hf_span_to_ms_up(left) : 0;
    memcpy(request->secret, remote->secret, sizeof(request->secret));
    hf_buf_reset(&trip->call.target);
    hf_buf_reset(&trip->call.body);
    trip->call.as_person = hf_request_row(request)->sender == HF_SENDER_PERSON;
    trip->call.method = hf_wire_method(request->kind);
    err = hf_wire_add_request(request, &trip->call.target, &trip->call.body);
    if (err) {
        (void)hf_error_set(&error, err, "cannot write the request");
        fail(remote, trip, &error);
        return;
    }
    trip->at = hf_time_add(now, answer_limit(request));
    trip->is_out = true;
    remote->http->ops->submit(remote->http, &trip->call, now);
}

/* Try again later, if it is worth it. */
static void retry(struct remote *remote, struct trip *trip,
                  const struct hf_error *error, struct hf_time now)
{
    struct hf_time at = hf_time_add(now, trip->interval);

    /* A watch may have been quiet for days. */
    if (trip->request->kind == HF_REQUEST_WATCH &&
        trip->interval.ns == RETRY_FIRST.ns)
        trip->give_up = hf_time_add(now, TRY_FOR);
    /* Only a person opens a seal. */
    if (hf_time_reached(trip->give_up, now) || error->code == HF_ERR_SEALED) {
        fail(remote, trip, error);
        return;
    }
    trip->at = hf_time_min(at, trip->give_up);
    if (trip->interval.ns < RETRY_MOST.ns)
        trip->interval.ns *= 2;
}

/* ---- requests ------------------------------------------------------------ */

/*
 * The arbiter opens the session together with the hold, which saves a request.
 * Until then it has no id, and its time is counted from now.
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
    if (remote->file.fd < 0)
        (void)hf_lease_file_make(&remote->file, remote->sys);
    request->out.open.state_fd = remote->file.fd;
    request->out.open.state_path =
        remote->file.path ? strdup(remote->file.path) : NULL;
    request->answer = HF_ANSWER_DONE;
    deliver(remote, request);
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

static void remote_submit(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct trip *trip;

    (void)wall;
    if (request->kind == HF_REQUEST_SESSION_OPEN) {
        open_later(remote, request, now);
        return;
    }
    if (is_done_here(remote, request)) {
        request->answer = HF_ANSWER_DONE;
        deliver(remote, request);
        return;
    }
    trip = trip_new(remote, request, now);
    if (!trip) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM, "out of memory");
        deliver(remote, request);
        return;
    }
    if (request->kind == HF_REQUEST_ACQUIRE)
        request->in.acquire.ttl_ms = remote->ttl_ms;
    switch (request->kind) {
    case HF_REQUEST_RENEW:
        /* The arbiter renews a session without a hold while we wait. */
        if (!request->session.id[0])
            return;
        /* Before the job starts, no deadline presses. */
        if (!request->in.renew.stand_until.ns)
            trip->give_up = hf_time_add(now, TRY_FOR);
        break;
    case HF_REQUEST_DESCRIBE:
    case HF_REQUEST_ACQUIRE:
    case HF_REQUEST_MIN_HOLD:
    case HF_REQUEST_RELEASE:
        trip->give_up = hf_time_add(now, TRY_FOR);
        if (trip->until.ns > trip->give_up.ns)
            trip->give_up = trip->until;
        break;
    default:
        break;
    }
    go(remote, trip, now);
}

/* Leave the queue, or let go of what was granted just now. */
static void leave(struct remote *remote, const struct hf_request *acquire)
{
    struct hf_hold_ref hold = {.mode = acquire->in.acquire.mode};
    struct hf_request request = {.kind = HF_REQUEST_RELEASE};
    struct hf_http_call call = {.method = hf_wire_method(request.kind)};

    memcpy(hold.key, acquire->key, sizeof(hold.key));
    memcpy(hold.grant, acquire->in.acquire.grant, sizeof(hold.grant));
    hf_request_set_hold(&request, &hold);
    hf_buf_init(&call.target, TARGET_MAX);
    hf_buf_init(&call.body, HF_WIRE_REQUEST_MAX);
    if (!hf_wire_add_request(&request, &call.target, &call.body))
        remote->http->ops->tell(remote->http, &call);
    hf_buf_clear(&call.target);
    hf_buf_clear(&call.body);
}

static void remote_cancel(struct hf_transport *transport,
                          struct hf_request *request, struct hf_time now,
                          struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct trip *trip = remote->trips;
    struct hf_request **at = &remote->first;

    (void)now;
    (void)wall;
    while (trip && trip->request != request)
        trip = trip->next;
    if (trip) {
        trip_free(remote, trip);
        if (request->kind == HF_REQUEST_ACQUIRE)
            leave(remote, request);
        return;
    }
    while (*at && *at != request)
        at = &(*at)->link;
    if (!*at)
        return;
    *at = request->link;
    if (!*at)
        remote->end = at;
}

/* ---- answers ------------------------------------------------------------- */

static void learn(struct remote *remote, const struct hf_request *request)
{
    if (request->answer != HF_ANSWER_DONE)
        return;
    if (request->kind == HF_REQUEST_DESCRIBE)
        remote->ttl_default_ms = request->out.rules.ttl_default_ms;
    if (request->kind == HF_REQUEST_RELEASE && request->in.hold.last)
        memcpy(remote->ended, request->session.id, sizeof(remote->ended));
}

static void take_answer(struct remote *remote, struct trip *trip,
                        struct hf_time now)
{
    struct hf_request *request = trip->request;
    struct hf_http_call *call = &trip->call;

    trip->is_out = false;
    trip->at = HF_TIME_NEVER;
    if (!call->status) {
        retry(remote, trip, &call->error, now);
        return;
    }
    if (call->status == 503) {
        struct hf_error error;

        /* Not into the request, which is sent again. */
        (void)hf_wire_read_problem(call->status, call->answer.data,
                                   call->answer.size, &error);
        retry(remote, trip, &error, now);
        return;
    }
    hf_request_clear(request);
    hf_wire_read_answer(request, call->status, call->answer.data,
                        call->answer.size);
    if (call->status == 202) {
        trip->interval = RETRY_FIRST;
        go(remote, trip, now);
        return;
    }
    request->sent_at = call->sent_at;
    learn(remote, request);
    finish(remote, trip);
}

/* Whose time has come: the next try, or no answer for too long. */
static void take_time(struct remote *remote, struct trip *trip,
                      struct hf_time now)
{
    struct hf_error error;

    if (!trip->is_out) {
        go(remote, trip, now);
        return;
    }
    trip->call.is_overdue = true;
    remote->http->ops->cancel(remote->http, &trip->call);
    trip->call.is_overdue = false;
    trip->is_out = false;
    /* No answer to a watch means no change. */
    if (trip->request->kind == HF_REQUEST_WATCH)
        trip->interval = RETRY_FIRST;
    (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                       "the arbiter does not answer");
    retry(remote, trip, &error, now);
}

static struct hf_request *remote_next(struct hf_transport *transport,
                                      struct hf_time now, struct hf_wall wall)
{
    struct remote *remote = own(transport);
    struct hf_request *request;
    struct hf_http_call *call;
    struct trip *next;

    (void)wall;
    while ((call = remote->http->ops->next(remote->http, now))) {
        struct trip *trip = remote->trips;

        while (&trip->call != call)
            trip = trip->next;
        take_answer(remote, trip, now);
    }
    for (struct trip *trip = remote->trips; trip; trip = next) {
        next = trip->next;
        if (hf_time_reached(trip->at, now))
            take_time(remote, trip, now);
    }
    request = remote->first;
    if (!request)
        return NULL;
    remote->first = request->link;
    if (!remote->first)
        remote->end = &remote->first;
    request->link = NULL;
    return request;
}

static int remote_fd(struct hf_transport *transport)
{
    return own(transport)->http->ops->fd(own(transport)->http);
}

static struct hf_time remote_wake_at(struct hf_transport *transport)
{
    struct remote *remote = own(transport);
    struct hf_time at = remote->http->ops->wake_at(remote->http);

    if (remote->first)
        return (struct hf_time){INT64_MIN};
    for (const struct trip *trip = remote->trips; trip; trip = trip->next)
        at = hf_time_min(at, trip->at);
    return at;
}

static void remote_close(struct hf_transport *transport)
{
    struct remote *remote = own(transport);

    while (remote->trips)
        trip_free(remote, remote->trips);
    remote->http->ops->close(remote->http);
    hf_lease_file_end(&remote->file, remote->sys);
    free(remote->place);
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

static enum hf_err connect_socket(const char *store,
                                  struct hf_http_client **http,
                                  struct hf_error *error)
{
    const char *path = store + strlen("unix:");

    if (!*path || strlen(path) >= sizeof(((struct sockaddr_un *)0)->sun_path))
        return hf_error_set(error, HF_ERR_USAGE,
                            "store \"%.200s\": use unix:PATH, the socket of an "
                            "arbiter; the path may have %zu bytes at most",
                            store,
                            sizeof(((struct sockaddr_un *)0)->sun_path) - 1);
    *http = hf_socket_client_new(path);
    return *http ? HF_ERR_OK
                 : hf_error_set(error, HF_ERR_NOMEM,
                                "out of memory or file descriptors");
}

static enum hf_err connect_https(struct hf_sys *sys, const char *store,
                                 struct hf_http_client **http,
                                 struct hf_error *error)
{
    struct hf_config config;
    enum hf_err err = hf_config_read(sys, hf_config_file(), &config, error);

    if (!err)
        err = hf_https_client_new(store, &config, http, error);
    hf_config_clear(&config);
    return err;
}

enum hf_err hf_remote_open(struct hf_sys *sys,
                           const struct hf_open_options *options,
                           struct hf_transport **transport,
                           struct hf_error *error)
{
    struct remote *remote = calloc(1, sizeof(*remote));
    const char *store = options->store;
    enum hf_err err;

    if (remote)
        remote->place = strdup(store);
    if (!remote || !remote->place) {
        free(remote);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    if (sys->random(sys, remote->secret, sizeof(remote->secret)))
        err =
            hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot get random bytes");
    else
        err = strncmp(store, "https:", 6) == 0
                  ? connect_https(sys, store, &remote->http, error)
                  : connect_socket(store, &remote->http, error);
    if (err) {
        free(remote->place);
        free(remote);
        return err;
    }
    hf_sys_count_suspension(sys);
    remote->transport =
        (struct hf_transport){&remote_ops, remote->place, false};
    remote->sys = sys;
    remote->file.fd = -1;
    remote->end = &remote->first;
    *transport = &remote->transport;
    return HF_ERR_OK;
}
