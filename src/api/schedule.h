/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the times at which cron starts a line. The rules are those of Debian's
 * crontab(5) and, for changes of the clocks, of its cron(8). The functions are
 * pure.
 *
 * A *schedule* is one or more plain expressions (api/expression.h), separated
 * by HF_SCHEDULE_SEPARATOR. Times are in ms since 1970, and below 2^48.
 */
#ifndef HF_API_SCHEDULE_H
#define HF_API_SCHEDULE_H

#include "api/zone.h"

#define HF_SCHEDULE_SEPARATOR "; "
#define HF_SCHEDULE_NEVER INT64_MAX
/* For how long, at most, a cron makes up for minutes that it has missed. */
#define HF_CRON_CATCH_UP_MS INT64_C(10800000)

enum { HF_SCHEDULE_SIZE = 400 };

/* Return a number that is equal for schedules that differ only in spelling and
 * order, or 0 if we do not understand the schedule. */
uint64_t hf_schedule_digest(const char *schedule);

/* Return the first scheduled time later than `after_ms`. It is
 * HF_SCHEDULE_NEVER if there is none, as for 30 February, or if we do not
 * understand the schedule. */
int64_t hf_schedule_next(const char *schedule, const struct hf_zone *zone,
                         int64_t after_ms);

/* The scheduled times around a moment. */
struct hf_schedule_times {
    int64_t last_ms; /* 0 if there is none within HF_CRON_CATCH_UP_MS */
    int64_t next_ms; /* as from hf_schedule_next */
};

/* Return the last scheduled time up to `now_ms`, and the first after it. */
struct hf_schedule_times hf_schedule_around(const char *schedule,
                                            const struct hf_zone *zone,
                                            int64_t now_ms);

/* Return whether the schedule is equal on all days, and has the same times in
 * two zones that are so many minutes apart. */
bool hf_schedule_repeats_after(const char *schedule, int64_t minutes);

#endif
