/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects whether the kernel's OOM killer killed a process while the job ran.
 * It reads the count of OOM kills of the cgroup in which lockrun started
 * (version 1 or 2; in version 2 the count includes the cgroups below). This
 * works only if the memory controller is enabled for that cgroup.
 */
#ifndef LOCKRUN_OOM_H
#define LOCKRUN_OOM_H

#include <stdbool.h>
#include <stdint.h>

struct oom_counter {
    /* The file with the count, or NULL if there is none. We keep the path
     * because lockrun may be moved to another cgroup. */
    char *path;
    int64_t kills; /* the count at oom_counter_begin */
};

/* Finds the counter and notes its value. *oom_counter must be all zero. If
 * there is no counter, oom_counter_has_risen is always false. */
void oom_counter_begin(struct oom_counter *oom_counter);
/* Frees the path. */
void oom_counter_clear(struct oom_counter *oom_counter);
/* Whether there were OOM kills since oom_counter_begin. */
bool oom_counter_has_risen(const struct oom_counter *oom_counter);

#endif
