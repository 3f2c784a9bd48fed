/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the jobs, the hosts and the checks from the arbiter, and passes their
 * problems to the channels. The arbiter decides what a problem is.
 */
#ifndef LOCKCTL_NOTIFY_POLLER_H
#define LOCKCTL_NOTIFY_POLLER_H

#include "client/remote/http.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/notify/election.h"
#include "cmd/lockctl/notify/log.h"

/* The caller sets and owns the pointers, and zeroes the rest. */
struct poller {
    struct lockctl *ctl;
    struct hf_http_client *http; /* leads to the same arbiter as `ctl` */
    struct channel *channels;
    const char *server;
    struct notify_log log;
    /* The lock's token when the log was read; 0 once another server has it. */
    uint64_t log_token;
    int64_t
        now_ms; /* of this round, by the arbiter's clock, in ms since 1970 */
    bool is_posting; /* In this round, we speak for all servers. */
    bool has_peers;
    bool has_seen_no_grants; /* since log.served_ms */
    /* A recent time without grants that is too short to be an outage, or 0. */
    int64_t gap_from_ms;
    int64_t gap_until_ms;
    /* The caller must leave the lock to another server, and reset this flag. We
     * ask that once for each return of our arbiter. */
    bool must_yield;
    int64_t yielded_for_ms;
    bool is_moving; /* Keys are moving between clusters. */
};

/* Reads what the channels need in this round, and sets `is_posting`. A
 * failure to read is itself reported as a problem. `token` is
 * that of the lock if we hold it. */
void poller_run(struct poller *poller, enum notify_holder holder,
                uint64_t token);

#endif
