/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the problems from the arbiter; see poller.h. */
#include "cmd/lockctl/notify/poller.h"

#include <stdlib.h>
#include <string.h>

#include "api/health.h"
#include "api/wire.h"
#include "base/duration.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/read/jobs.h"

#define HEALTH_LIMIT hf_duration_ms(5000)

enum {
    /* More outputs would not fit into a message. */
    OUTPUTS_MAX = 8,
    /* Recoveries are read from this long before the last reading. That covers
     * a change of the posting server, and the differences between clocks. */
    OVERLAP_MS = 2 * 60 * 1000
};

static int64_t wall_ms(const struct poller *poller)
{
    return poller->ctl->sys.wall(&poller->ctl->sys).ns / 1000000;
}

static void see(struct poller *poller, const struct finding *finding,
                bool is_problem)
{
    if (is_problem)
        (void)tracker_observe(poller->tracker, finding);
    else
        tracker_observe_healthy(poller->tracker, finding->source,
                                finding->subject);
}

/* ---- jobs ---------------------------------------------------------------- */

/* Returns whether it has asked the arbiter. */
static bool add_output(struct poller *poller, const struct hf_job_info *job,
                       const struct finding *finding)
{
    char output[HF_OUTPUT_SIZE];

    if (!job->has_output || job->is_hidden)
        return false;
    jobs_read_output(poller->ctl, job, output);
    tracker_add_output(poller->tracker, finding, output);
    return true;
}

static bool has_lost_its_lock(const struct hf_job_info *job)
{
    int ending = job->last.result.ending;

    return job->failures &&
           (ending == HF_ENDING_LOST || ending == HF_ENDING_UNKNOWN);
}

/* Reads the force-releases if one of them may explain a failure. An error
 * leaves the list empty, because the failures must be told anyway. */
static void read_forces(struct poller *poller, const struct history_jobs *jobs,
                        struct hf_request *forces)
{
    struct hf_error ignored;
    bool is_needed = false;

    *forces = (struct hf_request){.kind = HF_REQUEST_FORCE_LIST,
                                  .is_partial = true,
                                  .in.force.all = true};
    for (size_t i = 0; i < jobs->count; i++)
        is_needed |= has_lost_its_lock(&jobs->list[i].info);
    if (is_needed && lockctl_call(poller->ctl, forces, &ignored))
        hf_request_clear(forces);
}

/* Returns a force-release of the run's key that was approved after the run's
 * start, or NULL. It may have ended another run, but the record of a lost run
 * has no token by which to tell. */
static const struct hf_force *find_force(const struct hf_request *forces,
                                         const struct hf_hold_info *run)
{
    for (size_t i = 0; i < forces->out.forces.count; i++) {
        const struct hf_force *force = &forces->out.forces.items[i];

        if (force->approved_wall_ms > run->who.since_wall_ms &&
            strcmp(force->hold.key, run->key) == 0)
            return force;
    }
    return NULL;
}

static struct phrase describe_job(const struct hf_job_info *job,
                                  bool has_recovered,
                                  const struct hf_request *forces)
{
    const struct hf_force *force =
        has_lost_its_lock(job) ? find_force(forces, &job->last) : NULL;

    if (has_recovered)
        return phrase_of("a run failed (%s) on %s, and a later one succeeded",
                         job->recovery.cause.text, job->recovery.host);
    if (force)
        return phrase_of("%s on %s; %s and %s have forced this lock: %s",
                         job->why, hf_holder_host(&job->last.who),
                         force->approval.asked_by, force->approval.approved_by,
                         force->approval.reason);
    if (job->failures)
        return phrase_of("%s on %s", job->why, hf_holder_host(&job->last.who));
    return phrase_of("%s", job->why);
}

/* Counts down *outputs_left if it reads the job's output. */
static void see_job(struct poller *poller, enum notify_source source,
                    const struct hf_job_info *job,
                    const struct hf_request *forces, size_t *outputs_left)
{
    bool has_recovered =
        source == SOURCE_JOBS && !hf_job_is_problem(job->state);
    struct phrase subject = phrase_of("job %s", job->last.key);
    struct phrase text = describe_job(job, has_recovered, forces);
    struct phrase command = phrase_of(
        "lockctl %s %s", job->failures || has_recovered ? "history" : "jobs",
        job->last.key);
    /* "No longer removed" would be wrong for a job that was retired. */
    const char *state = job->state == HF_JOB_REMOVED
                            ? "listed as removed"
                            : hf_job_state_names[job->state];
    const struct finding finding = {
        .source = source,
        .subject = subject.text,
        .state = has_recovered ? hf_job_state_names[HF_JOB_FAILED] : state,
        .text = text.text,
        .command = source == SOURCE_JOBS ? command.text : "",
        .recovery_id = has_recovered ? job->recovery.at_ms : 0,
    };

    /* The message would change such a key, or lockctl take it for an option. */
    if (strchr(job->last.key, '@') || job->last.key[0] == '-')
        command = phrase_of("lockctl jobs");
    if (tracker_observe(poller->tracker, &finding) && *outputs_left)
        *outputs_left -= add_output(poller, job, &finding);
}

/* Reads SOURCE_JOBS or SOURCE_PAUSES. */
static enum hf_err read_jobs(struct poller *poller, enum notify_source source,
                             struct hf_error *error)
{
    struct job_query query = {
        .states = "paused", .skips_other_users = true, .is_partial = true};
    struct hf_jobs_out summary = {.items = NULL};
    struct history history = {.key = ""};
    struct hf_request forces;
    size_t outputs_left = OUTPUTS_MAX;
    bool has_all_clusters;
    enum hf_err err;

    if (!tracker_needs(poller->tracker, source))
        return HF_ERR_OK;
    if (source == SOURCE_JOBS) {
        query.states = hf_job_problems;
        query.recovered_since_ms = poller->jobs_read_ms - OVERLAP_MS;
    }
    err = jobs_read(poller->ctl, &query, &history, &summary, error);
    has_all_clusters = !err && !poller->ctl->missing[0];
    read_forces(poller, &history.jobs, &forces);
    poller->ctl->missing[0] = '\0';
    poller->is_moving = summary.is_moving;
    for (size_t i = 0; i < history.jobs.count; i++)
        see_job(poller, source, &history.jobs.list[i].info, &forces,
                &outputs_left);
    if (has_all_clusters && source == SOURCE_JOBS)
        poller->jobs_read_ms = wall_ms(poller);
    if (has_all_clusters && !summary.is_sealed && !summary.is_moving)
        tracker_complete(poller->tracker, source);
    hf_request_clear(&forces);
    history_clear(&history);
    return err;
}

/* ---- hosts --------------------------------------------------------------- */

static void see_host(struct poller *poller, const struct hf_cron_host *host)
{
    struct phrase subject =
        phrase_of("%s %s", host->is_silent ? "host" : "crontab of",
                  hf_host_name(host->identity, host->host));
    struct phrase silence =
        phrase_of("silent for %s; check that it is up, and that cron runs",
                  hf_age_print(wall_ms(poller) - host->seen_ms).text);
    const struct finding finding = {
        .source = SOURCE_HOSTS,
        .subject = subject.text,
        /* A host that stays silent is dropped from the list after a day. */
        .state = host->is_silent ? "listed as silent" : "listed as refused",
        .text = host->is_silent ? silence.text : host->problem,
        .is_new_if_text_changes = !host->is_silent,
        .command = "lockctl doctor # on that host",
    };

    (void)tracker_observe(poller->tracker, &finding);
}

static enum hf_err read_hosts(struct poller *poller, struct hf_error *error)
{
    struct hf_cron_hosts_out hosts;
    enum hf_err err;

    if (!tracker_needs(poller->tracker, SOURCE_HOSTS))
        return HF_ERR_OK;
    err = jobs_read_hosts(poller->ctl, true, &hosts, error);
    for (size_t i = 0; i < hosts.count; i++)
        see_host(poller, &hosts.items[i]);
    if (!err)
        tracker_complete(poller->tracker, SOURCE_HOSTS);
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

static void see_check(struct poller *poller, const struct hf_check *check)
{
    bool is_shared = check->scope == HF_SCOPE_CLUSTER;
    const char *server = check->server[0] ? check->server : poller->server;
    struct phrase subject = phrase_of(
        "check %s%s%s%s%s", check->name, check->cluster[0] ? " of " : "",
        check->cluster, is_shared ? "" : " on ", is_shared ? "" : server);
    const struct finding finding = {
        .source = is_shared ? SOURCE_CLUSTER : SOURCE_SERVER,
        .subject = subject.text,
        .state = check->level == HF_CHECK_CRITICAL ? "failing" : "warning",
        .text = check->text,
        .command = "lockctl doctor",
    };

    /* see_server says the same. */
    if (is_shared && check->server[0])
        return;
    /* A message that arrives would contradict the check of the delivery. */
    if (!hf_check_is(check, HF_CHECK_NOTIFY))
        see(poller, &finding, check->level != HF_CHECK_OK);
}

/* The checks alone would not change when a second server fails. */
static void see_server(struct poller *poller, const struct hf_health *health,
                       const struct hf_server_health *server)
{
    const struct hf_check *majority =
        hf_health_find(health, HF_CHECK_MAJORITY, server->cluster);
    struct phrase text = server->cause[0]
                             ? phrase_of("%s (%s)", server->text, server->cause)
                             : phrase_of("%s", server->text);
    struct phrase subject =
        phrase_of("server %s%s%s", server->name,
                  server->cluster[0] ? " of " : "", server->cluster);
    const struct finding finding = {.source = SOURCE_CLUSTER,
                                    .subject = subject.text,
                                    .state = "out of service",
                                    .text = text.text,
                                    .command = "lockctl doctor"};

    /* Without a majority, nothing is known of the etcd of a single server. */
    if (majority && majority->level != HF_CHECK_OK && !server->cause[0])
        return;
    see(poller, &finding, !server->healthy);
}

/* Returns the worst level of the checks. */
static enum hf_check_level see_health(struct poller *poller,
                                      const struct hf_health *health)
{
    enum hf_check_level worst = HF_CHECK_OK;

    for (size_t i = 0; i < health->check_count; i++) {
        see_check(poller, &health->checks[i]);
        if (health->checks[i].level > worst)
            worst = health->checks[i].level;
    }
    for (size_t i = 0; i < health->server_count; i++)
        see_server(poller, health, &health->servers[i]);
    return worst;
}

static bool has_all_majorities(const struct hf_health *health)
{
    for (size_t i = 0; i < health->check_count; i++) {
        if (hf_check_is(&health->checks[i], HF_CHECK_MAJORITY) &&
            health->checks[i].level != HF_CHECK_OK)
            return false;
    }
    return true;
}

/* Records whether `what` could be read. `error` is NULL if so. */
static void see_reading(struct poller *poller, const char *what,
                        const char *command, const struct hf_error *error)
{
    struct phrase subject = phrase_of("%s on %s", what, poller->server);
    const struct finding finding = {.source = SOURCE_SERVER,
                                    .subject = subject.text,
                                    .state = "unavailable",
                                    .text = error ? error->text : "",
                                    .command = command};

    see(poller, &finding, error != NULL);
}

void poller_run(struct poller *poller)
{
    struct hf_health health = {.now_ms = 0};
    struct hf_error error;
    bool has_failed = read_health(poller, &health, &error);
    enum hf_check_level worst = see_health(poller, &health);
    bool has_majority = has_all_majorities(&health);

    hf_health_clear(&health);
    if (!poller->jobs_read_ms || !tracker_needs(poller->tracker, SOURCE_JOBS))
        poller->jobs_read_ms = wall_ms(poller);
    see_reading(poller, "arbiter",
                "systemctl status holdfast-arbiter # on that server",
                has_failed ? &error : NULL);
    if (has_failed)
        return;
    has_failed = read_hosts(poller, &error) ||
                 read_jobs(poller, SOURCE_JOBS, &error) ||
                 read_jobs(poller, SOURCE_PAUSES, &error);
    /* Without a majority, the failure has been told with its cause. */
    if (has_majority || !has_failed)
        see_reading(poller, "list of jobs", "lockctl doctor",
                    has_failed ? &error : NULL);
    /* The arbiter leaves out the checks that depend on a failed one, so a
     * missing result does not always mean that its problem is over. */
    if (worst != HF_CHECK_CRITICAL)
        tracker_complete(poller->tracker, SOURCE_CLUSTER);
    if (worst == HF_CHECK_OK)
        tracker_complete(poller->tracker, SOURCE_SERVER);
}
