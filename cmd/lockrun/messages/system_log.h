/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes to the system log. We do not use syslog(3), because it waits forever
 * for a log daemon that hangs, and does not report errors. Both functions block
 * for up to a second, and return 0 or an errno.
 */
#ifndef LOCKRUN_SYSTEM_LOG_H
#define LOCKRUN_SYSTEM_LOG_H

#define SYSLOG_SOCKET "/dev/log"

/* Sends one datagram to the log socket at `path`. */
int system_log_send(const char *path, const char *entry);

/* Sends `text` to syslog, with a priority such as LOG_ERR. */
int system_log_write(int priority, const char *text);

#endif
