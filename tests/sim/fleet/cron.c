/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts, the operator and the faults of a plan with crontabs; see cron.h.
 */
#include "tests/sim/fleet/cron.h"

#include <stdio.h>
#include <sys/param.h>

#include "client/session/session.h"
#include "tests/sim/fleet/cron_checker.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/task.h"

/* Any two clocks then differ by less than the 3 s that lockctl jobs accepts. */
#define CLOCK_ERROR_MAX (1400 * MS)
#define SAY(...) world_log(DETAIL_STORY, __VA_ARGS__)

static struct hf_sim_random chance;
static struct hf_zone zone;

/* Returns false if the simulation has ended meanwhile. */
static bool sleep_until(int64_t at)
{
    task_sleep(MAX(at - world.now, 0));
    return !task_is_killed();
}

/* Send a request, and return whether it has succeeded. The caller clears it. */
static bool call(const struct host *host, struct hf_request *request)
{
    struct hf_transport *transport =
        transport_new(host->machine, http_client_new(host));
    int64_t sent_at = world.now;
    bool is_done = transport_call(host->machine, transport, request);

    transport->ops->close(transport);
    if (!is_done && !task_is_killed())
        cron_check_failure(sent_at, &request->error);
    return is_done;
}

/* ---- lockrun ---- */

struct client {
    struct cron_attempt *attempt;
    struct machine *machine;
    struct hf_session *session;
};

/* Return the next event that needs an action, or none at the time `until`. */
static enum hf_session_event next_event(const struct client *client,
                                        int64_t until)
{
    const struct machine *machine = client->machine;

    while (world.now < until && !task_is_killed()) {
        enum hf_session_event event = hf_session_next(
            client->session, machine_steady(machine), machine_wall(machine));

        if (event == HF_SESSION_NO_EVENT)
            task_wait(MIN(until, machine_when(machine, hf_session_wake_at(
                                                           client->session))));
        else if (event != HF_SESSION_DOUBT && event != HF_SESSION_RENEWED)
            return event;
    }
    return HF_SESSION_NO_EVENT;
}

/* Describe the run as lockrun does if cron has started it in the class batch.
 */
static struct hf_session_want describe_run(const struct client *client)
{
    const struct cron_line *line = client->attempt->line;
    struct hf_sys *sys = &client->machine->sys;
    int64_t now_ms = machine_wall(client->machine).ns / MS;
    struct hf_session_want want = {.mode = HF_EXCLUSIVE,
                                   .run = {.started_ms = now_ms,
                                           .period_ms = HF_PERIOD_MINUTE,
                                           .period_start_ms = hf_schedule_last(
                                               line->schedule, &zone, now_ms),
                                           .may_repeat = true}};

    if (!want.run.period_start_ms)
        want.run.period_start_ms = now_ms - now_ms % HF_PERIOD_MINUTE;
    snprintf(want.key, sizeof(want.key), "%s", line->key);
    (void)sys->random(sys, want.run.id, sizeof(want.run.id));
    return want;
}

static bool acquire(const struct client *client,
                    const struct hf_session_want *want)
{
    if (next_event(client, NEVER) != HF_SESSION_READY)
        return false;
    hf_session_acquire(client->session, want, machine_steady(client->machine),
                       machine_wall(client->machine));
    return next_event(client, NEVER) == HF_SESSION_GRANTED;
}

static void run_job(const struct client *client)
{
    struct cron_attempt *attempt = client->attempt;
    const struct machine *machine = client->machine;
    int64_t ends_at = world.now + between(&chance, MS, attempt->line->job_max);
    struct hf_result result = {.ending = HF_ENDING_EXIT};

    SAY(machine->name, "%s starts", attempt->line->key);
    cron_check_start(attempt);
    if (next_event(client, ends_at) != HF_SESSION_NO_EVENT) {
        cron_check_failure(world.now - CRON_TTL,
                           hf_session_error(client->session));
        result.ending = HF_ENDING_LOST;
    }
    if (task_is_killed())
        return;
    result.ran_ms = (world.now - attempt->started_at) / MS;
    hf_session_set_result(client->session, &result);
    hf_session_release(client->session, machine_steady(machine),
                       machine_wall(machine));
    (void)next_event(client, NEVER);
}

static void run_attempt(void *argument)
{
    struct cron_attempt *attempt = argument;
    const struct host *host = &fleet.hosts[attempt->host];
    struct machine *machine = host->machine;
    struct client client = {.attempt = attempt, .machine = machine};
    const struct hf_session_want want = describe_run(&client);
    struct hf_session_options options = {
        .class_name = "batch", .ttl_ms = CRON_TTL / MS, .grace = {-1}};
    struct hf_transport *transport;

    if (!sleep_until(world.now + between(&chance, 0, attempt->line->jitter)))
        return;
    snprintf(options.holder.host, sizeof(options.holder.host), "%s",
             machine->name);
    (void)machine->sys.random(&machine->sys, options.random,
                              sizeof(options.random));
    transport = transport_new(machine, http_client_new(host));
    client.session = hf_session_new(transport, &options);
    hf_assert(client.session);
    attempt->asked_at = world.now;
    if (acquire(&client, &want))
        run_job(&client);
    attempt->ended_at = world.now;
    SAY(machine->name, "%s %s %s", want.key,
        attempt->started_at == NEVER ? "is skipped" : "has ended",
        hf_session_error(client.session)->text);
    hf_session_free(client.session, machine_steady(machine),
                    machine_wall(machine));
    transport->ops->close(transport);
    if (attempt->started_at == NEVER && sleep_until(world.now + CRON_MARGIN))
        cron_check_skip(attempt);
}

/* ---- cron ---- */

static bool has_line(const struct host *host, const struct cron_line *line)
{
    return (size_t)(host - fleet.hosts) < line->host_count &&
           world.now < line->removed_at;
}

static void send_list(const struct host *host)
{
    struct hf_cron_job jobs[CRON_LINES];
    struct hf_request request = {
        .kind = HF_REQUEST_CRON_SYNC,
        .in.cron = {.user = "root", .parts = 1, .jobs = jobs}};
    struct hf_cron_list *list = &request.in.cron;
    int64_t sent_at = world.now;
    bool is_done;

    snprintf(list->host, sizeof(list->host), "%s", host->machine->name);
    snprintf(list->machine, sizeof(list->machine), "%016zx",
             host->machine->index);
    hf_zone_print(&zone, list->zone);
    for (size_t i = 0; i < CRON_LINES; i++) {
        const struct cron_line *line = &cron_plan.lines[i];
        struct hf_cron_job job = {.class_name = "batch",
                                  .delay_ms = line->jitter / MS};

        snprintf(job.key, sizeof(job.key), "%s", line->key);
        snprintf(job.schedule, sizeof(job.schedule), "%s", line->schedule);
        if (has_line(host, line))
            jobs[list->job_count++] = job;
    }
    is_done = call(host, &request);
    SAY(host->machine->name, "%s its jobs",
        is_done ? "has listed" : "cannot list");
    cron_note_sync((size_t)(host - fleet.hosts), sent_at, is_done);
    hf_request_clear(&request);
}

static void run_sync(void *host)
{
    if (sleep_until(world.now + between(&chance, 5 * SECOND, 55 * SECOND)))
        send_list(host);
}

static void start_minute(struct host *host, int64_t minute)
{
    if (minute % (5 * MINUTE) == 0)
        (void)task_start(host->machine, run_sync, host);
    for (size_t i = 0; i < CRON_LINES; i++) {
        const struct cron_line *line = &cron_plan.lines[i];

        if (has_line(host, line) && cron_last_time(line, minute) == minute)
            (void)task_start(
                host->machine, run_attempt,
                cron_attempt_new(line, (size_t)(host - fleet.hosts)));
    }
}

static void run_cron(void *argument)
{
    struct host *host = argument;
    const struct cron_host_plan *plan = &cron_plan.hosts[host - fleet.hosts];

    if (sleep_until(world.now + CRON_MARGIN))
        send_list(host);
    for (int64_t minute = MINUTE;; minute += MINUTE) {
        int64_t at = minute - host->machine->wall_offset + plan->lateness;

        if (interval_meets(plan->pause, at, at))
            at = plan->pause.until;
        /* Debian's cron waits for up to 10 s between minutes that it makes up
         * for. */
        if (at <= world.now)
            at = world.now + between(&chance, 0, 10 * SECOND);
        if (!sleep_until(at))
            return;
        start_minute(host, minute);
    }
}

/* ---- operators ---- */

static void ask(enum hf_request_kind kind)
{
    struct hf_request request = {.kind = kind};
    int64_t asked_at = world.now, at;
    bool is_done;

    fleet.bob.first_server = (size_t)between(&chance, 0, SERVERS_MAX);
    is_done = call(&fleet.bob, &request);
    at = world.now;
    if (is_done && at - asked_at > CRON_MARGIN / 2) {
        /* We cannot tell which time such an answer describes. */
        cron_check_failure(asked_at,
                           &(struct hf_error){.text = "an answer is slow"});
    } else if (sleep_until(at + CRON_MARGIN) && is_done) {
        if (kind == HF_REQUEST_JOB_LIST)
            cron_check_jobs(&request.out.jobs, at);
        else
            cron_check_hosts(&request.out.cron_hosts, at);
    }
    hf_request_clear(&request);
}

static void keep_asking(void *argument)
{
    (void)argument;
    task_sleep(MINUTE);
    for (int turn = 0; !task_is_killed(); turn++)
        ask(turn % 2 ? HF_REQUEST_CRON_HOSTS : HF_REQUEST_JOB_LIST);
}

static void change_freeze(const struct cron_line *line,
                          enum hf_request_kind kind)
{
    struct hf_request request = {.kind = kind, .in.freeze.why = "a sale"};
    int64_t span =
        line->is_thawed ? CRON_DURATION : line->freeze.until - world.now;

    snprintf(request.key, sizeof(request.key), "%s", line->key);
    request.in.freeze.until_wall_ms =
        (machine_wall(fleet.alice.machine).ns + span) / MS;
    SAY("OPERATOR", "%s %s until %.0f s", hf_request_name(kind), line->key,
        seconds(line->freeze.until));
    (void)call(&fleet.alice, &request);
    hf_request_clear(&request);
}

static void freeze(void *argument)
{
    const struct cron_line *line = argument;

    if (line->freeze.until && sleep_until(line->freeze.from)) {
        change_freeze(line, HF_REQUEST_FREEZE);
        if (line->is_thawed && sleep_until(line->freeze.until))
            change_freeze(line, HF_REQUEST_THAW);
    }
}

/* ---- faults ---- */

static void restart(void *argument)
{
    struct server *server = argument;
    struct interval down = cron_plan.restarts[server->index];

    if (!down.until || !sleep_until(down.from))
        return;
    SAY("FAULT", "%s restarts", server->machine->name);
    if (one_in(&chance, 2))
        server_kill(server);
    else
        server_stop(server);
    if (sleep_until(down.until))
        server_start(server);
}

static void set_cluster_down(struct cluster *cluster, bool is_down)
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        if (is_down)
            member_stop(&cluster->members[i]);
        else
            member_start(&cluster->members[i]);
    }
    cluster_notice_change(cluster);
}

static void set_outage(bool is_on)
{
    if (cron_plan.outage_kind == ARBITERS_PAUSED) {
        SAY("FAULT", "the arbiters %s", is_on ? "are paused" : "go on");
        for (size_t i = 0; is_on && i < fleet.plan.server_count; i++)
            machine_pause(fleet.servers[i].machine,
                          cron_plan.outage.until - world.now);
        return;
    }
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        struct cluster *cluster = &fleet.clusters[i];
        bool is_full = cron_plan.outage_kind == ETCD_FULL;

        SAY("FAULT", "cluster %s is %s%s", cluster->name,
            is_on ? "" : "no longer ", is_full ? "full" : "down");
        if (is_full) {
            cluster->full_percent = is_on ? 100 : 0;
            etcd_data_set_alarm(cluster->data, is_on);
        } else {
            set_cluster_down(cluster, is_on);
        }
    }
}

static void set_clock_wrong(struct machine *machine)
{
    machine->wall_offset = between(&chance, -CLOCK_ERROR_MAX, CLOCK_ERROR_MAX);
}

void cron_begin(struct fault *fault)
{
    cron_plan_draw(&fault->random);
    chance = world_random("cron", 0);
    zone =
        (struct hf_zone){.spans[0].offset = cron_plan.zone_offset, .count = 1};
    for (size_t i = 0; i < fleet.plan.host_count; i++) {
        set_clock_wrong(fleet.hosts[i].machine);
        (void)task_start(fleet.hosts[i].machine, run_cron, &fleet.hosts[i]);
    }
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        set_clock_wrong(fleet.servers[i].machine);
        (void)task_start(fleet.alice.machine, restart, &fleet.servers[i]);
    }
    for (size_t i = 0; i < CRON_LINES; i++)
        (void)task_start(fleet.alice.machine, freeze, &cron_plan.lines[i]);
    (void)task_start(fleet.bob.machine, keep_asking, NULL);
    if (cron_plan.outage_kind == NO_OUTAGE ||
        !sleep_until(cron_plan.outage.from))
        return;
    set_outage(true);
    if (sleep_until(cron_plan.outage.until))
        set_outage(false);
}
