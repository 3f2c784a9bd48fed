/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The trail of one cluster (docs/internals/trail.md). Two threads use the disk,
 * one to write and one to answer questions. The loop never waits for them, and
 * all functions here are for the loop.
 */
#ifndef ARBITER_TRAIL_H
#define ARBITER_TRAIL_H

#include "api/request.h"
#include "arbiter/config.h"

struct arbiter;
struct arbiter_shard;
struct arbiter_trail;

struct arbiter_trail_health {
    struct hf_error trouble; /* with the disk or the file; code OK: none */
    struct hf_time whole_at; /* it has all changes up to this time */
    uint64_t bytes;
    uint64_t gaps; /* since the arbiter started */
};

/* Set shard->trail. Errors: NOMEM, UNAVAILABLE (no thread); never the disk's.
 */
enum hf_err arbiter_trail_open(struct arbiter_shard *shard,
                               const struct arbiter_options *options,
                               struct hf_error *error);
/* Queue a TRAIL. It comes back through arbiter_trail_answered. */
void arbiter_trail_ask(struct arbiter *arbiter, struct arbiter_shard *shard,
                       struct hf_request *request);
/* Call it in each turn, and have one when `fd` is readable or at `wake_at`. */
void arbiter_trail_tick(struct arbiter *arbiter, struct arbiter_shard *shard);
int arbiter_trail_fd(const struct arbiter_trail *trail);
struct hf_time arbiter_trail_wake_at(const struct arbiter_trail *trail);
/* Is this answer of the service for the trail? Then it is used up. */
bool arbiter_trail_take(struct arbiter_trail *trail,
                        const struct hf_request *request);
const struct arbiter_trail_health *
arbiter_trail_health(const struct arbiter_trail *trail);
/* After the service was closed. `trail` may be NULL. A thread that hangs is
 * left behind after three seconds, so the process must exit next. */
void arbiter_trail_close(struct arbiter_trail *trail);

#endif
