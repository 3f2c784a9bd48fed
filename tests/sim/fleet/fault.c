/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults of the network, the arbiters, etcd and the hosts; see fault.h.
 *
 * The "plan" (plan.h) is the random scenario of one simulation. It lists the
 * faults, with their start times and durations. A "server" is a machine that
 * runs an arbiter, and a "host" is a machine that runs jobs.
 */
#include "tests/sim/fleet/fault.h"

#include <sys/param.h>

#include "tests/sim/fleet/aim.h"
#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/contention.h"
#include "tests/sim/fleet/cron.h"
#include "tests/sim/fleet/crowd.h"
#include "tests/sim/fleet/erratic.h"
#include "tests/sim/fleet/mistake.h"
#include "tests/sim/fleet/once.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/roaming.h"
#include "tests/sim/fleet/survivor.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/visitor.h"
#include "tests/sim/fleet/workload.h"

#define SAY(...) world_log(DETAIL_STORY, "FAULT", __VA_ARGS__)

/* ---- choosing a target --------------------------------------------------- */

static size_t below(struct fault *fault, size_t count)
{
    return (size_t)between(&fault->random, 0, (int64_t)count - 1);
}

static struct server *server_of(struct fault *fault)
{
    return fault->target ? fault->target : fleet_any_server(&fault->random);
}

/* Pick a member of `cluster`. At least half of the time this is the leader. */
static struct member *member_of(struct fault *fault, struct cluster *cluster)
{
    struct member *member =
        &cluster->members[below(fault, cluster->member_count)];

    return one_in(&fault->random, 2) && cluster->leader ? cluster->leader
                                                        : member;
}

static struct member *any_member(struct fault *fault)
{
    return member_of(fault, fleet_any_cluster(&fault->random));
}

/*
 * Tell the clusters and the checker that the link between `a` and `b` has
 * changed. If `b` is NULL, the machine `a` or all its links have changed.
 */
static void note_change(const struct machine *a, const struct machine *b)
{
    for (size_t i = 0; i < fleet.plan.cluster_count; i++)
        cluster_notice_change(&fleet.clusters[i]);
    paths_changed(a, b);
    checker_disturbance();
}

/*
 * Sleep for the duration of the fault. Returns false if the simulation has
 * ended meanwhile.
 */
static bool sleep_through(const struct fault *fault)
{
    task_sleep(fault->duration);
    return !task_is_killed();
}

/* ---- the network --------------------------------------------------------- */

/*
 * A fault that impairs the links between one machine and several others, all in
 * the same way.
 */
struct link_fault {
    struct machine *from;
    struct machine *to[MACHINES_MAX];
    size_t count;
    struct link there;
    struct link back;
};

static void add_impairment(struct link *link, const struct link *impairment,
                           int sign)
{
    link->cuts += sign * impairment->cuts;
    link->refusals += sign * impairment->refusals;
    link->delay += sign * impairment->delay;
}

static void change_links(const struct link_fault *links, int sign)
{
    for (size_t i = 0; i < links->count; i++) {
        add_impairment(network_link(links->from, links->to[i]), &links->there,
                       sign);
        add_impairment(network_link(links->to[i], links->from), &links->back,
                       sign);
        if (sign > 0 && links->there.refusals)
            network_reset(links->from, links->to[i]);
    }
    for (size_t i = 0; i < links->count; i++)
        note_change(links->from, links->to[i]);
    note_change(links->from, links->count > MEMBERS_MAX ? NULL : links->from);
    if (sign < 0)
        network_retransmit();
}

/*
 * Impair the links for the duration of the fault. `whom` is the name that log
 * messages use for the machines in links->to.
 */
static void impair_links(const struct fault *fault,
                         const struct link_fault *links, const char *whom)
{
    const char *name = links->from->name;

    if (links->there.refusals)
        SAY("%s refuses the connections of %s", whom, name);
    else if (links->there.cuts && links->back.cuts)
        SAY("%s is cut off from %s", name, whom);
    else if (links->there.cuts || links->back.cuts)
        SAY("nothing gets from %s to %s", links->there.cuts ? name : whom,
            links->there.cuts ? whom : name);
    else
        SAY("packets between %s and %s take %.3f s", name, whom,
            seconds(links->there.delay));
    change_links(links, 1);
    if (!sleep_through(fault))
        return;
    SAY("the network between %s and %s has healed", name, whom);
    change_links(links, -1);
}

/* Choose a cut that blocks either both directions or only one. */
static struct link_fault draw_cut(struct fault *fault, struct machine *from)
{
    size_t kind = below(fault, 4);

    return (struct link_fault){
        .from = from, .there.cuts = kind != 0, .back.cuts = kind != 1};
}

static struct link_fault draw_delay(struct fault *fault, struct machine *from)
{
    int64_t most = choose(&fault->random, CHOICE_DELAY_MS) * MS;
    int64_t delay = between(&fault->random, most / 2, most);

    return (struct link_fault){
        .from = from, .there.delay = delay, .back.delay = delay};
}

static void impair_one_link(const struct fault *fault, struct link_fault links,
                            struct machine *to)
{
    links.to[links.count++] = to;
    if (to != links.from)
        impair_links(fault, &links, to->name);
}

static void impair_links_to_cluster(const struct fault *fault,
                                    struct link_fault links,
                                    const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].machine != links.from)
            links.to[links.count++] = cluster->members[i].machine;
    }
    impair_links(fault, &links, cluster == fleet.clusters ? "etcd" : "etcd b");
}

static void cut_host(struct fault *fault)
{
    struct link_fault links =
        draw_cut(fault, fleet_any_host(&fault->random)->machine);

    impair_one_link(fault, links, server_of(fault)->machine);
}

static void slow_host(struct fault *fault)
{
    struct link_fault links =
        draw_delay(fault, fleet_any_host(&fault->random)->machine);

    impair_one_link(fault, links, server_of(fault)->machine);
}

static void cut_arbiter(struct fault *fault)
{
    struct link_fault links = draw_cut(fault, server_of(fault)->machine);

    impair_links_to_cluster(fault, links, fleet_any_cluster(&fault->random));
}

static void slow_arbiter(struct fault *fault)
{
    struct link_fault links = draw_delay(fault, server_of(fault)->machine);

    impair_links_to_cluster(fault, links, fleet_any_cluster(&fault->random));
}

static void refuse(struct fault *fault)
{
    struct link_fault links = {.from = server_of(fault)->machine,
                               .there.refusals = 1};

    impair_links_to_cluster(fault, links, fleet_any_cluster(&fault->random));
}

static void slow_leader(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);

    if (cluster->leader)
        impair_links_to_cluster(
            fault, draw_delay(fault, cluster->leader->machine), cluster);
}

static void cut_link(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);
    struct machine *from = one_in(&fault->random, 2)
                               ? server_of(fault)->machine
                               : member_of(fault, cluster)->machine;
    struct link_fault links = draw_cut(fault, from);

    impair_one_link(fault, links, member_of(fault, cluster)->machine);
}

static struct link_fault cut_from_all(struct machine *machine)
{
    struct link_fault links = {
        .from = machine, .there.cuts = 1, .back.cuts = 1};

    for (size_t i = 0; i < world.machine_count; i++) {
        if (&world.machines[i] != machine)
            links.to[links.count++] = &world.machines[i];
    }
    return links;
}

static struct machine *any_server_or_member(struct fault *fault)
{
    return one_in(&fault->random, 2) ? server_of(fault)->machine
                                     : any_member(fault)->machine;
}

static void isolate(struct fault *fault)
{
    struct link_fault links = cut_from_all(any_server_or_member(fault));

    impair_links(fault, &links, "everybody");
}

static void reset(struct fault *fault)
{
    struct machine *machine = one_in(&fault->random, 3)
                                  ? fleet_any_host(&fault->random)->machine
                                  : any_server_or_member(fault);

    SAY("the connections of %s are reset", machine->name);
    network_reset(machine, NULL);
    note_change(machine, NULL);
}

static void replay(struct fault *fault)
{
    SAY("a proxy begins to repeat requests");
    fleet.replays++;
    if (sleep_through(fault))
        fleet.replays--;
}

/* ---- arbiters ------------------------------------------------------------ */

static void kill_server(struct server *server)
{
    server_kill(server);
    note_change(server->machine, NULL);
}

static void start_later(const struct fault *fault, struct server *server)
{
    if (!sleep_through(fault))
        return;
    SAY("%s is started", server->machine->name);
    server_start(server);
}

static void kill_arbiter(struct fault *fault)
{
    struct server *server = server_of(fault);

    SAY("%s is killed", server->machine->name);
    kill_server(server);
    start_later(fault, server);
}

/*
 * Simulate the loss of power on a server. Unlike a kill, a power loss closes no
 * connection. The peers notice nothing until the machine has booted and resets
 * their connections.
 */
static void power_off(struct fault *fault)
{
    struct server *server = server_of(fault);
    struct link_fault links = cut_from_all(server->machine);

    SAY("%s loses its power", server->machine->name);
    change_links(&links, 1);
    kill_server(server);
    if (!sleep_through(fault))
        return;
    SAY("%s has booted", server->machine->name);
    network_reset(server->machine, NULL);
    change_links(&links, -1);
    server_start(server);
}

static void wipe(struct fault *fault)
{
    struct server *server = server_of(fault);

    SAY("%s is killed, and loses its disk", server->machine->name);
    kill_server(server);
    server_wipe_disk(server);
    start_later(fault, server);
}

static void damage(struct fault *fault)
{
    struct server *server = server_of(fault);

    SAY("%s is killed, and its trail is damaged", server->machine->name);
    kill_server(server);
    server_damage_trails(server);
    start_later(fault, server);
}

static void trim(struct fault *fault)
{
    struct server *server = server_of(fault);
    int64_t until = hf_add_saturated(world.now, fault->duration);
    int64_t pause_max = between(&fault->random, 200 * MS, 5 * SECOND);

    SAY("the trail of %s is full", server->machine->name);
    while (world.now < until && !task_is_killed()) {
        server_trim_trails(server);
        task_sleep(between(&fault->random, 0, pause_max));
    }
}

static void stop_cleanly(struct server *server)
{
    SAY("%s gets SIGTERM", server->machine->name);
    if (paths_is_connected(server))
        checker_clean_stop();
    else
        checker_disturbance();
    server_stop(server);
    paths_changed(server->machine, NULL);
}

static void stop_arbiter(struct fault *fault)
{
    struct server *server = server_of(fault);

    stop_cleanly(server);
    start_later(fault, server);
}

/*
 * A rolling restart: restart the arbiters one after the other, with a pause in
 * between, for as long as the fault lasts.
 */
static void roll(struct fault *fault)
{
    int64_t until = hf_add_saturated(world.now, fault->duration);
    int64_t pause = between(&fault->random, SECOND, 12 * SECOND);
    size_t next = below(fault, fleet.plan.server_count);

    while (world.now < until && !task_is_killed()) {
        struct server *server =
            &fleet.servers[next++ % fleet.plan.server_count];

        stop_cleanly(server);
        server_start(server);
        task_sleep(pause);
    }
}

static void pause_machine(const struct fault *fault, struct machine *machine)
{
    SAY("%s is paused", machine->name);
    machine_pause(machine, fault->duration);
    note_change(machine, NULL);
    if (!sleep_through(fault))
        return;
    SAY("%s goes on", machine->name);
    note_change(machine, NULL);
}

static void pause_arbiter(struct fault *fault)
{
    pause_machine(fault, server_of(fault)->machine);
}

static void stall(struct fault *fault)
{
    struct machine *machine = server_of(fault)->machine;

    SAY("%s will be paused for %.3f s when it has read its clock",
        machine->name, seconds(fault->duration));
    machine->stall = fault->duration;
    while (machine->stall && !task_is_killed())
        task_sleep(10 * MS);
    note_change(machine, NULL);
    if (sleep_through(fault))
        note_change(machine, NULL);
}

static void bad_disk(struct fault *fault)
{
    struct server *server = server_of(fault);
    bool is_full = one_in(&fault->random, 3);
    int64_t delay =
        is_full ? 0 : between(&fault->random, 100 * MS, 10 * SECOND);

    SAY("the disk of %s is %s", server->machine->name,
        is_full ? "full" : "slow");
    server->disk.write_time += delay;
    server->disk.full_count += is_full;
    /*
     * The arbiter records on its disk the longest TTL that it has granted. With
     * a full disk it cannot raise that value, so it may refuse new jobs.
     */
    if (is_full)
        paths_begin_allowance(MAY_REFUSE);
    note_change(server->machine, NULL);
    if (!sleep_through(fault))
        return;
    SAY("the disk of %s is well again", server->machine->name);
    server->disk.write_time -= delay;
    server->disk.full_count -= is_full;
    if (is_full)
        paths_end_allowance(MAY_REFUSE);
    note_change(server->machine, NULL);
}

/* ---- etcd ---------------------------------------------------------------- */

static void kill_member(struct fault *fault)
{
    struct member *member = any_member(fault);

    SAY("%s is killed", member->machine->name);
    member_stop(member);
    note_change(member->machine, NULL);
    if (!sleep_through(fault))
        return;
    SAY("%s is started", member->machine->name);
    member_start(member);
    note_change(member->machine, NULL);
}

static void pause_member(struct fault *fault)
{
    pause_machine(fault, any_member(fault)->machine);
}

static void no_space(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);
    bool is_full = one_in(&fault->random, 2);
    enum allowance allowance = is_full ? MAY_STOP_JOBS : MAY_REFUSE;

    if (cluster->full_percent)
        return;
    cluster->full_percent = is_full ? 100 : 90;
    SAY("cluster %s has used %d %% of its space", cluster->name,
        cluster->full_percent);
    paths_begin_allowance(allowance);
    etcd_data_set_alarm(cluster->data, is_full);
    checker_disturbance();
    if (!sleep_through(fault))
        return;
    SAY("cluster %s has space again", cluster->name);
    cluster->full_percent = 0;
    etcd_data_set_alarm(cluster->data, false);
    checker_disturbance();
    paths_end_allowance(allowance);
}

/* ---- hosts --------------------------------------------------------------- */

static void kill_run(struct run *run)
{
    SAY("%s is killed", run->name);
    checker_killed(run);
    network_hang_up(run->task);
    task_kill(run->task);
}

/*
 * Kill a single client, or keep killing clients for as long as the fault lasts.
 */
static void kill_client(struct fault *fault)
{
    int64_t until =
        world.now + (one_in(&fault->random, 2) ? fault->duration : 0);
    bool only_waiters = choose(&fault->random, CHOICE_ONLY_WAITERS);

    do {
        struct run *run = workload_pick(&fault->random, only_waiters);

        if (run)
            kill_run(run);
        task_sleep(between(&fault->random, 0, 5 * SECOND));
    } while (world.now < until && !task_is_killed());
}

static void interrupt(struct fault *fault)
{
    struct run *run = workload_pick(&fault->random, true);

    if (!run || run->is_curl)
        return;
    SAY("%s gets SIGTERM", run->name);
    run->has_sigterm = true;
    task_wake(run->task);
}

/* If the fault is aimed at a step, prefer a host that waits for an answer. */
static void pause_host(struct fault *fault)
{
    const struct run *run =
        fault->target ? workload_pick(&fault->random, true) : NULL;
    const struct host *host = run ? run->host : fleet_any_host(&fault->random);

    pause_machine(fault, host->machine);
}

static void clock_step(struct fault *fault)
{
    bool is_host = one_in(&fault->random, 3);
    struct machine *machine = is_host ? fleet_any_host(&fault->random)->machine
                                      : server_of(fault)->machine;
    int64_t most = choose(&fault->random, CHOICE_CLOCK_STEP_S) * SECOND;
    int64_t step = between(&fault->random, -most, most);

    SAY("the clock of %s steps by %+.0f s", machine->name, seconds(step));
    machine->wall_offset += step;
    once_clock_was_set(machine, is_host);
    if (!sleep_through(fault))
        return;
    SAY("the clock of %s steps back", machine->name);
    machine->wall_offset -= step;
    once_clock_was_set(machine, is_host);
}

/* ---- aimed faults -------------------------------------------------------- */

static void inject(struct fault *fault);

/*
 * Again and again, wait until an arbiter has sent etcd a step of the protocol
 * (aim.h), and inject a short fault before the answer arrives.
 */
static void hit_steps(struct fault *fault)
{
    int64_t until = world.now + fault->duration;
    struct fault hit = *fault;

    while (world.now < until && !task_is_killed()) {
        int64_t most = choose(&hit.random, CHOICE_HIT_MS) * MS;
        enum step step = (enum step)choose(&hit.random, CHOICE_STEP);

        hit.kind = (enum fault_kind)choose(&hit.random, CHOICE_HIT);
        hit.duration = between(&hit.random, most / 2, most);
        hit.target = aim_await_step(step, world.now + 10 * SECOND);
        if (hit.target)
            inject(&hit);
    }
}

/* ---- running the faults of the plan -------------------------------------- */

static void inject(struct fault *fault)
{
    static void (*const functions[FAULT_KINDS])(struct fault *) = {
#define FAULT(NAME, function, may_last, meaning) function,
#include "tests/sim/fleet/fault.def"
#undef FAULT
    };

    functions[fault->kind](fault);
}

static void run_fault(void *argument)
{
    struct fault *fault = argument;

    task_sleep(fault->at);
    if (!task_is_killed())
        inject(fault);
}

void faults_begin(void)
{
    struct machine *nature = machine_new("nature");

    for (size_t i = 0; i < fleet.plan.fault_count; i++)
        (void)task_start(nature, run_fault, &fleet.plan.faults[i]);
}
