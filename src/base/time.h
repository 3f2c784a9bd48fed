/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Times in three types, so that they cannot be mixed up: a time on the steady
 * clock, a time on the wall clock, and a duration. Nothing here reads a clock;
 * that is base/sys.h. All are signed 64-bit nanoseconds, which is 292 years in
 * each direction. Sums saturate, so that "forever" stays forever.
 */
#ifndef HF_BASE_TIME_H
#define HF_BASE_TIME_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/*
 * A time on the steady clock of struct hf_sys: CLOCK_MONOTONIC for a store on
 * this kernel, CLOCK_BOOTTIME for a remote one. Comparable only within one
 * boot.
 */
struct hf_time {
    int64_t ns;
};

/*
 * A time on the wall clock, since 1970-01-01 UTC. That clock may jump, so do
 * not use it for timeouts.
 */
struct hf_wall {
    int64_t ns;
};

struct hf_duration {
    int64_t ns;
};

#define HF_TIME_NEVER ((struct hf_time){INT64_MAX})
#define HF_DURATION_FOREVER ((struct hf_duration){INT64_MAX})

/*
 * Return a + b, saturating instead of overflowing. INT64_MAX stands for
 * infinity, so any sum with it is INT64_MAX.
 */
static inline int64_t hf_add_saturated(int64_t a, int64_t b)
{
    int64_t sum;

    if (a == INT64_MAX || b == INT64_MAX)
        return INT64_MAX;
    if (__builtin_add_overflow(a, b, &sum))
        return b > 0 ? INT64_MAX : INT64_MIN;
    return sum;
}

/* Return the time `s` after `t`. The sum saturates as in hf_add_saturated. */
static inline struct hf_time hf_time_add(struct hf_time t, struct hf_duration s)
{
    return (struct hf_time){hf_add_saturated(t.ns, s.ns)};
}

/* Return the time `s` before `t`. `s` must be finite. */
static inline struct hf_time hf_time_sub(struct hf_time t, struct hf_duration s)
{
    return (struct hf_time){hf_add_saturated(t.ns, -s.ns)};
}

/* Return the time from `b` to `a`, which is negative if `a` is earlier. */
static inline struct hf_duration hf_time_since(struct hf_time a,
                                               struct hf_time b)
{
    return (struct hf_duration){
        a.ns == INT64_MAX ? INT64_MAX : hf_add_saturated(a.ns, -b.ns)};
}

/* Return whether `now` is at or after `t`. */
static inline bool hf_time_reached(struct hf_time t, struct hf_time now)
{
    return now.ns >= t.ns;
}

/* Return the earlier of two times. */
static inline struct hf_time hf_time_min(struct hf_time a, struct hf_time b)
{
    return a.ns < b.ns ? a : b;
}

/* Return the later of two times. */
static inline struct hf_time hf_time_max(struct hf_time a, struct hf_time b)
{
    return a.ns > b.ns ? a : b;
}

/* Return the shorter of two durations. */
static inline struct hf_duration hf_duration_min(struct hf_duration a,
                                                 struct hf_duration b)
{
    return a.ns < b.ns ? a : b;
}

/* Return the longer of two durations. */
static inline struct hf_duration hf_duration_max(struct hf_duration a,
                                                 struct hf_duration b)
{
    return a.ns > b.ns ? a : b;
}

/* Convert a duration for a system call. A negative duration becomes 0. */
static inline struct timespec hf_duration_to_timespec(struct hf_duration s)
{
    int64_t ns = s.ns < 0 ? 0 : s.ns;

    return (struct timespec){.tv_sec = ns / 1000000000,
                             .tv_nsec = ns % 1000000000};
}

/* Return a duration of `ms` milliseconds. */
static inline struct hf_duration hf_duration_ms(int64_t ms)
{
    int64_t ns;

    if (__builtin_mul_overflow(ms, INT64_C(1000000), &ns))
        return ms > 0 ? HF_DURATION_FOREVER : (struct hf_duration){INT64_MIN};
    return (struct hf_duration){ns};
}

/*
 * Convert a duration to milliseconds, rounding up so that a wait never ends
 * early.
 */
static inline int64_t hf_duration_to_ms_up(struct hf_duration s)
{
    if (s.ns == INT64_MAX)
        return INT64_MAX;
    return s.ns / 1000000 + (s.ns % 1000000 > 0);
}

#endif
