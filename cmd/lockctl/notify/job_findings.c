/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what there is to tell about jobs; see job_findings.h. */
#include "cmd/lockctl/notify/job_findings.h"

#include <inttypes.h>
#include <string.h>

#include "base/utc.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/read/jobs.h"

enum {
    /* More outputs would not fit into a message. */
    OUTPUTS_MAX = 4,
    /* Recoveries are read from this long before the last reading. That covers
     * the differences between clocks. */
    OVERLAP_MS = HF_CLOCK_TOLERANCE_MS,
    /* The end of a failure waits for a second run that is due this soon. */
    CONFIRM_MS = 3 * 60 * 1000,
    /* The summary names so many of the jobs that have missed times. */
    MISSING_JOBS_NAMED = 12
};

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
    if (job->failures && job->state <= HF_JOB_LOST)
        return phrase_of("%s on %s", job->why, hf_holder_host(&job->last.who));
    return phrase_of("%s", job->why);
}

static struct phrase command_for(const char *verb,
                                 const struct hf_job_info *job)
{
    /* The message would change such a key, or lockctl take it for an option. */
    if (strchr(job->last.key, '@') || job->last.key[0] == '-')
        return phrase_of("lockctl jobs");
    return phrase_of("lockctl %s %s", verb, job->last.key);
}

static const char *verb_for(const struct hf_job_info *job)
{
    if (job->state == HF_JOB_SLOW)
        return "show";
    return job->failures || !hf_job_is_problem(job->state) ? "history" : "jobs";
}

/* Counts down *outputs_left if it reads the job's output. */
static void see_job(struct poller *poller, const struct hf_job_info *job,
                    const struct hf_request *forces, size_t *outputs_left)
{
    bool has_recovered = !hf_job_is_problem(job->state);
    struct phrase subject = phrase_of("job %s", hf_job_name(job));
    struct phrase text = describe_job(job, has_recovered, forces);
    struct phrase command = command_for(verb_for(job), job);
    /* "No longer removed" would be wrong for a job that was retired. */
    const char *state = job->state == HF_JOB_REMOVED
                            ? "listed as removed"
                            : hf_job_state_names[job->state];
    const struct finding finding = {
        .source = SOURCE_JOBS,
        .subject = subject.text,
        .state = has_recovered ? hf_job_state_names[HF_JOB_FAILED] : state,
        .text = text.text,
        .command = command.text,
        .recovery_id = has_recovered ? job->recovery.at_ms : 0,
        .is_unconfirmed = job->last.who.since_wall_ms <= job->recovery.at_ms &&
                          job->next_ms &&
                          job->next_ms < poller->now_ms + CONFIRM_MS,
        .key = job->last.key,
    };

    if (tracker_observe(poller->tracker, &finding) && *outputs_left)
        *outputs_left -= add_output(poller, job, &finding);
}

/* A job that is due again soon makes up for its skip by itself. */
static void see_skip(struct poller *poller, const struct hf_job_info *job)
{
    struct phrase subject = phrase_of("job %s", hf_job_name(job));
    struct phrase text =
        phrase_of("a pause has skipped its run of %s; %s%s",
                  hf_utc_print_ms(job->skipped_ms, 0).text,
                  job->next_ms ? "the next is at " : "none is to come",
                  job->next_ms ? hf_utc_print_ms(job->next_ms, 0).text : "");
    struct phrase command =
        phrase_of("%s # on a host with its line", command_for("run", job).text);
    const struct finding finding = {.source = SOURCE_SKIPS,
                                    .subject = subject.text,
                                    .state = "skipped",
                                    .text = text.text,
                                    .command = command.text,
                                    .recovery_id = job->resumed_ms,
                                    .key = job->last.key};

    if (!job->next_ms || job->next_ms > poller->now_ms + HF_PERIOD_HOUR)
        (void)tracker_observe(poller->tracker, &finding);
}

/* A gap in the service is an outage once it is known to have cost a run. */
static void see_cost_of_gap(struct poller *poller,
                            const struct hf_job_info *job)
{
    if (!poller->gap_from_ms || job->missed_ms > poller->gap_until_ms ||
        job->missed_ms < poller->gap_from_ms - HF_DUE_SKEW_MS)
        return;
    poller->log.outage_from_ms = poller->gap_from_ms;
    poller->log.outage_until_ms = poller->gap_until_ms;
    poller->gap_from_ms = 0;
}

static int64_t yesterday_ms(const struct poller *poller)
{
    return (poller->now_ms / HF_PERIOD_DAY - 1) * HF_PERIOD_DAY;
}

static void see_misses(struct poller *poller, const struct history_jobs *jobs)
{
    struct phrase names = {""}, text;
    struct finding finding = {.source = SOURCE_NOTES,
                              .subject = "scheduled times without a run",
                              .state = "missed",
                              .text = text.text,
                              .command = "lockctl jobs"};
    uint64_t misses = 0;
    size_t count = 0;

    for (size_t i = 0; i < jobs->count; i++) {
        const struct hf_job_info *job = &jobs->list[i].info;

        misses += job->misses;
        if (job->misses && count++ < MISSING_JOBS_NAMED)
            names = phrase_of("%s%s%s (%" PRIu32 ")", names.text,
                              names.text[0] ? ", " : "", hf_job_name(job),
                              job->misses);
    }
    text = phrase_of("%" PRIu64 " since %s, of %zu job%s: %s%s", misses,
                     hf_utc_print_ms(yesterday_ms(poller), 0).text, count,
                     count == 1 ? "" : "s", names.text,
                     count > MISSING_JOBS_NAMED ? ", ..." : "");
    if (misses)
        (void)tracker_observe(poller->tracker, &finding);
}

enum hf_err job_findings_read(struct poller *poller, struct hf_error *error)
{
    int64_t since_ms = poller->jobs_read_ms - OVERLAP_MS;
    const struct job_query query = {
        .states = hf_job_problems,
        .recovered_since_ms = since_ms,
        .missed_since_ms = tracker_needs(poller->tracker, SOURCE_NOTES)
                               ? yesterday_ms(poller)
                               : poller->gap_from_ms,
        .skips_other_users = true,
        .is_partial = true};
    struct hf_jobs_out summary = {.items = NULL};
    struct history history = {.key = ""};
    struct hf_request forces;
    size_t outputs_left = OUTPUTS_MAX;
    enum hf_err err = jobs_read(poller->ctl, &query, &history, &summary, error);
    bool has_all_clusters = !err && !poller->ctl->missing[0];

    read_forces(poller, &history.jobs, &forces);
    poller->ctl->missing[0] = '\0';
    for (size_t i = 0; i < history.jobs.count; i++) {
        const struct hf_job_info *job = &history.jobs.list[i].info;

        if (hf_job_is_problem(job->state) || job->recovery.at_ms >= since_ms)
            see_job(poller, job, &forces, &outputs_left);
        if (job->resumed_ms >= since_ms)
            see_skip(poller, job);
        see_cost_of_gap(poller, job);
    }
    see_misses(poller, &history.jobs);
    if (has_all_clusters)
        poller->jobs_read_ms = poller->now_ms;
    if (has_all_clusters && !summary.is_sealed && !summary.is_moving)
        tracker_complete(poller->tracker, SOURCE_JOBS);
    hf_request_clear(&forces);
    history_clear(&history);
    return err;
}
