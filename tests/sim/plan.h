/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plan of a run in the simulator of one store: the number of clients and
 * what they do, the kind of store, and the probability of each fault. The whole
 * plan is derived from the seed.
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
    /* A local store that answers immediately, like the SQLite store. */
    SIM_EMBEDDED,
    /* A local store whose requests take time, and may be executed late. */
    SIM_SHARED,
    /* A cluster: the clocks differ, and the server removes expired leases. */
    SIM_SERVER,
    SIM_KIND_COUNT
};
/* The names for --kind, followed by NULL. */
extern const char *const sim_kind_names[];

/* What the command line has fixed. The rest of the plan is random. */
struct sim_choices {
    uint64_t seed;
    int kind;        /* An enum sim_kind, or negative to choose at random. */
    uint32_t faults; /* The allowed faults, one bit for each enum sim_fault. */
};

#define SIM_FAULTS_ALL ((UINT32_C(1) << SIM_FAULT_COUNT) - 1)

enum { SIM_CLIENTS_MAX = 6, SIM_KEYS_MAX = 2 };

struct sim_plan {
    uint64_t seed;
    enum sim_kind kind;
    uint32_t faults; /* The faults that this run uses, one bit for each. */
    int client_count;
    int key_count;
    int rounds; /* The maximum number of processes that each client starts. */
    int64_t ttl_ms;
    struct hf_duration answer_limit;
    struct hf_duration hold_max; /* The longest duration of a job. */
    /* The longest pause between two processes of a client. */
    struct hf_duration idle_max;
    /* The longest time that a client waits for its key. */
    struct hf_duration wait_max;
    /* The longest time that a job's write takes to arrive. */
    struct hf_duration write_max;
    /*
     * The five members from `shared_chance` to `job_chance` are probabilities
     * per process, in units of 1/65536.
     */
    uint32_t shared_chance;
    uint32_t cancel_chance;
    uint32_t crash_chance;
    /* The process dies between a store request and its answer. */
    uint32_t cut_off_chance;
    uint32_t job_chance;
    /* The mean interval at which some client is paused, or 0 for never. */
    struct hf_duration pause_every;
    /*
     * The probability that a client is paused right after it has done some work
     * (sim_client_turn).
     */
    uint32_t pause_chance;
    struct hf_duration pause_max;
    int restores;
    int advances;
    /*
     * After this time there are no faults, and clients schedule no new
     * processes.
     */
    struct hf_time faults_end_at;
    /*
     * One clock per client, and a last one for the simulated operator
     * (admin.h) and the auditor (audit.h).
     */
    struct hf_sim_clock clocks[SIM_CLIENTS_MAX + 1];
    struct hf_sim_options store;
};

/* Generate the plan for choices->seed. */
void sim_plan_draw(struct sim_plan *plan, const struct sim_choices *choices);
static inline bool sim_plan_has(const struct sim_plan *plan,
                                enum sim_fault fault)
{
    return plan->faults >> fault & 1;
}
/*
 * Parse the value of --faults into a bit set: "all", "none", or words of
 * fault.def separated by commas. Returns false if a word is unknown.
 */
bool sim_faults_parse(const char *text, uint32_t *faults);

#endif
