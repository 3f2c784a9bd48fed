/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supervises the processes of the job; see job.h.
 */
#include "cmd/lockrun/process/job.h"

#include <unistd.h>

#include "base/proc.h"
#include "cmd/lockrun/messages/mailed.h"
#include "cmd/lockrun/process/job_messages.h"
#include "process/proc.h"

/* When the command has exited, its other processes get this long to exit before
 * they are reported. */
#define LEFTOVERS_AFTER hf_duration_ms(300)
/*
 * Programs such as git finish their work in the background, in a session of
 * their own. Under cron, where a message causes a mail, such background
 * processes are reported only if they are still running after this time.
 */
#define DETACHED_AFTER hf_duration_ms(60000)
/* The kernel does not report that a process has become a daemon, so we poll.
 * The interval doubles from the first value up to the second. */
#define DAEMONS_PAUSE_FIRST hf_duration_ms(5)
#define DAEMONS_PAUSE_MOST hf_duration_ms(1000)
/* A process that is still there this long after SIGKILL is reported. */
#define STUCK_AFTER hf_duration_ms(5000)
/* The interval at which SIGKILL is repeated: RETRY_AFTER at first, and
 * RETRY_STUCK_AFTER once the surviving processes have been reported. */
#define RETRY_AFTER hf_duration_ms(20)
#define RETRY_STUCK_AFTER hf_duration_ms(1000)
/* After lockrun was resumed, it waits this long for the guardian to report that
 * the command was resumed too. */
#define RESUME_AFTER hf_duration_ms(50)
/* How long a command may take to stop itself after a stop signal. */
#define STOPS_WITHIN hf_duration_ms(5000)
/* After a stop signal, we check at this interval whether the command hangs in
 * vfork(2), where it cannot stop. */
#define STOP_CHECK_INTERVAL hf_duration_ms(100)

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
        .events_fd = -1,
        .guardian = {.stopped_at = HF_TIME_NEVER},
    };
    sigemptyset(&job->received);
    tree_init(&job->tree);
}

void job_clear(struct job *job)
{
    guardian_clear(&job->guardian);
    if (job->events_fd >= 0)
        close(job->events_fd);
    daemons_clear(&job->daemons);
    termination_clear(&job->termination);
    pids_clear(&job->reported);
    tree_clear(&job->tree);
}

/* Moves the job to the state `to`, unless it is already past that state. */
static void advance(struct job *job, enum job_state to)
{
    if (job->state < to)
        job->state = to;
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

static void begin_termination(struct job *job, struct hf_duration left,
                              struct hf_time now)
{
    struct pids refused = {.list = NULL};

    termination_begin(&job->termination, &job->tree, job->signalled_group, left,
                      now, &refused);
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
    /* timeout(1) sends SIGCONT after SIGTERM, so that stopped processes act on
     * it. So it goes to all who got the SIGTERM. */
    if (job->signalled_group == job->pid &&
        tree_signal_group(&job->tree, SIGCONT))
        return;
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

static void forward_to_command(struct job *job, int number)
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

bool job_was_told_to_end(const struct job *job)
{
    int fatal = fatal_signal(job);

    return job->end_request || (fatal && sigismember(&job->received, fatal));
}

static bool must_end_leftovers(const struct job *job)
{
    return job->state == JOB_LEFTOVERS && job_was_told_to_end(job) &&
           job->leftover != LEFTOVER_LEAVE;
}

/* Forwards a signal while the command is running. */
static void forward_signal(struct job *job, const struct arrived *arrived,
                           struct hf_time now)
{
    int number = arrived->number;

    note_stop(job, number, now);
    if (signal_has_reached(arrived, job->pid))
        return;
    if (number == SIGCONT)
        forward_continue(job, now);
    else if (job->has_own_group && signal_requests_end(number) &&
             tree_signal_group(&job->tree, number))
        job->signalled_group = job->pid;
    else
        forward_to_command(job, number);
}

/* A signal ends the work that the command has left in the background. That work
 * is unfinished, so the job has not succeeded, even if the command has. */
static void interrupt_leftovers(struct job *job, int number, struct hf_time now)
{
    if (!job->status) {
        job->status = 128 + number;
        job->died_of = number;
    }
    job_end(job, now);
}

void job_signal(struct job *job, const struct arrived *arrived,
                struct hf_time now)
{
    int number = arrived->number;
    char name[16];

    sigaddset(&job->received, number);
    if (signal_requests_end(number)) {
        job->end_request = number;
        if (arrived->reached_group)
            job->signalled_group = getpgrp();
    }
    if (job->state >= JOB_KILLED)
        return;
    say_step(job->say, "got SIG%s", signal_name(number, name));
    if (!job->has_ended)
        forward_signal(job, arrived, now);
    else if (must_end_leftovers(job))
        interrupt_leftovers(job, number, now);
    else
        signal_all(job, number,
                   arrived->reached_group ? TREE_OTHER_GROUPS : TREE_ALL);
}

/* ---- state changes ------------------------------------------------------ */

static void command_ended(struct job *job, const struct tree_change *change,
                          struct hf_time now)
{
    tree_forget_job(&job->tree);
    job->has_ended = true;
    advance(job, JOB_LEFTOVERS);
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

/* Called when the command has exited but other processes of the job are
 * running. */
static void begin_leftovers(struct job *job, struct hf_time now)
{
    if (job->tree.cgroup.fd >= 0)
        job->events_fd = cgroup_events_fd(&job->tree.cgroup);
    if (must_end_leftovers(job))
        job_end(job, now);
}

/* Handles the exit of the guardian. If the guardian was killed, we end the job,
 * because nobody would be left to end the job if lockrun were killed too. */
static void guardian_ended(struct job *job, struct hf_time now)
{
    if (guardian_saw_all_gone(&job->guardian))
        return;
    if (!job->pid) {
        job->has_ended = true;
        advance(job, JOB_LEFTOVERS);
        job->status = 128 + SIGKILL;
        job->died_of = SIGKILL;
    }
    if (job->state >= JOB_KILLED)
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
    if (job->state >= JOB_KILLED)
        return;
    if (guardian_has_killed(&job->guardian))
        job_kill(job, HF_TIME_NEVER, now);
    else
        advance(job, JOB_TERMINATING);
}

static bool is_gone(struct job *job)
{
    if (guardian_saw_all_gone(&job->guardian))
        return tree_cgroup_is_gone(&job->tree);
    return !guardian_is_in_charge(&job->guardian) && tree_is_gone(&job->tree);
}

static void update_is_gone(struct job *job)
{
    if (is_gone(job)) {
        advance(job, JOB_GONE);
        say_step(job->say, "no process of the job is left");
    } else if (guardian_has_left_running(&job->guardian)) {
        tree_leave_running(&job->tree);
        advance(job, JOB_GONE);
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
    if (job->has_ended && job->state != JOB_GONE && !had_ended)
        begin_leftovers(job, now);
}

void job_terminate(struct job *job, struct hf_duration left, struct hf_time now)
{
    if (job->state >= JOB_TERMINATING)
        return;
    advance(job, JOB_TERMINATING);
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

    if (job->state == JOB_GONE)
        return;
    if (job->state < JOB_KILLED)
        job->stuck_at = hf_time_add(now, STUCK_AFTER);
    advance(job, JOB_KILLED);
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

    if (job->state >= JOB_GIVEN_UP)
        return at;
    at = hf_time_min(guardian_wake_at(&job->guardian), job->resume_at);
    at = hf_time_min(at, job->stop_check_at);
    at = hf_time_min(at, termination_wake_at(&job->termination));
    if (job->state == JOB_TERMINATING)
        at = hf_time_min(at, job->kill_at);
    if (job->state == JOB_KILLED) {
        at = hf_time_min(at, job->retry_at);
        at = hf_time_min(at, job->stuck_at);
        return hf_time_min(at, job->give_up_at);
    }
    at = hf_time_min(at, job->daemons_at);
    at = hf_time_min(at, job->report_at);
    return hf_time_min(at, job->leftovers_at);
}

int job_hangup_fd(const struct job *job)
{
    return job->state == JOB_LEFTOVERS ? job->daemons.fd : -1;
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
    if (job->state != JOB_LEFTOVERS || !daemons_marker_is_closed(&job->daemons))
        return;
    if (daemons_only(&job->daemons, &job->tree)) {
        job->leftovers_at = job->report_at = HF_TIME_NEVER;
        guardian_leave_running(&job->guardian);
        return;
    }
    job->daemons_at = hf_time_add(now, job->daemons_pause);
    job->daemons_pause.ns *= 2;
    job->daemons_pause =
        hf_duration_min(job->daemons_pause, DAEMONS_PAUSE_MOST);
}

/*
 * Reports the leftovers and, with --leftover=kill, ends them. This is called
 * LEFTOVERS_AFTER after the command's exit, when processes that were about to
 * exit have done so.
 */
static void handle_leftovers(struct job *job, struct hf_time now)
{
    job->leftovers_at = HF_TIME_NEVER;
    if (job->state != JOB_LEFTOVERS)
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
    if (job->state == JOB_LEFTOVERS)
        job_report_leftovers(job);
}

static void kill_after_grace(struct job *job, struct hf_time now)
{
    if (job->end_request)
        say(job->say, "the rest of the job has not ended in time: sent "
                      "SIGKILL; --grace allows more time");
    job_kill(job, HF_TIME_NEVER, now);
}

void job_tick(struct job *job, struct hf_time now)
{
    guardian_tick(&job->guardian, now);
    continue_termination(job, now);
    if (hf_time_reached(job->resume_at, now))
        continue_stopped(job);
    if (job->state == JOB_TERMINATING && hf_time_reached(job->kill_at, now))
        kill_after_grace(job, now);
    if (job->state == JOB_KILLED && hf_time_reached(job->retry_at, now)) {
        job_kill(job, HF_TIME_NEVER, now);
        job_handle_changes(job, now);
    }
    if (job->state == JOB_GONE)
        return;
    if (hf_time_reached(job->stuck_at, now)) {
        job_report_stuck(job);
        job->stuck_at = HF_TIME_NEVER;
    }
    if (hf_time_reached(job->give_up_at, now))
        advance(job, JOB_GIVEN_UP);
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
    struct hf_proc_status about;
    sigset_t pending;

    if (tree_can_walk(&job->tree) && !proc_is_stopping(job->pid) &&
        (!hf_proc_status(job->pid, &about) || about.state != 'T'))
        return false;
    sigpending(&pending);
    return !sigismember(&pending, SIGCONT);
}

/*
 * Whether the command should stop but is blocked in the kernel. A command that
 * only waits for a processor does not count, because it will stop by itself.
 * Until then, it could still read what is typed at the shell's prompt.
 */
static bool is_unable_to_stop(const struct job *job)
{
    struct hf_proc_status about;

    return proc_is_stopping(job->pid) && hf_proc_status(job->pid, &about) &&
           about.state != 'R';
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
    if (is_unable_to_stop(job))
        job->is_stopped = job->must_stop_self = true;
    else if (!hf_time_reached(job->stop_until, now) ||
             proc_is_stopping(job->pid))
        job->stop_check_at = hf_time_add(now, STOP_CHECK_INTERVAL);
}

bool job_wants_stop(struct job *job, struct hf_time now)
{
    bool is_new;

    detect_unreported_stop(job, now);
    is_new = job->must_stop_self && job->is_stopped;
    job->must_stop_self = false;
    if (!is_new || job->state >= JOB_TERMINATING)
        return false;
    /* Without a terminal there is no shell to resume lockrun. */
    return signals_have_terminal() && is_still_stopped(job);
}

void job_stop_self(struct job *job)
{
    say_step(job->say, "stopping, as the job did");
    job->has_stopped_self = true;
    job->change_at_stop = job->guardian.seen;
    job->resume_at = HF_TIME_NEVER;
    signals_stop_self();
}
