/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what there is to tell about jobs; see job_findings.h. */
#include "cmd/lockctl/notify/job_findings.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "base/duration.h"
#include "base/utc.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/read/jobs.h"

enum {
    /* More outputs would not fit into a message. */
    OUTPUTS_MAX = 4,
    /* The end of a failure waits for a second run that is due this soon. */
    CONFIRM_MS = 3 * 60 * 1000,
    /* The summary names so many of the jobs that have missed times. */
    MISSING_JOBS_NAMED = 12
};

/* Two classes may reserve one key, and each keeps its output to itself. */
static bool may_show_output(const struct channel *channel,
                            const struct hf_job_info *job)
{
    return !job->is_output_hidden ||
           (channel->address.class_name[0] &&
            strcmp(channel->address.class_name, job->last.who.class_name) == 0);
}

static void add_output(struct poller *poller, const struct hf_job_info *job,
                       const struct finding *finding)
{
    struct channel *channel =
        channels_find(poller->channels, job->owning_class);
    struct job_outputs outputs;

    if ((!job->has_output && !finding->recovery_id) ||
        !may_show_output(channel, job) || channel->outputs_read >= OUTPUTS_MAX)
        return;
    channel->outputs_read++;
    jobs_read_outputs(poller->ctl, job, &outputs);
    tracker_add_output(&channel->tracker, finding,
                       finding->recovery_id ? outputs.of_failure
                                            : outputs.of_last_run);
}

static bool has_lost_its_lock(const struct hf_job_info *job)
{
    int ending = job->last.result.ending;

    return job->failures &&
           (ending == HF_ENDING_LOST || ending == HF_ENDING_UNKNOWN);
}

/* Reads the open requests, and the approved ones too if they may explain a
 * failure. An error leaves the list empty, because the failures must be told
 * anyway. Returns whether it is complete. */
static bool read_forces(struct poller *poller, const struct history_jobs *jobs,
                        struct hf_request *forces)
{
    struct hf_error ignored;

    *forces =
        (struct hf_request){.kind = HF_REQUEST_FORCE_LIST, .is_partial = true};
    for (size_t i = 0; i < jobs->count; i++)
        forces->in.force.all |= has_lost_its_lock(&jobs->list[i].info);
    if (!lockctl_call(poller->ctl, forces, &ignored))
        return true;
    hf_request_clear(forces);
    return false;
}

static void see_force(struct poller *poller, const struct hf_force *force)
{
    struct phrase subject = phrase_of("lock %s", force->hold.key);
    struct phrase text = phrase_of(
        "%s asks to force it free, and a second operator has %s to agree: %s",
        force->approval.asked_by, hf_age_print(force->remaining_ms).text,
        force->approval.reason);
    const struct finding finding = {.source = SOURCE_JOBS,
                                    .subject = subject.text,
                                    .state = "waiting for approval",
                                    .text = text.text,
                                    .command = "lockctl requests"};

    if (!force->approved_wall_ms && force->remaining_ms > 0)
        (void)channels_observe(poller->channels, force->hold.who.class_name,
                               &finding);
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

static void see_job(struct poller *poller, const struct hf_job_info *job,
                    const struct hf_request *forces)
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

    if (channels_observe(poller->channels, job->owning_class, &finding))
        add_output(poller, job, &finding);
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
        (void)channels_observe(poller->channels, job->owning_class, &finding);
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

static void see_misses(struct poller *poller, struct channel *channel,
                       const struct history_jobs *jobs)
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

        if (!job->misses ||
            channels_find(poller->channels, job->owning_class) != channel)
            continue;
        misses += job->misses;
        if (count++ < MISSING_JOBS_NAMED)
            names = phrase_of("%s%s%s (%" PRIu32 ")", names.text,
                              names.text[0] ? ", " : "", hf_job_name(job),
                              job->misses);
    }
    text = phrase_of("%" PRIu64 " since %s, of %zu job%s: %s%s", misses,
                     hf_utc_print_ms(yesterday_ms(poller), 0).text, count,
                     count == 1 ? "" : "s", names.text,
                     count > MISSING_JOBS_NAMED ? ", ..." : "");
    if (misses)
        (void)channel_observe(channel, &finding);
}

/* Returns the earliest time since which a channel lacks the jobs. */
static int64_t begin_reading(struct poller *poller)
{
    int64_t read_ms = poller->now_ms;

    for (struct channel *at = poller->channels; at; at = at->next) {
        read_ms = MIN(read_ms, at->read_ms);
        at->outputs_read = 0;
    }
    return read_ms;
}

enum hf_err job_findings_read(struct poller *poller, struct hf_error *error)
{
    int64_t since_ms = begin_reading(poller) - CHANNEL_OVERLAP_MS;
    const struct job_query query = {
        .states = hf_job_problems,
        .recovered_since_ms = since_ms,
        .missed_since_ms = channels_need(poller->channels, SOURCE_NOTES)
                               ? yesterday_ms(poller)
                               : poller->gap_from_ms,
        .skips_other_users = true,
        .is_partial = true};
    struct hf_jobs_out summary = {.items = NULL};
    struct history history = {.key = ""};
    struct hf_request forces;
    enum hf_err err = jobs_read(poller->ctl, &query, &history, &summary, error);
    bool has_all_clusters = !err && !poller->ctl->missing[0];
    bool has_forces = read_forces(poller, &history.jobs, &forces);

    poller->ctl->missing[0] = '\0';
    for (size_t i = 0; i < history.jobs.count; i++) {
        const struct hf_job_info *job = &history.jobs.list[i].info;

        if (hf_job_is_problem(job->state) || job->recovery.at_ms >= since_ms)
            see_job(poller, job, &forces);
        if (job->resumed_ms >= since_ms)
            see_skip(poller, job);
        see_cost_of_gap(poller, job);
    }
    for (size_t i = 0; i < forces.out.forces.count; i++)
        see_force(poller, &forces.out.forces.items[i]);
    for (struct channel *at = poller->channels; at; at = at->next) {
        see_misses(poller, at, &history.jobs);
        if (has_all_clusters && !channel_is_busy(at))
            at->read_ms = poller->now_ms;
    }
    if (has_all_clusters && has_forces && !summary.is_sealed &&
        !summary.is_moving)
        channels_complete(poller->channels, SOURCE_JOBS);
    hf_request_clear(&forces);
    history_clear(&history);
    return err;
}
