/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Times in three types, so that they cannot be mixed up: a time on the steady
 * clock, a time on the wall clock, and a span. Nothing here reads a clock; that
 * is base/sys.h. All are signed 64-bit nanoseconds, which is 292 years in each
 * direction. Sums saturate, so that "forever" stays forever.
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

struct hf_span {
    int64_t ns;
};

#define HF_TIME_NEVER ((struct hf_time){INT64_MAX})
#define HF_SPAN_FOREVER ((struct hf_span){INT64_MAX})

/*
 * Return a + b, saturating instead of overflowing. INT64_MAX stands for
 * infinity, so any sum with it is INT64_MAX.
 */
static inline int64_t hf_sum_ns(int64_t a, int64_t b)
{
    int64_t sum;

    if (a == INT64_MAX || b == INT64_MAX)
        return INT64_MAX;
    if (__builtin_add_overflow(a, b, &sum))
        return b > 0 ? INT64_MAX : INT64_MIN;
    return sum;
}

/* Return the time `s` after `t`. The sum saturates as in hf_sum_ns. */
static inline struct hf_time hf_time_add(struct hf_time t, struct hf_span s)
{
    return (struct hf_time){hf_sum_ns(t.ns, s.ns)};
}

/* Return the time `s` before `t`. `s` must be finite. */
static inline struct hf_time hf_time_sub(struct hf_time t, struct hf_span s)
{
    return (struct hf_time){hf_sum_ns(t.ns, -s.ns)};
}

/* Return the time from `b` to `a`, which is negative if `a` is earlier. */
static inline struct hf_span hf_time_since(struct hf_time a, struct hf_time b)
{
    return (struct hf_span){a.ns == INT64_MAX ? INT64_MAX
                                              : hf_sum_ns(a.ns, -b.ns)};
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

/* Return the shorter of two spans. */
static inline struct hf_span hf_span_min(struct hf_span a, struct hf_span b)
{
    return a.ns < b.ns ? a : b;
}

/* Return the longer of two spans. */
static inline struct hf_span hf_span_max(struct hf_span a, struct hf_span b)
{
    return a.ns > b.ns ? a : b;
}

/* Convert a span for a system call. A negative span becomes 0. */
static inline struct timespec hf_span_to_timespec(struct hf_span s)
{
    int64_t ns = s.ns < 0 ? 0 : s.ns;

    return (struct timespec){.tv_sec = ns / 1000000000,
                             .tv_nsec = ns % 1000000000};
}

/* Return a span of `ms` milliseconds. */
static inline struct hf_span hf_span_ms(int64_t ms)
{
    int64_t ns;

    if (__builtin_mul_overflow(ms, INT64_C(1000000), &ns))
        return ms > 0 ? HF_SPAN_FOREVER : (struct hf_span){INT64_MIN};
    return (struct hf_span){ns};
}

/*
 * Convert a span to milliseconds, rounding up so that a wait never ends early.
 */
static inline int64_t hf_span_to_ms_up(struct hf_span s)
{
    if (s.ns == INT64_MAX)
        return INT64_MAX;
    return s.ns / 1000000 + (s.ns % 1000000 > 0);
}

#endif
