/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl acquire` holds a key on behalf of another process, the *owner*,
 * which is usually a shell script. It leaves the lease to a lockrun in the
 * background, and creates this tree of processes:
 *
 *   lockctl acquire   prints the keeper's LOCK_* variables, and exits
 *     watcher         kills the owner if the keeper is killed
 *       lockrun       holds the key and renews the lease
 *         keeper      is lockrun's job; forwards SIGTERM to the owner, and
 *                     exits when the owner has exited or `lockctl release`
 *                     sends it SIGUSR1 with sigqueue(3)
 *
 * So the owner gets the SIGTERM and SIGKILL that lockrun sends to its job.
 */
#ifndef LOCKCTL_LOCKS_ACQUIRE_H
#define LOCKCTL_LOCKS_ACQUIRE_H

#include <sys/types.h>

#include "api/request.h"

/*
 * The descriptors that the keeper inherits: a pidfd of the owner, and a pipe to
 * the watcher. The keeper writes its pid into the pipe when it starts, and one
 * more byte before it exits normally. It prints the variables on standard
 * output, between two NUL bytes.
 */
enum { KEEPER_OWNER_FD = 3, KEEPER_WATCHER_FD = 4 };

struct lockctl;

/*
 * Replaces the output of a failed acquire with a shell command that exits with
 * `status`. Scripts pass the output to eval, which would succeed on an empty
 * text, so that the script would continue without the key. With --json or on a
 * terminal, the output is only emptied.
 */
void acquire_failed(struct lockctl *ctl, int status);
/* Returns the pid of the keeper of this hold, or 0 if the hold has no keeper on
 * this host. */
pid_t keeper_find(const struct hf_hold_info *hold);
/* Tells the keeper to exit, and waits until its lockrun has exited too. Errors:
 * DENIED, UNAVAILABLE. */
enum hf_err keeper_end(pid_t keeper, const struct hf_hold_info *hold,
                       struct hf_error *error);

#endif
