/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A grant or a renewal promises a client that it holds a key until its
 * deadline. This module compares the promises with the data of etcd, when they
 * are made and after each commit. So a broken promise is found even if no other
 * client wants the key at that moment.
 *
 * The names of the checks, and when each fails:
 *   ended: a promised hold, or the record of its lease, is not in etcd.
 *   granted: etcd commits a hold that conflicts with a promised one.
 *   released: a hold is still in etcd after its release was confirmed.
 *   waiter: an arbiter closes a session that is still in a queue, without
 *   abandoning it first. A release could have handed it the key at any moment,
 *   and another arbiter could have promised that hold to the client.
 *
 * The exceptions are acts of operators. A forced release in a fenced class and
 * an epoch advance with --now suspend the first two checks. A restore may lose
 * a hold, but its key must still not be granted. No exception covers a renewal
 * that was sent after the act had finished.
 */
#ifndef TESTS_SIM_FLEET_PROMISE_H
#define TESTS_SIM_FLEET_PROMISE_H

#include "tests/sim/fleet/checker.h"

struct promise {
    /* Tells apart shared holders with the same token. Never dereferenced. */
    const void *client;
    /* The line that the key belongs to (checker.h), or NULL. */
    const struct line *line;
    char key[HF_KEY_SIZE];
    uint64_t token;
    bool is_shared;
    /* The request from which `until` counts was not sent before this time. */
    int64_t sent_at;
    int64_t until;
};

/*
 * Report a promise, which replaces the client's earlier one for that hold. It
 * is copied, and stays in force even if the client dies.
 */
void promise_made(const struct promise *promise);
/* Report that `run` was promised its key until run->deadline. */
void promise_made_to(const struct run *run);
/* Report that `client` is about to release its hold with this token. */
void promise_waived(const void *client, uint64_t token);
/*
 * Report that an arbiter has confirmed the release of an exclusive hold, which
 * was requested at the time `sent_at`.
 */
void promise_released(const char *key, uint64_t token, int64_t sent_at);

/*
 * Check a place in a queue. An arbiter has opened its session for a request of
 * the time `sent_at`, which the client has not given up. Its TTL has not
 * passed.
 */
void promise_check_waiter(const struct etcd_data *data, const Hf__KeyValue *row,
                          int64_t sent_at);

/* Check all promises. Call this when `data` has got a new revision. */
void promises_check_commit(const struct etcd_data *data);
/* Check that no promise is in force, as after an advance that has waited. */
void promises_check_none_left(void);
/* Report that an operator has just replaced the data of a cluster. */
void promises_note_restore(void);
/*
 * Report that an epoch advance with --now may end any hold until this time.
 * Pass NEVER when it begins, and the current time when it has finished.
 */
void promises_suspend_until(int64_t until);

#endif
