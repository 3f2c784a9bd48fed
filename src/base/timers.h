/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Timers in a binary heap. Finding the next timer takes constant time, and
 * setting a timer logarithmic time. Timers for the same moment are returned in
 * the order in which they were set.
 */
#ifndef HF_BASE_TIMERS_H
#define HF_BASE_TIMERS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

/*
 * A timer; initialize it with zeros. Make it the first member of the struct
 * that owns it, so that a pointer to the timer can be cast to a pointer to that
 * struct.
 */
struct hf_timer {
    struct hf_time at;
    uint64_t turn; /* The value of hf_timers.turns when the timer was set. */
    /* The position in the heap, counted from 1; 0 if the timer is not set. */
    size_t place;
};

enum { HF_TIMERS_FEW = 8 };

/*
 * A set of timers; initialize it with zeros. `turns` increases by one whenever
 * any of the timers is set.
 */
struct hf_timers {
    /* The allocated heap, or NULL while `few` is large enough. */
    struct hf_timer **more;
    size_t count;
    size_t capacity;
    uint64_t turns;
    struct hf_timer *few[HF_TIMERS_FEW];
};

/* Free the heap. The timers themselves belong to their owners. */
void hf_timers_clear(struct hf_timers *timers);

/* Make room for `count` timers, so that setting them cannot fail. Errors:
 * NOMEM. */
enum hf_err hf_timers_reserve(struct hf_timers *timers, size_t count);

/*
 * Set the timer, or change its time. HF_TIME_NEVER stops it. There must be room
 * for it; see hf_timers_reserve.
 */
void hf_timers_set(struct hf_timers *timers, struct hf_timer *timer,
                   struct hf_time at);

/*
 * If the earliest timer is due at `now`, stop it and return it. Otherwise
 * return NULL. timers->turns counts how often timers have been set. Read it
 * once before the loop that calls this function, and pass that value as
 * `turns`. A timer that is set during the loop is then not returned, so the
 * loop always ends.
 */
struct hf_timer *hf_timers_pop_due(struct hf_timers *timers, struct hf_time now,
                                   uint64_t turns);

/* Return when the earliest timer is due, or HF_TIME_NEVER if none is set. */
struct hf_time hf_timers_next(const struct hf_timers *timers);

#endif
