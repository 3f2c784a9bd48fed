/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that answers are true: those of the store to the lock service, and
 * those of the lock service to its clients. An answer is compared with the data
 * that etcd had when the answer was decided. So a wrong answer is found even if
 * it never arrives, or if no client relies on it. This needs the taps of tap.h.
 *
 * The names of the checks, and when each fails:
 *
 * answer: a grant or a renewal is decided in a sealed store, is for a session
 * of another epoch, or reports a hold that etcd does not have in that form. A
 * free key is called busy, or a session that has lost nothing is called lost.
 * A release succeeds although its hold had ended. An advance reports an epoch
 * that it has not begun.
 *
 * stale: a renewal, or a change of a hold or of the epoch, is decided before a
 * restore and executed after it. Or such a change replaces a record that was
 * written after the decision.
 *
 * lease: a lease is renewed by an arbiter that is not its timekeeper, is set to
 * end before the TTL of its last renewal, comes back after its end, or shares
 * its backing lease with another. A release ends a lease that has other keys.
 * The bound for all leases is too low.
 */
#ifndef TESTS_SIM_FLEET_ANSWER_H
#define TESTS_SIM_FLEET_ANSWER_H

#include "store/store.h"
#include "tests/sim/etcd/data.h"

struct submission {
    /* The time and etcd's revision when the lock service made the request. */
    int64_t decided_at;
    int64_t decided_revision;
    /* The same when the store received it. */
    int64_t at;
    int64_t revision;
};

/*
 * Check an answer of `store`. The reply that the lock service makes of it is
 * checked too, provided that the service gets it before any other answer.
 */
void answer_check(const struct hf_store *store,
                  const struct hf_store_request *request,
                  struct submission submission);
/* Check the latest commit against the earlier answers about leases. */
void answers_check_commit(const struct etcd_data *data);
/* Report that an operator has just replaced the data of the cluster. */
void answers_note_restore(void);

#endif
