/* SPDX-License-Identifier: Apache-2.0 */
/* How a run has ended. Each run is a child process, and reports through memory
 * that it shares with its parent. */
#ifndef TESTS_SIM_FLEET_VERDICT_H
#define TESTS_SIM_FLEET_VERDICT_H

#include <stdint.h>

struct verdict {
    char check[16]; /* the one that has failed; "": none */
    char text[1000];
    int64_t simulated; /* how much of the world's time has passed */
    uint64_t jobs;
};

/* Where the current run reports. */
extern struct verdict *verdict;

/* End the run, because this check has failed. */
_Noreturn void verdict_fail(const char *check, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
