/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For LD_PRELOAD. The wall clock is SHIM_AHEAD seconds ahead; if SHIM_WHILE
 * names a file, only while that exists. Writes to the
 * file SHIM_FULL and its journal fail for lack of space while SHIM_FULL.full
 * exists, and hang while SHIM_FULL.hung does.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int (*real)(clockid_t, struct timespec *) = dlsym(RTLD_NEXT, __func__);
    const char *ahead = getenv("SHIM_AHEAD");
    const char *mark = getenv("SHIM_WHILE");
    int result = real(clock, time);
    int errnum = errno;

    if (ahead && clock == CLOCK_REALTIME && (!mark || access(mark, F_OK) == 0))
        time->tv_sec += strtol(ahead, NULL, 10);
    errno = errnum;
    return result;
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
