/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "api/token.h"
#include "tests/sim/fleet/auditor.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/verdict.h"

#define TICK (100 * MS)
/* Besides its TTL, an abandoned lease may last for an election, for the
 * arbiters to find another member, and for them to notice that its timekeeper
 * is dead. */
#define LEASE_SLACK (20 * SECOND)
/* An arbiter waits 2 s for a client to connect again, and waiters poll. */
#define DEAD_WAITER_LIMIT (7 * SECOND)
/* A waiter has this long to notice that its arbiter is useless, and to get a
 * free key from another one. */
#define WAIT_LIMIT (12 * SECOND)
/* While there is no fault at all. */
#define WAIT_LIMIT_FLAWLESS (3 * SECOND)
/* Until an arbiter sees that a client has died, if the network has no flaw. */
#define HANG_UP (10 * MS)
/* To pass a key on may take this long, over the slowest links that count as
 * healthy. */
#define HAND_OVER (3 * SECOND)

struct line lines[LINES_MAX];

/* ---- who may have a key -------------------------------------------------- */

/* From now on a lease that nobody renews may have the key. */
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

/* Does this run set a duplicate window, and must it respect that of others? */
static bool uses_window(const struct run *run)
{
    return run->line->plan->class == CLASS_BATCH && !run->wait &&
           !run->is_shared;
}

static int64_t kept_until(const struct line *line)
{
    return line->kept_until ? line->kept_until + LEASE_SLACK : 0;
}

/* The last moment at which something other than a client that is asking, or a
 * minimum hold, may have kept everybody from the key. */
static int64_t taken_until(const struct line *line)
{
    int64_t dead_until =
        line->waiter_died_at ? line->waiter_died_at + DEAD_WAITER_LIMIT : 0;

    return MAX(MAX(line->held_at, line->abandoned_until),
               MAX(line->frozen_until, dead_until));
}

/* The same, with a minimum hold that binds this run. */
static int64_t blocked_until(const struct run *run)
{
    const struct line *line = run->line;
    bool is_bound = line->plan->class == CLASS_KEPT ||
                    (uses_window(run) && line->kept_for != run->host);

    return MAX(taken_until(line), is_bound ? kept_until(line) : 0);
}

void judge_disturbance(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        if (!TAILQ_EMPTY(&line->runs) || line->has_strays ||
            MAX(taken_until(line), kept_until(line)) + SECOND >= world.now)
            abandon(line);
    }
}

void judge_clean_stop(void)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        struct line *line = &lines[i];

        if (has_asking_run(line) ||
            line->waiter_died_at + DEAD_WAITER_LIMIT >= world.now)
            abandon(line);
    }
}

void judge_stray_request(struct line *line, bool may_take_key)
{
    line->has_strays = true;
    if (may_take_key)
        abandon(line);
}

void judge_grant_sent(const char *path)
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

/* Will its arbiter see this client die before it has sent it the key? */
static bool dies_in_plain_sight(const struct run *run)
{
    const struct line *line = run->line;

    return run->stage == RUN_ASKING &&
           paths_flawless_since() <= run->asked_at &&
           !(line->grants_under_way &&
             world.now <= line->granted_at + HAND_OVER);
}

void judge_killed(struct run *run)
{
    if (dies_in_plain_sight(run))
        run->line->waiter_died_at = world.now;
    else
        abandon(run->line);
}

/* ---- asking -------------------------------------------------------------- */

void judge_asks(struct run *run)
{
    run->stage = RUN_ASKING;
    run->asked_at = world.now;
    TAILQ_INSERT_TAIL(&run->line->runs, run, entry);
}

void judge_busy(const struct run *run)
{
    const struct line *line = run->line;
    bool is_alone = TAILQ_FIRST(&line->runs) == run && !TAILQ_NEXT(run, entry);

    if (is_alone && blocked_until(run) < run->asked_at)
        verdict_fail(
            "busy",
            "%s finds its key taken, but nobody can have had it for %.1f s",
            run->name, seconds(world.now - blocked_until(run)));
}

void judge_refused(const struct run *run, const struct hf_error *error)
{
    if (run->line->frozen_until < run->asked_at &&
        run->line->may_stop_until < run->asked_at &&
        paths_promised_since(run->host, MAY_REFUSE) <= run->asked_at)
        verdict_fail("refused", "%s has a healthy path, but fails: %s",
                     run->name, error->text);
}

static int64_t wait_limit(const struct run *run)
{
    return paths_flawless_since() <= run->asked_at ? WAIT_LIMIT_FLAWLESS
                                                   : WAIT_LIMIT;
}

/* The times in which the key is free add up, so that others cannot hide the
 * fault by taking the key now and then. */
static void check_wait(struct run *run)
{
    int64_t since = MAX(MAX(run->asked_at, blocked_until(run)),
                        paths_promised_since(run->host, MAY_REFUSE));

    if (run->line->abandoned_until > world.now)
        run->waited_in_vain = 0;
    if (since < world.now - HAND_OVER)
        run->waited_in_vain += TICK;
    if (run->waited_in_vain > wait_limit(run) && !run->is_curl)
        verdict_fail("wait",
                     "%s has a healthy path, and has waited for %.1f s for a "
                     "key that nobody can have",
                     run->name, seconds(run->waited_in_vain));
}

static void check_line(struct line *line)
{
    struct run *run;

    TAILQ_FOREACH(run, &line->runs, entry)
    {
        if (run->stage != RUN_ASKING)
            line->held_at = world.now;
        if (paths_promised_since(run->host, MAY_REFUSE) > world.now &&
            run->stage == RUN_ASKING && world.now > run->asked_at + SECOND)
            abandon(line); /* it may have the key, and not know */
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
        judge_disturbance();
    for (size_t i = 0; i < fleet.plan.line_count; i++)
        check_line(&lines[i]);
    event_set(event, world.now + TICK);
}

void judge_begin(void)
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

/* ---- working ------------------------------------------------------------- */

/* A job that is suspended beyond its deadline is killed as soon as it wakes up.
 * Only a fence can stop what it writes in that moment. */
static bool is_at_work(const struct run *run)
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
    const struct run *other;

    TAILQ_FOREACH(other, &run->line->runs, entry)
    {
        if (other != run && is_at_work(other) &&
            !(run->is_shared && other->is_shared) && !may_overlap(run) &&
            !may_overlap(other))
            verdict_fail("overlap", "%s starts while %s is at work", run->name,
                         other->name);
    }
}

void judge_advanced(const struct cluster *cluster, uint32_t epoch)
{
    for (size_t i = 0; i < fleet.plan.line_count; i++) {
        const struct run *run;

        TAILQ_FOREACH(run, &lines[i].runs, entry)
        {
            if (is_at_work(run) && !may_overlap(run) &&
                hf_token_epoch(run->token) < epoch &&
                (fleet.plan.cluster_count == 1 ||
                 hf_map_owns(&fleet.map, cluster->name, run->key)))
                verdict_fail("advanced",
                             "cluster %s is in epoch %" PRIu32
                             ", but %s is still at work",
                             cluster->name, epoch, run->name);
        }
    }
}

/* The minimum hold has begun after its client began to ask. */
static void check_min_hold(const struct run *run)
{
    struct line *line = run->line;
    bool is_window = line->plan->class == CLASS_BATCH;

    if (!(is_window && line->kept_for == run->host) &&
        line->kept_since > line->may_stop_until &&
        run->asked_at > line->may_stop_until &&
        world.now < line->kept_since + HOLD_MIN * 99 / 100)
        verdict_fail(
            is_window ? "duplicate" : "min-hold",
            "%s starts %.1f s after the run before it has begun to ask",
            run->name, seconds(world.now - line->kept_since));
    line->kept_since = run->asked_at;
    line->kept_until = world.now + HOLD_MIN;
    line->kept_for = run->host;
}

/* Such a run keeps nothing. But if its host may have had a window before, that
 * has begun again. */
void judge_not_started(struct run *run)
{
    struct line *line = run->line;

    run->stage = RUN_FINISHING;
    if (line->grants_under_way)
        line->grants_under_way--;
    if (uses_window(run) && line->abandoned_until >= run->asked_at)
        abandon(line);
    if (uses_window(run) && line->kept_for == run->host &&
        kept_until(line) >= run->asked_at)
        line->kept_until = world.now + HOLD_MIN;
}

/* The job claims the fence, and then reads the counter. */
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

void judge_starts(struct run *run)
{
    enum class_kind class = run->line->plan->class;

    run->stage = RUN_WORKING;
    if (run->line->grants_under_way)
        run->line->grants_under_way--;
    verdict->jobs++;
    auditor_job_starts(run);
    check_overlap(run);
    if (hf_token_epoch(run->token) > run->line->epoch) {
        run->line->epoch = hf_token_epoch(run->token);
        run->line->epoch_since = world.now;
    }
    if (class == CLASS_KEPT || uses_window(run))
        check_min_hold(run);
    if (class == CLASS_FENCED)
        claim(run);
}

void judge_writes(struct run *run)
{
    struct line *line = run->line;

    if (line->plan->class != CLASS_FENCED || run->token < line->mark)
        return;
    if (line->counter != run->counter_read)
        verdict_fail("fence", "%s overwrites an increment that it has not read",
                     run->name);
    run->counter_read = ++line->counter;
}

void judge_unlocked(struct run *run, const struct hf_error *why)
{
    int64_t asking_since = run->stage == RUN_WORKING
                               ? world.now - run->line->plan->ttl
                               : run->asked_at;

    if (paths_reachable_since(run->host) <= asking_since)
        verdict_fail(
            "unlocked",
            "%s runs without a lock, although an arbiter can decide: %s",
            run->name, why->text);
    run->is_unlocked = true;
}

void judge_renewed(const struct run *run, int64_t sent_at)
{
    const struct line *line = run->line;

    if (hf_token_epoch(run->token) < line->epoch && sent_at > line->epoch_since)
        verdict_fail("renewed",
                     "%s renews a session of epoch %" PRIu32
                     ", although a job has started in epoch %" PRIu32,
                     run->name, hf_token_epoch(run->token), line->epoch);
}

void judge_stopped(const struct run *run, const struct hf_error *why)
{
    if (run->asked_at > run->line->may_stop_until &&
        paths_promised_since(run->host, MAY_STOP_JOBS) <=
            world.now - run->line->plan->ttl)
        verdict_fail("stopped", "%s has a healthy path, but must stop: %s",
                     run->name, why->text);
}

void judge_job_ends(struct run *run)
{
    auditor_job_ends(run);
    run->stage = RUN_FINISHING;
}

void judge_exits(struct run *run, bool is_clean)
{
    auditor_client_exits(run, is_clean);
    TAILQ_REMOVE(&run->line->runs, run, entry);
    run->line->held_at = world.now;
    run->line->has_strays |= !is_clean && run->stage == RUN_ASKING;
    if (!is_clean)
        abandon(run->line);
}
