/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit trail that HOLDFAST_AUDIT names. `lockaudit export` reads it, so
 * lockctl needs none of the libraries of its sinks.
 */
#ifndef LOCKCTL_REPORT_TRAIL_H
#define LOCKCTL_REPORT_TRAIL_H

#include <stdio.h>

#include "audit/row.h"
#include "cmd/lockctl/lockctl.h"

struct trail {
    FILE *rows;
    pid_t pid;
    bool has_failed;
    struct hf_audit_row row; /* the last one that was read */
};

bool trail_is_named(void);
/* Begin to read the keys with this prefix, from a time on the wall clock.
 * Always call trail_close. */
void trail_open(struct trail *trail, const char *prefix, int64_t from_ms);
/* Read trail->row. False: there is no more. */
bool trail_next(struct trail *trail);
/* False: the row is not about a key. */
bool trail_event(const struct hf_audit_row *row, struct hf_event *event);
/* Says on standard error if the trail could not be read to its end. */
void trail_close(struct trail *trail);

#endif
