/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the jobs that wait for a key, in the order of the queue, for `lockctl
 * ls --waiting` and `lockctl show`. */
#ifndef LOCKCTL_QUEUE_H
#define LOCKCTL_QUEUE_H

#include <stdint.h>

#include "api/request.h"
#include "cli/table.h"
#include "cmd/lockctl/context/lockctl.h"

/* The columns of the table, for table_init. */
extern const struct table_column waiters_columns[];

/* Adds the row of a waiter whose place in the queue is `position`, counted from
 * 1. Pass "" as `key` if the whole table is for one key. */
void waiters_add(struct table *table, const struct hf_hold_info *info,
                 uint64_t position, const char *key);
/*
 * Implements `lockctl ls --waiting`. `operand` is a key, a prefix that ends
 * with a slash, or "" for all keys. Opens the store, prints any error, and
 * returns the exit status.
 */
int waiters_list(struct lockctl *ctl, const char *operand);

#endif
