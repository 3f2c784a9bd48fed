/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deliberate faults, with which planted.bats shows that a sanitizer's report
 * fails the suite. This file is linked into a copy of the arbiter. When that
 * arbiter exits, it commits the fault that $HF_PLANTED_FAULT names.
 */
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* These are volatile so that the compiler does not optimize the faults away. */
static char *volatile block;
static volatile int number = INT_MAX;

static void leak(void)
{
    /*
     * Leak several blocks, because a stale register may still point to the last
     * one and hide it from the leak check.
     */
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

static atomic_bool has_written;

static void *write_number(void *unused)
{
    number = 0;
    atomic_store_explicit(&has_written, true, memory_order_relaxed);
    return unused;
}

static void race(void)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, write_number, NULL) != 0)
        abort();
    /*
     * ThreadSanitizer can miss two accesses that happen at the same moment. So
     * wait until the other write is over. A relaxed atomic does not synchronize
     * the threads, so the next write is still a race.
     */
    while (!atomic_load_explicit(&has_written, memory_order_relaxed))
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

/*
 * atexit handlers run in reverse order of their registration, so this one runs
 * before the leak check.
 */
__attribute__((constructor)) static void plant(void)
{
    if (atexit(commit_fault) != 0)
        abort();
}
