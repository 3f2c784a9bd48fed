/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the local deadline, by which a job must have stopped if its lease is
 * not renewed. This is plain arithmetic on the steady clock, and the simulator
 * runs the same code.
 *
 * Invariant: the deadline comes before the store can let the lease expire, as
 * long as the rates of the two clocks differ by less than 1/128 (7,812 ppm). To
 * guarantee this, the deadline is counted from the time when the last
 * successful renewal was *sent*, not from when it was answered.
 */
#ifndef HF_CLIENT_DEADLINE_H
#define HF_CLIENT_DEADLINE_H

#include <stdbool.h>

#include "base/time.h"

struct hf_deadline {
    struct hf_time sent_at; /* when the last successful renewal was sent */
    struct hf_duration ttl;
    struct hf_duration grace; /* the time between SIGTERM and SIGKILL */
};

/* Return when to kill the job's processes: sent_at + ttl - ttl/128. */
struct hf_time hf_deadline_kill_at(const struct hf_deadline *deadline);
/* Return when to send SIGTERM to the job: the time of the kill, minus the
 * grace. */
struct hf_time hf_deadline_term_at(const struct hf_deadline *deadline);
/* Return when the next renewal is due: sent_at + ttl/3. */
struct hf_time hf_deadline_renew_at(const struct hf_deadline *deadline);
/* Return when to retry a renewal that has failed at `now`. The delay is ttl/12,
 * but at least 20 ms and at most 1 s. */
struct hf_time hf_deadline_retry_at(const struct hf_deadline *deadline,
                                    struct hf_time now);
/* Return the default grace period: a quarter of the TTL, but at most 10 s. */
struct hf_duration hf_deadline_default_grace(struct hf_duration ttl);
/* Return whether the grace period is short enough to leave time for a renewal
 * and two retries before SIGTERM is due. */
bool hf_deadline_grace_fits(struct hf_duration ttl, struct hf_duration grace);

#endif
