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

struct lockctl;

/*
 * Replaces the output of a failed acquire with a shell command that exits with
 * `status`. Scripts pass the output to eval. If the output were empty, eval
 * would succeed and the script would continue without the key. With --json or
 * on a terminal, the output is only emptied.
 */
void acquire_failed(struct lockctl *ctl, int status);

#endif
