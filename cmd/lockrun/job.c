/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supervises the processes of the job; see job.h.
 *
 * The *job* is the command and all its descendants. *Leftovers* are processes
 * of the job that are still running after the command has exited. The
 * *guardian* is a helper process between lockrun and the command: it reports
 * the command's state changes, and ends the job if lockrun cannot. A *held*
 * signal is one that lockrun has received, but delays for a moment before
 * forwarding it (job/held_signals.h).
 */
#include "cmd/lockrun/job.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/proc.h"
#include "cmd/lockrun/job_messages.h"
#include "cmd/lockrun/mailed.h"
#include "job/proc.h"

/* When the command has exited, its other processes get this long to exit before
 * they are reported. */
#define LEFTOVERS_AFTER hf_span_ms(300)
/*
 * Programs such as git finish their work in the background, in a session of
 * their own. Under cron, where a message causes a mail, such background
 * processes are reported only if they are still running after this time.
 */
#define DETACHED_AFTER hf_span_ms(60000)
/* The kernel does not report that a process has become a daemon, so we poll.
 * The interval doubles from the first value up to the second. */
#define DAEMONS_PAUSE_FIRST hf_span_ms(5)
#define DAEMONS_PAUSE_MOST hf_span_ms(1000)
/* A process that is still there this long after SIGKILL is reported. */
#define STUCK_AFTER hf_span_ms(5000)
/* The interval at which SIGKILL is repeated: RETRY_AFTER at first, and
 * RETRY_STUCK_AFTER once the surviving processes have been reported. */
#define RETRY_AFTER hf_span_ms(20)
#define RETRY_STUCK_AFTER hf_span_ms(1000)
/* After lockrun was resumed, it waits this long for the guardian to report that
 * the command was resumed too. */
#define RESUME_AFTER hf_span_ms(50)
/* How long a command may take to stop itself after a stop signal. */
#define STOPS_WITHIN hf_span_ms(5000)
/* After a stop signal, we check at this interval whether the command hangs in
 * vfork(2), where it cannot stop. */
#define STOP_CHECK_INTERVAL hf_span_ms(100)

void job_init(struct job *job, const struct say *say, enum leftover leftover)
{
    *job = (struct job){
        .say = say,
        .leftover = leftover,
        .kill_at = HF_TIME_NEVER,
        .retry_at = HF_TIME_NEVER,
        .stuck_at = HF_TIME_NEVER,
        .give_up_at = HF_TIME_NEVER,
        .leftovers_at = HF_TIME_NEVER,
        .report_at = HF_TIME_NEVER,
        .daemons = {.fd = -1},
        .daemons_at = HF_TIME_NEVER,
        .daemons_pause = DAEMONS_PAUSE_FIRST,
        .stop_check_at = HF_TIME_NEVER,
        .resume_at = HF_TIME_NEVER,
        .sentinel_at = HF_TIME_NEVER,
        .events_fd = -1,
        .guardian = {.stopped_at = HF_TIME_NEVER},
    };
    tree_init(&job->tree);
}

void job_clear(struct job *job)
{
    sentinel_stop(&job->sentinel);
    guardian_clear(&job->guardian);
    if (job->events_fd >= 0)
        close(job->events_fd);
    daemons_clear(&job->daemons);
    termination_clear(&job->termination);
    pids_clear(&job->reported);
    tree_clear(&job->tree);
}

/* ---- signals ------------------------------------------------------------ */

static void signal_all(struct job *job, int number, enum tree_whom whom)
{
    struct pids refused = {.list = NULL};

    tree_signal(&job->tree, number, whom, &refused);
    /* `refused` lists the processes that we were not permitted to signal.
     * Report them only if the signal was meant to end the job. */
    if (number == SIGTERM || number == SIGKILL)
        job_report_refused(job, &refused);
    pids_clear(&refused);
}

static void begin_termination(struct job *job, struct hf_span left,
                              struct hf_time now)
{
    struct pids refused = {.list = NULL};

    termination_begin(&job->termination, &job->tree, left, now, &refused);
    job_report_refused(job, &refused);
}

static void continue_termination(struct job *job, struct hf_time now)
{
    struct pids refused = {.list = NULL};

    termination_tick(&job->termination, &job->tree, now, &refused);
    job_report_refused(job, &refused);
}

/* Handles a SIGCONT that lockrun has received. */
static void forward_continue(struct job *job, struct hf_time now)
{
    if (!job->has_stopped_self) {
        (void)tree_signal_job(&job->tree, SIGCONT);
        return;
    }
    /*
     * lockrun had stopped itself because the command was stopped. Whoever has
     * now resumed lockrun has usually resumed the command as well, and a second
     * ^Z may even have stopped the command again. Forwarding SIGCONT would undo
     * that second stop. So we wait for RESUME_AFTER, and continue_stopped then
     * resumes the job only if the command's state has not changed since lockrun
     * stopped.
     */
    job->has_stopped_self = false;
    job->resume_at = hf_time_add(now, RESUME_AFTER);
}

static void continue_stopped(struct job *job)
{
    job->resume_at = HF_TIME_NEVER;
    if (!job->is_stopped || job->guardian.seen != job->change_at_stop)
        return;
    tree_resume(&job->tree);
    job->is_stopped = false;
}

/*
 * If `number` is a stop signal of job control, as from ^Z, remembers that
 * lockrun has received it. Some programs catch such a signal and then stop
 * themselves with SIGSTOP. If SIGSTOP stops the command within STOPS_WITHIN, we
 * therefore treat that as job control, and lockrun stops too. The same applies
 * if SIGSTOP has stopped the command already.
 */
static void note_stop(struct job *job, int number, struct hf_time now)
{
    if (!signal_stops(number))
        return;
    job->stop_until = hf_time_add(now, STOPS_WITHIN);
    job->stop_check_at = hf_time_add(now, STOP_CHECK_INTERVAL);
    job->resume_at = HF_TIME_NEVER;
    job->is_stopped = job->is_stopped || job->has_plain_stop;
    job->must_stop_self = job->must_stop_self || job->has_plain_stop;
    job->has_plain_stop = false;
}

static void forward_signal(struct job *job, int number)
{
    if (!tree_signal_job(&job->tree, number)) {
        struct pids refused = {.list = NULL};

        pids_add(&refused, job->pid);
        job_report_refused(job, &refused);
    }
}

/* Returns the signal of which the command has died, or 0. A shell reports such
 * a death of its child as an exit status of 128+n, so that status counts too.
 */
static int fatal_signal(const struct job *job)
{
    int number = job->status - 128;

    return number > 0 && number < NSIG && signal_ends(number) ? number : 0;
}

/* Whether signal `number` is meant to end the whole job. The command must have
 * exited. */
static bool ends_job(const struct job *job, int number)
{
    return number == SIGTERM || number == SIGINT || number == fatal_signal(job);
}

/*
 * Tells the leftovers to end with signal `number`, and makes lockrun wait for
 * all of them. The processes within `reach` were told by the sender.
 *
 * Processes that have left our POSIX session get SIGTERM instead of any other
 * signal, which they often survive: daemons reload at SIGHUP, and the
 * background commands of a script ignore SIGINT. lockrun would then wait for
 * them for ever.
 */
static void end_leftovers(struct job *job, int number, enum signal_reach reach)
{
    if (number == SIGTERM) {
        if (reach == REACHED_COMMAND)
            signal_all(job, SIGTERM, TREE_ALL);
        else if (reach == REACHED_GROUP)
            signal_all(job, SIGTERM, TREE_OTHER_GROUPS);
    } else {
        if (reach == REACHED_COMMAND)
            signal_all(job, number, TREE_OWN_SESSION);
        else if (reach == REACHED_GROUP)
            signal_all(job, number, TREE_OWN_SESSION_OTHER_GROUPS);
        if (!job->has_terminated_detached)
            signal_all(job, SIGTERM, TREE_OTHER_SESSIONS);
    }
    job->ends_leftovers = job->has_terminated_detached = true;
}

/* Forwards a signal after the command has exited, to the leftovers that lie
 * outside of `reach`. */
static void forward_to_leftovers(struct job *job, int number,
                                 enum signal_reach reach)
{
    if (ends_job(job, number))
        end_leftovers(job, number, reach);
    else if (reach == REACHED_GROUP)
        signal_all(job, number, TREE_OTHER_GROUPS);
    else if (reach != REACHED_ALL)
        signal_all(job, number, TREE_ALL);
}

/*
 * Whether the command is still in our process group, and so receives the
 * signals that are sent to the group. timeout(1) and interactive shells leave
 * the group.
 */
static bool is_in_group(const struct job *job)
{
    return getpgid(job->pid) == getpgrp();
}

/*
 * Finds out whom the sender of a held signal has signalled, by asking our two
 * helper processes. If the guardian has received the signal too, we assume that
 * the sender signalled every process. If only the sentinel (an idle process in
 * our process group) has, the sender signalled that group.
 */
static enum signal_reach reach_of(struct job *job,
                                  const struct held_signal *held)
{
    int number = held->arrived.number;
    pid_t sender = held->arrived.sender;
    /* Ask both helpers in any case, because asking uses up their records. */
    bool has_reached_guardian = guardian_received_signal(
        &job->guardian, number, sender, held->same_since);
    bool has_reached_sentinel = sentinel_received_signal(
        &job->sentinel, number, sender, held->same_since);

    if (has_reached_guardian)
        return REACHED_ALL;
    return has_reached_sentinel ? REACHED_GROUP : REACHED_COMMAND;
}

/* Forwards a held signal to the processes that have not received it from the
 * sender directly. */
static void release_held(struct job *job, const struct held_signal *held)
{
    int number = held->arrived.number;
    enum signal_reach reach = reach_of(job, held);
    char name[16];

    if (reach == REACHED_ALL)
        say_step(job->say,
                 "SIG%s was sent to all processes of the job: not forwarded",
                 signal_name(number, name));
    if (job->has_ended) {
        for (unsigned int i = 0; i < held->copies; i++)
            forward_to_leftovers(job, number, reach);
        return;
    }
    job->reach[number] = reach;
    if (reach == REACHED_GROUP && is_in_group(job)) {
        say_step(job->say, "SIG%s was sent to the process group: not forwarded",
                 signal_name(number, name));
    } else if (reach != REACHED_ALL) {
        for (unsigned int i = 0; i < held->copies; i++)
            forward_signal(job, number);
    }
}

/* Forwards the held signals that are due by `until`, in the order in which they
 * came. */
static void release_held_until(struct job *job, struct hf_time until)
{
    struct held_signal held;

    while (held_signals_take(&job->held, until, &held))
        release_held(job, &held);
}

/*
 * Whether signal `number` belongs to job control. Such a signal is never held
 * back. A stop signal and SIGCONT cancel each other, so one that we delayed or
 * wrongly took for a duplicate could leave the job stopped.
 */
static bool is_job_control(int number)
{
    return number == SIGCONT || signal_stops(number);
}

static void hold_signal(struct job *job, const struct arrived *arrived,
                        struct hf_time now)
{
    sentinel_resume(&job->sentinel);
    held_signals_add(&job->held, arrived, now);
    /* Do not leave daemons running while this signal is still on its way. */
    if (job->has_ended && ends_job(job, arrived->number))
        job->ends_leftovers = true;
}

/* Handles a signal that is not held back: one of job control, or one from the
 * terminal. */
static void handle_at_once(struct job *job, const struct arrived *arrived,
                           struct hf_time now)
{
    int number = arrived->number;
    enum signal_reach reach =
        arrived->reached_group ? REACHED_GROUP : REACHED_COMMAND;

    if (job->has_ended) {
        forward_to_leftovers(job, number, reach);
        return;
    }
    note_stop(job, number, now);
    job->reach[number] = reach;
    if (arrived->reached_group && is_in_group(job))
        return;
    if (number == SIGCONT)
        forward_continue(job, now);
    else
        forward_signal(job, number);
}

void job_signal(struct job *job, const struct arrived *arrived,
                struct hf_time now)
{
    bool has_reached_job = arrived->reached_group && is_in_group(job);
    int number = arrived->number;
    char name[16];

    if (job->is_gone || job->is_killed)
        return;
    say_step(job->say, "got SIG%s%s", signal_name(number, name),
             has_reached_job ? ", as did the job" : "");
    if (held_signals_merge(&job->held, arrived))
        return;
    /*
     * Earlier signals may still be held back. Releasing them before their time
     * is up risks a duplicate, because our helpers may not have received them
     * yet. So we do that only in two cases: if a stop signal would overtake
     * them, and if a signal of this number is held already. SIGCONT may
     * overtake them, because a service manager sends it right after SIGTERM.
     */
    if (signal_stops(number) || held_signals_has(&job->held, number))
        release_held_until(job, HF_TIME_NEVER);
    if (is_job_control(number) || arrived->reached_group)
        handle_at_once(job, arrived, now);
    else
        hold_signal(job, arrived, now);
}

/* ---- state changes ------------------------------------------------------ */

static void command_ended(struct job *job, const struct tree_change *change,
                          struct hf_time now)
{
    tree_forget_job(&job->tree);
    job->has_ended = true;
    job->is_stopped = false;
    job->status = change->status;
    job->died_of = change->by_signal ? change->status - 128 : 0;
    job->leftovers_at = hf_time_add(now, LEFTOVERS_AFTER);
    say_step(job->say, "the command exited with %d", job->status);
    job_event_ended(job);
}

static void command_changed(struct job *job, const struct tree_change *change,
                            struct hf_time now)
{
    switch (change->what) {
    case TREE_ENDED:
        command_ended(job, change, now);
        break;
    case TREE_STOPPED:
        job->is_stopped = signal_stops(change->status) ||
                          (change->status == SIGSTOP &&
                           !hf_time_reached(job->stop_until, now));
        job->must_stop_self = job->is_stopped;
        job->has_plain_stop = !job->is_stopped;
        break;
    case TREE_CONTINUED:
        job->is_stopped = job->has_plain_stop = false;
        break;
    }
}

static bool holds_ending_signal(const struct job *job)
{
    for (int number = 1; number < NSIG; number++) {
        if (held_signals_has(&job->held, number) && ends_job(job, number))
            return true;
    }
    return false;
}

/* Like end_leftovers with SIGTERM. But if only the command was told so far,
 * the leftovers get the signal in the order of job/termination.h. */
static void terminate_leftovers(struct job *job, enum signal_reach reach,
                                struct hf_time now)
{
    if (reach != REACHED_COMMAND) {
        end_leftovers(job, SIGTERM, reach);
        return;
    }
    job->ends_leftovers = job->has_terminated_detached = true;
    begin_termination(job, job->grace, now);
}

/*
 * Called when the command has exited but other processes of the job are
 * running. While the command ran, we forwarded signals only to the command,
 * even those that were meant to end the whole job. So we now pass on SIGTERM,
 * and the signal of which the command has died, if lockrun has received them.
 * After a SIGINT that the command has handled, we send SIGTERM.
 *
 * No signal is sent with --leftover=leave, or if the job is already being
 * ended.
 */
static void begin_leftovers(struct job *job, struct hf_time now)
{
    const enum signal_reach *reach = job->reach;
    int fatal = fatal_signal(job);

    if (job->tree.cgroup.fd >= 0)
        job->events_fd = cgroup_events_fd(&job->tree.cgroup);
    if (job->is_terminating || job->is_killed ||
        job->leftover == LEFTOVER_LEAVE)
        return;
    /* A signal to the process group can end the command while we are still
     * holding that signal back. release_held will then signal the other
     * processes, so only note here that they are being ended. */
    job->ends_leftovers = holds_ending_signal(job);
    if (reach[SIGTERM] != REACHED_NOBODY)
        terminate_leftovers(job, reach[SIGTERM], now);
    if (fatal != SIGTERM && reach[fatal] != REACHED_NOBODY)
        end_leftovers(job, fatal, reach[fatal]);
    if (job->has_terminated_detached || reach[SIGINT] == REACHED_NOBODY)
        return;
    if (reach[SIGINT] == REACHED_ALL)
        end_leftovers(job, SIGINT, REACHED_ALL);
    else
        terminate_leftovers(job, reach[SIGINT], now);
}

/* Handles the exit of the guardian. If the guardian was killed, we end the job,
 * because nobody would be left to end the job if lockrun were killed too. */
static void guardian_ended(struct job *job, struct hf_time now)
{
    if (guardian_saw_all_gone(&job->guardian))
        return;
    if (!job->pid) {
        job->has_ended = true;
        job->status = 128 + SIGKILL;
        job->died_of = SIGKILL;
    }
    if (job->is_killed)
        return;
    say(job->say, "the job's guardian was killed: sent SIGTERM to the job");
    job_end(job, now);
}

static void reap_changes(struct job *job, struct hf_time now)
{
    struct guardian *guardian = &job->guardian;
    struct tree_change change;
    bool has_guardian_ended = false;

    while (tree_next_change(&job->tree, &change)) {
        if (change.pid == guardian->pid) {
            guardian_changed(guardian, &change, now);
            has_guardian_ended = change.what == TREE_ENDED;
        } else if (change.pid == job->pid && !job->has_ended) {
            command_changed(job, &change, now);
        }
    }
    while (guardian_next_change(guardian, &change)) {
        if (!job->has_ended)
            command_changed(job, &change, now);
    }
    if (has_guardian_ended)
        guardian_ended(job, now);
}

/* Checks whether the guardian has begun to end the job on its own, and if so
 * makes lockrun treat the job as being ended too. The job must then end even if
 * the lease turns out to be still valid. */
static void follow_guardian(struct job *job, struct hf_time now)
{
    if (job->was_ended_by_guardian || !guardian_has_intervened(&job->guardian))
        return;
    job->was_ended_by_guardian = true;
    if (job->is_gone || job->is_killed)
        return;
    if (guardian_has_killed(&job->guardian))
        job_kill(job, HF_TIME_NEVER, now);
    else
        job->is_terminating = true;
}

static bool is_gone(struct job *job)
{
    if (guardian_saw_all_gone(&job->guardian))
        return tree_cgroup_is_gone(&job->tree);
    return !guardian_is_in_charge(&job->guardian) && tree_is_gone(&job->tree);
}

static void update_is_gone(struct job *job)
{
    job->is_gone = is_gone(job);
    if (job->is_gone) {
        say_step(job->say, "no process of the job is left");
    } else if (guardian_has_left_running(&job->guardian)) {
        tree_leave_running(&job->tree);
        job->is_gone = true;
        say_step(job->say, "left the command's other processes running");
    }
}

void job_handle_changes(struct job *job, struct hf_time now)
{
    bool had_ended = job->has_ended;

    cgroup_events_drain(&job->events_fd);
    reap_changes(job, now);
    if (job->has_ended)
        update_is_gone(job);
    follow_guardian(job, now);
    if (job->has_ended && !job->is_gone && !had_ended)
        begin_leftovers(job, now);
}

void job_terminate(struct job *job, struct hf_span left, struct hf_time now)
{
    if (job->is_terminating || job->is_gone)
        return;
    job->is_terminating = true;
    guardian_note_termination(&job->guardian);
    begin_termination(job, left, now);
    tree_resume(&job->tree);
}

void job_end(struct job *job, struct hf_time now)
{
    job->kill_at = hf_time_min(job->kill_at, hf_time_add(now, job->grace));
    job_terminate(job, job->grace, now);
}

void job_kill(struct job *job, struct hf_time give_up_at, struct hf_time now)
{
    struct pids refused = {.list = NULL};

    if (job->is_gone)
        return;
    if (!job->is_killed)
        job->stuck_at = hf_time_add(now, STUCK_AFTER);
    job->is_killed = true;
    termination_clear(&job->termination);
    guardian_note_termination(&job->guardian);
    job->give_up_at = hf_time_min(job->give_up_at, give_up_at);
    job->retry_at = hf_time_add(
        now, job->stuck_at.ns == INT64_MAX ? RETRY_STUCK_AFTER : RETRY_AFTER);
    tree_kill(&job->tree, &refused);
    job_report_refused(job, &refused);
}

struct hf_time job_wake_at(const struct job *job)
{
    struct hf_time at = HF_TIME_NEVER;

    if (job->is_gone || job->given_up)
        return at;
    at = hf_time_min(guardian_wake_at(&job->guardian), job->resume_at);
    at = hf_time_min(at, job->sentinel_at);
    at = hf_time_min(at, job->stop_check_at);
    at = hf_time_min(at, termination_wake_at(&job->termination));
    at = hf_time_min(at, held_signals_due_at(&job->held));
    if (job->is_terminating && !job->is_killed)
        at = hf_time_min(at, job->kill_at);
    if (job->is_killed) {
        at = hf_time_min(at, job->retry_at);
        at = hf_time_min(at, job->stuck_at);
        return hf_time_min(at, job->give_up_at);
    }
    at = hf_time_min(at, job->daemons_at);
    at = hf_time_min(at, job->report_at);
    return hf_time_min(at, job->leftovers_at);
}

/* Whether the command has exited, and nobody is ending the rest of the job. */
static bool is_waiting_for_leftovers(const struct job *job)
{
    return job->has_ended && !job->is_gone && !job->is_terminating &&
           !job->is_killed;
}

int job_hangup_fd(const struct job *job)
{
    return is_waiting_for_leftovers(job) && !job->ends_leftovers
               ? job->daemons.fd
               : -1;
}

/*
 * If only daemons have outlived the command, stops waiting for them. The key is
 * then released while the daemons keep running.
 *
 * This exception for daemons does not apply if a signal has told the
 * remaining processes to end. A worker that has called setsid(2) can
 * look like a daemon, and it may still be shutting down in response to that
 * signal. It must exit before the key is released.
 */
static void check_for_daemons(struct job *job, struct hf_time now)
{
    job->daemons_at = HF_TIME_NEVER;
    if (!is_waiting_for_leftovers(job) || job->ends_leftovers ||
        !daemons_marker_is_closed(&job->daemons))
        return;
    if (daemons_only(&job->daemons, &job->tree)) {
        job->leftovers_at = job->report_at = HF_TIME_NEVER;
        guardian_leave_running(&job->guardian);
        return;
    }
    job->daemons_at = hf_time_add(now, job->daemons_pause);
    job->daemons_pause.ns *= 2;
    job->daemons_pause = hf_span_min(job->daemons_pause, DAEMONS_PAUSE_MOST);
}

/*
 * Reports the leftovers (the processes that have outlived the command) and,
 * with --leftover=kill, ends them. This is called LEFTOVERS_AFTER after the
 * command's exit, when processes that were about to exit have done so.
 */
static void handle_leftovers(struct job *job, struct hf_time now)
{
    job->leftovers_at = HF_TIME_NEVER;
    if (!is_waiting_for_leftovers(job))
        return;
    if (job->leftover == LEFTOVER_WAIT && is_output_mailed() &&
        daemons_all_detached(&job->tree))
        job->report_at = hf_time_add(now, DETACHED_AFTER);
    else
        job_report_leftovers(job);
    job_event_leftovers(job);
    if (job->leftover == LEFTOVER_KILL)
        job_end(job, now);
}

static void report_detached(struct job *job)
{
    job->report_at = HF_TIME_NEVER;
    if (is_waiting_for_leftovers(job))
        job_report_leftovers(job);
}

void job_tick(struct job *job, struct hf_time now)
{
    guardian_tick(&job->guardian, now);
    if (hf_time_reached(job->sentinel_at, now)) {
        job->sentinel_at = HF_TIME_NEVER;
        sentinel_start(&job->sentinel, job->sys);
        tree_exclude(&job->tree, job->sentinel.pid);
    }
    release_held_until(job, now);
    continue_termination(job, now);
    if (hf_time_reached(job->resume_at, now))
        continue_stopped(job);
    if (job->is_terminating && !job->is_killed &&
        hf_time_reached(job->kill_at, now))
        job_kill(job, HF_TIME_NEVER, now);
    if (job->is_killed && hf_time_reached(job->retry_at, now)) {
        job_kill(job, HF_TIME_NEVER, now);
        job_handle_changes(job, now);
    }
    if (job->is_gone)
        return;
    if (hf_time_reached(job->stuck_at, now)) {
        job_report_stuck(job);
        job->stuck_at = HF_TIME_NEVER;
    }
    if (hf_time_reached(job->give_up_at, now))
        job->given_up = true;
    check_for_daemons(job, now);
    if (hf_time_reached(job->leftovers_at, now))
        handle_leftovers(job, now);
    if (hf_time_reached(job->report_at, now))
        report_detached(job);
}

/* ---- job control -------------------------------------------------------- */

/*
 * Whether the command is still stopped, and no SIGCONT is pending for lockrun.
 * We check this because the job may have been resumed since the guardian
 * reported the stop. If lockrun stopped itself after the job was resumed, no
 * further SIGCONT would come to resume lockrun.
 */
static bool is_still_stopped(struct job *job)
{
    struct hf_proc_about about;
    sigset_t pending;

    if (tree_can_walk(&job->tree) && !proc_is_stopping(job->pid) &&
        (!hf_proc_about(job->pid, &about) || about.state != 'T'))
        return false;
    sigpending(&pending);
    return !sigismember(&pending, SIGCONT);
}

/*
 * Detects a stop that the kernel does not report. If the command has called
 * vfork(2) and the child was stopped before execve(), the command stays blocked
 * in vfork(2) and cannot stop. We check repeatedly, because the child can take
 * a long time to stop on a busy machine.
 */
static void detect_unreported_stop(struct job *job, struct hf_time now)
{
    if (!hf_time_reached(job->stop_check_at, now))
        return;
    job->stop_check_at = HF_TIME_NEVER;
    if (job->is_stopped || job->has_ended || !tree_can_walk(&job->tree))
        return;
    if (proc_is_stopping(job->pid))
        job->is_stopped = job->must_stop_self = true;
    else if (!hf_time_reached(job->stop_until, now))
        job->stop_check_at = hf_time_add(now, STOP_CHECK_INTERVAL);
}

bool job_wants_stop(struct job *job, struct hf_time now)
{
    bool is_new;
    int terminal;

    detect_unreported_stop(job, now);
    is_new = job->must_stop_self && job->is_stopped;
    job->must_stop_self = false;
    if (!is_new || job->is_terminating || job->is_killed)
        return false;
    /* Without a terminal there is no shell to resume lockrun. */
    terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (terminal < 0)
        return false;
    close(terminal);
    return is_still_stopped(job);
}

void job_stop_self(struct job *job)
{
    say_step(job->say, "stopping, as the job did");
    job->has_stopped_self = true;
    job->change_at_stop = job->guardian.seen;
    job->resume_at = HF_TIME_NEVER;
    signals_stop_self();
}
