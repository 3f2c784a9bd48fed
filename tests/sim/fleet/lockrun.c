/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated lockrun; see lockrun.h. */
#include "tests/sim/fleet/lockrun.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/fail_open.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/once.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/task.h"

struct process {
    struct run *run;
    struct machine *machine;
    struct hf_transport *transport;
    struct hf_session *session;
    /* The rules of the lock's class. The name is empty until they are known. */
    struct hf_class rules;
    bool has_seen_holder;
};

#define SAY(process, format, ...)                                              \
    world_log(DETAIL_STORY, (process)->machine->name, "line %zu " format,      \
              (process)->run->line->plan->part, ##__VA_ARGS__)
#define NOW(process)                                                           \
    machine_steady((process)->machine), machine_wall((process)->machine)

static const struct hf_error *error_of(const struct process *process)
{
    return hf_session_error(process->session);
}

/*
 * Wait for the next event of the session. Returns "no event" in three cases:
 * the time `until` has come, the process is killed, or the process gets SIGTERM
 * while it is requesting its key.
 */
static enum hf_session_event next_event(struct process *process, int64_t until)
{
    while (!task_is_killed()) {
        enum hf_session_event event =
            hf_session_next(process->session, NOW(process));
        const struct hf_records *blockers =
            &hf_session_busy(process->session)->out.acquire.blockers;

        if (event || world.now >= until)
            return event;
        if (process->run->stage == RUN_ASKING) {
            process->has_seen_holder |=
                blockers->info_count || blockers->waiting;
            if (process->run->has_sigterm)
                break;
        }
        task_wait(
            MIN(until, machine_when(process->machine,
                                    hf_session_wake_at(process->session))));
        /*
         * If the machine was paused until after the deadline, the job may write
         * before lockrun can kill it.
         */
        if (process->run->stage == RUN_WORKING &&
            world.now > process->run->deadline && !task_is_killed())
            checker_job_writes(process->run);
    }
    return HF_SESSION_NO_EVENT;
}

/* ---- getting the key ----------------------------------------------------- */

static void request_key(struct process *process)
{
    struct run *run = process->run;
    const struct hf_key_words words = {.command_path = run->line->key,
                                       .user = "0",
                                       .host = process->machine->name};
    struct hf_session_want want = {.mode = run->is_shared ? HF_SHARED
                                                          : HF_EXCLUSIVE,
                                   .wait_ms = run->wait / MS};

    process->rules = *hf_session_rules(process->session);
    want.digest = process->rules.digest;
    want.run = run->job_run;
    if (process->rules.fails_open)
        run->host->open_rules = process->rules;
    if (run->line->plan->class == CLASS_NAMED)
        hf_assert(!hf_key_expand(process->rules.key, &words, run->key, NULL));
    memcpy(want.key, run->key, sizeof(want.key));
    if (want.wait_ms || run->line->plan->class == CLASS_NAMED)
        SAY(process, "asks for %s", want.key);
    hf_session_acquire(process->session, &want, NOW(process));
}

static bool may_start_unlocked(struct process *process)
{
    struct hf_class *remembered = &process->run->host->open_rules;

    if (process->run->line->plan->class != CLASS_OPEN)
        return false;
    if (hf_fail_open_is_withdrawn(process->session))
        *remembered = (struct hf_class){.name = ""};
    return (process->rules.fails_open || remembered->fails_open) &&
           hf_fail_open_may_start(process->session, process->has_seen_holder);
}

static void open_session(struct process *process)
{
    const struct line_plan *plan = process->run->line->plan;
    struct hf_sys *sys = &process->machine->sys;
    struct hf_session_options options = {.ttl_ms = plan->ttl / MS,
                                         .grace = {-1}};

    hf_session_free(process->session, NOW(process));
    snprintf(options.class_name, sizeof(options.class_name), "%s",
             fleet.classes[plan->class].name);
    snprintf(options.holder.host, sizeof(options.holder.host), "%s",
             process->machine->name);
    (void)sys->random(sys, options.random, sizeof(options.random));
    process->session = hf_session_new(process->transport, &options);
    hf_assert(process->session);
}

/*
 * Request the key. Returns the event GRANTED, BUSY or FAILED, or "no event" if
 * the process has got a signal.
 */
static enum hf_session_event get_key(struct process *process)
{
    for (;;) {
        enum hf_session_event event = next_event(process, NEVER);

        if (event == HF_SESSION_READY)
            request_key(process);
        else if (event == HF_SESSION_FAILED &&
                 error_of(process)->code == HF_ERR_OUTDATED)
            open_session(process);
        else if (event == HF_SESSION_PLACE_LOST)
            SAY(process, "has lost its place in the queue");
        else
            return event;
    }
}

/* ---- the job ------------------------------------------------------------- */

static int64_t draw_job_end(struct run *run)
{
    return world.now + between(&run->random, MS, run->line->plan->job_max);
}

static void go_unlocked(struct process *process)
{
    SAY(process, "runs without a lock: %s", error_of(process)->text);
    checker_job_unlocked(process->run, error_of(process));
    process->run->deadline = NEVER;
}

/*
 * Run the job and return its result. The job ignores SIGTERM, which is the
 * worst case: it runs until it finishes or is killed.
 */
static struct hf_result supervise(struct process *process)
{
    struct run *run = process->run;
    struct hf_result result = {.ending = HF_ENDING_EXIT,
                               .status = one_in(&run->random, 8)};
    int64_t started_at = world.now;
    int64_t ends_at = draw_job_end(run);
    enum hf_session_event event;

    do {
        if (!run->is_unlocked) {
            run->deadline = machine_when(
                process->machine,
                hf_deadline_kill_at(hf_session_deadline(process->session)));
            promise_made_to(run);
        }
        event = next_event(process, MIN(ends_at, world.now + SECOND));
        if (run->is_unlocked ||
            (event != HF_SESSION_TERM && event != HF_SESSION_KILL))
            continue;
        if (process->rules.fails_open && result.ending != HF_ENDING_LOST &&
            hf_fail_open_may_go_on(process->session)) {
            go_unlocked(process);
            continue;
        }
        SAY(process, "gets %s: %s",
            event == HF_SESSION_TERM ? "SIGTERM" : "SIGKILL",
            error_of(process)->text);
        if (result.ending != HF_ENDING_LOST)
            checker_job_stopped(run, error_of(process));
        result = (struct hf_result){.ending = HF_ENDING_LOST};
        if (event == HF_SESSION_KILL)
            ends_at = world.now;
    } while (world.now < ends_at && !task_is_killed());
    result.ran_ms = (world.now - started_at) / MS;
    return result;
}

/*
 * Wait for the end of the session. Returns true if the key was released, so
 * that nothing is left behind in the store.
 */
static bool await_session_end(struct process *process)
{
    enum hf_session_event event;

    do {
        event = next_event(process, NEVER);
    } while (event && event != HF_SESSION_RELEASED &&
             event != HF_SESSION_ENDED);
    return event == HF_SESSION_RELEASED && !error_of(process)->code;
}

/* Release the key, and return as await_session_end does. */
static bool release(struct process *process, const struct hf_result *result)
{
    const struct hf_request *request = hf_session_busy(process->session);
    bool is_clean;

    once_job_ends(process->run, result, false);
    hf_session_set_result(process->session, result);
    hf_session_release(process->session, NOW(process));
    is_clean = await_session_end(process);
    once_job_ends(process->run, result,
                  is_clean && request->answer == HF_ANSWER_DONE &&
                      paths_promised_since(process->run->host, MAY_REFUSE) <=
                          process->run->asked_at);
    return is_clean;
}

/* Behave as if the job's command were not installed on this host. */
static bool fail_to_start(struct process *process)
{
    const struct hf_result result = {.ending = HF_ENDING_NOT_STARTED,
                                     .status = 127};

    SAY(process, "has its key, but cannot be started");
    checker_job_not_started(process->run);
    return release(process, &result) || task_is_killed();
}

static bool run_locked(struct process *process)
{
    struct run *run = process->run;
    struct hf_result result;
    bool is_clean;

    run->token = hf_session_token(process->session);
    SAY(process, "starts, with token %u:%" PRIu64 "%s",
        hf_token_epoch(run->token), hf_token_revision(run->token),
        run->is_shared ? ", shared" : "");
    checker_job_starts(run);
    result = supervise(process);
    if (task_is_killed())
        /*
         * The client was killed. Return true ("nothing is left in the store")
         * anyway, because checker_killed has already allowed for the lease that
         * the client leaves behind.
         */
        return true;
    if (result.ending == HF_ENDING_EXIT)
        checker_job_writes(run);
    run->result = result;
    promise_waived(run, run->token);
    checker_job_ends(run);
    is_clean = release(process, &result);
    if (!task_is_killed())
        SAY(process, "has ended, and %s",
            is_clean ? "has released its key" : "could not release its key");
    return is_clean && result.ending == HF_ENDING_EXIT && !run->is_unlocked;
}

static bool run_line(struct process *process)
{
    struct run *run = process->run;
    enum hf_session_event event = get_key(process);
    const struct hf_acquire_out *answer =
        &hf_session_busy(process->session)->out.acquire;

    if (task_is_killed())
        return true;
    if (event == HF_SESSION_GRANTED)
        return one_in(&run->random, 16) ? fail_to_start(process)
                                        : run_locked(process);
    if (event == HF_SESSION_BUSY && answer->is_duplicate) {
        SAY(process, "is a duplicate of a run on %s", answer->earlier.host);
        once_duplicate(run, &answer->earlier);
        return true;
    }
    if (event == HF_SESSION_BUSY) {
        SAY(process, "finds its key taken");
        checker_key_busy(run);
        return true;
    }
    if (event == HF_SESSION_NO_EVENT) {
        checker_job_ends(run);
        hf_session_abandon(process->session, NOW(process));
        (void)await_session_end(process);
    } else if (may_start_unlocked(process)) {
        go_unlocked(process);
        checker_job_starts(run);
        task_sleep(draw_job_end(run) - world.now);
    } else {
        SAY(process, "fails: %s", error_of(process)->text);
        checker_refused(run, error_of(process));
    }
    return false;
}

bool lockrun(struct run *run)
{
    struct machine *machine = run->host->machine;
    struct hf_transport *transport =
        transport_new(machine, http_client_new(run->host));
    struct process process = {
        .run = run, .machine = machine, .transport = transport};
    bool is_clean;

    once_begin(run);
    open_session(&process);
    is_clean = run_line(&process);
    hf_session_free(process.session, NOW(&process));
    transport->ops->close(transport);
    return is_clean;
}
