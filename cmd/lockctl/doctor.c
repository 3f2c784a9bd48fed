/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl doctor` fetches the metrics and the readiness of each arbiter (lock
 * server) separately, checks them, and prints one line for each check.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "base/escape.h"
#include "base/words.h"
#include "client/config.h"
#include "client/failover.h"
#include "client/open.h"
#include "client/remote.h"
#include "client/remote_open.h"
#include "cmd/lockctl/call.h"
#include "cmd/lockctl/cluster/move.h"
#include "cmd/lockctl/cron/mistakes.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/trial_job.h"

enum {
    EXPIRES_SOON_S = 30 * 86400,
    CLOCK_OFF_S = 2,
    SNAPSHOT_OLD_S = 2 * 3600, /* four periods of the snapshot timer */
    SPACE_PERCENT = 70, /* warn before 80 %, where new locks are refused */
    TRAIL_LATE_S = 120, /* the same threshold as in the alert rule */
    ANSWER_MAX = 1 << 20,
    VERSION_SIZE = 32
};

/* How the labels of the metric holdfast_issuer_unreachable begin. */
#define ISSUER_LABEL "{issuer=\""

enum page { METRICS, READINESS, PAGES };
enum level { OK, WARNING, FAILURE };
static const char *const level_names[] = {"ok", "warning", "failure"};

struct doctor {
    struct lockctl *ctl;
    struct hf_json json;
    enum level worst;
    /* The number of arbiters that have answered and use etcd. */
    size_t etcd_arbiters;
    /* This host's certificate has been checked already. */
    bool has_seen_host;
    struct hf_http_client *http;
    struct hf_http_call calls[PAGES * HF_ADDRESSES_MAX];
};

/* Reports the result of one check. `remedy` is shown only if the level is not
 * OK. */
__attribute__((format(printf, 6, 7))) static void
report_check(struct doctor *doctor, enum level level, const char *check,
             const char *where, const char *remedy, const char *format, ...)
{
    struct hf_buf *out = &doctor->ctl->out;
    char found[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(found, sizeof(found), format, args);
    va_end(args);
    if (level > doctor->worst)
        doctor->worst = level;
    if (doctor->ctl->options.is_json) {
        hf_json_object(&doctor->json, NULL);
        hf_json_text(&doctor->json, "level", level_names[level]);
        hf_json_text(&doctor->json, "check", check);
        hf_json_text(&doctor->json, "where", where);
        hf_json_text(&doctor->json, "found", found);
        if (level != OK)
            hf_json_text(&doctor->json, "remedy", remedy);
        hf_json_object_end(&doctor->json);
        return;
    }
    (void)hf_buf_printf(out, "%-7s  %-11s  %s: ", level_names[level], check,
                        where);
    hf_escape_line(out, "%s%s%s", found, level ? "; " : "",
                   level ? remedy : "");
}

/* ---- fetching and reading metrics ---------------------------------------- */

/*
 * Requests /metrics and /readyz from all arbiter addresses in parallel. There
 * is no failover, because each answer must come from the address that was
 * asked.
 */
static void fetch_pages(struct doctor *doctor)
{
    static const struct hf_http_request requests[PAGES] = {
        [METRICS] = {.method = "GET", .target = "/metrics"},
        [READINESS] = {.method = "GET", .target = "/readyz"}};
    struct hf_sys *sys = &doctor->ctl->sys;
    struct hf_time until = hf_time_add(sys->steady(sys), HF_FAILOVER_TIMEOUT);
    struct hf_http_client *http = doctor->http;
    struct hf_http_call *calls = doctor->calls;
    size_t count = PAGES * http->endpoints.count;

    for (size_t i = 0; i < count; i++) {
        calls[i] = (struct hf_http_call){.request = &requests[i % PAGES],
                                         .address = i / PAGES};
        hf_buf_init(&calls[i].answer, ANSWER_MAX);
        http->ops->submit(http, &calls[i], sys->steady(sys));
    }
    for (size_t i = 0; i < count; i++) {
        while (calls[i].conn && !hf_time_reached(until, sys->steady(sys))) {
            struct pollfd ready = {.fd = http->fd, .events = POLLIN};

            hf_sys_poll(sys, &ready, 1, hf_time_min(until, http->wake_at));
            http->ops->run(http, sys->steady(sys));
        }
        if (calls[i].conn) {
            http->ops->cancel(http, &calls[i]);
            (void)hf_error_set(&calls[i].error, HF_ERR_UNAVAILABLE,
                               "no answer in time");
        }
    }
}

/* Finds the first line of the metric holdfast_NAME in `metrics`. Returns the
 * text after the metric's name, or NULL if there is no such line. */
static const char *find_metric(const char *metrics, const char *name)
{
    size_t size = strlen(name);

    while ((metrics = strstr(metrics, "\nholdfast_"))) {
        metrics += strlen("\nholdfast_");
        if (!strncmp(metrics, name, size) &&
            (metrics[size] == ' ' || metrics[size] == '{'))
            return metrics + size;
    }
    return NULL;
}

/*
 * Returns the highest value among the lines of the metric holdfast_NAME, or -1
 * if there is none. Values above 2^50 are ignored, so that arithmetic on the
 * result cannot overflow.
 */
static int64_t metric_value(const char *metrics, const char *name)
{
    int64_t most = -1;

    while ((metrics = find_metric(metrics, name))) {
        long long number = strtoll(metrics + strcspn(metrics, " "), NULL, 10);

        if (number > most && number <= INT64_C(1) << 50)
            most = number;
    }
    return most;
}

/* Copies the label "version" of a metric to `to`, or "" if it has none. Returns
 * `to`. */
static const char *metric_version(const char *metrics, const char *name,
                                  char to[VERSION_SIZE])
{
    static const char label[] = "{version=\"";
    const char *at = find_metric(metrics, name);

    at = at && !strncmp(at, label, strlen(label)) ? at + strlen(label) : "";
    (void)snprintf(to, VERSION_SIZE, "%.*s", (int)strcspn(at, "\""), at);
    return to;
}

/* ---- checks -------------------------------------------------------------- */

static void check_job(struct doctor *doctor)
{
    struct hf_error error;
    int status = trial_job_run(&error);

    if (status < 0)
        report_check(doctor, WARNING, "job", "this host",
                     "correct that to learn whether lockrun works here", "%s",
                     error.text);
    else if (status)
        report_check(doctor, FAILURE, "job", "this host",
                     "correct that before you run jobs here", "%s", error.text);
    else
        report_check(doctor, OK, "job", "this host", "",
                     "lockrun ran a trial job");
}

static void check_expiry(struct doctor *doctor, const char *where,
                         int64_t expires, int64_t now, const char *remedy)
{
    enum level level = OK;

    if (expires < 0)
        return;
    if (expires <= now)
        level = FAILURE;
    else if (expires < now + EXPIRES_SOON_S)
        level = WARNING;
    report_check(doctor, level, "certificate", where, remedy,
                 "expires in %lld days", (long long)((expires - now) / 86400));
}

/*
 * Compares the arbiter's clock, `time`, with ours. The arbiter read its clock
 * at some moment between our times `asked` and `answered`, so only a value
 * outside of that interval counts as an offset.
 */
static void check_clock(struct doctor *doctor, const char *where, int64_t time,
                        int64_t asked, int64_t answered)
{
    int64_t off = 0;

    if (time < asked)
        off = time - asked;
    else if (time > answered)
        off = time - answered;
    if (time >= 0)
        report_check(
            doctor, llabs(off) > CLOCK_OFF_S ? WARNING : OK, "clock", where,
            "locks are safe, but records get wrong times: set up NTP on both",
            "%lld s %s this host", llabs(off), off < 0 ? "behind" : "ahead of");
}

static void check_etcd(struct doctor *doctor, const char *where,
                       const char *metrics, int64_t now)
{
    int64_t used = metric_value(metrics, "store_used_bytes");
    int64_t quota = metric_value(metrics, "store_quota_bytes");
    int64_t saved = metric_value(metrics, "snapshot_timestamp_seconds");
    char text[VERSION_SIZE];

    if (quota < 0)
        return;
    doctor->etcd_arbiters++;
    if (quota > 0)
        report_check(doctor, used * 100 >= quota * SPACE_PERCENT ? WARNING : OK,
                     "space", where, "see \"etcd is full\" in operations.md",
                     "etcd %s uses %lld of %lld MiB",
                     metric_version(metrics, "etcd_info", text),
                     (long long)used >> 20, (long long)quota >> 20);
    if (saved <= 0 || now < 0)
        report_check(doctor, WARNING, "snapshot", where,
                     "run systemctl start holdfast-snapshot there",
                     "none is known");
    else
        report_check(
            doctor, now - saved > SNAPSHOT_OLD_S ? WARNING : OK, "snapshot",
            where, "see journalctl -u holdfast-snapshot there",
            "the last one is %s old", age_print((now - saved) * 1000).text);
}

static void check_trail(struct doctor *doctor, const char *where,
                        const char *metrics)
{
    int64_t lag = metric_value(metrics, "trail_lag_seconds");
    bool is_stuck = false;

    for (const char *at = metrics; (at = find_metric(at, "trail_ok"));)
        is_stuck |= !strncmp(at + strcspn(at, " "), " 0", 2);
    if (lag >= 0)
        report_check(
            doctor, is_stuck || lag > TRAIL_LATE_S ? WARNING : OK, "trail",
            where, "locks are safe; see the log and the disk of that arbiter",
            "%s%lld MiB, %s behind", is_stuck ? "cannot be written; " : "",
            (long long)metric_value(metrics, "trail_bytes") >> 20,
            age_print(lag * 1000).text);
}

/* Checks that the arbiter can reach the issuers of login tokens and of
 * Kubernetes pod tokens. The metric has one line for each issuer. */
static void check_issuers(struct doctor *doctor, const char *where,
                          const char *metrics)
{
    while ((metrics = find_metric(metrics, "issuer_unreachable"))) {
        const char *name;
        bool is_unreachable;

        if (!hf_begins_with(metrics, ISSUER_LABEL))
            continue;
        name = metrics + strlen(ISSUER_LABEL);
        is_unreachable = strncmp(name + strcspn(name, " "), " 0", 2) != 0;
        report_check(
            doctor, is_unreachable ? WARNING : OK, "issuer", where,
            "its tokens are refused, or will be within an hour; see the log of "
            "that arbiter",
            "%.*s%s", (int)strcspn(name, "\""), name,
            is_unreachable ? " is unreachable" : "");
    }
}

static void check_arbiter(struct doctor *doctor, size_t i, int64_t asked,
                          int64_t answered)
{
    const struct hf_http_call *ready = &doctor->calls[PAGES * i + READINESS];
    const struct hf_http_call *call = &doctor->calls[PAGES * i + METRICS];
    const char *where = doctor->http->addresses[i];
    const char *metrics = call->answer.size ? call->answer.data : "";
    const char *why = ready->answer.size ? ready->answer.data : "";
    int64_t now = metric_value(metrics, "time_seconds");
    char text[VERSION_SIZE];
    struct hf_error refusal;

    if (!ready->status || !call->status) {
        report_check(
            doctor, FAILURE, "arbiter", where,
            "check the network, the certificates, and systemctl status "
            "holdfast-arbiter there",
            "%s", (ready->status ? call : ready)->error.text);
        return;
    }
    if (*why == '{') {
        (void)hf_wire_read_problem(ready->status, why, strlen(why), &refusal);
        why = refusal.text;
    }
    report_check(doctor, ready->status == 200 ? OK : FAILURE, "arbiter", where,
                 "see journalctl -u holdfast-arbiter there", "%.*s",
                 (int)strcspn(why, "\n"), why);
    if (call->status != 200) {
        report_check(doctor, FAILURE, "metrics", where,
                     "nothing else could be checked",
                     "/metrics has the status %d", call->status);
        return;
    }
    (void)metric_version(metrics, "build_info", text);
    report_check(
        doctor, strcmp(text, PACKAGE_VERSION) ? WARNING : OK, "version", where,
        "this host has " PACKAGE_VERSION "; upgrade arbiters first, then hosts",
        "%s", text);
    check_clock(doctor, where, now, asked, answered);
    if (metric_value(metrics, "certificate_short_lived") != 1)
        check_expiry(doctor, where,
                     metric_value(metrics, "certificate_expires_seconds"),
                     answered, "restart that arbiter, or give it a new one");
    if (!doctor->has_seen_host)
        check_expiry(
            doctor, "this host",
            metric_value(metrics, "caller_certificate_expires_seconds"),
            answered,
            "run lockctl host renew, and see why holdfast-renew.timer has not");
    doctor->has_seen_host = true;
    if (metric_value(metrics, "client_certificates_expiring") > 0)
        report_check(
            doctor, WARNING, "hosts", where,
            "lockctl host ls and the arbiter's log name them",
            "certificates that expire within 30 days: %lld",
            (long long)metric_value(metrics, "client_certificates_expiring"));
    check_issuers(doctor, where, metrics);
    check_trail(doctor, where, metrics);
    check_etcd(doctor, where, metrics, now);
}

/* Returns the metrics of arbiter number `i`, or NULL unless that arbiter is
 * ready and reports the identity of its store. */
static const char *metrics_if_ready(const struct doctor *doctor, size_t i)
{
    const struct hf_http_call *call = &doctor->calls[PAGES * i + METRICS];

    if (doctor->calls[PAGES * i + READINESS].status != 200 ||
        call->status != 200 || !call->answer.size ||
        !find_metric(call->answer.data, "store_info"))
        return NULL;
    return call->answer.data;
}

/*
 * Looks for a line of the metric holdfast_NAME that `metrics` has and `other`
 * lacks. Only the first label of each line is compared. Returns that line's
 * labels, or NULL if there is no such line.
 */
static const char *find_missing(const char *other, const char *metrics,
                                const char *name)
{
    while ((metrics = find_metric(metrics, name))) {
        size_t size = strcspn(metrics, ",}\n");
        const char *at = find_metric(other, name);

        while (at && strncmp(at, metrics, size) != 0)
            at = find_metric(at, name);
        if (!at)
            return metrics;
    }
    return NULL;
}

/*
 * Checks that all arbiters serve the same store, by comparing each with the
 * first. Arbiters that are not ready are skipped: they grant nothing, and have
 * already been reported. An arbiter has one store per etcd cluster. While
 * clusters are being added or removed, one arbiter may have more of them than
 * another. So the check also passes if one arbiter's stores are a subset of the
 * other's.
 */
static void check_stores(struct doctor *doctor)
{
    const char *first = NULL;
    const char *first_address = NULL;

    for (size_t i = 0; i < doctor->http->endpoints.count; i++) {
        const char *metrics = metrics_if_ready(doctor, i);
        const char *where = doctor->http->addresses[i];
        bool is_same;

        if (!metrics)
            continue;
        if (!first) {
            first = metrics;
            first_address = where;
            continue;
        }
        is_same = !find_missing(first, metrics, "store_info") ||
                  !find_missing(metrics, first, "store_info");
        report_check(
            doctor, is_same ? OK : FAILURE, "store", where,
            "two jobs can hold one key: stop the arbiter with the wrong store, "
            "and correct its settings",
            "%s %s", is_same ? "the same store as" : "another store than",
            first_address);
    }
}

/*
 * Checks that arbiter number `i` accepts every issuer of login or pod tokens
 * that another arbiter accepts. Issuers are set in each arbiter.yaml, so a new
 * server can lack an issuer, and nobody would notice that before a failover.
 */
static void check_missing_issuers(struct doctor *doctor, size_t i)
{
    const char *metrics = metrics_if_ready(doctor, i);

    for (size_t j = 0; metrics && j < doctor->http->endpoints.count; j++) {
        const char *other = metrics_if_ready(doctor, j);
        const char *name =
            other ? find_missing(metrics, other, "issuer_unreachable") : NULL;

        if (!name || !hf_begins_with(name, ISSUER_LABEL))
            continue;
        name += strlen(ISSUER_LABEL);
        report_check(doctor, WARNING, "issuer", doctor->http->addresses[i],
                     "copy that setting into its arbiter.yaml, and restart it",
                     "lacks %.*s, which %s has", (int)strcspn(name, "\""), name,
                     doctor->http->addresses[j]);
        return;
    }
}

static void check_members(struct doctor *doctor, const char *cluster)
{
    struct hf_request show = {.kind = HF_REQUEST_EPOCH_SHOW,
                              .in.epoch_show.skip_leases = true};
    const struct hf_store_checks *checks = &show.out.epoch.checks;
    const char *where = *cluster ? cluster : "etcd";
    struct hf_error error;

    (void)snprintf(show.cluster, sizeof(show.cluster), "%s", cluster);
    if (lockctl_call(doctor->ctl, &show, &error))
        report_check(doctor, FAILURE, "members", where,
                     "see systemctl status holdfast-etcd on each server", "%s",
                     error.text);
    else
        report_check(doctor,
                     checks->members_agree < checks->members ? FAILURE : OK,
                     "members", where,
                     "see systemctl status holdfast-etcd on each server",
                     "%u of %u answered with the same data",
                     checks->members_agree, checks->members);
    hf_request_clear(&show);
}

static void check_clusters(struct doctor *doctor)
{
    struct hf_map_info map = {.revision = 0};
    const char *names = map.config.clusters;
    char name[HF_CLUSTER_NAME_SIZE];
    struct hf_error error;

    if (lockctl_open(doctor->ctl, true, &error) ||
        lockctl_map(doctor->ctl, "", &map, &error)) {
        report_check(doctor, FAILURE, "members", "etcd",
                     "see lockctl cluster status", "%s", error.text);
        return;
    }
    if (!*names)
        check_members(doctor, "");
    while (hf_map_next(&names, name, sizeof(name)))
        check_members(doctor, name);
}

static void check_all(struct doctor *doctor)
{
    struct hf_sys *sys = &doctor->ctl->sys;
    size_t count = doctor->http->endpoints.count;
    int64_t asked = sys->wall(sys).ns / 1000000000;

    fetch_pages(doctor);
    for (size_t i = 0; i < count; i++)
        check_arbiter(doctor, i, asked, sys->wall(sys).ns / 1000000000);
    check_stores(doctor);
    for (size_t i = 0; i < count; i++)
        check_missing_issuers(doctor, i);
    for (size_t i = 0; i < PAGES * count; i++)
        hf_buf_clear(&doctor->calls[i].answer);
    if (doctor->etcd_arbiters)
        check_clusters(doctor);
}

static void report_cron_mistake(void *doctor, const char *where,
                                const char *found, const char *remedy)
{
    report_check(doctor, WARNING, "crontab", where, remedy, "%s", found);
}

static void check_crontabs(struct doctor *doctor)
{
    unsigned count = cron_find_mistakes(report_cron_mistake, doctor);

    if (count)
        report_check(doctor, OK, "crontab", "this host", "",
                     "checked %u line%s with lockrun", count,
                     count == 1 ? "" : "s");
}

int lockctl_doctor(struct lockctl *ctl)
{
    struct doctor doctor = {.ctl = ctl};
    const char *store = hf_store_name(ctl->options.store).text;
    struct hf_config config = {.store = NULL};
    struct hf_error error;

    if (ctl->options.is_json) {
        hf_json_begin_line(&doctor.json, &ctl->out);
        hf_json_array(&doctor.json, "checks");
    }
    if (!store && hf_config_read(&ctl->sys, hf_config_file(), &config, &error))
        report_check(&doctor, FAILURE, "settings", "this host",
                     "see arbiter(8)", "%s", error.text);
    else if (!hf_store_is_remote(&ctl->sys, store))
        report_check(&doctor, WARNING, "settings", "this host",
                     "to share them, enroll it: see arbiter(8)",
                     "it uses no arbiter, so its locks are its own");
    else if (hf_remote_connect(&ctl->sys, store ? store : config.store,
                               &doctor.http, &error))
        report_check(&doctor, FAILURE, "settings", "this host",
                     "see lockctl config", "%s", error.text);
    check_job(&doctor);
    if (doctor.http) {
        check_all(&doctor);
        doctor.http->ops->close(doctor.http);
    }
    check_crontabs(&doctor);
    hf_config_clear(&config);
    if (ctl->options.is_json) {
        hf_json_array_end(&doctor.json);
        hf_json_text(&doctor.json, "level", level_names[doctor.worst]);
        hf_json_end_line(&doctor.json);
    }
    return (int)doctor.worst;
}
