/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the store and the sockets, runs the loop, and obeys signals. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "arbiter/net/tls.h"
#include "arbiter/paths.h"
#include "arbiter/store.h"

/* OPS_MAX: beyond --operations, room for renewals and releases. */
enum { OPS_MAX = 1000000, FILES_RESERVE = 64 };
#define ANSWER_LIMIT hf_span_ms(10000)
/* As long as a call to etcd may take: a late answer still saves a job. */
#define RENEW_LIMIT hf_span_ms(30000)
/* Clients have this time to read their last answers. */
#define DRAIN_LIMIT hf_span_ms(5000)

/* ---- start --------------------------------------------------------------- */

static enum hf_err start_service(struct arbiter *arbiter,
                                 struct arbiter_shard *shard,
                                 struct hf_store *store, struct hf_error *error)
{
    struct hf_core_options options = {
        .traits = store->traits,
        .answer_limit = ANSWER_LIMIT,
        .renew_limit = RENEW_LIMIT,
        .ops_max = OPS_MAX,
        .is_shared = true,
        .map = arbiter->has_cluster ? &shard->config : NULL,
    };
    enum hf_err err = arbiter_store_secret(arbiter->has_cluster, store,
                                           arbiter->sys, &options, error);

    if (!err) {
        shard->service =
            hf_service_new(store, &arbiter->classes.known, &options);
        if (shard->service)
            return HF_ERR_OK;
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    store->ops->close(store);
    return err;
}

static enum hf_err start_shards(struct arbiter *arbiter,
                                const struct arbiter_options *options,
                                int64_t ttl_max_ms, struct hf_error *error)
{
    const char *names = options->shards.clusters;

    arbiter->shards =
        calloc(*names ? HF_CLUSTERS_MAX : 1, sizeof(*arbiter->shards));
    if (!arbiter->shards)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    do {
        struct arbiter_shard *shard = &arbiter->shards[arbiter->shard_count];
        struct arbiter_options own = *options;
        char *name = own.shards.name;
        struct hf_store *store;

        if (hf_map_next(&names, name, HF_CLUSTER_NAME_SIZE)) {
            own.store = options->stores[arbiter->shard_count];
            (void)snprintf(shard->label, sizeof(shard->label),
                           "cluster %s: ", name);
        }
        shard->config = own.shards;
        if (arbiter_store_open(arbiter->sys, &own, ttl_max_ms, &store, error) ||
            start_service(arbiter, shard, store, error))
            return *name ? hf_error_wrap(error, "cluster %s", name)
                         : error->code;
        arbiter->shard_count++;
        if (arbiter_trail_open(shard, &own, error))
            return error->code;
    } while (*names);
    return HF_ERR_OK;
}

/* Each connection needs a descriptor. Returns how many there may be. */
static unsigned int allow_connections(int64_t wanted)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return (unsigned int)wanted;
    if (files.rlim_cur < files.rlim_max) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
        (void)getrlimit(RLIMIT_NOFILE, &files);
    }
    if (files.rlim_cur >= (rlim_t)wanted + FILES_RESERVE)
        return (unsigned int)wanted;
    wanted = files.rlim_cur > 2 * FILES_RESERVE
                 ? (int64_t)files.rlim_cur - FILES_RESERVE
                 : FILES_RESERVE;
    arbiter_log(ARBITER_WARNING,
                "only %" PRId64 " clients can be connected, because this "
                "process may open %ju files; see LimitNOFILE= in "
                "systemd.exec(5)",
                wanted, (uintmax_t)files.rlim_cur);
    return (unsigned int)wanted;
}

static void set_limits(struct arbiter_admission *to,
                       const struct arbiter_options *options,
                       unsigned int connections)
{
    to->operations_max = (size_t)options->operations.number;
    to->connections = (struct arbiter_limit){
        "connections", (unsigned int)MIN(options->identity_connections.number,
                                         connections / 4)};
    to->requests = (struct arbiter_limit){
        "requests", (unsigned int)options->identity_requests.number};
    to->used[USAGE_SESSIONS] = (struct arbiter_limit){
        "sessions", (unsigned int)options->identity_sessions.number};
    to->used[USAGE_RECORDS] = to->used[USAGE_RESULTS] = (struct arbiter_limit){
        "records", (unsigned int)options->identity_records.number};
}

static enum hf_err start(struct arbiter *arbiter,
                         const struct arbiter_options *options,
                         struct hf_error *error)
{
    struct hf_server_options limits;
    int64_t ttl_max_ms;
    enum hf_err err = arbiter_policy_open(arbiter, &ttl_max_ms, error);

    if (!err)
        err = start_shards(arbiter, options, ttl_max_ms, error);
    if (err)
        return err;
    hf_server_options_init(&limits);
    limits.limits.body_bytes_max = HF_WIRE_REQUEST_MAX;
    limits.connections_max = allow_connections(options->connections.number);
    limits.connections_reserve = limits.connections_max / 10;
    set_limits(&arbiter->admission, options, limits.connections_max);
    admission_init(arbiter);
    err = hf_server_new(&limits, &arbiter->server, error);
    if (!err)
        err = arbiter_listen(arbiter->server, hf_server_handed(), options,
                             &arbiter->tls, error);
    if (!err && !arbiter->has_cluster)
        arbiter_store_mark_used(options);
    return err;
}

/* ---- signals ------------------------------------------------------------- */

static int take_signals(void)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    (void)sigaction(SIGPIPE, &ignore, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void report_reload(struct arbiter *arbiter, const char *what,
                          enum hf_err err, const struct hf_error *error)
{
    arbiter->metrics.reloads++;
    if (!err) {
        arbiter_log(ARBITER_NOTICE, "reloaded the %s", what);
        return;
    }
    arbiter->metrics.failures++;
    arbiter_log(ARBITER_ERROR, "kept the old %s: %s", what, error->text);
}

/* Read classes and certificates again. If a file is wrong, all of its kind stay
 * as they were. */
static void reload(struct arbiter *arbiter, const struct arbiter_notify *notify)
{
    const char *changed = arbiter_config_changed(arbiter->options);
    struct hf_error error;
    char state[64];

    (void)snprintf(state, sizeof(state), "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
                   arbiter->now.ns / 1000);
    arbiter_notify(notify, state);
    if (arbiter->has_cluster)
        arbiter_log(ARBITER_NOTICE, "a reload leaves the classes as they are; "
                                    "use lockctl policy apply");
    else
        report_reload(arbiter, "classes",
                      arbiter_policy_reload(arbiter, &error), &error);
    if (arbiter->tls)
        report_reload(arbiter, "certificates",
                      hf_tls_reload(arbiter->tls, &error), &error);
    for (size_t i = 0; arbiter->has_cluster && i < arbiter->shard_count; i++) {
        struct hf_store *store = hf_service_store(arbiter->shards[i].service);

        report_reload(arbiter, "credentials for etcd",
                      arbiter_cluster_reload(store, &error), &error);
    }
    if (changed)
        arbiter_log(ARBITER_WARNING,
                    "%s has changed: settings other than persons and readers "
                    "need a restart",
                    changed);
    arbiter->expiry.warned = 0;
    arbiter_notify(notify, "READY=1");
}

static void obey(struct arbiter *arbiter, int signals,
                 const struct arbiter_notify *notify)
{
    struct signalfd_siginfo got;

    while (read(signals, &got, sizeof(got)) == sizeof(got)) {
        if (got.ssi_signo == SIGHUP) {
            reload(arbiter, notify);
        } else if (!arbiter->is_draining) {
            arbiter_log(ARBITER_NOTICE, "stopping");
            arbiter_notify(notify, "STOPPING=1");
            arbiter->is_draining = true;
            hf_server_drain(arbiter->server, arbiter->now);
        }
    }
}

/* ---- the loop ------------------------------------------------------------ */

/* With --verbose: what the lock service has decided, and why. */
static void log_trace(const struct arbiter *arbiter,
                      const struct arbiter_shard *shard)
{
    const char *line =
        arbiter->options->is_verbose ? hf_service_trace(shard->service) : NULL;

    while (line && *line) {
        int size = (int)strcspn(line, "\n");

        arbiter_log(ARBITER_INFO, "%s%.*s", shard->label, size, line);
        line += size + 1;
    }
}

/* Returns when its probe is due. */
static struct hf_time turn_shard(struct arbiter *arbiter,
                                 struct arbiter_shard *shard)
{
    struct hf_request *request;

    arbiter_probe_tick(arbiter, shard);
    arbiter_trail_tick(arbiter, shard);
    while ((request =
                hf_service_next(shard->service, arbiter->now, arbiter->wall)))
        if (!arbiter_probe_answered(arbiter, shard, request) &&
            !arbiter_trail_take(shard->trail, request))
            arbiter_answered(arbiter, request);
    log_trace(arbiter, shard);
    arbiter_store_notice(arbiter->has_cluster, shard->label,
                         hf_service_store(shard->service));
    return hf_time_min(arbiter_trail_wake_at(shard->trail),
                       shard->probe.is_asked ? HF_TIME_NEVER
                                             : shard->probe.next_at);
}

static void turn(struct arbiter *arbiter, struct hf_time *wake_at)
{
    struct hf_exchange *exchange;

    arbiter->now = arbiter->sys->steady(arbiter->sys);
    arbiter->wall = arbiter->sys->wall(arbiter->sys);
    arbiter_expiry_tick(arbiter);
    while ((exchange = hf_server_next(arbiter->server, arbiter->now))) {
        if (exchange->news == HF_EXCHANGE_REQUEST)
            admission_enqueue(arbiter, exchange);
        else
            arbiter_gone(arbiter, exchange);
    }
    /* We may have been paused. A lease that counts from before its request
     * was sent would end before the deadline of its holder. */
    arbiter->now = arbiter->sys->steady(arbiter->sys);
    admission_serve(arbiter);
    arbiter_tick(arbiter);
    *wake_at = HF_TIME_NEVER;
    for (size_t i = 0; i < arbiter->shard_count; i++)
        *wake_at =
            hf_time_min(*wake_at, turn_shard(arbiter, &arbiter->shards[i]));
    *wake_at = hf_time_min(*wake_at, arbiter_policy_tick(arbiter));
    *wake_at =
        hf_time_min(*wake_at, arbiter_oidc_tick(&arbiter->oidc, arbiter->now));
    if (arbiter->is_draining)
        arbiter_dismiss(arbiter);
    for (size_t i = 0; i < arbiter->shard_count; i++)
        *wake_at = hf_time_min(*wake_at,
                               hf_service_wake_at(arbiter->shards[i].service));
    *wake_at = hf_time_min(*wake_at, hf_timers_next(&arbiter->timers));
    *wake_at = hf_time_min(*wake_at, hf_server_wake_at(arbiter->server));
    *wake_at = hf_time_min(*wake_at, admission_wake_at(arbiter));
}

static int run(struct arbiter *arbiter, int signals,
               struct arbiter_notify *notify)
{
    struct pollfd ready[2 + 2 * HF_CLUSTERS_MAX] = {
        {.fd = signals, .events = POLLIN},
        {.fd = hf_server_fd(arbiter->server), .events = POLLIN},
    };
    struct hf_time give_up = HF_TIME_NEVER;

    for (size_t i = 0; i < arbiter->shard_count; i++) {
        ready[2 + 2 * i] = (struct pollfd){
            .fd = hf_service_fd(arbiter->shards[i].service), .events = POLLIN};
        ready[3 + 2 * i] = (struct pollfd){
            .fd = arbiter_trail_fd(arbiter->shards[i].trail), .events = POLLIN};
    }
    while (!hf_server_is_drained(arbiter->server)) {
        struct hf_time wake_at;
        struct timespec wait;

        turn(arbiter, &wake_at);
        wake_at =
            hf_time_min(wake_at, arbiter_notify_alive(notify, arbiter->now));
        wake_at = hf_time_min(wake_at, give_up);
        wait = hf_span_to_timespec(
            hf_time_since(wake_at, arbiter->sys->steady(arbiter->sys)));
        if (ppoll(ready, 2 + 2 * arbiter->shard_count, &wait, NULL) < 0 &&
            errno != EINTR)
            return EXIT_FAILURE;
        obey(arbiter, signals, notify);
        if (arbiter->is_draining && give_up.ns == HF_TIME_NEVER.ns)
            give_up = hf_time_add(arbiter->now, DRAIN_LIMIT);
        if (hf_time_reached(give_up, arbiter->now))
            break;
    }
    return EXIT_SUCCESS;
}

static void stop(struct arbiter *arbiter)
{
    if (arbiter->server)
        hf_server_close(arbiter->server);
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        hf_service_close(arbiter->shards[i].service);
        hf_request_clear(&arbiter->shards[i].probe.request);
        free(arbiter->shards[i].probe.expected.items);
        arbiter_trail_close(arbiter->shards[i].trail);
    }
    arbiter_forget_all(arbiter);
    admission_clear(arbiter);
    arbiter_policy_close(arbiter);
    free(arbiter->shards);
    arbiter_oidc_clear(&arbiter->oidc);
    hf_tls_free(arbiter->tls);
}

int arbiter_serve(const struct arbiter_options *options)
{
    struct arbiter arbiter = {.options = options,
                              .oidc.options = &options->oidc,
                              .has_cluster = arbiter_cluster(options) != NULL};
    struct arbiter_notify notify;
    struct hf_error error;
    struct hf_sys sys;
    int signals = take_signals();
    int status;

    hf_sys_init_real(&sys);
    arbiter.sys = &sys;
    arbiter_notify_open(&notify);
    if (start(&arbiter, options, &error)) {
        arbiter_log(ARBITER_ERROR, "%s", error.text);
        status = hf_err_status(error.code);
    } else {
        arbiter_log(ARBITER_NOTICE, "ready%s%s", options->listen ? " on " : "",
                    options->listen ? options->listen : "");
        arbiter_notify(&notify, "READY=1");
        status = run(&arbiter, signals, &notify);
    }
    stop(&arbiter);
    arbiter_notify_close(&notify);
    close(signals);
    return status;
}
