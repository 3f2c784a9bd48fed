/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a job's record remembers of how long its successes took. The functions
 * are pure. Durations are in ms, from 0 to 2^40.
 */
#ifndef HF_CORE_RUN_TIMES_H
#define HF_CORE_RUN_TIMES_H

#include <stdint.h>

/* It is all zeros before the first success. */
struct hf_run_times {
    int64_t success_ms; /* when the last one ended, in ms since 1970 */
    /* The last three, the latest first. 0 stands for none. */
    int64_t recent_ms[3];
    /* Time is divided into spans of 50 days. These are the longest in the span
     * of `success_ms`, and in the two before it. */
    int64_t longest_ms[3];
};

/* Add a success that has taken `ran_ms`, and has ended at `now_ms`. */
void hf_run_times_add(struct hf_run_times *times, int64_t ran_ms,
                      int64_t now_ms);

/* Return the median of the last three successes, or 0 if there is none. */
int64_t hf_run_times_usual_ms(const struct hf_run_times *times);

/* Return the longest success of the 100 to 150 days up to the last one, or 0.
 * So a job that is busy once in a quarter remembers that run. */
int64_t hf_run_times_longest_ms(const struct hf_run_times *times);

#endif
