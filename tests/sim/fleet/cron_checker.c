/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the watching of schedules; see cron_checker.h. A function with a
 * `margin` answers "surely" if that is SURELY, and "possibly" if it is
 * POSSIBLY.
 */
#include "tests/sim/fleet/cron_checker.h"

#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "tests/sim/fleet/verdict.h"

#define SURELY CRON_MARGIN
#define POSSIBLY (-CRON_MARGIN)
#define GRACE (10 * MINUTE)
#define ABSENCE (15 * MINUTE)
/* How long the arbiters may take to serve again after an outage. */
#define RECOVERY (20 * SECOND)
/* How often they look for silent hosts and removed jobs. */
#define REVIEW (12 * SECOND)
/* After an outage, a dead run's lease must end, and a delayed run ask again. */
#define CATCH_UP (RECOVERY + CRON_TTL + 20 * SECOND + MINUTE + CRON_MARGIN)
/* For this long after an outage, no job becomes overdue. */
#define RESPITE (2 * MINUTE)

struct sync {
    size_t host;
    int64_t sent_at;
    int64_t ended_at;
    bool is_done;
};

static struct cron_attempt *last_attempts[CRON_LINES];
static struct sync *syncs;
static size_t sync_count, sync_room;

const struct cron_attempt *cron_last_attempt(const struct cron_line *line)
{
    return last_attempts[line - cron_plan.lines];
}

static const char *name_of(size_t host)
{
    return fleet.hosts[host].machine->name;
}

/* ---- what the plan says about the service ---- */

static bool may_fail(int64_t from, int64_t until)
{
    return interval_meets(cron_plan.outage, from - RECOVERY, until) ||
           (fleet.plan.server_count == 1 &&
            interval_meets(cron_plan.restarts[0], from - RECOVERY, until));
}

/* Return when one arbiter has first had a working store for all of an ABSENCE
 * since `from`, or NEVER if that is still to come. */
static int64_t absence_noticed_by(int64_t from)
{
    const int64_t length = ABSENCE + REVIEW + CRON_MARGIN;

    for (int64_t at = from; at <= world.now - length; at += CRON_MARGIN) {
        for (size_t i = 0; i < fleet.plan.server_count; i++) {
            if (!may_fail(at, at + length) &&
                !interval_meets(cron_plan.restarts[i], at - RECOVERY,
                                at + length))
                return at + length;
        }
    }
    return NEVER;
}

static bool must_notice_absence(int64_t from, int64_t until)
{
    return absence_noticed_by(from) <= until;
}

/* The arbiters do not count a shorter time without service as an outage. */
static bool is_outage_long(void)
{
    return cron_plan.outage.until - cron_plan.outage.from >=
           MINUTE + CRON_MARGIN;
}

static bool may_notice_absence(int64_t from, int64_t until)
{
    int64_t outage =
        MIN(until, cron_plan.outage.until) - MAX(from, cron_plan.outage.from);

    if (!is_outage_long())
        outage = 0;
    return from < until &&
           until - from - MAX(outage, 0) >= ABSENCE - CRON_MARGIN;
}

bool cron_may_fail_for(size_t host, int64_t from, int64_t until)
{
    return may_fail(from, until) ||
           (host < HOSTS_MAX &&
            interval_meets(cron_plan.hosts[host].cut, from - RECOVERY, until));
}

static bool may_have_forgotten(int64_t at)
{
    return cron_plan.outage_kind == ETCD_RESTORED &&
           at >= cron_plan.outage.from - CRON_MARGIN;
}

void cron_check_failure(const struct host *host, int64_t since,
                        const struct hf_error *error)
{
    if (!cron_may_fail_for(host == &fleet.bob || host == &fleet.alice
                               ? HOSTS_MAX
                               : (size_t)(host - fleet.hosts),
                           since, world.now))
        verdict_fail("refused", "there is no outage, but: %s", error->text);
}

/* ---- runs ---- */

struct cron_attempt *cron_attempt_new(const struct cron_line *line, size_t host)
{
    struct cron_attempt **last = &last_attempts[line - cron_plan.lines];
    struct cron_attempt *attempt = world_alloc(sizeof(*attempt));

    *attempt = (struct cron_attempt){
        .line = line,
        .host = host,
        .time = cron_last_time(
            line, world.now + fleet.hosts[host].machine->wall_offset),
        .begun_at = world.now,
        .asked_at = NEVER,
        .started_at = NEVER,
        .job_ended_at = NEVER,
        .ended_at = NEVER,
        .earlier = *last};
    *last = attempt;
    return attempt;
}

static void check_delayed_start(const struct cron_attempt *attempt)
{
    const struct cron_line *line = attempt->line;

    if (line->kind == LINE_WITHOUT_PERIOD)
        verdict_fail("extra", "%s has no period, but starts after a delay",
                     line->key);
    EACH_ATTEMPT(other, line)
    {
        if (other->started_at != NEVER && other->time >= attempt->time)
            verdict_fail("extra",
                         "%s runs %s for %.0f s, although %s has run it since",
                         name_of(attempt->host), line->key,
                         seconds(attempt->time), name_of(other->host));
    }
}

void cron_check_start(struct cron_attempt *attempt)
{
    bool is_once = attempt->line->kind == LINE_OF_FLEET &&
                   !attempt->is_by_hand && !may_have_forgotten(world.now);

    if (attempt->is_delayed)
        check_delayed_start(attempt);
    EACH_ATTEMPT(other, attempt->line)
    {
        if (is_once && other->started_at != NEVER && !other->is_by_hand &&
            other->time == attempt->time && other->host != attempt->host)
            verdict_fail("twice", "%s and %s both run %s for %.0f s",
                         name_of(other->host), name_of(attempt->host),
                         attempt->line->key, seconds(attempt->time));
    }
    attempt->started_at = world.now;
    verdict->jobs++;
}

/* Whether an outage may have kept the attempt's grant or release from arriving.
 */
bool cron_may_be_lost(const struct cron_attempt *attempt)
{
    return attempt->has_died ||
           (attempt->asked_at != NEVER &&
            cron_may_fail_for(attempt->host, attempt->asked_at,
                              MIN(attempt->ended_at, world.now)));
}

static int64_t end_of_troubles(const struct cron_attempt *attempt)
{
    const struct cron_line *line = attempt->line;

    return MAX(
        MAX(cron_plan.outage.until, line->is_delaying ? line->freeze.until : 0),
        cron_plan.hosts[attempt->host].cut.until);
}

int64_t cron_owed_by(const struct cron_attempt *attempt)
{
    const struct cron_line *line = attempt->line;
    int64_t at = attempt->asked_at, by = end_of_troubles(attempt) + CATCH_UP;
    /* The outage outlasts the patience of lockrun's first request. */
    bool is_out =
        interval_meets(cron_plan.outage, at + MINUTE, at - CRON_MARGIN) ||
        interval_meets(cron_plan.hosts[attempt->host].cut, at + MINUTE,
                       at - CRON_MARGIN);

    /* The lease of a run that the outage has stopped may still be there. */
    bool is_just_back =
        cron_plan.outage.until - cron_plan.outage.from >= 2 * CRON_TTL &&
        interval_meets(cron_plan.outage, at - CRON_TTL, at);
    bool is_deploy =
        line->is_delaying &&
        interval_meets(line->freeze, at + CRON_MARGIN, at - CRON_MARGIN);

    if (!(is_out || is_just_back || is_deploy) || attempt->is_by_hand ||
        line->kind == LINE_WITHOUT_PERIOD ||
        by > attempt->time + line->every * MINUTE / 2)
        return NEVER;
    return by;
}

void cron_check_made_up(const struct cron_attempt *attempt)
{
    const struct cron_line *line = attempt->line;

    if (attempt->has_died ||
        (!line->is_delaying &&
         interval_meets(line->freeze, attempt->time - CRON_MARGIN, world.now)))
        return;
    EACH_ATTEMPT(other, line)
    {
        bool has_kept_key =
            other->ended_at >=
            MIN(end_of_troubles(attempt), attempt->ended_at) -
                (other->has_died ? CRON_TTL + RECOVERY : CRON_MARGIN);

        if (other->started_at != NEVER &&
            (other->time >= attempt->time || has_kept_key))
            return;
    }
    verdict_fail("dropped",
                 "%s has had no run for %.0f s, for which %s has asked",
                 line->key, seconds(attempt->time), name_of(attempt->host));
}

void cron_check_skip(const struct cron_attempt *attempt)
{
    const struct cron_line *line = attempt->line;
    int64_t from = attempt->asked_at - CRON_MARGIN;

    /* A lease from before an outage may outlast it. */
    if (cron_may_fail_for(attempt->host, from - CRON_TTL, attempt->ended_at) ||
        interval_meets(line->freeze, from, world.now))
        return;
    EACH_ATTEMPT(other, line)
    {
        if ((other->started_at != NEVER || cron_may_be_lost(other)) &&
            (other->time >= attempt->time ||
             other->ended_at >=
                 from - (cron_may_be_lost(other) ? CRON_TTL + RECOVERY : 0)))
            return;
    }
    verdict_fail("skipped", "%s skips %s, which has had no run for %.0f s",
                 name_of(attempt->host), line->key, seconds(attempt->time));
}

/* ---- lists ---- */

void cron_note_sync(size_t host, int64_t sent_at, bool is_done)
{
    hf_assert(HF_ARRAY_RESERVE(syncs, sync_count, sync_room));
    syncs[sync_count++] = (struct sync){host, sent_at, world.now, is_done};
}

/* Return when the host's first list from `since` on was stored, or NEVER. */
static int64_t first_sync(size_t host, int64_t since, int64_t margin)
{
    for (const struct sync *sync = syncs; sync < syncs + sync_count; sync++) {
        if (sync->host != host || sync->sent_at < since)
            continue;
        if (margin == POSSIBLY)
            return sync->sent_at;
        if (sync->is_done)
            return sync->ended_at;
    }
    return NEVER;
}

/* Return when the host's last list up to `at` was stored, or 0. */
static int64_t last_sync(size_t host, int64_t at, int64_t margin)
{
    int64_t last = 0;

    for (const struct sync *sync = syncs; sync < syncs + sync_count; sync++) {
        bool is_stored = margin == SURELY
                             ? sync->is_done && sync->ended_at + margin <= at
                             : sync->sent_at <= at;

        if (sync->host == host && is_stored)
            last = margin == SURELY ? sync->sent_at : sync->ended_at;
    }
    return last;
}

/* Return since when no list has the line, or NEVER. The list of a host that has
 * left expires as long after its last sync as a job is removed after that. */
static int64_t unlisted_at(const struct cron_line *line, int64_t margin)
{
    int64_t at = 0;

    for (size_t host = 0; host < line->host_count; host++) {
        int64_t synced_at = first_sync(host, line->removed_at, margin);

        if (synced_at == NEVER && cron_plan.hosts[host].leaves &&
            world.now >= cron_plan.hosts[host].pause.from) {
            synced_at = last_sync(host, world.now, -margin);
            if (margin == SURELY && !cron_have_hosts_left(line, world.now))
                synced_at = absence_noticed_by(synced_at);
        }
        at = MAX(at, synced_at);
    }
    return at;
}

bool cron_is_edit_unsettled(const struct cron_line *line, int64_t at)
{
    for (size_t host = 0; at >= line->edited_at && host < line->host_count;
         host++) {
        if (first_sync(host, line->edited_at, SURELY) >= at - CRON_MARGIN)
            return true;
    }
    return false;
}

bool cron_have_hosts_left(const struct cron_line *line, int64_t at)
{
    for (size_t host = 0; host < line->host_count; host++) {
        if (!cron_plan.hosts[host].leaves ||
            cron_plan.hosts[host].pause.from > at)
            return false;
    }
    return true;
}

/* Return when the last host of the line was heard up to `at`, or NEVER if one
 * of them is not ephemeral. */
static int64_t ephemeral_heard_at(const struct cron_line *line, int64_t at,
                                  int64_t margin)
{
    int64_t heard_at = 0;

    for (size_t host = 0; host < line->host_count; host++) {
        if (!cron_plan.hosts[host].leaves)
            return NEVER;
        heard_at = MAX(heard_at, last_sync(host, at, margin));
    }
    return heard_at;
}

/* ---- the states of jobs ---- */

/* Whether no run was at work between the scheduled `time` and `at`. */
static bool is_idle(const struct cron_line *line, int64_t time, int64_t at,
                    int64_t margin)
{
    EACH_ATTEMPT(run, line)
    {
        /* The service does not know when a lost run has ended. */
        bool has_ended_since = run->ended_at >= time - margin &&
                               (margin == SURELY || !cron_may_be_lost(run));

        if (run->started_at <= at + margin &&
            (run->time >= time || has_ended_since))
            return false;
    }
    return true;
}

/* Whether the first host may have ended a silence within the grace before `at`.
 */
static bool may_have_returned(int64_t at)
{
    for (const struct sync *sync = syncs; sync < syncs + sync_count; sync++) {
        if (sync->host == 0 && sync->sent_at <= at &&
            sync->ended_at >= at - GRACE - CRON_MARGIN &&
            sync->ended_at - last_sync(0, sync->sent_at, SURELY) >=
                ABSENCE - CRON_MARGIN)
            return true;
    }
    return false;
}

static bool is_overdue(const struct cron_line *line, int64_t at, int64_t margin)
{
    int64_t latest = at - GRACE - line->jitter - margin;

    /* A host's own job is overdue only if the host has been heard since. */
    if (line->kind == LINE_OF_HOST)
        latest = MIN(latest,
                     last_sync(0, at, margin) - line->jitter - MINUTE - margin);
    if (line->kind == LINE_OF_HOST && margin == SURELY && may_have_returned(at))
        return false;
    /* So is a job whose hosts may all have left. */
    if (ephemeral_heard_at(line, at, margin) != NEVER)
        latest = MIN(latest, ephemeral_heard_at(line, at, margin) -
                                 line->jitter - MINUTE - margin);
    /* A host that cannot sync keeps the old schedule in force. */
    if (cron_is_edit_unsettled(line, at))
        return margin == POSSIBLY;
    if ((unlisted_at(line, -margin) <= at + margin &&
         (margin == SURELY || line->removed_at <= at)) ||
        interval_meets(line->freeze, at - margin, at + margin))
        return false;
    /* All hosts send their first list within the first minute. */
    for (int64_t time = MINUTE; time <= latest; time += MINUTE) {
        /* A freeze excuses a time if it may have met a punctual attempt. */
        bool is_frozen = interval_meets(line->freeze, time - margin,
                                        time + line->jitter + MINUTE + margin);

        /* An edit ends the old schedule, and the new one counts from its
         * listing. */
        if (margin == SURELY && at >= line->edited_at &&
            (time < line->edited_at || cron_is_edit_unsettled(line, time)))
            continue;
        if (cron_last_time(line, time) == time && !is_frozen &&
            is_idle(line, time, at, margin))
            return true;
    }
    return false;
}

/* All jobs succeed, so only an outage since the last whole run explains a
 * failure. */
static bool may_have_failed(const struct cron_line *line, int64_t at)
{
    int64_t lost_at = 0, succeeded_at = 0;

    EACH_ATTEMPT(run, line)
    {
        /* The own job of a host that has left is no problem. */
        if (line->kind == LINE_OF_HOST && run->has_died &&
            cron_have_hosts_left(line, run->ended_at) &&
            !cron_may_fail_for(run->host, run->begun_at, run->ended_at))
            continue;
        if (cron_may_be_lost(run))
            lost_at = MAX(lost_at, run->ended_at);
        else if (run->started_at != NEVER && run->ended_at < at - CRON_MARGIN)
            succeeded_at = MAX(succeeded_at, run->started_at);
    }
    return lost_at > succeeded_at;
}

/* The lease of a lost run may outlast the outage by its TTL. */
static bool may_seem_running(const struct cron_line *line, int64_t at)
{
    EACH_ATTEMPT(run, line)
    {
        if (cron_may_be_lost(run) &&
            run->ended_at >= at - CRON_TTL - RECOVERY - CRON_MARGIN)
            return true;
    }
    return may_have_failed(line, at) && may_fail(at - CRON_TTL, at);
}

static bool has_just_ended(struct interval down, int64_t at)
{
    return interval_meets(down, at - RESPITE - RECOVERY - CRON_MARGIN, at);
}

/* Just after an outage, only an alarm that was open before it must be shown. */
static bool must_be_overdue(const struct cron_line *line, int64_t at)
{
    int64_t since = at, earlier;

    do {
        earlier = since;
        if (has_just_ended(cron_plan.outage, since))
            since = MIN(since, cron_plan.outage.from);
        for (size_t i = 0; i < fleet.plan.server_count; i++) {
            if (has_just_ended(cron_plan.restarts[i], since))
                since = MIN(since, cron_plan.restarts[i].from);
        }
    } while (since < earlier);
    for (int64_t time = since; time < at; time += CRON_MARGIN) {
        if (!is_overdue(line, time, SURELY) || may_seem_running(line, time))
            return false;
    }
    return is_overdue(line, at, SURELY) && !may_seem_running(line, at);
}

static bool is_hasty(const struct cron_line *line, int64_t at)
{
    const struct interval outage = cron_plan.outage;

    if (at < outage.until || at > outage.until + RESPITE - CRON_MARGIN)
        return false;
    for (int64_t time = 0; time <= outage.from + CRON_MARGIN;
         time += CRON_MARGIN) {
        if (is_overdue(line, time, POSSIBLY))
            return false;
    }
    return is_outage_long();
}

/* Return after how long `run` is slow. */
static int64_t slow_after(const struct cron_attempt *run, int64_t margin)
{
    int64_t longest = 0;
    bool has_success = false;

    EACH_ATTEMPT(other, run->line)
    {
        if (other->job_ended_at > run->started_at)
            continue;
        /* The success of a run that may be lost may or may not be known. */
        has_success |= margin == POSSIBLY || !cron_may_be_lost(other);
        if (margin == SURELY || !cron_may_be_lost(other))
            longest = MAX(longest, other->job_ended_at - other->started_at);
    }
    return has_success ? MAX(3 * longest, GRACE) + margin : 2 * CRON_DURATION;
}

static bool is_slow(const struct cron_line *line, int64_t at, int64_t margin)
{
    EACH_ATTEMPT(run, line)
    {
        int64_t lingers = margin == POSSIBLY && cron_may_be_lost(run)
                              ? 2 * CRON_DURATION
                              : -margin;

        if (run->started_at <= at - slow_after(run, margin) &&
            MIN(run->job_ended_at, run->ended_at) >= at - lingers &&
            (margin == POSSIBLY || !cron_may_be_lost(run)))
            return true;
    }
    return false;
}

/* Whether the last list with the line may be that of a host which has left. */
static bool may_be_orphaned(const struct cron_line *line, int64_t at)
{
    for (size_t host = 0; line->removed_at <= at && host < line->host_count;
         host++) {
        if (cron_plan.hosts[host].leaves &&
            may_notice_absence(last_sync(host, at, SURELY), at))
            return true;
    }
    return false;
}

bool cron_has_cause(const struct cron_line *line, int problem, int64_t at)
{
    switch (problem) {
    case HF_JOB_FAILED:
    case HF_JOB_LOST:
        return may_have_failed(line, at);
    case HF_JOB_OVERDUE:
        return is_overdue(line, at, POSSIBLY);
    case HF_JOB_SLOW:
        return is_slow(line, at, POSSIBLY);
    case HF_JOB_REMOVED:
        if (interval_meets(line->freeze, at + CRON_MARGIN, at - CRON_MARGIN))
            return false;
        return may_notice_absence(unlisted_at(line, POSSIBLY), at) ||
               may_be_orphaned(line, at);
    default:
        return false;
    }
}

static bool must_be_removed(const struct cron_line *line, int64_t at)
{
    return must_notice_absence(unlisted_at(line, SURELY), at) &&
           !interval_meets(line->freeze, at - CRON_MARGIN, at + CRON_MARGIN);
}

static void check_job(const struct cron_line *line,
                      const struct hf_job_info *job, int64_t at)
{
    const char *state = hf_job_state_names[job->state];

    if (hf_job_is_problem(job->state)) {
        if (!cron_has_cause(line, job->state, at))
            verdict_fail("alarm", "%s is %s at %.0f s: %s", line->key, state,
                         seconds(at), job->why);
        if (job->state == HF_JOB_OVERDUE && is_hasty(line, at))
            verdict_fail("hasty", "%s is overdue at %.0f s", line->key,
                         seconds(at));
    } else if (must_be_overdue(line, at)) {
        verdict_fail("missed", "%s has missed a run, but is %s at %.0f s",
                     line->key, state, seconds(at));
    } else if (is_slow(line, at, SURELY)) {
        verdict_fail("hang", "%s hangs, but is %s at %.0f s", line->key, state,
                     seconds(at));
    } else if (must_be_removed(line, at)) {
        verdict_fail("removed", "%s is in no crontab, but is %s at %.0f s",
                     line->key, state, seconds(at));
    }
}

void cron_check_jobs(const struct hf_jobs_out *jobs, int64_t at)
{
    if (may_have_forgotten(at))
        return;
    for (size_t i = 0; i < CRON_LINES; i++) {
        const struct cron_line *line = &cron_plan.lines[i];
        size_t j = 0;

        while (j < jobs->count &&
               strcmp(jobs->items[j].last.key, line->key) != 0)
            j++;
        if (j == jobs->count && line->kind == LINE_OF_HOST &&
            cron_plan.hosts[0].leaves)
            continue;
        if (j == jobs->count)
            verdict_fail("unlisted", "%s is not among the jobs", line->key);
        check_job(line, &jobs->items[j], at);
    }
}

/* ---- the states of hosts ---- */

/* A host that has no lines deletes its list. */
static bool has_lines(size_t host, int64_t at)
{
    for (size_t i = 0; i < CRON_LINES; i++) {
        if (host < cron_plan.lines[i].host_count &&
            at < cron_plan.lines[i].removed_at)
            return true;
    }
    return false;
}

static void check_host(size_t host, bool is_silent, int64_t at)
{
    if (is_silent && !may_notice_absence(last_sync(host, at, SURELY), at))
        verdict_fail("alive", "%s is called silent at %.0f s", name_of(host),
                     seconds(at));
    if (!is_silent && must_notice_absence(last_sync(host, at, POSSIBLY), at))
        verdict_fail("dead", "%s is not called silent at %.0f s", name_of(host),
                     seconds(at));
}

void cron_check_hosts(const struct hf_cron_hosts_out *hosts, int64_t at)
{
    if (may_have_forgotten(at))
        return;
    for (size_t host = 0; host < fleet.plan.host_count; host++) {
        size_t i = 0;

        while (i < hosts->count &&
               strcmp(hosts->items[i].host, name_of(host)) != 0)
            i++;
        if (cron_plan.hosts[host].leaves) {
            if (i < hosts->count && hosts->items[i].is_silent)
                verdict_fail("alarm", "%s has left, but is called silent",
                             name_of(host));
        } else if (i < hosts->count)
            check_host(host, hosts->items[i].is_silent, at);
        else if (has_lines(host, at))
            verdict_fail("unlisted", "%s is not among the hosts",
                         name_of(host));
    }
}
