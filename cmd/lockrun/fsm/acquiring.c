/* SPDX-License-Identifier: Apache-2.0 */
/* The phases from CONNECTING to GRANTED, in which a run gets its key. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/session/fail_open.h"
#include "cmd/lockrun/fsm/steps.h"
#include "cmd/lockrun/options/limits.h"

/* A hypervisor's pause can stop all clocks of this machine. Only the next
 * renewal then reveals that the lease has expired, so it must come soon. */
#define RENEW_WITHIN hf_duration_ms(5000)
/* After no arbiter has answered, the next attempt follows after a random time
 * between this and twice this. */
enum { RETRY_MS = 500 };
/* A job starts without a lock only after trying for this long, however short
 * its time to wait is. */
#define FAIL_OPEN_AFTER hf_duration_ms(10000)

bool fsm_is_acquiring(const struct fsm *fsm)
{
    return fsm->phase == PHASE_READING_RULES ||
           fsm->phase == PHASE_CHOOSING_SLOT || fsm->phase == PHASE_ASKING;
}

struct hf_hold_info *fsm_first_blocker(const struct fsm *fsm)
{
    const struct hf_records *blockers =
        &hf_session_busy(fsm->session)->out.acquire.blockers;

    return blockers->info_count ? blockers->infos : NULL;
}

/* ---- the time to wait ---------------------------------------------------- */

/* Returns how long the run may wait in all. */
static int64_t total_wait_ms(const struct fsm *fsm)
{
    const struct lockrun_options *options = fsm->options;

    /* When we ask again after fsm_holder_died, do not wait: the first
     * request has already used up the time to wait. */
    if (options->is_try || fsm->has_seen_dying)
        return 0;
    if (options->wait.is_given && options->wait.duration.ns != INT64_MAX)
        return hf_duration_to_ms_up(options->wait.duration);
    /* "-w forever", which --restart implies, means as long as the class
     * allows. */
    if (options->wait.is_given || options->restarts)
        return fsm->rules.name[0] ? fsm->rules.wait_max_ms : INT64_MAX;
    return fsm->rules.wait_default_ms;
}

bool fsm_waits(const struct fsm *fsm)
{
    return total_wait_ms(fsm) > 0;
}

/* Returns the one deadline for all that the run waits for before its job. */
static struct hf_time wait_until(const struct fsm *fsm)
{
    return hf_time_add(fsm->began_at, hf_duration_ms(total_wait_ms(fsm)));
}

/* A run that tries only once leaves its requests their usual timeouts. */
static void limit_requests(struct fsm *fsm)
{
    fsm->transport->wait_until.ns = fsm_waits(fsm) ? wait_until(fsm).ns : 0;
}

static int64_t remaining_wait_ms(const struct fsm *fsm)
{
    return total_wait_ms(fsm) -
           hf_time_since(fsm->now, fsm->began_at).ns / 1000000;
}

/*
 * Returns how long the next request may wait for the key. A wait of 0 means to
 * try once, without joining the queue. So if the run is meant to wait, the
 * result is at least 1 ms, even if its time to wait is used up.
 */
static int64_t wait_ms(const struct fsm *fsm)
{
    return fsm_waits(fsm) ? MAX(remaining_wait_ms(fsm), 1) : 0;
}

/* ---- the request --------------------------------------------------------- */

void fsm_step_connecting(struct fsm *fsm)
{
    fsm->has_tried_store = true;
    fsm_free_session(fsm);
    if (!hf_time_reached(fsm->resume_at, fsm->now))
        fsm_emit(fsm, ACTION_WAIT);
    else if (!fsm->transport)
        fsm_emit(fsm, ACTION_OPEN_STORE);
    else
        fsm_emit(fsm, ACTION_OPEN_SESSION);
}

void fsm_open_session(struct fsm *fsm, const struct hf_session_options *given)
{
    const struct lockrun_options *options = fsm->options;
    struct hf_session_options with = *given;
    struct hf_error error;

    /* Opening the store can switch the steady clock to another of the kernel's
     * clocks, so the time to wait cannot count from an earlier reading. */
    fsm->began_at = hf_time_min(fsm->began_at, fsm->now);
    limit_requests(fsm);
    with.renew_within = RENEW_WITHIN;
    with.ttl_ms =
        options->ttl.is_given ? hf_duration_to_ms_up(options->ttl.duration) : 0;
    with.grace.ns = options->grace.is_given ? options->grace.duration.ns : -1;
    snprintf(with.class_name, sizeof(with.class_name), "%s",
             options->class_name);
    fsm->session = hf_session_new(fsm->transport, &with);
    if (fsm->session) {
        fsm_move(fsm, PHASE_READING_RULES);
        return;
    }
    (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory for the session");
    fsm_fail(fsm, &error);
}

static void handle_rules(struct fsm *fsm)
{
    if (fsm->slots.count) {
        fsm_move(fsm, PHASE_CHOOSING_SLOT);
        return;
    }
    fsm->rules = *hf_session_rules(fsm->session);
    limit_requests(fsm);
    if (hf_supports(fsm->transport, HF_FEATURE_FAIL_OPEN))
        fsm_emit(fsm, fsm->rules.fails_open ? ACTION_SAVE_RULES
                                            : ACTION_FORGET_RULES);
    fsm_emit(fsm, ACTION_CHOOSE_KEY);
    fsm_emit(fsm, ACTION_CAPTURE_SIGNALS);
    if (fsm->is_delayed)
        fsm_emit(fsm, ACTION_CHECK_LINE);
    if (fsm->options->expect_every.is_given)
        fsm_emit(fsm, ACTION_SEND_EXPECT);
    fsm_move(fsm, PHASE_NAMING);
}

static void request_key(struct fsm *fsm, struct hf_session_want *want)
{
    memcpy(want->key, fsm->key, sizeof(want->key));
    want->digest = fsm->rules.digest;
    hf_session_acquire(fsm->session, want, fsm->now, fsm->wall);
    fsm_move(fsm, PHASE_ASKING);
}

void fsm_step_naming(struct fsm *fsm)
{
    struct hf_session_want want = {
        .mode = (enum hf_mode)fsm->options->mode,
        .wait_ms = wait_ms(fsm),
    };
    struct hf_error error;

    if (!fsm_apply_schedule(fsm))
        return;
    want.run = fsm->job_run;
    fsm->asked_at = fsm->now;
    if (!limits_slots(fsm->options, &fsm->rules)) {
        request_key(fsm, &want);
    } else if (slots_init(&fsm->slots, fsm->options, &fsm->rules, fsm->key,
                          &error)) {
        fsm_fail(fsm, &error);
    } else {
        fsm->slots.random = fsm->random;
        fsm->slots.until = wait_until(fsm);
        fsm_move(fsm, PHASE_CHOOSING_SLOT);
    }
}

/* ---- slots --------------------------------------------------------------- */

/* Requests a slot, without joining its queue, or else pauses. */
static void choose_slot(struct fsm *fsm, const struct hf_request *list)
{
    struct hf_session_want want = {.wait_ms = 0, .run = fsm->job_run};
    bool has_chosen = slots_choose(&fsm->slots, list, fsm->now);

    fsm_set_key(fsm, fsm->slots.chosen_key);
    if (has_chosen) {
        request_key(fsm, &want);
        return;
    }
    if (!fsm->has_begun_waiting)
        fsm_emit(fsm, ACTION_REPORT_WAITING_FOR_SLOT);
    fsm->has_begun_waiting = true;
    fsm_emit(fsm, ACTION_WAIT);
}

void fsm_slots_listed(struct fsm *fsm, const struct hf_request *list,
                      const struct hf_error *error)
{
    if (!error) {
        choose_slot(fsm, list);
    } else if (slots_wait_after_error(&fsm->slots, error->code, fsm->now)) {
        fsm_emit(fsm, ACTION_WAIT);
    } else {
        fsm_fail(fsm, error);
    }
}

/* ---- waiting ------------------------------------------------------------- */

/* Whether we have just learned that we have to wait for the key. */
static bool begins_to_wait(const struct fsm *fsm)
{
    if (fsm->has_begun_waiting || fsm->phase != PHASE_ASKING)
        return false;
    /* Until an arbiter has named a holder or waiter that blocks us, we are
     * merely waiting for its answer. */
    return hf_session_is_local(fsm->session) || fsm_first_blocker(fsm) ||
           hf_session_busy(fsm->session)->out.acquire.blockers.waiting;
}

static void handle_no_event(struct fsm *fsm)
{
    if (fsm->phase == PHASE_CHOOSING_SLOT &&
        hf_time_reached(fsm->slots.poll_at, fsm->now)) {
        fsm_emit(fsm, ACTION_LIST_SLOTS);
        return;
    }
    if (begins_to_wait(fsm)) {
        fsm->has_begun_waiting = true;
        /* Keep waiting, unless we run inside the job that holds the key. That
         * job waits for us, so our wait would never end. */
        fsm_emit(fsm, ACTION_FIND_OUTER);
        fsm_emit(fsm, ACTION_REPORT_WAITING);
    }
    fsm_emit(fsm, ACTION_WAIT);
}

static void leave_queue(struct fsm *fsm)
{
    hf_session_abandon(fsm->session, fsm->now, fsm->wall);
    fsm_move(fsm, PHASE_LEAVING);
}

void fsm_end_wait(struct fsm *fsm, int number)
{
    fsm->action_count = 0;
    fsm->outcome.status = STATUS_SIGNAL + number;
    fsm->outcome.cause = "signal";
    fsm->outcome.ended_by = number;
    fsm_emit(fsm, ACTION_REPORT_SIGNAL);
    if (fsm_is_acquiring(fsm))
        leave_queue(fsm);
    else
        fsm_move(fsm, PHASE_ENDING);
}

void fsm_outer_found(struct fsm *fsm)
{
    fsm->action_count = 0;
    if (fsm->phase == PHASE_ASKING)
        leave_queue(fsm);
    else if (fsm->outcome.late_signal)
        fsm_end_wait(fsm, fsm->outcome.late_signal);
    else
        fsm_emit(fsm, ACTION_JOIN_OUTER);
}

void fsm_step_leaving(struct fsm *fsm)
{
    if (!fsm_await_session_end(fsm))
        return;
    if (fsm->outcome.ended_by)
        fsm_move(fsm, PHASE_ENDING);
    else if (fsm->outcome.late_signal)
        fsm_end_wait(fsm, fsm->outcome.late_signal);
    else
        fsm_emit(fsm, ACTION_JOIN_OUTER);
}

/* ---- the answer ---------------------------------------------------------- */

static void handle_busy(struct fsm *fsm)
{
    const struct hf_request *busy = hf_session_busy(fsm->session);

    if (fsm->slots.count && !fsm->slots.why_busy) {
        fsm_move(fsm, PHASE_CONNECTING);
        return;
    }
    /* The holder may be a run that the outage has stopped. */
    if ((fsm->is_delayed || busy->may_pass) &&
        !busy->out.acquire.is_duplicate && fsm_delay(fsm))
        return;
    /* Only a local store can see that a holder is dead; an arbiter waits for
     * the lease to expire. */
    if (!fsm->slots.count && !fsm->has_seen_dying && fsm_first_blocker(fsm) &&
        hf_session_is_local(fsm->session))
        fsm_emit(fsm, ACTION_AWAIT_DYING_HOLDER);
    fsm_emit(fsm, ACTION_FIND_OUTER);
    fsm_move(fsm, PHASE_REFUSED);
}

void fsm_holder_died(struct fsm *fsm)
{
    fsm->action_count = 0;
    fsm->has_seen_dying = true;
    fsm_move(fsm, PHASE_CONNECTING);
}

static int busy_status(const struct lockrun_options *options)
{
    if (options->conflict.is_given)
        return (int)options->conflict.number;
    return options->skips ? 0 : hf_err_status(HF_ERR_BUSY);
}

void fsm_step_refused(struct fsm *fsm)
{
    fsm->outcome.was_refused =
        !hf_session_busy(fsm->session)->out.acquire.is_duplicate;
    fsm_abort(fsm, busy_status(fsm->options), hf_err_name(HF_ERR_BUSY));
    fsm_emit(fsm, ACTION_REPORT_BUSY);
}

/* Whether the job may start without a lock, provided that its class allows it.
 */
static bool could_start_unlocked(const struct fsm *fsm)
{
    return fsm_can_fail_open(fsm) && !fsm->has_seen_refusal &&
           hf_fail_open_may_start(fsm->session, fsm->has_begun_waiting);
}

static void handle_failure(struct fsm *fsm)
{
    enum hf_err err = hf_session_error(fsm->session)->code;

    if (hf_failure_of(err) != HF_FAILURE_OUTAGE)
        fsm->has_seen_refusal = true;
    if (hf_supports(fsm->transport, HF_FEATURE_FAIL_OPEN) &&
        hf_fail_open_is_withdrawn(fsm->session))
        fsm_emit(fsm, ACTION_FORGET_RULES);
    /* The class was changed after we had read its rules. Ask again under the
     * new rules; a search for a slot begins anew. */
    if (err == HF_ERR_OUTDATED) {
        fsm->slots = (struct slots){.count = 0};
        fsm_move(fsm, PHASE_CONNECTING);
        return;
    }
    if (fsm->slots.count &&
        slots_wait_after_error(&fsm->slots, err, fsm->now)) {
        fsm_emit(fsm, ACTION_REPORT_RETRY);
        fsm_move(fsm, PHASE_CONNECTING);
        return;
    }
    /*
     * The store has refused a new hold if an operator has frozen the key or a
     * quota is used up. Existing holds are not affected, and we may be running
     * inside the job of another lockrun that has such a hold on our key. If so,
     * nested_end either runs our command under that hold (as with
     * --nested=join), or reports the nesting as an error.
     */
    if (err == HF_ERR_FROZEN || err == HF_ERR_QUOTA)
        fsm_emit(fsm, ACTION_LOOK_UP_OUTER);
    if (could_start_unlocked(fsm) && !fsm->rules.name[0])
        fsm_emit(fsm, ACTION_RECALL_RULES);
    fsm_move(fsm, PHASE_FAILED);
}

/* Whether the failure of the session may pass by itself. An arbiter may become
 * reachable at any moment, as when this host has just booted. That includes an
 * arbiter that answers, but is overloaded or cannot use its store. */
static bool may_pass(const struct fsm *fsm)
{
    enum hf_err err = hf_session_error(fsm->session)->code;

    return hf_err_is_outage(err) ||
           (err == HF_ERR_OVERLOADED && !hf_session_is_too_slow(fsm->session));
}

static bool is_delaying_freeze(const struct fsm *fsm)
{
    return hf_session_error(fsm->session)->code == HF_ERR_FROZEN &&
           hf_session_busy(fsm->session)->may_pass;
}

/* Whether -w covers the failure of the session. An operator may also unseal a
 * store at any moment. */
static bool waits_for_arbiter(const struct fsm *fsm)
{
    return (may_pass(fsm) || is_delaying_freeze(fsm) ||
            hf_session_error(fsm->session)->code == HF_ERR_SEALED) &&
           hf_supports(fsm->transport, HF_FEATURE_MANY_HOSTS) &&
           fsm->options->wait.is_given && remaining_wait_ms(fsm) > 2 * RETRY_MS;
}

/* A line waits through all that keeps the service from granting. After a power
 * cut, the first arbiter may have a wrong clock, which also fails the
 * handshake.
 */
static bool may_delay(const struct fsm *fsm)
{
    enum hf_err err = hf_session_error(fsm->session)->code;

    return may_pass(fsm) || is_delaying_freeze(fsm) || err == HF_ERR_NOSPACE ||
           err == HF_ERR_NOMEM || err == HF_ERR_CLOCK ||
           err == HF_ERR_UNVERIFIED ||
           (err == HF_ERR_DENIED && hf_session_busy(fsm->session)->may_pass);
}

void fsm_step_failed(struct fsm *fsm)
{
    bool fails_open = could_start_unlocked(fsm) && fsm->rules.fails_open;
    struct hf_time open_at = hf_time_add(fsm->began_at, FAIL_OPEN_AFTER);

    if (fails_open && hf_time_reached(open_at, fsm->now)) {
        fsm_emit(fsm, ACTION_CHOOSE_KEY);
        fsm_emit(fsm, ACTION_CAPTURE_SIGNALS);
        fsm_move(fsm, PHASE_FAILING_OPEN);
    } else if (fails_open || waits_for_arbiter(fsm)) {
        int64_t pause_ms = RETRY_MS + (int64_t)(fsm->random % RETRY_MS);

        fsm->resume_at = hf_time_add(fsm->now, hf_duration_ms(pause_ms));
        fsm_emit(fsm, ACTION_CAPTURE_SIGNALS);
        fsm_emit(fsm, ACTION_REPORT_RETRY);
        fsm_move(fsm, PHASE_CONNECTING);
    } else if (may_delay(fsm) && fsm_delay(fsm)) {
        fsm_emit(fsm, ACTION_REPORT_RETRY);
    } else {
        fsm_give_up(fsm, hf_session_error(fsm->session));
    }
}

void fsm_step_failing_open(struct fsm *fsm)
{
    fsm->protection = PROTECTION_UNLOCKED;
    fsm_emit(fsm, ACTION_REPORT_UNLOCKED);
    fsm_move(fsm, PHASE_STARTING);
}

void fsm_step_granted(struct fsm *fsm)
{
    fsm->protection = PROTECTION_HELD;
    fsm_move(fsm, PHASE_STARTING);
}

void fsm_step_acquiring(struct fsm *fsm)
{
    switch (fsm_session_event(fsm)) {
    case HF_SESSION_NO_EVENT:
        handle_no_event(fsm);
        break;
    case HF_SESSION_READY:
        handle_rules(fsm);
        break;
    case HF_SESSION_GRANTED:
        fsm_move(fsm, PHASE_GRANTED);
        break;
    case HF_SESSION_BUSY:
        handle_busy(fsm);
        break;
    case HF_SESSION_PLACE_LOST:
        fsm_emit(fsm, ACTION_REPORT_PLACE_LOST);
        break;
    case HF_SESSION_FAILED:
        handle_failure(fsm);
        break;
    case HF_SESSION_ENDED:
    case HF_SESSION_RELEASED:
    case HF_SESSION_DOUBT:
    case HF_SESSION_RENEWED:
    case HF_SESSION_TERM:
    case HF_SESSION_KILL:
        fsm_fail(fsm, hf_session_error(fsm->session));
        break;
    }
}
