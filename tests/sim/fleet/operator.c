/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The actions of simulated operators; see operator.h.
 *
 * A "line" (struct line in checker.h) is one job of the workload: a command
 * line that several hosts run repeatedly under the same key. Advancing the
 * epoch ends all holds. A "move" is the procedure that puts a new shard map
 * into effect.
 */
#include "tests/sim/fleet/operator.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/job/job_move.h"
#include "tests/sim/fleet/auditor.h"
#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/once.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/workload.h"

#define SAY(...) world_log(DETAIL_STORY, "OPERATOR", __VA_ARGS__)
#define RETRY_AFTER (500 * MS)

static bool is_set_up;
static struct etcd_data *first_snapshots[CLUSTERS_MAX];
/*
 * The highest epoch seen so far. A real site stores this value outside etcd, so
 * that it survives a restore.
 */
static uint32_t highest_epoch;
/*
 * Operators coordinate with each other: at any time, at most one operator
 * freezes a key, and at most one does something that ends the holds of running
 * jobs. The only exception is the rival in operator_advance.
 */
static bool is_freezing, is_ending_holds;

/*
 * Wait until the flag `is_taken` is clear, and set it. Returns false if the
 * simulation has ended meanwhile.
 */
static bool wait_for_turn(bool *is_taken)
{
    while (*is_taken && !task_is_killed())
        task_sleep(RETRY_AFTER);
    *is_taken = true;
    return !task_is_killed();
}

/* ---- requests ------------------------------------------------------------ */

/*
 * Send `request` over `client`, close the client, and return true on success.
 * The caller clears the request.
 */
static bool call(struct machine *machine, struct hf_http_client *client,
                 struct hf_request *request)
{
    struct hf_transport *transport = transport_new(machine, client);
    bool is_done = transport_call(machine, transport, request);

    transport->ops->close(transport);
    if (!is_done)
        SAY("%s on %s fails: %s", hf_request_name(request->kind), machine->name,
            request->error.text);
    return is_done;
}

static bool call_as_root(const struct server *server,
                         struct hf_request *request)
{
    /* An advance there would start a second store, which clients cannot tell
     * from the first. */
    if (server->settings == WRONG_PREFIX)
        return false;
    return call(server->machine, http_client_local(server), request);
}

static bool call_as(const struct host *person, struct hf_request *request)
{
    return call(person->machine, http_client_new(person), request);
}

static struct hf_request request_to(const struct cluster *cluster,
                                    enum hf_request_kind kind)
{
    struct hf_request request = {.kind = kind};

    if (fleet.plan.cluster_count > 1)
        snprintf(request.cluster, sizeof(request.cluster), "%s", cluster->name);
    return request;
}

static bool apply_files(const struct server *server)
{
    struct hf_request request = {.kind = HF_REQUEST_POLICY_APPLY,
                                 .in.policy.force = true};
    bool is_done = call_as_root(server, &request);

    hf_request_clear(&request);
    return is_done;
}

/* ---- epochs -------------------------------------------------------------- */

bool operator_show_epoch(const struct server *server,
                         const struct cluster *cluster,
                         struct hf_epoch_info *epoch)
{
    struct hf_request request = request_to(cluster, HF_REQUEST_EPOCH_SHOW);
    bool is_done = call_as_root(server, &request);

    *epoch = request.out.epoch;
    hf_request_clear(&request);
    if (is_done)
        highest_epoch = MAX(highest_epoch, epoch->epoch);
    return is_done;
}

static bool advance_epoch(const struct server *server,
                          const struct cluster *cluster,
                          struct hf_advance_in in)
{
    struct hf_request request = request_to(cluster, HF_REQUEST_EPOCH_ADVANCE);
    bool is_done;

    request.in.advance = in;
    snprintf(request.in.advance.by, sizeof(request.in.advance.by), "root");
    snprintf(request.in.advance.why, sizeof(request.in.advance.why), "a drill");
    snprintf(request.in.advance.name, sizeof(request.in.advance.name), "%s",
             cluster->name);
    SAY("advances the epoch of cluster %s through %s%s", cluster->name,
        server->machine->name, in.now ? ", with --now" : "");
    is_done = call_as_root(server, &request);
    if (is_done) {
        highest_epoch = MAX(highest_epoch, request.out.epoch.epoch);
        SAY("cluster %s is in epoch %" PRIu32, cluster->name,
            request.out.epoch.epoch);
        checker_advanced(cluster, request.out.epoch.epoch, !in.now);
    }
    hf_request_clear(&request);
    return is_done;
}

bool operator_try_advance(const struct server *server,
                          const struct cluster *cluster, bool is_now)
{
    struct hf_epoch_info epoch;

    return operator_show_epoch(server, cluster, &epoch) &&
           advance_epoch(server, cluster,
                         (struct hf_advance_in){.revision = epoch.revision,
                                                .above = highest_epoch,
                                                .now = is_now});
}

bool operator_try_unwitnessed_advance(const struct server *server,
                                      const struct cluster *cluster)
{
    struct hf_epoch_info epoch;

    return operator_show_epoch(server, cluster, &epoch) &&
           advance_epoch(server, cluster,
                         (struct hf_advance_in){.revision = epoch.revision,
                                                .unwitnessed = true});
}

static void advance_until_done(struct hf_sim_random *random,
                               const struct cluster *cluster, bool is_now)
{
    while (!task_is_killed()) {
        const struct server *server = fleet_any_server(random);
        struct hf_epoch_info epoch;

        if (operator_show_epoch(server, cluster, &epoch)) {
            const struct hf_advance_in advance = {.revision = epoch.revision,
                                                  .above = highest_epoch,
                                                  .now = is_now};

            /*
             * If the cluster has lost all its data, it may look to the arbiters
             * like a new cluster. Leases from before the loss may still be in
             * use, so wait until they have expired. The real lockctl does the
             * same; see longest_ttl in lockctl-cluster(8).
             */
            if (is_set_up && !epoch.epoch && !epoch.checks.failed[0]) {
                if (server->has_lost_disk)
                    auditor_all_is_lost();
                task_sleep(fleet.classes[CLASS_DEFAULT].ttl_max_ms * MS * 101 /
                           100);
            }
            if (advance_epoch(server, cluster, advance))
                return;
        }
        task_sleep(RETRY_AFTER);
    }
}

/*
 * Tell the checker that any job may be stopped from now until
 * finish_ending_holds is called. If `may_overlap` is true, jobs that exclude
 * each other may also run at the same time.
 */
static void begin_ending_holds(bool may_overlap)
{
    paths_begin_allowance(MAY_STOP_JOBS);
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        lines[i].may_stop_until = NEVER;
        if (may_overlap)
            lines[i].may_overlap_until = NEVER;
    }
}

static void finish_ending_holds(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        lines[i].may_stop_until = world.now;
        lines[i].may_overlap_until = MIN(lines[i].may_overlap_until, world.now);
    }
    checker_disturbance();
    paths_end_allowance(MAY_STOP_JOBS);
    is_ending_holds = false;
}

/* A second operator, who makes the same advance at about the same time. */
static struct {
    struct hf_sim_random random;
    const struct cluster *cluster;
    bool is_now;
    bool is_at_work;
} rival;

static void advance_as_rival(void *argument)
{
    static const int64_t longest[] = {5 * MS, 5 * SECOND};
    int64_t most = PICK(&rival.random, longest);

    (void)argument;
    task_sleep(between(&rival.random, 0, most));
    advance_until_done(&rival.random, rival.cluster, rival.is_now);
    rival.is_at_work = false;
}

static void start_rival(struct hf_sim_random *random,
                        const struct cluster *cluster, bool is_now)
{
    rival.random.state = hf_sim_random_next(random);
    rival.cluster = cluster;
    rival.is_now = is_now;
    rival.is_at_work = true;
    (void)task_start(fleet.bob.machine, advance_as_rival, NULL);
}

void operator_advance(struct fault *fault)
{
    const struct cluster *cluster = fleet_any_cluster(&fault->random);
    bool is_now = choose(&fault->random, CHOICE_ADVANCE_NOW);

    if (!wait_for_turn(&is_ending_holds))
        return;
    begin_ending_holds(is_now);
    if (is_now)
        promises_suspend_until(NEVER);
    if (one_in(&fault->random, 2))
        start_rival(&fault->random, cluster, is_now);
    advance_until_done(&fault->random, cluster, is_now);
    while (rival.is_at_work && !task_is_killed())
        task_sleep(RETRY_AFTER);
    if (is_now)
        promises_suspend_until(world.now);
    finish_ending_holds();
}

/* ---- moves --------------------------------------------------------------- */

/*
 * The state of one cluster, as `lockctl cluster move` reads it before each
 * step.
 */
struct cluster_view {
    const struct cluster *cluster;
    struct hf_epoch_info epoch;
    struct hf_map_record record;
};

static bool read_cluster(const struct server *server,
                         const struct cluster *cluster,
                         struct cluster_view *view)
{
    struct hf_request request = request_to(cluster, HF_REQUEST_MAP_SHOW);
    bool is_done = operator_show_epoch(server, cluster, &view->epoch) &&
                   call_as_root(server, &request) &&
                   request.out.maps.items->revision == view->epoch.revision;

    view->cluster = cluster;
    if (is_done)
        view->record = request.out.maps.items->record;
    hf_request_clear(&request);
    return is_done;
}

static bool is_moving(const struct cluster_view *view)
{
    return !hf_map_is_empty(&view->record.next);
}

static bool gains_keys(const struct cluster_view *view)
{
    if (hf_map_is_empty(&view->record.map))
        return hf_map_uses(&fleet.map, view->cluster->name);
    return hf_map_gains(&view->record.map, &fleet.map, view->cluster->name);
}

static bool is_drained(const struct server *server,
                       const struct cluster_view *view)
{
    struct hf_request request = request_to(view->cluster, HF_REQUEST_LIST);
    const struct hf_records *records = &request.out.records;
    bool is_free;

    request.in.list.limit = 100;
    is_free = call_as_root(server, &request) && !records->more;
    for (size_t i = 0; i < records->info_count; i++) {
        if (gains_keys(view) || !hf_map_owns(&fleet.map, view->cluster->name,
                                             records->infos[i].key))
            is_free = false;
    }
    hf_request_clear(&request);
    return is_free;
}

static bool call_for_jobs(void *context, struct hf_request *request)
{
    const struct server *const *server = context;

    return call_as_root(*server, request);
}

static bool move_jobs(const struct server *server,
                      const struct cluster_view *view)
{
    const struct hf_map_config config = {.clusters = "a,b", .map = fleet.map};

    return hf_jobs_move_out(&config, view->cluster->name, call_for_jobs,
                            &server);
}

static void write_map(const struct server *server,
                      const struct cluster_view *view, bool finishes)
{
    struct hf_request request = request_to(view->cluster, HF_REQUEST_MAP_MOVE);

    request.in.step = (struct hf_map_step){.revision = view->epoch.revision,
                                           .finish = finishes,
                                           .gains = gains_keys(view)};
    SAY("%s the move in cluster %s", finishes ? "finishes" : "begins",
        view->cluster->name);
    (void)call_as_root(server, &request);
    hf_request_clear(&request);
}

static void finish_move(const struct server *server,
                        const struct cluster_view *view,
                        const struct cluster_view *other)
{
    if (!view->epoch.sealed &&
        (!gains_keys(view) || view->epoch.epoch > other->record.epoch))
        write_map(server, view, true);
    else
        (void)advance_epoch(
            server, view->cluster,
            (struct hf_advance_in){.revision = view->epoch.revision,
                                   .above = other->record.epoch,
                                   .now = true});
}

/*
 * Perform the next step of moving keys between clusters, as
 * cmd/lockctl/cluster/move.c does. Returns true if no step is left.
 */
static bool take_step_of_move(const struct server *server)
{
    struct cluster_view views[2];

    for (size_t i = 0; i < 2; i++) {
        if (!read_cluster(server, &fleet.clusters[i], &views[i]))
            return false;
    }
    for (size_t i = 0; i < 2; i++) {
        if (!is_moving(&views[i]) &&
            !hf_map_is_same(&views[i].record.map, &fleet.map)) {
            write_map(server, &views[i], false);
            return false;
        }
    }
    for (size_t i = 0; i < 2; i++) {
        if (is_moving(&views[i]) &&
            !(is_drained(server, &views[i]) && move_jobs(server, &views[i])))
            return false;
    }
    for (size_t i = 0; i < 2; i++) {
        if (is_moving(&views[i])) {
            finish_move(server, &views[i], &views[1 - i]);
            return false;
        }
    }
    return true;
}

/*
 * Return true if the arbiter runs with the current shard map. Otherwise restart
 * it, so that it reads the map, and return false.
 */
static bool has_new_map(struct server *server)
{
    if (hf_map_is_same(&server->options.shards.map, &fleet.map))
        return true;
    if (server->task && !server->has_sigterm) {
        SAY("restarts %s with the new map", server->machine->name);
        server_stop(server);
        server_start(server);
        paths_changed(server->machine, NULL);
    }
    return false;
}

static void move_until_done(struct hf_sim_random *random)
{
    struct server *server = fleet_any_server(random);

    while (!task_is_killed() &&
           !(has_new_map(server) && take_step_of_move(server))) {
        task_sleep(RETRY_AFTER);
        if (one_in(random, 20))
            server = fleet_any_server(random);
    }
    for (size_t i = 0; i < fleet.plan.server_count && !task_is_killed(); i++) {
        if (!has_new_map(&fleet.servers[i]))
            task_sleep(between(random, SECOND, 10 * SECOND));
    }
}

void operator_move(struct fault *fault)
{
    static const char *const maps[] = {"a", "a,b", "b"};
    int64_t choice = between(&fault->random, 0, 2);

    if (fleet.plan.cluster_count < 2 || !wait_for_turn(&is_ending_holds))
        return;
    if (strcmp(fleet.map.coord, maps[choice]) == 0)
        choice = (choice + 1) % 3;
    SAY("moves the keys from [%s] to [%s]", fleet.map.coord, maps[choice]);
    snprintf(fleet.map.coord, sizeof(fleet.map.coord), "%s", maps[choice]);
    begin_ending_holds(false);
    move_until_done(&fault->random);
    finish_ending_holds();
}

/* ---- disasters ---------------------------------------------------------- */

/*
 * Kill one arbiter while restore() stops etcd, sometimes wipe the arbiter's
 * disk, and restart the arbiter after a random delay. Such a joint failure is
 * realistic, because arbiters usually run on the same servers as etcd.
 */
static void crash_server_with_etcd(void *argument)
{
    struct server *server = argument;
    struct hf_sim_random *random = &server->machine->random;
    bool loses_disk = choose(random, CHOICE_LOSES_DISK);

    SAY("has lost %s too%s", server->machine->name,
        loses_disk ? ", and its disk" : "");
    server_kill(server);
    if (loses_disk)
        server_wipe_disk(server);
    paths_changed(server->machine, NULL);
    task_sleep(between(random, SECOND, 15 * SECOND));
    if (!task_is_killed())
        server_start(server);
}

static void replace_data(struct fault *fault, struct cluster *cluster,
                         const struct etcd_data *snapshot)
{
    int64_t bump = one_in(&fault->random, 2) ? 1000000 : 0;
    bool is_renamed = one_in(&fault->random, 2);

    SAY("stops cluster %s, and restores it%s%s", cluster->name,
        bump ? " with --bump-revision" : "",
        is_renamed ? " under a new token" : "");
    for (size_t i = 0; i < cluster->member_count; i++)
        member_stop(&cluster->members[i]);
    cluster_notice_change(cluster);
    task_sleep(between(&fault->random, 100 * MS, 5 * SECOND));
    if (task_is_killed())
        return;
    cluster_restore(cluster, snapshot, bump, is_renamed);
    promises_note_restore();
    for (size_t i = 0; i < cluster->member_count; i++)
        member_start(&cluster->members[i]);
    cluster_notice_change(cluster);
}

/*
 * The policy that has put an omitted class back may have existed only in etcd
 * and on disks that are lost. So repeat it, as docs/disasters.md says.
 */
static void repeat_lost_policy(struct hf_sim_random *random)
{
    bool is_disk_lost = false;

    for (size_t i = 0; i < fleet.plan.server_count; i++)
        is_disk_lost |= fleet.servers[i].has_lost_disk;
    if (!is_disk_lost || !plan_has(&fleet.plan, FAULT_OMIT_CLASS))
        return;
    SAY("applies the policy again");
    while (!task_is_killed() && !apply_files(fleet_any_server(random)))
        task_sleep(4 * RETRY_AFTER);
}

/*
 * Restore `snapshot` and advance the epoch. The snapshot may have an old shard
 * map or none, so a fleet with two clusters also needs a move afterwards.
 */
static void restore(struct fault *fault, struct cluster *cluster,
                    const struct etcd_data *snapshot)
{
    bool hits_servers = choose(&fault->random, CHOICE_JOINT_CRASH);

    begin_ending_holds(false);
    once_may_forget_until(NEVER);
    if (task_is_killed())
        return;
    for (size_t i = 0; hits_servers && i < fleet.plan.server_count; i++)
        (void)task_start(fleet.alice.machine, crash_server_with_etcd,
                         &fleet.servers[i]);
    replace_data(fault, cluster, snapshot);
    advance_until_done(&fault->random, cluster, false);
    if (fleet.plan.cluster_count > 1)
        move_until_done(&fault->random);
    repeat_lost_policy(&fault->random);
    once_may_forget_until(world.now);
    finish_ending_holds();
}

/*
 * Restore one of two snapshots: either the one taken before the first job, or
 * one that is taken now and restored after the duration of the fault.
 */
void operator_restore(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);
    struct etcd_data *snapshot;

    if (!wait_for_turn(&is_ending_holds))
        return;
    if (choose(&fault->random, CHOICE_FIRST_SNAPSHOT)) {
        SAY("has only the first snapshot of cluster %s", cluster->name);
        restore(fault, cluster, first_snapshots[cluster - fleet.clusters]);
        return;
    }
    SAY("takes a snapshot of cluster %s", cluster->name);
    snapshot = etcd_data_copy(cluster->data, 0);
    task_sleep(fault->duration);
    restore(fault, cluster, snapshot);
    etcd_data_free(snapshot);
}

void operator_rebuild(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);
    struct etcd_data *nothing;

    if (!wait_for_turn(&is_ending_holds))
        return;
    SAY("has no snapshot of cluster %s", cluster->name);
    nothing = etcd_data_new();
    restore(fault, cluster, nothing);
    etcd_data_free(nothing);
}

/*
 * Simulate etcd's alarm CORRUPT, and its repair. No hold in a corrupt cluster
 * can be trusted, so the operator then ends all holds by advancing the epoch.
 */
void operator_repair(struct fault *fault)
{
    struct cluster *cluster = fleet_any_cluster(&fault->random);

    if (!wait_for_turn(&is_ending_holds))
        return;
    SAY("sees the alarm CORRUPT in cluster %s", cluster->name);
    begin_ending_holds(false);
    cluster->is_corrupt = true;
    paths_changed(cluster->members[0].machine, NULL);
    task_sleep(fault->duration);
    SAY("has mended cluster %s", cluster->name);
    cluster->is_corrupt = false;
    paths_changed(cluster->members[0].machine, NULL);
    advance_until_done(&fault->random, cluster, false);
    finish_ending_holds();
}

/* ---- setting up ---------------------------------------------------------- */

static void set_up(void *argument)
{
    struct hf_sim_random random = world_random("set-up", 0);

    (void)argument;
    task_sleep(2 * SECOND);
    for (size_t i = 0; i < fleet.plan.cluster_count; i++)
        advance_until_done(&random, &fleet.clusters[i], false);
    if (fleet.plan.cluster_count > 1)
        move_until_done(&random);
    for (size_t i = 0; i < fleet.plan.cluster_count; i++)
        first_snapshots[i] = etcd_data_copy(fleet.clusters[i].data, 0);
    is_set_up = true;
}

void operator_set_up(void)
{
    (void)task_start(fleet.alice.machine, set_up, NULL);
}

bool operator_has_set_up(void)
{
    return is_set_up;
}

/* ---- the policy ---------------------------------------------------------- */

void operator_apply(struct fault *fault)
{
    static int version;
    struct hf_class *named = &fleet.classes[CLASS_NAMED];
    const struct server *server = fleet_any_server(&fault->random);
    struct hf_request request = {.kind = HF_REQUEST_POLICY_APPLY,
                                 .in.policy.force = true};

    version++;
    request.in.policy.dry_run = one_in(&fault->random, 8);
    if (one_in(&fault->random, 4))
        fleet.classes[CLASS_DEFAULT].quota[HF_QUOTA_HOLDS] = 1000 + version;
    else
        snprintf(named->key, sizeof(named->key), "site/v%d/{command path}",
                 version);
    SAY("applies a policy with the key %s through %s", named->key,
        server->machine->name);
    paths_begin_allowance(MAY_REFUSE);
    if (call_as_root(server, &request))
        SAY("the policy is applied, as version %" PRIu64,
            request.out.policy.version);
    paths_end_allowance(MAY_REFUSE);
    hf_request_clear(&request);
}

void operator_omit_class(struct fault *fault)
{
    static const int64_t classes[] = {CLASS_FENCED, CLASS_OPEN, CLASS_ONCE};
    enum class_kind class = (enum class_kind)PICK(&fault->random, classes);
    struct server *server = fleet_any_server(&fault->random);

    if (!wait_for_turn(&is_ending_holds))
        return;
    SAY("applies a policy without the class %s through %s",
        fleet.classes[class].name, server->machine->name);
    paths_begin_allowance(MAY_REFUSE);
    server->missing_class = &fleet.classes[class];
    if (apply_files(server)) {
        /* Another apply may have brought the class back already. */
        if (!plan_has(&fleet.plan, FAULT_APPLY))
            checker_class_removed(class);
        task_sleep(fault->duration);
    }
    server->missing_class = NULL;
    SAY("puts the class %s back", fleet.classes[class].name);
    while (!task_is_killed() && !apply_files(server))
        task_sleep(4 * RETRY_AFTER);
    paths_end_allowance(MAY_REFUSE);
    is_ending_holds = false;
}

void operator_revoke(struct fault *fault)
{
    struct host *host = fleet_any_host(&fault->random);
    struct hf_request request = {.kind = HF_REQUEST_REVOKE};

    snprintf(request.in.policy.identity, sizeof(request.in.policy.identity),
             "cert:%s", host->machine->name);
    SAY("revokes %s", host->machine->name);
    host->is_revoked = true;
    paths_changed(host->machine, NULL);
    (void)call_as_root(fleet_any_server(&fault->random), &request);
    checker_disturbance();
    hf_request_clear(&request);
    /* The guide then has the operator look for the host's join token. */
    request = (struct hf_request){.kind = HF_REQUEST_HOST_LIST};
    (void)call_as_root(fleet_any_server(&fault->random), &request);
    hf_request_clear(&request);
    request = (struct hf_request){.kind = HF_REQUEST_JOIN_TOKEN_LIST};
    (void)call_as_root(fleet_any_server(&fault->random), &request);
    hf_request_clear(&request);
}

/* ---- freezes and forced releases ----------------------------------------- */

/*
 * Tell the checker that the key of `line` is frozen, and so may be refused to
 * everybody, until the time `until`. If the line's class is CLASS_NAMED, the
 * operator freezes a prefix that all keys of that class share. So in that case,
 * record the freeze for every line of the class.
 */
static void note_freeze(const struct line *line, int64_t until)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        if (&lines[i] == line || (line->plan->class == CLASS_NAMED &&
                                  lines[i].plan->class == CLASS_NAMED))
            lines[i].frozen_until = until;
    }
}

void operator_freeze(struct fault *fault)
{
    struct hf_request request = {.kind = HF_REQUEST_FREEZE};
    bool thaws = one_in(&fault->random, 2);
    int64_t span = thaws ? 3600 * SECOND : fault->duration + SECOND;
    const struct line *line;
    int64_t before, until;
    bool is_sure;

    if (!fleet.plan.line_count || !wait_for_turn(&is_freezing))
        return;
    line =
        &lines[between(&fault->random, 0, (int64_t)fleet.plan.line_count - 1)];
    before = line->frozen_until;
    until = plan_has(&fleet.plan, FAULT_CLOCK_STEP) ? NEVER
                                                    : world.now + span + SECOND;
    snprintf(request.key, sizeof(request.key), "%s",
             line->plan->class == CLASS_NAMED ? "site" : line->key);
    snprintf(request.in.freeze.why, sizeof(request.in.freeze.why), "a sale");
    request.in.freeze.until_wall_ms =
        (machine_wall(fleet.alice.machine).ns + span) / MS;
    SAY("freezes %s", request.key);
    note_freeze(line, MAX(before, until));
    is_sure = call_as(&fleet.alice, &request) &&
              !plan_has(&fleet.plan, FAULT_RESTORE);
    hf_request_clear(&request);
    task_sleep(fault->duration);
    if (thaws && !task_is_killed()) {
        SAY("thaws %s", request.key);
        request.kind = HF_REQUEST_THAW;
        if (call_as(&fleet.alice, &request) && is_sure)
            note_freeze(line, MAX(before, world.now));
        hf_request_clear(&request);
    }
    is_freezing = false;
}

/*
 * Request a forced release as alice, and approve it as bob. Returns false if
 * the approval has failed, in which case it may still take effect later.
 */
static bool force(const char *key, uint64_t token)
{
    struct hf_request ask = {
        .kind = HF_REQUEST_FORCE,
        .in.force = {.token = token, .reason = "it hangs"}};
    struct hf_request approve = {.kind = HF_REQUEST_APPROVE};
    bool is_settled = true;

    snprintf(ask.key, sizeof(ask.key), "%s", key);
    snprintf(approve.key, sizeof(approve.key), "%s", key);
    if (call_as(&fleet.alice, &ask) && ask.out.forces.count) {
        snprintf(approve.in.force.id, sizeof(approve.in.force.id), "%s",
                 ask.out.forces.items->approval.id);
        snprintf(approve.in.force.digits, sizeof(approve.in.force.digits),
                 "%06u", (unsigned)(token % 1000000));
        is_settled = call_as(&fleet.bob, &approve);
        if (is_settled)
            SAY("the release of %s is approved", approve.key);
    }
    hf_request_clear(&ask);
    hf_request_clear(&approve);
    return is_settled;
}

void operator_force(struct fault *fault)
{
    const struct run *run;
    struct line *line;

    if (!wait_for_turn(&is_ending_holds))
        return;
    run = workload_pick(&fault->random, false);
    if (run && run->token && run->line->plan->class != CLASS_NAMED) {
        line = run->line;
        SAY("asks to force the release of %s", run->name);
        /*
         * If the job's class uses fencing tokens, a forced release ends the
         * hold before the job has stopped, so that job may overlap with the
         * next one. In any other class the hold lasts until the job has
         * stopped, and jobs must not overlap.
         */
        if (line->plan->class == CLASS_FENCED)
            line->may_overlap_until = NEVER;
        line->may_stop_until = NEVER;
        if (force(run->key, run->token))
            line->may_overlap_until = MIN(line->may_overlap_until, world.now);
        line->may_stop_until = world.now;
        checker_disturbance();
    }
    is_ending_holds = false;
}
