/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates helper processes that an ordinary wait for children ignores. wait(2)
 * calls such a process a "clone child": it sends no SIGCHLD when it exits, and
 * only a wait with __WCLONE or __WALL reports it.
 *
 * Two helpers are clone children: the signal sentinel (job/signal_sentinel.h)
 * and the collector of the job's output (cmd/lockrun/output.h). The guardian,
 * which is the helper between lockrun and the command, is an ordinary child. If
 * the guardian is killed, the job's processes become children of lockrun.
 * ECHILD from waitid(2) then proves that all of them have exited, even while
 * the two helpers still run. That proof needs no /proc.
 */
#ifndef HF_JOB_CLONE_CHILD_H
#define HF_JOB_CLONE_CHILD_H

#include <sys/types.h>

/*
 * Works like fork(2): returns 0 in the child and the child's pid in the parent,
 * or -1 with errno set. Unlike fork(2), it does not reset the locks of the C
 * library that another thread may hold. So the child must not allocate memory
 * or use a FILE, and must end with _exit(2).
 */
pid_t clone_child_fork(void);

#endif
