/* SPDX-License-Identifier: Apache-2.0 */
/* Generates and prints a plan, the random scenario of one seed; see plan.h. */
#include "tests/sim/fleet/plan.h"

#include <stdio.h>
#include <string.h>

static const struct {
    const char *name;
    bool may_last;
    const char *meaning;
} kinds[FAULT_KINDS] = {
#define FAULT(NAME, function, may_last, meaning) {#NAME, may_last, meaning},
#include "tests/sim/fleet/fault.def"
#undef FAULT
};

static void draw_fleet(struct plan *plan)
{
    static const size_t servers[] = {1, 2, 2, 3, 3, 3, 3, 4, 5};
    struct hf_sim_random random = world_random("fleet", 0);

    plan->server_count = PICK(&random, servers);
    plan->cluster_count = one_in(&random, 4) ? 2 : 1;
    plan->member_count = one_in(&random, 5) ? 1 : 3;
    plan->host_count = (size_t)between(&random, 2, HOSTS_MAX);
    plan->duration =
        between(&random, 30, one_in(&random, 10) ? 400 : 120) * SECOND;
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
    if (may_have_slots && one_in(random, 2)) {
        line->slots = between(random, 1, 3);
        line->is_one_per_host = one_in(random, 2);
    }
}

static struct line_plan draw_line(const struct plan *plan, size_t part)
{
    static const int64_t ttls_s[] = {10, 10, 15, 15, 20, 30, 60};
    static const int64_t jobs_ms[] = {50, 500, 3000, 10000, 30000, 120000};
    static const int64_t waits_s[] = {0, 0, 0, 5, 30, 600, 600};
    struct hf_sim_random random = world_random("line", part);
    struct line_plan line = {.part = part};

    line.class = (enum class_kind)between(&random, 0, CLASS_KINDS - 1);
    line.host_count = (size_t)between(&random, 2, (int64_t)plan->host_count);
    line.ttl = PICK(&random, ttls_s) * SECOND;
    line.wait = PICK(&random, waits_s) * SECOND;
    line.period = between(&random, 2, 20) * SECOND;
    line.job_max = PICK(&random, jobs_ms) * MS;
    if (line.class == CLASS_BATCH)
        line.wait = 0;
    line.has_readers =
        (line.class == CLASS_DEFAULT || line.class == CLASS_BATCH) &&
        one_in(&random, 3);
    line.has_curl = line.class == CLASS_DEFAULT && one_in(&random, 2);
    if (one_in(&random, 3))
        line.begins_at = between(&random, 0, plan->duration);
    if (one_in(&random, 6))
        make_service(&line, one_in(&random, 2));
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

static struct fault draw_fault(const struct plan *plan, size_t part,
                               const enum fault_kind *swarm, size_t swarm_size,
                               bool has_lasting)
{
    static const int64_t longest_ms[] = {500, 3000, 8000, 20000, 60000};
    struct fault fault = {.part = part, .random = world_random("fault", part)};

    fault.kind = swarm[between(&fault.random, 0, (int64_t)swarm_size - 1)];
    fault.at = between(&fault.random, 0, plan->duration);
    fault.duration = PICK(&fault.random, longest_ms) * MS;
    fault.duration = between(&fault.random, fault.duration / 4, fault.duration);
    if (plan->moment_count)
        move_to_moments(plan, &fault);
    if (has_lasting && kinds[fault.kind].may_last && one_in(&fault.random, 4))
        fault.duration = NEVER;
    return fault;
}

/*
 * In half of the plans, add the faults that provoke races, as the parts from
 * `part` on. The other plans are needed for the checks of progress, which apply
 * only after some seconds without a fault.
 */
static void add_races(struct plan *plan, size_t part, uint64_t parts)
{
    struct hf_sim_random random = world_random("races", 0);

    if (one_in(&random, 2))
        return;
    for (enum fault_kind kind = FAULT_ERRATIC;
         kind < FAULT_KINDS && part < PARTS_MAX; kind++, part++) {
        bool is_left_out = one_in(&random, kind == FAULT_HIT_STEPS ? 2 : 8);

        if (!is_left_out && (parts >> part & 1))
            plan->faults[plan->fault_count++] =
                (struct fault){.kind = kind,
                               .part = part,
                               .duration = plan->duration,
                               .random = world_random("fault", part)};
    }
}

void plan_draw(struct plan *plan, uint64_t parts)
{
    static const int64_t most_faults[] = {3, 6, 12, 24, FAULTS_MAX};
    struct hf_sim_random random = world_random("swarm", 0);
    size_t line_count = (size_t)between(&random, 2, LINES_MAX);
    int64_t most = PICK(&random, most_faults);
    size_t fault_count = (size_t)between(&random, most / 2, most);
    size_t swarm_size = (size_t)between(&random, 1, 8);
    bool has_lasting = one_in(&random, 2);
    enum fault_kind swarm[8];

    *plan = (struct plan){0};
    draw_fleet(plan);
    for (size_t i = 0; i < swarm_size; i++)
        swarm[i] = (enum fault_kind)between(&random, 0, FAULT_ERRATIC - 1);
    for (size_t part = 0; part < line_count; part++) {
        if (parts >> part & 1)
            plan->lines[plan->line_count++] = draw_line(plan, part);
    }
    for (size_t part = LINES_MAX; part < LINES_MAX + fault_count; part++) {
        if (parts >> part & 1)
            plan->faults[plan->fault_count++] =
                draw_fault(plan, part, swarm, swarm_size, has_lasting);
    }
    add_races(plan, LINES_MAX + fault_count, parts);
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
        printf("      with --slots=%d%s\n", (int)line->slots,
               line->is_one_per_host ? " --one-per-host" : "");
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
