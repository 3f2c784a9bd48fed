/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The daemon's implementation of struct arbiter_platform_ops. The contracts are
 * in arbiter/platform/platform.h.
 */
#include "arbiter/daemon/daemon.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/wire.h"
#include "arbiter/daemon/checks.h"
#include "arbiter/daemon/membership.h"
#include "arbiter/daemon/policy_source.h"
#include "arbiter/daemon/store.h"
#include "arbiter/daemon/worker.h"
#include "arbiter/identity/identity.h"
#include "arbiter/log/log.h"
#include "arbiter/net/tls_name.h"
#include "arbiter/node/metrics.h"
#include "service/names.h"

enum { HEADERS_MAX = 8 }; /* in an answer of the node */

static struct daemon *daemon_of(struct arbiter_platform *platform)
{
    return (struct daemon *)platform;
}

/* ---- connections --------------------------------------------------------- */

static void answer(struct arbiter_platform *platform,
                   struct hf_exchange *exchange, int status,
                   const struct hf_http_header *headers,
                   const struct hf_buf *body, struct hf_time now)
{
    const char *arbiters =
        membership_announcement(daemon_of(platform), exchange, status);
    struct hf_http_header all[HEADERS_MAX + 2] = {
        {HF_ARBITERS_HEADER, arbiters}};

    for (size_t i = 0; arbiters && headers && headers[i].name; i++) {
        hf_assert(i < HEADERS_MAX);
        all[i + 1] = headers[i];
    }
    arbiter_expiry_check_client(&daemon_of(platform)->expiry, exchange->peer,
                                platform->sys->wall(platform->sys));
    hf_exchange_answer(exchange, status, arbiters ? all : headers, body->data,
                       body->size, now);
}

static void mark_long_poll(struct arbiter_platform *platform,
                           struct hf_exchange *exchange, struct hf_time now)
{
    (void)platform;
    hf_exchange_mark_long_poll(exchange, now);
}

static bool count_connection(struct arbiter_platform *platform,
                             struct hf_exchange *exchange,
                             unsigned int *counter, unsigned int most)
{
    (void)platform;
    return hf_exchange_count(exchange, counter, most);
}

static bool is_connection_open(struct arbiter_platform *platform,
                               uint64_t connection)
{
    return hf_server_is_open(daemon_of(platform)->server, connection);
}

/* ---- identities ---------------------------------------------------------- */

static char *unix_names(struct arbiter_platform *platform,
                        const struct hf_exchange *exchange)
{
    gid_t *groups = malloc((1 + NGROUPS_MAX) * sizeof(*groups));
    size_t count;
    char *names;

    (void)platform;
    if (!groups)
        return NULL;
    groups[0] = exchange->peer->gid;
    count = 1 + hf_exchange_groups(exchange, groups + 1, NGROUPS_MAX);
    names = hf_names_of(exchange->peer->uid, groups, count);
    free(groups);
    return names;
}

static enum hf_err read_forwarded(struct arbiter_platform *platform,
                                  const char *header,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_peer *client)
{
    struct hf_tls_names names = {0};
    enum hf_err err =
        hf_tls_names_forwarded(&daemon_of(platform)->forwarded, header, &names);

    *client = (struct hf_peer){.kind = HF_PEER_TLS,
                               .spiffe = names.spiffe,
                               .name = names.name,
                               .issued = names.issued,
                               .expires = names.expires,
                               .is_ephemeral = names.is_ephemeral};
    if (!err && !identity_of_peer(client, identity))
        err = HF_ERR_DENIED;
    arbiter_expiry_check_client(&daemon_of(platform)->expiry, client,
                                platform->sys->wall(platform->sys));
    client->spiffe = client->name = NULL;
    hf_tls_names_clear(&names);
    return err;
}

static enum hf_err verify_login(struct arbiter_platform *platform,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error)
{
    return arbiter_oidc_verify(&daemon_of(platform)->issuers, platform->sys,
                               header, identity, names, error);
}

static enum hf_err verify_pod(struct arbiter_platform *platform,
                              const char *header,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_error *error)
{
    return arbiter_oidc_verify_pod(&daemon_of(platform)->issuers, platform->sys,
                                   header, identity, error);
}

/* ---- files, threads and the log ------------------------------------------ */

static enum hf_err read_policy_files(struct arbiter_platform *platform,
                                     const struct hf_policy_in *sent,
                                     struct policy_document *to,
                                     struct hf_error *error)
{
    if (sent)
        return policy_source_parse(sent, to, error);
    return policy_source_read_own(platform->sys, daemon_of(platform)->options,
                                  to, error);
}

static struct arbiter_worker *start_worker(struct arbiter_platform *platform,
                                           arbiter_worker_function *function,
                                           void *argument)
{
    return worker_start(function, argument, daemon_of(platform)->worker_event);
}

static void log_line(struct arbiter_platform *platform,
                     enum arbiter_priority priority, const char *line)
{
    (void)platform;
    arbiter_log(priority, "%s", line);
}

/* ---- metrics ------------------------------------------------------------- */

static void print_connections(const struct daemon *daemon, struct hf_buf *to)
{
    struct hf_server_count count;

    hf_server_count(daemon->server, &count);
    (void)hf_buf_printf(to,
                        "holdfast_refused_total{reason=\"invalid\"} %" PRIu64
                        "\n"
                        "holdfast_refused_total{reason=\"late\"} %" PRIu64 "\n"
                        "holdfast_refused_total{reason=\"shed\"} %" PRIu64 "\n",
                        count.refused, count.late, count.shed);
    metrics_head(to, "connections", "gauge", "Clients that are connected.");
    (void)hf_buf_printf(to,
                        "holdfast_connections{state=\"idle\"} %u\n"
                        "holdfast_connections{state=\"waiting\"} %u\n"
                        "holdfast_connections{state=\"active\"} %u\n",
                        count.idle, count.waiting,
                        count.connections - count.idle - count.waiting);
    metrics_one(to, "connections_accepted_total", "counter",
                "Clients that have connected.", count.accepted);
}

static void print_stores(const struct daemon *daemon, struct hf_buf *to)
{
    uint64_t commits[HF_CLUSTERS_MAX] = {0};

    for (size_t i = 0; i < daemon->store_count; i++)
        commits[i] =
            arbiter_store_commits(daemon->is_on_etcd, daemon->stores[i].store);
    metrics_for_shards(daemon->node, to, "store_commits_total", "counter",
                       "Transactions that were written to the store.", commits);
    if (daemon->is_on_etcd)
        metrics_one(
            to, "snapshot_timestamp_seconds", "gauge",
            "When holdfast-snapshot.service last succeeded here; 0: never.",
            arbiter_stamp_time(daemon->options, "snapshot"));
}

static void print_issuers(const struct daemon *daemon, struct hf_buf *to)
{
    metrics_head(
        to, "issuer_unreachable", "gauge",
        "1 if the last try to get the keys of an issuer of tokens has failed.");
    for (size_t i = 0; i < daemon->issuers.count; i++) {
        const struct arbiter_oidc *issuer = daemon->issuers.at[i];
        const char *name = issuer->options.name;

        (void)hf_buf_printf(
            to, "holdfast_issuer_unreachable{issuer=\"%s%s\"} %d\n",
            *name ? HF_POD_PREFIX : "oidc", name, issuer->has_failed);
    }
}

static void print_metrics(struct arbiter_platform *platform, struct hf_buf *to)
{
    const struct daemon *daemon = daemon_of(platform);

    print_connections(daemon, to);
    print_stores(daemon, to);
    print_issuers(daemon, to);
    metrics_one(to, "log_lines_dropped_total", "counter",
                "Lines that the reader of the log had no room for.",
                arbiter_log_dropped());
    metrics_one(to, "reloads_total", "counter",
                "Reloads of classes and certificates.", daemon->reloads);
    metrics_one(to, "reload_failures_total", "counter",
                "Reloads that changed nothing, because a file is wrong.",
                daemon->reload_failures);
    if (!daemon->tls)
        return;
    metrics_one(to, "certificate_expires_seconds", "gauge",
                "When the certificate of the arbiter expires, since 1970.",
                (uint64_t)hf_tls_expires(daemon->tls));
    metrics_one(
        to, "certificate_short_lived", "gauge",
        "1 if it is for a week or less, and so is replaced automatically.",
        hf_is_short_lived(hf_tls_issued(daemon->tls),
                          hf_tls_expires(daemon->tls)));
    metrics_one(
        to, "client_certificates_expiring", "gauge",
        "Clients whose certificates expire within 30 days; the log names "
        "them.",
        daemon->expiry.count);
}

const struct arbiter_platform_ops daemon_platform_ops = {
    .answer = answer,
    .mark_long_poll = mark_long_poll,
    .count_connection = count_connection,
    .is_connection_open = is_connection_open,
    .unix_names = unix_names,
    .read_forwarded = read_forwarded,
    .verify_login = verify_login,
    .verify_pod = verify_pod,
    .read_policy_files = read_policy_files,
    .start_worker = start_worker,
    .log = log_line,
    .print_metrics = print_metrics,
    .run_checks = daemon_run_checks,
};
