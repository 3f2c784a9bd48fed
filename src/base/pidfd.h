/* SPDX-License-Identifier: Apache-2.0 */
/* The system calls for pidfds. glibc has functions for them only since 2.36. */
#ifndef HF_BASE_PIDFD_H
#define HF_BASE_PIDFD_H

#include <sys/types.h>

/* Calls pidfd_open(2). Returns a close-on-exec descriptor, which the caller
 * must close, or -1 with errno set. */
int hf_pidfd_open(pid_t pid);
/* Calls pidfd_send_signal(2). The signal 0 only checks that the process may be
 * signalled. Returns 0, or -1 with errno set. */
int hf_pidfd_signal(int fd, int number);

#endif
