/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The second part of a run: starts the job, and supervises the job and its
 * lease until both have ended. The *guardian* (job/guardian.h) is the process
 * that ends the job if lockrun cannot. With a local store, lockrun and the
 * guardian record the job's *phase*, such as whether it has started, in the
 * *session file*. The next holder of the key reads that file to learn whether
 * the job may still be running.
 */
#include "cmd/lockrun/supervise.h"

#include <string.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/hex.h"
#include "cmd/lockrun/environment.h"
#include "cmd/lockrun/limits.h"
#include "cmd/lockrun/mailed.h"
#include "cmd/lockrun/run.h"
#include "cmd/lockrun/run_event.h"
#include "cmd/lockrun/unlocked.h"

/* After SIGKILL, we wait for the job's processes to disappear until the lease
 * expires, but at least this long. */
#define GIVE_UP_AFTER hf_span_ms(5000)

/* If lockrun was delayed for longer than this, it prints a warning about the
 * stall. Shorter delays are ordinary scheduling jitter. */
#define STALL_THRESHOLD hf_span_ms(1000)

/* Reasons for which a job was stopped. */
static const char guardian_reason[] =
    "lockrun was stalled when the lease was about to expire";
static const char late_reason[] =
    "the lease was about to expire before the command had started";
static const char max_run_reason[] = "--max-run reached";
static const char hold_max_reason[] = "hold_max of its class reached";

static const char *too_long_reason(const struct run *run)
{
    return run->options->max_run.is_given ? max_run_reason : hold_max_reason;
}

static enum hf_err record_phase(struct run *run, enum hf_lease_phase phase,
                                const char *cgroup)
{
    run_read_clocks(run);
    return hf_session_job(run->session, phase, cgroup, run->now, run->wall);
}

static struct hf_span grace_of(const struct run *run)
{
    if (hf_session_token(run->session))
        return hf_session_deadline(run->session)->grace;
    return run->options->grace.is_given ? run->options->grace.span
                                        : hf_deadline_default_grace(limits_ttl(
                                              run->options, &run->rules));
}

/*
 * Creates the job's cgroup, and returns its path or NULL. The cgroup is named
 * after the session; a job that runs without a lock has no session, and gets a
 * random name.
 */
static const char *make_cgroup(struct run *run)
{
    uint8_t random[HF_SESSION_ID_SIZE / 2];
    char name[HF_SESSION_ID_SIZE];

    if (!run->is_unlocked)
        return job_make_cgroup(&run->job, hf_session_id(run->session));
    if (run->sys->random(run->sys, random, sizeof(random)))
        return NULL;
    hf_hex(random, sizeof(random), name);
    return job_make_cgroup(&run->job, name);
}

/*
 * Returns the descriptor of the session file, or -1 unless the store is local.
 * With an arbiter (a lock server) the file exists too, but it does not track
 * the job; it only has the state of the lease, which the job reads through
 * LOCK_STATE.
 */
static int store_fd(const struct run *run)
{
    return hf_session_is_local(run->session) ? hf_session_state_fd(run->session)
                                             : -1;
}

static struct guardian_limits limits_of(const struct run *run)
{
    const struct hf_deadline *deadline = hf_session_deadline(run->session);

    /*
     * The guardian ends the job at the deadlines that we return. A job that
     * runs without a lock has no deadlines.
     *
     * A job also has none while renewals fail because the lock servers are
     * unreachable, if its class lets it continue without the lock in that
     * situation (unlocked.h). We lift the deadlines as soon as the renewals
     * fail. If we waited until the lease is lost, the guardian might already
     * have ended the job.
     */
    if (run->is_unlocked || unlocked_may_continue(run))
        return (struct guardian_limits){HF_TIME_NEVER, HF_TIME_NEVER,
                                        HF_TIME_NEVER};
    return (struct guardian_limits){
        .term_at = hf_deadline_term_at(deadline),
        .kill_at = hf_deadline_kill_at(deadline),
        .expires_at = hf_time_add(deadline->sent_at, deadline->ttl),
    };
}

/* Starts the job, in a cgroup of its own if possible. Returns 0 if the job was
 * started. Otherwise returns an exit status, and no process of the job is
 * left. */
static int start_in_cgroup(struct run *run, struct spawn *spawn,
                           size_t words_added)
{
    const struct guardian_options options = {
        .sys = run->sys,
        .state_fd = store_fd(run),
        .grace = grace_of(run),
        .limits = limits_of(run),
        .leaves_running = run->options->leftover == LEFTOVER_LEAVE,
    };
    bool needs_no_cgroup = false;
    struct hf_error error = {.text = ""};
    const char *cgroup = make_cgroup(run);
    int status;

    /* With a cgroup, record the start now. Without a cgroup the guardian
     * records it, right before it starts the command. */
    if (cgroup && record_phase(run, HF_PHASE_STARTED, cgroup))
        return run_fail(run, hf_session_error(run->session));
    status = job_start(&run->job, &options, spawn, words_added,
                       &needs_no_cgroup, &error);
    if (needs_no_cgroup) {
        job_drop_cgroup(&run->job);
        cgroup = NULL;
        if (record_phase(run, HF_PHASE_NOTHING_STARTED, NULL))
            return run_fail(run, hf_session_error(run->session));
        status = job_start(&run->job, &options, spawn, words_added,
                           &needs_no_cgroup, &error);
    }
    if (status) {
        run_set_reason(run, error.text);
        say(&run->say, "%s", error.text);
        return status;
    }
    /* Without a cgroup, the guardian has already recorded in the session file
     * that the job has started. Record it again, because this process has its
     * own copy of the phase, which is now outdated. */
    if (!cgroup && !guardian_saw_all_gone(&run->job.guardian))
        (void)!record_phase(run, HF_PHASE_STARTED, NULL);
    return 0;
}

/*
 * Warns that the program, such as docker or ssh, does its work where lockrun
 * cannot stop it. Normally the warning is printed when the job starts. Under
 * cron it would cause a mail for each run, so there it is printed only after
 * lockrun has stopped the job.
 */
static void warn_of_work_elsewhere(const struct run *run)
{
    say(&run->say,
        "%s starts its work outside of lockrun's process tree: lockrun "
        "cannot stop that work, and it may continue after the key is "
        "released",
        run->program.name);
}

static void warn_of_other_user(const struct run *run)
{
    say(&run->say,
        "%s starts processes that lockrun may not be permitted to kill, so "
        "they can outlive the lock: change the user first, as in \"sudo "
        "lockrun ...\"",
        run->program.name);
}

static int start_job(struct run *run)
{
    const struct environment_words words = {
        .token = run->is_unlocked ? 0 : hf_session_token(run->session),
        .key = run->key,
        .class_name = run->rules.name,
        .session = hf_session_id(run->session),
        .is_shared = run->options->mode == HF_SHARED,
        .state = hf_session_state_path(run->session),
        .store = run_named_store(run),
    };
    struct environment environment;
    struct activation activation;
    struct hf_error error;
    struct spawn spawn = {
        .activation = &activation,
        .program = &run->program,
        .argv = run->options->command,
        .signals = &run->signals,
        /*
         * With --leftover=leave the job does not inherit the session file.
         * Processes that are left running would otherwise keep the lock on that
         * file, and the job would appear to be still running.
         */
        .session_fd =
            run->options->leftover == LEFTOVER_LEAVE ? -1 : store_fd(run),
        .closed = run->closed,
    };
    int status;

    if (!run->is_unlocked) {
        say_step(&run->say, "acquired the key, token %llu",
                 (unsigned long long)words.token);
        run_event_granted(run);
    }
    if (environment_make(&environment, environ, &words, &error))
        return run_fail(run, &error);
    activation_find(&activation, environment.list, getpid());
    spawn.envp = environment.list;
    if (!run->is_unlocked)
        state_writer_update(&run->state_writer, run->session, run->sys,
                            &run->say);
    if (program_runs_work_elsewhere(run->program.absolute) &&
        !is_output_mailed())
        warn_of_work_elsewhere(run);
    if (program_changes_user(run->program.absolute) && geteuid() != 0)
        warn_of_other_user(run);
    if (run->options->output == OUTPUT_ON_FAILURE)
        spawn.output_fd = output_start(&run->output, &run->say);
    if (spawn.output_fd)
        tree_exclude(&run->job.tree, run->output.pid);
    status = start_in_cgroup(run, &spawn, environment.added);
    if (spawn.output_fd)
        close(spawn.output_fd);
    environment_clear(&environment);
    if (status)
        return status;
    if (run->job.guardian.was_late) {
        say(&run->say,
            "%s: the lease was about to expire before %s had started (slow "
            "file system, or everything was stopped): killed it",
            run_name(run), run->program.absolute);
        run_event_reason(run, EVENT_LOST, late_reason);
        return 0;
    }
    say_step(&run->say, "started %s, pid %d", run->program.absolute,
             (int)run->job.pid);
    run_event_started(run);
    return 0;
}

static void report_renewal(const struct run *run)
{
    const struct hf_class *rules = &run->rules;
    struct hf_span stood = hf_session_stall(run->session);

    if (stood.ns < STALL_THRESHOLD.ns) {
        say_step(&run->say, "renewed the lease again");
        return;
    }
    say(&run->say,
        "%s: lockrun was stalled for %s (stopped, or the machine was "
        "overloaded), past the time to end the job; nobody took the key, so "
        "the job continues. A longer --ttl tolerates longer stalls: class %s "
        "allows %s",
        run_name(run), hf_duration_print(hf_span_ms(stood.ns / 1000000)).text,
        rules->name, hf_duration_print(hf_span_ms(rules->ttl_max_ms)).text);
}

static void stop_for_lease(struct run *run)
{
    const struct hf_deadline *deadline = hf_session_deadline(run->session);
    const struct hf_error *why = hf_session_error(run->session);
    struct hf_span left =
        hf_span_min(hf_time_since(hf_deadline_kill_at(deadline), run->now),
                    deadline->grace);
    struct hf_span rounded = hf_span_ms(hf_span_to_ms_up(left));

    /*
     * HF_ERR_LOST means that the store did answer, and said that operators have
     * revoked the hold. Any other error means that we could not renew the
     * lease.
     */
    if (why->code == HF_ERR_LOST)
        say(&run->say, "%s: %s; sent SIGTERM to the job, SIGKILL follows in %s",
            run_name(run), why->text, hf_duration_print(rounded).text);
    else
        say(&run->say,
            "%s: the lease is about to expire (%s): sent SIGTERM to the job, "
            "SIGKILL follows in %s",
            run_name(run), why->text, hf_duration_print(rounded).text);
    run_event_stopping(run, why->text, left);
    job_terminate(&run->job, left, run->now);
}

static void handle_session_event(struct run *run, enum hf_session_event event)
{
    const struct hf_deadline *deadline = hf_session_deadline(run->session);
    struct hf_time end = hf_time_add(deadline->sent_at, deadline->ttl);
    struct hf_time later = hf_time_add(run->now, GIVE_UP_AFTER);
    const char *why = hf_session_error(run->session)->text;

    switch (event) {
    case HF_SESSION_DOUBT:
        say_step(&run->say, "could not renew the lease (%s); retrying", why);
        run_event_reason(run, EVENT_DOUBT, why);
        hooks_doubt(run, why);
        break;
    case HF_SESSION_RENEWED:
        /* If the guardian is already ending the job, the renewal came too late.
         * Do not report the renewal then. */
        if (guardian_has_intervened(&run->job.guardian) ||
            run->job.guardian.was_late)
            break;
        run_event(run, EVENT_RENEWED);
        report_renewal(run);
        break;
    case HF_SESSION_TERM:
        stop_for_lease(run);
        break;
    case HF_SESSION_KILL:
        say(&run->say, "sent SIGKILL to the job: %s", why);
        run_event_reason(run, EVENT_LOST, why);
        job_kill(&run->job, later.ns > end.ns ? later : end, run->now);
        break;
    case HF_SESSION_NO_EVENT:
    case HF_SESSION_READY:
    case HF_SESSION_GRANTED:
    case HF_SESSION_BUSY:
    case HF_SESSION_PLACE_LOST:
    case HF_SESSION_RELEASED:
    case HF_SESSION_ENDED:
    case HF_SESSION_FAILED:
        break;
    }
}

static void handle_session_events(struct run *run)
{
    enum hf_session_event event = run_next_session_event(run);
    struct guardian_limits limits;

    while (event != HF_SESSION_NO_EVENT) {
        if (!run->is_unlocked &&
            (event == HF_SESSION_TERM || event == HF_SESSION_KILL)) {
            if (unlocked_may_continue(run))
                unlocked_begin(run);
            else
                run->is_stopping = true;
        }
        if (!run->is_unlocked)
            handle_session_event(run, event);
        event = run_next_session_event(run);
    }
    limits = limits_of(run);
    /* Once the job is being stopped because of its lease, the guardian's
     * deadline is no longer moved. */
    if (!run->is_stopping)
        guardian_set_limits(&run->job.guardian, &limits);
    if (hf_session_token(run->session))
        state_writer_update(&run->state_writer, run->session, run->sys,
                            &run->say);
}

static void handle_signals(struct run *run)
{
    struct arrived arrived;
    bool has_sigchld = false;

    while (signals_next(&run->signals, &arrived)) {
        if (arrived.number == SIGCHLD)
            has_sigchld = true;
        else
            job_signal(&run->job, &arrived, run->now);
    }
    run_read_clocks(run);
    if (has_sigchld || run->job.events_fd >= 0)
        job_handle_changes(&run->job, run->now);
    if (has_sigchld)
        hooks_poll(run);
    if (job_wants_stop(&run->job, run->now)) {
        job_stop_self(&run->job);
        run_read_clocks(run);
        job_handle_changes(&run->job, run->now);
    }
}

/* Forwards the signals that arrived while the command was being started. Even
 * one from the terminal may have come before the command's process existed. */
static void forward_early_signals(struct run *run)
{
    struct arrived arrived;

    while (signals_next(&run->signals, &arrived)) {
        arrived.reached_group = false;
        if (arrived.number != SIGCHLD)
            job_signal(&run->job, &arrived, run->now);
    }
}

static void report_guardian_action(struct run *run)
{
    if (run->has_reported_guardian || !run->job.was_ended_by_guardian)
        return;
    run->has_reported_guardian = true;
    say(&run->say,
        "%s: lockrun was stalled (stopped or stuck) when the lease was about "
        "to expire: its guardian sent %s to the job",
        run_name(run),
        guardian_has_killed(&run->job.guardian) ? "SIGKILL" : "SIGTERM");
    run_event_reason(run, EVENT_LOST, guardian_reason);
}

static void record_leftovers(struct run *run)
{
    if (run->has_recorded_leftovers || !run->job.has_leftovers)
        return;
    run->has_recorded_leftovers = true;
    run_read_clocks(run);
    if (hf_session_left(run->session, run->job.status, run->now, run->wall))
        say_step(&run->say, "%s", hf_session_error(run->session)->text);
}

static void check_max_run(struct run *run)
{
    if (run->is_over_max_run || !hf_time_reached(run->max_run_at, run->now))
        return;
    run->is_over_max_run = true;
    run->max_run_at = HF_TIME_NEVER;
    say(&run->say, "%s: %s: sent SIGTERM to the job, SIGKILL follows in %s",
        run_name(run), too_long_reason(run),
        hf_duration_print(grace_of(run)).text);
    run_event_stopping(run, too_long_reason(run), grace_of(run));
    job_end(&run->job, run->now);
}

/* The main loop: runs until no process of the job is left, or those that are
 * left cannot be killed. */
static void supervise_job(struct run *run)
{
    forward_early_signals(run);
    /* The job may have changed state while it was started. */
    job_handle_changes(&run->job, run->now);
    while (!run->job.is_gone && !run->job.given_up) {
        handle_session_events(run);
        check_max_run(run);
        job_tick(&run->job, run->now);
        record_leftovers(run);
        if (run->job.is_gone || run->job.given_up)
            break;
        run_wait(run, hf_time_min(job_wake_at(&run->job), run->max_run_at),
                 run->job.events_fd);
        handle_signals(run);
        report_guardian_action(run);
    }
    /*
     * If the job is gone and the deadline has passed, the job may not have
     * ended by itself. lockrun may have been stalled, while another holder took
     * the key and killed the job. lockrun must then exit with the status for a
     * lost lease, and not with that of the command. To find out, let the
     * session ask the store whether we still hold the key.
     */
    run_read_clocks(run);
    if (run->job.is_gone &&
        hf_time_reached(hf_deadline_kill_at(hf_session_deadline(run->session)),
                        run->now))
        handle_session_events(run);
    /*
     * The loop reports when the guardian has ended the job. But if the job was
     * already gone before the loop, the loop's body never ran, so check for
     * that here too.
     */
    if (!hf_session_is_lost(run->session))
        report_guardian_action(run);
}

static void set_max_run(struct run *run)
{
    struct hf_span most = hf_span_ms(run->rules.hold_max_ms);

    run->max_run_at = HF_TIME_NEVER;
    if (run->options->max_run.is_given)
        run->max_run_at = hf_time_add(run->now, run->options->max_run.span);
    else if (most.ns > 0)
        run->max_run_at = hf_time_add(run->now, most);
}

/* ---- the end ------------------------------------------------------------ */

static void release_key(struct run *run)
{
    state_writer_close(&run->state_writer, run->session, run->sys);
    if (record_phase(run, HF_PHASE_GONE, NULL))
        say_step(&run->say, "%s", hf_session_error(run->session)->text);
    /*
     * If the job ran without a lock, skip the release in two cases. Either we
     * never got the key, or the arbiter is still unreachable, so that we would
     * wait for its answer in vain.
     */
    if (run->is_unlocked && (!hf_session_is_lost(run->session) ||
                             hf_session_in_doubt(run->session)))
        return;
    hf_session_release(run->session, run->now, run->wall);
    run_wait_for_session_end(run);
    if (hf_session_error(run->session)->code) {
        say(&run->say, "could not release %s: %s", run_name(run),
            hf_session_error(run->session)->text);
        return;
    }
    say_step(&run->say, "released the key");
    run_event(run, EVENT_RELEASED);
}

static bool is_lost(const struct run *run)
{
    return run->job.was_ended_by_guardian || run->job.guardian.was_late ||
           (hf_session_is_lost(run->session) && !run->is_unlocked);
}

static int status_of(const struct run *run)
{
    if (is_lost(run))
        return hf_err_status(HF_ERR_LOST);
    return run->is_over_max_run ? STATUS_MAX_RUN : run->job.status;
}

/* Returns why lockrun or its guardian stopped the job. */
static const char *reason_of(const struct run *run)
{
    if (hf_session_is_lost(run->session) && !run->is_unlocked)
        return hf_session_error(run->session)->text;
    if (run->job.guardian.was_late)
        return late_reason;
    return run->job.was_ended_by_guardian ? guardian_reason
                                          : too_long_reason(run);
}

static enum hf_ending ending_of(const struct run *run)
{
    if (is_lost(run))
        return HF_ENDING_LOST;
    if (run->is_over_max_run)
        return HF_ENDING_MAX_RUN;
    return run->job.died_of ? HF_ENDING_SIGNAL : HF_ENDING_EXIT;
}

static void set_result(struct run *run, struct hf_time granted_at,
                       enum hf_ending ending, int status)
{
    const struct hf_result result = {
        .ending = (int)ending,
        .status = (uint32_t)status,
        .ran_ms = hf_time_since(run->now, granted_at).ns / 1000000,
        .waited_ms = hf_time_since(granted_at, run->asked_at).ns / 1000000,
    };

    hf_session_set_result(run->session, &result);
}

int run_job(struct run *run)
{
    struct hf_time granted_at = run->now;
    int status;
    int number;

    run->job_token = hf_session_token(run->session);
    /* This may reap children, so it must precede job_init, which lists them. */
    number = run->ended_by = run_take_ending_signal(run);
    job_init(&run->job, &run->say, run->options->leftover);
    if (run->say.events)
        oom_counter_begin(&run->oom_counter);
    /* --max-run counts from the grant. */
    run_read_clocks(run);
    set_max_run(run);
    status = number ? STATUS_SIGNAL + number : start_job(run);
    if (status) {
        if (!run->cause)
            run->cause = number ? "signal" : "exec";
        set_result(run, granted_at, HF_ENDING_NOT_STARTED, status);
        release_key(run);
        return status;
    }
    run_read_clocks(run);
    supervise_job(run);
    status = status_of(run);
    if (is_lost(run))
        run->cause = hf_err_name(HF_ERR_LOST);
    else if (run->is_over_max_run)
        run->cause = "max-run";
    else
        run->ended_by = run->job.died_of;
    if (status || !run->options->is_for_keeper)
        set_result(run, granted_at, ending_of(run), status);
    if (run->cause) {
        run_set_reason(run, reason_of(run));
        if (program_runs_work_elsewhere(run->program.absolute) &&
            is_output_mailed())
            warn_of_work_elsewhere(run);
    }
    if (run->job.is_gone) {
        release_key(run);
        if (is_lost(run))
            say(&run->say, "the job has ended");
    } else {
        say(&run->say,
            "%s: the lease has expired, but some processes of the job could "
            "not be stopped",
            run_name(run));
    }
    return status;
}
