/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/auditor.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/tools.h"
#include "tests/sim/fleet/verdict.h"

/* An arbiter does not notice a clock that is off by up to a second. That may be
 * so for its own, and for that of the arbiter which has granted the key. */
#define TOLERANCE (2 * HF_AUDIT_SKEW_MS * MS + 200 * MS)
#define PAUSE_MAX (10 * SECOND)

/* What a job has really done. Times are NEVER while they are not known. */
struct deed {
    const struct line *line;
    char key[HF_KEY_SIZE];
    uint64_t token;
    bool is_shared;
    int64_t asked_at;
    int64_t started_at;
    int64_t ended_at;
    int64_t held_until;  /* it surely had the key until then */
    int64_t released_at; /* and surely not after this */
    struct hf_result result;
    bool has_failed; /* or was killed, or has lost its lease */
};

static struct {
    struct host host;
    struct hf_sim_random random;
    struct deed *deeds;
    size_t count;
    size_t room;
    size_t lost; /* so many deeds at the start have left no trace */
} auditor;

/* ---- what the jobs do ---------------------------------------------------- */

void auditor_job_starts(struct run *run)
{
    struct deed *deed;

    if (run->deed || !run->token)
        return;
    hf_assert(HF_ARRAY_RESERVE(auditor.deeds, auditor.count, auditor.room));
    deed = &auditor.deeds[auditor.count];
    run->deed = ++auditor.count;
    *deed = (struct deed){.line = run->line,
                          .token = run->token,
                          .is_shared = run->is_shared,
                          .asked_at = run->asked_at,
                          .started_at = world.now,
                          .ended_at = NEVER,
                          .held_until = world.now,
                          .released_at = NEVER};
    memcpy(deed->key, run->key, sizeof(deed->key));
}

void auditor_job_ends(const struct run *run)
{
    struct deed *deed = run->deed ? &auditor.deeds[run->deed - 1] : NULL;

    if (!deed || deed->ended_at != NEVER)
        return;
    deed->ended_at = world.now;
    deed->result = run->result;
    deed->has_failed = task_is_killed() || hf_result_has_failed(&run->result);
    /* An operator may have ended the hold behind its back. */
    if (!run->is_unlocked && run->asked_at > run->line->may_stop_until &&
        run->asked_at > run->line->may_overlap_until)
        deed->held_until = MIN(world.now, run->deadline);
}

void auditor_client_exits(const struct run *run, bool is_clean)
{
    auditor_job_ends(run);
    if (run->deed && is_clean && !task_is_killed())
        auditor.deeds[run->deed - 1].released_at = world.now;
}

/* ---- who ----------------------------------------------------------------- */

static bool names(const struct hf_spans *spans, uint64_t token)
{
    for (size_t i = 0; i < spans->found.count; i++) {
        if (spans->found.list[i].token == token)
            return true;
    }
    return false;
}

/* A grant whose job never started is not among the deeds. And shares may have
 * the same token. */
static bool may_have_held(const char *key, uint64_t token, int64_t at)
{
    for (const struct deed *deed = auditor.deeds;
         deed < auditor.deeds + auditor.count; deed++) {
        if (deed->token == token && !deed->is_shared &&
            strcmp(deed->key, key) == 0)
            return at >= deed->asked_at - TOLERANCE &&
                   at - TOLERANCE <= deed->released_at;
    }
    return true;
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
    for (const struct deed *deed = auditor.deeds;
         deed < auditor.deeds + auditor.count; deed++) {
        if (strcmp(deed->key, key) == 0 && at > deed->started_at + TOLERANCE &&
            at < deed->held_until - TOLERANCE &&
            (answer == HF_WHO_FREE || !names(spans, deed->token)))
            verdict_fail(
                "who", "token %u:%" PRIu64 " had %s at %.1f s, but is left out",
                hf_token_epoch(deed->token), hf_token_revision(deed->token),
                key, seconds(at));
    }
}

static void ask_who(struct tool_place place, struct deed about)
{
    int64_t at = one_in(&auditor.random, 2)
                     ? between(&auditor.random, 0, world.now)
                     : (about.started_at + about.held_until) / 2;
    int64_t at_ms =
        (machine_wall(auditor.host.machine).ns - world.now + at) / MS;
    struct hf_spans spans = {.window = {at_ms, at_ms}};
    enum hf_who_answer answer = tools_who(place, about.key, &spans);

    tell(DETAIL_STORY, "auditor", "who had %s at %.1f s, by %s: %d", about.key,
         seconds(at), place.only ? place.only->machine->name : "all",
         (int)answer);
    if (answer != HF_WHO_UNKNOWN)
        check_holders(about.key, at, answer, &spans);
    else if (!fleet.plan.fault_count && !task_is_killed() &&
             at > about.started_at + TOLERANCE &&
             at < about.held_until - TOLERANCE)
        verdict_fail("ignorant", "it is not known who had %s at %.1f s",
                     about.key, seconds(at));
    hf_spans_clear(&spans);
}

/* ---- jobs ---------------------------------------------------------------- */

/* What was true of a key before a question began. */
struct truth {
    struct deed last; /* of those that had ended; token 0: there is none */
    json_int_t runs;
    json_int_t failures;
};

static struct truth truth_of(const char *key)
{
    struct truth truth = {.runs = 0};

    for (const struct deed *deed = auditor.deeds + auditor.lost;
         deed < auditor.deeds + auditor.count; deed++) {
        if (strcmp(deed->key, key) != 0)
            continue;
        truth.runs++;
        truth.failures += deed->has_failed && deed->released_at != NEVER;
        if (deed->ended_at != NEVER && deed->token > truth.last.token &&
            !deed->line->plan->has_readers)
            truth.last = *deed;
    }
    return truth;
}

static json_int_t number_in(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static uint64_t last_token_in(const json_t *job)
{
    const char *text = json_string_value(
        json_object_get(json_object_get(job, "last"), "token"));

    return text ? strtoull(text, NULL, 10) : 0;
}

static void check_job(const char *key, const struct truth *truth,
                      const json_t *job)
{
    const json_t *last = json_object_get(job, "last");
    const struct deed *deed = &truth->last;
    bool is_running = json_is_true(json_object_get(job, "running"));

    if (number_in(job, "runs") < truth->runs ||
        number_in(job, "failures") < truth->failures)
        verdict_fail("jobs",
                     "%s had %lld runs and %lld failures, not %lld and %lld",
                     key, truth->runs, truth->failures, number_in(job, "runs"),
                     number_in(job, "failures"));
    if (last_token_in(job) < deed->token && !is_running)
        verdict_fail(
            "jobs", "the last run of %s, token %u:%" PRIu64 ", is left out",
            key, hf_token_epoch(deed->token), hf_token_revision(deed->token));
    if (last_token_in(job) == deed->token && json_object_get(last, "status") &&
        number_in(last, "status") != deed->result.status)
        verdict_fail("jobs", "the last run of %s did not exit with %lld", key,
                     number_in(last, "status"));
}

/* Once a failed run is over in the store, only a later run ends the alarm. */
static bool must_raise_alarm(const struct truth *truth, const json_t *job)
{
    return truth->last.has_failed && last_token_in(job) <= truth->last.token &&
           (truth->last.released_at != NEVER ||
            !json_is_true(json_object_get(job, "running")));
}

static const json_t *job_in(const struct jobs_result *result)
{
    return json_array_get(json_object_get(result->output, "jobs"), 0);
}

/* The list is asked for after the check, so it shows any run that the check may
 * have seen. Whether a job was running then is not known, so ask before too. */
static void ask_jobs(struct tool_place place, struct deed about)
{
    struct truth truth = truth_of(about.key);
    struct jobs_result before = tools_jobs(place, about.key, false);
    struct jobs_result check = {.status = 1}, after = {.output = NULL};

    if (job_in(&before) && !before.says_incomplete)
        check_job(about.key, &truth, job_in(&before));
    else if (!fleet.plan.fault_count && !task_is_killed() && truth.runs)
        verdict_fail("ignorant", "the runs of %s are not known", about.key);
    if (job_in(&before) && must_raise_alarm(&truth, job_in(&before)))
        check = tools_jobs(place, about.key, true);
    if (check.status == 0)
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

/* ---- asking -------------------------------------------------------------- */

/* A run without a release is the most telling, and the next one soon hides it.
 */
static struct deed pick_for_jobs(void)
{
    for (size_t i = auditor.count; i-- > 0 && auditor.count - i < 20;) {
        const struct deed *deed = &auditor.deeds[i];

        if (deed->has_failed && deed->released_at == NEVER &&
            truth_of(deed->key).last.token == deed->token)
            return *deed;
    }
    return auditor
        .deeds[between(&auditor.random, 0, (int64_t)auditor.count - 1)];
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
        if (one_in(&auditor.random, 2))
            ask_jobs(place, pick_for_jobs());
        else
            ask_who(place, auditor.deeds[between(&auditor.random, 0,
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
    auditor.random = world_random("auditor", 0);
    (void)task_start(auditor.host.machine, audit, NULL);
}
