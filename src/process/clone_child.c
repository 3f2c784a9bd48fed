/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a child without an exit signal; see clone_child.h. */
#include "process/clone_child.h"

#include <sys/syscall.h>
#include <unistd.h>

pid_t clone_child_fork(void)
{
    /* The order of the arguments of clone(2) differs between processors, which
     * does not matter because all of them are 0. */
    return (pid_t)syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L);
}
