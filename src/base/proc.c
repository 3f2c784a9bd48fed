/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what /proc says about processes; see base/proc.h. */
#include "base/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

/*
 * An upper bound for the total size of a process's arguments; no kernel accepts
 * more.
 */
enum { WORDS_BYTES_MAX = 1 << 26 };

ssize_t hf_proc_read_at(int dir, const char *path, char *to, size_t room)
{
    int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
    size_t size = 0;
    ssize_t got = fd < 0 ? -1 : 1;

    while (got > 0 && size < room - 1) {
        got = read(fd, to + size, room - 1 - size);
        if (got > 0)
            size += (size_t)got;
    }
    if (got < 0)
        got = -errno;
    if (fd >= 0)
        close(fd);
    to[size] = '\0';
    return got < 0 ? got : (ssize_t)size;
}

ssize_t hf_proc_read(const char *path, char *to, size_t room)
{
    return hf_proc_read_at(AT_FDCWD, path, to, room);
}

/*
 * The line NSpid lists our pid in each namespace, from the namespace of /proc
 * down to our own. If it lists more than one pid, /proc belongs to an outer
 * namespace. A kernel without pid namespaces has no such line.
 */
static bool is_our_pid_alone(const char *numbers)
{
    char *end;

    return strtol(numbers, &end, 10) == getpid() && *end == '\n';
}

bool hf_proc_is_ours(void)
{
    static const char name[] = "NSpid:";
    FILE *status = fopen("/proc/self/status", "re");
    char *line = NULL;
    size_t room = 0;
    bool is_ours = status != NULL;

    /* Use getline, because an earlier line lists all groups of the user and may
     * be very long. */
    while (status && getline(&line, &room, status) > 0) {
        if (strncmp(line, name, sizeof(name) - 1) == 0)
            is_ours = is_our_pid_alone(line + sizeof(name) - 1);
    }
    free(line);
    if (status)
        fclose(status);
    return is_ours;
}

/* The fields of /proc/PID/stat that follow the name, numbered as in proc(5). */
enum {
    STATE = 3,
    PARENT = 4,
    FLAGS = 9,
    THREADS = 20,
    START = 22,
    PENDING = 31
};
/* PF_EXITING in FLAGS, and SIGKILL in PENDING. */
enum { FLAG_EXITING = 0x4, PENDING_KILL = 1 << (SIGKILL - 1) };

/*
 * Return the number in field `field` of `text`, which begins with the field
 * STATE.
 */
static unsigned long long number(const char *text, int field)
{
    for (int at = STATE; text && at < field; at++) {
        text = strchr(text, ' ');
        text += text != NULL;
    }
    return text ? strtoull(text, NULL, 10) : 0;
}

bool hf_proc_status(pid_t pid, struct hf_proc_status *about)
{
    char path[64];
    char text[1024];
    const char *open;
    const char *close;
    size_t size;

    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (hf_proc_read(path, text, sizeof(text)) <= 0)
        return false;
    /* "PID (NAME) STATE PARENT ...", where NAME may contain anything. */
    open = strchr(text, '(');
    close = strrchr(text, ')');
    if (!open || !close || close < open || close[1] != ' ' || !close[2])
        return false;
    size = (size_t)(close - open) - 1;
    if (size >= sizeof(about->name))
        size = sizeof(about->name) - 1;
    memcpy(about->name, open + 1, size);
    about->name[size] = '\0';
    about->state = close[2];
    about->parent = (pid_t)number(close + 2, PARENT);
    about->start = number(close + 2, START);
    /* The state Z only means that the first thread has exited. Other threads
     * may still run. */
    about->is_over = about->state == 'X' ||
                     (about->state == 'Z' && number(close + 2, THREADS) <= 1);
    about->is_thread_ending = about->is_over ||
                              (number(close + 2, FLAGS) & FLAG_EXITING) ||
                              (number(close + 2, PENDING) & PENDING_KILL);
    return true;
}

bool hf_proc_is_younger(const struct hf_proc_status *about, int64_t age_ms)
{
    long ticks = sysconf(_SC_CLK_TCK);
    struct timespec now;
    int64_t own_ms;

    if (ticks <= 0 || clock_gettime(CLOCK_BOOTTIME, &now))
        return true;
    own_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000 -
             (int64_t)(about->start * 1000 / (uint64_t)ticks);
    /* Allow an error of one second. The start time of a process is counted in
     * coarse clock ticks, and the caller got `age_ms` from a request to the
     * store, which took some time. */
    return own_ms + 1000 < age_ms;
}

void hf_proc_rename(const char *name, pid_t pid)
{
    /* The strings of the arguments are contiguous in memory, and end where
     * those of the environment begin. */
    char *first = program_invocation_name;
    char *end = environ[0];
    char text[64];
    size_t size;

    prctl(PR_SET_NAME, name);
    if (!end || end <= first || end - first > WORDS_BYTES_MAX)
        return;
    memset(first, 0, (size_t)(end - first));
    snprintf(text, sizeof(text), "%s of pid %d", name, (int)pid);
    size = strnlen(text, (size_t)(end - first) - 1);
    memcpy(first, text, size);
}

pid_t hf_proc_flock_holder(const struct stat *about)
{
    FILE *locks = fopen("/proc/locks", "re");
    char line[256];
    char file[64];
    long pid = 0;

    snprintf(file, sizeof(file), " %02x:%02x:%llu ", major(about->st_dev),
             minor(about->st_dev), (unsigned long long)about->st_ino);
    /* Try several times, because the kernel skips lines if other locks are
     * released between two reads. */
    for (int tries = 0; locks && !pid && tries < 3; tries++) {
        rewind(locks);
        while (!pid && fgets(line, sizeof(line), locks)) {
            /* "N: FLOCK ADVISORY WRITE PID MAJOR:MINOR:INODE START END" */
            const char *kind = strstr(line, ": FLOCK ");

            if (kind && strstr(line, file))
                pid = strtol(kind + strcspn(kind, "-0123456789"), NULL, 10);
        }
    }
    if (locks)
        fclose(locks);
    /* The process that took the lock may have exited and left it to a child. */
    if (pid <= 0 || (kill((pid_t)pid, 0) && errno == ESRCH))
        return 0;
    return (pid_t)pid;
}
