/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives one core (struct hf_core) with very many clients, over the simulated
 * store. It counts the core's steps and store requests, and measures the time
 * that elapses inside the core only. Used by test_core_load and
 * tests/bench/core.c.
 */
#ifndef HF_TESTS_LOAD_H
#define HF_TESTS_LOAD_H

#include "core/core.h"
#include "tests/sim/store/sim.h"

struct load_client {
    struct hf_request open;
    struct hf_request acquire;
    struct hf_hold_ref hold; /* Valid once the client has the key. */
};

struct load_counts {
    uint64_t steps; /* The number of events that the core has processed. */
    /* The number of requests that the core has sent to the store. */
    uint64_t requests;
    int64_t ns; /* The time that has elapsed inside hf_core_step. */
};

struct load {
    struct hf_sim_world *world;
    struct hf_store *store;
    struct hf_core *core;
    struct hf_core_classes classes;
    struct hf_time now;
    struct hf_wall wall; /* It stands still, unless the test moves it. */
    struct hf_time wake_at;
    uint32_t grants;
    uint64_t answers;
    struct load_counts counts;
};

/*
 * Initialize `load` with a new simulated store and a core. Free them with
 * load_close.
 */
void load_open(struct load *load);
/* Like load_open, but with the core of an arbiter. */
void load_open_arbiter(struct load *load);
/* Submit a request, and let the core do all that it can without time passing.
 */
void load_ask(struct load *load, struct hf_request *request);
/*
 * Free the simulated world. Also close the store and free the core, unless
 * load_weigh has already done so.
 */
void load_close(struct load *load);
/*
 * Close the store and free the core. Returns the number of bytes that the core
 * had allocated.
 */
size_t load_weigh(struct load *load);
/*
 * Advance the simulated time by `duration`, and handle each event when it is
 * due.
 */
void load_pass(struct load *load, struct hf_duration duration);

/*
 * Open a session for `client` and request `key`. Returns when the core has done
 * all that it can without time passing.
 */
void load_acquire(struct load *load, struct load_client *client,
                  const char *key, int64_t wait_ms);
/* Return whether the client's acquire was granted. */
bool load_has_key(const struct load_client *client);
/* Release the key, which the client must have, and check that this succeeds. */
void load_release(struct load *load, struct load_client *client);
/*
 * Tell the core that a waiting client has disconnected. This performs only one
 * step of the core; call load_pass to complete the work.
 */
void load_leave(struct load *load, struct load_client *client);
/* Free what the client's requests own. This does not release its key. */
void load_clear(struct load_client *client);

#endif
