/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults that show that the sanitizers are heard (planted.bats). This file is
 * linked into a copy of the arbiter, which commits the fault named in the
 * environment variable HF_PLANTED_FAULT when it exits.
 */
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* These are volatile so that the compiler leaves the faults in. */
static char *volatile block;
static volatile int number = INT_MAX;

static void leak(void)
{
    /* More than one, because a stale register may still point to the last. */
    for (int i = 0; i < 10; i++)
        block = malloc(16);
}

static void use_after_free(void)
{
    block = malloc(16);
    free(block);
    /* cppcheck-suppress deallocuse */
    number = block[0];
}

static void *write_number(void *unused)
{
    number = 0;
    return unused;
}

static void race(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, write_number, NULL) != 0)
        abort();
    /* Waiting for a plain variable does not order the two threads. */
    while (number != 0)
        sched_yield();
    number = 1;
    pthread_join(thread, NULL);
}

static void commit_fault(void)
{
    const char *fault = getenv("HF_PLANTED_FAULT");

    if (fault == NULL)
        return;
    if (strcmp(fault, "leak") == 0)
        leak();
    else if (strcmp(fault, "use-after-free") == 0)
        use_after_free();
    else if (strcmp(fault, "overflow") == 0)
        number = number + 1;
    else if (strcmp(fault, "race") == 0)
        race();
}

/* Handlers run in reverse order, so this one runs before the leak check. */
__attribute__((constructor)) static void plant(void)
{
    if (atexit(commit_fault) != 0)
        abort();
}
