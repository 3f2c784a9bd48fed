/* SPDX-License-Identifier: Apache-2.0 */
/* For LD_PRELOAD: clocks are read by system calls, which shifted_clock sees. */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock,
                                                         struct timespec *time)
{
    return (int)syscall(SYS_clock_gettime, clock, time);
}
