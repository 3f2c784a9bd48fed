/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the system calls for pidfds; see pidfd.h. */
#include "base/pidfd.h"

#include <sys/syscall.h>
#include <unistd.h>

int hf_pidfd_open(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

int hf_pidfd_signal(int fd, int number)
{
    return (int)syscall(SYS_pidfd_send_signal, fd, number, NULL, 0);
}
