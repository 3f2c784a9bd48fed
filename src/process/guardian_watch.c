/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The guardian process. It starts the command, reports the command's state
 * changes to lockrun, and ends the job if lockrun dies or fails to extend the
 * deadline. See guardian.h and docs/internals/process-tree.md.
 *
 * The *deadline* is the time at which the job is due for SIGKILL (`kill_at` in
 * the shared page). A *stall* is a period in which a process should have run
 * but did not, because it was stopped or the machine was suspended or
 * overloaded.
 *
 * The *page* is the memory that the guardian shares with lockrun.
 */
#include "process/guardian_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/pidfd.h"
#include "base/proc.h"
#include "client/local/local.h"
#include "process/descriptors.h"
#include "process/proc.h"
#include "process/termination.h"

/* Normally lockrun sends SIGTERM to the job at term_at. If it has not done so,
 * the guardian sends the signal this much later. */
#define TERM_AFTER hf_duration_ms(100)
/* After a stall, the guardian gives lockrun up to this long to renew the lease
 * before it sends SIGTERM. */
#define TERM_LATE_AFTER hf_duration_ms(1000)
/*
 * SIGTERM is withheld from a command that is effectively stopped, although the
 * kernel has not reported a stop (see check_pending_stop). The kernel does not
 * report the resumption of such a command either, so we check again at this
 * interval.
 */
#define STOP_CHECK_INTERVAL hf_duration_ms(20)
/* If the guardian wakes up this much later than it planned, it was stalled. */
#define LATE hf_duration_ms(20)
/*
 * If the deadline passed while the guardian was stalled, the guardian delays
 * SIGKILL, so that lockrun can try to renew the lease first. The delay depends
 * on the state of the lease, which the guardian reads from the session file
 * every LEASE_CHECK_INTERVAL.
 *
 * If nobody has taken the key, the delay is KILL_DELAY_STOPPED for a stopped
 * lockrun and KILL_DELAY_RUNNING for a running lockrun. If the state is
 * unknown, the delay is KILL_DELAY. See may_delay_kill for the cases without a
 * delay.
 */
#define KILL_DELAY hf_duration_ms(25)
#define KILL_DELAY_STOPPED hf_duration_ms(250)
#define KILL_DELAY_RUNNING hf_duration_ms(1000)
#define LEASE_CHECK_INTERVAL hf_duration_ms(5)
/*
 * After SIGKILL, the guardian searches for surviving processes every
 * RETRY_AFTER. Once SLOW_AFTER has passed, it searches only every
 * RETRY_SLOW_AFTER.
 */
#define RETRY_AFTER hf_duration_ms(20)
#define RETRY_SLOW_AFTER hf_duration_ms(1000)
#define SLOW_AFTER hf_duration_ms(5000)

struct guard {
    struct guardian_page *page;
    const struct guardian_options *options;
    struct tree *tree;
    pid_t lockrun;
    int lockrun_fd; /* a pidfd of lockrun, or -1 once lockrun has exited */
    int signal_fd;
    /* The cgroup's event file, opened once we have no children left; -1
     * before. */
    int events_fd;
    uint64_t changes; /* the number of state changes reported so far */
    /* The page has changed, and lockrun has not been notified yet. */
    bool has_report;

    struct hf_time now;
    /* When the guardian last woke up from a stall; far in the past if it never
     * did. */
    struct hf_time woke_late_at;
    /* The deadline has passed, but lockrun is being given time to renew the
     * lease. */
    bool is_delaying_kill;
    bool is_stopped; /* the command is stopped */
    /*
     * The time at which the command was resumed, if its SIGTERM was already due
     * then. note_resumption and check_pending_stop set this time, and
     * terminate_at uses it to delay the signal.
     */
    struct hf_time resumed_at;
    int64_t resumed_term_at; /* term_at when note_resumption last acted */
    /* The command has exited; other processes of the job may still be
     * running. */
    bool has_ended;
    bool is_terminating; /* the guardian has begun to send SIGTERM */
    struct termination termination;
    bool is_killed;          /* the guardian has sent SIGKILL */
    struct hf_time kill_at;  /* when SIGKILL follows the guardian's SIGTERM */
    struct hf_time retry_at; /* when to repeat SIGKILL */
    struct hf_time slow_at;  /* from when to repeat SIGKILL less often */
};

/* ---- reporting to lockrun ----------------------------------------------- */

static void notify_lockrun(struct guard *guard)
{
    guard->has_report = false;
    if (guard->lockrun_fd >= 0)
        (void)hf_pidfd_signal(guard->lockrun_fd, SIGCHLD);
}

static void report_change(struct guard *guard, const struct tree_change *change)
{
    guard->changes++;
    guard->page->change = guard->changes << 24 | (uint64_t)change->what << 16 |
                          (uint64_t)change->by_signal << 15 |
                          ((uint64_t)change->status & 0x7fff);
    guard->has_report = true;
}

static void report_action(struct guard *guard, enum guardian_action action)
{
    guard->page->action = action;
    guard->has_report = true;
}

/* Discards the signals that were sent to the guardian. They only wake it up. */
static void drain_signals(struct guard *guard)
{
    struct signalfd_siginfo info;

    while (read(guard->signal_fd, &info, sizeof(info)) > 0)
        continue;
}

/* ---- starting the job --------------------------------------------------- */

/* Gives up what the guardian inherited from lockrun's caller: the session, the
 * terminal, the working directory and the descriptors. */
static void detach_from_caller(const struct guard *guard)
{
    const int kept[] = {guard->options->state_fd, guard->signal_fd,
                        guard->tree->cgroup.fd, guard->lockrun_fd};
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    /* setsid(2) fails for the leader of a process group. So if we have made a
     * group in leave_group_of_lockrun, first move to that of the command. */
    if (setsid() < 0 && !setpgid(0, guard->page->job))
        (void)setsid();
    (void)!chdir("/");
    hf_proc_rename(GUARDIAN_NAME, guard->page->job);
    descriptors_close_all_but(kept, sizeof(kept) / sizeof(kept[0]));
    /* Occupy 0 to 2, so that no file that is opened later becomes stderr. */
    if (open("/dev/null", O_RDWR | O_CLOEXEC) == 0) {
        (void)dup3(0, STDOUT_FILENO, O_CLOEXEC);
        (void)dup3(0, STDERR_FILENO, O_CLOEXEC);
    }
}

/*
 * Records in the local store's session file that no process of the job is left.
 * If the job has no cgroup, we always record that. With a cgroup it is usually
 * unnecessary, because the next holder can see that the cgroup is empty. We
 * record it nevertheless in three cases.
 *
 * First, lockrun is dead. The cgroup may then vanish before the next holder
 * checks it: it may lie inside the cgroup of an enclosing job, and be removed
 * with that one.
 *
 * Second, the guardian has ended the job. The lease is then about to expire,
 * and the next holder may be unable to see the cgroup.
 *
 * Third, processes were deliberately left running in the cgroup. The next
 * holder must not mistake them for the job and kill them.
 */
static void record_job_gone(const struct guard *guard)
{
    if (guard->options->state_fd >= 0 &&
        (guard->tree->cgroup.fd < 0 || guard->page->has_left_running ||
         guard->lockrun_fd < 0 || guard->page->action != GUARDIAN_DID_NOTHING))
        (void)hf_local_job_phase(guard->options->sys, guard->options->state_fd,
                                 HF_PHASE_GONE);
}

/*
 * Records in the session file that the job has started. Returns 0 or an errno.
 * With a cgroup, lockrun has already recorded the start. Without a cgroup,
 * lockrun must leave this to the guardian: lockrun could be killed between
 * recording the start and forking the guardian, and then no process would be
 * left to correct the record.
 */
static int record_job_started(const struct guard *guard)
{
    if (guard->options->state_fd < 0 || guard->tree->cgroup.fd >= 0)
        return 0;
    return -hf_local_job_phase(guard->options->sys, guard->options->state_fd,
                               HF_PHASE_STARTED);
}

/*
 * Opens a pidfd of lockrun, and returns 0 or an errno. Without the pidfd the
 * guardian could not notice lockrun's exit, so no job is started after an
 * error.
 */
static int watch_lockrun(struct guard *guard)
{
    guard->lockrun_fd = hf_pidfd_open(guard->lockrun);
    return guard->lockrun_fd < 0 ? errno : 0;
}

/*
 * Whether the deadline is still in the future. If lockrun or the guardian has
 * been stalled since the key was granted, somebody else may hold the key by
 * now.
 */
static bool is_in_time(void *context)
{
    const struct guard *guard = context;
    struct hf_sys *sys = guard->options->sys;
    struct hf_time kill_at = {guard->page->kill_at};

    return !hf_time_reached(kill_at, sys->steady(sys));
}

/*
 * Resumes a child that was stopped before execve(), for example by ^Z. lockrun
 * cannot react to a stop at this stage, so the child would otherwise never
 * become the command.
 */
static void resume_if_stopped(pid_t child)
{
    siginfo_t info = {.si_pid = 0};

    if (!waitid(P_PID, (id_t)child, &info, WSTOPPED | WNOHANG) && info.si_pid)
        (void)kill(child, SIGCONT);
}

/* Whether the child has exited. It is left for the main loop to reap. */
static bool has_exited(pid_t child)
{
    siginfo_t info = {.si_pid = 0};

    return !waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) &&
           info.si_pid;
}

/*
 * Watches a forked child until `fd` reports that execve() has succeeded or
 * failed. If the deadline comes first, or lockrun exits, kills the child, so
 * that the command never runs.
 */
static void watch_start(void *context, int fd, pid_t child)
{
    struct guard *guard = context;
    struct guardian_page *page = guard->page;
    struct hf_sys *sys = guard->options->sys;
    struct pollfd ready[] = {
        {.fd = fd, .events = POLLIN},
        {.fd = guard->lockrun_fd, .events = POLLIN},
        {.fd = guard->signal_fd, .events = POLLIN},
    };

    for (;;) {
        struct hf_time kill_at = {page->kill_at};

        hf_sys_poll(sys, ready, 3, page->was_late ? HF_TIME_NEVER : kill_at);
        guard->now = sys->steady(sys);
        if (ready[2].revents)
            drain_signals(guard);
        /* execve() has succeeded or failed. From now on, the main loop reports
         * what the command does. */
        if (ready[0].revents || has_exited(child))
            return;
        resume_if_stopped(child);
        if (!page->was_late &&
            (ready[1].revents || hf_time_reached(kill_at, guard->now))) {
            /* execve() may have succeeded while we were stalled. */
            if (poll(ready, 1, 0) > 0)
                return;
            page->was_late = true;
            (void)kill(child, SIGKILL);
            /* Stop polling lockrun's pidfd: we now only wait for the child to
             * exit. */
            ready[1].fd = -1;
        }
    }
}

/*
 * Moves the guardian into a process group of its own, and returns 0 or an
 * errno. This must precede the start of a command that gets its own group too.
 * SIGKILL or SIGSTOP to lockrun's group could otherwise hit both lockrun and
 * the guardian, and leave the job running. A new session must wait until after
 * the start, because the command has to stay in the session of lockrun.
 */
static int leave_group_of_lockrun(void)
{
    return setpgid(0, 0) ? errno : 0;
}

/* Starts the command and reports the result in the page. Returns false if the
 * command could not be started. */
static bool start_command(struct guard *guard, const struct spawn *spawn_)
{
    struct guardian_page *page = guard->page;
    const struct spawn_watch watch = {is_in_time, watch_start, guard};
    bool is_started;

    page->spawn_errnum = is_in_time(guard) ? watch_lockrun(guard) : ETIME;
    if (!page->spawn_errnum)
        page->spawn_errnum = tree_take_over(guard->tree);
    if (!page->spawn_errnum && spawn_->has_own_group)
        page->spawn_errnum = leave_group_of_lockrun();
    if (!page->spawn_errnum)
        page->spawn_errnum = record_job_started(guard);
    if (!page->spawn_errnum)
        page->spawn_errnum =
            spawn_command(spawn_, &watch, &page->job, &page->exec_errnum);
    is_started = !page->spawn_errnum && !page->exec_errnum;
    if (!page->spawn_errnum && page->exec_errnum)
        (void)waitpid(page->job, NULL, 0);
    if (page->exec_errnum == ETIME)
        page->spawn_errnum = ETIME;
    if (!is_started)
        record_job_gone(guard);
    page->stage = is_started ? GUARDIAN_STARTED : GUARDIAN_FAILED;
    if (getppid() == guard->lockrun)
        (void)kill(guard->lockrun, SIGCHLD);
    return is_started;
}

/* ---- ending the job ----------------------------------------------------- */

static void terminate(struct guard *guard, struct hf_time kill_at)
{
    struct pids refused = {.list = NULL};

    guard->is_terminating = true;
    guard->kill_at = kill_at;
    termination_begin(&guard->termination, guard->tree, 0,
                      hf_time_since(kill_at, guard->now), guard->now, &refused);
    tree_resume(guard->tree);
    pids_clear(&refused);
    report_action(guard, GUARDIAN_TERMINATED);
}

/* Sends SIGTERM to the processes that are next in order. Returns when to call
 * this function again. */
static struct hf_time continue_termination(struct guard *guard)
{
    struct pids refused = {.list = NULL};

    termination_tick(&guard->termination, guard->tree, guard->now, &refused);
    pids_clear(&refused);
    return termination_wake_at(&guard->termination);
}

static void kill_all(struct guard *guard)
{
    struct pids refused = {.list = NULL};
    bool is_slow;

    if (!guard->is_killed) {
        guard->slow_at = hf_time_add(guard->now, SLOW_AFTER);
        /* If lockrun is already ending the job, do not report the SIGKILL as an
         * intervention of the guardian. */
        if (!guard->page->lockrun_is_ending_job)
            report_action(guard, GUARDIAN_KILLED);
    }
    guard->is_killed = true;
    is_slow = hf_time_reached(guard->slow_at, guard->now);
    guard->retry_at =
        hf_time_add(guard->now, is_slow ? RETRY_SLOW_AFTER : RETRY_AFTER);
    tree_kill(guard->tree, &refused);
    pids_clear(&refused);
}

/* ---- the deadline ------------------------------------------------------- */

static bool lockrun_is_stopped(const struct guard *guard)
{
    struct hf_proc_status about;

    return !tree_can_walk(guard->tree) ||
           !hf_proc_status(guard->lockrun, &about) || about.state == 'T' ||
           about.state == 't';
}

/*
 * Whether to delay SIGKILL although the deadline has passed. If the guardian
 * was stalled at the deadline, lockrun was probably stalled too, and is about
 * to contact the store. If nobody has taken the key, lockrun then renews the
 * lease and moves the deadline.
 */
static bool may_delay_kill(struct guard *guard)
{
    struct hf_sys *sys = guard->options->sys;
    struct hf_time expires_at = {guard->page->expires_at};
    struct hf_duration delay = KILL_DELAY;
    bool is_stopped = lockrun_is_stopped(guard);

    /* lockrun is stopped and the lease has not expired yet. Kill the job now,
     * so that it is dead before anybody else can get the key. */
    if (is_stopped && !hf_time_reached(expires_at, guard->now))
        return false;
    /* Without a session file we cannot rule out that somebody else has the
     * key. */
    if (guard->options->state_fd < 0)
        return false;
    switch (hf_local_lease_state(sys, guard->options->state_fd)) {
    case HF_LOCAL_ENDED:
        return false;
    case HF_LOCAL_NOT_ENDED:
        delay = is_stopped ? KILL_DELAY_STOPPED : KILL_DELAY_RUNNING;
        break;
    case HF_LOCAL_UNKNOWN:
        break;
    }
    return !hf_time_reached(hf_time_add(guard->woke_late_at, delay),
                            guard->now);
}

/*
 * Returns when the guardian should send SIGTERM. The result is HF_TIME_NEVER if
 * the job is already being ended, and also while the command is stopped: to
 * handle SIGTERM the command would have to be resumed, and it could then
 * continue its work although its lease is about to expire.
 */
static struct hf_time terminate_at(const struct guard *guard)
{
    struct hf_time at = {guard->page->term_at};
    struct hf_time late;
    struct hf_duration left;

    if (guard->is_terminating || guard->page->lockrun_is_ending_job ||
        guard->is_stopped)
        return HF_TIME_NEVER;
    at = hf_time_add(at, TERM_AFTER);
    late = guard->resumed_at.ns > guard->woke_late_at.ns ? guard->resumed_at
                                                         : guard->woke_late_at;
    if (late.ns <= guard->page->term_at)
        return at;
    /*
     * The command or the guardian was resumed after SIGTERM had become due.
     * lockrun was probably resumed at the same time, and is about to contact
     * the store. Give lockrun half of the time until SIGKILL, but at most
     * TERM_LATE_AFTER, and leave the rest for the job to exit.
     */
    left = hf_time_since((struct hf_time){guard->page->kill_at}, late);
    left.ns /= 2;
    if (left.ns > TERM_LATE_AFTER.ns)
        left = TERM_LATE_AFTER;
    late = hf_time_add(late, left);
    return late.ns > at.ns ? late : at;
}

static struct hf_time kill_due(const struct guard *guard)
{
    struct hf_time at = {guard->page->kill_at};

    return guard->is_terminating ? hf_time_min(at, guard->kill_at) : at;
}

/*
 * Returns true if SIGTERM is due, but must be withheld because the command is
 * effectively stopped: it has a stop signal pending, or waits in vfork(2) for a
 * stopped child (see proc_is_stopping). We resume the job whenever we send
 * SIGTERM, so the command could otherwise continue its work although its lease
 * is about to expire.
 *
 * The kernel does not report when this state ends. So each check that finds the
 * state stores the current time in `resumed_at`, and the time of the last such
 * check serves as the time of the resumption.
 */
static bool check_pending_stop(struct guard *guard)
{
    struct hf_time at =
        hf_time_add((struct hf_time){guard->page->term_at}, TERM_AFTER);

    if (terminate_at(guard).ns == INT64_MAX ||
        !hf_time_reached(at, guard->now) || guard->has_ended ||
        !tree_can_walk(guard->tree) || !proc_is_stopping(guard->page->job))
        return false;
    guard->resumed_at = guard->now;
    return true;
}

/* Sends SIGTERM or SIGKILL to the job if either is due. Returns when to call
 * this function again. */
static struct hf_time enforce_deadlines(struct guard *guard)
{
    struct hf_time kill_at;
    struct hf_time term_at;

    if (guard->lockrun_fd < 0 && !guard->is_terminating && !guard->is_killed)
        terminate(guard,
                  hf_time_min(hf_time_add(guard->now, guard->options->grace),
                              kill_due(guard)));
    if (guard->is_killed) {
        if (hf_time_reached(guard->retry_at, guard->now))
            kill_all(guard);
        return guard->retry_at;
    }
    kill_at = kill_due(guard);
    if (hf_time_reached(kill_at, guard->now)) {
        guard->is_delaying_kill =
            guard->lockrun_fd >= 0 && may_delay_kill(guard);
        if (guard->is_delaying_kill)
            return hf_time_add(guard->now, LEASE_CHECK_INTERVAL);
        kill_all(guard);
        return guard->retry_at;
    }
    guard->is_delaying_kill = false;
    if (check_pending_stop(guard))
        return hf_time_min(kill_at,
                           hf_time_add(guard->now, STOP_CHECK_INTERVAL));
    if (hf_time_reached(terminate_at(guard), guard->now))
        terminate(guard, kill_at);
    if (guard->is_terminating)
        term_at = continue_termination(guard);
    else
        term_at = terminate_at(guard);
    return hf_time_min(kill_due(guard), term_at);
}

/* ---- the loop ----------------------------------------------------------- */

/*
 * Whether to exit and leave the job's remaining processes running. This must
 * have been requested, the command must have exited, and neither lockrun nor
 * the guardian may be ending the job.
 */
static bool should_leave_running(const struct guard *guard)
{
    return (guard->options->leaves_running || guard->page->may_leave_running) &&
           guard->has_ended && !guard->is_terminating && !guard->is_killed &&
           !guard->page->lockrun_is_ending_job;
}

/*
 * Called when the stopped command has been resumed. If its SIGTERM is already
 * due, records the time, so that terminate_at postpones the signal and lockrun
 * gets a chance to renew the lease. We postpone the signal in this way only
 * once until lockrun moves `term_at`. Otherwise, stopping and resuming the
 * command repeatedly would postpone SIGTERM again and again.
 */
static void note_resumption(struct guard *guard)
{
    int64_t term_at = guard->page->term_at;

    if (guard->now.ns < term_at || guard->resumed_term_at == term_at)
        return;
    guard->resumed_at = guard->now;
    guard->resumed_term_at = term_at;
}

/* Reaps children and reports the command's state changes. Returns false if
 * there is nothing left to watch. */
static bool reap_changes(struct guard *guard)
{
    struct tree *tree = guard->tree;
    struct tree_change change;

    cgroup_events_drain(&guard->events_fd);
    while (tree_next_change(tree, &change)) {
        if (change.pid != guard->page->job)
            continue;
        if (guard->is_stopped)
            note_resumption(guard);
        guard->is_stopped = change.what == TREE_STOPPED;
        guard->has_ended = change.what == TREE_ENDED;
        report_change(guard, &change);
    }
    if (!tree->has_children &&
        (tree->cgroup.fd < 0 || cgroup_is_empty(&tree->cgroup)))
        return false;
    guard->page->has_left_running = should_leave_running(guard);
    if (guard->page->has_left_running)
        return false;
    if (tree->has_children)
        return true;
    if (guard->events_fd < 0)
        guard->events_fd = cgroup_events_fd(&tree->cgroup);
    return true;
}

static void wait_until(struct guard *guard, struct hf_time at)
{
    struct hf_sys *sys = guard->options->sys;
    struct pollfd ready[] = {
        {.fd = guard->signal_fd, .events = POLLIN},
        {.fd = guard->lockrun_fd, .events = POLLIN},
        {.fd = guard->events_fd, .events = POLLPRI},
    };

    hf_sys_poll(sys, ready, 3, at);
    guard->now = sys->steady(sys);
    /*
     * If we woke up late, we were stalled. Record the time, because SIGTERM and
     * SIGKILL are postponed for a while after a stall, counted from this time.
     * If SIGKILL is already being postponed, keep the time of the earlier
     * stall, so that repeated stalls cannot postpone it forever.
     */
    if (!guard->is_delaying_kill &&
        hf_time_reached(hf_time_add(at, LATE), guard->now))
        guard->woke_late_at = guard->now;
    drain_signals(guard);
    if (ready[1].revents) {
        close(guard->lockrun_fd);
        guard->lockrun_fd = -1;
    }
}

/* ---- the end ------------------------------------------------------------ */

static void finish(struct guard *guard)
{
    if (guard->lockrun_fd < 0 && guard->tree->cgroup.fd >= 0)
        (void)cgroup_remove(&guard->tree->cgroup);
    record_job_gone(guard);
    guard->page->is_gone = true;
    notify_lockrun(guard);
}

void guardian_watch(struct guardian_page *page,
                    const struct guardian_options *options,
                    const struct spawn *spawn_, struct tree *tree,
                    pid_t lockrun)
{
    struct guard guard = {
        .page = page,
        .options = options,
        .tree = tree,
        .lockrun = lockrun,
        .lockrun_fd = -1,
        .signal_fd = spawn_->signals->fd,
        .events_fd = -1,
        .woke_late_at = {INT64_MIN / 2},
        .resumed_at = {INT64_MIN / 2},
        .resumed_term_at = INT64_MIN,
    };

    if (getppid() != lockrun) {
        finish(&guard);
        _exit(0);
    }
    if (!start_command(&guard, spawn_))
        _exit(0);
    detach_from_caller(&guard);
    tree_set_job(tree, page->job);
    /*
     * start_command has opened a pidfd by lockrun's pid. If lockrun had exited
     * before that, the pidfd may refer to another process that reuses the pid,
     * and would never report lockrun's exit. If lockrun is still our parent
     * now, that cannot have happened. Otherwise drop the pidfd, which marks
     * lockrun as dead.
     */
    if (getppid() != lockrun) {
        close(guard.lockrun_fd);
        guard.lockrun_fd = -1;
    }
    guard.now = options->sys->steady(options->sys);
    /* If SIGTERM is already due, the guardian was stalled during the start. */
    if (guard.now.ns >= page->term_at)
        guard.woke_late_at = guard.now;
    while (reap_changes(&guard)) {
        struct hf_time at = enforce_deadlines(&guard);

        if (guard.has_report)
            notify_lockrun(&guard);
        wait_until(&guard, at);
    }
    finish(&guard);
    termination_clear(&guard.termination);
    _exit(0);
}
