/* SPDX-License-Identifier: Apache-2.0 */
/* struct arbiter_worker, as a POSIX thread. */
#ifndef ARBITER_DAEMON_WORKER_H
#define ARBITER_DAEMON_WORKER_H

#include "arbiter/platform/platform.h"

/* `event` is an eventfd, which becomes readable each time that the worker
 * parks. The thread inherits the caller's signal mask. NULL: out of memory or
 * threads. */
struct arbiter_worker *worker_start(arbiter_worker_function *function,
                                    void *argument, int event);

#endif
