/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter's log: one line for each event on standard error. If that is the
 * systemd journal, each line begins with its priority, as sd-daemon(3) says.
 */
#ifndef ARBITER_LOG_LOG_H
#define ARBITER_LOG_LOG_H

#include <stdint.h>

#include "arbiter/platform/platform.h"

/* Control characters become '?', so a client cannot write lines of its own. Do
 * not log ids of sessions and grants: whoever knows them could use them. */
void arbiter_log(enum arbiter_priority priority, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The log never waits for its reader. So many lines were lost that way. */
uint64_t arbiter_log_dropped(void);

#endif
