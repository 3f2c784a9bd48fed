/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockctl acquire holds a key for another process, the owner. It leaves all
 * about leases to a lockrun in the background:
 *
 *   lockctl acquire   prints the keeper's variables, and exits
 *     watcher         kills the owner if the keeper is killed
 *       lockrun
 *         keeper      lockrun's job: passes SIGTERM on to the owner, and exits
 *                     when the owner has, or at a SIGUSR1 from sigqueue
 *
 * So the owner gets the signals that lockrun sends to its job.
 */
#ifndef LOCKCTL_LOCKS_ACQUIRE_H
#define LOCKCTL_LOCKS_ACQUIRE_H

#include <sys/types.h>

#include "api/request.h"

/*
 * What the keeper inherits: a pidfd of the owner, and a pipe to the watcher.
 * Into that it writes its pid, and one more byte before it exits by itself. On
 * its standard output, the variables stand between two NUL bytes.
 */
enum { KEEPER_OWNER_FD = 3, KEEPER_WATCHER_FD = 4 };

struct lockctl;

/* Replace the output with a shell command that fails with `status`. eval of an
 * empty text succeeds, and the script would go on without the key. */
void acquire_failed(struct lockctl *ctl, int status);
/* The keeper of this hold; 0 if it has none on this host. */
pid_t keeper_find(const struct hf_hold_info *hold);
/* Make it exit, and wait until its lockrun has. Errors: DENIED, UNAVAILABLE. */
enum hf_err keeper_end(pid_t keeper, const struct hf_hold_info *hold,
                       struct hf_error *error);

#endif
