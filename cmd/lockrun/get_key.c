/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The first part of a run: gets the rules of the lock's class (such as its TTL
 * and longest wait), chooses the key, and waits for it. The requests go through
 * a *session* (client/session.h) to either a local store or an *arbiter*, a
 * lock server. With --slots, the run instead requests one of several keys,
 * which are called *slots*.
 */
#include "cmd/lockrun/get_key.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "client/refusals.h"
#include "cmd/lockrun/busy.h"
#include "cmd/lockrun/limits.h"
#include "cmd/lockrun/mailed.h"
#include "cmd/lockrun/naming.h"
#include "cmd/lockrun/nested.h"
#include "cmd/lockrun/not_started.h"
#include "cmd/lockrun/once.h"
#include "cmd/lockrun/run.h"
#include "cmd/lockrun/run_event.h"
#include "cmd/lockrun/unlocked.h"

/* How long we wait for a killed holder's job to end, and the interval at which
 * we check. */
#define DYING_WAIT hf_span_ms(500)
enum { DYING_STEP_NS = 3000000 };

/* Returns the first holder or waiter that blocks our request, or NULL. */
static struct hf_hold_info *first_blocker(const struct run *run)
{
    const struct hf_records *blockers =
        &hf_session_busy(run->session)->out.acquire.blockers;

    return blockers->info_count ? blockers->infos : NULL;
}

/* Returns how long the options ask to wait for the key, or -1 if the class's
 * default applies. */
static int64_t requested_wait_ms(const struct run *run)
{
    const struct lockrun_options *options = run->options;
    int64_t longest = run->rules.wait_max_ms;

    /* When we ask again after wait_for_dying_holder, do not wait: the first
     * request has already used up the time to wait. */
    if (options->is_try || run->has_seen_dying)
        return 0;
    if (options->wait.is_given && options->wait.span.ns != INT64_MAX)
        return hf_span_to_ms_up(options->wait.span);
    /* "-w forever", which --restart implies, means as long as the class
     * allows. */
    if (options->wait.is_given || options->restarts)
        return longest;
    return -1;
}

/* Checks the options against the rules of the class, sets run->key, and begins
 * to capture signals. Returns 0 or an exit status. */
static int choose_key(struct run *run)
{
    struct hf_error error;

    if (limits_check(run->options, &run->rules,
                     !hf_supports(run->transport, HF_FEATURE_MANY_HOSTS),
                     &error) ||
        naming_key(run->options, &run->program, &run->rules, run->key, &error))
        return run_fail(run, &error);
    say_step(&run->say, "class %s, key %s", run->rules.name, run->key);
    return run_capture_signals(run);
}

/*
 * Returns how long the next request may wait for the key. A wait of 0 means to
 * try once, without joining the queue. So if the run is meant to wait, the
 * result is at least 1 ms, even if its time to wait is used up.
 */
static int64_t wait_ms(const struct run *run)
{
    int64_t total_ms = requested_wait_ms(run);

    if (total_ms < 0)
        total_ms = run->rules.wait_default_ms;
    if (total_ms == 0)
        return 0;
    return MAX(total_ms - run->spent_wait_ms, 1);
}

static int begin_slots(struct run *run)
{
    struct hf_error error;

    if (slots_init(&run->slots, run->options, &run->rules, run->key, &error))
        return run_fail(run, &error);
    run->slots.until = hf_time_add(run->now, hf_span_ms(wait_ms(run)));
    return 0;
}

static int request_key(struct run *run)
{
    struct hf_session_want want = {.mode = (enum hf_mode)run->options->mode};
    int status;

    run->rules = *hf_session_rules(run->session);
    unlocked_save_rules(run);
    status = choose_key(run);
    if (status)
        return status;
    if (run->options->expect_every.is_given)
        run_expect(run, false);
    memcpy(want.key, run->key, sizeof(want.key));
    want.wait_ms = run->spent_wait_ms ? wait_ms(run) : requested_wait_ms(run);
    want.digest = run->rules.digest;
    once_set_period(run->options, &run->rules, &run->job_run);
    want.run = run->job_run;
    run->asked_at = run->now;
    if (limits_slots(run->options, &run->rules))
        return begin_slots(run);
    hf_session_acquire(run->session, &want, run->now, run->wall);
    return 0;
}

static int fail_or_run_unlocked(struct run *run, bool *may_run)
{
    enum hf_err err = hf_session_error(run->session)->code;
    struct hf_hold_info outer;
    int status;

    /*
     * The store has refused a new hold if an operator has frozen the key or a
     * quota is used up. Existing holds are not affected, and we may be running
     * inside the job of another lockrun that has such a hold on our key. If so,
     * nested_end either runs our command under that hold (as with
     * --nested=join), or reports the nesting as an error.
     */
    if ((err == HF_ERR_FROZEN || err == HF_ERR_QUOTA) &&
        nested_look_up(run, &outer))
        return nested_end(run, &outer);
    if (unlocked_may_start(run))
        status = choose_key(run);
    else
        status = run_fail(run, hf_session_error(run->session));
    *may_run = !run->cause;
    if (*may_run)
        unlocked_begin(run);
    return status;
}

static int busy_status(const struct lockrun_options *options)
{
    if (options->conflict.is_given)
        return (int)options->conflict.number;
    return options->skips ? 0 : hf_err_status(HF_ERR_BUSY);
}

/*
 * Called when the key was refused. If the holder's lockrun has just been
 * killed, its guardian process (job/guardian.h) is ending the job, and the key
 * may be free in a moment. A refusal would then name a holder that is gone
 * before anybody reads the message. So in that case we wait for up to
 * DYING_WAIT. Returns true if the store has confirmed that the holder is dead,
 * so that the caller should ask for the key again.
 */
static bool wait_for_dying_holder(struct run *run)
{
    const struct hf_hold_info *first = first_blocker(run);
    struct hf_time limit = hf_time_add(run->now, DYING_WAIT);
    const struct timespec step = {.tv_nsec = DYING_STEP_NS};
    struct hf_hold_info holder;

    /* Only a local store can see that a holder is dead; an arbiter waits for
     * the lease to expire. */
    if (run->has_seen_dying || !first || !hf_session_is_local(run->session))
        return false;
    holder = *first;
    while (busy_is_dying(&holder) && !hf_time_reached(limit, run->now)) {
        busy_refresh(&run->store, run->key, run->sys, &holder);
        if (holder.lease_known && holder.proof == HF_PROOF_DEAD)
            return run->has_seen_dying = true;
        /* Signals that arrive here are handled later. */
        (void)nanosleep(&step, NULL);
        run_read_clocks(run);
    }
    return false;
}

static bool has_waited(const struct run *run)
{
    return wait_ms(run) > 0;
}

/*
 * Returns the name of the lock for a message such as "NAME is held by ...". The
 * name is the key if the user chose the key. A key that was derived from the
 * command line contains unreadable hashes, so we return "this job's lock"
 * instead.
 */
static const char *name_of_lock(const struct run *run)
{
    return run->options->key ? run->key : "this job's lock";
}

/*
 * Prints that the key was refused, with a lockctl command that shows details.
 * For a key that was derived from the command line we suggest `lockctl ls`,
 * because such a key is too long to type.
 */
static void say_refused(const struct run *run, const char *what)
{
    const char *store = hf_store_name(run->options->store).text;
    const char *key = run->slots.count ? run->slots.key : run->key;

    say(&run->say, "%s; nothing was run; for details: lockctl%s%s %s%s", what,
        store ? " --store=" : "", store ? store : "",
        run->options->key ? "show " : "ls", run->options->key ? key : "");
}

static void report_busy(struct run *run)
{
    const struct hf_request *busy = hf_session_busy(run->session);
    const struct lockrun_options *options = run->options;
    struct hf_hold_info *holder = first_blocker(run);
    uint64_t waiting = busy->out.acquire.blockers.waiting;
    struct hf_buf text = HF_BUF_INIT(HF_KEY_SIZE + BUSY_BYTES_MAX);
    bool is_silent = options->skips;
    const char *what;

    run->was_refused = true;
    if (run->slots.why_busy)
        (void)hf_buf_printf(&text, "%s: ", run->slots.why_busy);
    (void)hf_buf_printf(&text, "%s ", name_of_lock(run));
    if (holder &&
        (!is_silent || options->on_busy || options->log.index != LOG_TO_NONE)) {
        busy_refresh(&run->store, run->key, run->sys, holder);
        busy_describe(holder, run->sys, &text);
    } else {
        (void)hf_buf_add_str(&text, "is taken");
    }
    /* A request that did not wait had no place in the queue, so report only how
     * many others are waiting. */
    if (waiting && !has_waited(run))
        (void)hf_buf_printf(&text, "; %" PRIu64 " waiting", waiting);
    else if (waiting && busy->out.acquire.position == 1)
        (void)hf_buf_add_str(&text, "; gave up waiting (next in line)");
    else if (waiting)
        (void)hf_buf_printf(&text,
                            "; gave up waiting (number %" PRIu64 " in line)",
                            busy->out.acquire.position);

    what = text.data ? text.data : run->key;
    run_set_reason(run, what);
    if (is_silent)
        say_step(&run->say, "%s is taken", run->key);
    else
        say_refused(run, what);
    run_event_busy(run, EVENT_BUSY, holder);
    hooks_busy(run, holder, what, busy_status(options));
    hf_buf_clear(&text);
}

/*
 * Report a duplicate only on a terminal. If many hosts have the same cron line,
 * all but one of them are duplicates, and cron would mail our message from each
 * of those hosts. But if the earlier run was that of another job, this job is
 * not run anywhere, and somebody must be told.
 */
static void report_duplicate(struct run *run)
{
    const struct hf_acquire_out *answer =
        &hf_session_busy(run->session)->out.acquire;
    const struct lockrun_options *options = run->options;
    struct hf_hold_info earlier = once_earlier_run(answer, run->wall);
    struct hf_buf text = HF_BUF_INIT(HF_KEY_SIZE + BUSY_BYTES_MAX);
    const char *what;

    (void)hf_buf_printf(&text, "%s ", options->key ? run->key : "this job");
    once_describe_duplicate(&run->job_run, answer, &text);
    what = text.data ? text.data : run->key;
    run_set_reason(run, what);
    if (answer->is_other_job || (!options->skips && isatty(STDERR_FILENO)))
        say(&run->say,
            "%s; nothing was run; --once-per=off runs it all the same", what);
    else
        say_step(&run->say, "%s", what);
    run_event_busy(run, EVENT_BUSY, &earlier);
    hooks_busy(run, &earlier, what, busy_status(options));
    hf_buf_clear(&text);
}

/* Ends a run that has not got its key. Returns the exit status. */
static int skip_job(struct run *run)
{
    struct hf_hold_info outer;

    if (nested_find(run, &outer))
        return nested_end(run, &outer);
    if (!has_waited(run))
        hf_count_refusal(run->transport, run->key);
    run->cause = hf_err_name(HF_ERR_BUSY);
    if (hf_session_busy(run->session)->out.acquire.is_duplicate)
        report_duplicate(run);
    else
        report_busy(run);
    if (is_output_outside_lock())
        say(&run->say,
            "%s was skipped, but the rest of the line (after | or >) ran "
            "without the lock, and may have emptied a file; lock the whole "
            "line with lockrun -c 'LINE'",
            run_name(run));
    return busy_status(run->options);
}

static void leave_queue(struct run *run)
{
    hf_session_abandon(run->session, run->now, run->wall);
    run_wait_for_session_end(run);
}

static int end_wait_by_signal(struct run *run, int number)
{
    char name[16];

    say_step(&run->say, "got SIG%s while waiting", signal_name(number, name));
    leave_queue(run);
    run->cause = "signal";
    run->ended_by = number;
    return STATUS_SIGNAL + number;
}

/*
 * Checks who holds the key. The check is made only once, as soon as we know
 * that we have to wait. If we run inside the job that holds the key, this
 * function leaves the queue and calls nested_end; otherwise it reports the
 * wait. Returns 0, or an exit status that ends the run.
 */
static int check_holder_once(struct run *run)
{
    const struct hf_request *busy = hf_session_busy(run->session);
    bool is_blocked = first_blocker(run) || busy->out.acquire.blockers.waiting;
    struct hf_hold_info outer;

    if (run->has_begun_waiting || run->slots.is_choosing)
        return 0;
    /* The arbiter has not yet named a holder or waiter that blocks us, so we
     * are merely waiting for its answer. */
    if (!hf_session_is_local(run->session) && !is_blocked)
        return 0;
    run->has_begun_waiting = true;
    /* Keep waiting, unless we run inside the job that holds the key. That job
     * waits for us, so our wait would never end. */
    if (!nested_find(run, &outer)) {
        say_step(&run->say, "waiting for %s", run->key);
        /* Report the holder that blocked us when we joined the queue. */
        if (is_blocked)
            run_event_busy(run, EVENT_WAITING, first_blocker(run));
        return 0;
    }
    leave_queue(run);
    return nested_end(run, &outer);
}

/*
 * Called when the session has nothing to report. Does the periodic work of
 * --slots and --verbose, and then sleeps until something happens. Returns 0 or
 * an exit status.
 */
static int wait_for_event(struct run *run)
{
    bool was_choosing = run->slots.is_choosing;
    int status = slots_tick(run);
    struct hf_time at = slots_wake_at(&run->slots);
    int number;

    if (status || was_choosing != run->slots.is_choosing)
        return status;
    status = check_holder_once(run);
    if (status)
        return status;
    if (run->has_begun_waiting && run->options->is_verbose) {
        watch_tick(&run->watch, &run->store, run->key, run->sys, &run->say);
        at = hf_time_min(at, run->watch.next_at);
    }
    run_wait(run, at, -1);
    number = run->late_signal ? run->late_signal : run_take_ending_signal(run);
    return number ? end_wait_by_signal(run, number) : 0;
}

/* Whether the request failed because the class was changed after we had read
 * its rules. */
static bool has_outdated_rules(const struct run *run)
{
    return hf_session_error(run->session)->code == HF_ERR_OUTDATED;
}

/*
 * Prepares to request the key again under the new rules of the class. The time
 * already spent is deducted from the time to wait, and a search for a slot
 * begins anew.
 */
static void drop_outdated_request(struct run *run)
{
    run->spent_wait_ms +=
        hf_span_to_ms_up(hf_time_since(run->now, run->asked_at));
    slots_end_turns(run);
    run->slots = (struct slots){.count = 0};
}

/* Whether an answer of "busy" ends the run. If this returns false, the caller
 * asks for a key again, with a new session. That happens while we search for a
 * slot, and after we have waited for the job of a killed holder to end. */
static bool gives_up_when_busy(struct run *run)
{
    if (run->slots.count)
        return run->slots.why_busy != NULL;
    return !wait_for_dying_holder(run);
}

int run_get_key(struct run *run, bool *is_held)
{
    int status = 0;

    run->spent_wait_ms = 0;
    while (!status && !*is_held) {
        switch (run_next_session_event(run)) {
        case HF_SESSION_READY:
            if (!run->slots.count)
                status = request_key(run);
            run->slots.is_choosing = run->slots.count > 0;
            break;
        case HF_SESSION_GRANTED:
            if (run->slots.count)
                status = slots_granted(run, is_held);
            else
                *is_held = true;
            break;
        case HF_SESSION_BUSY:
            if (gives_up_when_busy(run))
                return skip_job(run);
            status = run_open_session(run);
            break;
        case HF_SESSION_PLACE_LOST:
            run_event(run, EVENT_PLACE_LOST);
            say(&run->say,
                "%s: lost the place in the queue because the lease expired "
                "(lockrun was stopped, suspended or could not reach the store "
                "for too long, or the epoch was advanced): queueing again at "
                "the end",
                run_name(run));
            break;
        case HF_SESSION_NO_EVENT:
            status = wait_for_event(run);
            break;
        case HF_SESSION_FAILED:
            if (has_outdated_rules(run))
                drop_outdated_request(run);
            else if (!slots_may_retry(run))
                return fail_or_run_unlocked(run, is_held);
            status = run_open_session(run);
            break;
        case HF_SESSION_ENDED:
        case HF_SESSION_RELEASED:
        case HF_SESSION_DOUBT:
        case HF_SESSION_RENEWED:
        case HF_SESSION_TERM:
        case HF_SESSION_KILL:
            return run_fail(run, hf_session_error(run->session));
        }
    }
    return status;
}
