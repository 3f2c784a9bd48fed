/* SPDX-License-Identifier: Apache-2.0 */
/* The requests and messages with which a run gets its key; see get_key.h. */
#include "cmd/lockrun/acquire/get_key.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "base/duration.h"
#include "client/local/refusals.h"
#include "cmd/lockrun/acquire/nested.h"
#include "cmd/lockrun/holder/busy.h"
#include "cmd/lockrun/holder/naming.h"
#include "cmd/lockrun/holder/place.h"
#include "cmd/lockrun/messages/mailed.h"
#include "cmd/lockrun/messages/system_log.h"
#include "cmd/lockrun/options/limits.h"
#include "cmd/lockrun/options/once.h"
#include "cmd/lockrun/run/run_event.h"

/* How long we wait for a killed holder's job to end, and the interval at which
 * we check. */
#define DYING_WAIT hf_duration_ms(500)
#define DYING_STEP hf_duration_ms(3)

void run_choose_key(struct run *run)
{
    struct hf_job_run job_run = run->fsm.job_run;
    char key[HF_KEY_SIZE];
    struct hf_error error;
    struct place place =
        place_find(run->sys, run->fsm.transport, run->options, &run->fsm.rules);

    place.may_start_too_late = run->may_start_too_late;
    if (limits_check(run->options, &run->fsm.rules, &place, &error) ||
        naming_key(run->options, &run->program, &run->fsm.rules, key, &error)) {
        fsm_fail(&run->fsm, &error);
        return;
    }
    if (place.is_default_store && isatty(STDERR_FILENO))
        say(&run->say,
            "this lock covers only this machine; under cron, class %s needs "
            "an enrolled host, or \"store: local\" in " HF_CONFIG_FILE,
            run->fsm.rules.name);
    once_set_period(run->options, &run->fsm.rules, &job_run);
    fsm_set_key(&run->fsm, key);
    fsm_set_job_run(&run->fsm, &job_run);
    say_step(&run->say, "class %s, key %s", run->fsm.rules.name, key);
}

/* With --verbose, names the holder that makes us wait. It may be NULL. */
static void say_holder(const struct run *run, const struct hf_hold_info *holder)
{
    struct hf_buf text = HF_BUF_INIT(BUSY_BYTES_MAX);

    if (!holder || !run->options->is_verbose)
        return;
    busy_describe(holder, run->sys, &text);
    say(&run->say, "waiting: %s %s", run->fsm.key,
        text.data ? text.data : "is held");
    hf_buf_clear(&text);
}

/* ---- slots --------------------------------------------------------------- */

void run_list_slots(struct run *run)
{
    const struct hf_hold_info *outer;
    struct hf_request list;
    struct hf_error error;
    bool has_failed;

    slots_list_request(&run->fsm.slots, &list);
    has_failed = run_call(run, &list, &error) ||
                 slots_filter_list(&run->fsm.slots, &list, &error);
    /* The call may have been long, and its failure may end the run. */
    run_take_signal(run);
    if (run->fsm.phase != PHASE_CHOOSING_SLOT) {
        hf_request_clear(&list);
        return;
    }
    /* Check whether we run inside a job that already holds one of these slots.
     * We must not wait then: if the job in each slot waited for a further slot,
     * none of the jobs would ever end. */
    outer =
        has_failed || run->fsm.has_begun_waiting ? NULL : nested_among(&list);
    if (outer) {
        run->outer = *outer;
        fsm_set_key(&run->fsm, outer->key);
        fsm_outer_found(&run->fsm);
    } else {
        fsm_slots_listed(&run->fsm, &list, has_failed ? &error : NULL);
    }
    hf_request_clear(&list);
}

void run_report_waiting_for_slot(struct run *run)
{
    const struct hf_hold_info *blocker = &run->fsm.slots.blocker;

    say_step(&run->say, "waiting for a slot of %s", run->fsm.slots.key);
    say_holder(run, blocker->key[0] ? blocker : NULL);
    run_event_busy(run, EVENT_WAITING, blocker->key[0] ? blocker : NULL);
}

/* ---- waiting ------------------------------------------------------------- */

void run_wait_for_store(struct run *run)
{
    run_wait(run, HF_TIME_NEVER);
    run_take_signal(run);
}

void run_find_outer(struct run *run)
{
    if (nested_find(run, &run->outer))
        fsm_outer_found(&run->fsm);
}

void run_look_up_outer(struct run *run)
{
    if (nested_look_up(run, &run->outer))
        fsm_outer_found(&run->fsm);
}

void run_join_outer(struct run *run)
{
    nested_end(run, &run->outer);
}

void run_report_waiting(struct run *run)
{
    const struct hf_hold_info *holder = fsm_first_blocker(&run->fsm);

    say_step(&run->say, "waiting for %s", run->fsm.key);
    say_holder(run, holder);
    /* Report the holder that blocked us when we joined the queue. */
    if (holder ||
        hf_session_busy(run->fsm.session)->out.acquire.blockers.waiting)
        run_event_busy(run, EVENT_WAITING, holder);
}

void run_report_place_lost(struct run *run)
{
    /* A lease can also expire while the request for a free key is delayed. */
    if (!run->fsm.has_begun_waiting) {
        say_step(&run->say, "the lease has expired; asking again");
        return;
    }
    run_event(run, EVENT_PLACE_LOST);
    say(&run->say,
        "%s: lost the place in the queue because the lease expired "
        "(lockrun was stopped, suspended or could not reach the store "
        "for too long, or the epoch was advanced): queueing again at "
        "the end",
        run_name(run));
}

void run_report_retry(struct run *run)
{
    say_step(&run->say, "%s; trying again",
             hf_session_error(run->fsm.session)->text);
}

void run_report_delay(struct run *run)
{
    char text[HF_KEY_SIZE + HF_ERROR_TEXT_MAX + 100];
    const struct lockrun_options *options = run->options;
    const char *name =
        options->full_key[0] ? options->full_key : options->job_name;
    struct hf_duration left =
        hf_time_since(run->fsm.delayed_until, run->fsm.now);
    const struct hf_error *cause = hf_session_error(run->fsm.session);
    struct hf_holder who = {.program = ""};

    naming_holder(options, &run->program, &who);
    snprintf(
        text, sizeof(text), "%s is delayed for up to %s: %s",
        *name ? name : who.program,
        hf_duration_print(hf_duration_ms(left.ns / 1000000000 * 1000)).text,
        cause->code && cause->code != HF_ERR_BUSY
            ? cause->text
            : "a run from before an outage still has the lock");
    (void)system_log_write(LOG_WARNING, text);
}

void run_report_signal(struct run *run)
{
    char name[16];

    say_step(&run->say, "got SIG%s while waiting",
             signal_name(run->fsm.outcome.ended_by, name));
}

/* ---- a refusal ----------------------------------------------------------- */

/*
 * Reads the record *info from the store again, in order to learn the state of
 * its lease. *info stays unchanged if the store does not answer or no longer
 * has the record. Each call opens a second connection to the store, so call
 * this only after the key has been refused.
 */
static void refresh_holder(struct run *run, struct hf_hold_info *info)
{
    struct hf_request request;

    run_show_key(run, &request);
    for (size_t i = 0; i < request.out.records.info_count; i++) {
        if (request.out.records.infos[i].kind == info->kind &&
            memcmp(request.out.records.infos[i].who.grant, info->who.grant,
                   sizeof(info->who.grant)) == 0)
            *info = request.out.records.infos[i];
    }
    hf_request_clear(&request);
}

/*
 * Called when the key was refused. If the holder's lockrun has just been
 * killed, its guardian process (process/guardian.h) is ending the job, and the
 * key may be free in a moment. A refusal would then name a holder that is gone
 * before anybody reads the message. So in that case we wait for up to
 * DYING_WAIT.
 */
void run_await_dying_holder(struct run *run)
{
    struct hf_time limit = hf_time_add(run->fsm.now, DYING_WAIT);
    struct hf_hold_info holder = *fsm_first_blocker(&run->fsm);

    while (run->fsm.phase == PHASE_REFUSED && busy_is_dying(&holder) &&
           !hf_time_reached(limit, run->fsm.now)) {
        refresh_holder(run, &holder);
        if (holder.lease_known && holder.proof == HF_PROOF_DEAD) {
            fsm_holder_died(&run->fsm);
            return;
        }
        (void)run_wait_for(run, -1, 0, hf_time_add(run->fsm.now, DYING_STEP));
    }
}

/*
 * Returns the name of the lock for a message such as "NAME is held by ...". The
 * name is the key if the user chose the key. A key that was derived from the
 * command line contains unreadable hashes, so we return "this job's lock"
 * instead.
 */
static const char *name_of_lock(const struct run *run)
{
    return run_is_named(run) ? run->fsm.key : "this job's lock";
}

/*
 * Prints that the key was refused, with a lockctl command that shows details.
 * For a key that was derived from the command line we suggest `lockctl ls`,
 * because such a key is too long to type.
 */
static void say_refused(const struct run *run, const char *what)
{
    const char *store = hf_store_name(run->options->store).text;
    const char *key = run->fsm.slots.count ? run->fsm.slots.key : run->fsm.key;

    say(&run->say, "%s; nothing was run; for details: lockctl%s%s %s%s", what,
        store ? " --store=" : "", store ? store : "",
        run_is_named(run) ? "show " : "ls", run_is_named(run) ? key : "");
}

/* Whether our line is skipped because it still runs on another host. All hosts
 * with the line are, so only that one says so. */
static bool is_told_elsewhere(const struct run *run,
                              const struct hf_hold_info *holder)
{
    return holder && holder->is_foreign && holder->who.run.started_ms &&
           run->fsm.schedule.last_ms && run->fsm.job_run.period_ms &&
           !run->options->key;
}

static void report_busy(struct run *run)
{
    const struct hf_request *busy = hf_session_busy(run->fsm.session);
    const struct lockrun_options *options = run->options;
    struct hf_hold_info *holder = fsm_first_blocker(&run->fsm);
    uint64_t waiting = busy->out.acquire.blockers.waiting;
    struct hf_buf text = HF_BUF_INIT(HF_KEY_SIZE + BUSY_BYTES_MAX);
    bool is_silent = options->skips || is_told_elsewhere(run, holder);
    const char *what;

    if (run->fsm.slots.why_busy)
        (void)hf_buf_printf(&text, "%s: ", run->fsm.slots.why_busy);
    (void)hf_buf_printf(&text, "%s ", name_of_lock(run));
    if (holder &&
        (!is_silent || options->on_busy || options->log.index != LOG_TO_NONE)) {
        refresh_holder(run, holder);
        busy_describe(holder, run->sys, &text);
    } else {
        (void)hf_buf_add_str(&text, "is taken");
    }
    /* A request that did not wait had no place in the queue, so report only how
     * many others are waiting. */
    if (waiting && !fsm_waits(&run->fsm))
        (void)hf_buf_printf(&text, "; %" PRIu64 " waiting", waiting);
    else if (waiting && busy->out.acquire.position == 1)
        (void)hf_buf_add_str(&text, "; gave up waiting (next in line)");
    else if (waiting)
        (void)hf_buf_printf(&text,
                            "; gave up waiting (number %" PRIu64 " in line)",
                            busy->out.acquire.position);

    what = text.data ? text.data : run->fsm.key;
    run_set_reason(run, what);
    if (is_silent)
        say_step(&run->say, "%s is taken", run->fsm.key);
    else
        say_refused(run, what);
    run_event_busy(run, EVENT_BUSY, holder);
    hooks_busy(&run->hooks, holder, what, run->fsm.outcome.status);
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
        &hf_session_busy(run->fsm.session)->out.acquire;
    const struct lockrun_options *options = run->options;
    struct hf_hold_info earlier = once_earlier_run(answer, run->fsm.wall);
    struct hf_buf text = HF_BUF_INIT(HF_KEY_SIZE + BUSY_BYTES_MAX);
    int64_t due_ms = run->fsm.job_run.scheduled_ms;
    /* Lines of different times may share a --key to exclude each other. */
    bool may_be_other_line =
        options->key && due_ms &&
        answer->earlier.run.started_ms >= due_ms + HF_PERIOD_MINUTE;
    const char *what;

    (void)hf_buf_printf(&text, "%s ",
                        run_is_named(run) ? run->fsm.key : "this job");
    once_describe_duplicate(options, &run->fsm.job_run, answer, &text);
    what = text.data ? text.data : run->fsm.key;
    run_set_reason(run, what);
    if (once_is_other_job(options, answer) || may_be_other_line ||
        (!options->skips && isatty(STDERR_FILENO)))
        say(&run->say,
            "%s; nothing was run; --once-per=off runs it all the same", what);
    else
        say_step(&run->say, "%s", what);
    run_event_busy(run, EVENT_BUSY, &earlier);
    hooks_busy(&run->hooks, &earlier, what, run->fsm.outcome.status);
    hf_buf_clear(&text);
}

void run_report_busy(struct run *run)
{
    if (!fsm_waits(&run->fsm))
        hf_count_refusal(run->fsm.transport, run->fsm.key);
    if (hf_session_busy(run->fsm.session)->out.acquire.is_duplicate)
        report_duplicate(run);
    else
        report_busy(run);
    if (is_output_outside_lock())
        say(&run->say,
            "%s was skipped, but the rest of the line (after | or >) ran "
            "without the lock, and may have emptied a file; lock the whole "
            "line with lockrun -c 'LINE'",
            run_name(run));
}
