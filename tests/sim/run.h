/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One run of the simulator of one store (docs/internals/core-simulator.md).
 * This header defines the state that the parts of the run share: the store, the
 * clients, the operator (admin), the registers, and the oracle, which checks
 * the invariants. A "register" is the simulated resource that one key protects.
 * Its fence refuses writes with outdated tokens. "World time" is the true
 * simulated time, from which the clocks of the clients may deviate.
 */
#ifndef HF_TESTS_SIM_RUN_H
#define HF_TESTS_SIM_RUN_H

#include <stdarg.h>
#include <stdio.h>

#include "api/class.h"
#include "core/core.h"
#include "fence/rule.h"
#include "tests/sim/oracle.h"
#include "tests/sim/plan.h"
#include "tests/sim/store/random.h"
#include "tests/sim/store/sim.h"

struct hf_service;
struct sim_client;
struct sim_admin;
struct sim_control;
struct sim_audit;

/*
 * How often each kind of event has occurred. --counts prints these numbers, to
 * show that the runs really exercise the code.
 */
struct sim_counts {
    uint64_t steps;
    uint64_t commits;
    uint64_t processes;
    uint64_t grants;
    uint64_t grants_after_wait;
    uint64_t hand_offs;
    uint64_t busy;
    uint64_t failed;
    uint64_t renewals;
    uint64_t doubts;
    uint64_t kills;
    uint64_t places_lost;
    uint64_t lapses;
    uint64_t crashes;
    uint64_t pauses;
    uint64_t cancels;
    uint64_t restores;
    uint64_t advances;
    uint64_t audits; /* The number of events that the auditor has received. */
    uint64_t audits_missed;
    uint64_t writes;
    uint64_t writes_refused;
};

enum { SIM_BROKEN_SIZE = 512, SIM_WRITES_MAX = 64 };

/* A job's write that is on its way to a fenced register. */
struct sim_write {
    struct hf_time arrives;
    uint32_t serial;
    int key;
    uint64_t token;
    char session[HF_SESSION_ID_SIZE];
};

struct sim_writes {
    struct sim_write list[SIM_WRITES_MAX];
    size_t count;
};

struct sim_run {
    struct sim_plan plan;
    struct hf_sim_random random;
    /* Where the events of the run are printed, or NULL to print nothing. */
    FILE *history;
    bool verbose; /* Print the store requests too. */
    bool broken;
    bool is_probing;
    /* Describes the first violation of an invariant. */
    char what[SIM_BROKEN_SIZE];

    struct hf_time now; /* The current world time. */
    struct hf_sim_world *world;
    struct hf_class class;
    const struct hf_class *class_list[1];
    struct hf_core_classes classes;
    struct hf_core_options core;

    struct sim_client *clients; /* An array of plan.client_count clients. */
    /* The number of processes that have been started so far. */
    uint32_t processes;
    struct sim_admin *admin;
    struct sim_control *control;
    struct sim_audit *audit;
    /* For each key, the highest token that its fenced register has accepted. */
    struct hf_fence_mark marks[SIM_KEYS_MAX];
    struct sim_writes writes;
    struct sim_oracle *oracle;
    struct sim_counts counts;
};

/*
 * Generate a random scenario (plan.h) from `choices`, and run it. Returns true
 * if no invariant was violated. The caller sets `history` and `verbose` in
 * `run`; this function fills in the rest.
 */
bool sim_run_plan(const struct sim_choices *choices, struct sim_run *run);

/* Print a line to run->history, preceded by the current time. */
void sim_print(struct sim_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* If run->verbose is set, print the decisions that `service` has traced. */
void sim_print_trace(struct sim_run *run, struct hf_service *service);
/*
 * Report the violation of an invariant, which ends the run after the current
 * step. Only the first violation is recorded in run->what.
 */
void sim_violation(struct sim_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns a random span from 0 to `most`. */
struct hf_duration sim_random_duration(struct sim_run *run,
                                       struct hf_duration most);
/* Return true with a probability of `in_65536` in 65536. */
bool sim_random_chance(struct sim_run *run, uint32_t in_65536);
/* Return the name of key number `key`, such as "sim/n/k1". */
const char *sim_key_name(int key);
/*
 * Return whether the period is over in which faults occur and clients schedule
 * new processes.
 */
static inline bool sim_faults_have_ended(const struct sim_run *run)
{
    return hf_time_reached(run->plan.faults_end_at, run->now);
}
/* Return the simulated wall time: a fixed date plus run->now. */
struct hf_wall sim_wall(const struct sim_run *run);

#endif
