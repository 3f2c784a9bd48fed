/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that simulates a wrong clock and a bad disk.
 *
 * The wall clock is $SHIM_AHEAD seconds ahead. If $SHIM_WHILE names a file,
 * this applies only while that file exists.
 *
 * Writes to the file $SHIM_FULL and to its journal fail for lack of space while
 * $SHIM_FULL.full exists, and hang while $SHIM_FULL.hung exists.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static long seconds_ahead(void)
{
    const char *ahead = getenv("SHIM_AHEAD");
    const char *mark = getenv("SHIM_WHILE");

    if (!ahead || (mark && access(mark, F_OK) != 0))
        return 0;
    return strtol(ahead, NULL, 10);
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int (*real)(clockid_t, struct timespec *) = dlsym(RTLD_NEXT, __func__);
    int result = real(clock, time);
    int errnum = errno;

    if (clock == CLOCK_REALTIME)
        time->tv_sec += seconds_ahead();
    errno = errnum;
    return result;
}

/*
 * The program computes this deadline from the shifted clock, but the kernel
 * compares it with the true clock. So shift it back.
 */
int pthread_timedjoin_np(pthread_t thread, void **result,
                         const struct timespec *deadline)
{
    int (*real)(pthread_t, void **, const struct timespec *) =
        dlsym(RTLD_NEXT, __func__);
    struct timespec true_deadline = *deadline;

    true_deadline.tv_sec -= seconds_ahead();
    return real(thread, result, &true_deadline);
}

static int is_marked(int fd, const char *mark)
{
    const char *file = getenv("SHIM_FULL");
    char path[4096], target[4096] = "";

    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (!file || readlink(path, target, sizeof(target) - 1) < 0 ||
        strncmp(target, file, strlen(file)) != 0)
        return 0;
    snprintf(path, sizeof(path), "%s.%s", file, mark);
    return access(path, F_OK) == 0;
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t at)
{
    ssize_t (*real)(int, const void *, size_t, off64_t) =
        dlsym(RTLD_NEXT, __func__);

    while (is_marked(fd, "hung"))
        poll(NULL, 0, 20);
    if (!is_marked(fd, "full"))
        return real(fd, bytes, size, at);
    errno = ENOSPC;
    return -1;
}
