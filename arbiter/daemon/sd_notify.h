/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the arbiter's state to systemd, with the protocol of sd_notify(3). */
#ifndef ARBITER_DAEMON_SD_NOTIFY_H
#define ARBITER_DAEMON_SD_NOTIFY_H

#include "base/time.h"

struct arbiter_notify {
    int fd; /* -1 if there is no NOTIFY_SOCKET */
    /* The interval between watchdog keep-alives, or 0 if the watchdog is
     * off. */
    struct hf_duration alive_every;
    struct hf_time alive_at;
};

/* Connect to systemd, and remove its variables from the environment. This never
 * fails; without systemd the other functions do nothing. */
void arbiter_notify_open(struct arbiter_notify *notify);
/* Close the socket to systemd. */
void arbiter_notify_close(struct arbiter_notify *notify);
/* Send a state such as "READY=1" or "STOPPING=1". `state` may have several
 * lines. */
void arbiter_notify(const struct arbiter_notify *notify, const char *state);
/* Send a watchdog keep-alive if one is due. Call this in every turn of the
 * event loop. Returns when the next keep-alive is due. */
struct hf_time arbiter_notify_alive(struct arbiter_notify *notify,
                                    struct hf_time now);

#endif
