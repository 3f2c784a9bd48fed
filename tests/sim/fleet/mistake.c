/* SPDX-License-Identifier: Apache-2.0 */
/* Misconfigured and replaced servers; see mistake.h. */
#include "tests/sim/fleet/mistake.h"

#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/task.h"

#define SAY(...) world_log(DETAIL_STORY, "OPERATOR", __VA_ARGS__)
/* How long the service must have worked before the next server is changed. */
#define WATCH_FOR (15 * SECOND)

static bool is_turn_taken;

/* Returns false if the simulation has ended before it was our turn. */
static bool begin_turn(void)
{
    while (is_turn_taken && !task_is_killed())
        task_sleep(SECOND);
    is_turn_taken = true;
    return !task_is_killed();
}

static void end_turn(void)
{
    int64_t until = world.now + WATCH_FOR;

    while (world.now < until && !task_is_killed()) {
        task_sleep(100 * MS);
        if (!paths_has_working_server())
            until = world.now + WATCH_FOR;
    }
    is_turn_taken = false;
}

static void note_change(const struct machine *machine)
{
    paths_changed(machine, NULL);
    checker_disturbance();
}

/* Pick a member that its cluster can do without, or return NULL. */
static struct member *spare_member(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);

    if (cluster->member_count < MEMBERS_MAX)
        return NULL;
    return &cluster->members[between(&fault->random, 0, MEMBERS_MAX - 1)];
}

static void restart_with(struct server *server, enum settings settings,
                         bool loses_disk)
{
    server_kill(server);
    if (loses_disk)
        server_wipe_disk(server);
    server->settings = settings;
    note_change(server->machine);
    server_start(server);
}

void mistake_odd_arbiter(struct fault *fault)
{
    struct server *server = fleet_any_server(&fault->random);
    enum settings settings =
        (enum settings)choose(&fault->random, CHOICE_SETTINGS);
    bool is_reinstalled = choose(&fault->random, CHOICE_REINSTALLED);

    if (!begin_turn())
        return;
    SAY("%s %s with a wrong %s", is_reinstalled ? "reinstalls" : "restarts",
        server->machine->name,
        settings == WRONG_PREFIX ? "prefix" : "way to identify clients");
    restart_with(server, settings, is_reinstalled);
    task_sleep(fault->duration);
    if (task_is_killed())
        return;
    SAY("corrects the settings of %s", server->machine->name);
    restart_with(server, RIGHT_SETTINGS, false);
    end_turn();
}

void mistake_odd_member(struct fault *fault)
{
    static struct cluster stray;
    struct member *member = spare_member(fault);
    bool is_empty = choose(&fault->random, CHOICE_REINSTALLED);

    if (!member || !begin_turn())
        return;
    SAY("starts %s as a cluster of its own, %s", member->machine->name,
        is_empty ? "without data" : "from a snapshot");
    member_secede(member, &stray,
                  is_empty ? etcd_data_new()
                           : etcd_data_copy(member->cluster->data, 0));
    note_change(member->machine);
    task_sleep(fault->duration);
    member_rejoin(member, &stray);
    if (task_is_killed())
        return;
    SAY("has returned %s to its cluster", member->machine->name);
    note_change(member->machine);
    end_turn();
}

void mistake_replace_server(struct fault *fault)
{
    struct server *server = fleet_any_server(&fault->random);
    struct member *member = spare_member(fault);

    if (!begin_turn())
        return;
    SAY("removes %s", server->machine->name);
    server_kill(server);
    server_wipe_disk(server);
    server->replacements++;
    note_change(server->machine);
    if (member) {
        SAY("removes %s", member->machine->name);
        member_stop(member);
        note_change(member->machine);
    }
    task_sleep(fault->duration);
    if (task_is_killed())
        return;
    SAY("adds a new server in place of %s", server->machine->name);
    if (member) {
        member->id = hf_sim_random_next(&fault->random) | 1;
        member_start(member);
        note_change(member->machine);
    }
    server_start(server);
    end_turn();
}
