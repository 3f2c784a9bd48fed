/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts, the operator and the faults of a plan with crontabs; see cron.h.
 */
#include "tests/sim/fleet/cron.h"

#include <stdio.h>
#include <sys/param.h>

#include "cmd/lockrun/fsm/fsm.h"
#include "tests/sim/fleet/cron_accounts.h"
#include "tests/sim/fleet/cron_checker.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/network.h"
#include "tests/sim/fleet/operator.h"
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
        cron_check_failure(host, sent_at, &request->error);
    return is_done;
}

/* ---- lockrun ---- */

/* The shell of lockrun's state machine. */
struct process {
    struct fsm fsm;
    struct cron_attempt *attempt;
    const struct host *host;
    int64_t job_ends_at;
};

static int64_t leaves_at(const struct host *host)
{
    const struct cron_host_plan *plan = &cron_plan.hosts[host - fleet.hosts];

    return plan->leaves ? plan->pause.from : NEVER;
}

static const char *schedule_at(const struct cron_line *line, int64_t at)
{
    return at < line->edited_at ? line->schedule : line->new_schedule;
}

static void wait_until(struct process *process, int64_t limit)
{
    limit = MIN(limit, leaves_at(process->host));
    task_wait(MIN(limit, machine_when(process->host->machine,
                                      fsm_wake_at(&process->fsm))));
}

static void wait_for_event(struct process *process)
{
    wait_until(process, NEVER);
}

static void prepare(struct process *process)
{
    struct hf_sys *sys = &process->host->machine->sys;
    struct hf_job_run run = {.started_ms = process->fsm.wall.ns / MS};

    (void)sys->random(sys, run.id, sizeof(run.id));
    fsm_set_job_run(&process->fsm, &run);
    fsm_prepared(&process->fsm, hf_sim_random_next(&chance));
}

static void sleep_jitter(struct process *process)
{
    task_sleep(process->fsm.delay.ns);
}

static void await_made_up(void *attempt)
{
    if (sleep_until(cron_owed_by(attempt)))
        cron_check_made_up(attempt);
}

static void open_store(struct process *process)
{
    struct cron_attempt *attempt = process->attempt;
    struct fsm *fsm = &process->fsm;

    fsm_set_transport(fsm, transport_new(process->host->machine,
                                         http_client_new(process->host)));
    if (!attempt->is_by_hand)
        fsm_set_schedule(
            fsm, hf_schedule_around(schedule_at(attempt->line, attempt->time),
                                    &zone, fsm->job_run.started_ms));
    attempt->asked_at = world.now;
    if (cron_owed_by(attempt) != NEVER)
        (void)task_start(fleet.bob.machine, await_made_up, attempt);
}

static void open_session(struct process *process)
{
    struct machine *machine = process->host->machine;
    struct hf_session_options options = {.ttl_ms = 0};

    snprintf(options.holder.host, sizeof(options.holder.host), "%s",
             machine->name);
    (void)machine->sys.random(&machine->sys, options.random,
                              sizeof(options.random));
    fsm_open_session(&process->fsm, &options);
}

/* All lines use one class, so the rules that their kinds need are set here. */
static void choose_key(struct process *process)
{
    const struct cron_line *line = process->attempt->line;
    struct fsm *fsm = &process->fsm;
    struct hf_job_run run = fsm->job_run;
    struct hf_class rules = fsm->rules;

    if (line->kind == LINE_OF_FLEET && !process->attempt->is_by_hand) {
        run.may_repeat = true;
        run.period_ms = HF_PERIOD_MINUTE;
        run.period_start_ms = run.started_ms - run.started_ms % run.period_ms;
    }
    if (line->kind == LINE_OF_HOST)
        snprintf(rules.key, sizeof(rules.key), "{host}/{command path}");
    fsm_set_rules(fsm, &rules);
    fsm_set_key(fsm, line->key);
    fsm_set_job_run(fsm, &run);
}

static void report_delay(struct process *process)
{
    SAY(process->host->machine->name, "%s is delayed",
        process->attempt->line->key);
    process->attempt->is_delayed = true;
}

static void start_job(struct process *process)
{
    struct cron_attempt *attempt = process->attempt;

    SAY(process->host->machine->name, "%s starts%s", attempt->line->key,
        attempt->is_by_hand ? " by hand" : "");
    cron_check_start(attempt);
    process->job_ends_at =
        world.now >= attempt->line->hangs_at
            ? NEVER
            : world.now + between(&chance, MS, attempt->line->job_max);
    fsm_job_started(&process->fsm);
}

static void end_job(struct process *process)
{
    process->attempt->job_ended_at = world.now;
    fsm_job_ended(&process->fsm, &(struct job_end){.status = 0});
}

static void watch_job(struct process *process)
{
    if (world.now < process->job_ends_at)
        wait_until(process, process->job_ends_at);
    else if (process->attempt->line->has_deaths && one_in(&chance, 2))
        process->attempt->has_died = true;
    else
        end_job(process);
}

static void stop_job(struct process *process)
{
    cron_check_failure(process->host, world.now - CRON_TTL,
                       hf_session_error(process->fsm.session));
    process->job_ends_at = world.now;
}

static void (*const performers[ACTION_EXIT + 1])(struct process *) = {
    [ACTION_WAIT] = wait_for_event,       [ACTION_PREPARE] = prepare,
    [ACTION_SLEEP_JITTER] = sleep_jitter, [ACTION_OPEN_STORE] = open_store,
    [ACTION_OPEN_SESSION] = open_session, [ACTION_CHOOSE_KEY] = choose_key,
    [ACTION_REPORT_DELAY] = report_delay, [ACTION_START_JOB] = start_job,
    [ACTION_WATCH_JOB] = watch_job,       [ACTION_TERMINATE_JOB] = stop_job,
    [ACTION_KILL_JOB] = stop_job,
};

static void run_attempt(void *argument)
{
    struct cron_attempt *attempt = argument;
    const struct cron_line *line = attempt->line;
    const struct lockrun_options options = {
        .class_name = "batch",
        .ttl = {.is_given = true, .duration = {CRON_TTL}},
        .jitter.duration = {attempt->is_by_hand ? 0 : line->jitter}};
    struct process process = {.attempt = attempt,
                              .host = &fleet.hosts[attempt->host]};
    const struct machine *machine = process.host->machine;
    struct fsm *fsm = &process.fsm;
    enum action action = ACTION_NONE;

    fsm_init(fsm, &options);
    while (action != ACTION_FINISH && !task_is_killed()) {
        attempt->has_died |= world.now >= leaves_at(process.host);
        if (attempt->has_died)
            break;
        fsm_set_time(fsm, machine_steady(machine), machine_wall(machine));
        action = fsm_next(fsm);
        if (performers[action])
            performers[action](&process);
    }
    attempt->ended_at = world.now;
    SAY(machine->name, "%s %s %s", line->key,
        attempt->has_died              ? "dies"
        : attempt->started_at == NEVER ? "is skipped"
                                       : "has ended",
        fsm->error.text);
    if (attempt->has_died)
        network_hang_up(task_current());
    hf_session_free(fsm->session, fsm->now, fsm->wall);
    if (fsm->transport)
        fsm->transport->ops->close(fsm->transport);
    if (attempt->started_at == NEVER && !attempt->is_by_hand &&
        !attempt->has_died && sleep_until(world.now + CRON_MARGIN))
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
        snprintf(job.schedule, sizeof(job.schedule), "%s",
                 schedule_at(line, world.now));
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
    if (sleep_until(world.now + between(&chance, 5 * SECOND, 55 * SECOND)) &&
        world.now < leaves_at(host))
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

/* When a host's link returns, all handshakes that it has begun meanwhile arrive
 * at once. */
static bool may_be_crowded(int64_t since)
{
    for (size_t host = 0; host < HOSTS_MAX; host++) {
        struct interval cut = cron_plan.hosts[host].cut;

        if (cut.until > cut.from && cut.until >= since - CRON_MARGIN &&
            cut.until <= world.now)
            return true;
    }
    return false;
}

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
        if (!may_be_crowded(asked_at))
            cron_check_failure(&fleet.bob, asked_at,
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
    struct hf_request request = {
        .kind = kind,
        .in.freeze = {.why = "a sale", .delays = line->is_delaying}};
    int64_t span =
        line->is_thawed ? CRON_DURATION : line->freeze.until - world.now;

    snprintf(request.key, sizeof(request.key), "%s", line->key);
    request.in.freeze.until_wall_ms =
        (machine_wall(fleet.alice.machine).ns + span) / MS;
    SAY("OPERATOR", "%s %s until %.0f s%s", hf_request_name(kind), line->key,
        seconds(line->freeze.until), line->is_delaying ? ", with delay" : "");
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

static void run_by_hand(void *argument)
{
    const struct cron_line *line = argument;
    struct cron_attempt *attempt;

    if (line->by_hand_at == NEVER || !sleep_until(line->by_hand_at))
        return;
    attempt = cron_attempt_new(line, 0);
    attempt->is_by_hand = true;
    run_attempt(attempt);
}

/* ---- faults ---- */

static void add_cuts(const struct host *host, int count)
{
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        network_link(host->machine, fleet.servers[i].machine)->cuts += count;
        network_link(fleet.servers[i].machine, host->machine)->cuts += count;
    }
    network_retransmit();
}

static void cut_off(void *argument)
{
    const struct host *host = argument;
    struct interval cut = cron_plan.hosts[host - fleet.hosts].cut;

    if (!cut.until || !sleep_until(cut.from))
        return;
    SAY("FAULT", "%s is cut off until %.0f s", host->machine->name,
        seconds(cut.until));
    add_cuts(host, 1);
    if (sleep_until(cut.until))
        add_cuts(host, -1);
}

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
    if (one_in(&chance, 2))
        chat_kill_notifier(server);
    if (!sleep_until(down.until))
        return;
    server_start(server);
    chat_start_notifier(server);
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

static void set_arbiters_down(bool is_down)
{
    SAY("FAULT", "the arbiters %s", is_down ? "are killed" : "start");
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        if (is_down)
            server_kill(&fleet.servers[i]);
        else
            server_start(&fleet.servers[i]);
    }
}

static void set_outage(bool is_on)
{
    if (cron_plan.outage_kind == ARBITERS_DOWN) {
        set_arbiters_down(is_on);
        return;
    }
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

static void settle_accounts(void *argument)
{
    (void)argument;
    if (sleep_until(CRON_SUMMARY_AT + 2 * MINUTE))
        cron_accounts_check();
}

void cron_begin(struct fault *fault)
{
    cron_plan_draw(&fault->random);
    chance = world_random("cron", 0);
    zone =
        (struct hf_zone){.spans[0].offset = cron_plan.zone_offset, .count = 1};
    for (size_t i = 0; i < fleet.plan.host_count; i++) {
        set_clock_wrong(fleet.hosts[i].machine);
        fleet.hosts[i].machine->is_ephemeral = cron_plan.hosts[i].leaves;
        (void)task_start(fleet.hosts[i].machine, run_cron, &fleet.hosts[i]);
        (void)task_start(fleet.alice.machine, cut_off, &fleet.hosts[i]);
    }
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        set_clock_wrong(fleet.servers[i].machine);
        (void)task_start(fleet.alice.machine, restart, &fleet.servers[i]);
    }
    for (size_t i = 0; i < CRON_LINES; i++) {
        (void)task_start(fleet.alice.machine, freeze, &cron_plan.lines[i]);
        (void)task_start(fleet.hosts[0].machine, run_by_hand,
                         &cron_plan.lines[i]);
    }
    (void)task_start(fleet.bob.machine, keep_asking, NULL);
    (void)task_start(fleet.bob.machine, settle_accounts, NULL);
    chat_begin(CRON_SUMMARY_AT, cron_accounts_check_item);
    if (cron_plan.outage_kind == NO_OUTAGE ||
        !sleep_until(cron_plan.outage.from))
        return;
    if (cron_plan.outage_kind == ETCD_RESTORED) {
        fault->duration = between(&chance, MINUTE, 10 * MINUTE);
        operator_restore(fault);
        return;
    }
    set_outage(true);
    if (sleep_until(cron_plan.outage.until))
        set_outage(false);
}
