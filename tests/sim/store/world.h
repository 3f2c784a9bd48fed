/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The definitions of a simulated store (the world) and of its handles, and the
 * functions that its source files share. Private to tests/sim/store.
 */
#ifndef HF_SIM_STORE_WORLD_H
#define HF_SIM_STORE_WORLD_H

#include "tests/sim/store/queue.h"

struct hf_sim_world {
    struct sim_state state;
    struct sim_heap heap;
    struct sim_op *watching;
    struct sim_op *spare;
    /*
     * The number of the first log entry that has not yet been checked against
     * the waiting watches.
     */
    uint64_t watched;
    size_t handle_count;
};

struct sim_handle {
    struct hf_store store; /* Must be the first member. */
    struct hf_sim_world *world;
    uint32_t process;
    bool killed;
    struct hf_sim_clock clock;
    /* All requests that the caller has submitted and not yet collected. */
    struct sim_op *ops;
    struct sim_op *ready;
    struct sim_op **ready_end;
};

/* Return a random delay from 0 to faults.delay_max. */
struct hf_duration sim_random_delay(struct sim_state *state);
/*
 * Deliver the answer at the time op->answer_at, or at once if that time has
 * come.
 */
void sim_answer_later(struct hf_sim_world *world, struct sim_op *op);

/* ---- execute.c ---- */

/* Fill in the store's current revision and identity in the request's answer. */
void sim_stamp_answer(const struct sim_state *state,
                      struct hf_store_request *request);
/*
 * Return true if request->expect is not set, or matches the identity of the
 * store.
 */
bool sim_is_expected(const struct sim_state *state,
                     const struct hf_store_request *request);
/* Answer the request with FAILED, and with this error. */
void sim_fail(struct hf_store_request *request, enum hf_err code,
              const char *why);
/*
 * Execute a request now, and fill in its answer. For a watch, this only checks
 * the store's identity; sim_watch_start does the rest.
 */
void sim_execute(struct hf_sim_world *world, uint32_t process,
                 struct hf_store_request *request);

/* ---- watch.c ---- */

/* Answer a watch, or let it wait for changes. */
void sim_watch_start(struct hf_sim_world *world, struct sim_op *op);
/* Remove a watch from the list of those that wait for changes. */
void sim_watch_unlink(struct hf_sim_world *world, struct sim_op *op);
/*
 * Answer the waiting watches that match a change committed since the last call.
 */
void sim_watches_wake(struct hf_sim_world *world);
/* Refuse all waiting watches, because a snapshot has been restored. */
void sim_watches_restored(struct hf_sim_world *world);

#endif
