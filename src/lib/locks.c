/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives the sessions of the library's locks; see locks.h. "Rule L1" and the
 * like refer to docs/protocol.md.
 */
#include "lib/locks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/session/session.h"

enum { LATE_LOSSES_MAX = 5 };
#define RETRY_PAUSE hf_duration_ms(1000)

struct hf_lock {
    struct hf_lock *next;
    struct hf_locks *locks;
    struct hf_session_want want;
    struct hf_time wait_until;
    struct hf_lock_state state;
    struct hf_session *session; /* NULL before and between acquisitions */
    /* When to begin the next acquisition, or HF_TIME_NEVER if none is planned.
     */
    struct hf_time begin_at;
    /* How often an acquisition has lost its lease after `wait_until`. */
    unsigned late_losses;
    bool is_leaving; /* hf_lock_release has been called */
    bool is_dropped; /* hf_lock_forget has been called */
};

struct hf_locks {
    struct hf_sys *sys;
    struct hf_transport *transport;
    struct hf_locks_options options;
    struct hf_lock *all;
};

static struct hf_time now_of(const struct hf_locks *locks)
{
    return locks->sys->steady(locks->sys);
}

static struct hf_wall wall_of(const struct hf_locks *locks)
{
    return locks->sys->wall(locks->sys);
}

/* Record the result of a lock; `error` is NULL for success. */
static void finish(struct hf_lock *lock, const struct hf_error *error)
{
    lock->state.is_finished = true;
    lock->begin_at = HF_TIME_NEVER;
    if (error && !lock->state.is_lost)
        lock->state.error = *error;
}

/* ---- acquiring ----------------------------------------------------------- */

static void begin_acquisition(struct hf_lock *lock)
{
    struct hf_locks *locks = lock->locks;
    struct hf_time now = now_of(locks);
    struct hf_duration left = hf_time_since(lock->wait_until, now);
    struct hf_session_options options = {
        .ttl_ms = locks->options.ttl_ms,
        .grace = {-1},
        .holder = locks->options.holder,
    };
    struct hf_error error;

    memcpy(options.class_name, locks->options.class_name,
           sizeof(options.class_name));
    if (locks->sys->random(locks->sys, options.random,
                           sizeof(options.random))) {
        (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                           "cannot get random bytes");
        finish(lock, &error);
        return;
    }
    lock->begin_at = HF_TIME_NEVER;
    lock->want.wait_ms = left.ns > 0 ? hf_duration_to_ms_up(left) : 0;
    lock->session = hf_session_new_in_library(locks->transport, &options,
                                              &lock->want, now, wall_of(locks));
    if (!lock->session) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        finish(lock, &error);
    }
}

static void handle_busy(struct hf_lock *lock)
{
    const struct hf_records *blockers =
        &hf_session_busy(lock->session)->out.acquire.blockers;
    struct hf_error error;

    if (blockers->info_count)
        (void)hf_error_set(
            &error, HF_ERR_BUSY, "%s is taken by %s (pid %u) on %s",
            lock->want.key, blockers->infos->who.program,
            blockers->infos->who.pid, hf_holder_host(&blockers->infos->who));
    else
        (void)hf_error_set(&error, HF_ERR_BUSY, "%s is taken", lock->want.key);
    finish(lock, &error);
}

/*
 * Return whether the error means that the service is unavailable for a while. A
 * sealed store does not count, because it grants nothing until an operator
 * intervenes.
 */
static bool is_outage(const struct hf_error *error)
{
    return hf_err_status(error->code) == hf_err_status(HF_ERR_UNAVAILABLE) &&
           error->code != HF_ERR_SEALED;
}

/*
 * Plan another acquisition, or give up. A lock keeps trying until `wait_until`,
 * both through an outage (rule L1) and after the loss of its lease (rule L4).
 * After that time it tolerates a few more losses, so that a try does too.
 */
static void handle_failure(struct hf_lock *lock)
{
    struct hf_error error = *hf_session_error(lock->session);
    struct hf_time now = now_of(lock->locks);
    bool is_waiting = !hf_time_reached(lock->wait_until, now);
    bool retries = is_waiting && is_outage(&error) &&
                   !hf_session_is_too_slow(lock->session);

    if (error.code == HF_ERR_LOST) {
        retries = is_waiting || ++lock->late_losses < LATE_LOSSES_MAX;
        (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                           "sessions keep ending before %s is granted; use a "
                           "longer TTL",
                           lock->want.key);
    }
    if (retries)
        lock->begin_at = hf_time_add(now, RETRY_PAUSE);
    else
        finish(lock, &error);
}

/* ---- holding ------------------------------------------------------------- */

static void copy_lease(struct hf_lock *lock)
{
    const struct hf_deadline *deadline = hf_session_deadline(lock->session);

    lock->state.fence_at = hf_deadline_term_at(deadline);
    lock->state.deadline = hf_deadline_kill_at(deadline);
    lock->state.in_doubt = hf_session_in_doubt(lock->session);
}

static void mark_held(struct hf_lock *lock)
{
    lock->state.is_granted = true;
    lock->state.token = hf_session_token(lock->session);
    snprintf(lock->state.session, sizeof(lock->state.session), "%s",
             hf_session_id(lock->session));
}

/*
 * Mark a held lock as lost, with at most `grace` left to stop. A loss is final
 * (rule S10): `fence_at` does not change again, and the deadline can only move
 * earlier.
 */
static void mark_lost(struct hf_lock *lock, struct hf_duration grace)
{
    struct hf_lock_state *state = &lock->state;
    struct hf_time now = now_of(lock->locks);

    state->deadline = hf_time_min(state->deadline, hf_time_add(now, grace));
    if (state->is_lost)
        return;
    state->is_lost = true;
    state->fence_at = now;
    state->error = *hf_session_error(lock->session);
    if (state->error.code != HF_ERR_LOST)
        (void)hf_error_set(&state->error, HF_ERR_LOST,
                           "the lock on %s is lost: its lease could not be "
                           "renewed in time, or somebody released it",
                           lock->want.key);
}

/* ---- events -------------------------------------------------------------- */

static void handle_event(struct hf_lock *lock, enum hf_session_event event)
{
    switch (event) {
    case HF_SESSION_GRANTED:
        mark_held(lock);
        break;
    case HF_SESSION_BUSY:
        handle_busy(lock);
        break;
    case HF_SESSION_FAILED:
        handle_failure(lock);
        break;
    case HF_SESSION_TERM:
        mark_lost(lock, hf_session_deadline(lock->session)->grace);
        break;
    case HF_SESSION_KILL:
        mark_lost(lock, hf_duration_ms(0));
        break;
    case HF_SESSION_RELEASED:
        if (hf_session_was_not_held(lock->session))
            mark_lost(lock, hf_duration_ms(0));
        finish(lock, hf_session_error(lock->session));
        break;
    case HF_SESSION_ENDED:
        finish(lock, NULL);
        break;
    case HF_SESSION_NO_EVENT:
    case HF_SESSION_READY:
    case HF_SESSION_PLACE_LOST:
    case HF_SESSION_DOUBT:
    case HF_SESSION_RENEWED:
        break;
    }
}

static void follow_session(struct hf_lock *lock)
{
    enum hf_session_event event;

    while ((event = hf_session_next(lock->session, now_of(lock->locks),
                                    wall_of(lock->locks))))
        handle_event(lock, event);
    if (lock->state.is_granted && !lock->state.is_lost && !lock->is_leaving)
        copy_lease(lock);
    if (hf_session_is_over(lock->session)) {
        hf_session_free(lock->session, now_of(lock->locks),
                        wall_of(lock->locks));
        lock->session = NULL;
    }
}

static void run_each_lock(struct hf_locks *locks)
{
    for (struct hf_lock **at = &locks->all; *at;) {
        struct hf_lock *lock = *at;

        if (lock->session)
            follow_session(lock);
        if (!lock->session && hf_time_reached(lock->begin_at, now_of(locks)))
            begin_acquisition(lock);
        if (lock->session || !lock->is_dropped) {
            at = &lock->next;
            continue;
        }
        *at = lock->next;
        free(lock);
    }
}

/* Give an answered request to the session that has sent it. */
static void pass_answer(struct hf_locks *locks,
                        const struct hf_request *request)
{
    struct hf_time now = now_of(locks);
    struct hf_wall wall = wall_of(locks);

    for (struct hf_lock *lock = locks->all; lock; lock = lock->next) {
        if (lock->session &&
            hf_session_take_answer(lock->session, request, now, wall)) {
            follow_session(lock);
            return;
        }
    }
}

void hf_locks_run(struct hf_locks *locks)
{
    struct hf_transport *transport = locks->transport;
    const struct hf_request *request;

    while ((request =
                transport->ops->next(transport, now_of(locks), wall_of(locks))))
        pass_answer(locks, request);
    run_each_lock(locks);
}

struct hf_time hf_locks_wake_at(const struct hf_locks *locks)
{
    struct hf_time at = locks->transport->ops->wake_at(locks->transport);

    for (const struct hf_lock *lock = locks->all; lock; lock = lock->next) {
        if (lock->session)
            at = hf_time_min(at, hf_session_wake_at(lock->session));
        else
            at = hf_time_min(at,
                             lock->is_dropped ? now_of(locks) : lock->begin_at);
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
    return !locks->all;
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
    snprintf(lock->want.key, sizeof(lock->want.key), "%s", key);
    lock->want.mode = mode;
    lock->wait_until = hf_time_add(now_of(locks), hf_duration_ms(wait_ms));
    lock->begin_at = now_of(locks);
    lock->next = locks->all;
    locks->all = lock;
    return lock;
}

void hf_lock_release(struct hf_lock *lock)
{
    const struct hf_locks *locks = lock->locks;

    if (lock->is_leaving || lock->state.is_finished)
        return;
    lock->is_leaving = true;
    if (lock->state.is_granted)
        hf_session_release(lock->session, now_of(locks), wall_of(locks));
    else if (lock->begin_at.ns == HF_TIME_NEVER.ns)
        hf_session_abandon(lock->session, now_of(locks), wall_of(locks));
    else
        finish(lock, NULL);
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
