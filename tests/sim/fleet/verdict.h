/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The verdict is the outcome of one simulation. Each simulation is a child
 * process, which writes its verdict into memory that it shares with its parent.
 */
#ifndef TESTS_SIM_FLEET_VERDICT_H
#define TESTS_SIM_FLEET_VERDICT_H

#include <stdint.h>

struct verdict {
    /* The name of the check that has failed, or "" if none has. */
    char check[16];
    char text[1000];
    int64_t simulated; /* How much simulated time has passed. */
    uint64_t jobs;
};

/* The verdict of the simulation that runs in this process. */
extern struct verdict *verdict;

/*
 * Record that `check` has failed, with a printf-style explanation, and end the
 * process with status 1.
 */
_Noreturn void verdict_fail(const char *check, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
