/* SPDX-License-Identifier: Apache-2.0 */
/* Tells systemd what the arbiter is doing: the protocol of sd_notify(3). */
#ifndef ARBITER_DAEMON_SD_NOTIFY_H
#define ARBITER_DAEMON_SD_NOTIFY_H

#include "base/time.h"

struct arbiter_notify {
    int fd; /* -1: nobody wants to know */
    /* How often to say that the loop is turning; 0: never. */
    struct hf_span alive_every;
    struct hf_time alive_at;
};

/* Takes the variables out of the environment. Never fails: without systemd
 * there is nobody to tell. */
void arbiter_notify_open(struct arbiter_notify *notify);
void arbiter_notify_close(struct arbiter_notify *notify);
/* "READY=1", "STOPPING=1". Several lines may be sent at once. */
void arbiter_notify(const struct arbiter_notify *notify, const char *state);
/* For each turn of the loop; returns when it has to turn again at the latest.
 */
struct hf_time arbiter_notify_alive(struct arbiter_notify *notify,
                                    struct hf_time now);

#endif
