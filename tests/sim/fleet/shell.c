/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated shell of lockrun's state machine; see shell.h. */
#include "tests/sim/fleet/shell.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/lockrun/fsm/fsm.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/once.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/proxy.h"
#include "tests/sim/fleet/task.h"

struct process {
    struct fsm fsm;
    struct run *run;
    struct run fresh; /* what *run was before the first run */
    struct machine *machine;
    /* The run has opened the store and has not finished. The checker knows of
     * it only during this time. */
    bool is_active;
    bool is_clean; /* The run knows that it leaves nothing in the store. */
    int64_t job_ends_at;
    struct hf_result result; /* what has really become of the job */
};

#define SAY(process, format, ...)                                              \
    world_log(DETAIL_STORY, (process)->machine->name, "line %zu " format,      \
              (process)->run->line->plan->part, ##__VA_ARGS__)

static const struct hf_error *error_of(const struct process *process)
{
    return hf_session_error(process->fsm.session);
}

static void read_clocks(struct process *process)
{
    fsm_set_time(&process->fsm, machine_steady(process->machine),
                 machine_wall(process->machine));
}

static void wait_until(struct process *process, struct hf_time at,
                       int64_t limit)
{
    task_wait(MIN(limit, machine_when(process->machine, at)));
    read_clocks(process);
}

static bool call(struct process *process, struct hf_request *request)
{
    bool is_done =
        transport_call(process->machine, process->fsm.transport, request);

    read_clocks(process);
    return is_done;
}

/* Deliver a pending SIGTERM. Returns whether there was one. */
static bool take_signal(struct process *process)
{
    if (!process->run->has_sigterm)
        return false;
    process->run->has_sigterm = false;
    fsm_signal(&process->fsm, SIGTERM);
    return true;
}

/* ---- getting the key ----------------------------------------------------- */

static void prepare(struct process *process)
{
    struct run *run = process->run;

    process->fresh.random = run->random;
    *run = process->fresh;
    process->is_clean = false;
    once_begin(run);
    run->job_run.is_expected = run->line->plan->is_expected;
    fsm_prepared(&process->fsm, hf_sim_random_next(&run->random));
}

static void open_store(struct process *process)
{
    if (!process->is_active)
        checker_key_requested(process->run);
    process->is_active = true;
    fsm_set_transport(
        &process->fsm,
        transport_new(process->machine, http_client_new(process->run->host)));
}

static void open_session(struct process *process)
{
    struct hf_sys *sys = &process->machine->sys;
    struct hf_session_options options = {.ttl_ms = 0};

    snprintf(options.holder.host, sizeof(options.holder.host), "%s",
             process->machine->name);
    (void)sys->random(sys, options.random, sizeof(options.random));
    fsm_open_session(&process->fsm, &options);
}

static bool has_saved_rules(const struct process *process)
{
    return !strcmp(process->run->host->open_rules.name,
                   process->fsm.options->class_name);
}

static void choose_key(struct process *process)
{
    struct run *run = process->run;
    const struct hf_key_placeholders words = {.command_path = run->line->key,
                                              .user = "0",
                                              .host = process->machine->name};

    if (run->line->plan->class == CLASS_NAMED)
        hf_assert(
            !hf_key_expand(process->fsm.rules.key, &words, run->key, NULL));
    if (run->wait || run->line->plan->class == CLASS_NAMED)
        SAY(process, "asks for %s", run->key);
    fsm_set_key(&process->fsm, run->key);
    fsm_set_job_run(&process->fsm, &run->job_run);
}

static void send_expect(struct process *process)
{
    struct hf_request request;

    fsm_expect_request(&process->fsm, &request);
    if (!call(process, &request) && !task_is_killed())
        checker_refused(process->run, &request.error);
    hf_request_clear(&request);
}

static void list_slots(struct process *process)
{
    struct fsm *fsm = &process->fsm;
    struct hf_request list;
    bool is_done;

    slots_list_request(&fsm->slots, &list);
    is_done = call(process, &list) &&
              !slots_filter_list(&fsm->slots, &list, &list.error);
    if (!task_is_killed())
        fsm_slots_listed(fsm, &list, is_done ? NULL : &list.error);
    hf_request_clear(&list);
}

static void wait_for_event(struct process *process)
{
    if (!take_signal(process))
        wait_until(process, fsm_wake_at(&process->fsm), NEVER);
}

static void sleep_jitter(struct process *process)
{
    task_sleep(process->fsm.delay.ns);
}

static void save_rules(struct process *process)
{
    process->run->host->open_rules = process->fsm.rules;
}

static void forget_rules(struct process *process)
{
    if (has_saved_rules(process))
        process->run->host->open_rules = (struct hf_class){.name = ""};
}

static void recall_rules(struct process *process)
{
    if (has_saved_rules(process))
        fsm_set_rules(&process->fsm, &process->run->host->open_rules);
}

static void report_place_lost(struct process *process)
{
    /* An arbiter ends a session if the session's first write to etcd was lost.
     * The run had no place in the queue then, and lockrun just asks again. */
    if (!process->fsm.has_begun_waiting &&
        paths_fault_free_since() > process->run->asked_at) {
        SAY(process, "has lost its session, and asks again");
        return;
    }
    SAY(process, "has lost its place in the queue");
    checker_lease_failed(process->run, "has lost its place in the queue");
}

static void report_retry(struct process *process)
{
    SAY(process, "tries again: %s", error_of(process)->text);
    checker_refused(process->run, error_of(process));
    /* The failed session may have left a request behind. */
    checker_stray_request(process->run->line, true);
}

static void report_signal(struct process *process)
{
    checker_job_ends(process->run);
}

static void report_busy(struct process *process)
{
    const struct hf_acquire_out *answer =
        &hf_session_busy(process->fsm.session)->out.acquire;

    process->is_clean = true;
    if (answer->is_duplicate) {
        SAY(process, "is a duplicate of a run on %s", answer->earlier.host);
        once_duplicate(process->run, &answer->earlier);
    } else {
        SAY(process, "finds its key taken");
        checker_key_busy(process->run);
    }
}

static void report_error(struct process *process)
{
    SAY(process, "fails: %s", process->fsm.error.text);
    checker_refused(process->run, &process->fsm.error);
    checker_gives_up(process->run, &process->fsm.error);
}

/* ---- the job ------------------------------------------------------------- */

static void report_unlocked(struct process *process)
{
    SAY(process, "runs without a lock: %s", error_of(process)->text);
    checker_job_unlocked(process->run, error_of(process));
    process->run->deadline = NEVER;
}

static void write_state(struct process *process)
{
    struct run *run = process->run;
    struct hf_time kill_at =
        hf_deadline_kill_at(hf_session_deadline(process->fsm.session));

    /* machine_when would move a deadline that has passed to the present. */
    if (run->is_unlocked || world.now >= process->job_ends_at ||
        hf_time_reached(kill_at, process->fsm.now))
        return;
    run->deadline = machine_when(process->machine, kill_at);
    promise_made_to(run);
}

/*
 * Return whether the start has failed, because a signal came first, the
 * guardian finds the lease about to expire, or the command is not installed on
 * this host.
 */
static bool fails_to_start(struct process *process)
{
    struct fsm *fsm = &process->fsm;

    if (take_signal(process))
        return true;
    if (hf_time_reached(fsm_deadlines(fsm).term_at, fsm->now)) {
        checker_lease_failed(process->run, "gets its key too late to start");
        fsm_abort(fsm, hf_err_status(HF_ERR_LOST), "exec");
    } else if (one_in(&process->run->random, 16)) {
        fsm_abort(fsm, 127, "exec");
    }
    return fsm->phase != PHASE_STARTING;
}

static void start_job(struct process *process)
{
    struct run *run = process->run;

    memcpy(run->key, process->fsm.key, sizeof(run->key));
    if (fails_to_start(process)) {
        SAY(process, "has its key, but cannot be started");
        process->result =
            (struct hf_result){.ending = HF_ENDING_NOT_STARTED,
                               .status = (uint32_t)process->fsm.outcome.status};
        checker_job_not_started(run);
        return;
    }
    run->token = run->is_unlocked ? 0 : process->fsm.outcome.job_token;
    SAY(process, "starts, with token %u:%" PRIu64 "%s",
        hf_token_epoch(run->token), hf_token_revision(run->token),
        run->is_shared ? ", shared" : "");
    checker_job_starts(run);
    process->result = (struct hf_result){.ending = HF_ENDING_EXIT,
                                         .status = one_in(&run->random, 8)};
    process->job_ends_at =
        world.now + between(&run->random, MS, run->line->plan->job_max);
    write_state(process);
    fsm_job_started(&process->fsm);
}

static void watch_job(struct process *process)
{
    const struct job_end end = {.status = (int)process->result.status};
    int64_t wall_offset = process->machine->wall_offset;

    if (world.now >= process->job_ends_at) {
        fsm_job_ended(&process->fsm, &end);
        return;
    }
    checker_job_goes_on(process->run);
    wait_until(process, fsm_wake_at(&process->fsm),
               MIN(process->job_ends_at, world.now + SECOND));
    if (process->machine->wall_offset != wall_offset)
        fsm_clock_was_set(&process->fsm);
    /*
     * If the machine was paused until after the deadline, the job may write
     * before lockrun can kill it.
     */
    if (world.now > process->run->deadline && !task_is_killed())
        checker_job_writes(process->run);
}

static void signal_job(struct process *process, const char *name)
{
    SAY(process, "gets %s: %s", name, error_of(process)->text);
    if (process->result.ending != HF_ENDING_LOST)
        checker_job_stopped(process->run, error_of(process));
    process->result =
        (struct hf_result){.ending = HF_ENDING_LOST,
                           .status = (uint32_t)hf_err_status(HF_ERR_LOST)};
}

/* The job ignores SIGTERM, which is the worst case. */
static void terminate_job(struct process *process)
{
    signal_job(process, "SIGTERM");
}

static void kill_job(struct process *process)
{
    signal_job(process, "SIGKILL");
    process->job_ends_at = world.now;
}

static void report_outcome(struct process *process)
{
    struct run *run = process->run;

    if (process->result.ending == HF_ENDING_EXIT)
        checker_job_writes(run);
    run->result = process->result;
    promise_waived(run, run->token);
    checker_job_ends(run);
}

static void record_job_gone(struct process *process)
{
    once_job_ends(process->run, &process->result, false);
}

static void report_release(struct process *process)
{
    struct run *run = process->run;
    bool is_released = !error_of(process)->code;
    bool is_confirmed =
        run->line->may_stop_until < run->asked_at &&
        paths_promised_since(run->host, MAY_REFUSE) <= run->asked_at;

    SAY(process, "has ended, and %s",
        is_released ? "has released its key" : "could not release its key");
    if (!is_released)
        checker_lease_failed(run, "cannot release its key");
    once_job_ends(run, &process->result, is_confirmed);
    process->is_clean = is_released && !run->is_unlocked &&
                        process->result.ending != HF_ENDING_LOST;
}

/* ---- the end ------------------------------------------------------------- */

static void disconnect(const struct fsm *fsm, struct hf_session *session,
                       struct hf_transport *transport)
{
    hf_session_free(session, fsm->now, fsm->wall);
    if (transport)
        transport->ops->close(transport);
}

/* End the run. Sessions are left to be freed only if the process was killed. */
static void finish(struct process *process)
{
    const struct fsm *fsm = &process->fsm;

    disconnect(fsm, fsm->session, fsm->transport);
    if (process->is_clean && process->run->stage == RUN_FINISHING)
        proxy_note_finished(process->run);
    /* checker_killed has already allowed for what a killed client leaves. */
    checker_client_exits(process->run, process->is_clean || task_is_killed());
    process->is_active = false;
}

static void report_restart(struct process *process)
{
    SAY(process, "restarts in %.1f s", seconds(process->fsm.delay.ns));
}

/*
 * The actions that are missing here print a message, or concern what is not
 * simulated: a local store, nested lockruns, the guardian and --max-run.
 */
static void (*const performers[ACTION_EXIT + 1])(struct process *) = {
    [ACTION_WAIT] = wait_for_event,
    [ACTION_PAUSE] = wait_for_event,
    [ACTION_REPORT_PLACE_LOST] = report_place_lost,
    [ACTION_REPORT_ERROR] = report_error,
    [ACTION_PREPARE] = prepare,
    [ACTION_SLEEP_JITTER] = sleep_jitter,
    [ACTION_OPEN_STORE] = open_store,
    [ACTION_OPEN_SESSION] = open_session,
    [ACTION_SAVE_RULES] = save_rules,
    [ACTION_FORGET_RULES] = forget_rules,
    [ACTION_RECALL_RULES] = recall_rules,
    [ACTION_CHOOSE_KEY] = choose_key,
    [ACTION_SEND_EXPECT] = send_expect,
    [ACTION_LIST_SLOTS] = list_slots,
    [ACTION_REPORT_RETRY] = report_retry,
    [ACTION_REPORT_SIGNAL] = report_signal,
    [ACTION_REPORT_BUSY] = report_busy,
    [ACTION_REPORT_UNLOCKED] = report_unlocked,
    [ACTION_START_JOB] = start_job,
    [ACTION_WATCH_JOB] = watch_job,
    [ACTION_WRITE_STATE] = write_state,
    [ACTION_TERMINATE_JOB] = terminate_job,
    [ACTION_KILL_JOB] = kill_job,
    [ACTION_REPORT_OUTCOME] = report_outcome,
    [ACTION_RECORD_JOB_GONE] = record_job_gone,
    [ACTION_REPORT_RELEASE] = report_release,
    [ACTION_FINISH] = finish,
    [ACTION_REPORT_RESTART] = report_restart,
};

void lockrun(struct run *run)
{
    const struct line_plan *plan = run->line->plan;
    const struct lockrun_options options = {
        .class_name = fleet.classes[plan->class].name,
        .mode = run->is_shared ? HF_SHARED : HF_EXCLUSIVE,
        .ttl = {.is_given = true, .duration = {plan->ttl}},
        .wait = {.is_given = true, .duration = {run->wait}},
        .jitter = {.is_given = run->jitter > 0, .duration = {run->jitter}},
        .slots = {.is_given = plan->slots > 0, .number = plan->slots},
        .expect_every = {.is_given = plan->is_expected,
                         .duration = {3600 * SECOND}},
        .restarts = plan->restarts,
    };
    struct process process = {
        .run = run, .fresh = *run, .machine = run->host->machine};
    enum action action = ACTION_NONE;

    fsm_init(&process.fsm, &options);
    while (action != ACTION_EXIT && !task_is_killed()) {
        read_clocks(&process);
        action = fsm_next(&process.fsm);
        if (performers[action])
            performers[action](&process);
    }
    if (process.is_active)
        finish(&process);
}
