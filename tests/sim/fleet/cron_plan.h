/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scenario of the fault CRONTABS (cron.h). Times are those of world.h,
 * whose time 0 is 08:00 UTC. The arithmetic for schedules is independent of the
 * product's.
 */
#ifndef TESTS_SIM_FLEET_CRON_PLAN_H
#define TESTS_SIM_FLEET_CRON_PLAN_H

#include "tests/sim/fleet/plan.h"

#define MINUTE (60 * SECOND)
#define CRON_DURATION (45 * MINUTE)
#define CRON_SUMMARY_AT (44 * MINUTE)
#define CRON_TTL (60 * SECOND)

enum { CRON_LINES = 12 };

enum cron_state {
    CRON_PUNCTUAL,
    CRON_LATE,
    CRON_PAUSED,
    CRON_DEAD,
    CRON_LEAVES
};
enum cron_outage {
    NO_OUTAGE,
    ETCD_DOWN,
    ETCD_FULL,
    ARBITERS_PAUSED,
    ARBITERS_DOWN,
    ETCD_RESTORED
};
enum cron_line_kind {
    LINE_OF_FLEET,
    LINE_OF_HOST,       /* with a key of its only host, and no period */
    LINE_WITHOUT_PERIOD /* with a key that its hosts share */
};

/* An interval of time. If it is all zeros, it does not happen. */
struct interval {
    int64_t from;
    int64_t until;
};

struct cron_line {
    enum cron_line_kind kind;
    char key[64];
    char schedule[32];
    /* It is due when the local minute of the day, modulo `every`, is `phase`.
     */
    int every;
    int phase;
    /* From `edited_at` on, unless that is NEVER, a daily line has these. */
    int64_t edited_at;
    char new_schedule[32];
    int new_phase;
    size_t host_count; /* The first so many hosts have it. */
    int64_t jitter;
    int64_t job_max;
    int64_t removed_at; /* from all crontabs, or NEVER */
    int64_t by_hand_at; /* when a person runs it, or NEVER */
    bool has_deaths;    /* Some of its runs are killed with their lockrun. */
    int64_t hangs_at;   /* No run that starts later ends by itself; or NEVER. */
    struct interval freeze;
    bool is_delaying; /* The freeze makes the line wait. */
    bool is_thawed;   /* The freeze does not expire; an operator lifts it. */
};

struct cron_host_plan {
    int64_t lateness; /* of each start */
    /* Cron starts nothing in this time, and then makes up for each minute. The
     * pause of a dead host lasts to the end. */
    struct interval pause;
    /* It is ephemeral, and is switched off when its pause begins. */
    bool leaves;
    struct interval cut; /* It reaches no arbiter in this time. */
};

struct cron_plan {
    int zone_offset; /* of all hosts, in minutes */
    struct cron_line lines[CRON_LINES];
    struct cron_host_plan hosts[HOSTS_MAX];
    struct interval restarts[SERVERS_MAX]; /* when each arbiter is down */
    enum cron_outage outage_kind;
    /* For ETCD_RESTORED it begins with the snapshot, and lasts to the end. */
    struct interval outage;
};

extern struct cron_plan cron_plan;

/* Fill in cron_plan for the fleet of fleet.plan, and log it. */
void cron_plan_draw(struct hf_sim_random *random);
/* Return the last scheduled time up to `at`. It may be negative. */
int64_t cron_last_time(const struct cron_line *line, int64_t at);
/* Return the first scheduled time after `at`. */
int64_t cron_next_time(const struct cron_line *line, int64_t at);
/* Return whether the interval begins by `until`, and lasts at least to `from`.
 */
bool interval_meets(struct interval interval, int64_t from, int64_t until);

#endif
