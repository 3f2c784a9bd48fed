/* SPDX-License-Identifier: Apache-2.0 */
/* Generates and prints a plan, the random scenario of one seed; see plan.h. */
#include "tests/sim/fleet/plan.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/cron_plan.h"

static const struct {
    const char *name;
    bool may_last;
    const char *meaning;
} kinds[FAULT_KINDS] = {
#define FAULT(NAME, function, may_last, meaning) {#NAME, may_last, meaning},
#include "tests/sim/fleet/fault.def"
#undef FAULT
};

/* The faults that plan_pin_faults has asked for. */
static enum fault_kind pinned_faults[FAULTS_MAX];
static size_t pinned_fault_count;

static void draw_fleet(struct plan *plan)
{
    struct hf_sim_random random = world_random("fleet", 0);

    plan->server_count = (size_t)choose(&random, CHOICE_ARBITERS);
    plan->cluster_count = (size_t)choose(&random, CHOICE_CLUSTERS);
    plan->member_count = one_in(&random, 5) ? 1 : 3;
    plan->host_count = (size_t)choose(&random, CHOICE_HOSTS);
    plan->duration =
        between(&random, 30, choose(&random, CHOICE_DURATION_S)) * SECOND;
    plan->compact_every =
        one_in(&random, 3) ? between(&random, 15, 60) * SECOND : 0;
    plan->has_low_limits = one_in(&random, 2);
    plan->has_verbose_log = one_in(&random, 16);
    if (one_in(&random, 2))
        plan->moment_count = (size_t)between(&random, 2, MOMENTS_MAX);
    for (size_t i = 0; i < plan->moment_count; i++)
        plan->moments[i] = between(&random, 0, plan->duration);
}

/*
 * Make the job that `line` describes behave like a long-running service: one
 * host holds the key for as long as it can, and the others stand by. So when a
 * fault begins, the key normally has a holder, and often has a waiter.
 */
static void make_service(struct line_plan *line, bool has_curl)
{
    line->class = has_curl ? CLASS_DEFAULT : CLASS_FENCED;
    line->has_curl = has_curl;
    line->has_readers = false;
    line->wait = has_curl ? 0 : 600 * SECOND;
    line->job_max = 3600 * SECOND;
}

static void draw_options(struct line_plan *line, struct hf_sim_random *random)
{
    bool has_period = line->class == CLASS_ONCE || line->class == CLASS_BATCH;
    bool may_have_slots =
        (line->class == CLASS_DEFAULT || line->class == CLASS_OPEN) &&
        !line->has_curl && !line->has_readers;

    /* The longer jitter delays a run by several periods (once.c). */
    line->jitter = (has_period ? 40 : 2) * SECOND;
    line->is_expected = one_in(random, 4);
    line->restarts = line->wait && !has_period && one_in(random, 4);
    line->until_success =
        line->class == CLASS_ONCE && choose(random, CHOICE_UNTIL_SUCCESS);
    line->slots = may_have_slots ? choose(random, CHOICE_SLOTS) : 0;
}

static struct line_plan draw_line(const struct plan *plan, size_t part)
{
    struct hf_sim_random random = world_random("line", part);
    struct line_plan line = {.part = part};

    line.class = (enum class_kind)choose(&random, CHOICE_CLASS);
    line.host_count =
        choose(&random, CHOICE_SINGLE_HOST)
            ? 1
            : (size_t)between(&random, 2, (int64_t)plan->host_count);
    line.ttl = choose(&random, CHOICE_TTL_S) * SECOND;
    line.wait = choose(&random, CHOICE_WAIT_S) * SECOND;
    line.period = choose(&random, CHOICE_PERIOD_S) * SECOND;
    line.job_max = choose(&random, CHOICE_JOB_MS) * MS;
    if (line.class == CLASS_BATCH)
        line.wait = 0;
    line.has_readers =
        (line.class == CLASS_DEFAULT || line.class == CLASS_BATCH) &&
        choose(&random, CHOICE_READERS);
    line.has_curl = line.class == CLASS_DEFAULT && choose(&random, CHOICE_CURL);
    if (choose(&random, CHOICE_BEGINS_LATE))
        line.begins_at = between(&random, 0, plan->duration);
    if (choose(&random, CHOICE_SERVICE))
        make_service(&line, choose(&random, CHOICE_CURL));
    draw_options(&line, &random);
    return line;
}

static int64_t near_a_moment(const struct plan *plan,
                             struct hf_sim_random *random)
{
    static const int64_t distances[] = {5 * MS, 30 * MS, 500 * MS, 3 * SECOND};
    int64_t distance = PICK(random, distances);
    int64_t moment =
        plan->moments[between(random, 0, (int64_t)plan->moment_count - 1)];

    return moment + between(random, 0, distance);
}

static void move_to_moments(const struct plan *plan, struct fault *fault)
{
    int64_t ends_at = near_a_moment(plan, &fault->random);

    if (!one_in(&fault->random, 4))
        fault->at = near_a_moment(plan, &fault->random);
    if (ends_at > fault->at && ends_at - fault->at <= 60 * SECOND)
        fault->duration = ends_at - fault->at;
}

static bool provokes_races(enum fault_kind kind)
{
    return kind >= FAULT_ERRATIC;
}

static struct fault draw_fault(const struct plan *plan, size_t part,
                               enum fault_kind kind, int64_t lasting_percent)
{
    struct fault fault = {
        .kind = kind, .part = part, .random = world_random("fault", part)};

    if (provokes_races(kind)) {
        fault.duration = plan->duration;
        return fault;
    }
    fault.at = between(&fault.random, 0, plan->duration);
    fault.duration = choose(&fault.random, CHOICE_FAULT_MS) * MS;
    fault.duration = between(&fault.random, fault.duration / 4, fault.duration);
    if (plan->moment_count)
        move_to_moments(plan, &fault);
    if (kinds[kind].may_last &&
        between(&fault.random, 1, 100) <= lasting_percent)
        fault.duration = NEVER;
    return fault;
}

/*
 * In half of the plans, add the faults that provoke races to the `count` kinds
 * in `to`. The other plans are needed for the checks of progress, which apply
 * only after some seconds without a fault. Returns the new count.
 */
static size_t add_races(enum fault_kind to[FAULTS_MAX], size_t count)
{
    struct hf_sim_random random = world_random("races", 0);
    bool has_races = !one_in(&random, 2);

    for (enum fault_kind kind = FAULT_ERRATIC;
         has_races && kind < FAULT_ROAMING && count < FAULTS_MAX; kind++) {
        if (!one_in(&random, kind == FAULT_HIT_STEPS ? 2 : 8))
            to[count++] = kind;
    }
    /* ROAMING has a check of progress, so both halves of the plans get it. */
    if (count < FAULTS_MAX && one_in(&random, 6))
        to[count++] = FAULT_ROAMING;
    return count;
}

/* Choose the kind of each fault of the plan. Returns the number of faults. */
static size_t draw_kinds(struct hf_sim_random *random,
                         enum fault_kind to[FAULTS_MAX])
{
    static const int64_t most_faults[] = {3, 6, 12, 24, FAULTS_MAX};
    int64_t most = PICK(random, most_faults);
    size_t count = (size_t)between(random, most / 2, most);
    int64_t swarm_size = between(random, 1, 8);
    enum fault_kind swarm[8];
    struct hf_sim_random crowd = world_random("crowd", 0);

    if (pinned_fault_count) {
        memcpy(to, pinned_faults, sizeof(pinned_faults));
        return pinned_fault_count;
    }
    if (one_in(&crowd, 40)) {
        to[0] = FAULT_CROWD;
        return 1;
    }
    for (int64_t i = 0; i < swarm_size; i++)
        swarm[i] = (enum fault_kind)between(random, 0, FAULT_ERRATIC - 1);
    for (size_t i = 0; i < count; i++)
        to[i] = swarm[between(random, 0, swarm_size - 1)];
    return add_races(to, count);
}

/* Does `kind` replace all other parts of the plan? Without pins, it does so for
 * one seed in `seeds`. */
static bool is_only_fault(enum fault_kind kind, const char *stream,
                          int64_t seeds)
{
    struct hf_sim_random random = world_random(stream, 0);

    for (size_t i = 0; i < pinned_fault_count; i++) {
        if (pinned_faults[i] == kind)
            return true;
    }
    return !pinned_fault_count && one_in(&random, seeds);
}

static void make_crontabs(struct plan *plan)
{
    plan->duration = CRON_DURATION;
    plan->has_low_limits = false;
    plan->faults[0] = draw_fault(plan, LINES_MAX, FAULT_CRONTABS, 0);
    plan->fault_count = 1;
}

static void make_contention(struct plan *plan)
{
    plan->is_contention = true;
    plan->server_count = plan->server_count > 3 ? 3 : 2;
    plan->cluster_count = 1;
    plan->compact_every = 0;
    plan->has_low_limits = false;
    plan->faults[0] = draw_fault(plan, LINES_MAX, FAULT_CONTENTION, 0);
    plan->fault_count = 1;
}

static void make_survivor(struct plan *plan)
{
    plan->server_count = plan->member_count = 3;
    plan->cluster_count = 1;
    plan->host_count = HOSTS_MAX;
    plan->has_low_limits = false;
    plan->faults[0] = draw_fault(plan, LINES_MAX, FAULT_SURVIVOR, 0);
    plan->fault_count = 1;
}

void plan_draw(struct plan *plan, uint64_t parts)
{
    struct hf_sim_random random = world_random("swarm", 0);
    enum fault_kind faults[FAULTS_MAX];
    size_t line_count = (size_t)choose(&random, CHOICE_LINES);
    size_t fault_count = draw_kinds(&random, faults);
    int64_t lasting_percent = choose(&random, CHOICE_LASTING_PERCENT);

    *plan = (struct plan){0};
    draw_fleet(plan);
    if (is_only_fault(FAULT_SURVIVOR, "survivor", 16)) {
        make_survivor(plan);
        return;
    }
    if (is_only_fault(FAULT_CONTENTION, "contention", 4)) {
        make_contention(plan);
        return;
    }
    if (faults[0] == FAULT_CRONTABS) {
        make_crontabs(plan);
        return;
    }
    for (size_t part = 0; part < line_count; part++) {
        if (parts >> part & 1)
            plan->lines[plan->line_count++] = draw_line(plan, part);
    }
    for (size_t part = LINES_MAX; part < LINES_MAX + fault_count; part++) {
        if (parts >> part & 1)
            plan->faults[plan->fault_count++] = draw_fault(
                plan, part, faults[part - LINES_MAX], lasting_percent);
    }
}

bool plan_pin_faults(enum fault_kind kind, uint64_t count)
{
    if (!count || count > FAULTS_MAX - pinned_fault_count ||
        (provokes_races(kind) && count > 1))
        return false;
    for (size_t i = 0; i < pinned_fault_count; i++) {
        if (pinned_faults[i] == kind)
            return false;
    }
    for (uint64_t i = 0; i < count; i++)
        pinned_faults[pinned_fault_count++] = kind;
    return true;
}

uint64_t plan_parts(const struct plan *plan)
{
    uint64_t parts = 0;

    for (size_t i = 0; i < plan->line_count; i++)
        parts |= UINT64_C(1) << plan->lines[i].part;
    for (size_t i = 0; i < plan->fault_count; i++)
        parts |= UINT64_C(1) << plan->faults[i].part;
    return parts;
}

bool plan_has(const struct plan *plan, enum fault_kind kind)
{
    for (size_t i = 0; i < plan->fault_count; i++) {
        if (plan->faults[i].kind == kind)
            return true;
    }
    return false;
}

enum fault_kind plan_kind_named(const char *name)
{
    enum fault_kind kind = 0;

    while (kind < FAULT_KINDS && strcmp(kinds[kind].name, name) != 0)
        kind++;
    return kind;
}

static void print_line(const struct line_plan *line)
{
    static const char *const classes[CLASS_KINDS] = {
        [CLASS_DEFAULT] = "a plain class",
        [CLASS_FENCED] = "a fenced class",
        [CLASS_OPEN] = "a class with quorum_loss: open",
        [CLASS_NAMED] = "a class that names its keys",
        [CLASS_ONCE] = "a class with a period",
        [CLASS_BATCH] = "the class batch",
    };

    printf("  %2zu  line %zu runs on %zu hosts in %s, with a TTL of %d s, and ",
           line->part, line->part, line->host_count, classes[line->class],
           (int)(line->ttl / SECOND));
    if (line->wait)
        printf("waits up to %d s\n", (int)(line->wait / SECOND));
    else
        printf("tries every %d s\n", (int)(line->period / SECOND));
    if (line->slots)
        printf("      with --slots=%d\n", (int)line->slots);
    if (line->is_expected)
        puts("      with --expect-every");
    if (line->restarts)
        puts("      with --restart");
}

void plan_print(const struct plan *plan)
{
    printf("Arbiters: %zu. Clusters of etcd: %zu. Members of each: %zu. The "
           "parts:\n",
           plan->server_count, plan->cluster_count, plan->member_count);
    for (size_t i = 0; i < plan->line_count; i++)
        print_line(&plan->lines[i]);
    for (size_t i = 0; i < plan->fault_count; i++) {
        const struct fault *fault = &plan->faults[i];

        printf("  %2zu  %s%s\n", fault->part, kinds[fault->kind].meaning,
               fault->duration == NEVER ? ", for good" : "");
    }
    putchar('\n');
}
