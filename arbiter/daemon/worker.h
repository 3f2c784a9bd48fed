/* SPDX-License-Identifier: Apache-2.0 */
/* Implements struct arbiter_worker with a POSIX thread. */
#ifndef ARBITER_DAEMON_WORKER_H
#define ARBITER_DAEMON_WORKER_H

#include "arbiter/platform/platform.h"

/* Run `function` on a new thread, which inherits the caller's signal mask.
 * `event` is an eventfd that becomes readable each time the worker parks, that
 * is, pauses until the event loop resumes it. Returns NULL if out of memory or
 * threads. */
struct arbiter_worker *worker_start(arbiter_worker_function *function,
                                    void *argument, int event);

#endif
