/* SPDX-License-Identifier: Apache-2.0 */
/* An operator who acts between the steps of operations; see intervention.h. */
#include "tests/sim/fleet/intervention.h"

#include <stdio.h>

#include "tests/sim/fleet/answer.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/tap.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

#define SAY(...) world_log(DETAIL_STORY, "OPERATOR", __VA_ARGS__)
#define RETRY_AFTER (200 * MS)
/* An arbiter that has written something writes its canary within this time. */
#define CANARY_LIMIT (70 * SECOND)
enum { REVISION_BUMP = 1000000 };

static struct cluster *const cluster = &fleet.clusters[0];
static struct hf_sim_random *generator;
static struct etcd_data *first_snapshot;

/* ---- steps that the interventions share ---- */

static bool is_shown_sealed(const struct server *server)
{
    struct hf_epoch_info epoch;

    while (!operator_show_epoch(server, cluster, &epoch))
        task_sleep(RETRY_AFTER);
    return epoch.sealed;
}

static void require_seal(const struct server *server)
{
    if (!is_shown_sealed(server))
        verdict_fail("undetected", "%s has not sealed the store",
                     server->machine->name);
}

static struct server *running_server(void)
{
    struct server *server = fleet_any_server(generator);

    while (server->outages)
        server = fleet_any_server(generator);
    return server;
}

static void advance(bool is_now)
{
    if (is_now)
        promises_suspend_until(NEVER);
    while (!operator_try_advance(running_server(), cluster, is_now))
        task_sleep(RETRY_AFTER);
    if (is_now)
        promises_suspend_until(world.now);
}

static void advance_as_rival(void *server)
{
    (void)operator_try_advance(server, cluster, false);
}

static void start_rival(void)
{
    (void)task_start(fleet.bob.machine, advance_as_rival, running_server());
}

/* Let the suspended operations, and some new ones, meet the current state. */
static void let_clients_run(void)
{
    taps_resume();
    task_sleep(between(generator, 50 * MS, TAP_DELAY_MAX));
    taps_suspend_at_a_step(world.now);
}

/* A new policy rewrites the epoch record, even in a sealed store. */
static void apply_policy(void *argument)
{
    struct fault fault = {.random.state = hf_sim_random_next(generator)};

    (void)argument;
    operator_apply(&fault);
}

static void sometimes_start_apply(void)
{
    if (one_in(generator, 3))
        (void)task_start(fleet.bob.machine, apply_policy, NULL);
}

static void stop_etcd(void)
{
    for (size_t i = 0; i < cluster->member_count; i++)
        member_stop(&cluster->members[i]);
    /* No real answer outlives the connection on which it came. */
    taps_deliver_answers();
    task_sleep(100 * MS);
}

static void start_etcd_with_other_data(void)
{
    promises_note_restore();
    answers_note_restore();
    for (size_t i = 0; i < cluster->member_count; i++)
        member_start(&cluster->members[i]);
}

static void reinstall(struct server *server)
{
    server_kill(server);
    server_wipe_disk(server);
    server_start(server);
}

static void for_all_but(const struct server *spared,
                        void (*act)(struct server *))
{
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        if (&fleet.servers[i] != spared)
            act(&fleet.servers[i]);
    }
}

/* Pick an arbiter, and see to it that its state file has the current epoch. */
static struct server *pick_witness(void)
{
    struct server *witness = running_server();

    task_sleep(2 * SECOND);
    while (is_shown_sealed(witness))
        advance(true);
    task_sleep(2 * SECOND);
    return witness;
}

/* ---- interventions that lose no data ---- */

/* This rewrites the epoch record, but changes neither epoch nor seal. */
static void freeze_another_key(void)
{
    struct hf_request request = {.kind = HF_REQUEST_FREEZE,
                                 .key = "shop/other",
                                 .in.freeze.why = "a sale"};
    struct machine *machine = fleet.alice.machine;
    struct hf_transport *transport =
        transport_new(machine, http_client_to(&fleet.alice, running_server()));

    SAY("freezes %s", request.key);
    request.in.freeze.until_wall_ms = (machine_wall(machine).ns + SECOND) / MS;
    (void)transport_call(machine, transport, &request);
    transport->ops->close(transport);
    hf_request_clear(&request);
}

static void advance_at_once(void)
{
    if (one_in(generator, 3))
        start_rival();
    advance(true);
    task_sleep(TAP_DELAY_MAX);
    if (one_in(generator, 2))
        (void)is_shown_sealed(running_server());
}

static void seal_for_a_while(void)
{
    start_rival();
    task_sleep(100 * MS);
    if (one_in(generator, 2))
        (void)is_shown_sealed(running_server());
    sometimes_start_apply();
    let_clients_run();
    sometimes_start_apply();
    advance(true);
}

static void restart_arbiter(void)
{
    struct server *server = running_server();

    SAY("restarts %s", server->machine->name);
    taps_resume();
    if (one_in(generator, 4))
        server_kill(server);
    else
        server_stop(server);
    server_start(server);
    task_sleep(SECOND);
}

/* Sessions live long enough to expire only while no epoch ends. */
static void leave_alone(void)
{
    taps_resume();
    task_sleep(3 * SECOND);
}

/* ---- losses of data ---- */

/* The snapshot is so new that the suspended steps still fit its revisions. */
static void restore_latest(void)
{
    SAY("restores a snapshot of this moment");
    if (one_in(generator, 6)) {
        taps_resume();
        start_rival();
        taps_suspend_at_a_step(world.now + 30 * MS);
    }
    stop_etcd();
    cluster_restore(cluster, cluster->data, 0, false);
    start_etcd_with_other_data();
    require_seal(running_server());
    sometimes_start_apply();
    let_clients_run();
    sometimes_start_apply();
    advance(true);
}

/* Only the id of the cluster tells that this is a copy. */
static void copy_to_another_cluster(void)
{
    (void)pick_witness();
    SAY("copies the data to another cluster");
    stop_etcd();
    cluster->id += 2;
    start_etcd_with_other_data();
    require_seal(running_server());
}

static void raise_corruption_alarm(void)
{
    struct server *witness = pick_witness();

    SAY("sees the alarm CORRUPT");
    cluster->is_corrupt = true;
    task_sleep(12 * SECOND);
    cluster->is_corrupt = false;
    require_seal(witness);
}

/* The only arbiter that knows how long the lost leases last is down. */
static void restore_without_witness(void)
{
    struct server *witness = running_server();

    SAY("restores the first snapshot, without %s", witness->machine->name);
    stop_etcd();
    server_kill(witness);
    for_all_but(witness, reinstall);
    cluster_restore(cluster, first_snapshot, 0, false);
    start_etcd_with_other_data();
    require_seal(running_server());
    advance(false);
    promises_check_none_left();
}

/* Make the arbiter commit a put, by taking a key that nobody else wants. */
static bool try_to_write_through(const struct server *server)
{
    struct hf_http_client *http = http_client_to(&fleet.alice, server);
    char target[64];
    const struct hf_http_request request = {
        .method = "POST", .target = target, .body = "{}"};
    struct hf_http_call call;

    snprintf(target, sizeof(target), "/v1/locks/shop/once/%lld",
             (long long)world.now);
    http_client_ask(http, 0, &request, 5 * SECOND, &call);
    hf_buf_clear(&call.answer);
    http->ops->close(http);
    return call.status == 201;
}

/* What is left to reveal a rollback. */
enum trace { LOWER_REVISION, MISSING_COMMIT, OLDER_CANARY, OLDER_EPOCH };

static void leave_trace(const struct server *witness, enum trace trace)
{
    if (trace == OLDER_EPOCH) {
        advance(true);
        /* A full etcd takes no canary. */
        etcd_data_set_alarm(cluster->data, true);
        (void)is_shown_sealed(witness);
        return;
    }
    while (!try_to_write_through(witness))
        task_sleep(RETRY_AFTER);
    if (trace == OLDER_CANARY)
        task_sleep(CANARY_LIMIT);
}

/* The disks go back to an earlier state, with a Raft log that fits the data. */
static void roll_back(void)
{
    enum trace trace =
        (enum trace)between(generator, LOWER_REVISION, OLDER_EPOCH);
    struct server *witness = pick_witness();
    struct etcd_data *snapshot = etcd_data_copy(cluster->data, 0);
    uint64_t log_length;

    for_all_but(witness, server_kill);
    leave_trace(witness, trace);
    SAY("rolls the disks of etcd back, with trace %d", (int)trace);
    stop_etcd();
    /* Another application has written to the cluster meanwhile. */
    while (trace == MISSING_COMMIT &&
           etcd_data_revision(snapshot) < etcd_data_revision(cluster->data))
        etcd_data_change(snapshot, "/another/application", "");
    log_length = cluster->applied_index + 2 * REVISION_BUMP;
    cluster_restore(cluster, snapshot,
                    trace >= OLDER_CANARY ? REVISION_BUMP : 0, false);
    cluster->applied_index = log_length;
    etcd_data_free(snapshot);
    start_etcd_with_other_data();
    require_seal(witness);
}

/* New arbiters begin another store. One that knows the old store comes back. */
static void begin_another_store(void)
{
    struct server *witness = pick_witness();
    struct hf_epoch_info epoch;

    SAY("begins another store, without %s", witness->machine->name);
    stop_etcd();
    server_kill(witness);
    for_all_but(witness, reinstall);
    etcd_data_change(cluster->data, RECORD_STORE, NULL);
    if (one_in(generator, 2))
        etcd_data_change(cluster->data, RECORD_EPOCH, NULL);
    start_etcd_with_other_data();
    require_seal(running_server());
    (void)try_to_write_through(running_server());
    start_rival();
    advance(true);
    server_start(witness);
    task_sleep(SECOND);
    if (operator_show_epoch(witness, cluster, &epoch) && !epoch.sealed)
        verdict_fail("undetected", "%s serves another store than before",
                     witness->machine->name);
}

void interventions_run(struct hf_sim_random *random, bool (*goes_on)(void))
{
    static void (*const repeated[])(void) = {
        freeze_another_key, advance_at_once, seal_for_a_while, restore_latest,
        restore_latest,     restart_arbiter, leave_alone};
    /* One of these ends the plan, so they need not repair anything. */
    static void (*const last[])(void) = {copy_to_another_cluster,
                                         raise_corruption_alarm,
                                         restore_without_witness,
                                         begin_another_store,

                                         roll_back,
                                         roll_back,
                                         roll_back};
    void (*chosen[2])(void);

    generator = random;
    chosen[0] = PICK(generator, repeated);
    chosen[1] = one_in(generator, 2) ? chosen[0] : PICK(generator, repeated);
    /* Let all arbiters join the roster in the store record. */
    task_sleep(6 * SECOND);
    first_snapshot = etcd_data_copy(cluster->data, 0);
    for (;;) {
        taps_resume();
        task_sleep(TAP_DELAY_MAX);
        taps_suspend_at_a_step(world.now + 3 * SECOND);
        if (!goes_on())
            break;
        PICK(generator, chosen)();
    }
    PICK(generator, last)();
    etcd_data_free(first_snapshot);
}
