/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockrun/messages/system_log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

int system_log_send(const char *path, const char *entry)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    const struct timeval limit = {.tv_sec = 1};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int errnum = 0;

    if (fd < 0)
        return errno;
    memcpy(to.sun_path, path, strlen(path) + 1);
    if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) ||
        sendto(fd, entry, strlen(entry), MSG_NOSIGNAL,
               (const struct sockaddr *)&to, sizeof(to)) < 0)
        errnum = errno;
    close(fd);
    return errnum;
}

int system_log_write(int priority, const char *text)
{
    char entry[8192];

    snprintf(entry, sizeof(entry), "<%d>lockrun[%d]: %s", LOG_USER | priority,
             (int)getpid(), text);
    return system_log_send(SYSLOG_SOCKET, entry);
}
