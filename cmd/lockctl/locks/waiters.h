/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of waiters in `lockctl queue` and `lockctl show`.
 */
#ifndef LOCKCTL_LOCKS_WAITERS_H
#define LOCKCTL_LOCKS_WAITERS_H

#include "cli/table.h"
#include "cmd/lockctl/locks/hold.h"

extern const struct table_column waiters_columns[];

/* Add a row. `key` is "" if the table is for one key; `position` counts from 1.
 */
void waiters_add(struct table *table, const struct hf_hold_info *info,
                 uint64_t position, const char *key);

#endif
