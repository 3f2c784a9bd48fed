/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A plan is the scenario that a seed generates: the size of the fleet, its
 * workload, and its faults. Each seed selects only a few kinds of fault, and
 * its own number of faults, so that over many seeds each kind occurs both alone
 * and in combinations. This is swarm testing (Groce and others, 2012).
 *
 * The workload consists of "lines". A line is one job: a command line that
 * several hosts run repeatedly under the same key. The lines and the faults of
 * a plan are called its parts, and are numbered from 0. A simulation can omit
 * some parts, which is how a failing plan is shrunk to a minimal one.
 */
#ifndef TESTS_SIM_FLEET_PLAN_H
#define TESTS_SIM_FLEET_PLAN_H

#include "tests/sim/fleet/world.h"

enum {
    SERVERS_MAX = 5,
    CLUSTERS_MAX = 2,
    HOSTS_MAX = 5,
    LINES_MAX = 6,
    MOMENTS_MAX = 6,
    FAULTS_MAX = 58,
    /* At most 64, so that a set of parts fits into a uint64_t. */
    PARTS_MAX = LINES_MAX + FAULTS_MAX
};
#define ALL_PARTS UINT64_MAX

enum fault_kind {
#define FAULT(NAME, name, may_last, meaning) FAULT_##NAME,
#include "tests/sim/fleet/fault.def"
#undef FAULT
    FAULT_KINDS
};

struct fault {
    enum fault_kind kind;
    size_t part;
    /* When the fault begins, counted from the end of the fleet's setup. */
    int64_t at;
    /* NEVER for a fault that lasts until the end of the simulation. */
    int64_t duration;
    /* The arbiter that the fault is aimed at, or NULL for a random one. */
    struct server *target;
    /* Chooses the target of the fault, and all other details. */
    struct hf_sim_random random;
};

/* The lock classes in the fleet's policy. fleet.c defines their rules. */
enum class_kind {
    CLASS_DEFAULT,
    CLASS_FENCED,
    /* Has quorum_loss: open, so jobs may run without a lock in an outage. */
    CLASS_OPEN,
    CLASS_NAMED, /* Makes its keys from a template, which operators change. */
    CLASS_ONCE,  /* Its lines run once in each period (once.h). */
    CLASS_BATCH, /* The same, but the owner of a run may repeat it. */
    CLASS_KINDS
};

/*
 * A command line that several hosts run under one key, from cron or in a loop.
 */
struct line_plan {
    size_t part;
    enum class_kind class;
    size_t host_count;
    /*
     * When the hosts begin to run the line, counted from the end of the setup.
     */
    int64_t begins_at;
    int64_t ttl;

    /*
     * How long a run waits for the key. With 0, cron starts a run at each
     * multiple of `period`, and the run tries only once.
     */
    int64_t wait;
    /* If `wait` is not 0, this is the longest pause between two runs. */
    int64_t period;
    int64_t job_max;  /* The longest time that the job takes. */
    bool has_readers; /* Some runs take the key in shared mode. */
    bool has_curl;    /* Some runs use curl instead of lockrun. */

    int64_t jitter;   /* the --jitter of some runs, or 0 */
    int64_t slots;    /* --slots, or 0 */
    bool is_expected; /* --expect-every */
    bool restarts;
    bool until_success; /* A run that fails does not use up its period. */
};

struct plan {
    bool is_contention; /* The only part is CONTENTION (contention.h). */
    size_t server_count;
    size_t cluster_count;
    size_t member_count;
    size_t host_count;
    /* Faults begin within this time. The workload continues for longer. */
    int64_t duration;
    /*
     * Faults are most dangerous when they coincide, but they rarely do so if
     * their times are drawn uniformly. So in some plans most faults begin and
     * end close to one of these moments.
     */
    int64_t moments[MOMENTS_MAX];
    size_t moment_count;
    int64_t compact_every;
    /* The arbiters' limits are so low that a FLOOD fault reaches them. */
    bool has_low_limits;
    bool has_verbose_log;
    struct line_plan lines[LINES_MAX];
    size_t line_count;
    struct fault faults[FAULTS_MAX];
    size_t fault_count;
};

/*
 * Generate the plan of world.seed, with only those parts whose bits are set in
 * `parts`.
 */
void plan_draw(struct plan *plan, uint64_t parts);
/*
 * Give all later plans `count` faults of this kind, and no faults of kinds that
 * are not pinned. Returns false if the kind is pinned already, if `count` is 0,
 * or if no plan can have that many.
 */
bool plan_pin_faults(enum fault_kind kind, uint64_t count);
/* Return the set of the parts that the plan contains, one bit for each. */
uint64_t plan_parts(const struct plan *plan);
/* Return whether the plan contains a fault of this kind. */
bool plan_has(const struct plan *plan, enum fault_kind kind);
/*
 * Return the kind that has this name in fault.def, such as "RESTORE", or
 * FAULT_KINDS if there is no such kind.
 */
enum fault_kind plan_kind_named(const char *name);
/* Describe the fleet and each part of the plan on standard output. */
void plan_print(const struct plan *plan);

#endif
