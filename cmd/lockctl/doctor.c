/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl doctor: asks each arbiter by itself, and judges what it says. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "base/escape.h"
#include "client/config.h"
#include "client/failover.h"
#include "client/open.h"
#include "client/remote.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/hold.h"

enum {
    EXPIRES_SOON_S = 30 * 86400,
    CLOCK_OFF_S = 2,
    SNAPSHOT_OLD_S = 2 * 3600, /* four runs of the timer */
    SPACE_PERCENT = 70,        /* from 80 % on, new locks are refused */
    TRAIL_LATE_S = 120,        /* as for the alert */
    ANSWER_MAX = 1 << 20,
    VERSION_SIZE = 32
};

enum page { METRICS, READINESS, PAGES };
enum level { OK, WARNING, FAILURE };
static const char *const level_names[] = {"ok", "warning", "failure"};

struct doctor {
    struct lockctl *ctl;
    struct hf_json json;
    enum level worst;
    size_t etcd_arbiters; /* that have answered */
    bool has_seen_host;   /* its certificate */
    struct hf_http_client *http;
    struct hf_http_call calls[PAGES * HF_ADDRESSES_MAX];
};

/* One line. `remedy` counts unless the level is OK. */
__attribute__((format(printf, 6, 7))) static void
say(struct doctor *doctor, enum level level, const char *check,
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

/* ---- asking -------------------------------------------------------------- */

/* Ask all addresses for both pages at once, without any failover. */
static void ask_all(struct doctor *doctor)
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

/* The rest of the first line that has the metric holdfast_NAME, or NULL. */
static const char *find(const char *metrics, const char *name)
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

/* Its highest value, at most 2^50, or -1 if the arbiter does not have it. */
static int64_t value(const char *metrics, const char *name)
{
    int64_t most = -1;

    while ((metrics = find(metrics, name))) {
        long long number = strtoll(metrics + strcspn(metrics, " "), NULL, 10);

        if (number > most && number <= INT64_C(1) << 50)
            most = number;
    }
    return most;
}

/* The label "version" of a metric, or "". */
static const char *version(const char *metrics, const char *name,
                           char to[VERSION_SIZE])
{
    static const char label[] = "{version=\"";
    const char *at = find(metrics, name);

    at = at && !strncmp(at, label, strlen(label)) ? at + strlen(label) : "";
    (void)snprintf(to, VERSION_SIZE, "%.*s", (int)strcspn(at, "\""), at);
    return to;
}

/* ---- judging ------------------------------------------------------------- */

static void check_expiry(struct doctor *doctor, const char *where,
                         int64_t expires, int64_t now, const char *remedy)
{
    if (expires >= 0)
        say(doctor,
            expires <= now                   ? FAILURE
            : expires < now + EXPIRES_SOON_S ? WARNING
                                             : OK,
            "certificate", where, remedy, "expires in %lld days",
            (long long)((expires - now) / 86400));
}

/* The arbiter has read its clock between `asked` and `answered`. */
static void check_clock(struct doctor *doctor, const char *where, int64_t time,
                        int64_t asked, int64_t answered)
{
    int64_t off = time < asked      ? time - asked
                  : time > answered ? time - answered
                                    : 0;

    if (time >= 0)
        say(doctor, llabs(off) > CLOCK_OFF_S ? WARNING : OK, "clock", where,
            "locks are safe, but records get wrong times: set up NTP on both",
            "%lld s %s this host", llabs(off), off < 0 ? "behind" : "ahead of");
}

static void check_etcd(struct doctor *doctor, const char *where,
                       const char *metrics, int64_t now)
{
    int64_t used = value(metrics, "store_used_bytes");
    int64_t quota = value(metrics, "store_quota_bytes");
    int64_t saved = value(metrics, "snapshot_timestamp_seconds");
    char text[VERSION_SIZE];

    if (quota < 0)
        return;
    doctor->etcd_arbiters++;
    if (quota > 0)
        say(doctor, used * 100 >= quota * SPACE_PERCENT ? WARNING : OK, "space",
            where, "see \"etcd is full\" in operations.md",
            "etcd %s uses %lld of %lld MiB",
            version(metrics, "etcd_info", text), (long long)used >> 20,
            (long long)quota >> 20);
    if (saved <= 0 || now < 0)
        say(doctor, WARNING, "snapshot", where,
            "run systemctl start holdfast-snapshot there", "none is known");
    else
        say(doctor, now - saved > SNAPSHOT_OLD_S ? WARNING : OK, "snapshot",
            where, "see journalctl -u holdfast-snapshot there",
            "the last one is %s old", age_print((now - saved) * 1000).text);
}

static void check_trail(struct doctor *doctor, const char *where,
                        const char *metrics)
{
    int64_t lag = value(metrics, "trail_lag_seconds");
    bool is_stuck = false;

    for (const char *at = metrics; (at = find(at, "trail_ok"));)
        is_stuck |= !strncmp(at + strcspn(at, " "), " 0", 2);
    if (lag >= 0)
        say(doctor, is_stuck || lag > TRAIL_LATE_S ? WARNING : OK, "trail",
            where, "locks are safe; see the log and the disk of that arbiter",
            "%s%lld MiB, %s behind", is_stuck ? "cannot be written; " : "",
            (long long)value(metrics, "trail_bytes") >> 20,
            age_print(lag * 1000).text);
}

/* Those of logins and of pods. The metric has one label, the issuer. */
static void check_issuers(struct doctor *doctor, const char *where,
                          const char *metrics)
{
    static const char label[] = "{issuer=\"";

    while ((metrics = find(metrics, "issuer_unreachable"))) {
        const char *name;
        bool is_away;

        if (strncmp(metrics, label, strlen(label)) != 0)
            continue;
        name = metrics + strlen(label);
        is_away = strncmp(name + strcspn(name, " "), " 0", 2) != 0;
        say(doctor, is_away ? WARNING : OK, "issuer", where,
            "its tokens are refused, or will be within an hour; see the log of "
            "that arbiter",
            "%.*s%s", (int)strcspn(name, "\""), name,
            is_away ? " is unreachable" : "");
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
    int64_t now = value(metrics, "time_seconds");
    char text[VERSION_SIZE];
    struct hf_error refusal;

    if (!ready->status || !call->status) {
        say(doctor, FAILURE, "arbiter", where,
            "check the network, the certificates, and systemctl status "
            "holdfast-arbiter there",
            "%s", (ready->status ? call : ready)->error.text);
        return;
    }
    if (*why == '{') {
        (void)hf_wire_read_problem(ready->status, why, strlen(why), &refusal);
        why = refusal.text;
    }
    say(doctor, ready->status == 200 ? OK : FAILURE, "arbiter", where,
        "see journalctl -u holdfast-arbiter there", "%.*s",
        (int)strcspn(why, "\n"), why);
    if (call->status != 200) {
        say(doctor, FAILURE, "metrics", where, "nothing else could be checked",
            "/metrics has the status %d", call->status);
        return;
    }
    (void)version(metrics, "build_info", text);
    say(doctor, strcmp(text, PACKAGE_VERSION) ? WARNING : OK, "version", where,
        "this host has " PACKAGE_VERSION "; upgrade arbiters first, then hosts",
        "%s", text);
    check_clock(doctor, where, now, asked, answered);
    if (value(metrics, "certificate_short_lived") != 1)
        check_expiry(doctor, where,
                     value(metrics, "certificate_expires_seconds"), answered,
                     "restart that arbiter, or give it a new one");
    if (!doctor->has_seen_host)
        check_expiry(
            doctor, "this host",
            value(metrics, "caller_certificate_expires_seconds"), answered,
            "run lockctl host renew, and see why holdfast-renew.timer has not");
    doctor->has_seen_host = true;
    if (value(metrics, "client_certificates_expiring") > 0)
        say(doctor, WARNING, "hosts", where,
            "lockctl host ls and the arbiter's log name them",
            "certificates that expire within 30 days: %lld",
            (long long)value(metrics, "client_certificates_expiring"));
    check_issuers(doctor, where, metrics);
    check_trail(doctor, where, metrics);
    check_etcd(doctor, where, metrics, now);
}

/* The metrics of arbiter number `i` if it grants locks and names its store. */
static const char *metrics_if_ready(const struct doctor *doctor, size_t i)
{
    const struct hf_http_call *call = &doctor->calls[PAGES * i + METRICS];

    if (doctor->calls[PAGES * i + READINESS].status != 200 ||
        call->status != 200 || !call->answer.size ||
        !find(call->answer.data, "store_info"))
        return NULL;
    return call->answer.data;
}

/* Does `other` have each store that `metrics` names? */
static bool has_stores_of(const char *other, const char *metrics)
{
    while ((metrics = find(metrics, "store_info"))) {
        /* The id is the first label. */
        size_t size = strcspn(metrics, ",}\n");
        const char *at = find(other, "store_info");

        while (at && strncmp(at, metrics, size) != 0)
            at = find(at, "store_info");
        if (!at)
            return false;
    }
    return true;
}

/*
 * Compare the store of each arbiter with that of the first. An arbiter that is
 * not ready grants nothing, and has been reported. Before and after a move, one
 * arbiter may have more clusters than another.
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
        is_same =
            has_stores_of(first, metrics) || has_stores_of(metrics, first);
        say(doctor, is_same ? OK : FAILURE, "store", where,
            "two jobs can hold one key: stop the arbiter with the wrong store, "
            "and correct its settings",
            "%s %s", is_same ? "the same store as" : "another store than",
            first_address);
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
        say(doctor, FAILURE, "members", where,
            "see systemctl status holdfast-etcd on each server", "%s",
            error.text);
    else
        say(doctor, checks->members_agree < checks->members ? FAILURE : OK,
            "members", where,
            "see systemctl status holdfast-etcd on each server",
            "%u of %u answered with the same data", checks->members_agree,
            checks->members);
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
        say(doctor, FAILURE, "members", "etcd", "see lockctl cluster status",
            "%s", error.text);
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

    ask_all(doctor);
    for (size_t i = 0; i < count; i++)
        check_arbiter(doctor, i, asked, sys->wall(sys).ns / 1000000000);
    check_stores(doctor);
    for (size_t i = 0; i < PAGES * count; i++)
        hf_buf_clear(&doctor->calls[i].answer);
    if (doctor->etcd_arbiters)
        check_clusters(doctor);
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
        say(&doctor, FAILURE, "settings", "this host", "see arbiter(8)", "%s",
            error.text);
    else if (!hf_store_is_remote(&ctl->sys, store))
        say(&doctor, WARNING, "settings", "this host",
            "to share them, enroll it: see arbiter(8)",
            "it uses no arbiter, so its locks are its own");
    else if (hf_remote_connect(&ctl->sys, store ? store : config.store,
                               &doctor.http, &error))
        say(&doctor, FAILURE, "settings", "this host", "see lockctl config",
            "%s", error.text);
    if (doctor.http) {
        check_all(&doctor);
        doctor.http->ops->close(doctor.http);
    }
    hf_config_clear(&config);
    if (ctl->options.is_json) {
        hf_json_array_end(&doctor.json);
        hf_json_text(&doctor.json, "level", level_names[doctor.worst]);
        hf_json_end_line(&doctor.json);
    }
    return (int)doctor.worst;
}
