/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The trail of one shard: the arbiter's own file of who held what
 * (docs/internals/trail.md). One worker writes the file, and another one
 * answers questions from it. The event loop never waits for either of them, and
 * all functions here are for the loop.
 */
#ifndef ARBITER_TRAIL_TRAIL_H
#define ARBITER_TRAIL_TRAIL_H

#include "arbiter/platform/context.h"
#include "service/service.h"

struct trail;

struct trail_health {
    struct hf_error trouble; /* with the disk or the file; code OK: none */
    struct hf_time whole_at; /* the trail has all changes up to this time */
    uint64_t bytes;
    uint64_t gaps; /* since the arbiter started */
};

/*
 * Start to follow the service. `path` is copied; the other arguments must
 * outlive the trail. Close *trail also after an error.
 * Errors: NOMEM, UNAVAILABLE (no thread). Trouble with the disk is only logged.
 */
enum hf_err trail_open(const struct arbiter_context *context,
                       struct hf_service *service,
                       const struct hf_map_config *config, const char *label,
                       const char *path, struct trail **trail,
                       struct hf_error *error);
/* Close the service first. `trail` may be NULL. A worker that hangs is left
 * behind, so the process must exit next. */
void trail_close(struct trail *trail);

/* Call this in each step of the arbiter. */
void trail_tick(struct trail *trail);
struct hf_time trail_wake_at(const struct trail *trail);
/* True: this answer of the service was for the trail, which has consumed it. */
bool trail_take_answer(struct trail *trail, const struct hf_request *request);

/* Queue a request of the kind TRAIL. trail_next_answer returns it. */
void trail_ask(struct trail *trail, struct hf_request *request);
/* A request that has got its rows, or is FAILED; or NULL. */
struct hf_request *trail_next_answer(struct trail *trail);

const struct trail_health *trail_health(const struct trail *trail);

#endif
