/* SPDX-License-Identifier: Apache-2.0 */
/* Reads facts about processes from /proc; see proc.h. */
#include "process/proc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/pidfd.h"
#include "base/proc.h"

/* Reads /proc/PID/status, which contains the signal masks of the process. */
static bool read_status(pid_t pid, char text[4096])
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    return hf_proc_read(path, text, 4096) > 0;
}

/* Returns the signal mask in the line of `status` that starts with `name`, or 0
 * if there is no such line. */
static uint64_t signal_mask(const char *status, const char *name)
{
    const char *at = strstr(status, name);

    return at ? strtoull(at + strlen(name), NULL, 16) : 0;
}

#define BIT_OF(number) (UINT64_C(1) << ((number)-1))

static bool has_stop_pending(pid_t pid)
{
    const uint64_t stops =
        BIT_OF(SIGSTOP) | BIT_OF(SIGTSTP) | BIT_OF(SIGTTIN) | BIT_OF(SIGTTOU);
    uint64_t pending;
    char text[4096];

    if (!read_status(pid, text))
        return false;
    pending = signal_mask(text, "\nSigPnd:") | signal_mask(text, "\nShdPnd:");
    return pending & stops & ~signal_mask(text, "\nSigBlk:") &
           ~signal_mask(text, "\nSigIgn:") & ~signal_mask(text, "\nSigCgt:");
}

void proc_wait_channel(pid_t pid, char to[64])
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/wchan", (int)pid);
    if (hf_proc_read(path, to, 64) <= 0 || strcmp(to, "0") == 0)
        to[0] = '\0';
}

/* Returns the next directory entry whose name is a number, or 0 at the end of
 * the directory. */
static pid_t next_number(DIR *dir)
{
    const struct dirent *entry;

    while ((entry = readdir(dir))) {
        if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9')
            return (pid_t)strtol(entry->d_name, NULL, 10);
    }
    return 0;
}

static DIR *open_threads(pid_t pid)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
    return opendir(path);
}

void proc_threads(pid_t pid, struct pids *to)
{
    DIR *dir = open_threads(pid);
    pid_t thread;

    if (!dir) {
        pids_note_error(to, errno);
        return;
    }
    while ((thread = next_number(dir)))
        pids_add(to, thread);
    closedir(dir);
}

/* Whether the process exists, even if only as a zombie. */
static bool exists(pid_t pid)
{
    return !kill(pid, 0) || errno != ESRCH;
}

bool proc_is_hidden(pid_t pid)
{
    struct stat file;
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    return stat(path, &file) && errno != ENOMEM && exists(pid);
}

bool proc_is_zombie(pid_t pid)
{
    struct pollfd process = {.events = POLLIN};
    struct hf_proc_status about;
    bool has_exited;

    if (hf_proc_status(pid, &about))
        return about.is_over;
    /* /proc may hide the process. Its pidfd is readable once it has exited. */
    process.fd = hf_pidfd_open(pid);
    if (process.fd < 0)
        return false;
    has_exited = poll(&process, 1, 0) > 0;
    close(process.fd);
    return has_exited;
}

bool proc_is_ending(pid_t pid)
{
    struct pids threads = {.list = NULL};
    struct hf_proc_status about;
    bool is_ending;

    if (!hf_proc_status(pid, &about))
        return proc_is_zombie(pid) || !exists(pid);
    if (!about.is_thread_ending)
        return false;
    proc_threads(pid, &threads);
    is_ending = !threads.is_incomplete;
    for (size_t i = 0; is_ending && i < threads.count; i++) {
        is_ending =
            !hf_proc_status(threads.list[i], &about) || about.is_thread_ending;
    }
    pids_clear(&threads);
    return is_ending;
}

/* Adds the children of one thread to `to`, in the kernel's order, which has the
 * youngest child last. */
static bool add_children(pid_t pid, pid_t thread, struct pids *to)
{
    char path[96];

    snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)pid,
             (int)thread);
    return pids_add_file(to, AT_FDCWD, path);
}

bool proc_children(pid_t pid, struct pids *to)
{
    DIR *dir = open_threads(pid);
    pid_t thread;
    bool was_read = false;

    /* A missing directory means that the process has exited, which is not an
     * error. */
    if (!dir) {
        pids_note_error(to, errno);
        return errno == ENOENT;
    }
    while ((thread = next_number(dir)))
        was_read = add_children(pid, thread, to) || was_read;
    closedir(dir);
    return was_read;
}

/*
 * Whether the thread is in vfork(2), waiting for a child that is stopped. We
 * recognise vfork(2) by the kernel function in which the thread sleeps:
 * kernel_clone, _do_fork or wait_for_vfork_done. The child for which the thread
 * waits is its youngest one.
 *
 * has_stop_pending does not always detect such a thread. It disregards blocked
 * signals, and dash and posix_spawn(3) block all signals during vfork(2). Also,
 * the stop signal is no longer pending if another thread has taken it.
 */
static bool waits_for_stopped_child(pid_t pid, pid_t thread)
{
    struct pids children = {.list = NULL};
    struct hf_proc_status about;
    char channel[64];
    bool waits;

    proc_wait_channel(thread, channel);
    waits = (strstr(channel, "clone") || strstr(channel, "fork")) &&
            add_children(pid, thread, &children) && children.count &&
            hf_proc_status(children.list[children.count - 1], &about) &&
            about.state == 'T';
    pids_clear(&children);
    return waits;
}

bool proc_is_stopping(pid_t pid)
{
    bool is_stopping = has_stop_pending(pid);
    DIR *dir = open_threads(pid);
    pid_t thread;

    if (!dir)
        return is_stopping;
    while (!is_stopping && (thread = next_number(dir)))
        is_stopping = waits_for_stopped_child(pid, thread);
    closedir(dir);
    return is_stopping;
}

void proc_scan_once(struct pids *tree)
{
    DIR *dir = opendir("/proc");
    struct hf_proc_status about;
    pid_t pid;

    if (!dir) {
        pids_note_error(tree, errno);
        return;
    }
    while ((pid = next_number(dir))) {
        if (hf_proc_status(pid, &about) && pids_has(tree, about.parent))
            pids_add(tree, pid);
    }
    closedir(dir);
}

void proc_scan(struct pids *tree)
{
    size_t known;

    /* /proc may list a child before its parent, so repeat the scan until it
     * finds no new process. */
    do {
        known = tree->count;
        proc_scan_once(tree);
    } while (tree->count > known);
}
