/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the problems from the arbiter; see poller.h. */
#include "cmd/lockctl/notify/poller.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/health.h"
#include "api/wire.h"
#include "base/duration.h"
#include "base/utc.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/notify/job_findings.h"
#include "cmd/lockctl/notify/summary.h"
#include "cmd/lockctl/read/jobs.h"

#define HEALTH_LIMIT hf_duration_ms(5000)
/* A run that a short gap in the service has cost is counted within this time,
 * or else its job is overdue. */
#define GAP_KEPT_MS (11 * HF_PERIOD_MINUTE)

static void see(struct poller *poller, const struct finding *finding,
                bool is_problem)
{
    if (is_problem)
        (void)channel_observe(poller->channels, finding);
    else if (!channel_is_busy(poller->channels))
        tracker_observe_healthy(&poller->channels->tracker, finding);
}

/* The checks of servers are only for the first channel. */
static void complete(struct poller *poller, enum notify_source source)
{
    if (!channel_is_busy(poller->channels))
        tracker_complete(&poller->channels->tracker, source);
}

static void set_posting(struct poller *poller, bool is_posting)
{
    poller->is_posting = is_posting;
    for (struct channel *at = poller->channels; at; at = at->next) {
        if (!channel_is_busy(at))
            at->tracker.is_posting = is_posting;
    }
}

/* ---- hosts --------------------------------------------------------------- */

/* A host concerns each class of which it has lines. */
static void tell_classes(struct poller *poller, const struct hf_cron_host *host,
                         const struct finding *finding)
{
    struct phrase classes = phrase_of("%s", host->classes);

    for (char *rest = classes.text; rest;)
        (void)channel_observe(
            channels_find(poller->channels, strsep(&rest, " ")), finding);
}

static void see_host(struct poller *poller, const struct hf_cron_host *host)
{
    struct phrase subject =
        phrase_of("%s %s", host->is_silent ? "host" : "crontab of",
                  hf_host_name(host->identity, host->host));
    struct phrase silence =
        phrase_of("silent for %s%s; check that it is up and that cron runs, or "
                  "use lockctl host revoke if it has left",
                  hf_age_print(poller->now_ms - host->seen_ms).text,
                  host->has_own_jobs ? ", so its own jobs may not run" : "");
    const struct finding finding = {
        .source = host->is_silent && !host->has_own_jobs ? SOURCE_NOTES
                                                         : SOURCE_HOSTS,
        .subject = subject.text,
        /* A host that is revoked leaves the list too. */
        .state = host->is_silent ? "listed as silent" : "listed as refused",
        .text = host->is_silent ? silence.text : host->problem,
        .is_new_if_text_changes = !host->is_silent,
        .command = "lockctl doctor # on that host",
        .key = host->id,
    };

    tell_classes(poller, host, &finding);
}

static void see_unwatched_lines(struct poller *poller,
                                const struct hf_cron_host *host)
{
    struct phrase subject =
        phrase_of("crontab of %s", hf_host_name(host->identity, host->host));
    struct phrase text = phrase_of(
        "%u line%s not watched; lockctl doctor there says why",
        (unsigned)host->unwatched, host->unwatched == 1 ? " is" : "s are");
    const struct finding finding = {
        .source = SOURCE_NOTES,
        .subject = subject.text,
        .state = "unwatched",
        .text = text.text,
        .command = "lockctl doctor # on that host",
        .key = host->id,
    };

    tell_classes(poller, host, &finding);
}

static enum hf_err read_hosts(struct poller *poller, struct hf_error *error)
{
    struct hf_cron_hosts_out hosts;
    enum hf_err err = jobs_read_hosts(poller->ctl, TROUBLED_OR_UNWATCHED_HOSTS,
                                      &hosts, error);

    for (size_t i = 0; i < hosts.count; i++) {
        const struct hf_cron_host *host = &hosts.items[i];

        if (host->is_silent || host->problem[0])
            see_host(poller, host);
        else
            see_unwatched_lines(poller, host);
    }
    if (!err)
        channels_complete(poller->channels, SOURCE_HOSTS);
    free(hosts.items);
    return err;
}

/* ---- checks -------------------------------------------------------------- */

static enum hf_err read_health(struct poller *poller, struct hf_health *health,
                               struct hf_error *error)
{
    const struct hf_http_request get = {.method = "GET", .target = "/health"};
    struct hf_http_call call = {.request = &get,
                                .answer = HF_BUF_INIT(HF_WIRE_ANSWER_MAX)};
    struct hf_sys *sys = &poller->ctl->sys;
    enum hf_err err;

    poller->http->ops->submit(poller->http, &call, sys->steady(sys));
    lockctl_await_http(poller->ctl, poller->http, &call,
                       hf_time_add(sys->steady(sys), HEALTH_LIMIT));
    if (!call.status)
        err = hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "it does not answer on its socket (%s)",
                           call.error.text);
    else if (call.status != 200 || !call.answer.size)
        err =
            hf_error_set(error, HF_ERR_UNAVAILABLE,
                         "it answers /health with the status %d", call.status);
    else
        err = hf_field_decode(hf_health_fields, call.answer.data,
                              call.answer.size, health, error);
    hf_buf_clear(&call.answer);
    return err;
}

/* Records that this server cannot do its work. */
static void see_service(struct poller *poller, const char *what,
                        const char *meaning, const char *text,
                        const char *command)
{
    struct phrase subject = phrase_of("%s on %s", what, poller->server);
    struct phrase sentence = phrase_of("%s %s", poller->server, meaning);
    const struct finding finding = {.source = SOURCE_SERVICE,
                                    .subject = subject.text,
                                    .state = "out of service",
                                    .text = text,
                                    .command = command,
                                    .meaning = sentence.text};

    see(poller, &finding, true);
}

static bool is_about_grants(const struct hf_check *check)
{
    return hf_check_is(check, HF_CHECK_MAJORITY) ||
           hf_check_is(check, HF_CHECK_SEAL) ||
           hf_check_is(check, HF_CHECK_GRANTS);
}

/* Returns whether this server can grant locks in all clusters. The others may
 * be serving, so it speaks only for itself. */
static bool see_grants(struct poller *poller, const struct hf_health *health)
{
    bool can_grant = true;

    for (size_t i = 0; i < health->check_count; i++) {
        const struct hf_check *check = &health->checks[i];

        if (!is_about_grants(check) || check->level == HF_CHECK_OK)
            continue;
        can_grant = false;
        if (check->cluster[0])
            see_service(
                poller, phrase_of("cluster %s", check->cluster).text,
                phrase_of("can start no job of %s", check->cluster).text,
                check->text, "lockctl doctor");
        else
            see_service(poller, "arbiter", "can start no job", check->text,
                        "lockctl doctor");
    }
    return can_grant;
}

static void see_check(struct poller *poller, const struct hf_check *check,
                      bool can_grant)
{
    bool is_shared = check->scope == HF_SCOPE_CLUSTER;
    const char *server = check->server[0] ? check->server : poller->server;
    struct phrase subject = phrase_of(
        "check %s%s%s%s%s", check->name, check->cluster[0] ? " of " : "",
        check->cluster, is_shared ? "" : " on ", is_shared ? "" : server);
    struct finding finding = {
        .source = is_shared ? SOURCE_CLUSTER : SOURCE_SERVER,
        .subject = subject.text,
        .state = check->level == HF_CHECK_CRITICAL ? "failing" : "warning",
        .text = check->text,
        .command = "lockctl doctor",
        .meaning = can_grant ? "Jobs go on" : NULL,
    };

    /* see_grants or see_server says the same. A message that arrives would
     * contradict the check of the delivery. */
    if (is_about_grants(check) || (is_shared && check->server[0]) ||
        hf_check_is(check, HF_CHECK_NOTIFY))
        return;
    if (hf_check_is(check, HF_CHECK_MOVE) || hf_check_is(check, HF_CHECK_LOAD))
        finding.meaning = "Some jobs cannot start";
    see(poller, &finding, check->level != HF_CHECK_OK && !check->can_wait);
    finding.source = SOURCE_NOTES;
    see(poller, &finding, check->can_wait);
}

/* The checks alone would not change when a second server fails. */
static void see_server(struct poller *poller,
                       const struct hf_server_health *server)
{
    struct phrase subject =
        phrase_of("server %s%s%s", server->name,
                  server->cluster[0] ? " of " : "", server->cluster);
    struct phrase text = server->cause[0]
                             ? phrase_of("%s (%s)", server->text, server->cause)
                             : phrase_of("%s", server->text);
    struct phrase meaning = phrase_of("%s is down; jobs go on", server->name);
    const struct finding finding = {.source = SOURCE_CLUSTER,
                                    .subject = subject.text,
                                    .state = "out of service",
                                    .text = text.text,
                                    .command = "lockctl doctor",
                                    .meaning = meaning.text};

    see(poller, &finding, !server->healthy);
}

/* A team cannot be told that it is told nothing. */
static void see_webhook(struct poller *poller, const struct channel *team)
{
    struct phrase subject =
        phrase_of("webhook of class %s", team->address.class_name);
    const struct finding finding = {.source = SOURCE_CLUSTER,
                                    .subject = subject.text,
                                    .state = "failing",
                                    .text = team->undelivered,
                                    .command =
                                        "lockctl notify --test # on a server"};

    see(poller, &finding, team->undelivered[0]);
}

static void see_health(struct poller *poller, const struct hf_health *health,
                       bool can_grant)
{
    enum hf_check_level worst = HF_CHECK_OK;

    for (size_t i = 0; i < health->check_count; i++) {
        const struct hf_check *check = &health->checks[i];

        see_check(poller, check, can_grant);
        if (check->level > worst && !check->can_wait)
            worst = check->level;
    }
    for (const struct channel *at = poller->channels->next; at; at = at->next)
        see_webhook(poller, at);
    /* A server that is cut off would take all others for dead. */
    for (size_t i = 0; can_grant && i < health->server_count; i++)
        see_server(poller, &health->servers[i]);
    /* The arbiter leaves out the checks that depend on a failed one, so a
     * missing result does not always mean that its problem is over. */
    if (worst != HF_CHECK_CRITICAL)
        complete(poller, SOURCE_CLUSTER);
    if (worst == HF_CHECK_OK)
        complete(poller, SOURCE_SERVER);
}

/* ---- the poster ---------------------------------------------------------- */

/* Records that no server was seen to grant from log.served_ms to `until_ms`. */
static void note_gap(struct poller *poller, int64_t until_ms)
{
    struct notify_log *log = &poller->log;

    if (until_ms - log->served_ms >= HF_OUTAGE_MS) {
        log->outage_from_ms = log->served_ms;
        log->outage_until_ms = until_ms;
    } else {
        poller->gap_from_ms = log->served_ms;
        poller->gap_until_ms = until_ms;
    }
}

/*
 * Reads the log if we have just got the lock, or have seen no grants for a
 * while. That was a gap in the service if nobody else has seen any either.
 * Returns false if the log cannot be read, or another server is to post.
 */
static bool catch_up(struct poller *poller, uint64_t token, bool can_grant)
{
    struct notify_log *log = &poller->log;
    bool has_resumed =
        can_grant && (poller->has_seen_no_grants ||
                      poller->now_ms - log->served_ms >= HF_OUTAGE_MS);
    bool is_new = token != poller->log_token;
    int64_t resumed_ms = 0;

    if (is_new || has_resumed) {
        if (!notify_log_load(poller->ctl, log, poller->channels, &resumed_ms))
            return false;
        poller->log_token = token;
        for (struct channel *at = poller->channels; at; at = at->next)
            at->read_ms = at->told_ms ? at->told_ms : poller->now_ms;
    }
    if (!can_grant)
        return true;
    /* Only this server may have been away. A peer that has served meanwhile
     * takes the lock, and tells of no outage. */
    if (poller->has_peers && log->served_ms &&
        resumed_ms - log->served_ms >= HF_OUTAGE_MS &&
        poller->yielded_for_ms != resumed_ms) {
        poller->yielded_for_ms = resumed_ms;
        poller->must_yield = true;
        poller->log_token = 0;
        return false;
    }
    if (log->served_ms && resumed_ms > log->served_ms)
        note_gap(poller, resumed_ms);
    else if (log->served_ms && poller->has_seen_no_grants && !is_new)
        note_gap(poller,
                 MIN(poller->now_ms, log->served_ms + HF_OUTAGE_MS - 1));
    if (poller->now_ms - poller->gap_until_ms > GAP_KEPT_MS)
        poller->gap_from_ms = 0;
    poller->has_seen_no_grants = false;
    log->served_ms = poller->now_ms;
    return true;
}

static void see_outage(struct poller *poller)
{
    const struct notify_log *log = &poller->log;
    struct phrase text =
        phrase_of("no server was seen to work for about %s, from %s to %s; "
                  "cron's lines that "
                  "still wait run now, and the others have missed that run",
                  hf_age_print(log->outage_until_ms - log->outage_from_ms).text,
                  hf_utc_print_ms(log->outage_from_ms, 0).text,
                  hf_utc_print_ms(log->outage_until_ms, 0).text);
    const struct finding finding = {.source = SOURCE_OUTAGE,
                                    .subject = "outage",
                                    .state = "out of service",
                                    .text = text.text,
                                    .command = "lockctl jobs",
                                    .recovery_id = log->outage_from_ms,
                                    .meaning = "Jobs start again"};

    for (struct channel *at = poller->channels; at; at = at->next) {
        if (poller->now_ms - log->outage_until_ms < HF_PERIOD_HOUR ||
            at->told_ms < log->outage_until_ms)
            (void)channel_observe(at, &finding);
    }
}

/*
 * While the lock cannot be read, its last holder goes on for as long as it can
 * read jobs, because only one of several clusters may be down. A server that is
 * cut off reads none.
 */
static void poll_for_all(struct poller *poller, enum notify_holder holder,
                         bool can_grant)
{
    struct hf_error error;

    if (poller->log.outage_from_ms)
        see_outage(poller);
    if (!read_hosts(poller, &error) && !job_findings_read(poller, &error)) {
        if (channels_need(poller->channels, SOURCE_PAUSES))
            summary_read(poller);
    } else if (holder != HOLDER_SELF) {
        set_posting(poller, false);
    } else if (can_grant) {
        see_service(poller, "list of jobs", "cannot tell how jobs are doing",
                    error.text, "lockctl doctor");
    }
}

static bool is_moving(const struct hf_health *health)
{
    for (size_t i = 0; i < health->check_count; i++) {
        if (hf_check_is(&health->checks[i], HF_CHECK_MOVE) &&
            health->checks[i].level != HF_CHECK_OK)
            return true;
    }
    return false;
}

void poller_run(struct poller *poller, enum notify_holder holder,
                uint64_t token)
{
    struct hf_health health = {.now_ms = 0};
    struct hf_error error;
    bool can_grant;

    set_posting(poller, false);
    if (holder == HOLDER_OTHER) {
        poller->log = (struct notify_log){.saved_ms = 0};
        poller->log_token = 0;
        for (struct channel *at = poller->channels; at; at = at->next) {
            at->told_ms = 0;
            tracker_load(&at->tracker, "");
        }
    }
    if (read_health(poller, &health, &error)) {
        see_service(poller, "arbiter", "can start no job", error.text,
                    "systemctl status holdfast-arbiter # on that server");
        poller->has_seen_no_grants = true;
        hf_health_clear(&health);
        return;
    }
    poller->now_ms = health.now_ms;
    poller->is_moving = is_moving(&health);
    poller->has_peers = health.server_count > 1;
    can_grant = see_grants(poller, &health);
    poller->has_seen_no_grants |= !can_grant || holder == HOLDER_UNKNOWN;
    if (holder == HOLDER_SELF && !catch_up(poller, token, can_grant))
        holder = HOLDER_UNKNOWN;
    if (holder == HOLDER_UNKNOWN && can_grant && !poller->is_moving)
        see_service(poller, "notifier", "sees no server that tells of jobs",
                    "nobody gets the lock " HF_NOTIFY_KEY, "lockctl doctor");
    set_posting(poller, poller->log_token != 0);
    if (poller->is_posting)
        poll_for_all(poller, holder, can_grant);
    see_health(poller, &health, can_grant);
    complete(poller, SOURCE_SERVICE);
    hf_health_clear(&health);
}
