/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated clients and their processes; see client.h.
 *
 * A "turn" is one call of sim_client_turn, in which a client does everything
 * that is due at the current simulated time.
 */
#include "tests/sim/client.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/token.h"
#include "tests/sim/control.h"
#include "tests/sim/job.h"
#include "tests/sim/tap.h"

/*
 * A client that takes more turns than this at one moment is in an endless loop.
 */
enum { SPINS_MAX = 2000 };

static struct hf_sim_clock clock_of(const struct sim_run *run, int client)
{
    return run->plan.clocks[client];
}

static struct hf_time read_clock(const struct sim_run *run, int client)
{
    return hf_sim_clock_read(clock_of(run, client), run->now);
}

/* ---- the transport ---- */

static struct sim_transport *own(struct hf_transport *transport)
{
    return (struct sim_transport *)transport;
}

static void transport_submit(struct hf_transport *transport,
                             struct hf_request *request, struct hf_time now,
                             struct hf_wall wall)
{
    hf_service_submit(own(transport)->service, request, now, wall);
}

static void transport_cancel(struct hf_transport *transport,
                             struct hf_request *request, struct hf_time now,
                             struct hf_wall wall)
{
    if (!own(transport)->dead)
        hf_service_cancel(own(transport)->service, request, now, wall);
}

static struct hf_request *transport_next(struct hf_transport *transport,
                                         struct hf_time now,
                                         struct hf_wall wall)
{
    return hf_service_next(own(transport)->service, now, wall);
}

static int transport_fd(struct hf_transport *transport)
{
    return hf_service_fd(own(transport)->service);
}

static struct hf_time transport_wake_at(struct hf_transport *transport)
{
    return hf_service_wake_at(own(transport)->service);
}

static void transport_close(struct hf_transport *transport)
{
    hf_service_close(own(transport)->service);
}

static const struct hf_transport_ops transport_ops = {
    .submit = transport_submit,
    .cancel = transport_cancel,
    .next = transport_next,
    .fd = transport_fd,
    .wake_at = transport_wake_at,
    .close = transport_close};

/* ---- a process ---- */

const char *sim_process_name(const struct sim_process *process)
{
    static char names[8][24];
    static unsigned at;
    char *name = names[at++ % 8];

    snprintf(name, sizeof(names[0]), "c%d.%" PRIu32, process->client + 1,
             process->serial);
    return name;
}

struct sim_process *sim_process_find(const struct sim_run *run, uint32_t serial)
{
    for (int i = 0; i < run->plan.client_count; i++) {
        struct sim_process *process = run->clients[i].first;

        while (process && process->serial != serial)
            process = process->older;
        if (process)
            return process;
    }
    return NULL;
}

static void fill_options(struct sim_run *run, const struct sim_process *process,
                         struct hf_session_options *options)
{
    *options =
        (struct hf_session_options){.ttl_ms = run->plan.ttl_ms, .grace = {-1}};
    /*
     * At the end of the run, a probe process checks that a key can still be
     * acquired. Give that process a long TTL, because a client refuses a TTL
     * that is too short for the delays of its store.
     */
    if (run->is_probing && options->ttl_ms < 15000)
        options->ttl_ms = 15000;
    memcpy(options->class_name, run->class.name, sizeof(run->class.name));
    snprintf(options->holder.host, sizeof(options->holder.host), "h%d",
             process->client + 1);
    snprintf(options->holder.program, sizeof(options->holder.program), "job");
    options->holder.pid = process->serial;
    for (size_t i = 0; i < sizeof(options->random); i++)
        options->random[i] = (uint8_t)hf_sim_random_next(&run->random);
}

static void plan_process(struct sim_run *run, struct sim_process *process)
{
    struct hf_duration life = {run->plan.wait_max.ns / 2 +
                               run->plan.hold_max.ns};

    process->key =
        (int)hf_sim_random_below(&run->random, (uint64_t)run->plan.key_count);
    process->mode = sim_random_chance(run, run->plan.shared_chance)
                        ? HF_SHARED
                        : HF_EXCLUSIVE;
    process->job_ends = HF_TIME_NEVER;
    process->next_write = HF_TIME_NEVER;
    process->abandons = HF_TIME_NEVER;
    process->crashes = HF_TIME_NEVER;
    process->deadline = HF_TIME_NEVER;
    process->request_limit = SIM_TAP_UNLIMITED;
    if (sim_faults_have_ended(run))
        return;
    if (sim_random_chance(run, run->plan.cut_off_chance))
        process->request_limit =
            1 + (uint32_t)hf_sim_random_below(&run->random, 15);
    if (sim_random_chance(run, run->plan.cancel_chance))
        process->abandons =
            hf_time_add(run->now, sim_random_duration(run, run->plan.wait_max));
    if (sim_random_chance(run, run->plan.crash_chance)) {
        process->crashes =
            hf_time_add(run->now, sim_random_duration(run, life));
        process->crashes_alone = sim_random_chance(run, 20000);
    }
    process->has_cgroup = sim_random_chance(run, 32768);
}

/* Open a store handle for the process, and create a service on that handle. */
static void open_store(struct sim_run *run, struct sim_process *process)
{
    process->store = hf_sim_open(run->world);
    hf_assert(process->store);
    hf_sim_set_clock(process->store, clock_of(run, process->client));
    process->store_process = hf_sim_process(process->store);
    process->tap = sim_tap_new(run, process->store, sim_process_name(process),
                               process->request_limit);
    process->transport.service =
        hf_service_new(process->tap, &run->classes, &run->core);
    hf_assert(process->transport.service);
}

static void process_start(struct sim_run *run, struct sim_client *client)
{
    struct sim_process *process = calloc(1, sizeof(*process));
    struct hf_session_options options;

    hf_assert(process);
    process->serial = ++run->processes;
    process->client = client->index;
    process->transport.transport.ops = &transport_ops;
    process->began_under_seal = sim_oracle_is_sealed(run);
    plan_process(run, process);
    open_store(run, process);
    fill_options(run, process, &options);
    process->session = hf_session_new(&process->transport.transport, &options);
    hf_assert(process->session);
    process->older = client->first;
    client->first = process;
    client->process = process;
    run->counts.processes++;
    sim_print(run, "%s starts", sim_process_name(process));
}

static void process_end(struct sim_run *run, struct sim_client *client)
{
    struct sim_process *process = client->process;

    hf_session_free(process->session, read_clock(run, client->index),
                    sim_wall(run));
    process->session = NULL;
    transport_close(&process->transport.transport);
    client->process = NULL;
    client->starts = HF_TIME_NEVER;
    if (client->rounds_left > 0 && !sim_faults_have_ended(run)) {
        client->rounds_left--;
        client->starts =
            hf_time_add(run->now, sim_random_duration(run, run->plan.idle_max));
    }
}

static void process_over(struct sim_run *run, struct sim_client *client)
{
    client->process->over = true;
    process_end(run, client);
}

static void process_crash(struct sim_run *run, struct sim_client *client)
{
    struct sim_process *process = client->process;
    bool alone = process->crashes_alone && process->job_runs;

    run->counts.crashes++;
    sim_print(run, "%s dies%s", sim_process_name(process),
              alone ? ", its job is still running" : "");
    process->crashed = true;
    process->transport.dead = true;
    if (!alone)
        process->job_runs = false;
    hf_sim_kill(process->store, !alone);
    process_end(run, client);
}

/* ---- events of the session ---- */

static void want_key(struct sim_run *run, struct sim_process *process,
                     struct hf_time now)
{
    struct hf_session_want want = {.mode = process->mode};
    const struct sim_plan *plan = &run->plan;
    uint64_t kind = hf_sim_random_below(&run->random, 8);

    snprintf(want.key, sizeof(want.key), "%s", sim_key_name(process->key));
    if (process->is_probe)
        want.wait_ms = 4 * (plan->ttl_ms + (plan->store.faults.late_max.ns +
                                            plan->store.faults.expiry_max.ns) /
                                               1000000) +
                       60000;
    else if (kind > 0)
        want.wait_ms =
            sim_random_duration(run, run->plan.wait_max).ns / 1000000;
    if (!sim_faults_have_ended(run) &&
        sim_random_chance(run, run->plan.job_chance)) {
        want.run.started_ms = sim_wall(run).ns / 1000000;
        if (want.mode == HF_EXCLUSIVE && kind % 2) {
            process->has_period = true;
            want.run.period_ms = 5000;
            want.run.period_start_ms = want.run.started_ms / 5000 * 5000;
        }
    }
    sim_print(run, "%s acquire %s %s wait %" PRId64 " ms",
              sim_process_name(process), want.key, hf_mode_names[want.mode],
              want.wait_ms);
    process->acquired = true;
    hf_session_acquire(process->session, &want, now, sim_wall(run));
}

static void release_orphan(struct sim_run *run, struct sim_process *process,
                           struct hf_time now)
{
    sim_job_stop(run, process);
    process->releasing = true;
    sim_print(run, "%s release", sim_process_name(process));
    if (hf_session_job(process->session, HF_PHASE_GONE, NULL, now,
                       sim_wall(run)))
        sim_print(run, "%s could not report that its job is gone",
                  sim_process_name(process));
    /* Half of the processes report the result of their job with the release. */
    if (hf_session_token(process->session) % 2)
        hf_session_set_result(process->session,
                              &(struct hf_result){.ending = HF_ENDING_EXIT});
    hf_session_release(process->session, now, sim_wall(run));
}

static void note_deadline(struct sim_run *run, struct sim_process *process)
{
    const struct hf_deadline *deadline = hf_session_deadline(process->session);

    process->sent_at = deadline->sent_at;
    process->deadline = hf_sim_clock_when(clock_of(run, process->client),
                                          hf_deadline_kill_at(deadline));
}

static void was_granted(struct sim_run *run, struct sim_process *process,
                        struct hf_time now)
{
    const struct hf_request *request = hf_session_busy(process->session);

    process->granted = true;
    process->token = hf_session_token(process->session);
    memcpy(process->grant, request->out.acquire.grant, sizeof(process->grant));
    snprintf(process->session_id, sizeof(process->session_id), "%s",
             hf_session_id(process->session));
    note_deadline(run, process);
    run->counts.grants++;
    if (request->out.acquire.waited)
        run->counts.grants_after_wait++;
    sim_print(run, "%s granted %s token %" PRIu32 ":%" PRIu64 " until %.6f",
              sim_process_name(process), sim_key_name(process->key),
              hf_token_epoch(process->token), hf_token_revision(process->token),
              (double)process->deadline.ns / 1e9);
    sim_oracle_granted(run, process);
    sim_control_granted(run);
    process->job_ends =
        hf_time_add(run->now, sim_random_duration(run, run->plan.hold_max));
    if (hf_session_job(process->session, HF_PHASE_STARTED,
                       process->has_cgroup ? "/cgroup" : NULL, now,
                       sim_wall(run))) {
        sim_print(run, "%s starts no job: the store did not record it",
                  sim_process_name(process));
        return;
    }
    sim_job_start(run, process);
}

static void was_renewed(struct sim_run *run, struct sim_process *process)
{
    if (!process->granted || process->releasing || !process->session ||
        hf_session_is_lost(process->session) ||
        hf_session_deadline(process->session)->sent_at.ns ==
            process->sent_at.ns)
        return;
    note_deadline(run, process);
    run->counts.renewals++;
    sim_print(run, "%s renewed until %.6f", sim_process_name(process),
              (double)process->deadline.ns / 1e9);
    sim_oracle_renewed(run, process);
}

static void must_end(struct sim_run *run, struct sim_process *process)
{
    const struct hf_deadline *deadline = hf_session_deadline(process->session);
    struct hf_duration soon = {deadline->grace.ns + deadline->grace.ns / 4};

    sim_print(run, "%s sends SIGTERM to its job", sim_process_name(process));
    process->job_ends =
        hf_time_min(process->job_ends,
                    hf_time_add(run->now, sim_random_duration(run, soon)));
}

static void must_die(struct sim_run *run, struct sim_process *process,
                     struct hf_time now)
{
    run->counts.kills++;
    sim_oracle_failed(run, process, "kills its job");
    sim_print(run, "%s kills its job: %s", sim_process_name(process),
              hf_session_error(process->session)->text);
    release_orphan(run, process, now);
}

static void is_over(struct sim_run *run, struct sim_client *client,
                    enum hf_session_event event)
{
    struct sim_process *process = client->process;

    switch (event) {
    case HF_SESSION_BUSY:
        run->counts.busy++;
        sim_print(run, "%s busy", sim_process_name(process));
        break;
    case HF_SESSION_FAILED:
        run->counts.failed++;
        sim_oracle_failed(run, process, "fails");
        sim_print(run, "%s failed: %s", sim_process_name(process),
                  hf_session_error(process->session)->text);
        break;
    case HF_SESSION_RELEASED:
        sim_print(run, "%s released%s", sim_process_name(process),
                  hf_session_error(process->session)->code ? ", perhaps" : "");
        if (!hf_session_error(process->session)->code)
            sim_oracle_released(run, process);
        else
            sim_oracle_failed(run, process, "cannot release its key");
        break;
    default:
        sim_print(run, "%s has left", sim_process_name(process));
        break;
    }
    process_over(run, client);
}

static void handle_event(struct sim_run *run, struct sim_client *client,
                         enum hf_session_event event, struct hf_time now)
{
    struct sim_process *process = client->process;

    switch (event) {
    case HF_SESSION_NO_EVENT:
        break;
    case HF_SESSION_READY:
        want_key(run, process, now);
        break;
    case HF_SESSION_GRANTED:
        was_granted(run, process, now);
        break;
    case HF_SESSION_PLACE_LOST:
        run->counts.places_lost++;
        sim_oracle_failed(run, process, "loses its place");
        process->rejoined = true;
        sim_print(run, "%s lost its place in the queue",
                  sim_process_name(process));
        break;
    case HF_SESSION_DOUBT:
        run->counts.doubts++;
        sim_print(run, "%s in doubt: %s", sim_process_name(process),
                  hf_session_error(process->session)->text);
        break;
    case HF_SESSION_RENEWED:
        sim_print(run, "%s is no longer in doubt", sim_process_name(process));
        break;
    case HF_SESSION_TERM:
        sim_oracle_failed(run, process, "stops its job");
        must_end(run, process);
        break;
    case HF_SESSION_KILL:
        must_die(run, process, now);
        break;
    case HF_SESSION_BUSY:
    case HF_SESSION_RELEASED:
    case HF_SESSION_ENDED:
    case HF_SESSION_FAILED:
        is_over(run, client, event);
        break;
    }
}

/* ---- turns ---- */

bool sim_process_is_paused(const struct sim_run *run,
                           const struct sim_process *process)
{
    const struct sim_client *client = &run->clients[process->client];

    return client->process == process && client->paused_until.ns > 0;
}

static void own_timers(struct sim_run *run, struct sim_client *client,
                       struct hf_time now)
{
    struct sim_process *process = client->process;

    if (hf_time_reached(process->crashes, run->now) ||
        sim_tap_is_cut_off(process->tap)) {
        process_crash(run, client);
        return;
    }
    if (!process->granted && hf_time_reached(process->abandons, run->now)) {
        process->abandons = HF_TIME_NEVER;
        process->abandoned = true;
        run->counts.cancels++;
        sim_print(run, "%s gives up", sim_process_name(process));
        hf_session_abandon(process->session, now, sim_wall(run));
    }
    if (process->granted && !process->releasing &&
        hf_time_reached(process->job_ends, run->now)) {
        process->job_ends = HF_TIME_NEVER;
        release_orphan(run, process, now);
    }
}

static void watch_spin(struct sim_run *run, struct sim_client *client)
{
    if (client->spun_at.ns != run->now.ns) {
        client->spun_at = run->now;
        client->spins = 0;
    }
    if (++client->spins > SPINS_MAX)
        sim_violation(
            run, "liveness: c%d takes turns without end, and no time passes",
            client->index + 1);
}

/*
 * Check that the job does not run past its deadline. This function is not
 * called while the process is paused, because a paused process cannot stop its
 * job.
 */
static void check_deadline(struct sim_run *run,
                           const struct sim_process *process)
{
    if (process->job_runs && process->session &&
        run->now.ns > process->deadline.ns)
        sim_violation(
            run, "deadline: the job of %s still works after its deadline %.6f",
            sim_process_name(process), (double)process->deadline.ns / 1e9);
}

static void process_turn(struct sim_run *run, struct sim_client *client)
{
    struct sim_process *process = client->process;
    struct hf_time now = read_clock(run, client->index);
    enum hf_session_event event;

    while (client->process == process && !run->broken &&
           (event = hf_session_next(process->session, now, sim_wall(run)))) {
        sim_oracle_drain(run);
        was_renewed(run, process);
        handle_event(run, client, event, now);
        sim_oracle_drain(run);
    }
    sim_oracle_drain(run);
    if (client->process == process)
        sim_print_trace(run, process->transport.service);
    if (client->process == process && !run->broken) {
        was_renewed(run, process);
        own_timers(run, client, now);
        sim_oracle_drain(run);
    }
    check_deadline(run, process);
}

/*
 * Waiters are paused more often than holders, because a waiter that resumes may
 * act on an answer that is out of date.
 */
static uint32_t pause_chance(const struct sim_run *run,
                             const struct sim_process *process)
{
    return process->granted ? run->plan.pause_chance
                            : 4 * run->plan.pause_chance;
}

void sim_client_turn(struct sim_run *run, struct sim_client *client)
{
    watch_spin(run, client);
    if (client->paused_until.ns > 0) {
        if (!hf_time_reached(client->paused_until, run->now)) {
            sim_jobs_turn(run, client);
            return;
        }
        client->paused_until.ns = 0;
        sim_print(run, "c%d continues", client->index + 1);
    }
    if (!client->process && hf_time_reached(client->starts, run->now)) {
        client->starts = HF_TIME_NEVER;
        process_start(run, client);
    }
    if (client->process)
        process_turn(run, client);
    if (client->process && !sim_faults_have_ended(run) &&
        sim_random_chance(run, pause_chance(run, client->process)))
        sim_client_pause(run, client);
    sim_jobs_turn(run, client);
}

struct hf_time sim_client_wake_at(const struct sim_run *run,
                                  const struct sim_client *client)
{
    const struct sim_process *process = client->process;
    struct hf_time at = sim_jobs_wake_at(client);

    if (client->paused_until.ns > 0)
        return hf_time_min(at, client->paused_until);
    if (!process)
        return hf_time_min(at, client->starts);
    at = hf_time_min(at, process->crashes);
    if (!process->granted)
        at = hf_time_min(at, process->abandons);
    else if (!process->releasing)
        at = hf_time_min(at, process->job_ends);
    return hf_time_min(at,
                       hf_sim_clock_when(clock_of(run, client->index),
                                         hf_session_wake_at(process->session)));
}

void sim_client_probe(struct sim_run *run, struct sim_client *client, int key)
{
    run->is_probing = true;
    process_start(run, client);
    client->process->is_probe = true;
    client->process->key = key;
    client->process->mode = HF_EXCLUSIVE;
    sim_client_turn(run, client);
}

void sim_client_pause(struct sim_run *run, struct sim_client *client)
{
    if (client->paused_until.ns > 0 || sim_client_is_done(client))
        return;
    client->paused_until =
        hf_time_add(run->now, sim_random_duration(run, run->plan.pause_max));
    client->job_paused = !sim_random_chance(run, 16384);
    run->counts.pauses++;
    sim_print(run, "c%d is stopped%s until %.6f", client->index + 1,
              client->job_paused ? "" : ", its job is not",
              (double)client->paused_until.ns / 1e9);
}

bool sim_client_is_done(const struct sim_client *client)
{
    return !client->process && client->starts.ns == INT64_MAX;
}

void sim_clients_init(struct sim_run *run)
{
    run->clients =
        calloc((size_t)run->plan.client_count, sizeof(*run->clients));
    hf_assert(run->clients);
    for (int i = 0; i < run->plan.client_count; i++) {
        run->clients[i] = (struct sim_client){
            .index = i, .rounds_left = run->plan.rounds - 1};
        run->clients[i].starts = hf_time_add(
            (struct hf_time){0}, sim_random_duration(run, run->plan.idle_max));
    }
}

void sim_clients_clear(struct sim_run *run)
{
    for (int i = 0; run->clients && i < run->plan.client_count; i++) {
        struct sim_client *client = &run->clients[i];

        if (client->process) {
            client->process->transport.dead = true;
            hf_sim_kill(client->process->store, true);
            process_end(run, client);
        }
        while (client->first) {
            struct sim_process *process = client->first;

            client->first = process->older;
            free(process);
        }
    }
    free(run->clients);
    run->clients = NULL;
}
