/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that simulates a suspension of the machine for an
 * hour, at the moment when the file $SHIM_RESUMED appears. As after a real
 * suspension, CLOCK_BOOTTIME jumps and its timers expire, but the timeout of
 * ppoll(2) is unaffected.
 */
#define _GNU_SOURCE
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static bool has_resumed(void)
{
    return access(getenv("SHIM_RESUMED"), F_OK) == 0;
}

/* Whether the program has already read the clock with the added hour. */
static bool has_jumped;

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int (*real)(clockid_t, struct timespec *) = dlsym(RTLD_NEXT, __func__);
    int result = real(clock, time);

    if (clock == CLOCK_BOOTTIME && has_resumed()) {
        has_jumped = true;
        time->tv_sec += 3600;
    }
    return result;
}

static void expire_if_on_boottime(int fd)
{
    const struct itimerspec at_once = {.it_value.tv_nsec = 1};
    char path[64], line[256];
    FILE *info;

    snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
    info = fopen(path, "re");
    if (!info)
        return;
    while (fgets(line, sizeof(line), info)) {
        if (strcmp(line, "clockid: 7\n") == 0)
            timerfd_settime(fd, 0, &at_once, NULL);
    }
    fclose(info);
}

int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *limit,
          const sigset_t *mask)
{
    long left_ms = limit ? limit->tv_sec * 1000 + limit->tv_nsec / 1000000 : -1;
    int result;

    (void)mask;
    do {
        int ms = limit && left_ms < 20 ? (int)left_ms + 1 : 20;

        for (nfds_t i = 0; !has_jumped && has_resumed() && i < count; i++)
            expire_if_on_boottime(fds[i].fd);
        result = poll(fds, count, ms);
        left_ms -= ms;
    } while (result == 0 && (!limit || left_ms > 0));
    return result;
}

int __ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *limit,
                const sigset_t *mask, size_t size)
{
    (void)size;
    return ppoll(fds, count, limit, mask);
}
