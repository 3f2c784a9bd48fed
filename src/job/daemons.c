/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises daemons among the processes of a job; see daemons.h. */
#include "job/daemons.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/proc.h"
#include "job/proc.h"

int daemons_prepare(struct daemons *daemons, int output_fd)
{
    struct stat output = {.st_ino = 0};
    int ends[2];

    *daemons = (struct daemons){.fd = -1};
    if ((output_fd && fstat(output_fd, &output)) || pipe2(ends, O_CLOEXEC))
        return -1;
    daemons->fd = ends[0];
    daemons->output_pipe = output.st_ino;
    return ends[1];
}

void daemons_clear(struct daemons *daemons)
{
    if (daemons->fd >= 0)
        close(daemons->fd);
    daemons->fd = -1;
}

bool daemons_marker_is_closed(struct daemons *daemons)
{
    struct pollfd marker = {.fd = daemons->fd};

    if (daemons->fd >= 0 && poll(&marker, 1, 0) > 0) {
        daemons_clear(daemons);
        daemons->is_marker_closed = true;
    }
    return daemons->is_marker_closed;
}

static bool is_output_of_job(const struct daemons *daemons,
                             const struct stat *file)
{
    struct stat other;

    /* Daemons open /dev/null themselves. So writing to /dev/null does not count
     * as using the job's output, even if that output goes to /dev/null too. */
    if (S_ISCHR(file->st_mode) && !stat("/dev/null", &other) &&
        file->st_rdev == other.st_rdev)
        return false;
    if (daemons->output_pipe)
        return S_ISFIFO(file->st_mode) && file->st_ino == daemons->output_pipe;
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        if (!fstat(fd, &other) && file->st_dev == other.st_dev &&
            file->st_ino == other.st_ino)
            return true;
    }
    return false;
}

/* Whether the thread has the job's standard output or standard error as its
 * descriptor 1 or 2. */
static bool thread_has_output(const struct daemons *daemons, pid_t pid,
                              pid_t thread)
{
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        struct stat file;
        char path[64];

        snprintf(path, sizeof(path), "/proc/%d/task/%d/fd/%d", (int)pid,
                 (int)thread, fd);
        if (!stat(path, &file) && is_output_of_job(daemons, &file))
            return true;
    }
    return false;
}

/*
 * Whether the process is running and has closed the job's output. We ask each
 * thread, because /proc/PID/fd is empty once the first thread has exited. An
 * exiting thread shows no descriptors either, so at least one thread must still
 * be running after we have examined it.
 *
 * If /proc does not reveal the descriptors, as for a process of another user,
 * they count as closed. Such a process is treated as a daemon as soon as it has
 * left the job's session and closed the marker pipe (see daemons.h).
 */
static bool runs_without_output(const struct daemons *daemons, pid_t pid)
{
    struct pids threads = {.list = NULL};
    struct hf_proc_about about;
    bool is_running = false;
    bool has_output;

    /* /proc hides the process (hidepid), or the process is gone. */
    if (!hf_proc_about(pid, &about))
        return !proc_is_ending(pid);
    proc_threads(pid, &threads);
    /* If memory ran out, assume that a missing thread has the output. */
    has_output = threads.is_incomplete;
    for (size_t i = 0; !has_output && i < threads.count; i++) {
        has_output = thread_has_output(daemons, pid, threads.list[i]);
        is_running = is_running || (hf_proc_about(threads.list[i], &about) &&
                                    !about.is_thread_ending);
    }
    pids_clear(&threads);
    return is_running && !has_output;
}

/*
 * Whether the processes have closed the job's output, and at least one of them
 * is running. Returns false while any of them is exiting, so that lockrun waits
 * for the exit and can then remove the job's cgroup. Zombies are ignored,
 * because a daemon need not reap its children.
 */
static bool all_run_without_output(const struct daemons *daemons,
                                   const struct pids *pids)
{
    bool has_daemon = false;

    for (size_t i = 0; i < pids->count; i++) {
        struct hf_proc_about about;

        if (runs_without_output(daemons, pids->list[i]))
            has_daemon = true;
        else if (!hf_proc_about(pids->list[i], &about) || !about.is_over)
            return false;
    }
    return has_daemon;
}

/*
 * Whether the process has left the job's session, which is also lockrun's.
 * Returns false for a process that has exited since it was listed, so that the
 * caller keeps waiting: that process may have left a child that is missing from
 * the list.
 */
static bool is_detached(pid_t pid)
{
    pid_t session = getsid(pid);

    return session >= 0 && session != getsid(0);
}

/*
 * Whether the job has processes and all of them are detached. If `daemons` is
 * not NULL, the processes must also have closed the job's output.
 */
static bool check_all(const struct daemons *daemons, struct tree *tree)
{
    struct pids all = {.list = NULL};
    bool is_match;

    if (!tree_can_walk(tree))
        return false;
    tree_collect(tree, &all);
    is_match = all.count > 0 && !all.is_incomplete;
    for (size_t i = 0; is_match && i < all.count; i++)
        is_match = is_detached(all.list[i]);
    if (is_match && daemons)
        is_match = all_run_without_output(daemons, &all);
    pids_clear(&all);
    return is_match;
}

bool daemons_all_detached(struct tree *tree)
{
    return check_all(NULL, tree);
}

bool daemons_only(struct daemons *daemons, struct tree *tree)
{
    /*
     * A search misses a process whose parent exits at that very moment. So we
     * search twice: by the second search, the guardian or lockrun has adopted
     * the orphan.
     */
    enum { SEARCHES = 2 };
    bool is_match = daemons_marker_is_closed(daemons);

    for (int i = 0; is_match && i < SEARCHES; i++)
        is_match = check_all(daemons, tree);
    return is_match;
}
