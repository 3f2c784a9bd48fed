/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of the stores and of the load; see checks.h. */
#include "arbiter/node/checks.h"

#include <inttypes.h>
#include <stdio.h>

#include "arbiter/node/health.h"
#include "base/duration.h"
#include "base/words.h"

#define SEE_LOST_SERVERS "see \"The lost servers come back\" in disasters.md"

enum {
    SPLIT_BRAIN_SHOWN_MS = 24 * 60 * 60 * 1000,
    SPACE_PERCENT = 60, /* new locks are refused at 80 % */
    /* etcd keeps old revisions for five minutes, so a trail that lags by more
     * than that loses changes. The alert takes three of them. */
    TRAIL_LATE_S = 60,
    MOVE_STALLED_S = 60,
    AUDIT_LATE_S = 60,
    AUDIT_SILENT_S = 45,       /* lockaudit tail pauses for up to 30 s */
    ARCHIVE_LATE_S = 3 * 3600, /* its timer runs every hour */
    NOTIFIER_SILENT_S = 120,
    JOB_POLL_FAILURES_MAX = 5
};

/* Print the time from `start` to `end` in whole seconds, but at least 0. */
static struct hf_duration_text print_duration(struct hf_time start,
                                              struct hf_time end)
{
    int64_t seconds = hf_time_since(end, start).ns / 1000000000;

    return hf_duration_print(hf_duration_ms(seconds > 0 ? seconds * 1000 : 0));
}

/* ---- can locks be granted? ----------------------------------------------- */

static void report_seal(const struct shard *shard, struct hf_time now,
                        const char *why, struct hf_health *health)
{
    const struct probe_report *report = probe_report(shard->probe);
    const char *cluster = shard->config.name;

    if (hf_begins_with(report->checks.failed, HF_CHECK_TWO_CLUSTERS))
        hf_health_add(health, HF_CHECK_SEAL, cluster, HF_CHECK_CRITICAL,
                      SEE_LOST_SERVERS, "%s", why);
    else if (report->checks.failed[0])
        hf_health_add(
            health, HF_CHECK_SEAL, cluster, HF_CHECK_CRITICAL,
            "if lockctl cluster restore is running, wait: it opens the store "
            "when those leases and longest_ttl of clusters.yaml (10m after "
            "arbiter join) are over, and prints the time left. Otherwise etcd "
            "has lost data: see \"Restore\" in disasters.md",
            "%s; noticed %s ago, and the known leases end in %s", why,
            print_duration(report->checks.sealed_at, now).text,
            print_duration(now, *shard_traits(shard)->lost_leases_end).text);
    else if (!report->epoch)
        hf_health_add(health, HF_CHECK_SEAL, cluster, HF_CHECK_CRITICAL,
                      "see disasters.md, or \"Set up\" in operations.md", "%s",
                      why);
    else
        hf_health_add(health, HF_CHECK_SEAL, cluster, HF_CHECK_CRITICAL,
                      "if lockctl epoch advance is running, wait until the "
                      "leases have ended; with --dry-run it says how long that "
                      "takes. If it was interrupted, run it again",
                      "%s", why);
}

/* The checks "majority", "seal" and "grants". Each is made only if those before
 * it have passed, so that one cause raises one alert. */
static void check_store(const struct arbiter_node *node,
                        const struct shard *shard, struct hf_health *health)
{
    const char *cluster = shard->config.name;
    struct hf_error why;
    enum hf_err err = probe_check(shard->probe, true, &why);

    if (probe_lacks_majority(shard->probe)) {
        hf_health_add(
            health, HF_CHECK_MAJORITY, cluster, HF_CHECK_CRITICAL,
            "start holdfast-etcd on the servers, and check the network between "
            "them. If half or more have lost their data, you need lockctl "
            "cluster restore: see \"Restore\" in disasters.md",
            "%s", why.text);
        return;
    }
    if (node->context.is_on_etcd && probe_report(shard->probe)->has_answer)
        hf_health_add(health, HF_CHECK_MAJORITY, cluster, HF_CHECK_OK, "",
                      "etcd answers");
    if (err == HF_ERR_SEALED) {
        report_seal(shard, node->context.now, why.text, health);
        return;
    }
    if (!err) {
        hf_health_add(health, HF_CHECK_SEAL, cluster, HF_CHECK_OK, "",
                      "not sealed");
        err = policy_require(node->policy, &why);
    }
    hf_health_add(health, HF_CHECK_GRANTS, cluster,
                  err ? HF_CHECK_CRITICAL : HF_CHECK_OK,
                  "see journalctl -u holdfast-arbiter on that server", "%s",
                  err ? why.text : "ready");
}

static bool is_older(struct hf_time time, int64_t seconds, struct hf_time now)
{
    return hf_time_reached(hf_time_add(time, hf_duration_ms(seconds * 1000)),
                           now);
}

static void check_move(const struct shard *shard, struct hf_time now,
                       struct hf_health *health)
{
    const struct probe_report *report = probe_report(shard->probe);

    if (report->is_moving)
        hf_health_add(
            health, HF_CHECK_MOVE, shard->config.name,
            is_older(report->moving_since, MOVE_STALLED_S, now)
                ? HF_CHECK_CRITICAL
                : HF_CHECK_WARNING,
            "run lockctl cluster move on a server with the new map, and end "
            "the job that it waits for",
            "a move has been unfinished for %s, and its keys are not granted",
            print_duration(report->moving_since, now).text);
    else if (report->has_map)
        hf_health_add(health, HF_CHECK_MOVE, shard->config.name, HF_CHECK_OK,
                      "", "no keys are moving");
    else
        hf_health_add_off(health, HF_CHECK_MOVE, shard->config.name);
}

static void check_load(const struct arbiter_node *node,
                       struct hf_health *health)
{
    struct hf_error why;
    enum hf_err err = health_check_load(node, &why);

    hf_health_add(health, HF_CHECK_LOAD, "",
                  err ? HF_CHECK_CRITICAL : HF_CHECK_OK,
                  "lockctl ls shows which jobs take the most locks", "%s",
                  err ? why.text : "normal");
}

/* ---- what may stop the service later ------------------------------------- */

/* A missing member is critical, because the next failure may stop all jobs. A
 * rolling upgrade relies on that to wait for each server. */
static void check_members(const struct shard *shard, struct hf_health *health)
{
    static const char remedy[] =
        "see systemctl status holdfast-etcd on each server. If one is lost, "
        "follow \"Replace a dead server\" in operations.md before another "
        "fails";
    const struct hf_store_status *status = shard_traits(shard)->status;
    const struct hf_store_checks *checks = shard_traits(shard)->checks;
    const char *cluster = shard->config.name;
    enum hf_check_level level = checks->members_agree < checks->members
                                    ? HF_CHECK_CRITICAL
                                    : HF_CHECK_OK;

    hf_health_add(health, HF_CHECK_MEMBERS, cluster, level, remedy,
                  "%u of %u members of etcd answered with the same data",
                  checks->members_agree, checks->members);
    for (size_t i = 0; i < status->member_count; i++) {
        const struct hf_store_member *member = &status->members[i];

        if (member->has_answered)
            continue;
        if (member->why[0])
            hf_health_add(health, HF_CHECK_MEMBERS, cluster, level, remedy,
                          "%s", member->why);
        else
            hf_health_add(health, HF_CHECK_MEMBERS, cluster, level, remedy,
                          "etcd at %s did not", member->address);
    }
}

static void check_split_brain(const struct shard *shard,
                              struct hf_health *health)
{
    int64_t met_at_ms = shard_traits(shard)->status->met_at_ms;

    if (met_at_ms && health->now_ms - met_at_ms < SPLIT_BRAIN_SHOWN_MS)
        hf_health_add(health, HF_CHECK_MEMBERS, shard->config.name,
                      HF_CHECK_WARNING, SEE_LOST_SERVERS,
                      "within the last day, servers that a restore had left "
                      "out ran as a second cluster");
}

/* A cluster that was set up with one member is not reported. */
static void check_redundancy(const struct shard *shard,
                             struct hf_health *health)
{
    if (shard_traits(shard)->status->has_left_out &&
        shard_traits(shard)->checks->members < 3)
        hf_health_add(
            health, HF_CHECK_REDUNDANCY, shard->config.name, HF_CHECK_WARNING,
            "add servers; see \"Serve from the survivor\" in disasters.md",
            "since a restore, one more failure stops all jobs");
    else
        hf_health_add_off(health, HF_CHECK_REDUNDANCY, shard->config.name);
}

static void check_etcd_certificates(const struct shard *shard,
                                    struct hf_health *health)
{
    static const char remedy[] =
        "see \"Renew the certificates of etcd\" in operations.md";
    const struct hf_store_status *status = shard_traits(shard)->status;
    int64_t ca_expires = 0;

    hf_health_add_off(health, HF_CHECK_ETCD_SERVER, shard->config.name);
    for (size_t i = 0; i < status->member_count; i++) {
        const struct hf_store_member *member = &status->members[i];
        char what[sizeof(member->address) + 32];

        snprintf(what, sizeof(what), "the certificate of %s", member->address);
        hf_health_add_expiry(health, HF_CHECK_ETCD_SERVER, shard->config.name,
                             what, member->certificate_expires, remedy);
        if (member->ca_expires &&
            (!ca_expires || member->ca_expires < ca_expires))
            ca_expires = member->ca_expires;
    }
    hf_health_add_expiry(health, HF_CHECK_ETCD_CA, shard->config.name,
                         "the CA of etcd", ca_expires, remedy);
}

static void check_space(const struct shard *shard, struct hf_health *health)
{
    const struct hf_store_status *status = shard_traits(shard)->status;
    enum hf_check_level level = HF_CHECK_OK;

    if (status->no_compaction)
        hf_health_add(
            health, HF_CHECK_SPACE, shard->config.name, HF_CHECK_WARNING,
            "give the arbiter's etcd user the role root, or start etcd with "
            "--auto-compaction-retention=5m",
            "etcd refuses to compact its history, and will fill up (%s)",
            status->no_compaction);
    if (!status->bytes_quota)
        return;
    if (status->no_grants[0])
        level = HF_CHECK_CRITICAL;
    else if (status->bytes_used >= status->bytes_quota / 100 * SPACE_PERCENT)
        level = HF_CHECK_WARNING;
    hf_health_add(
        health, HF_CHECK_SPACE, shard->config.name, level,
        "no job starts above 80 %: see \"etcd is full\" in operations.md",
        "etcd %s uses %" PRIu64 " of %" PRIu64 " MiB", status->version,
        status->bytes_used >> 20, status->bytes_quota >> 20);
}

static void check_trail(const struct shard *shard, struct hf_time now,
                        struct hf_health *health)
{
    const struct trail_health *trail = trail_health(shard->trail);
    bool is_late = hf_time_reached(
        hf_time_add(trail->watermark_at, hf_duration_ms(TRAIL_LATE_S * 1000)),
        now);

    hf_health_add(
        health, HF_CHECK_TRAIL, shard->config.name,
        trail->trouble.code || is_late ? HF_CHECK_WARNING : HF_CHECK_OK,
        "locks are safe; see the log and the disk of that arbiter",
        "the history %shas %" PRIu64 " MiB, and is %s behind",
        trail->trouble.code ? "cannot be written, " : "", trail->bytes >> 20,
        print_duration(trail->watermark_at, now).text);
}

/* Could a job fail without an alert? */
static void check_jobs(const struct shard *shard, struct hf_health *health)
{
    const char *cluster = shard->config.name;

    if (shard->jobs.failures > JOB_POLL_FAILURES_MAX)
        hf_health_add(health, HF_CHECK_RECORDS, cluster, HF_CHECK_WARNING,
                      "lockctl jobs says why",
                      "the jobs cannot be read, so their alerts are outdated");
    else if (shard->jobs.problems.has_unrecorded)
        hf_health_add(
            health, HF_CHECK_RECORDS, cluster, HF_CHECK_WARNING,
            "see the arbiter's log, and its option --identity-records",
            "within the last day a job ran without a record, so its failure "
            "would go unnoticed");
    else
        hf_health_add(health, HF_CHECK_RECORDS, cluster, HF_CHECK_OK, "",
                      "all jobs are recorded");
}

static void check_limits(const struct arbiter_node *node,
                         struct hf_health *health)
{
    const char *near = admission_near_limit(node->admission);

    hf_health_add(
        health, HF_CHECK_LIMITS, "", near ? HF_CHECK_WARNING : HF_CHECK_OK,
        "at the limit, jobs are refused: run fewer, or raise it "
        "(\"Overload\" in arbiter(8))",
        "in the last 15 minutes, %s", near ? near : "no limit was near");
}

static bool has_audience(const struct policy_document *policy)
{
    for (size_t i = 0; i < policy->member_count; i++) {
        if (policy->members[i].is_reader)
            return true;
    }
    return policy->webhooks.everything_else[0];
}

static void check_notifier(const struct arbiter_node *node,
                           struct hf_health *health)
{
    const struct notifier_report *report = policy_notifier(node->policy);
    const struct hf_webhooks *webhooks =
        &policy_current(node->policy)->webhooks;
    bool is_silent = hf_time_reached(
        hf_time_add(report->at, hf_duration_ms(NOTIFIER_SILENT_S * 1000)),
        node->context.now);

    health->tells_nobody =
        !report->has_command && !has_audience(policy_current(node->policy));
    if (report->undelivered[0])
        hf_health_add(health, HF_CHECK_NOTIFY, "", HF_CHECK_WARNING,
                      "it is being retried; try lockctl notify --test there",
                      "a message was not delivered: %s", report->undelivered);
    else if (webhooks->everything_else[0] || webhooks->channel_count)
        hf_health_add(health, HF_CHECK_NOTIFY, "",
                      is_silent ? HF_CHECK_WARNING : HF_CHECK_OK,
                      "see systemctl status holdfast-notify there", "%s",
                      is_silent ? "lockctl notify is not running on this server"
                                : "no message has failed");
    else
        hf_health_add_off(health, HF_CHECK_NOTIFY, "");
}

static void check_audit(const struct arbiter_node *node,
                        struct hf_health *health)
{
    const struct copier_report *report = policy_audit(node->policy);
    struct hf_time now = node->context.now;
    const char *cause =
        is_older(report->at, AUDIT_SILENT_S, now)
            ? "lockaudit tail is not running on this server, or hangs"
            : report->trouble;

    if (policy_current(node->policy)->sinks.audit[0])
        hf_health_add(
            health, HF_CHECK_AUDIT, "",
            is_older(report->complete_at, AUDIT_LATE_S, now) ? HF_CHECK_CRITICAL
                                                             : HF_CHECK_OK,
            "locks are safe; see systemctl status holdfast-audit there",
            "the copy of the history has not been confirmed for %s%s%s",
            print_duration(report->complete_at, now).text, *cause ? ": " : "",
            cause);
    else
        hf_health_add_off(health, HF_CHECK_AUDIT, "");
}

static void check_archive(const struct arbiter_node *node,
                          struct hf_health *health)
{
    const struct copier_report *report = policy_archive(node->policy);
    struct hf_time now = node->context.now;

    if (report->trouble[0])
        hf_health_add(health, HF_CHECK_ARCHIVE, "", HF_CHECK_CRITICAL,
                      "locks are safe; correct that, and run systemctl start "
                      "holdfast-archive there",
                      "the history was not archived: %s", report->trouble);
    else if (policy_current(node->policy)->sinks.archive[0])
        hf_health_add(
            health, HF_CHECK_ARCHIVE, "",
            is_older(report->complete_at, ARCHIVE_LATE_S, now)
                ? HF_CHECK_CRITICAL
                : HF_CHECK_OK,
            "locks are safe; see systemctl status holdfast-archive.timer there",
            "this server has not archived the history for %s",
            print_duration(report->complete_at, now).text);
    else
        hf_health_add_off(health, HF_CHECK_ARCHIVE, "");
}

static void add_etcd_servers(const struct shard *shard,
                             struct hf_health *health)
{
    const struct hf_store_status *status = shard_traits(shard)->status;
    struct hf_check *members =
        hf_health_find(health, HF_CHECK_MEMBERS, shard->config.name);

    for (size_t i = 0; status && i < status->member_count; i++) {
        const char *trouble = NULL;

        if (probe_lacks_majority(shard->probe))
            trouble = "etcd has no majority";
        else if (!status->members[i].has_answered)
            trouble = "etcd does not answer";
        hf_health_add_server(health, status->members[i].address,
                             shard->config.name, trouble, members);
    }
}

enum hf_err checks_run(const struct arbiter_node *node,
                       struct hf_health *health)
{
    struct arbiter_platform *platform = node->context.platform;
    bool has_majorities = true;

    *health = (struct hf_health){.now_ms = node->context.wall.ns / 1000000,
                                 .version = PACKAGE_VERSION};
    health_store_ids(node, health->stores);
    for (size_t i = 0; i < node->shards.count; i++) {
        const struct shard *shard = &node->shards.at[i];
        const struct probe_report *report = probe_report(shard->probe);

        health->empty_store |= report->is_sealed && !report->epoch;
        check_store(node, shard, health);
        /* Without a majority, what we know of etcd is outdated, the trail falls
         * behind, and requests pile up. Reporting that would hide the cause. */
        if (probe_lacks_majority(shard->probe)) {
            add_etcd_servers(shard, health);
            has_majorities = false;
            continue;
        }
        if (node->context.is_on_etcd) {
            check_move(shard, node->context.now, health);
            check_members(shard, health);
            add_etcd_servers(shard, health);
            check_split_brain(shard, health);
            check_redundancy(shard, health);
            check_space(shard, health);
            check_etcd_certificates(shard, health);
        }
        check_trail(shard, node->context.now, health);
        check_jobs(shard, health);
    }
    if (has_majorities) {
        check_load(node, health);
        check_audit(node, health);
    }
    check_archive(node, health);
    check_limits(node, health);
    check_notifier(node, health);
    platform->ops->run_checks(platform, health);
    return health->is_incomplete ? HF_ERR_NOMEM : HF_ERR_OK;
}
