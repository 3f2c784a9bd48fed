/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockrun's side of the guardian. This file starts the guardian, and reads its
 * reports from the *page*, which is memory that the two processes share. See
 * guardian.h.
 */
#include "process/guardian.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "process/guardian_page.h"
#include "process/guardian_watch.h"

/*
 * If the guardian is stopped, lockrun resumes it after this delay. lockrun does
 * not do so immediately, because somebody may be stopping the whole tree on
 * purpose, one process at a time.
 */
#define RESUME_AFTER hf_duration_ms(1000)

/*
 * lockrun kills a command that is still starting at the deadline `kill_at`. But
 * if lockrun wakes up more than LATE after that deadline, it was probably
 * stopped or not scheduled, and the guardian may have been too. The command may
 * then have started in time, without the guardian having reported it yet. So
 * lockrun waits EXTRA_TIME for that report before it kills.
 */
#define LATE hf_duration_ms(20)
#define EXTRA_TIME hf_duration_ms(25)

/* The interval at which SIGKILL is repeated for a command that is still
 * starting after the deadline. */
#define KILL_AGAIN hf_duration_ms(20)
#define A_SECOND hf_duration_ms(1000)

static struct guardian_page *make_page(const struct guardian_limits *limits)
{
    struct guardian_page *page =
        mmap(NULL, sizeof(*page), PROT_READ | PROT_WRITE,
             MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (page == MAP_FAILED)
        return NULL;
    page->term_at = limits->term_at.ns;
    page->kill_at = limits->kill_at.ns;
    page->expires_at = limits->expires_at.ns;
    return page;
}

static bool has_ended(pid_t pid)
{
    siginfo_t info = {.si_pid = 0};

    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) ||
           info.si_pid == pid;
}

/* Waits for the guardian, which is about to exit. Resumes the guardian if it is
 * stopped, because the wait would not end otherwise. */
static void reap(struct guardian *guardian)
{
    int status = 0;

    while (guardian->pid) {
        pid_t got = waitpid(guardian->pid, &status, WUNTRACED);

        if (got == guardian->pid && WIFSTOPPED(status))
            (void)kill(guardian->pid, SIGCONT);
        else if (got >= 0 || errno != EINTR)
            guardian->pid = 0;
    }
}

/* Waits for SIGCHLD, which the caller must have blocked. The time limit is
 * `most` or one second, whichever is shorter. Returns false on a timeout. */
static bool wait_for_child(struct hf_duration most)
{
    struct hf_duration duration = most.ns < A_SECOND.ns ? most : A_SECOND;
    struct timespec limit = hf_duration_to_timespec(duration);
    sigset_t child;

    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    return sigtimedwait(&child, NULL, &limit) >= 0 || errno != EAGAIN;
}

/*
 * Waits until the guardian has started the command. On a slow file system
 * execve() can take a long time, and the lease is not renewed meanwhile. If
 * execve() has not completed by the deadline, we kill the new process, so that
 * the command does not run without a lease. We cannot leave this to the
 * guardian, which may be stopped.
 *
 * This function consumes SIGCHLD. No state change is lost by that, because the
 * caller checks all children afterwards.
 */
static void wait_for_start(struct guardian *guardian, struct hf_sys *sys,
                           struct tree *tree)
{
    struct guardian_page *page = guardian->page;
    struct pids refused = {.list = NULL};
    struct hf_time kill_at = {page->kill_at};
    struct hf_time late_at = hf_time_add(kill_at, LATE);

    for (;;) {
        /*
         * Read the clock before the page. If the page then says that the
         * command is still starting, this was also true at `now`, even if we
         * were stalled between the two reads.
         */
        struct hf_time now = sys->steady(sys);
        struct hf_duration left;

        if (has_ended(guardian->pid) || page->stage != GUARDIAN_STARTING)
            break;
        if (hf_time_reached(late_at, now)) {
            kill_at = hf_time_add(now, EXTRA_TIME);
            late_at = HF_TIME_NEVER;
        }
        left = hf_time_since(kill_at, now);
        if (left.ns <= 0) {
            late_at = HF_TIME_NEVER;
            guardian->was_late = true;
            tree_kill(tree, &refused);
            left = KILL_AGAIN;
        }
        if (wait_for_child(left))
            continue;
        /* The wait timed out. The guardian may be stopped, so resume it. */
        (void)kill(guardian->pid, SIGCONT);
    }
    guardian->was_late = guardian->was_late || page->was_late;
    pids_clear(&refused);
}

int guardian_start(struct guardian *guardian,
                   const struct guardian_options *options,
                   const struct spawn *spawn_, struct tree *tree, pid_t *job,
                   int *exec_errnum)
{
    struct guardian_page *page = make_page(&options->limits);
    pid_t lockrun = getpid();
    int errnum;

    *job = 0;
    *exec_errnum = 0;
    if (!page)
        return ENOMEM;
    *guardian = (struct guardian){.page = page, .stopped_at = HF_TIME_NEVER};
    guardian->pid = fork();
    if (guardian->pid == 0)
        guardian_watch(page, options, spawn_, tree, lockrun);
    if (guardian->pid < 0) {
        errnum = errno;
        guardian->pid = 0;
        guardian_clear(guardian);
        return errnum;
    }
    tree->guardian = guardian->pid;
    wait_for_start(guardian, options->sys, tree);
    if (page->stage == GUARDIAN_STARTED) {
        *job = page->job;
    } else if (page->stage == GUARDIAN_FAILED) {
        errnum = page->spawn_errnum;
        *exec_errnum = page->exec_errnum;
        tree->guardian = 0;
        reap(guardian);
        guardian_clear(guardian);
        return errnum;
    }
    return 0;
}

void guardian_clear(struct guardian *guardian)
{
    if (guardian_saw_all_gone(guardian))
        reap(guardian);
    if (guardian->page)
        munmap(guardian->page, sizeof(*guardian->page));
    guardian->page = NULL;
}

bool guardian_next_change(struct guardian *guardian, struct tree_change *change)
{
    uint64_t packed = guardian->page ? guardian->page->change : 0;

    if (packed == guardian->seen)
        return false;
    guardian->seen = packed;
    *change = (struct tree_change){
        .pid = guardian->page->job,
        .what = packed >> 16 & 0xff,
        .by_signal = packed >> 15 & 1,
        .status = (int)(packed & 0x7fff),
    };
    return true;
}

bool guardian_is_in_charge(const struct guardian *guardian)
{
    return guardian->pid != 0 || guardian_saw_all_gone(guardian);
}

bool guardian_saw_all_gone(const struct guardian *guardian)
{
    return guardian->page && guardian->page->is_gone;
}

bool guardian_has_left_running(const struct guardian *guardian)
{
    return guardian->page && guardian->page->has_left_running;
}

bool guardian_has_intervened(const struct guardian *guardian)
{
    return guardian->page && guardian->page->action != GUARDIAN_DID_NOTHING;
}

bool guardian_has_killed(const struct guardian *guardian)
{
    return guardian->page && guardian->page->action == GUARDIAN_KILLED;
}

void guardian_changed(struct guardian *guardian,
                      const struct tree_change *change, struct hf_time now)
{
    switch (change->what) {
    case TREE_ENDED:
        guardian->pid = 0;
        guardian->stopped_at = HF_TIME_NEVER;
        break;
    case TREE_STOPPED:
        guardian->stopped_at = now;
        break;
    case TREE_CONTINUED:
        guardian->stopped_at = HF_TIME_NEVER;
        break;
    }
}

struct hf_time guardian_wake_at(const struct guardian *guardian)
{
    return hf_time_add(guardian->stopped_at, RESUME_AFTER);
}

void guardian_tick(struct guardian *guardian, struct hf_time now)
{
    if (!guardian->pid || !hf_time_reached(guardian_wake_at(guardian), now))
        return;
    guardian->stopped_at = HF_TIME_NEVER;
    (void)kill(guardian->pid, SIGCONT);
}

void guardian_set_limits(struct guardian *guardian,
                         const struct guardian_limits *limits)
{
    if (!guardian->page)
        return;
    guardian->page->term_at = limits->term_at.ns;
    guardian->page->kill_at = limits->kill_at.ns;
    guardian->page->expires_at = limits->expires_at.ns;
}

void guardian_note_termination(struct guardian *guardian)
{
    if (guardian->page)
        guardian->page->lockrun_is_ending_job = true;
}

void guardian_leave_running(struct guardian *guardian)
{
    if (!guardian->pid)
        return;
    guardian->page->may_leave_running = true;
    (void)kill(guardian->pid, SIGCHLD);
}
