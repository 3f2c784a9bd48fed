/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the pauses and the expired waivers, which only a summary lists. */
#ifndef LOCKCTL_NOTIFY_SUMMARY_H
#define LOCKCTL_NOTIFY_SUMMARY_H

#include "cmd/lockctl/notify/poller.h"

/* Passes them to the channels. A list that cannot be read is left out. */
void summary_read(struct poller *poller);

#endif
