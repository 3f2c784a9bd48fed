/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the server that posts, with the lock HF_NOTIFY_KEY. Two posting
 * servers only double a message. So this needs none of the deadlines of
 * client/session/session.h, and makes plain blocking calls.
 */
#ifndef LOCKCTL_NOTIFY_ELECTION_H
#define LOCKCTL_NOTIFY_ELECTION_H

#include "cmd/lockctl/context/lockctl.h"

enum notify_holder { HOLDER_UNKNOWN, HOLDER_SELF, HOLDER_OTHER };

/* The caller sets `ctl` and `server`, and zeroes the rest. */
struct election {
    struct lockctl *ctl;
    const char *server;
    struct hf_session_ref session;
    uint64_t token;                /* 0 unless we have got the lock */
    struct hf_time abstains_until; /* The caller may set this at any time. */
};

/* Renews the lock, or takes it if it is free and we do not abstain. Call this
 * every few seconds. After any error, the holder is unknown. */
enum notify_holder election_run(struct election *election);
/* Releases the lock if we have it. If that fails, its lease expires. */
void election_resign(struct election *election);

#endif
