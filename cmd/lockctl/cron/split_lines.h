/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the lines for the fleet that have become several jobs. The working
 * directory is part of a line's key, and cron starts a line in its user's home.
 * So if that home differs between two hosts, both run the line.
 */
#ifndef LOCKCTL_CRON_SPLIT_LINES_H
#define LOCKCTL_CRON_SPLIT_LINES_H

#include "cmd/lockctl/cron/mistakes.h"
#include "cmd/lockctl/lockctl.h"

/*
 * Calls `report` for each further job that a line of this machine's crontabs
 * has in the class batch. Opens the store, if there are lines below
 * SHELL=lockrun. Errors: those of lockctl_open and lockctl_call; NOMEM.
 */
enum hf_err cron_find_split_lines(struct lockctl *ctl, cron_mistake_fn *report,
                                  void *context, struct hf_error *error);

#endif
