/* SPDX-License-Identifier: Apache-2.0 */
/* The first phase of a run, which acquires the key. */
#ifndef LOCKRUN_GET_KEY_H
#define LOCKRUN_GET_KEY_H

#include "cmd/lockrun/run.h"

/*
 * Waits for the key. If the job may start, sets *is_held and
 * returns 0. That includes a job that may run without the key, for which
 * run->is_unlocked is set too. Otherwise returns the exit status, and prints
 * the reason unless a busy key is to be skipped silently or a signal ended the
 * wait.
 */
int run_get_key(struct run *run, bool *is_held);

#endif
