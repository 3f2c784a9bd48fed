/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints the arbiter's metrics for Prometheus; see metrics.h.
 */
#include "arbiter/node/metrics.h"

#include <inttypes.h>
#include <string.h>

#include "arbiter/node/checks.h"
#include "arbiter/node/health.h"
#include "arbiter/node/job_metrics.h"

static void print_requests(const struct counters *counters, struct hf_buf *to)
{
    char kind[COUNTER_NAME_SIZE];

    metrics_head(to, "requests_total", "counter",
                 "Answers by request and HTTP status.");
    for (int k = 0; k < COUNTER_KINDS; k++) {
        counters_name_kind((enum hf_request_kind)k, kind);
        for (int s = 0; s < COUNTER_STATUSES; s++)
            if (counters->answers[k][s])
                (void)hf_buf_printf(
                    to,
                    "holdfast_requests_total{request=\"%s\",code=\"%d\"} "
                    "%" PRIu64 "\n",
                    kind, counter_statuses[s], counters->answers[k][s]);
    }
}

static void print_times(const struct counters *counters, struct hf_buf *to)
{
    char kind[COUNTER_NAME_SIZE];

    metrics_head(
        to, "request_seconds", "histogram",
        "Time until the answer, without requests that wait for a key.");
    for (int k = 0; k < COUNTER_KINDS; k++) {
        uint64_t sum = 0;

        for (int b = 0; b <= COUNTER_BUCKETS; b++)
            sum += counters->took[k][b];
        if (!sum)
            continue;
        counters_name_kind((enum hf_request_kind)k, kind);
        sum = 0;
        for (int b = 0; b < COUNTER_BUCKETS; b++) {
            sum += counters->took[k][b];
            (void)hf_buf_printf(to,
                                "holdfast_request_seconds_bucket{request=\"%s\""
                                ",le=\"%g\"} %" PRIu64 "\n",
                                kind, (double)counter_limits_us[b] / 1e6, sum);
        }
        sum += counters->took[k][COUNTER_BUCKETS];
        (void)hf_buf_printf(
            to,
            "holdfast_request_seconds_bucket{request=\"%s\",le=\"+Inf\"} "
            "%" PRIu64 "\n"
            "holdfast_request_seconds_sum{request=\"%s\"} %.9f\n"
            "holdfast_request_seconds_count{request=\"%s\"} %" PRIu64 "\n",
            kind, sum, kind, counters->took_s[k], kind, sum);
    }
}

/*
 * Print the metrics about waits, namespaces and waivers. (A waiver in a lock
 * class accepts, until some date, the risk that the guarded resource does not
 * check fencing tokens.) Label values are printed unescaped, because class
 * names and valid keys contain no characters that need escaping.
 */
static void print_reports(const struct arbiter_node *node, struct hf_buf *to)
{
    const struct counters *counters = &node->replier.counters;

    metrics_head(to, "waiver_expires_seconds", "gauge",
                 "When the waiver of a class ends, since 1970.");
    for (size_t i = 0; i < policy_classes(node->policy)->known.count; i++) {
        const struct hf_class *class = policy_classes(node->policy)->list[i];

        if (hf_class_is_risk(class))
            (void)hf_buf_printf(
                to,
                "holdfast_waiver_expires_seconds{class=\"%s\"} %" PRId64 "\n",
                class->name, hf_waiver_end(&class->waiver));
    }
    metrics_head(to, "waits_total", "counter",
                 "Waits for a key, by how they ended.");
    (void)hf_buf_printf(
        to,
        "holdfast_waits_total{outcome=\"granted\"} %" PRIu64 "\n"
        "holdfast_waits_total{outcome=\"timeout\"} %" PRIu64 "\n",
        counters->waits_granted, counters->waits_given_up);
    metrics_head(
        to, "namespace_keys", "gauge",
        "Different keys that were granted within an hour, if 10 or more.");
    for (size_t i = 0; i < CARDINALITY_ROWS; i++) {
        const struct cardinality_row *row = &counters->cardinality.rows[i];
        uint64_t keys = cardinality_keys(row, node->context.now);

        if (keys >= 10)
            (void)hf_buf_printf(
                to, "holdfast_namespace_keys{namespace=\"%s\"} %" PRIu64 "\n",
                row->name, keys);
    }
}

static void print_quotas(const struct counters *counters, struct hf_buf *to)
{
    metrics_head(
        to, "quota_refused_total", "counter",
        "Requests that a quota has refused; lockctl quota says where.");
    for (int kind = 0; kind < HF_QUOTA_KINDS; kind++)
        (void)hf_buf_printf(
            to, "holdfast_quota_refused_total{quota=\"%s\"} %" PRIu64 "\n",
            hf_quota_names[kind], counters->over_quota[kind]);
}

/* Print holdfast_refused_total. This must come directly before the platform's
 * print_metrics, whose output begins with more samples of the same metric.
 * Those samples count the refusals of the HTTP server. */
static void print_refusals(const struct arbiter_node *node, struct hf_buf *to)
{
    struct admission_refusals refusals = admission_refusals(node->admission);

    metrics_head(to, "refused_total", "counter",
                 "Requests that were refused without being processed.");
    (void)hf_buf_printf(to,
                        "holdfast_refused_total{reason=\"full\"} %" PRIu64 "\n"
                        "holdfast_refused_total{reason=\"limit\"} %" PRIu64
                        "\n",
                        refusals.overloaded, refusals.over_limit);
}

/* The label "cluster" is omitted for an arbiter with a single, unnamed
 * shard. */
void metrics_for_shards(const struct arbiter_node *node, struct hf_buf *to,
                        const char *name, const char *type, const char *help,
                        const uint64_t *values)
{
    metrics_head(to, name, type, help);
    for (size_t i = 0; i < node->shards.count; i++) {
        const char *cluster = node->shards.at[i].config.name;

        (void)hf_buf_printf(to, "holdfast_%s", name);
        if (*cluster)
            (void)hf_buf_printf(to, "{cluster=\"%s\"}", cluster);
        (void)hf_buf_printf(to, " %" PRIu64 "\n", values[i]);
    }
}

static void print_checks(const struct arbiter_node *node, struct hf_buf *to)
{
    struct hf_health health;

    metrics_head(to, "check", "gauge",
                 "0: ok, 1: warning, 2: critical. lockctl doctor says why.");
    if (checks_run(node, &health))
        to->failed = HF_ERR_NOMEM;
    for (size_t i = 0; i < health.check_count; i++) {
        const struct hf_check *check = &health.checks[i];

        if (check->off)
            continue;
        (void)hf_buf_printf(to, "holdfast_check{check=\"%s%s%s\"} %d\n",
                            check->name,
                            check->cluster[0] ? "\",cluster=\"" : "",
                            check->cluster, (int)check->level);
    }
    hf_health_clear(&health);
}

static void print_stores(const struct arbiter_node *node, struct hf_buf *to)
{
    enum {
        SEALED,
        EPOCH,
        HOLDS,
        WAITERS,
        FREEZES,
        MEMBERS_MISSING,

        TRAIL_OK,
        TRAIL_LAG,
        TRAIL_BYTES,
        TRAIL_GAPS,
        ROWS
    };
    uint64_t values[ROWS][HF_CLUSTERS_MAX] = {{0}};

    for (size_t i = 0; i < node->shards.count; i++) {
        const struct shard *shard = &node->shards.at[i];
        const struct trail_health *trail = trail_health(shard->trail);
        const struct hf_store_checks *checks = shard_traits(shard)->checks;

        if (checks && checks->members > checks->members_agree)
            values[MEMBERS_MISSING][i] =
                checks->members - checks->members_agree;
        values[TRAIL_OK][i] = !trail->trouble.code;
        values[TRAIL_LAG][i] =
            (uint64_t)(hf_time_since(node->context.now, trail->watermark_at)
                           .ns /
                       1000000000);
        values[TRAIL_BYTES][i] = trail->bytes;
        values[TRAIL_GAPS][i] = trail->gaps;
        values[SEALED][i] = probe_report(shard->probe)->is_sealed;
        values[EPOCH][i] = probe_report(shard->probe)->epoch;
        values[HOLDS][i] = probe_report(shard->probe)->held;
        values[WAITERS][i] = probe_report(shard->probe)->waiting;
        values[FREEZES][i] = probe_report(shard->probe)->freezes;
    }
    metrics_for_shards(node, to, "sealed", "gauge", "1 if the store is sealed.",
                       values[SEALED]);
    metrics_for_shards(node, to, "epoch", "gauge", "The epoch of the store.",
                       values[EPOCH]);
    metrics_for_shards(node, to, "holds", "gauge", "Locks that are held.",
                       values[HOLDS]);
    metrics_for_shards(node, to, "waiters", "gauge",
                       "Clients in the queues of keys.", values[WAITERS]);
    metrics_for_shards(node, to, "freezes", "gauge",
                       "Prefixes that are frozen.", values[FREEZES]);
    metrics_for_shards(node, to, "etcd_members_missing", "gauge",
                       "Members that have not answered with the same data.",
                       values[MEMBERS_MISSING]);
    metrics_for_shards(node, to, "trail_ok", "gauge",
                       "1 if the trail can be written; the log says why not.",
                       values[TRAIL_OK]);
    metrics_for_shards(node, to, "trail_lag_seconds", "gauge",
                       "How far the trail is behind the store.",
                       values[TRAIL_LAG]);
    metrics_for_shards(node, to, "trail_bytes", "gauge",
                       "The size of the trail.", values[TRAIL_BYTES]);
    metrics_for_shards(node, to, "trail_gaps_total", "counter",
                       "Times that the trail has lost changes.",
                       values[TRAIL_GAPS]);
}

static void print_store_ids(const struct arbiter_node *node, struct hf_buf *to)
{
    metrics_head(to, "store_info", "gauge",
                 "The id of the store; empty before its first epoch.");
    for (size_t i = 0; i < node->shards.count; i++) {
        const struct shard *shard = &node->shards.at[i];
        const char *cluster = shard->config.name;

        (void)hf_buf_printf(to, "holdfast_store_info{id=\"%s%s%s\"} 1\n",
                            probe_report(shard->probe)->store_id,
                            *cluster ? "\",cluster=\"" : "", cluster);
    }
}

static void print_etcd(const struct arbiter_node *node, struct hf_buf *to)
{
    uint64_t used[HF_CLUSTERS_MAX] = {0}, quota[HF_CLUSTERS_MAX] = {0};
    const char *version = "";

    for (size_t i = node->shards.count; i-- > 0;) {
        const struct hf_store_status *status =
            shard_traits(&node->shards.at[i])->status;

        used[i] = status->bytes_used;
        quota[i] = status->bytes_quota;
        version = status->version;
    }
    metrics_head(to, "etcd_info", "gauge",
                 "The version of the first etcd in use.");
    (void)hf_buf_printf(to, "holdfast_etcd_info{version=\"%.*s\"} 1\n",
                        (int)strspn(version, "0123456789."), version);
    metrics_for_shards(node, to, "store_used_bytes", "gauge",
                       "The data in etcd, without free pages.", used);
    metrics_for_shards(node, to, "store_quota_bytes", "gauge",
                       "The quota of etcd; 0 until it has answered.", quota);
}

enum hf_err metrics_print(const struct arbiter_node *node, bool names_all_jobs,
                          struct hf_buf *to)
{
    const struct counters *counters = &node->replier.counters;
    struct arbiter_platform *platform = node->context.platform;
    struct hf_error why;
    uint64_t hidden;

    metrics_head(to, "build_info", "gauge", "The version of the arbiter.");
    (void)hf_buf_printf(to, "holdfast_build_info{version=\"%s\"} 1\n",
                        PACKAGE_VERSION);
    metrics_one(to, "ready", "gauge",
                "1 if locks can be granted; /readyz says why not.",
                health_can_grant(node, &why));
    metrics_one(to, "time_seconds", "gauge",
                "The clock of the arbiter, since 1970.",
                (uint64_t)(node->context.wall.ns / 1000000000));
    print_checks(node, to);
    print_stores(node, to);
    print_store_ids(node, to);
    if (node->context.is_on_etcd)
        print_etcd(node, to);
    metrics_one(to, "operations", "gauge", "Requests in progress.",
                dispatch_count(node->dispatcher));
    metrics_one(to, "overloaded", "gauge",
                "1 while renewals are slow, or --operations is reached.",
                health_check_load(node, &why) != HF_ERR_OK);
    print_requests(counters, to);
    print_times(counters, to);
    print_reports(node, to);
    metrics_head(to, "jobs", "gauge", "The number of jobs in each state.");
    job_metrics_print_totals(&node->shards, to);
    metrics_head(to, "job_failures", "gauge",
                 "Failures in a row of a job that has a problem.");
    hidden = job_metrics_print_problems(
        &node->shards,
        names_all_jobs ? NULL : &policy_classes(node->policy)->known, to);
    metrics_one(to, "hidden_problems", "gauge",
                "Jobs with a problem whose keys only the readers get.", hidden);
    job_metrics_print_times(
        &node->shards,
        names_all_jobs ? NULL : &policy_classes(node->policy)->known, to);
    metrics_head(to, "cron_hosts", "gauge",
                 "Hosts that no longer send their jobs, or have a crontab line "
                 "that cannot run.");
    job_metrics_print_hosts(&node->shards, to);
    print_quotas(counters, to);

    metrics_one(to, "policy_version", "gauge",
                "The policy that is in force here; 0: there is none.",
                policy_current(node->policy)->version);
    metrics_one(to, "revoked_identities", "gauge",
                "Identities whose earlier certificates are refused.",
                revocations_count(policy_revocations(node->policy)));
    print_refusals(node, to);
    platform->ops->print_metrics(platform, to);
    return to->failed;
}
