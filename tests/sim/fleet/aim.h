/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Aims faults at the steps of the protocol. A race between an expiry and a
 * renewal lasts for milliseconds, so a fault at a random time seldom hits it.
 * This module recognizes the steps in the requests that arrive at etcd, which
 * needs no hooks in the product's code. The idea is FoundationDB's BUGGIFY.
 */
#ifndef TESTS_SIM_FLEET_AIM_H
#define TESTS_SIM_FLEET_AIM_H

#include "tests/sim/fleet/fleet.h"

enum step {
    STEP_EPOCH,
    STEP_GRANT,
    STEP_RELEASE,
    STEP_EXPIRY,
    STEP_REVOCATION,
    STEP_HAND_OVER,
    STEP_NEW_TIMEKEEPER,
    STEP_RENEWAL,
    STEPS
};

/* What goes wrong with one request to etcd. All zeros mean nothing. */
struct mishap {
    int64_t request_delay; /* Later requests overtake this one. */
    int64_t answer_delay;
    /* The arbiter gets an error at once, but the request still takes effect. */
    bool is_outcome_unknown;
    /*
     * Until this time, such a request is delayed further while it would change
     * nothing. So it commits when its conditions hold, if they ever do.
     */
    int64_t lingers_until;
    /* For this long, the cluster sends no events to its watches. */
    int64_t watch_delay;
};

/* Report that a request of the arbiter on `sender` has arrived at etcd. */
struct mishap aim_at_request(const struct machine *sender,
                             const struct etcd_request *request);

/*
 * Suspend the current task until an arbiter's request for such a step has
 * arrived at etcd. Returns that arbiter's server, or NULL if the time `until`
 * comes first or the task is killed.
 */
struct server *aim_await_step(enum step step, int64_t until);

/* The fault DELAY_STEPS: while it lasts, some kinds of step have mishaps. */
void aim_delay_steps(struct fault *fault);

/*
 * From now on, give some steps mishaps that are as short as the delays of a tap
 * (tap.h), except while the taps are suspended.
 */
void aim_begin_brief_mishaps(struct hf_sim_random *random);

#endif
