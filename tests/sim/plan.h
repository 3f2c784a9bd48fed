/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a seed stands for: how many clients there are and what they do, the kind
 * of store, and how often which faults occur. All of it follows from the seed.
 */
#ifndef HF_TESTS_SIM_PLAN_H
#define HF_TESTS_SIM_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/time.h"
#include "tests/sim/store/sim.h"

enum sim_fault {
#define SIM_FAULT(name, word, text) SIM_FAULT_##name,
#include "tests/sim/fault.def"
#undef SIM_FAULT
    SIM_FAULT_COUNT
};

enum sim_kind {
    SIM_EMBEDDED, /* like the embedded store: local, answers immediately */
    SIM_SHARED,   /* local, but requests take time and may be late */
    SIM_SERVER,   /* a cluster: clocks differ, and the server removes leases */
    SIM_KIND_COUNT
};
extern const char *const sim_kind_names[]; /* ends with NULL */

/* The options of the command line; everything else is random. */
struct sim_wish {
    uint64_t seed;
    int kind;        /* enum sim_kind; below 0: random */
    uint32_t faults; /* bit per enum sim_fault: allowed */
};

#define SIM_FAULTS_ALL ((UINT32_C(1) << SIM_FAULT_COUNT) - 1)

enum { SIM_CLIENTS_MAX = 6, SIM_KEYS_MAX = 2 };

struct sim_plan {
    uint64_t seed;
    enum sim_kind kind;
    uint32_t faults; /* those that this seed uses */
    int client_count;
    int key_count;
    int rounds; /* how often each client wants a key, at most */
    int64_t ttl_ms;
    struct hf_span answer_limit;
    struct hf_span hold_max;  /* longest job */
    struct hf_span idle_max;  /* longest pause between two rounds of a client */
    struct hf_span wait_max;  /* longest wait of a client */
    struct hf_span write_max; /* longest time that a write takes */
    uint32_t shared_chance;   /* in 65536, per round */
    uint32_t cancel_chance;
    uint32_t crash_chance;
    uint32_t door_chance; /* to die between a store request and its answer */
    uint32_t keep_chance;
    struct hf_span keep_max;
    struct hf_span pause_every; /* mean, over all clients; 0: never */
    uint32_t pause_chance;      /* to be stopped after a turn */
    struct hf_span pause_max;
    int restores;
    int advances;
    struct hf_time calm_at; /* no faults and no new rounds after this */
    struct hf_sim_clock
        clocks[SIM_CLIENTS_MAX + 1]; /* the last one is for the admin */
    struct hf_sim_options store;
};

void sim_plan_draw(struct sim_plan *plan, const struct sim_wish *wish);
static inline bool sim_plan_has(const struct sim_plan *plan,
                                enum sim_fault fault)
{
    return plan->faults >> fault & 1;
}
/* Parse "a,b", "all" or "none". Returns false if a word is unknown. */
bool sim_faults_parse(const char *text, uint32_t *faults);

#endif
