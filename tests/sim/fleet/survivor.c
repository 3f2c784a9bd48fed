/* SPDX-License-Identifier: Apache-2.0 */
/* A restore onto a survivor, and the return of the others; see survivor.h. */
#include "tests/sim/fleet/survivor.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "api/token.h"
#include "arbiter/node/checks.h"
#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

#define SAY(...) world_log(DETAIL_STORY, "OPERATOR", __VA_ARGS__)
#define RETRY_AFTER (500 * MS)
/* How long the two sides may take to notice each other. */
#define NOTICE_LIMIT (20 * SECOND)
/* The hosts go on to a new key this often, so both sides have a free one. */
#define KEY_LASTS (4 * SECOND)
enum { SERVERS = 3, KEYS = 512, REVISION_BUMP = 1000000 };

static struct cluster *const old = &fleet.clusters[0];
static struct server *const survivor = &fleet.servers[0];
static struct cluster restored;
static struct cluster restored_earlier; /* only with BOTH_RESTORE */
static struct hf_sim_random *generator;
static bool is_partition;    /* The lost servers run, but are cut off. */
static int64_t old_advances; /* how many are tried on the lost servers */
static bool has_missed_epochs;
static bool is_tie; /* Both restores get the same time. */
static bool is_over;
static int actors; /* the tasks that must end before the last checks */

/* ---- hosts, and what they are promised ---- */

static struct grant {
    uint64_t token;
    int64_t sent_at;
    int64_t until;
} grants[KEYS];
static uint32_t highest_epoch;
/* Requests that were sent before these times are excused. */
static int64_t may_overlap_until, may_fall_until;

static void check_grant(size_t key, struct grant grant, uint32_t epoch_before)
{
    const struct grant *last = &grants[key];
    uint32_t epoch = hf_token_epoch(grant.token);

    if (world.now < MIN(last->until, grant.until) &&
        MIN(last->sent_at, grant.sent_at) > may_overlap_until)
        verdict_fail("overlap",
                     "key %zu has holders in the epochs %" PRIu32
                     " and %" PRIu32,
                     key, hf_token_epoch(last->token), epoch);
    if (epoch < epoch_before && grant.sent_at > may_fall_until)
        verdict_fail("token", "epoch %" PRIu32 " is granted after %" PRIu32,
                     epoch, epoch_before);
    grants[key] = grant;
    highest_epoch = MAX(highest_epoch, epoch);
}

/* Try to take the current key at `server`, and keep it until its lease ends.
 * Returns the epoch of the grant, or 0. */
static uint32_t try_key(struct host *host, const struct server *server)
{
    struct machine *machine = host->machine;
    struct hf_transport *transport =
        transport_new(machine, http_client_to(host, server));
    struct hf_request request = {.kind = HF_REQUEST_ACQUIRE};
    size_t key = (size_t)(world.now / KEY_LASTS) % KEYS;
    uint32_t epoch_before = highest_epoch;
    struct grant grant = {.sent_at = world.now};

    snprintf(request.key, sizeof(request.key), "shop/jobs/%zu", key);
    (void)machine->sys.random(&machine->sys, request.in.acquire.grant,
                              sizeof(request.in.acquire.grant));
    (void)transport_call(machine, transport, &request);
    if (request.answer == HF_ANSWER_GRANTED) {
        grant.token = request.out.acquire.token;
        grant.until =
            grant.sent_at + request.out.acquire.ttl_ms * MS * 99 / 100;
        world_log(DETAIL_STORY, machine->name,
                  "gets key %zu in epoch %" PRIu32 " from %s", key,
                  hf_token_epoch(grant.token), server->machine->name);
        check_grant(key, grant, epoch_before);
        verdict->jobs++;
    }
    transport->ops->close(transport);
    hf_request_clear(&request);
    return hf_token_epoch(grant.token);
}

/* This host uses one server, and has only the arbiters to protect it. */
static void run_forgetful_host(void *argument)
{
    struct host *host = argument;

    while (!task_is_killed()) {
        host->epochs.count = 0;
        (void)try_key(host, &fleet.servers[host - fleet.hosts]);
        task_sleep(between(&host->machine->random, 0, 3 * SECOND));
    }
}

/* This host uses all servers. Not even a partition may lower its epoch. */
static void run_roaming_host(void *argument)
{
    struct host *host = argument;
    struct hf_sim_random *random = &host->machine->random;
    uint32_t seen = 0;

    while (!task_is_killed()) {
        uint32_t epoch = try_key(host, fleet_any_server(random));

        if (epoch && epoch < seen)
            verdict_fail("token", "%s goes back to epoch %" PRIu32,
                         host->machine->name, epoch);
        seen = MAX(seen, epoch);
        task_sleep(between(random, 0, 3 * SECOND));
    }
}

/* ---- the lost servers ---- */

/* Add `cuts` and `delay` to all links between the survivor and the others. */
static void impair_links(int cuts, int64_t delay)
{
    const struct machine *near[] = {survivor->machine, old->members[0].machine};
    const struct machine *far[] = {
        fleet.servers[1].machine, old->members[1].machine,
        fleet.servers[2].machine, old->members[2].machine};

    for (size_t i = 0; i < sizeof(near) / sizeof(*near); i++) {
        for (size_t j = 0; j < sizeof(far) / sizeof(*far); j++) {
            network_link(near[i], far[j])->cuts += cuts;
            network_link(far[j], near[i])->cuts += cuts;
            network_link(near[i], far[j])->delay += delay;
        }
    }
    network_retransmit();
    cluster_notice_change(old);
}

static void lose_servers(void)
{
    SAY("has lost two servers, which are %s",
        is_partition ? "only cut off" : "switched off");
    if (is_partition) {
        may_overlap_until = may_fall_until = NEVER;
        impair_links(1, 0);
        return;
    }
    for (size_t i = 1; i < SERVERS; i++) {
        server_kill(&fleet.servers[i]);
        member_stop(&old->members[i]);
        if (choose(generator, CHOICE_LOSES_DISK))
            server_wipe_disk(&fleet.servers[i]);
    }
}

static void stop_old_members(void)
{
    task_sleep(NOTICE_LIMIT);
    SAY("stops etcd on the servers that have come back");
    for (size_t i = 1; i < SERVERS; i++)
        member_stop(&old->members[i]);
}

/* Give their arbiters the new list of members, as `arbiter join` does. */
static void add_servers_again(void)
{
    SAY("adds the lost servers to the restored cluster");
    for (size_t i = 1; i < SERVERS; i++) {
        server_kill(&fleet.servers[i]);
        fleet.servers[i].only_cluster = &restored;
        server_start(&fleet.servers[i]);
    }
}

static void return_servers(void *argument)
{
    /* One arbiter may be unable to reach the survivor for longer. The other
     * must then stop the old cluster for it. */
    struct link *last_link =
        network_link(fleet.servers[2].machine, old->members[0].machine);
    int stays_cut = !old_advances && one_in(generator, 2);

    (void)argument;
    task_sleep(
        between(generator, 0, choose(generator, CHOICE_RETURN_S) * SECOND));
    SAY("sees the lost servers come back");
    last_link->cuts += stays_cut;
    if (stays_cut)
        may_overlap_until = may_fall_until = NEVER;
    impair_links(is_partition ? -1 : 0, one_in(generator, 3) ? 300 * MS : 0);
    for (size_t i = 1; !is_partition && i < SERVERS; i++) {
        member_start(&old->members[i]);
        task_sleep(between(generator, 0, 5 * SECOND));
        fleet.servers[i].lookup_time = choose(generator, CHOICE_LOOKUP_MS) * MS;
        server_start(&fleet.servers[i]);
    }
    may_overlap_until = MIN(may_overlap_until, world.now + NOTICE_LIMIT);
    may_fall_until = MIN(may_fall_until, world.now + NOTICE_LIMIT);
    task_sleep(stays_cut * 2 * NOTICE_LIMIT);
    last_link->cuts -= stays_cut;
    network_retransmit();
    if (!old_advances && one_in(generator, 2))
        stop_old_members();
    actors--;
}

/* ---- operators ---- */

static struct hf_epoch_info epoch_at(const struct server *server)
{
    struct hf_epoch_info epoch;

    while (!operator_show_epoch(server, old, &epoch))
        task_sleep(RETRY_AFTER);
    return epoch;
}

static void reopen(const struct server *server)
{
    while (epoch_at(server).sealed) {
        (void)operator_try_unwitnessed_advance(server, old);
        task_sleep(RETRY_AFTER);
    }
}

/* Somebody who does not know of the restore works on a lost server. */
static void advance_on_lost_server(void *argument)
{
    (void)argument;
    for (int64_t left = old_advances; left; left--) {
        task_sleep(between(generator, 0, 60 * SECOND));
        (void)operator_try_unwitnessed_advance(
            &fleet.servers[between(generator, 1, 2)], old);
    }
    actors--;
}

/* Fail unless lockctl doctor would show a problem in this check of `server`. */
static void expect_problem(const struct server *server, const char *check)
{
    struct hf_health health;
    bool is_reported = false;

    (void)checks_run(server->node, &health);
    for (size_t i = 0; i < health.check_count; i++)
        is_reported |= strcmp(health.checks[i].name, check) == 0 &&
                       health.checks[i].level != HF_CHECK_OK;
    hf_health_clear(&health);
    if (!is_reported)
        verdict_fail("undetected", "the check %s shows no problem on %s", check,
                     server->machine->name);
}

/* Only the other servers know the epochs that begin now. */
static void miss_epochs(void)
{
    SAY("has switched the later survivor off");
    has_missed_epochs = true;
    for (int i = 0; i < 2; i++) {
        while (!operator_try_unwitnessed_advance(&fleet.servers[1], old))
            task_sleep(RETRY_AFTER);
    }
    task_sleep(2 * KEY_LASTS);
    expect_problem(&fleet.servers[1], "members");
    may_fall_until = NEVER;
}

/* Tell `cluster` that these two servers are left out, as lockctl does. */
static void publish_left_out(struct cluster *cluster, size_t one, size_t other)
{
    char value[HF_LEFT_OUT_SIZE];

    snprintf(value, sizeof(value), "%" PRIu64 " %s,%s", cluster->id,
             old->members[one].machine->name,
             old->members[other].machine->name);
    etcd_data_change(cluster->data, "/holdfast/" HF_LEFT_OUT_KEY, value);
}

static void restore(struct etcd_data *snapshot, bool knows_others)
{
    task_sleep(between(generator, 0, 10 * SECOND));
    SAY("restores onto the survivor");
    member_secede(&old->members[0], &restored, snapshot);
    if (knows_others)
        publish_left_out(&restored, 1, 2);
    task_sleep(between(generator, 0, 10 * SECOND));
    survivor->only_cluster = &restored;
    server_start(survivor);
    reopen(survivor);
}

/* ---- the end ---- */

static void check_one_cluster_is_left(void)
{
    struct hf_epoch_info epoch;

    task_sleep(NOTICE_LIMIT);
    if (!has_missed_epochs && !old_advances && epoch_at(survivor).sealed)
        verdict_fail("refused", "the restored store is sealed without need");
    reopen(survivor);
    task_sleep(NOTICE_LIMIT);
    for (size_t i = 0; i < SERVERS; i++) {
        epoch = epoch_at(&fleet.servers[i]);
        if (epoch.sealed || epoch.store_revision < REVISION_BUMP)
            verdict_fail("undetected", "%s does not serve the restored store",
                         fleet.servers[i].machine->name);
    }
    SAY("has lost the survivor");
    server_kill(survivor);
    member_rejoin(&old->members[0], &restored);
    if (operator_show_epoch(&fleet.servers[1], old, &epoch))
        verdict_fail("undetected", "%s has gone back to the old cluster",
                     fleet.servers[1].machine->name);
}

/* ---- a restore on both sides ---- */

/* Make the data look as if it had once been restored by a clock that was years
 * ahead. Every restore of it then gets that time plus 1 ms. */
static void date_in_the_future(struct etcd_data *data)
{
    const Hf__KeyValue *record =
        etcd_data_get(data, RECORD_STORE, etcd_data_revision(data));
    char value[4096];
    int size = snprintf(
        value, sizeof(value), "{\"restored_at_ms\":4000000000000,%.*s",
        (int)record->value.len - 1, (const char *)record->value.data + 1);

    hf_assert((size_t)size < sizeof(value));
    etcd_data_change(data, RECORD_STORE, value);
}

static void restore_on_far_side(struct etcd_data *snapshot, bool knows_others)
{
    struct server *server = &fleet.servers[1];

    SAY("restores on the other side of the partition");
    server_kill(server);
    member_stop(&old->members[2]);
    member_secede(&old->members[1], &restored_earlier, snapshot);
    /* The lower id loses a tie, and the checks expect this side to lose. */
    if (is_tie)
        restored_earlier.id = 1;
    if (knows_others)
        publish_left_out(&restored_earlier, 0, 2);
    server->only_cluster = &restored_earlier;
    server_start(server);
    reopen(server);
    for (int64_t left = old_advances; left; left--)
        (void)operator_try_unwitnessed_advance(server, old);
}

static void restore_on_both_sides(struct etcd_data *snapshot)
{
    /* One side lacks the other's address if that has replaced its servers. */
    enum { NONE, EARLIER, LATER };
    int64_t unaware = between(generator, NONE, LATER);

    is_tie = choose(generator, CHOICE_SAME_TIME);
    if (is_tie)
        date_in_the_future(snapshot);
    is_partition = has_missed_epochs = true;
    lose_servers();
    restore_on_far_side(etcd_data_copy(snapshot, 0), unaware != EARLIER);
    restore(snapshot, unaware != LATER);
    task_sleep(between(generator, 0, 3 * KEY_LASTS));
    SAY("sees the partition end");
    impair_links(-1, 0);
    may_overlap_until = may_fall_until = world.now + NOTICE_LIMIT;
    task_sleep(2 * NOTICE_LIMIT);
    reopen(survivor);
    task_sleep(NOTICE_LIMIT);
    if (!epoch_at(&fleet.servers[1]).sealed)
        verdict_fail("undetected", "the earlier restore is still in service");
    expect_problem(&fleet.servers[1], "seal");
    if (unaware != LATER)
        expect_problem(survivor, "redundancy");
    member_rejoin(&old->members[1], &restored_earlier);
    member_stop(&old->members[1]);
}

/* ---- the plan ---- */

static void restore_on_one_side(struct etcd_data *snapshot)
{
    if (one_in(generator, 4))
        miss_epochs();
    lose_servers();
    actors = 2;
    (void)task_start(fleet.bob.machine, return_servers, NULL);
    (void)task_start(fleet.bob.machine, advance_on_lost_server, NULL);
    /* A restore without lockctl does not say whom it has left out. */
    restore(snapshot, one_in(generator, 2));
    while (actors)
        task_sleep(RETRY_AFTER);
}

void survivor_run(struct fault *fault)
{
    struct etcd_data *snapshot;

    generator = &fault->random;
    is_partition = choose(generator, CHOICE_PARTITION);
    old_advances = choose(generator, CHOICE_OLD_ADVANCES);
    for (size_t i = 0; i < fleet.plan.host_count; i++)
        (void)task_start(fleet.hosts[i].machine,
                         i < SERVERS ? run_forgetful_host : run_roaming_host,
                         &fleet.hosts[i]);
    task_sleep(2 * KEY_LASTS);
    snapshot = etcd_data_copy(old->data, REVISION_BUMP);
    task_sleep(between(generator, 0, 2 * KEY_LASTS));
    server_kill(survivor);
    member_stop(&old->members[0]);
    if (choose(generator, CHOICE_BOTH_RESTORE))
        restore_on_both_sides(snapshot);
    else
        restore_on_one_side(snapshot);
    if (old->members[1].outages)
        add_servers_again();
    check_one_cluster_is_left();
    is_over = true;
}

bool survivor_is_over(void)
{
    return is_over;
}
