/* SPDX-License-Identifier: Apache-2.0 */
/* The table of waiters that `lockctl queue` and `lockctl show` print. */
#ifndef LOCKCTL_QUEUE_H
#define LOCKCTL_QUEUE_H

#include <stdint.h>

#include "api/request.h"
#include "cli/table.h"

/* The columns of the table, for table_init. */
extern const struct table_column waiters_columns[];

/* Adds the row of a waiter whose place in the queue is `position`, counted from
 * 1. Pass "" as `key` if the whole table is for one key. */
void waiters_add(struct table *table, const struct hf_hold_info *info,
                 uint64_t position, const char *key);

#endif
