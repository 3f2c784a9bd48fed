/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognises daemons among the processes of a job; see daemons.h. A *daemon* is
 * a process that has left the job's POSIX session (setsid(2)), and has closed
 * the job's output and the *marker*. The marker is the write end of a pipe that
 * the command inherits.
 */
#include "process/daemons.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/kcmp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/proc.h"
#include "process/proc.h"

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

/* Reads the name of the file that a descriptor of a thread refers to, such as
 * "/var/log/job" or "pipe:[123]". Returns false if /proc cannot tell. */
static bool read_file_name(pid_t thread, int fd, char name[PATH_MAX])
{
    char path[64];
    ssize_t size;

    snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)thread, fd);
    size = readlink(path, name, PATH_MAX - 1);
    if (size < 0)
        return false;
    name[size] = '\0';
    return true;
}

/*
 * Whether the descriptor of the thread is a duplicate of the job's standard
 * output or standard error. We compare names, because stat(2) could hang on a
 * network file system that the process uses.
 */
static bool is_copy_of_output(const struct daemons *daemons, pid_t thread,
                              int fd)
{
    char name[PATH_MAX];
    char output[PATH_MAX];

    if (!read_file_name(thread, fd, name) || strcmp(name, "/dev/null") == 0)
        return false;
    if (daemons->output_pipe) {
        snprintf(output, sizeof(output), "pipe:[%ju]",
                 (uintmax_t)daemons->output_pipe);
        return strcmp(name, output) == 0;
    }
    for (int own = STDOUT_FILENO; own <= STDERR_FILENO; own++) {
        /*
         * The same name does not prove a duplicate, because a daemon may have
         * opened the job's log file by itself. kcmp(2) returns 0 for a
         * duplicate, and a positive number for a file that was opened
         * separately. If kcmp fails, we assume a duplicate.
         */
        if (read_file_name(getpid(), own, output) &&
            strcmp(name, output) == 0 &&
            syscall(SYS_kcmp, getpid(), thread, KCMP_FILE, own, fd) <= 0)
            return true;
    }
    return false;
}

/*
 * Whether the thread has a duplicate of the job's output as a descriptor above
 * 2. A shell keeps its output there while it runs a command whose output is
 * redirected.
 */
static bool thread_has_saved_output(const struct daemons *daemons, pid_t thread)
{
    const struct dirent *entry;
    bool has_output = false;
    char path[64];
    DIR *dir;

    snprintf(path, sizeof(path), "/proc/%d/fd", (int)thread);
    dir = opendir(path);
    /* EACCES means that /proc does not reveal the descriptors to us. */
    if (!dir)
        return errno != EACCES;
    while (!has_output && (entry = readdir(dir))) {
        int fd = (int)strtol(entry->d_name, NULL, 10);

        has_output =
            fd > STDERR_FILENO && is_copy_of_output(daemons, thread, fd);
    }
    closedir(dir);
    return has_output;
}

/*
 * Whether the process is running and has closed the job's output. We look at
 * the descriptors of each thread, because /proc/PID/fd is empty once the first
 * thread has exited.
 *
 * A thread that is exiting shows no descriptors either, and so would appear to
 * have closed the output. To rule that out, we check after reading a thread's
 * descriptors whether the thread is still running. At least one thread must be.
 *
 * If /proc does not reveal the descriptors, as for a process of another user,
 * they count as closed. Such a process is treated as a daemon as soon as it has
 * left the job's POSIX session and closed the marker pipe (see daemons.h).
 */
static bool runs_without_output(const struct daemons *daemons, pid_t pid)
{
    struct pids threads = {.list = NULL};
    struct hf_proc_status about;
    bool is_running = false;
    bool has_output;

    if (!hf_proc_status(pid, &about))
        return proc_is_hidden(pid) && !proc_is_zombie(pid);
    proc_threads(pid, &threads);
    /* If the list is incomplete, assume that a missing thread has the output.
     */
    has_output = threads.is_incomplete;
    for (size_t i = 0; !has_output && i < threads.count; i++) {
        pid_t thread = threads.list[i];

        /* thread_has_saved_output reads all descriptors of a thread, of which
         * there may be thousands. Threads share their descriptors, so we stop
         * calling that function once we have examined a running thread. */
        has_output =
            (!is_running && thread_has_saved_output(daemons, thread)) ||
            thread_has_output(daemons, pid, thread);
        is_running = is_running || (hf_proc_status(thread, &about) &&
                                    !about.is_thread_ending);
    }
    pids_clear(&threads);
    return is_running && !has_output;
}

/*
 * Whether the process has left the job's POSIX session, which is also
 * lockrun's. Returns false for a process that has been reaped.
 */
static bool is_detached(pid_t pid)
{
    pid_t session = getsid(pid);

    return session >= 0 && session != getsid(0);
}

static bool is_daemon(const struct daemons *daemons, pid_t pid)
{
    return is_detached(pid) && runs_without_output(daemons, pid);
}

/* Lists the processes of the job in `to`, which the caller must clear. Returns
 * false if there are none, or if they cannot all be listed. */
static bool list_job(struct tree *tree, struct pids *to)
{
    if (!tree_can_walk(tree))
        return false;
    tree_collect(tree, to);
    return to->count > 0 && !to->is_incomplete;
}

bool daemons_all_detached(struct tree *tree)
{
    struct pids all = {.list = NULL};
    bool is_match = list_job(tree, &all);

    for (size_t i = 0; is_match && i < all.count; i++)
        is_match = is_detached(all.list[i]) || proc_is_zombie(all.list[i]);
    pids_clear(&all);
    return is_match;
}

/*
 * If each process in `pids` is a daemon or a zombie, returns the number of
 * daemons. Otherwise returns 0, which makes lockrun keep waiting. Zombies are
 * allowed because a daemon need not reap its children.
 *
 * The result is also 0 if a process is in the middle of exiting. If lockrun
 * waits for that exit, the job's cgroup may become empty and can then be
 * removed. And the result is 0 if a process has exited and been reaped since it
 * was listed, because it may first have forked a child that is missing from
 * `pids`.
 */
static size_t count_daemons(const struct daemons *daemons,
                            const struct pids *pids)
{
    size_t count = 0;

    for (size_t i = 0; i < pids->count; i++) {
        pid_t pid = pids->list[i];

        if (is_daemon(daemons, pid))
            count++;
        else if (!proc_is_zombie(pid))
            return 0;
    }
    return count;
}

/*
 * Looks through all of /proc for processes of the job that are missing from
 * `known`, and adds them. Returns true if any running process of the job is not
 * a daemon, or if the job cannot be listed.
 *
 * `known` was built by reading the lists of children in /proc from the top
 * down, which can miss a process in two ways. First, /proc may hide its parent,
 * whose list we then cannot read. Second, its parent may exit before we reach
 * the parent's list. The process then becomes a child of the guardian
 * (guardian.h), whose list we have already read.
 */
static bool scan_finds_worker(const struct daemons *daemons, struct tree *tree,
                              struct pids *known)
{
    pids_add(known, tree->guardian);
    proc_scan_once(known);
    pids_remove(known, tree->guardian);
    if (!list_job(tree, known))
        return true;
    for (size_t i = 0; i < known->count; i++) {
        pid_t pid = known->list[i];

        /* The scan can take longer than the short programs that a daemon
         * starts, so a process that has exited is no reason to keep waiting. */
        if (!is_daemon(daemons, pid) && !proc_is_ending(pid))
            return true;
    }
    return false;
}

bool daemons_only(struct daemons *daemons, struct tree *tree)
{
    struct pids first = {.list = NULL};
    struct pids second = {.list = NULL};
    size_t count = 0;
    bool is_match;

    if (daemons_marker_is_closed(daemons) && list_job(tree, &first))
        count = count_daemons(daemons, &first);
    /*
     * All processes in the first list may look like daemons although the job is
     * still at work: one of them may have forked a worker after we made the
     * list, and then exited or closed the output before we examined it. So we
     * list the job a second time, and require that there is no new process.
     *
     * That second list can itself be incomplete if a process exits while we
     * read /proc, because the exit changes the kernel's lists of children. So
     * we also count the daemons again, and require the same number as before.
     */
    is_match = count > 0 && list_job(tree, &second) &&
               pids_has_all(&first, &second) &&
               count_daemons(daemons, &second) == count &&
               !scan_finds_worker(daemons, tree, &second);
    pids_clear(&first);
    pids_clear(&second);
    return is_match;
}
