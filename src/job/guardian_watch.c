/* SPDX-License-Identifier: Apache-2.0 */
#include "job/guardian_page.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/pidfd.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/proc.h"
#include "client/local.h"
#include "job/descriptors.h"
#include "job/proc.h"
#include "job/termination.h"

/* lockrun sends SIGTERM when it is due. If it did not, the guardian does so
 * this much later. */
#define TERM_AFTER hf_span_ms(100)
/* The same, after a stall during which lockrun did not run either. */
#define TERM_LATE_AFTER hf_span_ms(1000)
/* How often to check a command that is due for SIGTERM but has a stop signal
 * pending: nothing reports when it is resumed. */
#define STOP_LOOK_AFTER hf_span_ms(20)
/* Waking up later than this means that the guardian was stalled. */
#define LATE hf_span_ms(20)
/*
 * If the guardian was stalled and the deadline has passed, lockrun gets this
 * long to ask the store first. The two longer times apply only while the
 * session file says that nobody has taken the lease; it is read every
 * LOOK_AFTER.
 */
#define PATIENCE hf_span_ms(25)
#define PATIENCE_STOPPED hf_span_ms(250)
#define PATIENCE_SLOW hf_span_ms(1000)
#define LOOK_AFTER hf_span_ms(5)
/* How soon a killed tree is searched for survivors again; less often after
 * SLOW_AFTER. */
#define RETRY_AFTER hf_span_ms(20)
#define RETRY_SLOW_AFTER hf_span_ms(1000)
#define SLOW_AFTER hf_span_ms(5000)

struct guard {
    struct guardian_page *page;
    const struct guardian_orders *orders;
    struct tree *tree;
    pid_t lockrun;
    int lockrun_fd; /* pidfd; -1: lockrun has exited */
    int signal_fd;
    int events_fd; /* of the cgroup, once no child is left; else -1 */
    uint64_t changes;
    bool has_news; /* there is something to report to lockrun */

    struct hf_time now;
    struct hf_time woke_late_at; /* the last time; far in the past: never */
    bool is_patient;             /* lockrun is given time since then */
    bool is_stopped;             /* the command is stopped */
    struct hf_time went_on_at;   /* when it was resumed with SIGTERM due */
    int64_t went_on_for;         /* the term_at that was due then */
    bool has_ended; /* the command has exited; others may be running */
    bool is_asked;  /* the guardian sent SIGTERM */
    struct termination termination;
    bool is_killed;
    struct hf_time kill_at; /* after SIGTERM */
    struct hf_time retry_at;
    struct hf_time slow_at;
};

/* ---- reporting to lockrun ----------------------------------------------- */

static void notify(struct guard *guard)
{
    guard->has_news = false;
    if (guard->lockrun_fd >= 0)
        (void)pidfd_send_signal(guard->lockrun_fd, SIGCHLD, NULL, 0);
}

static void tell_change(struct guard *guard, const struct tree_change *change)
{
    guard->changes++;
    guard->page->change = guard->changes << 24 | (uint64_t)change->what << 16 |
                          (uint64_t)change->by_signal << 15 |
                          ((uint64_t)change->status & 0x7fff);
    guard->has_news = true;
}

static void did(struct guard *guard, enum guardian_deed deed)
{
    guard->page->deed = deed;
    guard->has_news = true;
}

/* All signals are blocked; only record them, because lockrun may ask. */
static void drain_signals(struct guard *guard)
{
    struct signalfd_siginfo info;

    while (read(guard->signal_fd, &info, sizeof(info)) > 0)
        received_note(&guard->page->received, (int)info.ssi_signo,
                      (pid_t)info.ssi_pid, guard->now);
}

/* ---- starting the job --------------------------------------------------- */

/* Detaches from everything of the caller's: session, terminal, directory and
 * descriptors. */
static void leave(const struct guard *guard)
{
    const int kept[] = {guard->orders->state_fd, guard->signal_fd,
                        guard->tree->cgroup.fd, guard->lockrun_fd};
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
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
 * Records in the session file that no process of the job is left. With a cgroup
 * this is not needed, as the empty cgroup proves it, unless that is inside the
 * cgroup of another job and goes away with it, or the next holder is due
 * and may not see it. If processes were left running, it is always recorded, so
 * that the next holder does not take them for the job and kill them.
 */
static void tell_gone(const struct guard *guard)
{
    if (guard->orders->state_fd >= 0 &&
        (guard->tree->cgroup.fd < 0 || guard->page->has_let_go ||
         guard->lockrun_fd < 0 || guard->page->deed != GUARDIAN_DID_NOTHING))
        (void)hf_local_job_phase(guard->orders->sys, guard->orders->state_fd,
                                 HF_PHASE_GONE);
}

/*
 * Records in the session file that the job is started. With a cgroup lockrun
 * has already done so. Without one it must not: if it were killed before the
 * guardian exists, nobody could record that nothing runs.
 */
static int tell_started(const struct guard *guard)
{
    if (guard->orders->state_fd < 0 || guard->tree->cgroup.fd >= 0)
        return 0;
    return -hf_local_job_phase(guard->orders->sys, guard->orders->state_fd,
                               HF_PHASE_STARTED);
}

/* Without this pidfd we could not notice lockrun's exit: then start no job. */
static int watch_lockrun(struct guard *guard)
{
    guard->lockrun_fd = pidfd_open(guard->lockrun, 0);
    return guard->lockrun_fd < 0 ? errno : 0;
}

/* If all was stalled since the grant, somebody else may have the key by now. */
static bool is_in_time(void *context)
{
    const struct guard *guard = context;
    struct hf_sys *sys = guard->orders->sys;
    struct hf_time kill_at = {guard->page->kill_at};

    return !hf_time_reached(kill_at, sys->steady(sys));
}

/* Resumes a child that was stopped, by ^Z for one, before execve(). Nobody
 * can react to the stop yet, and the child would never become the command. */
static void let_go_on(pid_t child)
{
    siginfo_t info = {.si_pid = 0};

    if (!waitid(P_PID, (id_t)child, &info, WSTOPPED | WNOHANG) && info.si_pid)
        (void)kill(child, SIGCONT);
}

/*
 * Watches a forked child until execve() has succeeded or failed, which `fd`
 * reports. If the deadline comes first, or lockrun exits, kills the child, so
 * that the command never runs.
 */
static void watch_start(void *context, int fd, pid_t child)
{
    struct guard *guard = context;
    struct guardian_page *page = guard->page;
    struct hf_sys *sys = guard->orders->sys;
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
        /* From now on the main loop reports what the command does. */
        if (ready[0].revents)
            return;
        let_go_on(child);
        if (!page->was_late &&
            (ready[1].revents || hf_time_reached(kill_at, guard->now))) {
            /* execve() may have succeeded while we were stalled. */
            if (poll(ready, 1, 0) > 0)
                return;
            page->was_late = true;
            (void)kill(child, SIGKILL);
            /* All that is left is to wait for its exit. */
            ready[1].fd = -1;
        }
    }
}

/* Starts the command. False: there is no job to watch. */
static bool start(struct guard *guard, const struct spawn *spawn_)
{
    struct guardian_page *page = guard->page;
    const struct spawn_watch watch = {is_in_time, watch_start, guard};
    bool is_started;

    page->spawn_errnum = is_in_time(guard) ? watch_lockrun(guard) : ETIME;
    if (!page->spawn_errnum)
        page->spawn_errnum = tell_started(guard);
    if (!page->spawn_errnum)
        page->spawn_errnum =
            spawn_command(spawn_, &watch, &page->job, &page->exec_errnum);
    is_started = !page->spawn_errnum && !page->exec_errnum;
    if (!page->spawn_errnum && page->exec_errnum)
        (void)waitpid(page->job, NULL, 0);
    if (page->exec_errnum == ETIME)
        page->spawn_errnum = ETIME;
    if (!is_started)
        tell_gone(guard);
    page->stage = is_started ? GUARDIAN_STARTED : GUARDIAN_FAILED;
    if (getppid() == guard->lockrun)
        (void)kill(guard->lockrun, SIGCHLD);
    return is_started;
}

/* ---- ending the job ----------------------------------------------------- */

static void terminate(struct guard *guard, struct hf_time kill_at)
{
    struct pids refused = {.list = NULL};

    guard->is_asked = true;
    guard->kill_at = kill_at;
    termination_begin(&guard->termination, guard->tree,
                      hf_time_since(kill_at, guard->now), guard->now, &refused);
    tree_wake(guard->tree);
    pids_clear(&refused);
    did(guard, GUARDIAN_ASKED);
}

/* Returns when to call it again. */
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
        /* If lockrun is already ending the job, do not report this as the
         * guardian's doing. */
        if (!guard->page->has_asked)
            did(guard, GUARDIAN_KILLED);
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
    struct hf_proc_about about;

    return !tree_can_walk(guard->tree) ||
           !hf_proc_about(guard->lockrun, &about) || about.state == 'T' ||
           about.state == 't';
}

/*
 * Whether to wait although the deadline has passed. If the guardian was stalled
 * when it came, lockrun probably was too and is about to ask the store. If
 * nobody has taken the key, lockrun renews the lease, and the deadline moves.
 */
static bool may_wait(struct guard *guard)
{
    struct hf_sys *sys = guard->orders->sys;
    struct hf_time over_at = {guard->page->over_at};
    struct hf_span patience = PATIENCE;
    bool is_stopped = lockrun_is_stopped(guard);

    /* The lease has not expired yet. If the job is killed now, it is dead
     * before anybody else can get the key. */
    if (is_stopped && !hf_time_reached(over_at, guard->now))
        return false;
    /* There is no session file to check: somebody else may have the key. */
    if (guard->orders->state_fd < 0)
        return false;
    switch (hf_local_lease_stands(sys, guard->orders->state_fd)) {
    case HF_LOCAL_ENDED:
        return false;
    case HF_LOCAL_STANDS:
        patience = is_stopped ? PATIENCE_STOPPED : PATIENCE_SLOW;
        break;
    case HF_LOCAL_UNKNOWN:
        break;
    }
    return !hf_time_reached(hf_time_add(guard->woke_late_at, patience),
                            guard->now);
}

/* When to send SIGTERM. NEVER while the command is stopped: to end it we would
 * have to resume it, and it would run. */
static struct hf_time terminate_at(const struct guard *guard)
{
    struct hf_time at = {guard->page->term_at};
    struct hf_time late;
    struct hf_span left;

    if (guard->is_asked || guard->page->has_asked || guard->is_stopped)
        return HF_TIME_NEVER;
    at = hf_time_add(at, TERM_AFTER);
    late = guard->went_on_at.ns > guard->woke_late_at.ns ? guard->went_on_at
                                                         : guard->woke_late_at;
    if (late.ns <= guard->page->term_at)
        return at;
    /*
     * Whoever resumed the command resumes lockrun as well, which then asks
     * the store. It gets half of the remaining time; the job needs the rest to
     * end.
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

    return guard->is_asked ? hf_time_min(at, guard->kill_at) : at;
}

/*
 * SIGTERM is due, but the command was told to stop and cannot do so yet (see
 * proc_is_to_stop). Treat it as stopped: SIGTERM and SIGCONT would make it run.
 */
static bool is_to_stop(struct guard *guard)
{
    struct hf_time at =
        hf_time_add((struct hf_time){guard->page->term_at}, TERM_AFTER);

    if (terminate_at(guard).ns == INT64_MAX ||
        !hf_time_reached(at, guard->now) || guard->has_ended ||
        !tree_can_walk(guard->tree) || !proc_is_to_stop(guard->page->job))
        return false;
    guard->went_on_at = guard->now;
    return true;
}

/* Does what is due. Returns when to call it again. */
static struct hf_time judge(struct guard *guard)
{
    struct hf_time kill_at;

    if (guard->lockrun_fd < 0 && !guard->is_asked && !guard->is_killed)
        terminate(guard,
                  hf_time_min(hf_time_add(guard->now, guard->orders->grace),
                              kill_due(guard)));
    if (guard->is_killed) {
        if (hf_time_reached(guard->retry_at, guard->now))
            kill_all(guard);
        return guard->retry_at;
    }
    kill_at = kill_due(guard);
    if (hf_time_reached(kill_at, guard->now)) {
        guard->is_patient = guard->lockrun_fd >= 0 && may_wait(guard);
        if (guard->is_patient)
            return hf_time_add(guard->now, LOOK_AFTER);
        kill_all(guard);
        return guard->retry_at;
    }
    guard->is_patient = false;
    if (is_to_stop(guard))
        return hf_time_min(kill_at, hf_time_add(guard->now, STOP_LOOK_AFTER));
    if (hf_time_reached(terminate_at(guard), guard->now))
        terminate(guard, kill_at);
    return hf_time_min(kill_due(guard), guard->is_asked
                                            ? continue_termination(guard)
                                            : terminate_at(guard));
}

/* ---- the loop ----------------------------------------------------------- */

/* Whether to leave the remaining processes running: only if the command exited
 * by itself and nobody is ending the job. */
static bool lets_go(const struct guard *guard)
{
    return (guard->orders->leaves || guard->page->may_let_go) &&
           guard->has_ended && !guard->is_asked && !guard->is_killed &&
           !guard->page->has_asked;
}

/* A command that is resumed when SIGTERM is already due gets a short delay.
 * Only once per deadline: repeated stops must not postpone SIGTERM forever. */
static void note_going_on(struct guard *guard)
{
    int64_t term_at = guard->page->term_at;

    if (guard->now.ns < term_at || guard->went_on_for == term_at)
        return;
    guard->went_on_at = guard->now;
    guard->went_on_for = term_at;
}

/* Handles state changes. False: nothing is left to watch. */
static bool look(struct guard *guard)
{
    struct tree *tree = guard->tree;
    struct tree_change change;

    cgroup_events_take(&guard->events_fd);
    while (tree_next_change(tree, &change)) {
        if (change.pid != guard->page->job)
            continue;
        if (guard->is_stopped)
            note_going_on(guard);
        guard->is_stopped = change.what == TREE_STOPPED;
        guard->has_ended = change.what == TREE_ENDED;
        tell_change(guard, &change);
    }
    if (!tree->has_children &&
        (tree->cgroup.fd < 0 || cgroup_is_empty(&tree->cgroup)))
        return false;
    guard->page->has_let_go = lets_go(guard);
    if (guard->page->has_let_go)
        return false;
    if (tree->has_children)
        return true;
    if (guard->events_fd < 0)
        guard->events_fd = cgroup_events_fd(&tree->cgroup);
    return true;
}

static void wait_until(struct guard *guard, struct hf_time at)
{
    struct hf_sys *sys = guard->orders->sys;
    struct pollfd ready[] = {
        {.fd = guard->signal_fd, .events = POLLIN},
        {.fd = guard->lockrun_fd, .events = POLLIN},
        {.fd = guard->events_fd, .events = POLLPRI},
    };

    hf_sys_poll(sys, ready, 3, at);
    guard->now = sys->steady(sys);
    /* A new stall does not extend the time that lockrun gets: that could go on
     * forever. */
    if (!guard->is_patient &&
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
    tell_gone(guard);
    guard->page->is_gone = true;
    notify(guard);
}

void guardian_watch(struct guardian_page *page,
                    const struct guardian_orders *orders,
                    const struct spawn *spawn_, struct tree *tree,
                    pid_t lockrun)
{
    struct guard guard = {
        .page = page,
        .orders = orders,
        .tree = tree,
        .lockrun = lockrun,
        .lockrun_fd = -1,
        .signal_fd = spawn_->signals->fd,
        .events_fd = -1,
        .woke_late_at = {INT64_MIN / 2},
        .went_on_at = {INT64_MIN / 2},
        .went_on_for = INT64_MIN,
    };

    tree_take_over(tree);
    if (getppid() != lockrun) {
        finish(&guard);
        _exit(0);
    }
    if (!start(&guard, spawn_))
        _exit(0);
    leave(&guard);
    tree_set_job(tree, page->job);
    /* If lockrun is still our parent, the pidfd is lockrun's. Otherwise it may
     * belong to another process with the same pid. */
    if (getppid() != lockrun) {
        close(guard.lockrun_fd);
        guard.lockrun_fd = -1;
    }
    guard.now = orders->sys->steady(orders->sys);
    /* We were stalled before we got here. */
    if (guard.now.ns >= page->term_at)
        guard.woke_late_at = guard.now;
    while (look(&guard)) {
        struct hf_time at = judge(&guard);

        if (guard.has_news)
            notify(&guard);
        wait_until(&guard, at);
    }
    finish(&guard);
    termination_clear(&guard.termination);
    _exit(0);
}
