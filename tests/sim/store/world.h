/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated world and its handles, for the files of the simulated store.
 * Private to tests/sim/store.
 */
#ifndef HF_SIM_STORE_WORLD_H
#define HF_SIM_STORE_WORLD_H

#include "tests/sim/store/queue.h"

struct hf_sim_world {
    struct sim_state state;
    struct sim_heap heap;
    struct sim_op *watching;
    struct sim_op *spare;
    uint64_t watched; /* number of the first log entry that no watch has read */
    size_t handle_count;
};

struct sim_handle {
    struct hf_store store; /* the first member of every store */
    struct hf_sim_world *world;
    uint32_t process;
    bool killed;
    struct hf_sim_clock clock;
    struct sim_op *ops; /* all outstanding requests, answered or not */
    struct sim_op *ready;
    struct sim_op **ready_end;
};

/* A random time from 0 to delay_max. */
struct hf_span sim_random_delay(struct sim_state *state);
/* Answer at op->answer_at, which may be the present. */
void sim_answer_later(struct hf_sim_world *world, struct sim_op *op);

/* ---- sim/carry.c ---- */

/* Set revision and identity of an answer. */
void sim_sign(const struct sim_state *state, struct hf_store_request *request);
/* Is the store the one that `expect` names? */
bool sim_is_expected(const struct sim_state *state,
                     const struct hf_store_request *request);
void sim_fail(struct hf_store_request *request, enum hf_err code,
              const char *why);
/* Execute and answer a request immediately. Of a watch only the checks that may
 * refuse it. */
void sim_carry_out(struct hf_sim_world *world, uint32_t process,
                   struct hf_store_request *request);

/* ---- sim/watch.c ---- */

/* Answer a watch, or let it wait for changes. */
void sim_watch_start(struct hf_sim_world *world, struct sim_op *op);
/* Forget a waiting watch. */
void sim_watch_unlink(struct hf_sim_world *world, struct sim_op *op);
/* If anything was committed, answer those who watch it. */
void sim_watches_wake(struct hf_sim_world *world);
/* The state was replaced: refuse all waiting watches. */
void sim_watches_restored(struct hf_sim_world *world);

#endif
