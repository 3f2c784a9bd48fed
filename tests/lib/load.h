/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A core with very many clients, over the simulated store. It counts what the
 * core does, and measures only the time inside of it. For test_core_load and
 * the benchmark.
 */
#ifndef HF_TESTS_LOAD_H
#define HF_TESTS_LOAD_H

#include "core/core.h"
#include "tests/sim/store/sim.h"

struct load_client {
    struct hf_request open;
    struct hf_request acquire;
    struct hf_hold_ref hold; /* once it has the key */
};

struct load_counts {
    uint64_t steps;    /* of the core */
    uint64_t requests; /* to the store */
    int64_t ns;        /* of processor time, in the steps */
};

struct load {
    struct hf_sim_world *world;
    struct hf_store *store;
    struct hf_core *core;
    struct hf_time now;
    struct hf_time wake_at;
    uint32_t grants;
    uint64_t answers;
    struct load_counts counts;
};

void load_open(struct load *load);
void load_close(struct load *load);
/* Close the store, free the core, and return how many bytes that freed. */
size_t load_weigh(struct load *load);
/* Let time pass; everything that is due happens at its time. */
void load_pass(struct load *load, struct hf_span span);

/* Open a session, request the key, and let the core do what it can at once. */
void load_acquire(struct load *load, struct load_client *client,
                  const char *key, int64_t wait_ms);
bool load_has_key(const struct load_client *client);
void load_release(struct load *load, struct load_client *client);
/* The client of a waiting acquire has gone. This is one step; load_pass does
 * the rest. */
void load_leave(struct load *load, struct load_client *client);
void load_clear(struct load_client *client);

#endif
