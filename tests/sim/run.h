/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One simulated run, which follows from a seed: a world with its store,
 * clients, admin, guarded registers and oracle. This header has what they
 * share.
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

/* How often things happened, because a run in which nothing happens proves
 * nothing. */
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
    uint64_t audits; /* changes that the auditor has seen */
    uint64_t audits_missed;
    uint64_t writes;
    uint64_t writes_refused;
};

enum { SIM_BROKEN_SIZE = 512, SIM_WRITES_MAX = 64 };

/* A job's write on its way to a guarded register. */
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
    FILE *history; /* NULL: do not write one */
    bool verbose;  /* also write store requests */
    bool broken;
    bool is_probing;
    char what[SIM_BROKEN_SIZE]; /* the first violated invariant */

    struct hf_time now; /* world time */
    struct hf_sim_world *world;
    struct hf_class class;
    const struct hf_class *class_list[1];
    struct hf_core_classes classes;
    struct hf_core_options core;

    struct sim_client *clients; /* plan.client_count */
    uint32_t processes;         /* number started so far */
    struct sim_admin *admin;
    struct sim_control *control;
    struct sim_audit *audit;
    struct hf_fence_mark
        marks[SIM_KEYS_MAX]; /* marks of the guarded registers */
    struct sim_writes writes;
    struct sim_oracle *oracle;
    struct sim_counts counts;
};

/* Run the plan. Returns true if no invariant was violated. The caller sets
 * `history` and `verbose` in `run`; this function fills in the rest. */
bool sim_run_plan(const struct sim_wish *wish, struct sim_run *run);

/* Write a line to the history, with the time in front. */
void sim_say(struct sim_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same with what a service has decided, if `verbose` is set. */
void sim_say_trace(struct sim_run *run, struct hf_service *service);
/* Report a violated invariant and end the run. Only the first one counts. */
void sim_broken(struct sim_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns a random span from 0 to `most`. */
struct hf_span sim_random_span(struct sim_run *run, struct hf_span most);
bool sim_random_chance(struct sim_run *run, uint32_t in_65536);
/* Returns the name of a key, such as "k1". */
const char *sim_key_name(int key);
/* Returns whether the time of faults and new rounds is over. */
static inline bool sim_is_calm(const struct sim_run *run)
{
    return hf_time_reached(run->plan.calm_at, run->now);
}
struct hf_wall sim_wall(const struct sim_run *run);

#endif
