/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the answers of the history tools with the truth; see auditor.h.
 *
 * The auditor records what each simulated job really did, and checks `lockaudit
 * who` and `lockctl jobs` against those records.
 */
#include "tests/sim/fleet/auditor.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/tools.h"
#include "tests/sim/fleet/verdict.h"

/*
 * How far the times in an answer may be off. An arbiter does not notice a clock
 * error of up to a second. Two clocks may have such an error: that of the
 * arbiter that answers, and that of the arbiter that granted the key.
 */
#define TOLERANCE (2 * HF_AUDIT_SKEW_MS * MS + 200 * MS)
#define PAUSE_MAX (10 * SECOND)

/* What one job really did. A time is NEVER while it is not known. */
struct job_record {
    const struct line *line;
    char key[HF_KEY_SIZE];
    uint64_t token;
    bool is_shared;
    bool is_recorded; /* Its grant has written the job's record. */
    int64_t asked_at;
    int64_t started_at;
    int64_t ended_at;
    int64_t held_until; /* The job certainly held the key until this time. */
    /* The job certainly did not hold the key after this time. */
    int64_t released_at;
    struct hf_result result;
    bool has_failed; /* Also true if the job was killed or lost its lease. */
};

static struct {
    struct host host;
    int64_t began_at; /* The times of faults count from here. */
    struct hf_sim_random random;
    struct job_record *job_records;
    size_t count;
    size_t room;
    /*
     * The number of jobs that had started when the store last lost all its data
     * (auditor_all_is_lost). `lockctl jobs` need not count those jobs.
     */
    size_t lost;
} auditor;

/* ---- recording what the jobs do ---- */

void auditor_job_starts(struct run *run)
{
    struct job_record *job_record;

    if (run->job_record || !run->token)
        return;
    hf_assert(
        HF_ARRAY_RESERVE(auditor.job_records, auditor.count, auditor.room));
    job_record = &auditor.job_records[auditor.count];
    run->job_record = ++auditor.count;
    *job_record = (struct job_record){.line = run->line,
                                      .token = run->token,
                                      .is_shared = run->is_shared,
                                      .is_recorded = run->job_run.started_ms &&
                                                     !run->is_shared,
                                      .asked_at = run->asked_at,
                                      .started_at = world.now,
                                      .ended_at = NEVER,
                                      .held_until = world.now,
                                      .released_at = NEVER};
    memcpy(job_record->key, run->key, sizeof(job_record->key));
}

void auditor_job_ends(const struct run *run)
{
    struct job_record *job_record =
        run->job_record ? &auditor.job_records[run->job_record - 1] : NULL;

    if (!job_record || job_record->ended_at != NEVER)
        return;
    job_record->ended_at = world.now;
    job_record->result = run->result;
    job_record->has_failed =
        task_is_killed() || hf_result_has_failed(&run->result);
    /*
     * The job held the key until now or until its deadline, whichever is
     * earlier. That is not certain if the job ran without a lock, or if an
     * operator may have ended the hold without the client noticing. In those
     * cases `held_until` is not extended.
     */
    if (!run->is_unlocked && run->asked_at > run->line->may_stop_until &&
        run->asked_at > run->line->may_overlap_until)
        job_record->held_until = MIN(world.now, run->deadline);
}

void auditor_client_exits(const struct run *run, bool is_clean)
{
    auditor_job_ends(run);
    if (run->job_record && is_clean && !task_is_killed())
        auditor.job_records[run->job_record - 1].released_at = world.now;
}

/* ---- what the plan excuses ---- */

/* What a fault can do to the answers of the tools. */
enum harm { HARMLESS, DELAYS_ROWS, LOSES_ROWS };

static enum harm harm_of(enum fault_kind kind)
{
    switch (kind) {
    case FAULT_CUT_HOST:
    case FAULT_SLOW_HOST:
    case FAULT_REPLAY:
    case FAULT_KILL_CLIENT:
    case FAULT_INTERRUPT:
    case FAULT_PAUSE_HOST:
    case FAULT_LOOK:
    case FAULT_APPLY:
    case FAULT_REVOKE:
    case FAULT_FREEZE:
    case FAULT_FORCE:
    case FAULT_OMIT_CLASS:
    case FAULT_ERRATIC:
    case FAULT_ROAMING:
        return HARMLESS;
    case FAULT_WIPE:
    case FAULT_DAMAGE:
    case FAULT_TRIM:
    case FAULT_FLOOD:
    case FAULT_RESTORE:
    case FAULT_REBUILD:
    case FAULT_CORRUPT:
    case FAULT_ODD_ARBITER:
    case FAULT_ODD_MEMBER:
    case FAULT_REPLACE:
        return LOSES_ROWS;
    default:
        /* A trail that is behind misses the changes that etcd compacts. */
        return fleet.plan.compact_every ? LOSES_ROWS : DELAYS_ROWS;
    }
}

/* Return the worst harm of the faults that have begun. */
static enum harm planned_harm(void)
{
    enum harm worst = HARMLESS;

    for (size_t i = 0; i < fleet.plan.fault_count; i++) {
        const struct fault *fault = &fleet.plan.faults[i];

        if (auditor.began_at + fault->at <= world.now)
            worst = MAX(worst, harm_of(fault->kind));
    }
    return worst;
}

/* ---- lockaudit who ---- */

static bool names(const struct hf_spans *spans, uint64_t token)
{
    for (size_t i = 0; i < spans->found.count; i++) {
        if (spans->found.list[i].token == token)
            return true;
    }
    return false;
}

/*
 * Return whether the holder of `token` may have held `key` at the time `at`,
 * allowing for TOLERANCE. Also return true if no exclusive job with this key
 * and token is recorded. The token may then belong to a job that never started,
 * or to several shared holders.
 */
static bool may_have_held(const char *key, uint64_t token, int64_t at)
{
    for (const struct job_record *job_record = auditor.job_records;
         job_record < auditor.job_records + auditor.count; job_record++) {
        if (job_record->token == token && !job_record->is_shared &&
            strcmp(job_record->key, key) == 0)
            return at >= job_record->asked_at - TOLERANCE &&
                   at - TOLERANCE <= job_record->released_at;
    }
    return true;
}

/* Return the time on the auditor's wall clock at which the simulation began. */
static int64_t wall_at_start(void)
{
    return machine_wall(auditor.host.machine).ns - world.now;
}

struct gap_search {
    int64_t first_ms;
    int64_t last_ms;
    bool is_found;
};

static void match_gap(void *context, enum hf_gap_kind kind, int64_t since_ms,
                      int64_t until_ms)
{
    struct gap_search *search = context;

    search->is_found |= kind == HF_GAP_MISSING && since_ms <= search->last_ms &&
                        until_ms >= search->first_ms;
}

/* Return whether the trail lacks rows of some time from `first` to `last`. */
static bool has_gap(const struct hf_spans *spans, int64_t first, int64_t last)
{
    struct gap_search search = {
        .first_ms = (wall_at_start() + first - TOLERANCE) / MS,
        .last_ms = (wall_at_start() + MIN(last, world.now) + TOLERANCE) / MS};

    hf_coverage_each_gap(&spans->coverage, match_gap, &search);
    return search.is_found;
}

/* A hold has no record if faults made the trail miss its grant and its end. */
static bool may_be_unrecorded(const struct job_record *job_record,
                              const struct hf_spans *spans)
{
    return planned_harm() == LOSES_ROWS &&
           has_gap(spans, job_record->asked_at, job_record->started_at) &&
           has_gap(spans, job_record->held_until, job_record->released_at);
}

static void check_holders(const char *key, int64_t at,
                          enum hf_who_answer answer,
                          const struct hf_spans *spans)
{
    bool is_possible = answer != HF_WHO_HELD;

    for (size_t i = 0; i < spans->found.count; i++)
        is_possible |= spans->found.list[i].token &&
                       may_have_held(key, spans->found.list[i].token, at);
    if (!is_possible)
        verdict_fail("who", "none of the holders named had %s at %.1f s", key,
                     seconds(at));
    for (const struct job_record *job_record = auditor.job_records;
         job_record < auditor.job_records + auditor.count; job_record++) {
        if (strcmp(job_record->key, key) == 0 &&
            at > job_record->started_at + TOLERANCE &&
            at < job_record->held_until - TOLERANCE &&
            (answer == HF_WHO_FREE || !names(spans, job_record->token)) &&
            !may_be_unrecorded(job_record, spans))
            verdict_fail(
                "who", "token %u:%" PRIu64 " had %s at %.1f s, but is left out",
                hf_token_epoch(job_record->token),
                hf_token_revision(job_record->token), key, seconds(at));
    }
}

/*
 * Look for a time at which `lockaudit who` is likely to answer wrongly. To do
 * so, list all holders of `key` since the simulation began, and find a hold
 * whose reported start is at a time when its job did not hold the key. Set *at
 * to that time, or return false if there is no such hold. The mismatch is not
 * itself a failure, because the list may be wrong for periods for which it
 * reports that the history is incomplete. The caller asks the tool about the
 * time *at, and checks that answer.
 */
static bool find_misplaced_hold(struct tool_place place, const char *key,
                                int64_t *at)
{
    struct hf_spans spans = {
        .window = {wall_at_start() / MS, (wall_at_start() + world.now) / MS}};
    int64_t found = 0;

    (void)tools_who(place, key, &spans);
    for (size_t i = 0; i < spans.found.count; i++) {
        const struct hf_audit_span *span = &spans.found.list[i];
        int64_t since;

        if (!span->token || span->since_ms < wall_at_start() / MS ||
            span->since_ms > (wall_at_start() + world.now) / MS)
            continue;
        since = span->since_ms * MS - wall_at_start();
        if (!may_have_held(key, span->token, since) &&
            one_in(&auditor.random, ++found))
            *at = since;
    }
    hf_spans_clear(&spans);
    return found != 0;
}

static int64_t choose_time(struct tool_place place,
                           const struct job_record *about)
{
    int64_t at = 0;

    if (one_in(&auditor.random, 2) &&
        find_misplaced_hold(place, about->key, &at))
        return at;
    if (one_in(&auditor.random, 2))
        return between(&auditor.random, 0, world.now);
    return (about->started_at + about->held_until) / 2;
}

/*
 * Return whether a job got `key` within TOLERANCE of the time `at`. In the
 * middle of one shared hold, it may then be unknown whether another had begun.
 */
static bool is_near_grant(const char *key, int64_t at)
{
    for (const struct job_record *run = auditor.job_records;
         run < auditor.job_records + auditor.count; run++) {
        if (strcmp(run->key, key) == 0 && at >= run->started_at - TOLERANCE &&
            at <= run->started_at + TOLERANCE)
            return true;
    }
    return false;
}

static void ask_who(struct tool_place place, struct job_record about)
{
    int64_t at = choose_time(place, &about);
    int64_t at_ms = (wall_at_start() + at) / MS;
    struct hf_spans spans = {.window = {at_ms, at_ms}};
    enum hf_who_answer answer = tools_who(place, about.key, &spans);

    world_log(DETAIL_STORY, "auditor", "who had %s at %.1f s, by %s: %d",
              about.key, seconds(at),
              place.only ? place.only->machine->name : "all", (int)answer);
    if (answer != HF_WHO_UNKNOWN)
        check_holders(about.key, at, answer, &spans);
    else if (planned_harm() == HARMLESS && !task_is_killed() &&
             at > about.started_at && !is_near_grant(about.key, at) &&
             at < about.held_until - TOLERANCE)
        verdict_fail("ignorant", "it is not known who had %s at %.1f s",
                     about.key, seconds(at));
    hf_spans_clear(&spans);
}

/* ---- lockctl jobs ---- */

/* The true history of a key, as it was before the auditor ran the tool. */
struct truth {
    /* The ended job with the highest token. Its token is 0 if there is none. */
    struct job_record last;
    json_int_t runs;
    json_int_t failures;
    int64_t known_at;
};

static struct truth truth_of(const char *key)
{
    struct truth truth = {.known_at = world.now};

    for (const struct job_record *job_record =
             auditor.job_records + auditor.lost;
         job_record < auditor.job_records + auditor.count; job_record++) {
        if (strcmp(job_record->key, key) != 0)
            continue;
        truth.runs++;
        truth.failures +=
            job_record->has_failed && job_record->released_at != NEVER;
        if (job_record->is_recorded && job_record->ended_at != NEVER &&
            job_record->token > truth.last.token &&
            !job_record->line->plan->has_readers)
            truth.last = *job_record;
    }
    return truth;
}

static json_int_t number_in(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static uint64_t last_token_in(const json_t *job)
{
    const char *text = json_string_value(json_object_get(job, "token"));

    return text ? strtoull(text, NULL, 10) : 0;
}

static void check_job(const char *key, const struct truth *truth,
                      const json_t *job)
{
    bool has_last = number_in(job, "since_ms");
    const struct job_record *job_record = &truth->last;
    bool is_running = number_in(job, "running_started_ms");

    if (number_in(job, "runs") < truth->runs ||
        number_in(job, "failures") < truth->failures)
        verdict_fail("jobs",
                     "%s had %lld runs and %lld failures, not %lld and %lld",
                     key, truth->runs, truth->failures, number_in(job, "runs"),
                     number_in(job, "failures"));
    if (job_record->token && is_running &&
        !checker_may_be_taken_since(job_record->line, truth->known_at))
        verdict_fail("jobs", "%s is shown as running, but nobody can have it",
                     key);
    if (job_record->token && has_last && !last_token_in(job) &&
        !job_record->line->abandoned_until && planned_harm() == HARMLESS)
        verdict_fail("jobs", "%s is shown as lost, but no lease was abandoned",
                     key);
    /* A run that was lost has no token in the job's record. */
    if (last_token_in(job) < job_record->token && !is_running &&
        (!has_last || last_token_in(job)))
        verdict_fail("jobs",
                     "the last run of %s, token %u:%" PRIu64 ", is left out",
                     key, hf_token_epoch(job_record->token),
                     hf_token_revision(job_record->token));
    if (job_record->token && last_token_in(job) == job_record->token &&
        json_object_get(job, "outcome") &&
        number_in(job, "status") != job_record->result.status)
        verdict_fail("jobs", "the last run of %s did not exit with %lld", key,
                     number_in(job, "status"));
}

/*
 * Return whether `jobs --check` must report a failure, given the entry `job`
 * that `lockctl jobs` has printed. It must if three things are true. First, the
 * last run has failed. Second, `job` shows no later run. Third, either the
 * failed run has released its key, or `job` is not shown as running.
 */
static bool must_raise_alarm(const struct truth *truth, const json_t *job)
{
    return truth->last.has_failed && last_token_in(job) <= truth->last.token &&
           (truth->last.released_at != NEVER ||
            !number_in(job, "running_started_ms"));
}

/* A listing cannot show such a success once a still later run is lost, because
 * a lost run is listed without its token. */
static bool has_succeeded_after(const struct job_record *failed)
{
    for (const struct job_record *run = auditor.job_records + auditor.lost;
         run < auditor.job_records + auditor.count; run++) {
        if (strcmp(run->key, failed->key) == 0 && run->token > failed->token &&
            run->is_recorded && run->ended_at != NEVER && !run->has_failed)
            return true;
    }
    return false;
}

static const json_t *job_in(const struct jobs_result *result)
{
    return json_array_get(json_object_get(result->output, "jobs"), 0);
}

/*
 * Check the answers of `lockctl jobs` and of `jobs --check`. A new run may
 * start while --check executes, and hide the failure of the last run. So the
 * jobs are listed both before and after --check. An exit status of 0 from
 * --check counts as wrong only if must_raise_alarm is true for both listings.
 */
static void ask_jobs(struct tool_place place, struct job_record about)
{
    struct truth truth = truth_of(about.key);
    struct jobs_result before = tools_jobs(place, about.key, false);
    struct jobs_result check = {.status = 1}, after = {.output = NULL};

    if (job_in(&before) && !before.says_incomplete)
        check_job(about.key, &truth, job_in(&before));
    else if (planned_harm() == HARMLESS && !task_is_killed() && truth.runs &&
             about.is_recorded)
        verdict_fail("ignorant", "the runs of %s are not known", about.key);
    if (job_in(&before) && must_raise_alarm(&truth, job_in(&before)))
        check = tools_jobs(place, about.key, true);
    if (check.status == 0 && !has_succeeded_after(&truth.last))
        after = tools_jobs(place, about.key, false);
    if (job_in(&after) && !after.says_incomplete &&
        must_raise_alarm(&truth, job_in(&after)))
        verdict_fail("silent",
                     "the last run of %s, token %u:%" PRIu64
                     ", has failed, and jobs --check exits with 0",
                     about.key, hf_token_epoch(truth.last.token),
                     hf_token_revision(truth.last.token));
    json_decref(before.output);
    json_decref(check.output);
    json_decref(after.output);
}

/* ---- the last runs ---- */

/* Exclusive holders of a key exit in the order of their tokens. */
static void ask_last_runs(struct tool_place place, struct job_record about)
{
    struct hf_request request;
    uint64_t newer = UINT64_MAX;

    tools_last_runs(place, about.key, &request);
    for (size_t i = 0; i < request.out.trail.run_count; i++) {
        const struct hf_run *run = &request.out.trail.runs[i];

        if (!run->token || run->who.mode != HF_EXCLUSIVE ||
            run->result.ending != HF_ENDING_EXIT ||
            strcmp(run->key, about.key) != 0)
            continue;
        if (run->token > newer)
            verdict_fail("order",
                         "the run of %s with token %u:%" PRIu64
                         " is listed behind an older one",
                         about.key, hf_token_epoch(run->token),
                         hf_token_revision(run->token));
        newer = run->token;
    }
    hf_request_clear(&request);
}

/* ---- choosing the questions ---- */

/*
 * Choose the job to ask `lockctl jobs` about. Prefer a recent job that failed
 * without releasing its key: the tool is most likely to get that case wrong,
 * and the next run of the same command line soon hides the failure.
 */
static struct job_record pick_for_jobs(void)
{
    for (size_t i = auditor.count; i-- > 0 && auditor.count - i < 20;) {
        const struct job_record *job_record = &auditor.job_records[i];

        if (job_record->has_failed && job_record->released_at == NEVER &&
            truth_of(job_record->key).last.token == job_record->token)
            return *job_record;
    }
    return auditor
        .job_records[between(&auditor.random, 0, (int64_t)auditor.count - 1)];
}

static void audit(void *argument)
{
    (void)argument;
    while (!task_is_killed()) {
        struct tool_place place = {&auditor.host, NULL};

        task_sleep(between(&auditor.random, 0, PAUSE_MAX));
        if (!auditor.count || task_is_killed())
            continue;
        auditor.host.first_server =
            (size_t)between(&auditor.random, 0, SERVERS_MAX);
        if (one_in(&auditor.random, 2))
            place.only = fleet_any_server(&auditor.random);
        if (one_in(&auditor.random, 4))
            ask_last_runs(place, pick_for_jobs());
        if (one_in(&auditor.random, 2))
            ask_jobs(place, pick_for_jobs());
        else
            ask_who(place,
                    auditor.job_records[between(&auditor.random, 0,
                                                (int64_t)auditor.count - 1)]);
    }
}

void auditor_all_is_lost(void)
{
    auditor.lost = auditor.count;
}

void auditor_begin(void)
{
    auditor.host.machine = machine_new("auditor");
    auditor.began_at = world.now;
    auditor.random = world_random("auditor", 0);
    (void)task_start(auditor.host.machine, audit, NULL);
}
