/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockrun/job.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/proc.h"
#include "cmd/lockrun/mailed.h"
#include "job/proc.h"

/* When the command has exited, its other processes get this long to exit before
 * they are reported. */
#define LEFTOVERS_AFTER hf_span_ms(300)
/* Programs such as git finish their work in the background, in a session of
 * their own. That is worth a mail only if it takes this long. */
#define DETACHED_AFTER hf_span_ms(60000)
/* The kernel does not report that a process has become a daemon, so we poll,
 * less and less often. */
#define DAEMONS_PAUSE_FIRST hf_span_ms(5)
#define DAEMONS_PAUSE_MOST hf_span_ms(1000)
/* A process that is still there this long after SIGKILL is reported. */
#define STUCK_AFTER hf_span_ms(5000)
/* How soon a killed tree is searched for survivors again, before and after they
 * were reported. */
#define RETRY_AFTER hf_span_ms(20)
#define RETRY_STUCK_AFTER hf_span_ms(1000)
/* A signal that was perhaps sent to every process of ours is forwarded after
 * HELD_FOR, unless the guardian also got it, at most GOT_WITHIN earlier. */
#define HELD_FOR hf_span_ms(50)
#define GOT_WITHIN hf_span_ms(1000)
/* How long the guardian has to report that the command was resumed. */
#define WAKE_AFTER hf_span_ms(50)
/* How long a command may take to stop itself after a stop signal. */
#define STOPS_WITHIN hf_span_ms(5000)
/* A command in vfork(2) cannot stop; it is checked at this interval. */
#define STOP_LOOK_AFTER hf_span_ms(100)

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
        .stop_look_at = HF_TIME_NEVER,
        .wake_at = HF_TIME_NEVER,
        .sentinel_at = HF_TIME_NEVER,
        .events_fd = -1,
        .guardian = {.stopped_at = HF_TIME_NEVER},
    };
    for (size_t i = 0; i < HELD_KINDS; i++)
        job->held[i].at = HF_TIME_NEVER;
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
    pids_clear(&job->told);
    tree_clear(&job->tree);
}

/* ---- signals ------------------------------------------------------------ */

static void signal_all(struct job *job, int number, enum tree_whom whom)
{
    struct pids refused = {.list = NULL};

    tree_signal(&job->tree, number, whom, &refused);
    /* Only for a signal that was to end the job is it worth reporting that a
     * process did not get it. */
    if (number == SIGTERM || number == SIGKILL)
        job_tell_refused(job, &refused);
    pids_clear(&refused);
}

static void begin_termination(struct job *job, struct hf_span left,
                              struct hf_time now)
{
    struct pids refused = {.list = NULL};

    termination_begin(&job->termination, &job->tree, left, now, &refused);
    job_tell_refused(job, &refused);
}

static void continue_termination(struct job *job, struct hf_time now)
{
    struct pids refused = {.list = NULL};

    termination_tick(&job->termination, &job->tree, now, &refused);
    job_tell_refused(job, &refused);
}

/* lockrun got SIGCONT. */
static void go_on(struct job *job, struct hf_time now)
{
    if (!job->stood_still) {
        (void)tree_signal_job(&job->tree, SIGCONT);
        return;
    }
    /*
     * Whoever resumed lockrun has usually resumed the command as well; if
     * not, we do so. But another ^Z may have stopped it again, so first wait
     * for what the guardian reports.
     */
    job->stood_still = false;
    job->wake_at = hf_time_add(now, WAKE_AFTER);
}

static void continue_stopped(struct job *job)
{
    job->wake_at = HF_TIME_NEVER;
    if (!job->is_stopped || job->guardian.seen != job->stood_at)
        return;
    tree_wake(&job->tree);
    job->is_stopped = false;
}

/*
 * A stop signal came, from ^Z or kill(1). Some programs handle it and then stop
 * themselves with SIGSTOP. SIGSTOP alone would not tell that job control was
 * meant, so remember the first signal.
 */
static void note_stop(struct job *job, int number, struct hf_time now)
{
    if (!signal_stops(number))
        return;
    job->stop_until = hf_time_add(now, STOPS_WITHIN);
    job->stop_look_at = hf_time_add(now, STOP_LOOK_AFTER);
    job->wake_at = HF_TIME_NEVER;
    job->is_stopped = job->is_stopped || job->stopped_itself;
    job->stops_us = job->stops_us || job->stopped_itself;
    job->stopped_itself = false;
}

static void note_told(struct job *job, int number)
{
    job->passed_on = number;
    job->was_told_to_end =
        job->was_told_to_end || number == SIGTERM || number == SIGINT;
}

static void pass_on(struct job *job, int number)
{
    note_told(job, number);
    if (!tree_signal_job(&job->tree, number)) {
        struct pids refused = {.list = NULL};

        pids_add(&refused, job->pid);
        job_tell_refused(job, &refused);
    }
}

/*
 * A service manager sends the signal that ends a service to each process of it.
 * The guardian then gets it as well, though it is in no process group of the
 * job, and the job must not get it a second time. The guardian may run after
 * us, so signals that managers use are held back for a moment.
 */
static struct held *held_of(struct job *job, int number)
{
    /* Signals that service managers use to end a service (KillSignal= in
     * systemd). */
    static const int kinds[HELD_KINDS] = {SIGTERM, SIGHUP,  SIGINT,  SIGQUIT,
                                          SIGUSR1, SIGUSR2, SIGWINCH};

    for (size_t i = 0; i < HELD_KINDS; i++) {
        if (kinds[i] == number)
            return &job->held[i];
    }
    return NULL;
}

/* The one that is due first; its time is NEVER if none is held. */
static struct held *first_held(struct job *job)
{
    struct held *first = &job->held[0];

    for (size_t i = 1; i < HELD_KINDS; i++) {
        if (job->held[i].at.ns < first->at.ns)
            first = &job->held[i];
    }
    return first;
}

/* Whether the command has a signal that our process group has got. It may have
 * left the group, as timeout(1) and interactive shells do. */
static bool is_in_group(const struct job *job)
{
    return getpgid(job->pid) == getpgrp();
}

static void let_go(struct job *job, struct held *held)
{
    int number = held->arrived.number;
    pid_t sender = held->arrived.sender;
    struct hf_time since = hf_time_sub(held->at, GOT_WITHIN);
    bool reached_all = guardian_got(&job->guardian, number, sender, since);
    char name[16];

    held->at = HF_TIME_NEVER;
    job->told_group =
        !reached_all && sentinel_got(&job->sentinel, number, sender, since);
    if (reached_all) {
        say_step(job->say,
                 "SIG%s was sent to all processes of the job: not forwarded",
                 signal_name(number, name));
    } else if (job->has_ended) {
        signal_all(job, number, job->told_group ? TREE_OTHER_GROUPS : TREE_ALL);
    } else if (job->told_group && is_in_group(job)) {
        say_step(job->say, "SIG%s was sent to the process group: not forwarded",
                 signal_name(number, name));
        note_told(job, number);
    } else {
        pass_on(job, number);
    }
}

/* Forwards the held signals that are due by `at`, in the order in which they
 * came. */
static void let_go_by(struct job *job, struct hf_time at)
{
    struct held *held;

    while ((held = first_held(job))->at.ns != INT64_MAX &&
           hf_time_reached(held->at, at))
        let_go(job, held);
}

void job_signal(struct job *job, const struct arrived *arrived,
                struct hf_time now)
{
    struct held *held = held_of(job, arrived->number);
    bool has_got = arrived->reached_group && is_in_group(job);
    int number = arrived->number;
    char name[16];

    if (job->is_gone || job->is_killed)
        return;
    say_step(job->say, "got SIG%s%s", signal_name(number, name),
             has_got ? ", as did the job" : "");
    /* timeout(1) signals lockrun, and then the group to which it belongs. */
    if (held && held->at.ns != INT64_MAX && !arrived->reached_group &&
        held->arrived.sender == arrived->sender)
        return;
    /*
     * Keep the order: forward held signals first. Not for SIGCONT, which a
     * service manager sends right after them, nor for the first signal of a
     * kind that can be held: each kind is compared with the guardian's on its
     * own.
     */
    if (number != SIGCONT && (!held || held->at.ns != INT64_MAX))
        let_go_by(job, HF_TIME_NEVER);
    if (held && !arrived->reached_group) {
        *held = (struct held){*arrived, hf_time_add(now, HELD_FOR)};
        return;
    }
    if (job->has_ended) {
        signal_all(job, number,
                   arrived->reached_group ? TREE_OTHER_GROUPS : TREE_ALL);
        return;
    }
    note_stop(job, number, now);
    if (has_got)
        return;
    if (number == SIGCONT)
        go_on(job, now);
    else
        pass_on(job, number);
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
        job->stops_us = job->is_stopped;
        job->stopped_itself = !job->is_stopped;
        break;
    case TREE_WENT_ON:
        job->is_stopped = job->stopped_itself = false;
        break;
    }
}

/*
 * The command has exited and others are running. A signal that told lockrun to
 * end was meant for all of them, but only the command has got it so far.
 */
static void begin_leftovers(struct job *job, struct hf_time now)
{
    bool died_of_it = job->passed_on && job->status == 128 + job->passed_on;
    int number = died_of_it ? job->passed_on : SIGTERM;

    if (job->tree.cgroup.fd >= 0)
        job->events_fd = cgroup_events_fd(&job->tree.cgroup);
    if (job->is_asked || job->is_killed || job->leftover == LEFTOVER_LEAVE)
        return;
    if (!died_of_it && !job->was_told_to_end)
        return;
    job->ends_leftovers = true;
    if (job->told_group)
        signal_all(job, number, TREE_OTHER_GROUPS);
    else if (number == SIGTERM)
        begin_termination(job, job->grace, now);
    else
        signal_all(job, number, TREE_ALL);
}

/* Without a guardian nobody would end the job if lockrun were killed. */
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

static void take_changes(struct job *job, struct hf_time now)
{
    struct guardian *guardian = &job->guardian;
    struct tree_change change;
    bool has_lost_it = false;

    while (tree_next_change(&job->tree, &change)) {
        if (change.pid == guardian->pid) {
            guardian_changed(guardian, &change, now);
            has_lost_it = change.what == TREE_ENDED;
        } else if (change.pid == job->pid && !job->has_ended) {
            command_changed(job, &change, now);
        }
    }
    while (guardian_next_change(guardian, &change)) {
        if (!job->has_ended)
            command_changed(job, &change, now);
    }
    if (has_lost_it)
        guardian_ended(job, now);
}

/* If the guardian has begun to end the job, the job must end, even if the lease
 * turns out to be good. */
static void follow_guardian(struct job *job, struct hf_time now)
{
    if (job->was_guarded || !guardian_has_asked(&job->guardian))
        return;
    job->was_guarded = true;
    if (job->is_gone || job->is_killed)
        return;
    if (guardian_has_killed(&job->guardian))
        job_kill(job, HF_TIME_NEVER, now);
    else
        job->is_asked = true;
}

static bool is_gone(struct job *job)
{
    if (guardian_saw_all_gone(&job->guardian))
        return tree_cgroup_is_gone(&job->tree);
    return !guardian_is_there(&job->guardian) && tree_is_gone(&job->tree);
}

static void look_whether_gone(struct job *job)
{
    job->is_gone = is_gone(job);
    if (job->is_gone) {
        say_step(job->say, "no process of the job is left");
    } else if (guardian_has_let_go(&job->guardian)) {
        tree_let_go(&job->tree);
        job->is_gone = true;
        say_step(job->say, "left the command's other processes running");
    }
}

void job_look(struct job *job, struct hf_time now)
{
    bool had_ended = job->has_ended;

    cgroup_events_take(&job->events_fd);
    take_changes(job, now);
    if (job->has_ended)
        look_whether_gone(job);
    follow_guardian(job, now);
    if (job->has_ended && !job->is_gone && !had_ended)
        begin_leftovers(job, now);
}

void job_terminate(struct job *job, struct hf_span left, struct hf_time now)
{
    if (job->is_asked || job->is_gone)
        return;
    job->is_asked = true;
    guardian_note_asked(&job->guardian);
    begin_termination(job, left, now);
    tree_wake(&job->tree);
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
    guardian_note_asked(&job->guardian);
    job->give_up_at = hf_time_min(job->give_up_at, give_up_at);
    job->retry_at = hf_time_add(
        now, job->stuck_at.ns == INT64_MAX ? RETRY_STUCK_AFTER : RETRY_AFTER);
    tree_kill(&job->tree, &refused);
    job_tell_refused(job, &refused);
}

struct hf_time job_wake_at(const struct job *job)
{
    struct hf_time at = HF_TIME_NEVER;

    if (job->is_gone || job->given_up)
        return at;
    at = hf_time_min(guardian_wake_at(&job->guardian), job->wake_at);
    at = hf_time_min(at, job->sentinel_at);
    at = hf_time_min(at, job->stop_look_at);
    at = hf_time_min(at, termination_wake_at(&job->termination));
    for (size_t i = 0; i < HELD_KINDS; i++)
        at = hf_time_min(at, job->held[i].at);
    if (job->is_asked && !job->is_killed)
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
    return job->has_ended && !job->is_gone && !job->is_asked && !job->is_killed;
}

int job_hangup_fd(const struct job *job)
{
    return is_waiting_for_leftovers(job) && !job->ends_leftovers
               ? job->daemons.fd
               : -1;
}

/* Daemons do not keep the key. But a job that was told to end has none: a
 * worker in a session of its own looks like one, and must end first. */
static void check_for_daemons(struct job *job, struct hf_time now)
{
    job->daemons_at = HF_TIME_NEVER;
    if (!is_waiting_for_leftovers(job) || job->ends_leftovers ||
        !daemons_marker_is_closed(&job->daemons))
        return;
    if (daemons_only(&job->daemons, &job->tree)) {
        job->leftovers_at = job->report_at = HF_TIME_NEVER;
        guardian_let_go(&job->guardian);
        return;
    }
    job->daemons_at = hf_time_add(now, job->daemons_pause);
    job->daemons_pause.ns *= 2;
    job->daemons_pause = hf_span_min(job->daemons_pause, DAEMONS_PAUSE_MOST);
}

/* Processes that were about to exit have had time to do so; these stay. */
static void see_to_leftovers(struct job *job, struct hf_time now)
{
    job->leftovers_at = HF_TIME_NEVER;
    if (!is_waiting_for_leftovers(job))
        return;
    if (job->leftover == LEFTOVER_WAIT && is_output_mailed() &&
        daemons_all_detached(&job->tree))
        job->report_at = hf_time_add(now, DETACHED_AFTER);
    else
        job_tell_leftovers(job);
    job_event_leftovers(job);
    if (job->leftover == LEFTOVER_KILL)
        job_end(job, now);
}

static void report_detached(struct job *job)
{
    job->report_at = HF_TIME_NEVER;
    if (is_waiting_for_leftovers(job))
        job_tell_leftovers(job);
}

void job_tick(struct job *job, struct hf_time now)
{
    guardian_tick(&job->guardian, now);
    if (hf_time_reached(job->sentinel_at, now)) {
        job->sentinel_at = HF_TIME_NEVER;
        sentinel_start(&job->sentinel, job->sys);
        tree_spare(&job->tree, job->sentinel.pid);
    }
    let_go_by(job, now);
    continue_termination(job, now);
    if (hf_time_reached(job->wake_at, now))
        continue_stopped(job);
    if (job->is_asked && !job->is_killed && hf_time_reached(job->kill_at, now))
        job_kill(job, HF_TIME_NEVER, now);
    if (job->is_killed && hf_time_reached(job->retry_at, now)) {
        job_kill(job, HF_TIME_NEVER, now);
        job_look(job, now);
    }
    if (job->is_gone)
        return;
    if (hf_time_reached(job->stuck_at, now)) {
        job_tell_stuck(job);
        job->stuck_at = HF_TIME_NEVER;
    }
    if (hf_time_reached(job->give_up_at, now))
        job->given_up = true;
    check_for_daemons(job, now);
    if (hf_time_reached(job->leftovers_at, now))
        see_to_leftovers(job, now);
    if (hf_time_reached(job->report_at, now))
        report_detached(job);
}

/* ---- job control -------------------------------------------------------- */

/* The command may have been resumed since the guardian's report. If lockrun
 * stopped then, nobody would resume it. */
static bool is_still_stopped(struct job *job)
{
    struct hf_proc_about about;
    sigset_t pending;

    if (tree_can_walk(&job->tree) && !proc_is_to_stop(job->pid) &&
        (!hf_proc_about(job->pid, &about) || about.state != 'T'))
        return false;
    sigpending(&pending);
    return !sigismember(&pending, SIGCONT);
}

/* Finds a stop that nobody reports: if a child of the command was stopped
 * before execve(), the command hangs in vfork(2) and cannot stop. On a busy
 * machine the child can take long to stop. */
static void look_for_stop(struct job *job, struct hf_time now)
{
    if (!hf_time_reached(job->stop_look_at, now))
        return;
    job->stop_look_at = HF_TIME_NEVER;
    if (job->is_stopped || job->has_ended || !tree_can_walk(&job->tree))
        return;
    if (proc_is_to_stop(job->pid))
        job->is_stopped = job->stops_us = true;
    else if (!hf_time_reached(job->stop_until, now))
        job->stop_look_at = hf_time_add(now, STOP_LOOK_AFTER);
}

bool job_wants_stop(struct job *job, struct hf_time now)
{
    bool is_new;
    int terminal;

    look_for_stop(job, now);
    is_new = job->stops_us && job->is_stopped;
    job->stops_us = false;
    if (!is_new || job->is_asked || job->is_killed)
        return false;
    /* Without a terminal there is no shell to resume lockrun. */
    terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (terminal < 0)
        return false;
    close(terminal);
    return is_still_stopped(job);
}

void job_stand_still(struct job *job)
{
    say_step(job->say, "stopping, as the job did");
    job->stood_still = true;
    job->stood_at = job->guardian.seen;
    job->wake_at = HF_TIME_NEVER;
    signals_stop_us();
}
