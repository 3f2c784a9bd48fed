/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, signals and reaps the processes of a job; see tree.h. */
#include "process/tree.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/pidfd.h"
#include "base/proc.h"
#include "process/proc.h"

/* We follow a chain of parents for at most this many steps. */
enum { ANCESTORS_MAX = 4096 };
/*
 * If /proc hides a process or one of its ancestors, signal_hidden lists all
 * processes of the job to confirm that the process belongs to the job. It
 * confirms up to this many processes with one list. A separate list for each
 * process would delay SIGKILL by seconds in a job with many processes.
 */
enum { HIDDEN_BATCH_MAX = 256 };

int tree_become_subreaper(void)
{
    return prctl(PR_SET_CHILD_SUBREAPER, 1) ? errno : 0;
}

void tree_init(struct tree *tree)
{
    siginfo_t info = {.si_pid = 0};

    *tree = (struct tree){.cgroup = {.fd = -1}, .job_fd = -1};
    (void)tree_become_subreaper();
    /*
     * Exclude the children that we already have, because they are not part of
     * the job. They can come from two sources. If a shell runs `exec lockrun`,
     * its children, such as process substitutions, become ours. And with
     * --restart, a helper process of an earlier run may still exist.
     *
     * The waitid(2) only tests whether we have any children, to avoid reading
     * /proc if we have none. It needs __WALL to see the helpers that are clone
     * children (process/clone_child.h).
     */
    if (!waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL))
        (void)proc_children(getpid(), &tree->excluded);
}

int tree_take_over(struct tree *tree)
{
    pids_clear(&tree->excluded);
    tree->walk_is_known = false;
    return tree_become_subreaper();
}

void tree_exclude(struct tree *tree, pid_t pid)
{
    pids_add(&tree->excluded, pid);
}

void tree_set_job(struct tree *tree, pid_t job)
{
    tree->job = job;
    tree->job_fd = hf_pidfd_open(job);
}

void tree_forget_job(struct tree *tree)
{
    tree->job = 0;
    if (tree->job_fd >= 0)
        close(tree->job_fd);
    tree->job_fd = -1;
}

void tree_clear(struct tree *tree)
{
    tree_forget_job(tree);
    if (tree->cgroup.fd >= 0)
        (void)cgroup_remove(&tree->cgroup);
    cgroup_clear(&tree->cgroup);
    pids_clear(&tree->excluded);
}

/* ---- state changes ------------------------------------------------------ */

static void decode_change(const siginfo_t *info, struct tree_change *change)
{
    *change = (struct tree_change){
        .pid = info->si_pid, .what = TREE_ENDED, .status = info->si_status};
    switch (info->si_code) {
    case CLD_KILLED:
    case CLD_DUMPED:
        change->by_signal = true;
        change->status = 128 + info->si_status;
        break;
    case CLD_STOPPED:
    case CLD_TRAPPED:
        change->what = TREE_STOPPED;
        break;
    case CLD_CONTINUED:
        change->what = TREE_CONTINUED;
        break;
    default:
        break;
    }
}

static void reap_reported(struct tree *tree)
{
    siginfo_t info;

    if (!tree->unreaped)
        return;
    (void)TEMP_FAILURE_RETRY(
        waitid(P_PID, (id_t)tree->unreaped, &info, WEXITED | WNOHANG));
    pids_remove(&tree->excluded, tree->unreaped);
    if (tree->unreaped == tree->job)
        tree_forget_job(tree);
    if (tree->unreaped == tree->guardian)
        tree->guardian = 0;
    tree->unreaped = 0;
}

static int wait_for_any(siginfo_t *info, int flags)
{
    return (int)TEMP_FAILURE_RETRY(waitid(P_ALL, 0, info, flags));
}

bool tree_next_change(struct tree *tree, struct tree_change *change)
{
    siginfo_t info = {.si_pid = 0};

    reap_reported(tree);
    if (wait_for_any(&info, WEXITED | WNOHANG | WNOWAIT)) {
        /* Only ECHILD proves that we have no children. */
        tree->has_children = errno != ECHILD;
        return false;
    }
    tree->has_children = true;
    if (info.si_pid != 0)
        tree->unreaped = info.si_pid;
    else if (wait_for_any(&info, WSTOPPED | WCONTINUED | WNOHANG) ||
             info.si_pid == 0)
        return false;
    decode_change(&info, change);
    return true;
}

void tree_reap_children(void)
{
    while (waitpid(-1, NULL, WNOHANG | __WALL) > 0)
        continue;
}

/*
 * Whether all our children are in tree->excluded, so that none of them belongs
 * to the job. Returns false if /proc cannot list them all.
 *
 * The caller must know from waitid(2) that we have at least one child. So if
 * /proc lists no child, that list is wrong, as when /proc has been unmounted,
 * and the result is false too.
 */
static bool has_only_excluded_children(struct tree *tree)
{
    struct pids children = {.list = NULL};
    bool are_excluded = tree->excluded.count > 0 && tree_can_walk(tree) &&
                        proc_children(getpid(), &children) &&
                        children.count > 0 && !children.is_incomplete;

    for (size_t i = 0; i < children.count && are_excluded; i++)
        are_excluded = pids_has(&tree->excluded, children.list[i]);
    pids_clear(&children);
    return are_excluded;
}

bool tree_cgroup_is_gone(struct tree *tree)
{
    return tree->cgroup.fd < 0 || cgroup_remove(&tree->cgroup);
}

void tree_leave_running(struct tree *tree)
{
    if (tree_cgroup_is_gone(tree))
        return;
    close(tree->cgroup.fd);
    tree->cgroup.fd = -1;
}

bool tree_is_gone(struct tree *tree)
{
    if (tree->has_children && !has_only_excluded_children(tree))
        return false;
    return tree_cgroup_is_gone(tree);
}

/* ---- finding processes -------------------------------------------------- */

bool tree_can_walk(struct tree *tree)
{
    if (!tree->walk_is_known) {
        tree->can_walk = hf_proc_is_ours();
        tree->walk_is_known = true;
    }
    return tree->can_walk;
}

void tree_collect(struct tree *tree, struct pids *to)
{
    bool is_listed;

    pids_add(to, tree->job);
    if (tree->cgroup.fd >= 0)
        cgroup_list(&tree->cgroup, to);
    if (!tree_can_walk(tree))
        return;
    is_listed = proc_children(getpid(), to);
    if (!is_listed) {
        pids_add(to, getpid());
        proc_scan(to);
        pids_remove(to, getpid());
    }
    for (size_t i = 0; i < tree->excluded.count; i++)
        pids_remove(to, tree->excluded.list[i]);
    /* The list grows during the loop, which therefore finds all descendants. */
    for (size_t i = 0; is_listed && i < to->count; i++)
        (void)proc_children(to->list[i], to);
    pids_remove(to, tree->guardian);
}

static bool is_running(pid_t pid)
{
    struct hf_proc_status about;

    if (hf_proc_status(pid, &about))
        return !about.is_over;
    return proc_is_hidden(pid) && !proc_is_zombie(pid);
}

void tree_list(struct tree *tree, struct pids *to)
{
    struct pids all = {.list = NULL};

    tree_collect(tree, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (!tree_can_walk(tree) || is_running(all.list[i]))
            pids_add(to, all.list[i]);
    }
    to->is_incomplete = to->is_incomplete || all.is_incomplete;
    pids_clear(&all);
}

/* ---- signals ------------------------------------------------------------ */

static bool is_in_cgroup(const struct tree *tree, pid_t pid)
{
    struct pids members = {.list = NULL};
    bool is_member;

    if (tree->cgroup.fd < 0)
        return false;
    cgroup_list(&tree->cgroup, &members);
    is_member = pids_has(&members, pid);
    pids_clear(&members);
    return is_member;
}

enum membership { IN_JOB, NOT_IN_JOB, HIDDEN };

/*
 * Tells whether `pid` belongs to the job. Returns HIDDEN if we cannot follow
 * its chain of parents, because /proc hides a process in that chain.
 *
 * Call this while holding a pidfd for the process, and then signal it through
 * that pidfd. Otherwise the pid could be reused after the check, and an
 * unrelated process would get the signal.
 */
static enum membership membership_of(struct tree *tree, pid_t pid)
{
    struct hf_proc_status about;
    pid_t self = getpid();
    pid_t at = pid;
    int limit = tree_can_walk(tree) ? ANCESTORS_MAX : 0;

    for (int i = 0; i < limit && hf_proc_status(at, &about); i++) {
        if (about.parent == self)
            return pids_has(&tree->excluded, at) ? NOT_IN_JOB : IN_JOB;
        if (about.parent <= 1)
            break;
        at = about.parent;
    }
    if (tree_can_walk(tree) && proc_is_hidden(at))
        return HIDDEN;
    return is_in_cgroup(tree, pid) ? IN_JOB : NOT_IN_JOB;
}

bool tree_signal_job(struct tree *tree, int number)
{
    return tree->job_fd < 0 || !hf_pidfd_signal(tree->job_fd, number) ||
           errno != EPERM;
}

bool tree_signal_group(struct tree *tree, int number)
{
    /* Signal 0 confirms that the command still exists, and so that its pid does
     * not name somebody else's group by now. */
    return tree->job_fd >= 0 && getpgid(tree->job) == tree->job &&
           !hf_pidfd_signal(tree->job_fd, 0) && !kill(-tree->job, number);
}

/* A process, and a pidfd that refers to it. */
struct target {
    pid_t pid;
    int fd;
};

static void send_signal(struct target target, int number, struct pids *refused)
{
    if (hf_pidfd_signal(target.fd, number) && errno == EPERM)
        pids_add(refused, target.pid);
}

/*
 * Signals those of the targets that belong to the job, and closes the pidfds of
 * all targets. membership_of could not decide for these targets, because /proc
 * hides a process in their chain of parents (hidepid). /proc does, however,
 * list a hidden process among the children of its parent. So we list the job's
 * processes again from the top down, and signal the targets that are in that
 * list.
 */
static void signal_hidden(struct tree *tree, const struct target *targets,
                          size_t count, int number, struct pids *refused)
{
    struct pids found = {.list = NULL};

    tree_collect(tree, &found);
    for (size_t i = 0; i < count; i++) {
        if (pids_has(&found, targets[i].pid))
            send_signal(targets[i], number, refused);
        close(targets[i].fd);
    }
    pids_clear(&found);
}

void tree_signal_each(struct tree *tree, const struct pids *pids, int number,
                      struct pids *refused)
{
    struct target hidden[HIDDEN_BATCH_MAX];
    size_t count = 0;

    for (size_t i = 0; i < pids->count; i++) {
        struct target target = {.pid = pids->list[i]};
        enum membership membership;

        if (target.pid == tree->job) {
            if (!tree_signal_job(tree, number))
                pids_add(refused, target.pid);
            continue;
        }
        target.fd = hf_pidfd_open(target.pid);
        if (target.fd < 0)
            continue;
        membership = membership_of(tree, target.pid);
        if (membership != HIDDEN) {
            if (membership == IN_JOB)
                send_signal(target, number, refused);
            close(target.fd);
            continue;
        }
        hidden[count++] = target;
        /* Each entry of `hidden` keeps a pidfd open. Signal them when the batch
         * is full, or earlier if half of the allowed descriptors are in use,
         * because signal_hidden needs descriptors to read /proc. */
        if (count == HIDDEN_BATCH_MAX ||
            target.fd >= sysconf(_SC_OPEN_MAX) / 2) {
            signal_hidden(tree, hidden, count, number, refused);
            count = 0;
        }
    }
    if (count > 0)
        signal_hidden(tree, hidden, count, number, refused);
}

static bool is_guardian(pid_t pid)
{
    struct hf_proc_status about;

    return hf_proc_status(pid, &about) &&
           strcmp(about.name, GUARDIAN_NAME) == 0;
}

static bool has_guardians(struct tree *tree)
{
    struct pids all = {.list = NULL};
    bool is_found = false;

    if (!tree_can_walk(tree))
        return false;
    tree_collect(tree, &all);
    for (size_t i = 0; i < all.count && !is_found; i++)
        is_found = is_guardian(all.list[i]);
    pids_clear(&all);
    return is_found;
}

static bool is_selected(pid_t pid, enum tree_whom whom)
{
    switch (whom) {
    case TREE_ALL:
        break;
    case TREE_OTHER_GROUPS:
        return getpgid(pid) != getpgrp();
    case TREE_NO_GUARDIANS:
        return !is_guardian(pid);
    }
    return true;
}

void tree_signal(struct tree *tree, int number, enum tree_whom whom,
                 struct pids *refused)
{
    struct pids all = {.list = NULL};
    size_t selected = 0;

    /*
     * Without a /proc for our pid namespace, we cannot list processes. If we
     * are pid 1 there, the other processes are our descendants, and kill(-1)
     * reaches all of them.
     */
    if (!tree_can_walk(tree) && getpid() == 1 && whom == TREE_ALL) {
        (void)kill(-1, number);
        return;
    }
    tree_collect(tree, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (is_selected(all.list[i], whom))
            all.list[selected++] = all.list[i];
    }
    all.count = selected;
    tree_signal_each(tree, &all, number, refused);
    pids_clear(&all);
}

/* Whether the process is stopped, or will stop when it returns from the
 * kernel. */
static bool is_stopped(pid_t pid)
{
    struct hf_proc_status about;

    return hf_proc_status(pid, &about) &&
           (about.state == 'T' ||
            (about.state == 'D' && proc_is_stopping(pid)));
}

void tree_resume(struct tree *tree)
{
    struct pids all = {.list = NULL};
    struct pids stopped = {.list = NULL};
    struct pids refused = {.list = NULL};

    if (tree->cgroup.fd >= 0)
        cgroup_thaw(&tree->cgroup);
    tree_collect(tree, &all);
    for (size_t i = 0; tree_can_walk(tree) && i < all.count; i++) {
        if (is_stopped(all.list[i]))
            pids_add(&stopped, all.list[i]);
    }
    tree_signal_each(tree, &stopped, SIGCONT, &refused);
    pids_clear(&refused);
    pids_clear(&stopped);
    pids_clear(&all);
}

void tree_kill(struct tree *tree, struct pids *refused)
{
    if (!tree->has_killed_before) {
        tree->has_killed_before = true;
        if (has_guardians(tree)) {
            tree_signal(tree, SIGKILL, TREE_NO_GUARDIANS, refused);
            return;
        }
    }
    if (tree->cgroup.fd >= 0)
        (void)cgroup_kill(&tree->cgroup);
    tree_signal(tree, SIGKILL, TREE_ALL, refused);
}
