/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks what the chat (chat.h) has told, against what the hosts have done.
 * Each scheduled time has one run, or lies within a problem, a pause or an
 * outage that was told, or is counted in the summary. The summary is enough
 * only if a run was at work then or soon after, or after a pause of a job that
 * is due again within an hour.
 *
 * The names of the checks, and when each fails:
 *   untold: a time has had no run, and nothing was told.
 *   uncounted: the summary has fewer times of a job than only it accounts for.
 *   outage: an outage has lasted a minute or has cost a run, and is not told.
 *   noise: the chat tells of a problem, a skip or an outage without a cause, or
 *     counts a time that has had its run.
 */
#ifndef TESTS_SIM_FLEET_CRON_ACCOUNTS_H
#define TESTS_SIM_FLEET_CRON_ACCOUNTS_H

#include "tests/sim/fleet/chat.h"

/* Check a paragraph that has just been delivered. */
void cron_accounts_check_item(const struct chat_item *item);

/* Check all times. Call this once the summary has had time to arrive. */
void cron_accounts_check(void);

#endif
