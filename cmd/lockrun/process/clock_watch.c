/* SPDX-License-Identifier: Apache-2.0 */
/* A timer that never expires, but is cancelled when the clock is set; see
 * clock_watch.h. */
#include "cmd/lockrun/process/clock_watch.h"

#include <limits.h>
#include <stdint.h>
#include <sys/timerfd.h>
#include <unistd.h>

static void arm(int fd)
{
    const struct itimerspec never = {.it_value.tv_sec = LONG_MAX};

    (void)timerfd_settime(fd, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET,
                          &never, NULL);
}

int clock_watch_open(void)
{
    int fd = timerfd_create(CLOCK_REALTIME, TFD_CLOEXEC | TFD_NONBLOCK);

    if (fd >= 0)
        arm(fd);
    return fd;
}

void clock_watch_reset(int fd)
{
    uint64_t count;

    /* The read fails with ECANCELED, and that consumes the notification. The
     * timer stays registered for the next one. */
    (void)!read(fd, &count, sizeof(count));
}
