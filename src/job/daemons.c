/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises daemons among the processes of a job; see daemons.h. */
#include "job/daemons.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/proc.h"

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

/* Whether the process has the job's standard output or standard error as its
 * descriptor 1 or 2. Returns false if /proc does not reveal that, as for a
 * process of another user; the process is then treated as a daemon as soon as
 * it has left the job's session and closed the marker pipe (see daemons.h). */
static bool has_output_of_job(const struct daemons *daemons, pid_t pid)
{
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        struct stat file;
        char path[64];

        snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
        if (!stat(path, &file) && is_output_of_job(daemons, &file))
            return true;
    }
    return false;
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

/* Whether the process has exited, or is exiting. */
static bool is_exiting(pid_t pid)
{
    struct hf_proc_about about;

    /* /proc may hide the processes of other users (hidepid), so ask the kernel
     * whether the process exists. */
    if (!hf_proc_about(pid, &about))
        return getsid(pid) < 0;
    /* If the first thread has exited, other threads may go on running. */
    if (about.state == 'Z')
        return about.is_over;
    return about.is_ending;
}

static bool are_all_exiting(const struct pids *pids)
{
    for (size_t i = 0; i < pids->count; i++) {
        if (!is_exiting(pids->list[i]))
            return false;
    }
    return true;
}

/*
 * Whether the job has processes and all of them are detached. If `daemons` is
 * not NULL, the processes must also have closed the job's output, and must not
 * all be exiting.
 */
static bool check_all(const struct daemons *daemons, struct tree *tree)
{
    struct pids all = {.list = NULL};
    bool is_match;

    if (!tree_can_walk(tree))
        return false;
    tree_collect(tree, &all);
    is_match = all.count > 0 && !all.is_incomplete;
    for (size_t i = 0; is_match && i < all.count; i++) {
        is_match = is_detached(all.list[i]) &&
                   !(daemons && has_output_of_job(daemons, all.list[i]));
    }
    /* An exiting process has closed its descriptors, as a daemon has. Wait for
     * such processes, or the job's cgroup could not be removed. */
    if (is_match && daemons)
        is_match = !are_all_exiting(&all);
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
