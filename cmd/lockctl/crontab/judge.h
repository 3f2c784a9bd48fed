/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the faults (fault.def) that a single crontab line or file shows. The
 * faults among several lines are in user_jobs.c and host_faults.c.
 */
#ifndef LOCKCTL_CRONTAB_JUDGE_H
#define LOCKCTL_CRONTAB_JUDGE_H

#include "cmd/lockctl/crontab/fault.h"
#include "cmd/lockctl/crontab/line_call.h"
#include "cmd/lockrun/options/limits.h"

/* A line that runs a command, and what is known about it. All is borrowed. */
struct judged_line {
    const struct crontab_line *line;
    const struct line_call *call;
    const struct hf_class *class; /* NULL if it is not known */
    /* Of this, only is_one_host and is_default_store need be set. */
    struct place place;
    bool has_other_store; /* than that of this host */
    /* It is a file, although this host has an arbiter, where the line's class
     * is for the fleet. */
    bool has_left_fleet;
    bool may_look_at_files; /* that the line names, which can block */
};

/* Reports what keeps cron from reading the file of `line` as it was meant. */
void judge_file(const struct crontab_line *line,
                const struct cron_reporter *to);

/* Reports the faults of the line. Returns false if cron or lockrun would refuse
 * it. */
bool judge_line(const struct judged_line *judged,
                const struct cron_reporter *to);

/* Returns why the runs of a KNOWN or UNKNOWN call cannot be compared with its
 * schedule, or NULL. */
const char *judge_why_unwatched(const struct judged_line *judged);

/* Reports that the line is not watched, unless that is meant. */
void judge_report_unwatched(const struct judged_line *judged, const char *why,
                            const struct cron_reporter *to);

#endif
