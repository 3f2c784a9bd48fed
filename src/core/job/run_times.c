/* SPDX-License-Identifier: Apache-2.0 */
/* How long the successes of a job took; see core/job/run_times.h. */
#include "core/job/run_times.h"

#include <sys/param.h>

#include "api/period.h"

#define SPAN_MS (50 * HF_PERIOD_DAY)

static void push(int64_t three[3], int64_t first)
{
    three[2] = three[1];
    three[1] = three[0];
    three[0] = first;
}

void hf_run_times_add(struct hf_run_times *times, int64_t ran_ms,
                      int64_t now_ms)
{
    int64_t spans = now_ms / SPAN_MS - times->success_ms / SPAN_MS;

    ran_ms = MAX(ran_ms, 1);
    for (int64_t i = 0; i < MIN(spans, 3); i++)
        push(times->longest_ms, 0);
    times->longest_ms[0] = MAX(times->longest_ms[0], ran_ms);
    push(times->recent_ms, ran_ms);
    times->success_ms = now_ms;
}

int64_t hf_run_times_usual_ms(const struct hf_run_times *times)
{
    const int64_t *recent = times->recent_ms;
    int64_t shorter = MIN(recent[0], recent[1]);
    int64_t longer = MAX(recent[0], recent[1]);

    return recent[2] ? MAX(shorter, MIN(longer, recent[2])) : recent[0];
}

int64_t hf_run_times_longest_ms(const struct hf_run_times *times)
{
    const int64_t *longest = times->longest_ms;

    return MAX(longest[0], MAX(longest[1], longest[2]));
}
