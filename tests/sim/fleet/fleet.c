/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the simulated machines that a scenario (plan.h) calls for, and runs
 * one simulation; see fleet.h.
 */
#include "tests/sim/fleet/fleet.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/fleet/auditor.h"
#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/contention.h"
#include "tests/sim/fleet/fault.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/survivor.h"
#include "tests/sim/fleet/verdict.h"
#include "tests/sim/fleet/workload.h"

/*
 * How long the simulation continues after the period in which faults begin.
 * This gives temporary faults time to end, and the checker time to detect an
 * endless wait.
 */
#define COOL_DOWN (75 * SECOND)
#define SET_UP_LIMIT (60 * SECOND)
#define ONLY_FAULT_LIMIT (1000 * SECOND)

struct fleet fleet;

struct server *fleet_any_server(struct hf_sim_random *random)
{
    return &fleet.servers[between(random, 0,
                                  (int64_t)fleet.plan.server_count - 1)];
}

struct cluster *fleet_any_cluster(struct hf_sim_random *random)
{
    return &fleet.clusters[between(random, 0,
                                   (int64_t)fleet.plan.cluster_count - 1)];
}

struct host *fleet_any_host(struct hf_sim_random *random)
{
    return &fleet.hosts[between(random, 0, (int64_t)fleet.plan.host_count - 1)];
}

static void write_classes(void)
{
    static const char *const names[CLASS_KINDS] = {
        "default", "fenced", "open", "named", "once", "batch"};

    for (size_t i = 0; i < CLASS_KINDS; i++) {
        struct hf_class *class = &fleet.classes[i];

        *class = hf_class_batch;
        snprintf(class->name, sizeof(class->name), "%s", names[i]);
        snprintf(class->operators, sizeof(class->operators),
                 "cert:alice cert:bob");
        class->ttl_default_ms = 15000;
        class->ttl_max_ms = 60000;
    }
    fleet.classes[CLASS_FENCED].fenced = true;
    fleet.classes[CLASS_FENCED].correctness = true;
    fleet.classes[CLASS_OPEN].fails_open = true;
    snprintf(fleet.classes[CLASS_NAMED].key,
             sizeof(fleet.classes[CLASS_NAMED].key), "site/v0/{command path}");
}

static void build_machines(void)
{
    const struct plan *plan = &fleet.plan;
    struct hf_sim_random random = world_random("hosts", 0);

    for (size_t i = 0; i < plan->cluster_count; i++)
        cluster_start(&fleet.clusters[i], i ? "b" : "a", plan->member_count);
    if (plan->cluster_count > 1)
        snprintf(fleet.map.coord, sizeof(fleet.map.coord), "%s",
                 one_in(&random, 2) ? "a,b" : "a");
    for (size_t i = 0; i < plan->server_count; i++)
        server_install(&fleet.servers[i], i);
    for (size_t i = 0; i < plan->host_count; i++) {
        fleet.hosts[i].machine = machine_new("web%zu", i + 1);
        fleet.hosts[i].first_server = (size_t)between(&random, 0, SERVERS_MAX);
    }
    fleet.alice.machine = machine_new("alice");
    fleet.bob.machine = machine_new("bob");
    fleet.stranger.machine = machine_new("stranger");
}

static void tear_down(void)
{

    world_end();
    for (size_t i = 0; i < fleet.plan.cluster_count; i++)
        cluster_end(&fleet.clusters[i]);
    for (size_t i = 0; i < fleet.plan.server_count; i++)
        server_uninstall(&fleet.servers[i]);
    network_end();
}

static void run_lines(void)
{
    checker_begin();
    workload_begin();
    auditor_begin();
    faults_begin();
    world_run_until(world.now + fleet.plan.duration + COOL_DOWN);
}

/* Run a plan whose only fault has its own clients and checks. */
static void run_only_fault(bool (*is_over)(void))
{
    faults_begin();
    while (!is_over()) {
        if (world.now > ONLY_FAULT_LIMIT)
            verdict_fail("stuck",
                         "the fleet has not recovered from an intervention");
        world_run_until(world.now + 100 * MS);
    }
}

void fleet_run(uint64_t parts, const char *folder)
{
    plan_draw(&fleet.plan, parts);
    fleet.folder = folder;
    if (world.detail)
        plan_print(&fleet.plan);
    write_classes();
    build_machines();
    operator_set_up();
    while (!operator_has_set_up()) {
        if (world.now > SET_UP_LIMIT)
            verdict_fail("set-up", "the fleet was not ready in a minute");
        world_run_until(world.now + 100 * MS);
    }
    if (fleet.plan.is_contention)
        run_only_fault(contention_is_over);
    else if (plan_has(&fleet.plan, FAULT_SURVIVOR))
        run_only_fault(survivor_is_over);
    else
        run_lines();
    verdict->simulated = world.now;
    tear_down();
}
