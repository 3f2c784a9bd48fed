/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of a client session, which sends the requests to the lock
 * service. The timing of renewals and of the deadline is in lease.c.
 *
 * Each session belongs to a group (pool.h), which has the lease. The first
 * session of a group opens the lease, one request renews it for all, and the
 * last session closes it. A session from hf_session_new is alone in a pool of
 * its own. "Rule L5" and the like refer to docs/protocol.md.
 */
#include "client/session/session.h"

#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "client/session/pool.h"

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
    WITHDRAWING, /* undoing an acquisition under a shared lease */
    CLOSING,     /* closing the session; the event `ending` follows */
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
    [ACQUIRING] =
        TO(VERIFYING) | TO(HELD) | TO(OPENING) | TO(WITHDRAWING) | TO(CLOSING),
    [VERIFYING] =
        TO(HELD) | TO(RELEASING) | TO(OPENING) | TO(WITHDRAWING) | TO(CLOSING),
    [HELD] = TO(RELEASING) | TO(WITHDRAWING) | TO(CLOSING),
    [RELEASING] = TO(CLOSING),
    [WITHDRAWING] = TO(CLOSING),
    [CLOSING] = TO(OVER),
    [OVER] = 0,
};

/* Sets of states. */
enum {
    WAITING = TO(ACQUIRING) | TO(VERIFYING),
    RENEWING = WAITING | TO(HELD),
    LEAVING = TO(RELEASING) | TO(WITHDRAWING),
    USING_LEASE = TO(OPENING) | RENEWING | LEAVING
};

enum {
    EVENTS_MAX = 8,
    /* The limit for concurrent releases, each of which needs a connection. */
    RELEASES_MAX = 8
};
#define RELEASE_PAUSE hf_span_ms(1000)

struct hf_session {
    struct hf_pool own_pool; /* unused if the session has joined another */
    struct hf_group *group;
    struct hf_session *next; /* in the group */
    struct hf_session_options options;
    enum state state;
    struct hf_class rules;

    struct hf_session_want want;
    struct hf_time wait_until;
    unsigned openings; /* how many sessions have been opened so far */

    struct hf_own_hold hold;
    struct hf_result result;
    bool must_renew; /* see hf_session_renew_now */
    bool is_gone;    /* the hold was found to be gone while the key was held */
    /* The acquisition has, or may yet get, a hold or a place in the queue. */
    bool may_have_effect;
    struct hf_time leave_at; /* when to send the release or the withdrawal */

    /* Each *_in_flight flag is true while the transport has that request. */
    struct hf_request main;
    struct hf_request job;
    struct hf_request close;
    bool main_in_flight;
    bool job_in_flight;
    bool close_in_flight;
    char *state_path;
    int state_fd;

    struct hf_error error;
    enum hf_session_event ending;
    bool has_reported_ending;
    enum hf_session_event events[EVENTS_MAX];
    size_t event_count;
};

/* ---- the group ---------------------------------------------------------- */

static bool is_in(const struct hf_session *session, unsigned int states)
{
    return TO(session->state) & states;
}

/* Return whether the group has a session in one of these states, not counting
 * `except`, which may be NULL. */
static bool has_any(const struct hf_group *group, unsigned int states,
                    const struct hf_session *except)
{
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each != except && is_in(each, states))
            return true;
    }
    return false;
}

/* Return whether other sessions may use the lease too, now or later. */
static bool is_shared(const struct hf_group *group)
{
    return group->pool != &group->sessions->own_pool;
}

static void link_session(struct hf_session *session, struct hf_group *group)
{
    session->group = group;
    session->next = group->sessions;
    group->sessions = session;
}

/* Take the session out of its group, which is freed if it is then empty. */
static void unlink_session(struct hf_session *session)
{
    struct hf_session **at = &session->group->sessions;

    while (*at != session)
        at = &(*at)->next;
    *at = session->next;
    hf_group_unreserve(session->group, session->want.key);
}

/* Keep what an answer says about the lease. Answers for different keys arrive
 * in any order, so none of them may clear `was_unsure`. */
static void update_ref(struct hf_group *group, const struct hf_request *request)
{
    bool was_unsure = group->ref.was_unsure;

    group->ref = request->session;
    group->ref.was_unsure |= was_unsure;
}

/* ---- states and events -------------------------------------------------- */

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

static void report_ending(struct hf_session *session)
{
    if (!session->has_reported_ending)
        queue_event(session, session->ending);
    session->has_reported_ending = true;
}

/* Queue an event for each session of the group that holds its key. `reason` may
 * be NULL. */
static void tell_holders(struct hf_group *group, enum hf_session_event event,
                         const struct hf_error *reason)
{
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state != HELD || each->is_gone)
            continue;
        if (reason)
            each->error = *reason;
        queue_event(each, event);
    }
}

/* ---- sending ------------------------------------------------------------ */

static void init_group_request(const struct hf_group *group,
                               struct hf_request *request,
                               enum hf_request_kind kind)
{
    const struct hf_session_options *options = &group->sessions->options;

    hf_request_clear(request);
    memset(request, 0, sizeof(*request));
    request->kind = kind;
    request->caller.uid = options->uid;
    request->session = group->ref;
    memcpy(request->class_name, options->class_name,
           sizeof(request->class_name));
}

static void init_request(struct hf_session *session, struct hf_request *request,
                         enum hf_request_kind kind)
{
    init_group_request(session->group, request, kind);
    /* There is no point in retrying past the deadline, when the lease expires
     * anyway. */
    if (is_in(session, LEAVING | TO(CLOSING)))
        request->needed_by =
            hf_deadline_kill_at(&session->group->lease.deadline);
}

static void submit(const struct hf_group *group, struct hf_request *request,
                   bool *out, struct hf_time now, struct hf_wall wall)
{
    struct hf_transport *transport = group->pool->transport;

    *out = true;
    transport->ops->submit(transport, request, now, wall);
}

static void cancel_request(const struct hf_group *group,
                           struct hf_request *request, bool *out,
                           struct hf_time now, struct hf_wall wall)
{
    struct hf_transport *transport = group->pool->transport;

    if (!*out)
        return;
    *out = false;
    transport->ops->cancel(transport, request, now, wall);
}

static void cancel_renewal(struct hf_group *group, struct hf_time now,
                           struct hf_wall wall)
{
    if (group->renew_in_flight)
        hf_lease_cancelled(&group->lease);
    cancel_request(group, &group->renew, &group->renew_in_flight, now, wall);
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

static void pick_grant_id(const struct hf_session *session,
                          uint8_t to[HF_GRANT_ID_SIZE])
{
    pick_random(session, 8, to, HF_GRANT_ID_SIZE);
}

static void send_acquire(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_request *request = &session->main;
    struct hf_span left = hf_time_since(session->wait_until, now);

    init_request(session, request, HF_REQUEST_ACQUIRE);
    memcpy(request->key, session->want.key, sizeof(request->key));
    request->in.acquire.mode = session->want.mode;
    request->in.acquire.digest = session->want.digest;
    request->in.acquire.wait_ms = left.ns > 0 ? hf_span_to_ms_up(left) : 0;
    if (request->in.acquire.wait_ms > session->rules.wait_max_ms)
        request->in.acquire.wait_ms = session->rules.wait_max_ms;
    request->in.acquire.run = session->want.run;
    if (session->want.run.period_ms)
        request->in.acquire.clock_ms = wall.ns / 1000000;
    request->in.acquire.report_when_queued = true;
    request->in.acquire.holder = session->options.holder;
    /* The transport would block while it withdraws a cancelled ACQUIRE, and so
     * delay the renewals of the other keys. */
    request->sender_withdraws = is_shared(session->group);
    session->openings++;
    pick_grant_id(session, request->in.acquire.grant);
    session->may_have_effect = true;
    set_state(session, ACQUIRING);
    submit(session->group, request, &session->main_in_flight, now, wall);
}

/* Ask for the key as soon as the group has a lease. */
static void open_session(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_group *group = session->group;
    struct hf_request *request = &group->open;

    /* hf_session_busy must not show the answer to an earlier request. */
    init_request(session, &session->main, HF_REQUEST_ACQUIRE);
    set_state(session, OPENING);
    if (group->ref.id[0]) {
        send_acquire(session, now, wall);
        return;
    }
    if (group->open_in_flight)
        return;
    init_group_request(group, request, HF_REQUEST_SESSION_OPEN);
    /* Without a key, the lease may get its id only with the first grant. */
    memcpy(request->key, group->first_key, sizeof(request->key));
    request->in.open.ttl_ms = session->options.ttl_ms;
    pick_random(session, 0, request->in.open.random,
                sizeof(request->in.open.random));
    submit(group, request, &group->open_in_flight, now, wall);
}

static void send_renewal(struct hf_group *group, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_request *request = &group->renew;
    bool has_job = has_any(group, TO(HELD), NULL);

    init_group_request(group, request, HF_REQUEST_RENEW);
    /* Limit how long the renewal may block. In the state VERIFYING the job has
     * not started yet and needs no supervision, so no limit is needed. */
    if (has_any(group, TO(ACQUIRING) | TO(HELD), NULL))
        request->in.renew.block_until =
            hf_lease_block_until(&group->lease, has_job, now);
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        /* In the state VERIFYING, the job cannot start until a renewal is
         * answered before the next one is due. If at least two renewals have
         * been slow, try the next arbiter, which may be faster. */
        if (each->state == VERIFYING && each->hold.slow_renewals > 1)
            request->in.renew.tries_next = true;
        each->must_renew = false;
    }
    if (has_job && group->lease.verdict != HF_VERDICT_KILL)
        request->needed_by = hf_lease_next_deadline(&group->lease);
    if (!hf_group_list_holds(group)) {
        (void)hf_error_set(&request->error, HF_ERR_NOMEM, "out of memory");
        if (hf_lease_failed(&group->lease, now))
            tell_holders(group, HF_SESSION_DOUBT, &request->error);
        return;
    }
    hf_lease_sent(&group->lease);
    submit(group, request, &group->renew_in_flight, now, wall);
}

/* ---- leaving ------------------------------------------------------------ */

/* Release the key. The session is closed when the answer has come. */
static void send_release(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    init_request(session, &session->main, HF_REQUEST_RELEASE);
    hf_request_set_hold(&session->main, &session->hold.ref);
    /* The last release also ends the lease (rule S12). */
    if (!has_any(session->group, USING_LEASE, session)) {
        session->main.in.hold.last = true;
        session->group->is_retired = true;
    }
    session->main.in.hold.result = session->result;
    session->main.in.hold.is_job = session->want.run.started_ms != 0;
    submit(session->group, &session->main, &session->main_in_flight, now, wall);
}

static void send_withdrawal(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    struct hf_hold_ref asked = {.mode = session->want.mode};

    memcpy(asked.key, session->want.key, sizeof(asked.key));
    pick_grant_id(session, asked.grant);
    init_request(session, &session->main, HF_REQUEST_WITHDRAW);
    hf_request_set_hold(&session->main, &asked);
    submit(session->group, &session->main, &session->main_in_flight, now, wall);
}

/* Return whether another release or withdrawal may be sent. After a failure the
 * arbiter may be unreachable. There is no limit then, so that all releases time
 * out together (rule L1). */
static bool may_send_release(const struct hf_pool *pool)
{
    size_t count = 0;

    for (struct hf_group *group = pool->groups; group; group = group->next) {
        for (struct hf_session *each = group->sessions; each; each = each->next)
            count += is_in(each, LEAVING) && each->main_in_flight;
    }
    return count < RELEASES_MAX || pool->has_release_failed;
}

static bool waits_to_leave(const struct hf_session *session)
{
    return is_in(session, LEAVING) && !session->main_in_flight;
}

/* Send the releases and withdrawals that are due. Returns true if it sent any.
 */
static bool send_leavings(struct hf_group *group, struct hf_time now,
                          struct hf_wall wall)
{
    bool has_sent = false;

    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (!waits_to_leave(each) || !hf_time_reached(each->leave_at, now))
            continue;
        if (!may_send_release(group->pool))
            break;
        if (each->state == RELEASING)
            send_release(each, now, wall);
        else
            send_withdrawal(each, now, wall);
        has_sent = true;
    }
    return has_sent;
}

/* `how` is RELEASING or WITHDRAWING. */
static void begin_leaving(struct hf_session *session, enum state how,
                          struct hf_time now, struct hf_wall wall)
{
    set_state(session, how);
    session->leave_at = now;
    (void)send_leavings(session->group, now, wall);
}

/* Leave the hold out of later renewals, and cancel the requests of the group
 * that no other session needs. */
static void stop_renewing(struct hf_session *session, struct hf_time now,
                          struct hf_wall wall)
{
    struct hf_group *group = session->group;

    hf_holds_remove(&group->holds, &session->hold);
    if (!has_any(group, TO(OPENING), session))
        cancel_request(group, &group->open, &group->open_in_flight, now, wall);
    if (!has_any(group, RENEWING, session))
        cancel_renewal(group, now, wall);
}

/* Close the lease unless another session uses it (rule L10). Returns true if a
 * request was sent. */
static bool close_unused_lease(struct hf_session *session, struct hf_time now,
                               struct hf_wall wall)
{
    struct hf_group *group = session->group;

    if (has_any(group, USING_LEASE, session))
        return false;
    group->is_retired = true;
    if (group->ref.lease == 0)
        return false;
    cancel_request(group, &session->close, &session->close_in_flight, now,
                   wall);
    init_request(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(group, &session->close, &session->close_in_flight, now, wall);
    return true;
}

static void close_session(struct hf_session *session,
                          enum hf_session_event ending, struct hf_time now,
                          struct hf_wall wall)
{
    stop_renewing(session, now, wall);
    session->ending = ending;
    /* The run was granted, but its job will not start. Only a release gives its
     * period back to the other hosts. */
    if (session->state == VERIFYING && session->want.run.period_ms) {
        session->result = (struct hf_result){
            .ending = HF_ENDING_NOT_STARTED,
            .status = (uint32_t)hf_err_status(HF_ERR_UNAVAILABLE)};
        begin_leaving(session, RELEASING, now, wall);
        return;
    }
    /* A shared lease may live on, and would keep the key taken (rule L5). */
    if (is_shared(session->group) && session->may_have_effect) {
        begin_leaving(session, WITHDRAWING, now, wall);
        /* In an outage the withdrawal fails too, so do not wait for it. */
        if (ending == HF_SESSION_FAILED)
            report_ending(session);
        return;
    }
    set_state(session, CLOSING);
    if (!close_unused_lease(session, now, wall))
        set_state(session, OVER);
    if (session->state == OVER || is_shared(session->group))
        report_ending(session);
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
 * wait at the end of the queue for the remaining time. A shared lease cannot be
 * replaced while others use it, so there the owner must begin again. */
static void rejoin_queue(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    cancel_request(session->group, &session->main, &session->main_in_flight,
                   now, wall);
    if (is_shared(session->group)) {
        (void)hf_error_set(&session->error, HF_ERR_LOST,
                           "the lease ended before %s could be used",
                           session->want.key);
        close_session(session, HF_SESSION_FAILED, now, wall);
        return;
    }
    stop_renewing(session, now, wall);
    cancel_request(session->group, &session->close, &session->close_in_flight,
                   now, wall);
    /* Close what is left of the old session, without waiting for the answer. */
    init_request(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(session->group, &session->close, &session->close_in_flight, now,
           wall);
    if (session->event_count == 0 ||
        session->events[session->event_count - 1] != HF_SESSION_PLACE_LOST)
        queue_event(session, HF_SESSION_PLACE_LOST);
    memset(&session->group->ref, 0, sizeof(session->group->ref));
    open_session(session, now, wall);
}

/* The lease is lost, or about to be, so no job may start under it (rule L4). A
 * shared lease is also left to expire. Its holders are part of this process,
 * and nobody would kill one that ignores the loss and never releases. */
static void give_up_lease(struct hf_group *group, struct hf_time now,
                          struct hf_wall wall)
{
    if (is_shared(group)) {
        group->is_retired = true;
        cancel_renewal(group, now, wall);
    }
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (is_in(each, WAITING))
            rejoin_queue(each, now, wall);
    }
}

static void handle_lost_hold(struct hf_session *session)
{
    bool is_known =
        session->is_gone || session->group->lease.verdict == HF_VERDICT_KILL;

    session->is_gone = true;
    if (is_known)
        return;
    (void)hf_error_set(&session->error, HF_ERR_LOST,
                       "the lock on %s is lost: its lease expired, or somebody "
                       "released it",
                       session->hold.ref.key);
    queue_event(session, HF_SESSION_KILL);
}

static void handle_lost_lease(struct hf_group *group, struct hf_time now,
                              struct hf_wall wall)
{
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state == HELD)
            handle_lost_hold(each);
    }
    if (has_any(group, TO(HELD), NULL))
        (void)hf_lease_lose(&group->lease);
    give_up_lease(group, now, wall);
}

static void handle_opened(struct hf_group *group)
{
    struct hf_request *request = &group->open;
    struct hf_session *session = group->sessions;

    group->ref = request->session;
    group->local = request->out.open.local;
    hf_lease_begin(&group->lease, request->sent_at,
                   hf_span_ms(request->out.open.ttl_ms),
                   session->options.grace);
    /* Only a lease that is not shared has a state file. */
    if (is_shared(group))
        return;
    free(session->state_path);
    session->state_path = (char *)(uintptr_t)request->out.open.state_path;
    request->out.open.state_path = NULL;
    session->state_fd = request->out.open.state_fd;
}

static void handle_open_answer(struct hf_group *group, struct hf_time now,
                               struct hf_wall wall)
{
    bool is_open = group->open.answer == HF_ANSWER_DONE;

    if (is_open)
        handle_opened(group);
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state != OPENING)
            continue;
        if (is_open)
            send_acquire(each, now, wall);
        else
            fail_session(each, &group->open, now, wall);
    }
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
    if (!session->group->renew_in_flight)
        send_renewal(session->group, now, wall);
}

static void handle_granted(struct hf_session *session, struct hf_time now,
                           struct hf_wall wall)
{
    struct hf_group *group = session->group;

    update_ref(group, &session->main);
    hf_holds_add(&group->holds, &session->hold, &session->main, &group->lease,
                 now);
    /* A renewal in flight does not list the new hold. But if others need it, it
     * must go on, or a series of grants could starve the lease. */
    if (!has_any(group, RENEWING, session))
        cancel_renewal(group, now, wall);
    verify_and_hold(session, now, wall);
}

/* The key is in another etcd cluster than the lease, so try a newer group (rule
 * L8). */
static void change_group(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_group *group = hf_pool_reserve(
        session->group->pool, session->want.key, session->group->number);

    if (!group) {
        (void)hf_error_set(&session->error, HF_ERR_NOMEM, "out of memory");
        close_session(session, HF_SESSION_FAILED, now, wall);
        return;
    }
    stop_renewing(session, now, wall);
    (void)close_unused_lease(session, now, wall);
    unlink_session(session);
    link_session(session, group);
    open_session(session, now, wall);
}

static void handle_failed_acquire(struct hf_session *session,
                                  struct hf_time now, struct hf_wall wall)
{
    const struct hf_request *request = &session->main;

    session->may_have_effect =
        request->unsettled ||
        hf_err_status(request->error.code) == hf_err_status(HF_ERR_UNAVAILABLE);
    if (request->is_misdirected && is_shared(session->group) &&
        strcmp(session->group->first_key, session->want.key) != 0)
        change_group(session, now, wall);
    else
        fail_session(session, request, now, wall);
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
        session->may_have_effect = false;
        close_session(session, HF_SESSION_BUSY, now, wall);
        return;
    case HF_ANSWER_LOST:
        handle_lost_lease(session->group, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_DONE:
    case HF_ANSWER_NOT_HELD:
        handle_failed_acquire(session, now, wall);
        return;
    }
}

/* Handle the answer to a release or a withdrawal. If that has failed, the key
 * may still be taken, and renewals would keep it so. So either repeat the
 * request, or never renew the lease again (rule L7). */
static void handle_leaving_answer(struct hf_session *session,
                                  struct hf_time now, struct hf_wall wall)
{
    struct hf_group *group = session->group;
    bool has_failed = session->main.answer == HF_ANSWER_FAILED;

    group->pool->has_release_failed = has_failed;
    if (has_failed && session->ending == HF_SESSION_RELEASED)
        session->error = session->main.error;
    if (has_failed && !group->is_retired && has_any(group, RENEWING, NULL)) {
        session->leave_at = hf_time_add(now, RELEASE_PAUSE);
        report_ending(session);
        return;
    }
    if (has_failed)
        group->is_retired = true;
    session->may_have_effect = false;
    close_session(session, session->ending, now, wall);
}

static void handle_main_answer(struct hf_session *session, struct hf_time now,
                               struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    if (session->state == ACQUIRING) {
        handle_acquire_answer(session, now, wall);
    } else if (is_in(session, LEAVING)) {
        handle_leaving_answer(session, now, wall);
    } else if (request->answer != HF_ANSWER_DONE) {
        fail_session(session, request, now, wall);
    } else {
        session->rules = request->out.rules;
        set_state(session, CHOOSING);
        queue_event(session, HF_SESSION_READY);
    }
}

static void handle_failed_renewal(struct hf_group *group, struct hf_time now,
                                  struct hf_wall wall)
{
    const struct hf_request *request = &group->renew;

    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (is_in(each, RENEWING) && !each->is_gone)
            each->error = request->error;
    }
    if (request->revoked &&
        (is_shared(group) || has_any(group, TO(HELD), NULL))) {
        if (hf_lease_revoke(&group->lease, now))
            tell_holders(group, HF_SESSION_TERM, NULL);
        give_up_lease(group, now, wall);
        return;
    }
    /* The transport has already retried a renewal that had no deadline. */
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state == VERIFYING && !request->needed_by.ns)
            fail_session(each, request, now, wall);
    }
    if (!group->is_retired && hf_lease_failed(&group->lease, now))
        tell_holders(group, HF_SESSION_DOUBT, NULL);
}

/* Act on a successful renewal in the state VERIFYING. */
static void handle_verified(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    if (session->hold.state == HF_HOLD_CONFIRMED)
        enter_held(session);
    else if (session->hold.state == HF_HOLD_GONE)
        rejoin_queue(session, now, wall);
    else if (!session->group->local &&
             hf_hold_is_too_slow(&session->hold, &session->group->lease,
                                 &session->error))
        close_session(session, HF_SESSION_FAILED, now, wall);
}

/* A renewal has not found the hold. The lease goes on only if other sessions
 * use it (rule S8). */
static void handle_gone_hold(struct hf_session *session, struct hf_time now,
                             struct hf_wall wall)
{
    if (has_any(session->group, USING_LEASE, session))
        handle_lost_hold(session);
    else
        handle_lost_lease(session->group, now, wall);
}

static void handle_renewed(struct hf_group *group, struct hf_time now,
                           struct hf_wall wall)
{
    bool must_notify =
        hf_holds_renewed(&group->holds, &group->renew, &group->lease, now);

    update_ref(group, &group->renew);
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state == VERIFYING)
            handle_verified(each, now, wall);
        else if (each->state == HELD && each->hold.state == HF_HOLD_GONE)
            handle_gone_hold(each, now, wall);
        else if (each->state == HELD && must_notify)
            queue_event(each, HF_SESSION_RENEWED);
    }
    if (has_any(group, TO(VERIFYING), NULL))
        send_renewal(group, now, wall);
}

static void handle_renew_answer(struct hf_group *group, struct hf_time now,
                                struct hf_wall wall)
{
    switch (group->renew.answer) {
    case HF_ANSWER_DONE:
        handle_renewed(group, now, wall);
        return;
    case HF_ANSWER_LOST:
        handle_lost_lease(group, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_GRANTED:
    case HF_ANSWER_BUSY:
    case HF_ANSWER_NOT_HELD:
        handle_failed_renewal(group, now, wall);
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
    report_ending(session);
}

/* Handle the answer if the request is one of this session's, and return whether
 * it is. */
static bool dispatch_to_session(struct hf_session *session,
                                const struct hf_request *request,
                                struct hf_time now, struct hf_wall wall)
{
    if (request == &session->main) {
        session->main_in_flight = false;
        handle_main_answer(session, now, wall);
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

/* The same for a group and its sessions. If this returns true, the group may
 * have been freed. */
static bool dispatch_to_group(struct hf_group *group,
                              const struct hf_request *request,
                              struct hf_time now, struct hf_wall wall)
{
    if (request == &group->open) {
        group->open_in_flight = false;
        handle_open_answer(group, now, wall);
        return true;
    }
    if (request == &group->renew) {
        group->renew_in_flight = false;
        handle_renew_answer(group, now, wall);
        return true;
    }
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (dispatch_to_session(each, request, now, wall))
            return true;
    }
    return false;
}

/* Handle one answer from the transport. Returns false if there is none. The
 * transport may block, so *now and *wall are advanced to the time of the
 * answer, and the caller must continue with those times. */
static bool handle_next_answer(struct hf_pool *pool, struct hf_time *now,
                               struct hf_wall *wall)
{
    struct hf_request *request =
        pool->transport->ops->next(pool->transport, *now, *wall);
    struct hf_group *group = pool->groups;

    if (!request)
        return false;
    if (!hf_time_reached(request->answered_at, *now)) {
        wall->ns += hf_time_since(request->answered_at, *now).ns;
        *now = request->answered_at;
    }
    while (!dispatch_to_group(group, request, *now, *wall)) {
        group = group->next;
        hf_assert(group);
    }
    return true;
}

/* ---- time --------------------------------------------------------------- */

static struct hf_time renew_at(const struct hf_session *session)
{
    struct hf_span within = session->options.renew_within;

    /* The lease has no time for a renewal while one is in flight, or when it
     * must not be renewed any more. */
    if (session->state == HELD && session->must_renew &&
        session->group->lease.renew_at.ns != INT64_MAX)
        return session->group->lease.deadline.sent_at;
    if (session->state == HELD && !session->group->local && within.ns > 0)
        return hf_lease_renew_within(&session->group->lease, within);
    return is_in(session, RENEWING) ? session->group->lease.renew_at
                                    : HF_TIME_NEVER;
}

static struct hf_time group_renew_at(const struct hf_group *group)
{
    struct hf_time at = HF_TIME_NEVER;

    if (group->is_retired)
        return at;
    for (struct hf_session *each = group->sessions; each; each = each->next)
        at = hf_time_min(at, renew_at(each));
    return at;
}

/*
 * Queue the event HF_SESSION_DOUBT if the renewal in flight is overdue. The
 * renewal is not cancelled, since it may still succeed. Returns true if an
 * event was queued.
 */
static bool check_overdue_renewal(struct hf_group *group)
{
    if (!group->renew_in_flight || !group->renew.is_slow ||
        !hf_lease_overdue(&group->lease))
        return false;
    tell_holders(group, HF_SESSION_DOUBT, &group->renew.error);
    return true;
}

/* Check the deadline, and return true if TERM or KILL was queued.
 *
 * With a local store, a hold survives its deadline as long as nobody else asks
 * for the key. So if the store is local and the last renewal has neither failed
 * nor become overdue, step_group sends any renewal that is due before it
 * calls this function. In all other cases it calls this function first. */
static bool check_deadline(struct hf_group *group, struct hf_time now,
                           struct hf_wall wall)
{
    if (!has_any(group, TO(HELD), NULL) ||
        !hf_lease_check_deadline(&group->lease, now))
        return false;
    for (struct hf_session *each = group->sessions; each; each = each->next) {
        if (each->state == HELD && !each->is_gone && !group->lease.in_doubt)
            (void)hf_error_set(&each->error, HF_ERR_LOST,
                               "the lease of %s was not renewed in time",
                               each->hold.ref.key);
    }
    tell_holders(group,
                 group->lease.verdict == HF_VERDICT_KILL ? HF_SESSION_KILL
                                                         : HF_SESSION_TERM,
                 NULL);
    give_up_lease(group, now, wall);
    return true;
}

/* Do the most urgent thing that is due. Returns false if nothing is. */
static bool step_group(struct hf_group *group, struct hf_time now,
                       struct hf_wall wall)
{
    if (check_overdue_renewal(group))
        return true;
    if ((!group->local || group->lease.in_doubt) &&
        check_deadline(group, now, wall))
        return true;
    if (hf_time_reached(group_renew_at(group), now)) {
        send_renewal(group, now, wall);
        return true;
    }
    return check_deadline(group, now, wall) || send_leavings(group, now, wall);
}

bool hf_sessions_step(struct hf_pool *pool, struct hf_time *now,
                      struct hf_wall *wall)
{
    if (handle_next_answer(pool, now, wall))
        return true;
    for (struct hf_group *group = pool->groups; group; group = group->next) {
        if (step_group(group, *now, *wall))
            return true;
    }
    return false;
}

struct hf_time hf_sessions_wake_at(const struct hf_pool *pool)
{
    struct hf_time at = pool->transport->ops->wake_at(pool->transport);
    bool may_release = may_send_release(pool);

    for (struct hf_group *group = pool->groups; group; group = group->next) {
        at = hf_time_min(at, group_renew_at(group));
        for (struct hf_session *each = group->sessions; each;
             each = each->next) {
            if (each->event_count > 0)
                return (struct hf_time){INT64_MIN};
            if (each->state == HELD)
                at = hf_time_min(at, hf_lease_next_deadline(&group->lease));
            if (may_release && waits_to_leave(each))
                at = hf_time_min(at, each->leave_at);
        }
    }
    return at;
}

static void send_describe(struct hf_session *session, struct hf_time now,
                          struct hf_wall wall)
{
    init_request(session, &session->main, HF_REQUEST_DESCRIBE);
    set_state(session, DESCRIBING);
    submit(session->group, &session->main, &session->main_in_flight, now, wall);
}

enum hf_session_event hf_session_next(struct hf_session *session,
                                      struct hf_time now, struct hf_wall wall)
{
    if (session->state == NEW)
        send_describe(session, now, wall);
    while (session->event_count == 0 &&
           hf_sessions_step(session->group->pool, &now, &wall))
        continue;
    return hf_session_take_event(session);
}

enum hf_session_event hf_session_take_event(struct hf_session *session)
{
    enum hf_session_event first;

    if (session->event_count == 0)
        return HF_SESSION_NO_EVENT;
    first = session->events[0];
    session->event_count--;
    memmove(session->events, session->events + 1,
            session->event_count * sizeof(session->events[0]));
    return first;
}

int hf_session_fd(const struct hf_session *session)
{
    struct hf_transport *transport = session->group->pool->transport;

    return transport->ops->fd(transport);
}

struct hf_time hf_session_wake_at(const struct hf_session *session)
{
    return hf_sessions_wake_at(session->group->pool);
}

/* ---- commands ----------------------------------------------------------- */

/* Create a session in `pool`, or in its own pool if that is NULL. */
static struct hf_session *new_session(struct hf_pool *pool,
                                      const struct hf_session_options *options,
                                      const char *key)
{
    struct hf_session *session = calloc(1, sizeof(*session));
    struct hf_group *group;

    if (!session)
        return NULL;
    group = hf_pool_reserve(pool ? pool : &session->own_pool, key, 0);
    if (!group) {
        free(session);
        return NULL;
    }
    link_session(session, group);
    session->options = *options;
    session->state_fd = -1;
    return session;
}

struct hf_session *hf_session_new(struct hf_transport *transport,
                                  const struct hf_session_options *options)
{
    struct hf_session *session = new_session(NULL, options, "");

    if (session)
        session->own_pool.transport = transport;
    return session;
}

struct hf_session *hf_session_join(struct hf_pool *pool,
                                   const struct hf_session_options *options,
                                   const struct hf_session_want *want,
                                   struct hf_time now, struct hf_wall wall)
{
    struct hf_session *session = new_session(pool, options, want->key);

    if (!session)
        return NULL;
    session->want = *want;
    /* The class is not read; the arbiter refuses a wait that is too long. */
    session->rules.wait_max_ms = want->wait_ms;
    session->wait_until = hf_time_add(now, hf_span_ms(want->wait_ms));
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
            hf_duration_print(hf_span_ms(wait_ms)).text, session->rules.name,
            hf_duration_print(hf_span_ms(session->rules.wait_max_ms)).text);
        set_state(session, OVER);
        queue_event(session, HF_SESSION_FAILED);
        return;
    }
    session->want = *want;
    if (want->ttl_ms) {
        session->options.ttl_ms = want->ttl_ms;
        session->options.grace.ns = -1;
    }
    session->wait_until = hf_time_add(now, hf_span_ms(wait_ms));
    open_session(session, now, wall);
}

static enum hf_err submit_job_phase(struct hf_session *session,
                                    struct hf_time now, struct hf_wall wall)
{
    submit(session->group, &session->job, &session->job_in_flight, now, wall);
    while (session->job_in_flight &&
           handle_next_answer(session->group->pool, &now, &wall))
        continue;
    if (!session->group->local)
        return HF_ERR_OK;
    if (session->job_in_flight) {
        cancel_request(session->group, &session->job, &session->job_in_flight,
                       now, wall);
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
    cancel_request(session->group, &session->job, &session->job_in_flight, now,
                   wall);
    init_request(session, &session->job, HF_REQUEST_JOB);
    session->job.in.job.phase = phase;
}

enum hf_err hf_session_job(struct hf_session *session,
                           enum hf_lease_phase phase, const char *cgroup,
                           struct hf_time now, struct hf_wall wall)
{
    init_job_request(session, phase, now, wall);
    session->job.in.job.cgroup = cgroup;
    return submit_job_phase(session, now, wall);
}

enum hf_err hf_session_left(struct hf_session *session, int status,
                            struct hf_time now, struct hf_wall wall)
{
    init_job_request(session, HF_PHASE_LEFT, now, wall);
    session->job.in.job.left = (struct hf_lease_left){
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
    stop_renewing(session, now, wall);
    cancel_request(session->group, &session->job, &session->job_in_flight, now,
                   wall);
    session->error.code = HF_ERR_OK;
    if (session->group->lease.is_gone) {
        session->may_have_effect = false;
        close_session(session, HF_SESSION_RELEASED, now, wall);
        return;
    }
    session->ending = HF_SESSION_RELEASED;
    begin_leaving(session, RELEASING, now, wall);
}

void hf_session_abandon(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall)
{
    if (is_in(session, TO(WITHDRAWING) | TO(CLOSING) | TO(OVER))) {
        session->ending = HF_SESSION_ENDED;
        if (session->state == OVER)
            queue_event(session, HF_SESSION_ENDED);
        return;
    }
    cancel_request(session->group, &session->main, &session->main_in_flight,
                   now, wall);
    cancel_request(session->group, &session->job, &session->job_in_flight, now,
                   wall);
    session->event_count = 0;
    close_session(session, HF_SESSION_ENDED, now, wall);
}

void hf_session_free(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall)
{
    if (!session)
        return;
    cancel_request(session->group, &session->main, &session->main_in_flight,
                   now, wall);
    stop_renewing(session, now, wall);
    cancel_request(session->group, &session->job, &session->job_in_flight, now,
                   wall);
    cancel_request(session->group, &session->close, &session->close_in_flight,
                   now, wall);
    unlink_session(session);
    hf_request_clear(&session->main);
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
    return session->group->ref.id;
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
    return session->group->local;
}

const struct hf_deadline *hf_session_deadline(const struct hf_session *session)
{
    return &session->group->lease.deadline;
}

struct hf_span hf_session_stall(const struct hf_session *session)
{
    return session->group->lease.stall;
}

bool hf_session_in_doubt(const struct hf_session *session)
{
    return session->group->lease.in_doubt;
}

bool hf_session_is_lost(const struct hf_session *session)
{
    return session->is_gone || session->group->lease.verdict != HF_VERDICT_RUN;
}

bool hf_session_is_too_slow(const struct hf_session *session)
{
    struct hf_error ignored;

    return hf_hold_is_too_slow(&session->hold, &session->group->lease,
                               &ignored);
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
