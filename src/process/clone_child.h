/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates helper processes that an ordinary wait for children ignores. wait(2)
 * calls such a process a "clone child": it sends no SIGCHLD when it exits, and
 * only a wait with __WCLONE or __WALL reports it.
 *
 * lockrun needs this if the guardian is killed. The job's processes then become
 * children of lockrun, and lockrun knows that they have all exited when
 * waitid(2) fails with ECHILD. An ordinary helper process that is still running
 * would prevent that ECHILD, and lockrun would need /proc to tell the helper
 * from the job.
 *
 * So the collector of the job's output (cmd/lockrun/process/output.h) is a
 * clone child. The guardian itself is an ordinary child.
 */
#ifndef HF_PROCESS_CLONE_CHILD_H
#define HF_PROCESS_CLONE_CHILD_H

#include <sys/types.h>

/*
 * Works like fork(2): returns 0 in the child and the child's pid in the parent,
 * or -1 with errno set. Unlike fork(2), it does not reset the locks of the C
 * library that another thread may hold. So the child must not allocate memory
 * or use a FILE, and must end with _exit(2).
 */
pid_t clone_child_fork(void);

#endif
