/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects whether the kernel's OOM killer struck while the job ran: reads the
 * count of OOM kills in the control group in which lockrun started (version 1
 * or 2; in version 2 including its descendants). Works only if the memory
 * controller is enabled for that group.
 */
#ifndef LOCKRUN_OOM_H
#define LOCKRUN_OOM_H

#include <stdbool.h>
#include <stdint.h>

struct memory {
    char *path;    /* the file with the count; kept because we may be moved to
                      another group; NULL: none */
    int64_t kills; /* the count at memory_begin */
};

void memory_begin(struct memory *memory);
void memory_clear(struct memory *memory);
/* Whether there were OOM kills since memory_begin. */
bool memory_ran_out(const struct memory *memory);

#endif
