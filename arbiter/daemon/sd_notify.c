/* SPDX-License-Identifier: Apache-2.0 */
/* The client side of sd_notify(3), without libsystemd; see sd_notify.h. */
#include "arbiter/daemon/sd_notify.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Return the interval between watchdog keep-alives, which is half of
 * WATCHDOG_USEC, or 0 if the watchdog is off. */
static struct hf_duration alive_every(void)
{
    const char *pid = getenv("WATCHDOG_PID");
    const char *us = getenv("WATCHDOG_USEC");
    long long limit = us ? strtoll(us, NULL, 10) : 0;

    if (limit <= 0 || limit > INT64_MAX / 1000 ||
        (pid && strtol(pid, NULL, 10) != (long)getpid()))
        return hf_duration_ms(0);
    return (struct hf_duration){limit * 500};
}

/* Connect to the socket that NOTIFY_SOCKET names. Returns the descriptor, or
 * -1. */
static int connect_to(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = strlen(path);
    int fd;

    if ((path[0] != '/' && path[0] != '@') || size >= sizeof(address.sun_path))
        return -1;
    memcpy(address.sun_path, path, size);
    if (path[0] == '@')
        address.sun_path[0] = '\0'; /* a socket in the abstract namespace */
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&address,
                           (socklen_t)(offsetof(struct sockaddr_un, sun_path) +
                                       size)) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

void arbiter_notify_open(struct arbiter_notify *notify)
{
    const char *path = getenv("NOTIFY_SOCKET");

    notify->fd = path ? connect_to(path) : -1;
    notify->alive_every = alive_every();
    notify->alive_at = HF_TIME_NEVER;
    if (notify->fd >= 0 && notify->alive_every.ns > 0)
        notify->alive_at = (struct hf_time){0};
    (void)unsetenv("NOTIFY_SOCKET");
    (void)unsetenv("WATCHDOG_PID");
    (void)unsetenv("WATCHDOG_USEC");
}

void arbiter_notify_close(struct arbiter_notify *notify)
{
    if (notify->fd >= 0)
        (void)close(notify->fd);
    notify->fd = -1;
}

void arbiter_notify(const struct arbiter_notify *notify, const char *state)
{
    /* Never block. If systemd is not reading, it is better to drop the message
     * than to stall the event loop. */
    if (notify->fd >= 0)
        (void)send(notify->fd, state, strlen(state),
                   MSG_DONTWAIT | MSG_NOSIGNAL);
}

struct hf_time arbiter_notify_alive(struct arbiter_notify *notify,
                                    struct hf_time now)
{
    if (hf_time_reached(notify->alive_at, now)) {
        arbiter_notify(notify, "WATCHDOG=1");
        notify->alive_at = hf_time_add(now, notify->alive_every);
    }
    return notify->alive_at;
}
