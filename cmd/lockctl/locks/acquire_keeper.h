/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keeper: the process that runs as lockrun's job while `lockctl acquire`
 * holds a key (see acquire.h).
 */
#ifndef LOCKCTL_LOCKS_ACQUIRE_KEEPER_H
#define LOCKCTL_LOCKS_ACQUIRE_KEEPER_H

#include <sys/types.h>

#include "api/request.h"

/*
 * The descriptors that the keeper inherits: a pidfd of the process for which
 * the key is held, and a pipe to the watcher (the parent of the keeper's
 * lockrun). The keeper writes its pid into the pipe when it starts, and one
 * more byte before it exits normally. It prints the job's LOCK_* variables on
 * standard output, between two NUL bytes.
 */
enum { KEEPER_OWNER_FD = 3, KEEPER_WATCHER_FD = 4 };

/* Returns the pid of the keeper of this hold, or 0 if the hold has no keeper on
 * this host. */
pid_t keeper_find(const struct hf_hold_info *hold);

/* Tells the keeper to exit, and waits until its lockrun has exited too. Errors:
 * DENIED, UNAVAILABLE. */
enum hf_err keeper_end(pid_t keeper, const struct hf_hold_info *hold,
                       struct hf_error *error);

#endif
