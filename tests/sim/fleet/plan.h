/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a seed stands for: a fleet, its work, and its faults. Each seed draws
 * its own few kinds of fault and its own rate, as in swarm testing (Groce and
 * others, 2012), so that each kind also occurs alone and in each combination.
 *
 * The lines and the faults of a plan are its *parts*, numbered from 0. A run
 * can leave some of them out, which is how a failure is shrunk.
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
    PARTS_MAX = LINES_MAX + FAULTS_MAX /* so that a set of them is 64 bits */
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
    int64_t at;                  /* after the fleet was set up */
    int64_t duration;            /* NEVER: it does not heal */
    struct hf_sim_random random; /* for its victim, and all other details */
};

/* The classes of the policy; fleet.c has their rules. */
enum class_kind {
    CLASS_DEFAULT,
    CLASS_FENCED,
    CLASS_OPEN,  /* quorum_loss: open */
    CLASS_NAMED, /* it names its keys, and operators change how */
    CLASS_KEPT,  /* it has a minimum hold */
    CLASS_BATCH, /* it has a duplicate window */
    CLASS_KINDS
};

/* A command line that is in the crontabs, or the loops, of several hosts. */
struct line_plan {
    size_t part;
    enum class_kind class;
    size_t host_count;
    int64_t begins_at; /* after the fleet was set up */
    int64_t ttl;

    int64_t wait;     /* 0: it tries once, at each multiple of `period` */
    int64_t period;   /* with a wait: the longest pause between two runs */
    int64_t job_max;  /* how long the job may take */
    bool has_readers; /* some runs take the key shared */
    bool has_curl;    /* some runs are plain HTTP clients */
};

struct plan {
    size_t server_count;
    size_t cluster_count;
    size_t member_count;
    size_t host_count;
    int64_t duration; /* in which faults begin; the work goes on for longer */
    /* Faults that come together are the dangerous ones, and even drawing makes
     * them rare. So in some plans most faults begin and end near these moments.
     */
    int64_t moments[MOMENTS_MAX];
    size_t moment_count;
    int64_t compact_every;
    bool has_low_limits; /* which a flood reaches */
    bool has_verbose_log;
    struct line_plan lines[LINES_MAX];
    size_t line_count;
    struct fault faults[FAULTS_MAX];
    size_t fault_count;
};

/* Draw the plan of world.seed. Of its parts, keep those whose bit is set. */
void plan_draw(struct plan *plan, uint64_t parts);
/* The bits of the parts that the plan has. */
uint64_t plan_parts(const struct plan *plan);
bool plan_has(const struct plan *plan, enum fault_kind kind);
/* The kind with this name in fault.def, such as "RESTORE"; or FAULT_KINDS. */
enum fault_kind plan_kind_named(const char *name);
void plan_print(const struct plan *plan);

#endif
