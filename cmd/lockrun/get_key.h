/* SPDX-License-Identifier: Apache-2.0 */
/* The first phase of a run, which acquires the key. */
#ifndef LOCKRUN_GET_KEY_H
#define LOCKRUN_GET_KEY_H

#include "cmd/lockrun/run.h"

/*
 * Waits for the key. If the job may start, sets *is_held and returns 0. If the
 * job may start without the key, run->is_unlocked is set as well.
 *
 * If the job may not start, returns the exit status and normally prints the
 * reason. The reason is not printed if a busy key is to be skipped silently, or
 * if a signal ended the wait.
 */
int run_get_key(struct run *run, bool *is_held);

#endif
