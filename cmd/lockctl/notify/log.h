/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The notification log is the record in the store from which a new poster
 * learns what its predecessor has delivered, like that of Alertmanager. Its
 * times are in ms since 1970, by the clocks of the arbiters.
 */
#ifndef LOCKCTL_NOTIFY_LOG_H
#define LOCKCTL_NOTIFY_LOG_H

#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/notify/channel.h"

/* All zeros while another server posts. */
struct notify_log {
    int64_t saved_ms;
    int64_t served_ms; /* when the poster last saw that locks are granted */
    int64_t outage_from_ms; /* the last outage, or 0 */
    int64_t outage_until_ms;
};

/* Reads the record, and takes it over if it is newer than *log. The very first
 * poster owes a summary. Sets *resumed_ms as in struct hf_notify_log. Returns
 * false after an error. */
bool notify_log_load(struct lockctl *ctl, struct notify_log *log,
                     struct channel *channels, int64_t *resumed_ms);
/* Writes the record. Returns false after an error. */
bool notify_log_save(struct lockctl *ctl, struct notify_log *log,
                     const struct channel *channels, int64_t now_ms);
/* Deletes the record, if the store answers. */
void notify_log_delete(struct lockctl *ctl);

#endif
