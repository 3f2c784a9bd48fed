/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machines of locks and sessions; see locks.h. "Rule S5" and "rule
 * L1" refer to the numbered safety and liveness rules in docs/protocol.md.
 *
 * A session is a lease at the arbiter (the lock server), which several locks
 * share. A hold is the arbiter's record that a session has a key. A renewal
 * lists the holds of the session, and the answer says which of them still
 * exist. A withdrawal cancels an acquisition, and undoes its grant if there was
 * one.
 */
#include "lib/locks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "client/holds.h"

enum {
    /* What one hold adds to the size of a renewal request, besides its key. */
    HOLD_BYTES = 100,
    RENEWAL_BYTES_MAX = HF_WIRE_REQUEST_MAX - 100,
    /*
     * An acquisition fails when the lock's `delays` reaches this number. Once
     * `wait_until` has passed, `delays` counts each loss of the session or of
     * the grant.
     */
    DELAYS_MAX = 5,
    /* The limit for concurrent releases, each of which needs a connection. */
    RELEASES_MAX = 8
};
#define RETRY_PAUSE hf_span_ms(1000)

/* A request, and whether it has been submitted and is still unanswered. */
struct call {
    struct hf_request request;
    bool is_in_flight;
};

struct session {
    struct session *next;
    uint64_t number; /* sessions are numbered, and listed, by age */
    enum {
        /* Asking the arbiter for the rules of the lock class. */
        DESCRIBING,
        OPENING,
        OPEN,
        ENDED, /* no longer renewed, and accepts no more locks */
        CLOSING
    } stage;
    char first_key[HF_KEY_SIZE];
    struct hf_session_ref ref;
    struct hf_lease lease;
    struct hf_holds holds;      /* of its VERIFYING and HELD locks */
    struct hf_error error;      /* why the session could not be opened */
    struct hf_hold_ref *listed; /* the holds listed in the last renewal */
    size_t lock_count;
    size_t bytes; /* the size of a renewal that lists all its locks */
    struct call call;
};

struct hf_lock {
    struct hf_lock *next;
    struct hf_locks *locks;
    enum {
        PLACING,   /* waiting to be assigned to a session */
        JOINING,   /* waiting for its session to open */
        ACQUIRING, /* ACQUIRE has been sent, and may be queued */
        VERIFYING, /* granted, but must be renewed before use (rule S5) */
        HELD,
        RELEASING,
        /*
         * Cancelling an acquisition at the arbiter. Afterwards the lock goes
         * back to PLACING, unless it has finished.
         */
        WITHDRAWING,
        OVER
    } stage;
    struct hf_lock_state state;
    bool is_leaving; /* hf_lock_release has been called */
    bool is_dropped; /* hf_lock_forget has been called */
    /* The key, mode and grant id of the acquisition. Its token is 0. */
    struct hf_hold_ref asked;
    struct hf_own_hold hold; /* set by the grant */
    struct hf_time wait_until;
    struct hf_time retry_at; /* while PLACING, RELEASING or WITHDRAWING */
    unsigned delays;
    struct session *session;
    /*
     * Keys may be spread over several etcd clusters, and a session can hold
     * only keys of its own cluster. This is the `number` of the last session
     * that turned out to be in the wrong cluster for this key. The lock tries
     * only newer sessions.
     */
    uint64_t misdirected;
    struct call call;
};

struct hf_locks {
    struct hf_sys *sys;
    struct hf_transport *transport;
    struct hf_locks_options options;
    bool is_described;
    struct session *sessions;
    uint64_t session_count; /* the number of sessions ever created */
    struct hf_lock *all;
    size_t releases; /* releases and withdrawals in flight */
    /*
     * The last release or withdrawal has failed, so the arbiter may be
     * unreachable. RELEASES_MAX does not apply then, so that all releases time
     * out together, and not one group after another.
     */
    bool has_release_failed;
};

static struct hf_time now_of(const struct hf_locks *locks)
{
    return locks->sys->steady(locks->sys);
}

/* ---- requests ------------------------------------------------------------ */

static struct hf_request *init_request(const struct hf_locks *locks,
                                       struct call *call,
                                       enum hf_request_kind kind)
{
    struct hf_request *request = &call->request;

    hf_assert(!call->is_in_flight);
    hf_request_clear(request);
    memset(request, 0, sizeof(*request));
    request->kind = kind;
    memcpy(request->class_name, locks->options.class_name,
           sizeof(request->class_name));
    return request;
}

static void submit(const struct hf_locks *locks, struct call *call)
{
    call->is_in_flight = true;
    locks->transport->ops->submit(locks->transport, &call->request,
                                  now_of(locks), locks->sys->wall(locks->sys));
}

static void cancel(const struct hf_locks *locks, struct call *call)
{
    if (call->is_in_flight)
        locks->transport->ops->cancel(locks->transport, &call->request,
                                      now_of(locks),
                                      locks->sys->wall(locks->sys));
    call->is_in_flight = false;
}

/* ---- a lock and its session ---------------------------------------------- */

static size_t bytes_of(const struct hf_lock *lock)
{
    return HOLD_BYTES + strlen(lock->asked.key);
}

/*
 * Record the result of a lock; `error` is NULL for success. Only the first call
 * for a lock has an effect.
 */
static void finish(struct hf_lock *lock, const struct hf_error *error)
{
    if (lock->state.is_finished)
        return;
    lock->state.is_finished = true;
    if (!lock->state.is_lost)
        lock->state.error = error ? *error : (struct hf_error){0};
}

static void leave_session(struct hf_lock *lock)
{
    if (lock->session) {
        lock->session->lock_count--;
        lock->session->bytes -= bytes_of(lock);
    }
    lock->session = NULL;
    lock->stage = lock->state.is_finished ? OVER : PLACING;
}

static struct session *new_session(struct hf_locks *locks, const char *key)
{
    struct session *session = calloc(1, sizeof(*session));
    struct session **end = &locks->sessions;

    if (!session)
        return NULL;
    session->number = ++locks->session_count;
    session->stage = locks->is_described ? OPENING : DESCRIBING;
    snprintf(session->first_key, sizeof(session->first_key), "%s", key);
    while (*end)
        end = &(*end)->next;
    *end = session;
    return session;
}

/*
 * Return whether the lock can join the session. The session must not have
 * ended, must not be known to be in another etcd cluster than the lock's key,
 * and must have room for another hold (rule L8).
 */
static bool can_join(const struct session *session, const struct hf_lock *lock)
{
    return session->stage <= OPEN && session->number > lock->misdirected &&
           session->lock_count < HF_SESSION_HOLDS_MAX &&
           session->bytes + bytes_of(lock) <= RENEWAL_BYTES_MAX;
}

static void assign_session(struct hf_lock *lock)
{
    struct session *session = lock->locks->sessions;
    struct hf_error error;

    while (session && !can_join(session, lock))
        session = session->next;
    if (!session)
        session = new_session(lock->locks, lock->asked.key);
    if (!session) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        finish(lock, &error);
        leave_session(lock);
        return;
    }
    session->lock_count++;
    session->bytes += bytes_of(lock);
    lock->session = session;
    lock->retry_at = (struct hf_time){0};
    lock->stage = JOINING;
}

static void acquire(struct hf_lock *lock)
{
    struct hf_locks *locks = lock->locks;
    struct hf_request *request =
        init_request(locks, &lock->call, HF_REQUEST_ACQUIRE);
    struct hf_span left = hf_time_since(lock->wait_until, now_of(locks));

    /* Each acquisition has a new, random grant id (rule S2). */
    if (locks->sys->random(locks->sys, lock->asked.grant, HF_GRANT_ID_SIZE)) {
        (void)hf_error_set(&request->error, HF_ERR_UNAVAILABLE,
                           "cannot get random bytes");
        finish(lock, &request->error);
        leave_session(lock);
        return;
    }
    memcpy(request->key, lock->asked.key, sizeof(request->key));
    memcpy(request->in.acquire.grant, lock->asked.grant, HF_GRANT_ID_SIZE);
    request->session = lock->session->ref;
    request->in.acquire.mode = lock->asked.mode;
    request->in.acquire.wait_ms = left.ns > 0 ? hf_span_to_ms_up(left) : 0;
    request->in.acquire.holder = locks->options.holder;
    /* We send the WITHDRAW for a cancelled ACQUIRE ourselves. The transport
     * would block while sending it, and so delay the renewals. */
    request->sender_withdraws = true;
    lock->stage = ACQUIRING;
    submit(locks, &lock->call);
}

/*
 * Give up the current acquisition. The arbiter may be granting the key at this
 * very moment, so it is not enough to cancel the call. The lock also sends a
 * WITHDRAW with the grant id of the acquisition, which undoes such a grant
 * (rule L5).
 */
static void begin_withdrawal(struct hf_lock *lock)
{
    cancel(lock->locks, &lock->call);
    hf_holds_remove(&lock->session->holds, &lock->hold);
    lock->stage = WITHDRAWING;
}

/*
 * Start the acquisition over, after its session or its grant was lost (rule
 * L4). Until `wait_until`, there is no limit to such restarts. From then on,
 * each restart is counted in `delays`, and the acquisition fails when that
 * count reaches DELAYS_MAX.
 */
static void restart_acquisition(struct hf_lock *lock)
{
    struct hf_error error;

    if (hf_time_reached(lock->wait_until, now_of(lock->locks)) &&
        ++lock->delays >= DELAYS_MAX) {
        (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                           "sessions keep ending before %s is granted; use a "
                           "longer TTL",
                           lock->asked.key);
        finish(lock, &error);
    }
    begin_withdrawal(lock);
}

/*
 * Mark a held lock as lost. A loss is final (rule S10): `fence_at` does not
 * change again, and the deadline can only move earlier.
 */
static void mark_lost(struct hf_lock *lock, struct hf_time deadline,
                      const struct hf_error *reason)
{
    struct hf_lock_state *state = &lock->state;

    state->deadline = hf_time_min(state->deadline, deadline);
    if (state->is_lost)
        return;
    state->is_lost = true;
    state->fence_at = now_of(lock->locks);
    if (reason)
        state->error = *reason;
    else
        (void)hf_error_set(&state->error, HF_ERR_LOST,
                           "the lock on %s is lost: its lease could not be "
                           "renewed in time, or somebody released it",
                           lock->asked.key);
}

static void copy_lease(struct hf_lock *lock)
{
    const struct hf_lease *lease = &lock->session->lease;

    if (lock->state.is_lost)
        return;
    lock->state.fence_at = hf_deadline_term_at(&lease->deadline);
    lock->state.deadline = hf_deadline_kill_at(&lease->deadline);
    lock->state.in_doubt = lease->in_doubt;
}

static void mark_held(struct hf_lock *lock)
{
    lock->stage = HELD;
    lock->state.is_granted = true;
    lock->state.token = lock->hold.ref.token;
    memcpy(lock->state.session, lock->session->ref.id, HF_SESSION_ID_SIZE);
    copy_lease(lock);
}

/*
 * Stop renewing a session, and mark its held locks as lost; the program must
 * stop using them by `deadline` (rule S9). They are not released here, because
 * only the program knows when it has stopped (rule S11).
 */
static void end_session(struct hf_locks *locks, struct session *session,
                        struct hf_time deadline, const struct hf_error *reason)
{
    session->stage = ENDED;
    for (struct hf_lock *lock = locks->all; lock; lock = lock->next) {
        if (lock->session == session && lock->stage == HELD)
            mark_lost(lock, deadline, reason);
    }
    cancel(locks, &session->call);
}

/* ---- answers for a lock -------------------------------------------------- */

static void handle_grant(struct hf_lock *lock)
{
    const struct hf_request *request = &lock->call.request;
    struct session *session = lock->session;

    session->ref.was_unsure |= request->session.was_unsure;
    hf_holds_add(&session->holds, &lock->hold, request, &session->lease,
                 now_of(lock->locks));
    if (session->stage != OPEN || lock->hold.state != HF_HOLD_CONFIRMED)
        lock->stage = VERIFYING;
    else
        mark_held(lock);
}

static void handle_busy(struct hf_lock *lock)
{
    const struct hf_records *blockers =
        &lock->call.request.out.acquire.blockers;
    struct hf_error error;

    if (blockers->info_count)
        (void)hf_error_set(
            &error, HF_ERR_BUSY, "%s is taken by %s (pid %u) on %s",
            lock->asked.key, blockers->infos->who.program,
            blockers->infos->who.pid, hf_holder_where(&blockers->infos->who));
    else
        (void)hf_error_set(&error, HF_ERR_BUSY, "%s is taken", lock->asked.key);
    finish(lock, &error);
    leave_session(lock);
}

/*
 * Return whether the error means that the service was unavailable, rather than
 * that the service refused the request.
 */
static bool is_outage(const struct hf_error *error)
{
    return hf_err_status(error->code) == hf_err_status(HF_ERR_UNAVAILABLE);
}

/*
 * Return whether the lock should try again after this error. A lock keeps
 * trying through an outage until `wait_until` (rule L1). It gives up at once if
 * the store is sealed, which means that the store grants nothing until an
 * operator intervenes, for example after a loss of data.
 */
static bool should_retry(const struct hf_lock *lock,
                         const struct hf_error *error)
{
    return is_outage(error) && error->code != HF_ERR_SEALED &&
           !hf_time_reached(lock->wait_until, now_of(lock->locks));
}

static void acquire_answered(struct hf_lock *lock)
{
    const struct hf_request *request = &lock->call.request;
    struct session *session = lock->session;

    if (request->answer == HF_ANSWER_GRANTED) {
        handle_grant(lock);
    } else if (request->answer == HF_ANSWER_BUSY) {
        handle_busy(lock);
    } else if (request->answer == HF_ANSWER_LOST) {
        end_session(lock->locks, session, now_of(lock->locks), NULL);
        restart_acquisition(lock);
    } else if (request->is_misdirected &&
               strcmp(session->first_key, lock->asked.key) != 0) {
        lock->misdirected = session->number;
        leave_session(lock);
    } else {
        if (!should_retry(lock, &request->error))
            finish(lock, &request->error);
        if (request->unsettled || is_outage(&request->error))
            begin_withdrawal(lock);
        else
            leave_session(lock);
    }
}

/*
 * Return whether the session of this lock will go on being renewed. That is so
 * if the session is open and has another lock that is held or being acquired.
 */
static bool session_lives_on(const struct hf_lock *lock)
{
    for (const struct hf_lock *other = lock->locks->all; other;
         other = other->next) {
        if (other->session == lock->session && other->stage <= HELD)
            return lock->session->stage == OPEN;
    }
    return false;
}

/* Handle the answer to a release or a withdrawal. */
static void leaving_answered(struct hf_lock *lock)
{
    const struct hf_request *request = &lock->call.request;
    bool has_failed = request->answer == HF_ANSWER_FAILED;

    lock->locks->releases--;
    lock->locks->has_release_failed = has_failed;
    if (lock->is_leaving)
        finish(lock,
               has_failed && lock->stage == RELEASING ? &request->error : NULL);
    /*
     * Pause before the lock sends anything else. After the pause, the lock may
     * repeat this request if it has failed (rule L7), or acquire the key again.
     */
    lock->retry_at = hf_time_add(now_of(lock->locks), RETRY_PAUSE);
    if (!has_failed || !session_lives_on(lock))
        leave_session(lock);
}

/* ---- answers for a session ----------------------------------------------- */

static void opening_answered(struct hf_locks *locks, struct session *session)
{
    const struct hf_request *request = &session->call.request;

    if (request->answer != HF_ANSWER_DONE) {
        session->stage = ENDED;
        session->error = request->error;
    } else if (session->stage == DESCRIBING) {
        locks->is_described = true;
        session->stage = OPENING;
    } else {
        session->stage = OPEN;
        session->ref = request->session;
        /* The deadline counts from when the request was sent (rule S3). */
        hf_lease_begin(&session->lease, request->sent_at,
                       hf_span_ms(request->out.open.ttl_ms), hf_span_ms(-1));
    }
}

/*
 * Act on what a successful renewal says about this lock. If the hold no longer
 * exists, a HELD lock is lost (rule S8), and a VERIFYING lock restarts its
 * acquisition. If the hold exists, a VERIFYING lock becomes HELD, unless the
 * answer came so late that the next renewal is already due (rule S5).
 */
static void check_hold(struct hf_lock *lock)
{
    struct hf_time now = now_of(lock->locks);
    struct hf_error error;

    if (lock->stage == HELD) {
        if (lock->hold.state == HF_HOLD_GONE)
            mark_lost(lock, now, NULL);
    } else if (lock->hold.state == HF_HOLD_GONE) {
        restart_acquisition(lock);
    } else if (lock->hold.state == HF_HOLD_CONFIRMED) {
        mark_held(lock);
    } else if (hf_hold_is_too_slow(&lock->hold, &lock->session->lease,
                                   &error)) {
        finish(lock, &error);
        begin_withdrawal(lock);
    }
}

static bool has_hold(const struct hf_lock *lock, const struct session *session)
{
    return lock->session == session &&
           (lock->stage == HELD || lock->stage == VERIFYING);
}

static void renewal_answered(struct hf_locks *locks, struct session *session)
{
    const struct hf_request *request = &session->call.request;
    struct hf_time now = now_of(locks);

    if (request->answer == HF_ANSWER_LOST) {
        end_session(locks, session, now, NULL);
    } else if (request->revoked) {
        (void)hf_lease_revoke(&session->lease, now);
        end_session(locks, session, hf_lease_next_deadline(&session->lease),
                    &request->error);
    } else if (request->answer != HF_ANSWER_DONE) {
        (void)hf_lease_failed(&session->lease, now);
    } else {
        (void)hf_holds_renewed(&session->holds, request, &session->lease, now);
        for (struct hf_lock *lock = locks->all; lock; lock = lock->next) {
            if (has_hold(lock, session))
                check_hold(lock);
        }
    }
}

/*
 * End the session if its lease is so close to expiry that the program must be
 * told to stop. A renewal that succeeds after that time does not revive the
 * session (rule S10).
 */
static void check_deadline(struct hf_locks *locks, struct session *session)
{
    if (session->stage == OPEN &&
        hf_lease_check_deadline(&session->lease, now_of(locks)))
        end_session(locks, session, HF_TIME_NEVER, NULL);
}

static void dispatch_answer(struct hf_locks *locks,
                            const struct hf_request *request)
{
    for (struct session *session = locks->sessions; session;
         session = session->next) {
        if (request != &session->call.request)
            continue;
        session->call.is_in_flight = false;
        check_deadline(locks, session);
        if (session->stage == OPEN)
            renewal_answered(locks, session);
        else if (session->stage < OPEN)
            opening_answered(locks, session);
        return;
    }
    for (struct hf_lock *lock = locks->all; lock; lock = lock->next) {
        if (request != &lock->call.request)
            continue;
        lock->call.is_in_flight = false;
        if (lock->stage == ACQUIRING)
            acquire_answered(lock);
        else
            leaving_answered(lock);
        return;
    }
}

/* ---- what is due --------------------------------------------------------- */

static void renew(struct hf_locks *locks, struct session *session)
{
    struct hf_hold_ref *listed = calloc(session->lock_count, sizeof(*listed));
    struct hf_request *request =
        init_request(locks, &session->call, HF_REQUEST_RENEW);

    if (!listed) {
        (void)hf_lease_failed(&session->lease, now_of(locks));
        return;
    }
    free(session->listed);
    session->listed = listed;
    hf_holds_list(&session->holds, request, listed);
    request->session = session->ref;
    request->needed_by = hf_lease_next_deadline(&session->lease);
    hf_lease_sent(&session->lease);
    submit(locks, &session->call);
}

static void open_session(struct hf_locks *locks, struct session *session)
{
    struct hf_request *request =
        init_request(locks, &session->call,
                     session->stage == DESCRIBING ? HF_REQUEST_DESCRIBE
                                                  : HF_REQUEST_SESSION_OPEN);

    if (session->stage == OPENING) {
        memcpy(request->key, session->first_key, sizeof(request->key));
        request->in.open.ttl_ms = locks->options.ttl_ms;
    }
    submit(locks, &session->call);
}

static void close_session(struct hf_locks *locks, struct session *session)
{
    cancel(locks, &session->call);
    session->stage = CLOSING;
    init_request(locks, &session->call, HF_REQUEST_SESSION_CLOSE)->session =
        session->ref;
    submit(locks, &session->call);
}

static void run_session(struct hf_locks *locks, struct session *session)
{
    check_deadline(locks, session);
    if (session->stage == CLOSING)
        return;
    if (!session->lock_count) {
        close_session(locks, session);
    } else if (session->call.is_in_flight) {
        if (session->stage == OPEN && session->call.request.is_slow)
            (void)hf_lease_overdue(&session->lease);
    } else if (session->stage < OPEN) {
        open_session(locks, session);
    } else if (session->stage == OPEN &&
               hf_time_reached(session->lease.renew_at, now_of(locks))) {
        renew(locks, session);
    }
}

static void send_release(struct hf_lock *lock)
{
    struct hf_locks *locks = lock->locks;
    struct session *session = lock->session;
    bool withdraws = lock->stage == WITHDRAWING;
    struct hf_request *request =
        init_request(locks, &lock->call,
                     withdraws ? HF_REQUEST_WITHDRAW : HF_REQUEST_RELEASE);

    request->needed_by = hf_deadline_kill_at(&session->lease.deadline);
    hf_request_set_hold(request, withdraws ? &lock->asked : &lock->hold.ref);
    if (!withdraws) {
        request->session = session->ref;
        /*
         * The release of the last lock also closes the session at the arbiter,
         * so no other lock may join the session from now on (rule S12).
         */
        request->in.hold.last = session->lock_count == 1;
        if (request->in.hold.last)
            end_session(locks, session, HF_TIME_NEVER, NULL);
    }
    locks->releases++;
    submit(locks, &lock->call);
}

static bool waits_to_send(const struct hf_lock *lock)
{
    return lock->stage == PLACING ||
           ((lock->stage == RELEASING || lock->stage == WITHDRAWING) &&
            !lock->call.is_in_flight &&
            (lock->locks->releases < RELEASES_MAX ||
             lock->locks->has_release_failed));
}

/*
 * Handle a lock whose session has ended before the lock could send its ACQUIRE:
 * fail the lock, or let it try another session after a pause.
 */
static void handle_failed_join(struct hf_lock *lock)
{
    const struct hf_error *error = &lock->session->error;
    struct hf_time now = now_of(lock->locks);
    bool is_waiting = !hf_time_reached(lock->wait_until, now);
    struct hf_error slow;

    if (error->code && !should_retry(lock, error)) {
        finish(lock, error);
    } else if (!is_waiting && ++lock->delays >= DELAYS_MAX) {
        (void)hf_error_set(&slow, HF_ERR_OVERLOADED,
                           "sessions end before the arbiter has answered; use "
                           "a longer TTL");
        finish(lock, &slow);
    }
    lock->retry_at = hf_time_add(now, RETRY_PAUSE);
    leave_session(lock);
}

static void run_lock(struct hf_lock *lock)
{
    if (waits_to_send(lock) &&
        hf_time_reached(lock->retry_at, now_of(lock->locks))) {
        if (lock->stage == PLACING)
            assign_session(lock);
        else
            send_release(lock);
    }
    if (lock->stage == JOINING && lock->session->stage == OPEN)
        acquire(lock);
    else if (lock->stage == JOINING && lock->session->stage == ENDED)
        handle_failed_join(lock);
    else if ((lock->stage == ACQUIRING || lock->stage == VERIFYING) &&
             lock->session->stage == ENDED)
        restart_acquisition(lock);
    else if (lock->stage == HELD)
        copy_lease(lock);
    /*
     * A VERIFYING lock cannot be used until a renewal has confirmed its grant.
     * So renew now, rather than wait for the next regular renewal.
     */
    else if (lock->stage == VERIFYING && !lock->session->call.is_in_flight &&
             !lock->session->lease.in_doubt)
        renew(lock->locks, lock->session);
}

static void free_finished(struct hf_locks *locks)
{
    for (struct hf_lock **at = &locks->all; *at;) {
        struct hf_lock *lock = *at;

        if (lock->stage != OVER || !lock->is_dropped) {
            at = &lock->next;
            continue;
        }
        *at = lock->next;
        hf_request_clear(&lock->call.request);
        free(lock);
    }
    for (struct session **at = &locks->sessions; *at;) {
        struct session *session = *at;

        if (session->stage != CLOSING || session->call.is_in_flight) {
            at = &session->next;
            continue;
        }
        *at = session->next;
        hf_request_clear(&session->call.request);
        free(session->listed);
        free(session);
    }
}

static void run_sessions(struct hf_locks *locks)
{
    for (struct session *session = locks->sessions; session;
         session = session->next)
        run_session(locks, session);
}

void hf_locks_run(struct hf_locks *locks)
{
    struct hf_transport *transport = locks->transport;
    struct hf_request *request;

    while ((request = transport->ops->next(transport, now_of(locks),
                                           locks->sys->wall(locks->sys))))
        dispatch_answer(locks, request);
    /*
     * Run the sessions first, so that the locks see which sessions have
     * expired. Run them again afterwards, to open and close sessions for the
     * locks that have just joined or left.
     */
    run_sessions(locks);
    for (struct hf_lock *lock = locks->all; lock; lock = lock->next)
        run_lock(lock);
    run_sessions(locks);
    free_finished(locks);
}

struct hf_time hf_locks_wake_at(const struct hf_locks *locks)
{
    struct hf_time at = locks->transport->ops->wake_at(locks->transport);

    for (const struct session *session = locks->sessions; session;
         session = session->next) {
        if (session->stage == OPEN)
            at = hf_time_min(hf_time_min(at, session->lease.renew_at),
                             hf_lease_next_deadline(&session->lease));
    }
    for (const struct hf_lock *lock = locks->all; lock; lock = lock->next) {
        if (waits_to_send(lock))
            at = hf_time_min(at, lock->retry_at);
        if ((lock->stage == OVER && lock->is_dropped) ||
            (lock->session && lock->session->stage == ENDED &&
             lock->stage < HELD))
            return now_of(locks);
    }
    return at;
}

/* ---- the interface ------------------------------------------------------- */

struct hf_locks *hf_locks_new(struct hf_sys *sys,
                              struct hf_transport *transport,
                              const struct hf_locks_options *options)
{
    struct hf_locks *locks = malloc(sizeof(*locks));

    if (locks)
        *locks = (struct hf_locks){
            .sys = sys, .transport = transport, .options = *options};
    return locks;
}

bool hf_locks_is_idle(const struct hf_locks *locks)
{
    return !locks->all && !locks->sessions;
}

void hf_locks_free(struct hf_locks *locks)
{
    hf_assert(!locks || hf_locks_is_idle(locks));
    free(locks);
}

struct hf_lock *hf_locks_acquire(struct hf_locks *locks, const char *key,
                                 enum hf_mode mode, int64_t wait_ms)
{
    struct hf_lock *lock = calloc(1, sizeof(*lock));

    if (!lock)
        return NULL;
    lock->locks = locks;
    snprintf(lock->asked.key, sizeof(lock->asked.key), "%s", key);
    lock->asked.mode = mode;
    lock->wait_until = hf_time_add(now_of(locks), hf_span_ms(wait_ms));
    lock->next = locks->all;
    locks->all = lock;
    return lock;
}

void hf_lock_release(struct hf_lock *lock)
{
    lock->is_leaving = true;
    if (lock->stage == HELD) {
        hf_holds_remove(&lock->session->holds, &lock->hold);
        lock->stage = RELEASING;
    } else if (lock->stage == ACQUIRING || lock->stage == VERIFYING) {
        begin_withdrawal(lock);
    } else if (lock->stage == PLACING || lock->stage == JOINING) {
        finish(lock, NULL);
        leave_session(lock);
    }
}

const struct hf_lock_state *hf_lock_state(const struct hf_lock *lock)
{
    return &lock->state;
}

void hf_lock_forget(struct hf_lock *lock)
{
    hf_assert(lock->state.is_finished);
    lock->is_dropped = true;
}
