/* SPDX-License-Identifier: Apache-2.0 */
/* The first part of a run: the class's rules, the key, and the wait for it. */
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/refusals.h"
#include "cmd/lockrun/busy.h"
#include "cmd/lockrun/limits.h"
#include "cmd/lockrun/naming.h"
#include "cmd/lockrun/run.h"

/* How long to wait for a dying holder to go, and how often to check it. */
#define DYING_LOOK hf_span_ms(500)
enum { DYING_STEP_NS = 3000000 };

/* The first of those in our way, or NULL. */
static struct hf_hold_info *first_blocker(const struct run *run)
{
    const struct hf_records *blockers =
        &hf_session_busy(run->session)->out.acquire.blockers;

    return blockers->info_count ? blockers->infos : NULL;
}

static int64_t wanted_ms(const struct run *run)
{
    const struct lockrun_options *options = run->options;
    int64_t longest = run->rules.wait_max_ms;

    /* The wait was already over when we waited for the dying holder. */
    if (options->is_try || run->has_seen_dying)
        return 0;
    if (options->wait.is_given && options->wait.span.ns != INT64_MAX)
        return hf_span_to_ms_up(options->wait.span);
    /* "forever" means as long as the class allows. */
    return options->wait.is_given || options->watches || options->restarts
               ? longest
               : -1;
}

/* Applies the rules of the class. Returns 0, or an exit status. */
static int choose_key(struct run *run)
{
    struct hf_error error;

    if (limits_judge(run->options, &run->rules,
                     !hf_supports(run->transport, HF_FEATURE_MANY_HOSTS),
                     &error) ||
        naming_key(run->options, &run->program, &run->rules, run->key, &error))
        return run_fail(run, &error);
    say_step(&run->say, "class %s, key %s", run->rules.name, run->key);
    return run_take_signals(run);
}

static int64_t wait_ms(const struct run *run)
{
    return wanted_ms(run) < 0 ? run->rules.wait_default_ms : wanted_ms(run);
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
    struct hf_error error;
    int status;

    run->rules = *hf_session_rules(run->session);
    unlocked_learn(run);
    if (run->options->watches && !run->watch.transport &&
        watch_start(&run->watch, run->sys, &run->store, &error))
        return run_fail(run, &error);
    status = choose_key(run);
    if (status)
        return status;
    if (run->options->expect_every.is_given)
        run_expect(run, false);
    memcpy(want.key, run->key, sizeof(want.key));
    want.wait_ms = wanted_ms(run);
    want.digest = run->rules.digest;
    run->asked_at = run->now;
    if (limits_slots(run->options, &run->rules))
        return begin_slots(run);
    hf_session_acquire(run->session, &want, run->now, run->wall);
    return 0;
}

static int fail_or_go_without(struct run *run, bool *may_run)
{
    enum hf_err err = hf_session_error(run->session)->code;
    struct hf_hold_info outer;
    int status;

    /* Inside the job that holds the key, this is nothing new. */
    if ((err == HF_ERR_FROZEN || err == HF_ERR_QUOTA) &&
        nested_look_up(run, &outer))
        return nested_end(run, &outer);
    status = unlocked_may_start(run)
                 ? choose_key(run)
                 : run_fail(run, hf_session_error(run->session));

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
 * If the holder's lockrun was killed, its guardian is ending the job and the
 * key will be free in a moment. Wait for that, rather than report a holder that
 * is gone before anybody reads the message. True: the holder is dead.
 */
static bool holder_went(struct run *run)
{
    const struct hf_hold_info *first = first_blocker(run);
    struct hf_time limit = hf_time_add(run->now, DYING_LOOK);
    const struct timespec step = {.tv_nsec = DYING_STEP_NS};
    struct hf_hold_info holder;

    /* An arbiter cannot see that a holder is dead. */
    if (run->has_seen_dying || !first || !hf_session_is_local(run->session))
        return false;
    holder = *first;
    while (busy_is_dying(&holder) && !hf_time_reached(limit, run->now)) {
        busy_look(&run->store, run->key, run->sys, &holder);
        if (holder.lease_known && holder.proof == HF_PROOF_DEAD)
            return run->has_seen_dying = true;
        /* Signals that arrive here are handled later. */
        (void)nanosleep(&step, NULL);
        run_turn(run);
    }
    return false;
}

static bool has_waited(const struct run *run)
{
    return wait_ms(run) > 0;
}

/* A key that was made from the command line has hashes, which nobody wants to
 * read. The result is the subject of what busy_describe says about `holder`. */
static const char *name_of_lock(const struct run *run,
                                const struct hf_hold_info *holder)
{
    if (run->options->key)
        return run->key;
    return holder && holder->kind == HF_MIN_HOLD ? "this job"
                                                 : "this job's lock";
}

/* Nobody wants to type such a key either. lockctl ls lists it. */
static void say_refused(const struct run *run, const char *what)
{
    const char *store = hf_store_name(run->options->store).text;
    const char *key = run->slots.count ? run->slots.key : run->key;

    say(&run->say, "%s; nothing was run; for details: lockctl%s%s %s%s", what,
        store ? " --store=" : "", store ? store : "",
        run->options->key ? "show " : "ls", run->options->key ? key : "");
}

static int tell_busy(struct run *run)
{
    const struct hf_request *busy = hf_session_busy(run->session);
    const struct lockrun_options *options = run->options;
    struct hf_hold_info *holder = first_blocker(run);
    uint64_t waiting = busy->out.acquire.blockers.waiting;
    struct hf_hold_info outer;
    struct hf_buf text = HF_BUF_INIT(HF_KEY_SIZE + BUSY_BYTES_MAX);
    bool is_duplicate = busy->out.acquire.is_duplicate;
    /* Cron would mail it, from all hosts but one. */
    bool is_silent = options->skips || (is_duplicate && !isatty(STDERR_FILENO));
    const char *what;

    if (nested_find(run, &outer))
        return nested_end(run, &outer);
    if (!has_waited(run))
        hf_count_refusal(run->transport, run->key);
    run->cause = hf_err_name(HF_ERR_BUSY);
    run->was_refused = !is_duplicate;
    if (run->slots.why_busy)
        (void)hf_buf_printf(&text, "%s: ", run->slots.why_busy);
    (void)hf_buf_printf(&text, "%s ", name_of_lock(run, holder));
    if (holder &&
        (!is_silent || options->on_busy || options->log.index != LOG_TO_NONE)) {
        busy_look(&run->store, run->key, run->sys, holder);
        busy_describe(holder, run->sys, &text);
    } else {
        (void)hf_buf_add_str(&text, "is taken");
    }
    /* Without waiting there is no place in the queue. */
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
    return busy_status(options);
}

/* Leaves the queue. */
static void leave_queue(struct run *run)
{
    hf_session_abandon(run->session, run->now, run->wall);
    run_see_session_out(run);
}

static int leave(struct run *run, int number)
{
    char name[16];

    say_step(&run->say, "got SIG%s while waiting", signal_name(number, name));
    leave_queue(run);
    run->cause = "signal";
    run->ended_by = number;
    return STATUS_SIGNAL + number;
}

/* Called whenever nothing has happened; acts when waiting has begun. Returns 0,
 * or an exit status if --nested ends the run. */
static int look_at_holder(struct run *run)
{
    const struct hf_request *busy = hf_session_busy(run->session);
    bool is_blocked = first_blocker(run) || busy->out.acquire.blockers.waiting;
    struct hf_hold_info outer;

    if (run->knows_holder || run->slots.is_choosing)
        return 0;
    /* So far we only wait for the answer of an arbiter. */
    if (!hf_session_is_local(run->session) && !is_blocked)
        return 0;
    run->knows_holder = true;
    /* Are we about to wait for the lockrun that runs us? */
    if (!nested_find(run, &outer)) {
        say_step(&run->say, "waiting for %s", run->key);
        /* The holder that was found when we joined the queue. */
        if (is_blocked)
            run_event_busy(run, EVENT_WAITING, first_blocker(run));
        return 0;
    }
    leave_queue(run);
    return nested_end(run, &outer);
}

/* The session has no news. Returns 0, or an exit status. */
static int wait_a_while(struct run *run)
{
    bool was_choosing = run->slots.is_choosing;
    int status = slots_tick(run);
    struct hf_time at = slots_wake_at(&run->slots);
    int number;

    if (status || was_choosing != run->slots.is_choosing)
        return status;
    status = look_at_holder(run);
    if (status)
        return status;
    if (run->knows_holder) {
        watch_tick(&run->watch, run->key, run->sys, &run->say);
        at = hf_time_min(at, watch_wake_at(&run->watch));
    }
    run_wait(run, at, -1);
    number = run->late_signal ? run->late_signal : run_take_ending_signal(run);
    return number ? leave(run, number) : 0;
}

/* The class has changed between our look at its rules and our request for the
 * key. */
static bool has_outdated_rules(const struct run *run)
{
    return !run->slots.count &&
           hf_session_error(run->session)->code == HF_ERR_OUTDATED;
}

int run_get_key(struct run *run, bool *is_held)
{
    int status = 0;

    while (!status && !*is_held) {
        switch (run_next_news(run)) {
        case HF_NEWS_READY:
            if (!run->slots.count)
                status = request_key(run);
            run->slots.is_choosing = run->slots.count > 0;
            break;
        case HF_NEWS_GRANTED:
            if (run->slots.count)
                status = slots_granted(run, is_held);
            else
                *is_held = true;
            break;
        case HF_NEWS_BUSY:
            if (run->slots.count ? run->slots.why_busy != NULL
                                 : !holder_went(run))
                return tell_busy(run);
            status = run_open_session(run);
            break;
        case HF_NEWS_PLACE_LOST:
            run_event(run, EVENT_PLACE_LOST);
            say(&run->say,
                "%s: lost the place in the queue because the lease expired "
                "(lockrun was stopped, suspended or could not reach the store "
                "for too long, or the epoch was advanced): queueing again at "
                "the end",
                run_name(run));
            break;
        case HF_NEWS_NONE:
            status = wait_a_while(run);
            break;
        case HF_NEWS_FAILED:
            if (!slots_may_retry(run) && !has_outdated_rules(run))
                return fail_or_go_without(run, is_held);
            status = run_open_session(run);
            break;
        case HF_NEWS_ENDED:
        case HF_NEWS_RELEASED:
        case HF_NEWS_DOUBT:
        case HF_NEWS_RENEWED:
        case HF_NEWS_TERM:
        case HF_NEWS_KILL:
            return run_fail(run, hf_session_error(run->session));
        }
    }
    return status;
}
