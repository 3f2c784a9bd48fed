/* SPDX-License-Identifier: Apache-2.0 */
#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "arbiter/arbiter.h"
#include "arbiter/net/tls.h"
#include "arbiter/store.h"

/* The statuses that an arbiter sends; the last one stands for all others. */
static const int statuses[ARBITER_STATUSES] = {
    200, 201, 202, 204, 400, 401, 403, 404, 405, 409, 410,
    412, 413, 421, 423, 429, 500, 503, 507, 504, 0};

/* Upper limits in microseconds. */
static const int64_t limits_us[ARBITER_BUCKETS] = {
    100,   250,   500,    1000,    2500,    5000,
    10000, 50000, 250000, 1000000, 5000000, 30000000};

void arbiter_kind_name(enum hf_request_kind kind, char to[32])
{
    const char *name =
        kind == HF_REQUEST_COUNT ? "OTHER" : hf_request_name(kind);
    size_t i = 0;

    for (; i < strnlen(name, 31); i++)
        to[i] = name[i] == '_' ? '-' : (char)tolower((unsigned char)name[i]);
    to[i] = '\0';
}

void arbiter_count(struct arbiter_metrics *metrics, enum hf_request_kind kind,
                   int status)
{
    size_t i = 0;

    while (i < ARBITER_STATUSES - 1 && statuses[i] != status)
        i++;
    metrics->answers[kind][i]++;
}

void arbiter_count_time(struct arbiter_metrics *metrics,
                        enum hf_request_kind kind, struct hf_span took)
{
    size_t i = 0;

    while (i < ARBITER_BUCKETS && took.ns > limits_us[i] * 1000)
        i++;
    metrics->took[kind][i]++;
    metrics->took_s[kind] += (double)took.ns / 1e9;
}

void arbiter_count_acquire(struct arbiter *arbiter,
                           const struct hf_request *request, int status)
{
    struct arbiter_metrics *metrics = &arbiter->metrics;
    const struct hf_class *class;
    char name[HF_KEY_SIZE];

    metrics->waits_given_up += status == 409 && request->in.acquire.wait_ms;
    if (status != 201)
        return;
    metrics->waits_granted += request->out.acquire.waited;
    class = hf_classes_find(&arbiter->classes, request->class_name);
    /* The entity tier is the right place for many keys. */
    if (!class || class->entity)
        return;
    /* Everybody may read the metrics, but not the names of reserved keys. */
    if (hf_class_names(class->reserves, request->key))
        (void)snprintf(name, sizeof(name), "class %s", class->name);
    else
        (void)snprintf(name, sizeof(name), "%.*s",
                       (int)hf_key_namespace_size(request->key), request->key);
    cardinality_add(&metrics->cardinality, name, request->key, arbiter->now);
}

/* ---- the text ------------------------------------------------------------ */

static void head(struct hf_buf *to, const char *name, const char *type,
                 const char *help)
{
    (void)hf_buf_printf(to, "# HELP holdfast_%s %s\n# TYPE holdfast_%s %s\n",
                        name, help, name, type);
}

static void one(struct hf_buf *to, const char *name, const char *type,
                const char *help, uint64_t value)
{
    head(to, name, type, help);
    (void)hf_buf_printf(to, "holdfast_%s %" PRIu64 "\n", name, value);
}

static void print_requests(const struct arbiter_metrics *metrics,
                           struct hf_buf *to)
{
    char kind[32];

    head(to, "requests_total", "counter",
         "Answers by request and HTTP status.");
    for (int k = 0; k < ARBITER_KINDS; k++) {
        arbiter_kind_name((enum hf_request_kind)k, kind);
        for (int s = 0; s < ARBITER_STATUSES; s++)
            if (metrics->answers[k][s])
                (void)hf_buf_printf(
                    to,
                    "holdfast_requests_total{request=\"%s\",code=\"%d\"} "
                    "%" PRIu64 "\n",
                    kind, statuses[s], metrics->answers[k][s]);
    }
}

static void print_times(const struct arbiter_metrics *metrics,
                        struct hf_buf *to)
{
    char kind[32];

    head(to, "request_seconds", "histogram",
         "Time until the answer, without requests that wait for a key.");
    for (int k = 0; k < ARBITER_KINDS; k++) {
        uint64_t sum = 0;

        for (int b = 0; b <= ARBITER_BUCKETS; b++)
            sum += metrics->took[k][b];
        if (!sum)
            continue;
        arbiter_kind_name((enum hf_request_kind)k, kind);
        sum = 0;
        for (int b = 0; b < ARBITER_BUCKETS; b++) {
            sum += metrics->took[k][b];
            (void)hf_buf_printf(to,
                                "holdfast_request_seconds_bucket{request=\"%s\""
                                ",le=\"%g\"} %" PRIu64 "\n",
                                kind, (double)limits_us[b] / 1e6, sum);
        }
        sum += metrics->took[k][ARBITER_BUCKETS];
        (void)hf_buf_printf(
            to,
            "holdfast_request_seconds_bucket{request=\"%s\",le=\"+Inf\"} "
            "%" PRIu64 "\n"
            "holdfast_request_seconds_sum{request=\"%s\"} %.9f\n"
            "holdfast_request_seconds_count{request=\"%s\"} %" PRIu64 "\n",
            kind, sum, kind, metrics->took_s[k], kind, sum);
    }
}

/* Names of classes and valid keys need no escapes in a label. */
static void print_reports(const struct arbiter *arbiter, struct hf_buf *to)
{
    const struct arbiter_metrics *metrics = &arbiter->metrics;

    head(to, "waiver_expires_seconds", "gauge",
         "When the waiver of a class ends, since 1970.");
    for (size_t i = 0; i < arbiter->classes.known.count; i++) {
        const struct hf_class *class = arbiter->classes.list[i];

        if (hf_class_is_risk(class))
            (void)hf_buf_printf(
                to,
                "holdfast_waiver_expires_seconds{class=\"%s\"} %" PRId64 "\n",
                class->name, hf_waiver_end(&class->waiver));
    }
    head(to, "waits_total", "counter", "Waits for a key, by how they ended.");
    (void)hf_buf_printf(
        to,
        "holdfast_waits_total{outcome=\"granted\"} %" PRIu64 "\n"
        "holdfast_waits_total{outcome=\"timeout\"} %" PRIu64 "\n",
        metrics->waits_granted, metrics->waits_given_up);
    head(to, "namespace_keys", "gauge",
         "Different keys that were granted within an hour, if 10 or more.");
    for (size_t i = 0; i < CARDINALITY_ROWS; i++) {
        const struct cardinality_row *row = &metrics->cardinality.rows[i];
        uint64_t keys = cardinality_keys(row, arbiter->now);

        if (keys >= 10)
            (void)hf_buf_printf(
                to, "holdfast_namespace_keys{namespace=\"%s\"} %" PRIu64 "\n",
                row->name, keys);
    }
}

static void print_quotas(const struct arbiter_metrics *metrics,
                         struct hf_buf *to)
{
    head(to, "quota_refused_total", "counter",
         "Requests that a quota has refused; lockctl quota says where.");
    for (int kind = 0; kind < HF_QUOTA_KINDS; kind++)
        (void)hf_buf_printf(
            to, "holdfast_quota_refused_total{quota=\"%s\"} %" PRIu64 "\n",
            hf_quota_names[kind], metrics->over_quota[kind]);
}

static void print_connections(const struct arbiter *arbiter, struct hf_buf *to)
{
    struct hf_server_count count;

    hf_server_count(arbiter->server, &count);
    head(to, "connections", "gauge", "Clients that are connected.");
    (void)hf_buf_printf(to,
                        "holdfast_connections{state=\"idle\"} %u\n"
                        "holdfast_connections{state=\"waiting\"} %u\n"
                        "holdfast_connections{state=\"active\"} %u\n",
                        count.idle, count.waiting,
                        count.connections - count.idle - count.waiting);
    one(to, "connections_accepted_total", "counter",
        "Clients that have connected.", count.accepted);
    head(to, "refused_total", "counter",
         "Requests that were refused without being processed.");
    (void)hf_buf_printf(to,
                        "holdfast_refused_total{reason=\"full\"} %" PRIu64 "\n"
                        "holdfast_refused_total{reason=\"limit\"} %" PRIu64 "\n"
                        "holdfast_refused_total{reason=\"invalid\"} %" PRIu64
                        "\n"
                        "holdfast_refused_total{reason=\"late\"} %" PRIu64 "\n"
                        "holdfast_refused_total{reason=\"shed\"} %" PRIu64 "\n",
                        arbiter->metrics.full, arbiter->metrics.limited,
                        count.refused, count.late, count.shed);
}

/* One value for each shard, with the label "cluster" if they have names. */
static void each(const struct arbiter *arbiter, struct hf_buf *to,
                 const char *name, const char *type, const char *help,
                 const uint64_t *values)
{
    head(to, name, type, help);
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const char *cluster = arbiter->shards[i].config.name;

        (void)hf_buf_printf(to, "holdfast_%s", name);
        if (*cluster)
            (void)hf_buf_printf(to, "{cluster=\"%s\"}", cluster);
        (void)hf_buf_printf(to, " %" PRIu64 "\n", values[i]);
    }
}

static void print_stores(const struct arbiter *arbiter, struct hf_buf *to)
{
    enum {
        SEALED,
        EPOCH,
        HOLDS,
        WAITERS,
        FREEZES,
        COMMITS,
        TRAIL_OK,
        TRAIL_LAG,
        TRAIL_BYTES,
        TRAIL_GAPS,
        ROWS
    };
    uint64_t values[ROWS][HF_CLUSTERS_MAX] = {{0}};

    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct arbiter_shard *shard = &arbiter->shards[i];
        const struct arbiter_trail_health *trail =
            arbiter_trail_health(shard->trail);

        values[TRAIL_OK][i] = !trail->trouble.code;
        values[TRAIL_LAG][i] =
            (uint64_t)(hf_time_since(arbiter->now, trail->whole_at).ns /
                       1000000000);
        values[TRAIL_BYTES][i] = trail->bytes;
        values[TRAIL_GAPS][i] = trail->gaps;
        values[SEALED][i] = shard->probe.is_sealed;
        values[EPOCH][i] = shard->probe.epoch;
        values[HOLDS][i] = shard->probe.held;
        values[WAITERS][i] = shard->probe.waiting;
        values[FREEZES][i] = shard->probe.freezes;
        values[COMMITS][i] = arbiter_store_commits(
            arbiter->has_cluster, hf_service_store(shard->service));
    }
    each(arbiter, to, "sealed", "gauge", "1 if the store is sealed.",
         values[SEALED]);
    each(arbiter, to, "epoch", "gauge", "The epoch of the store.",
         values[EPOCH]);
    each(arbiter, to, "holds", "gauge", "Locks that are held.", values[HOLDS]);
    each(arbiter, to, "waiters", "gauge", "Clients in the queues of keys.",
         values[WAITERS]);
    each(arbiter, to, "freezes", "gauge", "Prefixes that are frozen.",
         values[FREEZES]);
    each(arbiter, to, "store_commits_total", "counter",
         "Transactions that were written to the store.", values[COMMITS]);
    each(arbiter, to, "trail_ok", "gauge",
         "1 if the trail can be written; the log says why not.",
         values[TRAIL_OK]);
    each(arbiter, to, "trail_lag_seconds", "gauge",
         "How far the trail is behind the store.", values[TRAIL_LAG]);
    each(arbiter, to, "trail_bytes", "gauge", "The size of the trail.",
         values[TRAIL_BYTES]);
    each(arbiter, to, "trail_gaps_total", "counter",
         "Times that the trail has lost changes.", values[TRAIL_GAPS]);
}

/* Everybody may read the metrics, so a reserved key has its alias instead. */
static void print_job(const struct arbiter *arbiter, const char *cluster,
                      const struct hf_expectation *job, struct hf_buf *to)
{
    bool is_reserved = false;

    for (size_t i = 0; i < arbiter->classes.known.count; i++)
        is_reserved |=
            hf_class_names(arbiter->classes.list[i]->reserves, job->key);
    if (is_reserved)
        (void)hf_buf_printf(to, "{key=\"reserved-%016" PRIx64, job->alias);
    else
        (void)hf_buf_printf(to, "{key=\"%s", job->key);
    (void)hf_buf_printf(to, "%s%s\"}", *cluster ? "\",cluster=\"" : "",
                        cluster);
}

static void print_jobs(const struct arbiter *arbiter, struct hf_buf *to,
                       const char *name, const char *help, bool wants_due)
{
    head(to, name, "gauge", help);
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct arbiter_shard *shard = &arbiter->shards[i];

        for (size_t j = 0; j < shard->probe.expected.count; j++) {
            const struct hf_expectation *job = &shard->probe.expected.items[j];
            int64_t ms = job->due.ok_ms;

            if (job->due.is_forgotten)
                continue;
            if (wants_due && job->due.is_overdue && job->due.age_ms < 0)
                ms = 0;
            else if (wants_due)
                ms = (ms ? ms : job->due.since_ms) + job->due.every_ms;
            (void)hf_buf_printf(to, "holdfast_%s", name);
            print_job(arbiter, shard->config.name, job, to);
            (void)hf_buf_printf(to, " %" PRId64 "\n", ms / 1000);
        }
    }
}

/* When holdfast-snapshot.service last succeeded on this machine, or 0. */
static uint64_t snapshot_time(const struct arbiter_options *options)
{
    const char *folder = options->etcd_state;
    char path[PATH_MAX];
    struct stat about;

    (void)snprintf(path, sizeof(path), "%s/snapshot.stamp",
                   folder ? folder : "");
    return folder && stat(path, &about) == 0 ? (uint64_t)about.st_mtime : 0;
}

static void print_etcd(const struct arbiter *arbiter, struct hf_buf *to)
{
    uint64_t used[HF_CLUSTERS_MAX] = {0}, quota[HF_CLUSTERS_MAX] = {0};
    const char *version = "";

    for (size_t i = arbiter->shard_count; i-- > 0;) {
        const struct hf_store_status *status =
            hf_service_store(arbiter->shards[i].service)->traits.status;

        used[i] = status->bytes_used;
        quota[i] = status->bytes_quota;
        version = status->version;
    }
    head(to, "etcd_info", "gauge", "The version of the first etcd in use.");
    (void)hf_buf_printf(to, "holdfast_etcd_info{version=\"%.*s\"} 1\n",
                        (int)strspn(version, "0123456789."), version);
    each(arbiter, to, "store_used_bytes", "gauge",
         "The data in etcd, without free pages.", used);
    each(arbiter, to, "store_quota_bytes", "gauge",
         "The quota of etcd; 0 until it has answered.", quota);
    one(to, "snapshot_timestamp_seconds", "gauge",
        "When holdfast-snapshot.service last succeeded here; 0: never.",
        snapshot_time(arbiter->options));
}

enum hf_err arbiter_metrics_print(const struct arbiter *arbiter,
                                  int64_t caller_expires, struct hf_buf *to)
{
    const struct arbiter_metrics *metrics = &arbiter->metrics;
    struct hf_error why;

    head(to, "build_info", "gauge", "The version of the arbiter.");
    (void)hf_buf_printf(to, "holdfast_build_info{version=\"%s\"} 1\n",
                        PACKAGE_VERSION);
    one(to, "ready", "gauge",
        "1 if locks can be granted; /readyz says why not.",
        arbiter_is_ready(arbiter, &why));
    one(to, "time_seconds", "gauge", "The clock of the arbiter, since 1970.",
        (uint64_t)(arbiter->sys->wall(arbiter->sys).ns / 1000000000));
    print_stores(arbiter, to);
    if (arbiter->has_cluster)
        print_etcd(arbiter, to);
    one(to, "operations", "gauge", "Requests in progress.",
        arbiter->work_count);
    one(to, "overloaded", "gauge",
        "1 while renewals are slow, or --operations is reached.",
        admission_check_load(arbiter, arbiter->work_count + 1,
                             &(struct hf_error){0}) != HF_ERR_OK);
    one(to, "log_lines_dropped_total", "counter",
        "Lines that the reader of the log had no room for.",
        arbiter_log_dropped());
    print_requests(metrics, to);
    print_times(metrics, to);
    print_reports(arbiter, to);
    print_jobs(arbiter, to, "job_last_success_timestamp_seconds",
               "When a job of --expect-every last succeeded; 0: never.", false);
    print_jobs(arbiter, to, "job_due_timestamp_seconds",
               "When it becomes overdue.", true);
    print_quotas(metrics, to);
    print_connections(arbiter, to);
    one(to, "policy_version", "gauge",
        "The policy that is in force here; 0: there is none.",
        arbiter->policy.current.version);
    one(to, "revoked_identities", "gauge",
        "Identities whose earlier certificates are refused.",
        arbiter->policy.current.revocation_count);
    one(to, "reloads_total", "counter", "Reloads of classes and certificates.",
        metrics->reloads);
    one(to, "reload_failures_total", "counter",
        "Reloads that changed nothing, because a file is wrong.",
        metrics->failures);
    if (arbiter->tls)
        one(to, "certificate_expires_seconds", "gauge",
            "When the certificate of the arbiter expires, since 1970.",
            (uint64_t)hf_tls_expires(arbiter->tls));
    if (arbiter->tls)
        one(to, "client_certificates_expiring", "gauge",
            "Clients whose certificates expire within 30 days; the log names "
            "them.",
            arbiter->expiry.count);
    if (caller_expires)
        one(to, "caller_certificate_expires_seconds", "gauge",
            "When the certificate that asks for this page expires, since 1970.",
            (uint64_t)caller_expires);
    return to->failed;
}
