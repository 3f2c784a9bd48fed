/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that reads the clocks with a real system call
 * instead of the vDSO, so that shifted_clock can intercept the call.
 */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock,
                                                         struct timespec *time)
{
    return (int)syscall(SYS_clock_gettime, clock, time);
}
