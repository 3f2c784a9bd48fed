/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Timers in a binary heap: the next one is known at once, and setting one costs
 * the logarithm of how many are set. Timers of the same moment ring in the
 * order in which they were set.
 */
#ifndef HF_BASE_TIMERS_H
#define HF_BASE_TIMERS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

/* The first member of its owner, so that it can be cast back. Starts zeroed. */
struct hf_timer {
    struct hf_time at;
    uint64_t turn; /* how many were set before it */
    size_t place;  /* in the heap, from 1; 0: not set */
};

enum { HF_TIMERS_FEW = 8 };

/* Starts zeroed. */
struct hf_timers {
    struct hf_timer **more; /* the heap, once it is larger than `few` */
    size_t count;
    size_t capacity;
    uint64_t turns;
    struct hf_timer *few[HF_TIMERS_FEW];
};

void hf_timers_clear(struct hf_timers *timers);
/* Make room for `count` timers, so that setting them cannot fail. Errors:
 * NOMEM. */
enum hf_err hf_timers_reserve(struct hf_timers *timers, size_t count);
/* Set the timer, or move it. HF_TIME_NEVER: stop it. */
void hf_timers_set(struct hf_timers *timers, struct hf_timer *timer,
                   struct hf_time at);
/* Stop the next timer that is due at `now`, and return it; or NULL. Leaves
 * those alone that were set when `turns` had this value, or later. */
struct hf_timer *hf_timers_ring(struct hf_timers *timers, struct hf_time now,
                                uint64_t turns);
/* When the next one is due, or HF_TIME_NEVER. */
struct hf_time hf_timers_next(const struct hf_timers *timers);

#endif
