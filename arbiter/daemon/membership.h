/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the daemon follow the members of etcd, and tell its clients the
 * addresses of all arbiters. See docs/internals/servers.md.
 */
#ifndef ARBITER_DAEMON_MEMBERSHIP_H
#define ARBITER_DAEMON_MEMBERSHIP_H

#include "arbiter/daemon/daemon.h"

/* Return the store to open: the saved servers, written into the empty `room`,
 * or else options->store. */
const char *membership_store(const struct arbiter_options *options,
                             struct hf_buf *room);
/* Begin with the saved list of servers, if there is one. The stores must be
 * open. Errors: CONFIG (the setting "arbiters" is invalid), NOMEM. */
enum hf_err membership_start(struct daemon *daemon, struct hf_error *error);
/* If the members have changed, use the new ones. Call this in each turn. */
void membership_follow(struct daemon *daemon);
/* Return the value of the header HF_ARBITERS_HEADER for an answer with this
 * status, or NULL if the client should keep the addresses that it has. */
const char *membership_announcement(const struct daemon *daemon,
                                    const struct hf_exchange *exchange,
                                    int status);

#endif
