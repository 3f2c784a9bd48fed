/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the real arbiter on a simulated server; see server.h. */
#include "tests/sim/fleet/server.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "audit/history.h"
#include "store/batch/batch.h"
#include "store/etcd/etcd.h"
#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/dialer.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/tap.h"
#include "tests/sim/fleet/task.h"

/* The same time limits as in the real daemon. */
#define START_LIMIT (10 * SECOND)
#define DRAIN_LIMIT (5 * SECOND)
/* How long systemd waits before it restarts a unit that has failed. */
#define RESTART_AFTER (2 * SECOND)

/*
 * The files on a simulated disk are numbered. This is the number of the
 * arbiter's state file for the policy. The lower numbers are its state files
 * for the etcd clusters.
 */
enum { POLICY_FILE = CLUSTERS_MAX, REVOCATIONS_FILE };

static struct server *server_of(struct arbiter_platform *platform)
{
    return (struct server *)platform;
}

/* ---- the platform -------------------------------------------------------- */

static void answer(struct arbiter_platform *platform,
                   struct hf_exchange *exchange, int status,
                   const struct hf_http_header *headers,
                   const struct hf_buf *body, struct hf_time now)
{
    (void)platform;
    (void)now;
    if (status == 201)
        checker_grant_sent(exchange->request->path);
    http_server_answer(exchange, status, headers, body);
}

/* Nothing to do: the simulated server has no limit on its connections. */
static void mark_long_poll(struct arbiter_platform *platform,
                           struct hf_exchange *exchange, struct hf_time now)
{
    (void)platform;
    (void)exchange;
    (void)now;
}

static bool count_connection(struct arbiter_platform *platform,
                             struct hf_exchange *exchange,
                             unsigned int *counter, unsigned int most)
{
    (void)platform;
    return http_server_count(exchange, counter, most);
}

static bool is_connection_open(struct arbiter_platform *platform,
                               uint64_t connection)
{
    return http_server_is_open(&server_of(platform)->http, connection);
}

static char *unix_names(struct arbiter_platform *platform,
                        const struct hf_exchange *exchange)
{
    (void)platform;
    (void)exchange;
    return strdup("unix:0 unix:root");
}

/* In the simulator, a forwarded certificate is just the identity as text. */
static enum hf_err read_forwarded(struct arbiter_platform *platform,
                                  const char *header,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_peer *client)
{
    (void)platform;
    *client = (struct hf_peer){.kind = HF_PEER_TLS};
    snprintf(identity, HF_IDENTITY_SIZE, "%s", header);
    return strncmp(header, "cert:", strlen("cert:")) == 0 ? HF_ERR_OK
                                                          : HF_ERR_USAGE;
}

/* In the simulator, a login token is just the identity as text. */
static enum hf_err verify_login(struct arbiter_platform *platform,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error)
{
    (void)platform;
    if (strncmp(header, "oidc:", strlen("oidc:")) != 0)
        return hf_error_set(error, HF_ERR_DENIED, "the token is invalid");
    snprintf(identity, HF_IDENTITY_SIZE, "%s", header);
    return hf_buf_add_str(names, header);
}

static enum hf_err read_policy_files(struct arbiter_platform *platform,
                                     const struct hf_policy_in *sent,
                                     struct policy_document *to,
                                     struct hf_error *error)
{
    static const struct arbiter_member people[] = {
        {"cert:alice", "alice", false},
        {"cert:bob", "bob", false},
        {"cert:reader", "", true},
    };
    struct arbiter_member *members = world_alloc(sizeof(people));
    const struct hf_class *list[CLASS_KINDS];
    size_t count = 0;

    (void)sent;
    (void)error;
    memcpy(members, people, sizeof(people));
    for (size_t i = 0; i < CLASS_KINDS; i++) {
        if (&fleet.classes[i] != server_of(platform)->missing_class)
            list[count++] = &fleet.classes[i];
    }
    hf_assert(policy_document_fill(
        to, &(struct hf_core_classes){.list = list, .count = count}, members,
        sizeof(people) / sizeof(*people)));
    return HF_ERR_OK;
}

static struct arbiter_worker *start_worker(struct arbiter_platform *platform,
                                           arbiter_worker_function *function,
                                           void *argument)
{
    return disk_start_worker(&server_of(platform)->disk, function, argument);
}

static void log_line(struct arbiter_platform *platform,
                     enum arbiter_priority priority, const char *line)
{
    if (!task_is_killed())
        world_log(priority == ARBITER_INFO ? DETAIL_VERBOSE : DETAIL_STORY,
                  server_of(platform)->machine->name, "logs: %s", line);
}

static void run_checks(struct arbiter_platform *platform,
                       struct hf_health *health)
{
    (void)platform;
    for (size_t i = 0; i < fleet.plan.server_count; i++)
        hf_health_add_server(health, fleet.servers[i].machine->name, "", NULL,
                             NULL);
}

static void print_metrics(struct arbiter_platform *platform, struct hf_buf *to)
{
    (void)platform;
    (void)to;
}

static const struct arbiter_platform_ops platform_ops = {
    .answer = answer,
    .mark_long_poll = mark_long_poll,
    .count_connection = count_connection,
    .is_connection_open = is_connection_open,
    .unix_names = unix_names,
    .read_forwarded = read_forwarded,
    .verify_login = verify_login,
    .read_policy_files = read_policy_files,
    .start_worker = start_worker,
    .log = log_line,
    .print_metrics = print_metrics,
    .run_checks = run_checks,
};

/* ---- the process --------------------------------------------------------- */

static void trail_path(const struct server *server, size_t cluster,
                       const char *ending, char to[PATH_MAX])
{
    snprintf(to, PATH_MAX, "%s/%zu-%zu.trail%s", fleet.folder, server->index,
             cluster, ending);
}

static void read_settings(struct arbiter_options *options)
{
    static struct arbiter_issuer provider = {.issuer = "https://login.example",
                                             .client = "holdfast",
                                             .scope = "openid"};
    static struct arbiter_access access = {
        .issuers = &provider, .issuer_count = 1, .proxies = "cert:stranger"};
    int64_t limit = fleet.plan.has_low_limits ? 60 : 100000;

    *options = (struct arbiter_options){
        .access = &access,
        .operations.number = 2 * limit,
        .identity_connections.number = limit,
        .identity_requests.number = limit,
        .identity_sessions.number = limit,
        .identity_records.number = limit,
        .trail_days.number = 90,
        .trail_size.number = 2048,
        .is_verbose =
            fleet.plan.has_verbose_log || world.detail == DETAIL_VERBOSE,
    };
    if (fleet.plan.cluster_count > 1) {
        snprintf(options->shards.clusters, sizeof(options->shards.clusters),
                 "a,b");
        options->shards.map = fleet.map;
    }
}

/*
 * Wait up to START_LIMIT for etcd to answer, as the real daemon does before it
 * begins to listen.
 */
static void wait_for_store(struct server *server, struct hf_store *store)
{
    struct hf_store_request request = {.kind = HF_STORE_TXN};
    int64_t until = world.now + START_LIMIT;

    hf_store_submit(store, &request, machine_steady(server->machine));
    while (hf_store_next(store, machine_steady(server->machine)) != &request) {
        if (world.now >= until || task_is_killed()) {
            store->ops->cancel(store, &request);
            break;
        }
        task_wait(MIN(
            until, machine_when(server->machine, store->ops->wake_at(store))));
    }
    hf_store_request_clear(&request);
}

static enum hf_err add_shard(struct server *server, size_t index,
                             struct hf_store **etcd, struct hf_error *error)
{
    char host[64];
    const struct hf_etcd_options options = {
        .prefix = server->settings == WRONG_PREFIX ? "/other/" : NULL,
        .compact_every = {fleet.plan.compact_every},
        .host = host};
    struct cluster *cluster =
        server->only_cluster ? server->only_cluster : &fleet.clusters[index];
    char path[PATH_MAX];
    struct shard_setup setup = {.config = server->options.shards,
                                .trail_path = path};

    snprintf(host, sizeof(host), "%s.%d", server->machine->name,
             server->replacements);
    if (hf_etcd_new(&server->machine->sys, &options,
                    dialer_new(server->machine, cluster, server->index,
                               server->lookup_time),
                    disk_open(&server->disk, index), etcd, error))
        return error->code;
    if (fleet.plan.cluster_count > 1)
        snprintf(setup.config.name, sizeof(setup.config.name), "%s",
                 cluster->name);
    trail_path(server, index, "", path);
    /* Group commit lets writes overlap only under load or after a delay. */
    if (fleet.plan.is_contention && one_in(&server->machine->random, 2))
        setup.store = *etcd;
    else
        setup.store = hf_batch_wrap(*etcd);
    setup.session_key_at = hf_etcd_secret(*etcd);
    wait_for_store(server, setup.store);
    if (fleet.plan.is_contention)
        setup.store = tap_wrap(setup.store, server->machine);
    return arbiter_node_add_shard(server->node, &setup, error);
}

static enum hf_err start(struct server *server, struct hf_store **stores,
                         struct hf_error *error)
{
    struct policy_files files = {
        .state = disk_open(&server->disk, POLICY_FILE),
        .revocations = disk_open(&server->disk, REVOCATIONS_FILE),
    };

    read_settings(&server->options);
    if (arbiter_node_new(&server->platform, &server->options, true, &files,
                         &server->node, error))
        return error->code;
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        if (add_shard(server, i, &stores[i], error))
            return error->code;
    }
    return arbiter_node_start(server->node, 16000, error);
}

/*
 * Run one iteration of the arbiter's event loop. Returns the time at which the
 * next iteration is due.
 */
static int64_t turn(struct server *server, struct hf_store *const *stores)
{
    struct hf_exchange *exchange;
    struct hf_time wake_at;

    while ((exchange = http_server_next(&server->http)))
        arbiter_node_receive(server->node, exchange,
                             machine_steady(server->machine));
    wake_at = arbiter_node_step(server->node);
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        const char *notice = hf_etcd_notice(stores[i]);

        if (notice)
            log_line(&server->platform, ARBITER_WARNING, notice);
    }
    return machine_when(server->machine, wake_at);
}

/*
 * If an arbiter was down while its cluster was rebuilt, the arbiter refuses the
 * new store and tells the operator to remove a state file. Detect that case,
 * schedule the removal, and return true so that the arbiter is restarted.
 */
static bool needs_operator(struct server *server,
                           struct hf_store *const *stores)
{
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        if (hf_etcd_is_unusable(stores[i]) &&
            plan_has(&fleet.plan, FAULT_REBUILD)) {
            world_log(DETAIL_STORY, "OPERATOR", "removes a state file of %s",
                      server->machine->name);
            server->file_to_remove = &server->disk.files[i];
            return true;
        }
    }
    return false;
}

static void serve(struct server *server, struct hf_store *const *stores)
{
    int64_t exit_at = NEVER;

    http_server_open(&server->http, server->machine);
    server->http.ignores_certificates = server->settings == WRONG_IDENTITIES;
    server->is_serving = !task_is_killed();
    while (!task_is_killed() && world.now < exit_at &&
           !needs_operator(server, stores)) {
        int64_t wake_at;

        if (server->has_sigterm && server->is_serving) {
            server->is_serving = false;
            exit_at = world.now + DRAIN_LIMIT;
            arbiter_node_drain(server->node);
            http_server_drain(&server->http);
        }
        wake_at = turn(server, stores);
        if (http_server_is_drained(&server->http) &&
            arbiter_node_hand_over(server->node))
            break;
        task_wait(http_server_is_drained(&server->http)
                      ? world.now + 10 * MS
                      : MIN(wake_at, exit_at));
    }
    server->is_serving = false;
    http_server_close(&server->http);
}

/* The task of a server: run the arbiter, and restart it as systemd would. */
static void run_unit(void *argument)
{
    struct server *server = argument;

    while (!server->outages && !task_is_killed()) {
        struct hf_store *stores[CLUSTERS_MAX] = {NULL};
        struct hf_error error;
        enum hf_err err;

        server->has_sigterm = false;
        err = start(server, stores, &error);
        if (err)
            log_line(&server->platform, ARBITER_ERROR, error.text);
        else
            serve(server, stores);
        arbiter_node_close(server->node);
        if (server->file_to_remove)
            hf_buf_clear(server->file_to_remove);
        if (err || server->file_to_remove)
            task_sleep(RESTART_AFTER);
        server->file_to_remove = NULL;
    }
    server->task = NULL;
}

/* ---- the functions of server.h ------------------------------------------- */

void server_install(struct server *server, size_t index)
{
    struct hf_sim_random random = world_random("handshake", index);

    server->index = index;
    server->machine = machine_new("arbiter%zu", index + 1);
    server->machine->handshake_time = between(&random, MS, 20 * MS);
    server->platform = (struct arbiter_platform){
        &platform_ops, &server->machine->sys, 0, NULL, NULL};
    server->disk.machine = server->machine;
    server->disk.write_time = 5 * MS;
    server->disk.random = world_random("disk", index);
    server->outages = 1;
    server_start(server);
}

void server_uninstall(struct server *server)
{
    disk_wipe(&server->disk);
}

void server_kill(struct server *server)
{
    server->outages++;
    if (!server->task)
        return;
    network_hang_up(server->task);
    network_hang_up_accepted(server->machine);
    task_kill(server->task);
}

void server_stop(struct server *server)
{
    server->outages++;
    server->has_sigterm = true;
    if (server->task)
        task_wake(server->task);
}

void server_start(struct server *server)
{
    if (!--server->outages && !server->task)
        server->task = task_start(server->machine, run_unit, server);
}

void server_trim_trails(const struct server *server)
{
    char path[PATH_MAX];

    for (size_t cluster = 0; cluster < CLUSTERS_MAX; cluster++) {
        struct hf_history_trim trim = {.bytes_max = 0};
        struct hf_history *history;
        struct hf_error error;

        trail_path(server, cluster, "", path);
        if (access(path, F_OK) != 0 ||
            hf_history_open(HF_HISTORY_TRAIL, path, false, &history, &error))
            continue;
        /*
         * The error is ignored: it occurs only if another fault has damaged the
         * history file.
         */
        (void)hf_history_trim(history, &trim, &error);
        hf_history_close(history);
    }
}

void server_wipe_disk(struct server *server)
{
    static const char *const endings[] = {"", "-wal", "-shm"};
    char path[PATH_MAX];

    server->has_lost_disk = true;
    disk_wipe(&server->disk);
    for (size_t cluster = 0; cluster < CLUSTERS_MAX; cluster++) {
        for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
            trail_path(server, cluster, endings[i], path);
            (void)unlink(path);
        }
    }
}

void server_damage_trails(const struct server *server)
{
    static const char garbage[] = "this is no database any more";
    char path[PATH_MAX];

    for (size_t cluster = 0; cluster < CLUSTERS_MAX; cluster++) {
        int fd;

        trail_path(server, cluster, "", path);
        fd = open(path, O_WRONLY | O_CLOEXEC);
        if (fd < 0)
            continue;
        hf_assert(write(fd, garbage, sizeof(garbage)) == sizeof(garbage));
        (void)close(fd);
    }
}
