/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the jobs, the hosts and the checks from the arbiter, and passes their
 * problems to a tracker. The arbiter decides what a problem is.
 */
#ifndef LOCKCTL_NOTIFY_POLLER_H
#define LOCKCTL_NOTIFY_POLLER_H

#include "client/remote/http.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/notify/tracker.h"

/* The caller sets and owns the pointers, and zeroes the rest. */
struct poller {
    struct lockctl *ctl;
    struct hf_http_client *http; /* leads to the same arbiter as `ctl` */
    struct tracker *tracker;
    const char *server;
    /* When the jobs were last read or not needed, in ms since 1970. */
    int64_t jobs_read_ms;
    bool is_moving; /* Keys were then moving between clusters. */
};

/* Reads what the tracker needs in this round. A failure to read is itself
 * reported to the tracker as a problem. */
void poller_run(struct poller *poller);

#endif
