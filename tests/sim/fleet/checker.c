/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the guarantees of locks while the fleet runs; see checker.h.
 *
 * A "line" (struct line in checker.h) is one job of the workload: a command
 * line that several hosts run repeatedly under the same key. A "run" is one
 * attempt of one host to run a line.
 */
#include "tests/sim/fleet/checker.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "api/token.h"
#include "tests/sim/fleet/auditor.h"
#include "tests/sim/fleet/once.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/verdict.h"

#define TICK (100 * MS)
/*
 * How long a lease that nobody renews may outlive its TTL. This allows for
 * three delays: etcd elects a leader, the arbiters switch to another member,
 * and they notice the death of the arbiter that ran the lease's timer.
 */
#define LEASE_SLACK (20 * SECOND)
/*
 * How long a dead waiter may block the key. An arbiter gives a disconnected
 * client 2 s to reconnect, and the other waiters learn only by polling that the
 * dead waiter has left the queue.
 */
#define DEAD_WAITER_LIMIT (7 * SECOND)
/*
 * How long a waiter may take to notice that its arbiter cannot serve it, and to
 * get a free key from another arbiter.
 */
#define WAIT_LIMIT (12 * SECOND)
/* The same with four or five arbiters. If all others are silent, a client asks
 * the last one after 19 s, instead of the third after 12 s. */
#define WAIT_LIMIT_MANY_ARBITERS (19 * SECOND)
/* The stricter limit on a wait that applies while there is no fault at all. */
#define WAIT_LIMIT_FAULT_FREE (3 * SECOND)
/*
 * How long an arbiter takes to see that a client has died, on a good network.
 */
#define HANG_UP (10 * MS)
/*
 * How long it may take to pass a key to the next waiter, over the slowest links
 * that count as healthy.
 */
#define HAND_OVER (3 * SECOND)

struct line lines[LINES_MAX];

/* ---- until when a key may be taken ---- */

/*
 * Record that a lease which nobody renews may hold the line's key, from now
 * until the lease's TTL and LEASE_SLACK have passed.
 */
static void abandon(struct line *line)
{
    line->abandoned_until = world.now + line->plan->ttl + LEASE_SLACK;
}

static bool has_asking_run(const struct line *line)
{
    const struct run *run;

    TAILQ_FOREACH(run, &line->runs, entry)
    {
        if (run->stage != RUN_WORKING)
            return true;
    }
    return false;
}

/*
 * Return the last time at which the key may have been unavailable to everybody:
 * held, frozen, or blocked by an abandoned lease or a dead waiter. Requests in
 * flight are not considered.
 */
static int64_t taken_until(const struct line *line)
{
    int64_t dead_until =
        line->waiter_died_at ? line->waiter_died_at + DEAD_WAITER_LIMIT : 0;

    return MAX(MAX(line->held_at, line->abandoned_until),
               MAX(line->frozen_until, dead_until));
}

bool checker_may_be_taken_since(const struct line *line, int64_t since)
{
    return !TAILQ_EMPTY(&line->runs) || taken_until(line) >= since ||
           line->may_stop_until >= since;
}

void checker_disturbance(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        if (!TAILQ_EMPTY(&line->runs) || line->has_stray_requests ||
            taken_until(line) + SECOND >= world.now)
            abandon(line);
    }
}

void checker_clean_stop(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        if (has_asking_run(line) ||
            line->waiter_died_at + DEAD_WAITER_LIMIT >= world.now)
            abandon(line);
    }
}

void checker_stray_request(struct line *line, bool may_take_key)
{
    line->has_stray_requests = true;
    if (may_take_key)
        abandon(line);
}

void checker_grant_sent(const char *path)
{
    const char *name = strrchr(path, '/');

    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        if (strcmp(strrchr(line->key, '/'), name) != 0)
            continue;
        if (world.now > line->granted_at + HAND_OVER)
            line->grants_under_way = 0;
        line->grants_under_way++;
        line->granted_at = world.now;
        if (world.now < line->waiter_died_at + HANG_UP)
            abandon(line);
    }
}

/*
 * The client of `run` is being killed. Return whether its arbiter is sure to
 * notice the death before it grants the key to that client. This requires three
 * things. The client is still requesting the key. There has been no fault since
 * it began to ask. And no recent grant of the key is on its way to any client.
 */
static bool is_death_noticed_in_time(const struct run *run)
{
    const struct line *line = run->line;

    return run->stage == RUN_ASKING &&
           paths_fault_free_since() <= run->asked_at &&
           !(line->grants_under_way &&
             world.now <= line->granted_at + HAND_OVER);
}

void checker_killed(struct run *run)
{
    if (is_death_noticed_in_time(run))
        run->line->waiter_died_at = world.now;
    else
        abandon(run->line);
}

/* ---- requesting the key ---- */

void checker_key_requested(struct run *run)
{
    run->stage = RUN_ASKING;
    run->asked_at = world.now;
    TAILQ_INSERT_TAIL(&run->line->runs, run, entry);
}

void checker_key_busy(const struct run *run)
{
    const struct line *line = run->line;
    bool is_alone = TAILQ_FIRST(&line->runs) == run && !TAILQ_NEXT(run, entry);

    if (is_alone && taken_until(run->line) < run->asked_at)
        verdict_fail(
            "busy",
            "%s finds its key taken, but nobody can have had it for %.1f s",
            run->name, seconds(world.now - taken_until(run->line)));
}

void checker_refused(const struct run *run, const struct hf_error *error)
{
    if (error->code == HF_ERR_CLOCK && once_may_refuse_clock(run))
        return;
    if (run->line->frozen_until < run->asked_at &&
        run->line->may_stop_until < run->asked_at &&
        paths_promised_since(run->host, MAY_REFUSE) <= run->asked_at)
        verdict_fail("refused", "%s has a healthy path, but fails: %s",
                     run->name, error->text);
}

void checker_lease_failed(const struct run *run, const char *what)
{
    if (run->line->may_stop_until < run->asked_at &&
        paths_promised_since(run->host, MAY_REFUSE) <= run->asked_at)
        verdict_fail("lease", "%s has a healthy path, but %s", run->name, what);
}

void checker_gives_up(const struct run *run, const struct hf_error *error)
{
    int64_t left = run->asked_at + run->wait - world.now;

    /* No attempt begins in the last second, and the host's clock may be fast.
     */
    if (error->code == HF_ERR_UNAVAILABLE && left > SECOND + run->wait / 100)
        verdict_fail("impatient",
                     "%s may wait for another %.1f s, but fails: %s", run->name,
                     seconds(left), error->text);
}

static int64_t wait_limit(const struct run *run)
{
    if (paths_fault_free_since() <= run->asked_at)
        return WAIT_LIMIT_FAULT_FREE;
    return fleet.plan.server_count > 3 ? WAIT_LIMIT_MANY_ARBITERS : WAIT_LIMIT;
}

/*
 * Fail if the run has waited too long for a free key. All periods in which the
 * key was free during the wait are added up. So a stuck waiter is detected even
 * if other clients take the key from time to time.
 */
static void check_wait(struct run *run)
{
    int64_t since = MAX(MAX(run->asked_at, taken_until(run->line)),
                        paths_promised_since(run->host, MAY_REFUSE));

    if (run->line->abandoned_until > world.now || once_may_refuse_clock(run))
        run->waited_while_free = 0;
    if (since < world.now - HAND_OVER)
        run->waited_while_free += TICK;
    if (run->waited_while_free > wait_limit(run) && !run->is_curl)
        verdict_fail("wait",
                     "%s has a healthy path, and has waited for %.1f s for a "
                     "key that nobody can have",
                     run->name, seconds(run->waited_while_free));
}

static void check_line(struct line *line)
{
    struct run *run;

    TAILQ_FOREACH(run, &line->runs, entry)
    {
        if (run->stage != RUN_ASKING)
            line->held_at = world.now;
        /*
         * A request has been unanswered for a second, at a time when faults
         * allow the service to fail for this host. The key may have been
         * granted without the answer reaching the client, so assume that a
         * lease which nobody renews holds the key.
         */
        if (paths_promised_since(run->host, MAY_REFUSE) > world.now &&
            run->stage == RUN_ASKING && world.now > run->asked_at + SECOND)
            abandon(line);
    }
    TAILQ_FOREACH(run, &line->runs, entry)
    {
        if (run->stage == RUN_ASKING)
            check_wait(run);
    }
}

static void tick(struct event *event)
{
    paths_sample();
    if (!paths_has_working_server())
        checker_disturbance();
    for (size_t i = 0; i < fleet.plan.line_count; i++)
        check_line(&lines[i]);
    event_set(event, world.now + TICK);
}

void checker_begin(void)
{
    static struct event ticker = {.run = tick};

    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        line->plan = &fleet.plan.lines[i];
        snprintf(line->key, sizeof(line->key), "%sjobs/line%zu",
                 line->plan->class == CLASS_NAMED ? "/" : "shop/",
                 line->plan->part);
        TAILQ_INIT(&line->runs);
    }
    event_set(&ticker, world.now);
}

/* ---- running jobs ---- */

/*
 * Return whether the job counts as running. A job does not count if its host is
 * suspended and its deadline has passed. That job is killed as soon as the host
 * resumes, and only a fence can reject what it writes in that instant.
 */
static bool is_job_running(const struct run *run)
{
    bool is_suspended = run->host->machine->paused_until + MS > world.now;

    return run->stage == RUN_WORKING &&
           !(is_suspended && world.now >= run->deadline);
}

static bool may_overlap(const struct run *run)
{
    const struct line *line = run->line;

    return run->is_unlocked ||
           (run->asked_at <= line->may_overlap_until &&
            world.now - line->plan->ttl <= line->may_overlap_until);
}

static void check_overlap(const struct run *run)
{
    const struct line_plan *plan = run->line->plan;
    const struct run *other;
    int64_t running = 1;

    TAILQ_FOREACH(other, &run->line->runs, entry)
    {
        if (other == run || !is_job_running(other) ||
            (run->is_shared && other->is_shared) || may_overlap(run) ||
            may_overlap(other))
            continue;
        if (!plan->slots || strcmp(run->key, other->key) == 0)
            verdict_fail("overlap", "%s starts while %s is at work", run->name,
                         other->name);
        if (++running > plan->slots)
            verdict_fail("slots", "%s starts while all slots are in use",
                         run->name);
    }
}

/*
 * Record that the cluster with the line's key has reached `epoch`, as shown by
 * a job's token or by the answer to an operator's request.
 */
static void note_epoch(struct line *line, uint32_t epoch)
{
    if (epoch > line->epoch) {
        line->epoch = epoch;
        line->epoch_since = world.now;
    }
}

static bool is_in_cluster(const struct run *run, const struct cluster *cluster)
{
    return fleet.plan.cluster_count == 1 ||
           hf_map_owns(&fleet.map, cluster->name, run->key);
}

void checker_advanced(const struct cluster *cluster, uint32_t epoch,
                      bool has_waited)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        const struct run *run;

        TAILQ_FOREACH(run, &lines[i].runs, entry)
        {
            if (!is_in_cluster(run, cluster))
                continue;
            note_epoch(&lines[i], epoch);
            if (has_waited && is_job_running(run) && !may_overlap(run) &&
                hf_token_epoch(run->token) < epoch)
                verdict_fail("advanced",
                             "cluster %s is in epoch %" PRIu32
                             ", but %s is still at work",
                             cluster->name, epoch, run->name);
        }
    }
}

void checker_class_removed(enum class_kind class)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        const struct run *run;

        TAILQ_FOREACH(run, &lines[i].runs, entry)
        {
            if (lines[i].plan->class == class && is_job_running(run) &&
                !run->is_unlocked && run->asked_at > lines[i].may_stop_until)
                verdict_fail("removed",
                             "%s is at work, but its class was removed",
                             run->name);
        }
    }
}

void checker_job_not_started(struct run *run)
{
    run->stage = RUN_FINISHING;
    if (run->line->grants_under_way)
        run->line->grants_under_way--;
}

/* Simulate a fenced job that presents its token and then reads the counter. */
static void claim(struct run *run)
{
    struct line *line = run->line;

    if (run->token <= line->mark && run->asked_at > line->may_overlap_until)
        verdict_fail("fence",
                     "%s has the token %" PRIu64
                     ", but the fence has seen %" PRIu64,
                     run->name, run->token, line->mark);
    line->mark = MAX(line->mark, run->token);
    run->counter_read = line->counter;
}

void checker_job_starts(struct run *run)
{
    enum class_kind class = run->line->plan->class;

    run->stage = RUN_WORKING;
    if (run->line->grants_under_way)
        run->line->grants_under_way--;
    verdict->jobs++;
    auditor_job_starts(run);
    check_overlap(run);
    note_epoch(run->line, hf_token_epoch(run->token));
    once_job_starts(run);
    if (class == CLASS_FENCED)
        claim(run);
}

void checker_job_writes(struct run *run)
{
    struct line *line = run->line;

    if (line->plan->class != CLASS_FENCED || run->token < line->mark)
        return;
    if (line->counter != run->counter_read)
        verdict_fail("fence", "%s overwrites an increment that it has not read",
                     run->name);
    run->counter_read = ++line->counter;
}

void checker_job_unlocked(struct run *run, const struct hf_error *why)
{
    int64_t asking_since = run->stage == RUN_WORKING
                               ? world.now - run->line->plan->ttl
                               : run->asked_at;

    if (run->line->plan->class != CLASS_OPEN || run->line->plan->restarts)
        verdict_fail(
            "closed",
            "%s runs without a lock, which its class or --restart forbids: %s",
            run->name, why->text);
    if (paths_reachable_since(run->host) <= asking_since)
        verdict_fail(
            "unlocked",
            "%s runs without a lock, although an arbiter can decide: %s",
            run->name, why->text);
    run->is_unlocked = true;
}

void checker_job_goes_on(const struct run *run)
{
    if (world.now - MS > run->deadline)
        verdict_fail("deadline",
                     "%s is still at work %.3f s after its deadline", run->name,
                     seconds(world.now - run->deadline));
}

void checker_renewed(const struct run *run, int64_t sent_at)
{
    const struct line *line = run->line;

    if (hf_token_epoch(run->token) < line->epoch && sent_at > line->epoch_since)
        verdict_fail("renewed",
                     "%s renews a session of epoch %" PRIu32
                     ", although its cluster is in epoch %" PRIu32,
                     run->name, hf_token_epoch(run->token), line->epoch);
}

void checker_job_stopped(const struct run *run, const struct hf_error *why)
{
    if (run->asked_at > run->line->may_stop_until &&
        paths_promised_since(run->host, MAY_STOP_JOBS) <=
            world.now - run->line->plan->ttl)
        verdict_fail("stopped", "%s has a healthy path, but must stop: %s",
                     run->name, why->text);
}

void checker_job_ends(struct run *run)
{
    auditor_job_ends(run);
    run->stage = RUN_FINISHING;
}

void checker_client_exits(struct run *run, bool is_clean)
{
    auditor_client_exits(run, is_clean);
    TAILQ_REMOVE(&run->line->runs, run, entry);
    run->line->held_at = world.now;
    run->line->has_stray_requests |= !is_clean && run->stage == RUN_ASKING;
    if (!is_clean)
        abandon(run->line);
}
