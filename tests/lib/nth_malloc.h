/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts allocations and makes the nth one fail. This is how unit tests reach
 * every error path for memory:
 *
 *     for (unsigned int n = 1;; n++) {
 *         nth_malloc_fail(n);
 *         err = function_under_test();
 *         if (!nth_malloc_end())
 *             break; // it needs fewer than n allocations: all have been tried
 *         assert_int_equal(err, HF_ERR_NOMEM);
 *     }
 *
 * Link with -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc. This covers static
 * libraries, but not shared ones.
 */
#ifndef HF_TESTS_NTH_MALLOC_H
#define HF_TESTS_NTH_MALLOC_H

#include <stdbool.h>

/*
 * Start counting allocations, and make the nth one fail. 1 is the next
 * allocation; with 0, none fails.
 */
void nth_malloc_fail(unsigned int n);
/* Stop making allocations fail. Returns whether one was made to fail. */
bool nth_malloc_end(void);
/*
 * While paused, allocations always succeed and are not counted. This lets the
 * test allocate memory for itself.
 */
void nth_malloc_pause(bool is_paused);
/* The number of malloc, calloc and realloc calls since nth_malloc_fail. */
unsigned int nth_malloc_count(void);

#endif
