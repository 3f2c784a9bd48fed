/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of a client session, which sends the requests to the lock
 * service. The timing of renewals and of the deadline is in lease.c.
 */
#include "client/session/session.h"

#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "client/session/hold.h"

enum state {
    NEW,        /* no request sent yet */
    DESCRIBING, /* reading the rules of the class */
    CHOOSING,   /* waiting for the caller to choose a key */
    OPENING,    /* opening the session, which gets a lease */
    ACQUIRING,  /* asking or waiting for the key, while renewing the lease */
    /* The key is granted, but the lease may have expired meanwhile. The job
     * starts only after a renewal has confirmed that we still hold the key. */
    VERIFYING,
    HELD,
    RELEASING,
    CLOSING, /* closing the session; the event `ending` follows */
    OVER
};

/* The allowed state transitions. A session returns to OPENING if its lease
 * expired before its job started. */
#define TO(state) (1U << (state))
static const unsigned int transitions[] = {
    [NEW] = TO(DESCRIBING) | TO(OPENING) | TO(CLOSING),
    [DESCRIBING] = TO(CHOOSING) | TO(CLOSING),
    [CHOOSING] = TO(OPENING) | TO(CLOSING) | TO(OVER),
    [OPENING] = TO(ACQUIRING) | TO(CLOSING),
    [ACQUIRING] = TO(VERIFYING) | TO(HELD) | TO(OPENING) | TO(CLOSING),
    [VERIFYING] = TO(HELD) | TO(RELEASING) | TO(OPENING) | TO(CLOSING),
    [HELD] = TO(RELEASING) | TO(CLOSING),
    [RELEASING] = TO(CLOSING),
    [CLOSING] = TO(OVER),
    [OVER] = 0,
};

enum { EVENTS_MAX = 8, LATE_LOSSES_MAX = 5 };

struct hf_session {
    struct hf_transport *transport;
    struct hf_session_options options;
    enum state state;
    struct hf_class rules;
    bool local;
    bool in_library; /* see hf_session_new_in_library */

    struct hf_session_want want;
    struct hf_time wait_until;
    unsigned openings;    /* how many sessions have been opened so far */
    unsigned late_losses; /* how many of them ended after `wait_until` */

    struct hf_session_ref ref;
    struct hf_own_hold hold;
    struct hf_hold_ref listed; /* its entry in a renewal */
    struct hf_result result;
    struct hf_lease lease;
    bool must_renew; /* see hf_session_renew_now */

    /* Up to four requests can be in flight at once. Each *_in_flight flag is
     * true while the transport has that request. */
    struct hf_request main;
    struct hf_request renew;
    struct hf_request job;
    struct hf_request close;
    bool main_in_flight;
    bool renew_in_flight;
    bool job_in_flight;
    bool close_in_flight;
    char *state_path;
    int state_fd;

    struct hf_error error;
    enum hf_session_event ending;
    enum hf_session_event events[EVENTS_MAX];
    size_t event_count;
};

struct hf_session *hf_session_new(struct hf_transport *transport,
                                  const struct hf_session_options *options)
{
    struct hf_session *session = calloc(1, sizeof(*session));

    if (!session)
        return NULL;
    session->transport = transport;
    session->options = *options;
    session->state_fd = -1;
    return session;
}

static void set_state(struct hf_session *session, enum state to)
{
    hf_assert(transitions[session->state] & TO(to));
    session->state = to;
}

static void queue_event(struct hf_session *session, enum hf_session_event event)
{
    hf_assert(session->event_count < EVENTS_MAX);
    session->events[session->event_count++] = event;
}

/* ---- sending ------------------------------------------------------------ */

static void init_request(struct hf_session *session, struct hf_request *request,
                         enum hf_request_kind kind)
{
    hf_request_clear(request);
    memset(request, 0, sizeof(*request));
    request->kind = kind;
    request->caller.uid = session->options.uid;
    request->session = session->ref;
    /* There is no point in retrying past the deadline, when the lease expires
     * anyway. */
    if (session->state == RELEASING || session->state == CLOSING)
        request->needed_by = hf_deadline_kill_at(&session->lease.deadline);
    memcpy(request->class_name, session->options.class_name,
           sizeof(request->class_name));
}

static void submit(struct hf_session *session, struct hf_request *request,
                   bool *out, struct hf_time now, struct hf_wall wall)
{
    *out = true;
    session->transport->ops->submit(session->transport, request, now, wall);
}

static void cancel_request(struct hf_session *session,
                           struct hf_request *request, bool *out,
                           struct hf_time now, struct hf_wall wall)
{
    if (!*out)
        return;
    *out = false;
    session->transport->ops->cancel(session->transport, request, now, wall);
}

/* Fill `to` from the random bytes in the session's options. The bytes are used
 * in groups of 24, wrapping around at the end, and each opening of a session in
 * the lock service advances to the next group. `from` is an offset into the
 * current group. */
static void pick_random(const struct hf_session *session, size_t from,
                        uint8_t *to, size_t size)
{
    const uint8_t *random = session->options.random;

    for (size_t i = 0; i < size; i++) {
        size_t at = (from + session->openings * 24 + i) %
                    sizeof(session->options.random);

        to[i] = random[at];
    }
    /* Mix in the number of sessions opened so far, so that the ids still differ
     * when the random bytes are reused. */
    to[0] ^= (uint8_t)session->openings;
    to[1] ^= (uint8_t)(session->openings >> 8);
}

static void open_session(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    memset(&session->ref, 0, sizeof(session->ref));
    init_request(session, &session->main, HF_REQUEST_SESSION_OPEN);
    /* Without a key, the lease may get its id only with the grant. */
    if (session->in_library)
        memcpy(session->main.key, session->want.key, sizeof(session->main.key));
    session->main.in.open.ttl_ms = session->options.ttl_ms;
    pick_random(session, 0, session->main.in.open.random,
                sizeof(session->main.in.open.random));
    set_state(session, OPENING);
    submit(session, &session->main, &session->main_in_flight, now, wall);
}

static void send_acquire(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_request *request = &session->main;
    struct hf_duration left = hf_time_since(session->wait_until, now);

    init_request(session, request, HF_REQUEST_ACQUIRE);
    memcpy(request->key, session->want.key, sizeof(request->key));
    request->in.acquire.mode = session->want.mode;
    request->in.acquire.digest = session->want.digest;
    request->in.acquire.wait_ms = left.ns > 0 ? hf_duration_to_ms_up(left) : 0;
    if (request->in.acquire.wait_ms > session->rules.wait_max_ms)
        request->in.acquire.wait_ms = session->rules.wait_max_ms;
    request->in.acquire.run = session->want.run;
    if (session->want.run.period_ms)
        request->in.acquire.clock_ms = wall.ns / 1000000;
    request->in.acquire.report_when_queued = true;
    request->in.acquire.holder = session->options.holder;
    /* The transport would block while it withdraws a cancelled ACQUIRE, and so
     * delay the renewals of the other keys. */
    request->sender_withdraws = session->in_library;
    pick_random(session, 8, request->in.acquire.grant,
                sizeof(request->in.acquire.grant));
    set_state(session, ACQUIRING);
    submit(session, request, &session->main_in_flight, now, wall);
}

static void send_renewal(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    init_request(session, &session->renew, HF_REQUEST_RENEW);
    /* Limit how long the renewal may block. In the state VERIFYING the job has
     * not started yet and needs no supervision, so no limit is needed. */
    if (session->state != VERIFYING)
        session->renew.in.renew.block_until =
            hf_lease_block_until(&session->lease, session->state == HELD, now);
    session->renew.in.renew.ttl = session->lease.deadline.ttl;
    if (session->state == HELD && session->lease.verdict != HF_VERDICT_KILL)
        session->renew.needed_by = hf_lease_next_deadline(&session->lease);
    if (session->state != ACQUIRING) {
        session->listed = session->hold.ref;
        session->renew.in.renew.holds = &session->listed;
        session->renew.in.renew.hold_count = 1;
    }
    session->must_renew = false;
    hf_lease_sent(&session->lease);
    submit(session, &session->renew, &session->renew_in_flight, now, wall);
}

/* Release the key. The session is closed when the answer has come. */
static void send_release(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    set_state(session, RELEASING);
    init_request(session, &session->main, HF_REQUEST_RELEASE);
    hf_request_set_hold(&session->main, &session->hold.ref);
    session->main.in.hold.last = true;
    session->main.in.hold.result = session->result;
    session->main.in.hold.is_job = session->want.run.started_ms != 0;
    submit(session, &session->main, &session->main_in_flight, now, wall);
}

static void close_session(struct hf_session *session,
                          enum hf_session_event ending, struct hf_time now,
                          struct hf_wall wall)
{
    cancel_request(session, &session->renew, &session->renew_in_flight, now,
                   wall);
    session->ending = ending;
    /* The run was granted, but its job will not start. Only a release gives its
     * period back to the other hosts. */
    if (session->state == VERIFYING && session->want.run.period_ms) {
        session->result = (struct hf_result){
            .ending = HF_ENDING_NOT_STARTED,
            .status = (uint32_t)hf_err_status(HF_ERR_UNAVAILABLE)};
        send_release(session, now, wall);
        return;
    }
    set_state(session, CLOSING);
    if (session->ref.lease == 0) {
        set_state(session, OVER);
        queue_event(session, ending);
        return;
    }
    cancel_request(session, &session->close, &session->close_in_flight, now,
                   wall);
    init_request(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(session, &session->close, &session->close_in_flight, now, wall);
}

/* ---- answers ------------------------------------------------------------ */

static void fail_session(struct hf_session *session,
                         const struct hf_request *request, struct hf_time now,
                         struct hf_wall wall)
{
    session->error = request->error;
    close_session(session, HF_SESSION_FAILED, now, wall);
}

/* The session has expired, but we still want the key. Open a new session, and
 * wait at the end of the queue for the remaining time. */
static void rejoin_queue(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    cancel_request(session, &session->main, &session->main_in_flight, now,
                   wall);
    if (session->in_library) {
        (void)hf_error_set(&session->error, HF_ERR_LOST,
                           "the lease ended before %s could be used",
                           session->want.key);
        close_session(session, HF_SESSION_FAILED, now, wall);
        return;
    }
    /* The code is not UNAVAILABLE, because an arbiter is answering. */
    if (!session->local && hf_time_reached(session->wait_until, now) &&
        ++session->late_losses == LATE_LOSSES_MAX) {
        (void)hf_error_set(&session->error, HF_ERR_OVERLOADED,
                           "sessions keep ending before %s is granted; use a "
                           "longer TTL",
                           session->want.key);
        close_session(session, HF_SESSION_FAILED, now, wall);
        return;
    }
    cancel_request(session, &session->renew, &session->renew_in_flight, now,
                   wall);
    cancel_request(session, &session->close, &session->close_in_flight, now,
                   wall);
    /* Close what is left of the old session, without waiting for the answer. */
    init_request(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(session, &session->close, &session->close_in_flight, now, wall);
    if (session->event_count == 0 ||
        session->events[session->event_count - 1] != HF_SESSION_PLACE_LOST)
        queue_event(session, HF_SESSION_PLACE_LOST);
    open_session(session, now, wall);
}

static void handle_opened(struct hf_session *session, struct hf_time now,
                          struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    session->openings++;
    session->ref = request->session;
    session->local = request->out.open.local;
    free(session->state_path);
    session->state_path = (char *)(uintptr_t)request->out.open.state_path;
    request->out.open.state_path = NULL;
    session->state_fd = request->out.open.state_fd;
    hf_lease_begin(&session->lease, request->sent_at,
                   hf_duration_ms(request->out.open.ttl_ms),
                   session->options.grace);
    send_acquire(session, now, wall);
}

static void enter_held(struct hf_session *session)
{
    set_state(session, HELD);
    queue_event(session, HF_SESSION_GRANTED);
}

/* Report the grant to the caller of hf_session_next. If a renewal is already
 * due, renew first, because the lease may have expired while this process was
 * waiting or stopped. */
static void verify_and_hold(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    if (session->hold.state == HF_HOLD_CONFIRMED) {
        enter_held(session);
        return;
    }
    set_state(session, VERIFYING);
    send_renewal(session, now, wall);
}

static void handle_granted(struct hf_session *session, struct hf_time now,
                           struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    session->ref = request->session;
    hf_hold_granted(&session->hold, request, &session->lease, now);
    if (session->renew_in_flight)
        hf_lease_cancelled(&session->lease);
    cancel_request(session, &session->renew, &session->renew_in_flight, now,
                   wall);
    verify_and_hold(session, now, wall);
}

static void handle_acquire_answer(struct hf_session *session,
                                  struct hf_time now, struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    switch (request->answer) {
    case HF_ANSWER_GRANTED:
        handle_granted(session, now, wall);
        return;
    case HF_ANSWER_BUSY:
        close_session(session, HF_SESSION_BUSY, now, wall);
        return;
    case HF_ANSWER_LOST:
        rejoin_queue(session, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_DONE:
    case HF_ANSWER_NOT_HELD:
        fail_session(session, request, now, wall);
        return;
    }
}

static void handle_main_answer(struct hf_session *session, struct hf_time now,
                               struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    if (session->state == ACQUIRING) {
        handle_acquire_answer(session, now, wall);
        return;
    }
    if (session->state == RELEASING) {
        if (request->answer == HF_ANSWER_FAILED &&
            session->ending == HF_SESSION_RELEASED)
            session->error = request->error;
        close_session(session, session->ending, now, wall);
        return;
    }
    if (request->answer != HF_ANSWER_DONE) {
        fail_session(session, request, now, wall);
        return;
    }
    if (session->state == DESCRIBING) {
        session->rules = request->out.rules;
        set_state(session, CHOOSING);
        queue_event(session, HF_SESSION_READY);
    } else {
        hf_assert(session->state == OPENING);
        handle_opened(session, now, wall);
    }
}

static void handle_lost_hold(struct hf_session *session)
{
    if (!hf_lease_lose(&session->lease))
        return;
    (void)hf_error_set(&session->error, HF_ERR_LOST,
                       "the lock on %s is lost: its lease expired, or somebody "
                       "released it",
                       session->hold.ref.key);
    queue_event(session, HF_SESSION_KILL);
}

static void handle_failed_renewal(struct hf_session *session,
                                  struct hf_time now)
{
    session->error = session->renew.error;
    if (session->renew.revoked && session->state == HELD) {
        if (hf_lease_revoke(&session->lease, now))
            queue_event(session, HF_SESSION_TERM);
        return;
    }
    if (hf_lease_failed(&session->lease, now) && session->state == HELD)
        queue_event(session, HF_SESSION_DOUBT);
}

/* Act on a successful renewal in the state VERIFYING. */
static void handle_verified(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    if (session->hold.state == HF_HOLD_CONFIRMED)
        enter_held(session);
    else if (session->hold.state == HF_HOLD_GONE)
        rejoin_queue(session, now, wall);
    else if (!session->local &&
             hf_hold_is_too_slow(&session->hold, &session->lease,
                                 &session->error))
        close_session(session, HF_SESSION_FAILED, now, wall);
    else
        send_renewal(session, now, wall);
}

static void handle_renewed(struct hf_session *session, struct hf_time now,
                           struct hf_wall wall)
{
    bool must_notify =
        hf_lease_renewed(&session->lease, session->renew.sent_at,
                         hf_duration_ms(session->renew.out.renew.ttl_ms), now);

    session->ref = session->renew.session;
    if (session->state == ACQUIRING)
        return;
    hf_hold_renewed(&session->hold, session->listed.is_held, &session->lease,
                    now);
    if (session->state == VERIFYING)
        handle_verified(session, now, wall);
    else if (session->hold.state == HF_HOLD_GONE)
        handle_lost_hold(session);
    else if (must_notify)
        queue_event(session, HF_SESSION_RENEWED);
}

static void handle_renew_answer(struct hf_session *session, struct hf_time now,
                                struct hf_wall wall)
{
    switch (session->renew.answer) {
    case HF_ANSWER_DONE:
        handle_renewed(session, now, wall);
        return;
    case HF_ANSWER_LOST:
        if (session->state == HELD)
            handle_lost_hold(session);
        else
            rejoin_queue(session, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_GRANTED:
    case HF_ANSWER_BUSY:
    case HF_ANSWER_NOT_HELD:
        if (session->state == VERIFYING)
            fail_session(session, &session->renew, now, wall);
        else
            handle_failed_renewal(session, now);
        return;
    }
}

static void handle_close_answer(struct hf_session *session)
{
    /* Closing the session frees the key too, so a successful close clears the
     * error of a failed release. */
    if (session->ending == HF_SESSION_RELEASED &&
        session->close.answer == HF_ANSWER_DONE)
        session->error.code = HF_ERR_OK;
    else if (session->close.answer == HF_ANSWER_FAILED &&
             session->ending == HF_SESSION_RELEASED)
        session->error = session->close.error;
    set_state(session, OVER);
    queue_event(session, session->ending);
}

bool hf_session_take_answer(struct hf_session *session,
                            const struct hf_request *request,
                            struct hf_time now, struct hf_wall wall)
{
    if (request == &session->main) {
        session->main_in_flight = false;
        handle_main_answer(session, now, wall);
    } else if (request == &session->renew) {
        session->renew_in_flight = false;
        handle_renew_answer(session, now, wall);
    } else if (request == &session->job) {
        session->job_in_flight = false;
    } else if (request == &session->close) {
        session->close_in_flight = false;
    } else {
        return false;
    }
    if (session->state == CLOSING && !session->close_in_flight &&
        !session->job_in_flight)
        handle_close_answer(session);
    return true;
}

/* Handle one answer from the transport. Returns false if there is none. The
 * transport may block, so *now and *wall are advanced to the time of the
 * answer, and the caller must continue with those times. */
static bool handle_next_answer(struct hf_session *session, struct hf_time *now,
                               struct hf_wall *wall)
{
    struct hf_request *request =
        session->transport->ops->next(session->transport, *now, *wall);
    bool is_ours;

    if (!request)
        return false;
    if (!hf_time_reached(request->answered_at, *now)) {
        wall->ns += hf_time_since(request->answered_at, *now).ns;
        *now = request->answered_at;
    }
    is_ours = hf_session_take_answer(session, request, *now, *wall);
    hf_assert(is_ours);
    return true;
}

/* ---- time --------------------------------------------------------------- */

static struct hf_time renew_at(const struct hf_session *session)
{
    struct hf_duration within = session->options.renew_within;

    /* Nobody would kill a program that ignores the loss and never releases, so
     * its lease is left to expire. */
    if (session->in_library && hf_session_is_lost(session))
        return HF_TIME_NEVER;
    /* The lease has no time for a renewal while one is in flight, or when it
     * must not be renewed any more. */
    if (session->state == HELD && session->must_renew &&
        session->lease.renew_at.ns != INT64_MAX)
        return session->lease.deadline.sent_at;
    if (session->state == HELD && !session->local && within.ns > 0)
        return hf_lease_renew_within(&session->lease, within);
    return session->state == HELD || session->state == ACQUIRING
               ? session->lease.renew_at
               : HF_TIME_NEVER;
}

/*
 * Queue the event HF_SESSION_DOUBT if the renewal in flight is overdue. The
 * renewal is not cancelled, since it may still succeed. Returns true if an
 * event was queued.
 */
static bool check_overdue_renewal(struct hf_session *session)
{
    if (!session->renew_in_flight || !session->renew.is_slow ||
        !hf_lease_overdue(&session->lease))
        return false;
    session->error = session->renew.error;
    queue_event(session, HF_SESSION_DOUBT);
    return true;
}

/* Check the deadline, and return true if TERM or KILL was queued.
 *
 * With a local store, a hold survives its deadline as long as nobody else asks
 * for the key. So if the store is local and the last renewal has neither failed
 * nor become overdue, hf_session_next sends any renewal that is due before it
 * calls this function. In all other cases it calls this function first. */
static bool check_deadline(struct hf_session *session, struct hf_time now)
{
    if (session->state != HELD ||
        !hf_lease_check_deadline(&session->lease, now))
        return false;
    if (!session->lease.in_doubt)
        (void)hf_error_set(&session->error, HF_ERR_LOST,
                           "the lease of %s was not renewed in time",
                           session->hold.ref.key);
    queue_event(session, session->lease.verdict == HF_VERDICT_KILL
                             ? HF_SESSION_KILL
                             : HF_SESSION_TERM);
    return true;
}

static void send_describe(struct hf_session *session, struct hf_time now,
                          struct hf_wall wall)
{
    init_request(session, &session->main, HF_REQUEST_DESCRIBE);
    set_state(session, DESCRIBING);
    submit(session, &session->main, &session->main_in_flight, now, wall);
}

enum hf_session_event hf_session_next(struct hf_session *session,
                                      struct hf_time now, struct hf_wall wall)
{
    enum hf_session_event first;

    if (session->state == NEW)
        send_describe(session, now, wall);
    while (session->event_count == 0) {
        if (!session->in_library && handle_next_answer(session, &now, &wall))
            continue;
        if (check_overdue_renewal(session))
            continue;
        if ((!session->local || session->lease.in_doubt) &&
            check_deadline(session, now))
            break;
        if (hf_time_reached(renew_at(session), now)) {
            send_renewal(session, now, wall);
            continue;
        }
        if (!check_deadline(session, now))
            return HF_SESSION_NO_EVENT;
    }
    first = session->events[0];
    session->event_count--;
    memmove(session->events, session->events + 1,
            session->event_count * sizeof(session->events[0]));
    return first;
}

int hf_session_fd(const struct hf_session *session)
{
    return session->transport->ops->fd(session->transport);
}

struct hf_time hf_session_wake_at(const struct hf_session *session)
{
    struct hf_time at = session->transport->ops->wake_at(session->transport);

    if (session->event_count > 0)
        return (struct hf_time){INT64_MIN};
    if (session->state == HELD)
        at = hf_time_min(at, hf_lease_next_deadline(&session->lease));
    return hf_time_min(at, renew_at(session));
}

/* ---- commands ----------------------------------------------------------- */

struct hf_session *hf_session_new_in_library(
    struct hf_transport *transport, const struct hf_session_options *options,
    const struct hf_session_want *want, struct hf_time now, struct hf_wall wall)
{
    struct hf_session *session = hf_session_new(transport, options);

    if (!session)
        return NULL;
    session->in_library = true;
    session->want = *want;
    /* The class is not read; the arbiter refuses a wait that is too long. */
    session->rules.wait_max_ms = want->wait_ms;
    session->wait_until = hf_time_add(now, hf_duration_ms(want->wait_ms));
    open_session(session, now, wall);
    return session;
}

void hf_session_acquire(struct hf_session *session,
                        const struct hf_session_want *want, struct hf_time now,
                        struct hf_wall wall)
{
    int64_t wait_ms = want->wait_ms;

    hf_assert(session->state == CHOOSING);
    if (wait_ms < 0)
        wait_ms = session->rules.wait_default_ms;
    if (wait_ms > session->rules.wait_max_ms) {
        (void)hf_error_set(
            &session->error, HF_ERR_USAGE,
            "a wait of %s is longer than class %s allows (%s)",
            hf_duration_print(hf_duration_ms(wait_ms)).text,
            session->rules.name,
            hf_duration_print(hf_duration_ms(session->rules.wait_max_ms)).text);
        set_state(session, OVER);
        queue_event(session, HF_SESSION_FAILED);
        return;
    }
    session->want = *want;
    session->wait_until = hf_time_add(now, hf_duration_ms(wait_ms));
    open_session(session, now, wall);
}

static enum hf_err submit_job_phase(struct hf_session *session,
                                    struct hf_time now, struct hf_wall wall)
{
    submit(session, &session->job, &session->job_in_flight, now, wall);
    while (session->job_in_flight && handle_next_answer(session, &now, &wall))
        continue;
    if (!session->local)
        return HF_ERR_OK;
    if (session->job_in_flight) {
        cancel_request(session, &session->job, &session->job_in_flight, now,
                       wall);
        return hf_error_set(&session->error, HF_ERR_UNAVAILABLE,
                            "the store did not record the state of the job");
    }
    if (session->job.answer == HF_ANSWER_DONE)
        return HF_ERR_OK;
    session->error = session->job.error;
    return session->error.code;
}

static void init_job_request(struct hf_session *session,
                             enum hf_lease_phase phase, struct hf_time now,
                             struct hf_wall wall)
{
    cancel_request(session, &session->job, &session->job_in_flight, now, wall);
    init_request(session, &session->job, HF_REQUEST_JOB);
    session->job.in.process.phase = phase;
}

enum hf_err hf_session_job(struct hf_session *session,
                           enum hf_lease_phase phase, const char *cgroup,
                           struct hf_time now, struct hf_wall wall)
{
    init_job_request(session, phase, now, wall);
    session->job.in.process.cgroup = cgroup;
    return submit_job_phase(session, now, wall);
}

enum hf_err hf_session_left(struct hf_session *session, int status,
                            struct hf_time now, struct hf_wall wall)
{
    init_job_request(session, HF_PHASE_LEFT, now, wall);
    session->job.in.process.left = (struct hf_lease_left){
        .wall_ms = wall.ns / 1000000,
        .status = status,
    };
    return submit_job_phase(session, now, wall);
}

void hf_session_renew_now(struct hf_session *session)
{
    session->must_renew = true;
}

void hf_session_set_result(struct hf_session *session,
                           const struct hf_result *result)
{
    session->result = *result;
}

void hf_session_release(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall)
{
    cancel_request(session, &session->renew, &session->renew_in_flight, now,
                   wall);
    cancel_request(session, &session->job, &session->job_in_flight, now, wall);
    session->error.code = HF_ERR_OK;
    if (session->lease.is_gone) {
        close_session(session, HF_SESSION_RELEASED, now, wall);
        return;
    }
    session->ending = HF_SESSION_RELEASED;
    send_release(session, now, wall);
}

void hf_session_abandon(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall)
{
    if (session->state == OVER || session->state == CLOSING) {
        session->ending = HF_SESSION_ENDED;
        if (session->state == OVER)
            queue_event(session, HF_SESSION_ENDED);
        return;
    }
    cancel_request(session, &session->main, &session->main_in_flight, now,
                   wall);
    cancel_request(session, &session->job, &session->job_in_flight, now, wall);
    session->event_count = 0;
    close_session(session, HF_SESSION_ENDED, now, wall);
}

void hf_session_free(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall)
{
    if (!session)
        return;
    cancel_request(session, &session->main, &session->main_in_flight, now,
                   wall);
    cancel_request(session, &session->renew, &session->renew_in_flight, now,
                   wall);
    cancel_request(session, &session->job, &session->job_in_flight, now, wall);
    cancel_request(session, &session->close, &session->close_in_flight, now,
                   wall);
    hf_request_clear(&session->main);
    hf_request_clear(&session->renew);
    hf_request_clear(&session->job);
    hf_request_clear(&session->close);
    free(session->state_path);
    free(session);
}

/* ---- accessors ----------------------------------------------------------- */

const struct hf_class *hf_session_rules(const struct hf_session *session)
{
    return &session->rules;
}

uint64_t hf_session_token(const struct hf_session *session)
{
    return session->hold.ref.token;
}

const char *hf_session_id(const struct hf_session *session)
{
    return session->ref.id;
}

const char *hf_session_state_path(const struct hf_session *session)
{
    return session->state_path;
}

int hf_session_state_fd(const struct hf_session *session)
{
    return session->state_fd;
}

bool hf_session_is_local(const struct hf_session *session)
{
    return session->local;
}

const struct hf_deadline *hf_session_deadline(const struct hf_session *session)
{
    return &session->lease.deadline;
}

struct hf_duration hf_session_stall(const struct hf_session *session)
{
    return session->lease.stall;
}

bool hf_session_in_doubt(const struct hf_session *session)
{
    return session->lease.in_doubt;
}

bool hf_session_is_lost(const struct hf_session *session)
{
    return session->lease.verdict != HF_VERDICT_RUN;
}

bool hf_session_is_too_slow(const struct hf_session *session)
{
    struct hf_error ignored;

    return hf_hold_is_too_slow(&session->hold, &session->lease, &ignored);
}

bool hf_session_was_not_held(const struct hf_session *session)
{
    return session->main.answer == HF_ANSWER_NOT_HELD &&
           !session->main.unsettled;
}

bool hf_session_is_over(const struct hf_session *session)
{
    return session->state == OVER;
}

const struct hf_error *hf_session_error(const struct hf_session *session)
{
    return &session->error;
}

const struct hf_request *hf_session_busy(const struct hf_session *session)
{
    return &session->main;
}
