/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The third step of a run: starts the job, and supervises the job and its
 * lease until both have ended. With a local store, lockrun and the guardian
 * record the job's *phase*, such as whether it has started, in the session
 * file. The next holder of the key reads that file to learn whether the job may
 * still be running.
 */
#include "cmd/lockrun/supervise/supervise.h"

#include <string.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/hex.h"
#include "cli/shell_line.h"
#include "cmd/lockrun/messages/mailed.h"
#include "cmd/lockrun/process/clock_watch.h"
#include "cmd/lockrun/process/ending_signal.h"
#include "cmd/lockrun/process/environment.h"
#include "cmd/lockrun/run/run.h"
#include "cmd/lockrun/run/run_event.h"

/* After SIGKILL, we wait for the job's processes to disappear until the lease
 * expires, but at least this long. */
#define GIVE_UP_AFTER hf_duration_ms(5000)

/* If lockrun was delayed for longer than this, it prints a warning about the
 * stall. Shorter delays are ordinary scheduling jitter. */
#define STALL_THRESHOLD hf_duration_ms(1000)

/* Reasons for which a job was stopped. */
static const char guardian_reason[] =
    "lockrun was stalled when the lease was about to expire";
static const char late_reason[] =
    "the lease was about to expire before the command had started";
static const char max_run_reason[] = "--max-run reached";
static const char class_limit_reason[] = "max_run of its class reached";

static const char *too_long_reason(const struct run *run)
{
    return run->options->max_run.is_given ? max_run_reason : class_limit_reason;
}

static enum hf_err record_phase(struct run *run, enum hf_lease_phase phase,
                                const char *cgroup)
{
    run_read_clocks(run);
    return hf_session_job(run->fsm.session, phase, cgroup, run->fsm.now,
                          run->fsm.wall);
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

    if (!fsm_is_unlocked(&run->fsm))
        return job_make_cgroup(&run->job, hf_session_id(run->fsm.session));
    if (run->sys->random(run->sys, random, sizeof(random)))
        return NULL;
    hf_hex(random, sizeof(random), name);
    return job_make_cgroup(&run->job, name);
}

/*
 * Returns the descriptor of the session file, or -1 unless the store is local.
 * With an arbiter the file exists too, but it does not track the job; it only
 * has the state of the lease, which the job reads through LOCK_STATE.
 */
static int store_fd(const struct run *run)
{
    return hf_session_is_local(run->fsm.session)
               ? hf_session_state_fd(run->fsm.session)
               : -1;
}

static struct guardian_limits limits_of(const struct run *run)
{
    struct fsm_deadlines deadlines = fsm_deadlines(&run->fsm);

    return (struct guardian_limits){
        .term_at = deadlines.term_at,
        .kill_at = deadlines.kill_at,
        .expires_at = deadlines.expires_at,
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
        .grace = fsm_grace(&run->fsm),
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
        return run_fail(run, hf_session_error(run->fsm.session));
    status = job_start(&run->job, &options, spawn, words_added,
                       &needs_no_cgroup, &error);
    if (needs_no_cgroup) {
        job_drop_cgroup(&run->job);
        cgroup = NULL;
        if (record_phase(run, HF_PHASE_NOTHING_STARTED, NULL))
            return run_fail(run, hf_session_error(run->fsm.session));
        status = job_start(&run->job, &options, spawn, words_added,
                           &needs_no_cgroup, &error);
    }
    if (status) {
        run_set_reason(run, error.text);
        say(&run->say, "%s", error.text);
        fsm_abort(&run->fsm, status, "exec");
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
        "sudo and its like start processes that lockrun may not be permitted "
        "to kill, so "
        "they can outlive the lock: change the user first, as in \"sudo "
        "lockrun ...\"");
}

static int start_job(struct run *run)
{
    const struct environment_values words = {
        .token =
            fsm_is_unlocked(&run->fsm) ? 0 : hf_session_token(run->fsm.session),
        .key = run->fsm.key,
        .class_name = run->fsm.rules.name,
        .session = hf_session_id(run->fsm.session),
        .is_shared = run->options->mode == HF_SHARED,
        .state = hf_session_state_path(run->fsm.session),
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

    if (!fsm_is_unlocked(&run->fsm)) {
        say_step(&run->say, "acquired the key, token %llu",
                 (unsigned long long)words.token);
        run_event_granted(run);
    }
    if (environment_make(&environment, environ, &words, &error))
        return run_fail(run, &error);
    activation_find(&activation, environment.list, getpid());
    spawn.envp = environment.list;
    if (!fsm_is_unlocked(&run->fsm))
        state_writer_update(&run->state_writer, run->fsm.session, run->sys,
                            &run->say);
    /* Few jobs read the file, so its absence is not worth a mail. */
    if (words.token && !words.state && !hf_session_is_local(run->fsm.session) &&
        !is_output_mailed())
        say(&run->say,
            "cannot create a file in /dev/shm, so the job has no LOCK_STATE "
            "for lockfence held; mount a writable tmpfs there");
    if (program_runs_work_elsewhere(run->program.absolute) &&
        !is_output_mailed())
        warn_of_work_elsewhere(run);
    if (shell_command_runs(run->options->command, "doas pkexec su sudo") &&
        geteuid() != 0)
        warn_of_other_user(run);
    if (run->options->output == OUTPUT_ON_FAILURE ||
        (run->fsm.rules.keep_all_output && is_output_one_stream()))
        spawn.output_fd = output_start(
            &run->output, run->options->output == OUTPUT_ON_FAILURE, &run->say);
    if (spawn.output_fd)
        tree_exclude(&run->job.tree, run->output.pid);
    probes_insert(&run->probes, run->options, &spawn);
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

void run_report_renewal(struct run *run)
{
    const struct hf_class *rules = &run->fsm.rules;
    struct hf_duration stood = hf_session_stall(run->fsm.session);

    /* If the guardian is already ending the job, the renewal came too late.
     * Do not report the renewal then. */
    if (guardian_has_intervened(&run->job.guardian) ||
        run->job.guardian.was_late)
        return;
    run_event(run, EVENT_RENEWED);
    if (stood.ns < STALL_THRESHOLD.ns) {
        say_step(&run->say, "renewed the lease again");
        return;
    }
    say(&run->say,
        "%s: lockrun was stalled for %s (stopped, or the machine was "
        "overloaded), past the time to end the job; nobody took the key, so "
        "the job continues. A longer --ttl tolerates longer stalls: class %s "
        "allows %s",
        run_name(run),
        hf_duration_print(hf_duration_ms(stood.ns / 1000000)).text, rules->name,
        hf_duration_print(hf_duration_ms(rules->ttl_max_ms)).text);
}

void run_terminate_job(struct run *run)
{
    const struct hf_deadline *deadline = hf_session_deadline(run->fsm.session);
    const struct hf_error *why = hf_session_error(run->fsm.session);
    struct hf_duration left = hf_duration_min(
        hf_time_since(hf_deadline_kill_at(deadline), run->fsm.now),
        deadline->grace);
    struct hf_duration rounded = hf_duration_ms(hf_duration_to_ms_up(left));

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
    job_terminate(&run->job, left, run->fsm.now);
}

void run_kill_job(struct run *run)
{
    const struct hf_deadline *deadline = hf_session_deadline(run->fsm.session);
    struct hf_time end = hf_time_add(deadline->sent_at, deadline->ttl);
    struct hf_time later = hf_time_add(run->fsm.now, GIVE_UP_AFTER);
    const char *why = hf_session_error(run->fsm.session)->text;

    say(&run->say, "sent SIGKILL to the job: %s", why);
    run_event_reason(run, EVENT_LOST, why);
    job_kill(&run->job, later.ns > end.ns ? later : end, run->fsm.now);
}

void run_report_doubt(struct run *run)
{
    const char *why = hf_session_error(run->fsm.session)->text;
    struct environment_values words = {
        .token = hf_session_token(run->fsm.session),
        .session = hf_session_id(run->fsm.session),
        .is_shared = run->options->mode == HF_SHARED,
        .state = hf_session_state_path(run->fsm.session),
        .store = run_named_store(run),
    };
    pid_t hook;

    say_step(&run->say, "could not renew the lease (%s); retrying", why);
    run_event_reason(run, EVENT_DOUBT, why);
    hook = hooks_doubt(&run->hooks, &words, why);
    if (hook)
        tree_exclude(&run->job.tree, hook);
}

void run_set_deadlines(struct run *run)
{
    struct guardian_limits limits = limits_of(run);

    guardian_set_limits(&run->job.guardian, &limits);
}

void run_write_state(struct run *run)
{
    state_writer_update(&run->state_writer, run->fsm.session, run->sys,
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
            job_signal(&run->job, &arrived, run->fsm.now);
    }
    run_read_clocks(run);
    if (has_sigchld || run->job.events_fd >= 0)
        job_handle_changes(&run->job, run->fsm.now);
    if (has_sigchld)
        hooks_poll(&run->hooks);
    if (job_wants_stop(&run->job, run->fsm.now)) {
        job_stop_self(&run->job);
        run_read_clocks(run);
        job_handle_changes(&run->job, run->fsm.now);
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
            job_signal(&run->job, &arrived, run->fsm.now);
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
    if (hf_session_left(run->fsm.session, run->job.status, run->fsm.now,
                        run->fsm.wall))
        say_step(&run->say, "%s", hf_session_error(run->fsm.session)->text);
}

void run_end_job(struct run *run)
{
    say(&run->say, "%s: %s: sent SIGTERM to the job, SIGKILL follows in %s",
        run_name(run), too_long_reason(run),
        hf_duration_print(fsm_grace(&run->fsm)).text);
    run_event_stopping(run, too_long_reason(run), fsm_grace(&run->fsm));
    job_end(&run->job, run->fsm.now);
}

/* If the job is over, tells the state machine so, and returns true. */
static bool notice_end(struct run *run)
{
    const struct job *job = &run->job;
    struct job_end end = {
        .status = job->status,
        .died_of = job->died_of,
        .has_survivors = job->state != JOB_GONE,
        .end_request = job->end_request,
        .was_told_to_end = job_was_told_to_end(job),
        .was_ended_by_guardian =
            job->was_ended_by_guardian || job->guardian.was_late,
    };

    if (job->state < JOB_GIVEN_UP)
        return false;
    end.has_verdict = run->probes.plan != NULL;
    end.verdict = probes_judge(&run->probes, job->status);
    run_read_clocks(run);
    fsm_job_ended(&run->fsm, &end);
    return true;
}

void run_start_job(struct run *run)
{
    const struct hf_request *asked = hf_session_busy(run->fsm.session);
    int number;

    run->follows_failure = asked->answer == HF_ANSWER_GRANTED &&
                           !asked->out.acquire.waited &&
                           asked->out.acquire.failures;
    run_print_store_notice(run);
    /* This may reap children, so it must precede job_init, which lists them. */
    number = take_ending_signal(&run->signals);
    job_init(&run->job, &run->say, run->options->leftover);
    if (run->say.events)
        oom_counter_begin(&run->oom_counter);
    run_read_clocks(run);
    if (number) {
        fsm_signal(&run->fsm, number);
        return;
    }
    if (start_job(run))
        return;
    fsm_job_started(&run->fsm);
    if (!hf_session_is_local(run->fsm.session))
        run->clock_fd = clock_watch_open();
    run_read_clocks(run);
    forward_early_signals(run);
    /* The job may have changed state while it was started. */
    job_handle_changes(&run->job, run->fsm.now);
    (void)notice_end(run);
}

void run_watch_job(struct run *run)
{
    job_tick(&run->job, run->fsm.now);
    record_leftovers(run);
    if (notice_end(run))
        return;
    run_wait(run, job_wake_at(&run->job));
    handle_signals(run);
    report_guardian_action(run);
    (void)notice_end(run);
}

/* ---- the end ------------------------------------------------------------ */

void run_record_job_gone(struct run *run)
{
    state_writer_close(&run->state_writer, run->fsm.session, run->sys);
    if (record_phase(run, HF_PHASE_GONE, NULL))
        say_step(&run->say, "%s", hf_session_error(run->fsm.session)->text);
}

void run_report_release(struct run *run)
{
    const struct hf_error *error = hf_session_error(run->fsm.session);

    if (error->code || !hf_session_is_over(run->fsm.session)) {
        say(&run->say, "could not release %s: %s", run_name(run),
            error->code ? error->text : "no arbiter has answered");
        return;
    }
    run->is_released = true;
    say_step(&run->say, "released the key");
    run_event(run, EVENT_RELEASED);
}

/* Returns why lockrun or its guardian stopped the job. */
static const char *reason_of(const struct run *run)
{
    if (hf_session_is_lost(run->fsm.session) && !fsm_is_unlocked(&run->fsm))
        return hf_session_error(run->fsm.session)->text;
    if (run->job.guardian.was_late)
        return late_reason;
    return run->job.was_ended_by_guardian ? guardian_reason
                                          : too_long_reason(run);
}

void run_report_outcome(struct run *run)
{
    /* run_watch_job reports when the guardian has ended the job. But it is
     * never called if the job was gone right after its start. */
    if (!hf_session_is_lost(run->fsm.session))
        report_guardian_action(run);
    if (run->fsm.outcome.cause) {
        run_set_reason(run, reason_of(run));
        if (program_runs_work_elsewhere(run->program.absolute) &&
            is_output_mailed())
            warn_of_work_elsewhere(run);
    }
}

void run_report_lost_job_gone(struct run *run)
{
    say(&run->say, "the job has ended");
}

void run_report_survivors(struct run *run)
{
    say(&run->say,
        "%s: the lease has expired, but some processes of the job could "
        "not be stopped",
        run_name(run));
}
