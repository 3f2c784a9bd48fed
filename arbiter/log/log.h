/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter's log, which writes one line for each event to standard error. If
 * standard error is connected to the systemd journal, each line begins with its
 * priority, as described in sd-daemon(3).
 */
#ifndef ARBITER_LOG_LOG_H
#define ARBITER_LOG_LOG_H

#include <stdint.h>

#include "arbiter/platform/platform.h"

/*
 * Write one line. Control characters are replaced by '?', so that text from a
 * client cannot forge log lines. Never log a session id or a grant id. Another
 * process that authenticates as the same client might be able to use such an id
 * to act on the client's locks.
 */
void arbiter_log(enum arbiter_priority priority, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Return how many lines have been dropped. The log never blocks: it drops a
 * line if its reader is too slow. */
uint64_t arbiter_log_dropped(void);

#endif
