/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clock of a simulated process, which has an offset and a rate error
 * relative to the true simulated time (the world's time). The functions are
 * pure conversions between the two times.
 */
#ifndef HF_SIM_STORE_CLOCK_H
#define HF_SIM_STORE_CLOCK_H

#include "base/time.h"

/*
 * The clock shows `ahead` at the world's time 0, and runs at (1 +
 * rate_ppm/10^6) times the true speed. |rate_ppm| must be below 500,000.
 */
struct hf_sim_clock {
    struct hf_duration ahead;
    int32_t rate_ppm;
};

/* Return ns * numerator / denominator, rounded down, without overflowing. */
static inline int64_t hf_sim_clock_scale(int64_t ns, int64_t numerator,
                                         int64_t denominator)
{
    return ns / denominator * numerator +
           ns % denominator * numerator / denominator;
}

/* What the clock shows at the world's time `now` (0 or later, finite). */
static inline struct hf_time hf_sim_clock_read(struct hf_sim_clock clock,
                                               struct hf_time now)
{
    int64_t ns = hf_sim_clock_scale(now.ns, 1000000 + clock.rate_ppm, 1000000);

    return (struct hf_time){hf_add_saturated(ns, clock.ahead.ns)};
}

/* The first moment of the world's time at which the clock shows `reading`. */
static inline struct hf_time hf_sim_clock_when(struct hf_sim_clock clock,
                                               struct hf_time reading)
{
    struct hf_time when;
    int64_t ns;

    if (reading.ns == INT64_MAX)
        return HF_TIME_NEVER;
    ns = hf_add_saturated(reading.ns, -clock.ahead.ns);
    if (ns <= 0)
        return (struct hf_time){0};
    when.ns = hf_sim_clock_scale(ns, 1000000, 1000000 + clock.rate_ppm);
    while (hf_sim_clock_read(clock, when).ns < reading.ns)
        when.ns++;
    return when;
}

#endif
