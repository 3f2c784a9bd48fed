/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the metrics about jobs; see job_metrics.h. */
#include "arbiter/node/job_metrics.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arbiter/node/exposition.h"

/* End the labels of a sample with its cluster, and print its value. */
static void end_sample(const struct shard *shard, uint64_t value,
                       struct hf_buf *to)
{
    if (shard->config.name[0])
        (void)hf_buf_printf(to, ",cluster=\"%s\"", shard->config.name);
    (void)hf_buf_printf(to, "} %" PRIu64 "\n", value);
}

void job_metrics_print_totals(const struct shard_list *shards,
                              struct hf_buf *to)
{
    for (size_t i = 0; i < shards->count; i++) {
        const struct hf_jobs_out *jobs = &shards->at[i].jobs.problems;

        for (int state = 0; jobs->now_ms && state < HF_JOB_RETIRED; state++) {
            (void)hf_buf_printf(to, "holdfast_jobs{state=\"%s\"",
                                hf_job_state_names[state]);
            end_sample(&shards->at[i], jobs->totals[state], to);
        }
    }
}

void job_metrics_print_hosts(const struct shard_list *shards, struct hf_buf *to)
{
    /* Every cluster has all lists. */
    const struct hf_jobs_out *jobs = &shards->at->jobs.problems;

    if (jobs->now_ms)
        (void)hf_buf_printf(
            to,
            "holdfast_cron_hosts{state=\"silent\"} %" PRIu64 "\n"
            "holdfast_cron_hosts{state=\"silent_with_jobs\"} %" PRIu64 "\n"
            "holdfast_cron_hosts{state=\"failing\"} %" PRIu64 "\n",
            jobs->silent_hosts, jobs->silent_hosts_with_jobs,
            jobs->failing_hosts);
}

/* A client chooses the value, and one bad label would fail the scrape. */
static void print_label(const char *name, const char *value, struct hf_buf *to)
{
    (void)hf_buf_printf(to, ",%s=\"", name);
    for (; *value; value++) {
        bool is_plain =
            *value >= ' ' && *value <= '~' && *value != '"' && *value != '\\';

        (void)hf_buf_add(to, is_plain ? value : "?", 1);
    }
    (void)hf_buf_add_str(to, "\"");
}

static void print_labels(const struct hf_job_info *job, struct hf_buf *to)
{
    (void)hf_buf_printf(to, "key=\"%s\",state=\"%s\"", job->last.key,
                        hf_job_state_names[job->state]);
    print_label("cause", job->failures ? job->cause.text : "", to);
    print_label("host", hf_holder_host(&job->last.who), to);
    print_label("program", job->last.who.program, to);
}

uint64_t job_metrics_print_problems(const struct shard_list *shards,
                                    const struct hf_core_classes *classes,
                                    struct hf_buf *to)
{
    uint64_t hidden = 0;

    for (size_t i = 0; i < shards->count; i++) {
        const struct hf_jobs_out *jobs = &shards->at[i].jobs.problems;

        for (size_t j = 0; j < jobs->count; j++) {
            if (classes &&
                hf_core_is_hidden(classes, jobs->items[j].last.key)) {
                hidden++;
                continue;
            }
            (void)hf_buf_add_str(to, "holdfast_job_failures{");
            print_labels(&jobs->items[j], to);
            end_sample(&shards->at[i], jobs->items[j].failures, to);
        }
    }
    return hidden;
}

/* ---- the times of jobs --------------------------------------------------- */

struct family {
    const char *name;
    size_t offset; /* in struct hf_job_times */
    const char *help;
};

struct sample {
    const char *key;
    const char *cluster;
    struct hf_job_times times;
};

/* Copies the bytes, and returns their end. */
static char *put_bytes(char *to, const char *bytes, size_t size)
{
    memcpy(to, bytes, size);
    return to + size;
}

static char *put_text(char *to, const char *text)
{
    return put_bytes(to, text, strlen(text));
}

/* Writes the seconds and a newline, and returns their end. */
static char *put_seconds(char *to, int64_t ms)
{
    char text[32];
    char *end = text + sizeof(text), *at = end;

    *--at = '\n';
    for (int digits = 0; ms || digits < 4; digits++, ms /= 10) {
        if (digits == 3)
            *--at = '.';
        *--at = (char)('0' + ms % 10);
    }
    return put_bytes(to, at, (size_t)(end - at));
}

/* There are thousands of these, for which printf would take most of a scrape.
 */
static void print_time(const struct family *family, const struct sample *job,
                       struct hf_buf *to)
{
    char line[HF_KEY_SIZE + HF_CLUSTER_NAME_SIZE + 128];
    char *at;
    int64_t ms;

    memcpy(&ms, (const char *)&job->times + family->offset, sizeof(ms));
    if (ms <= 0)
        return;
    at = put_text(put_text(line, "holdfast_"), family->name);
    at = put_text(put_text(at, "{key=\""), job->key);
    if (job->cluster[0])
        at = put_text(put_text(at, "\",cluster=\""), job->cluster);
    at = put_seconds(put_text(at, "\"} "), ms);
    (void)hf_buf_add(to, line, (size_t)(at - line));
}

/* Fills `to` with the first JOB_METRICS_MAX jobs, and returns how many there
 * are in all. */
static size_t gather(const struct shard_list *shards,
                     const struct hf_core_classes *classes, struct sample *to)
{
    size_t count = 0;

    for (size_t i = 0; i < shards->count; i++) {
        const struct hf_core *core = hf_service_core(shards->at[i].service);
        struct sample job = {.cluster = shards->at[i].config.name};
        size_t at = 0;

        while ((job.key = hf_core_next_watched_job(core, &at, &job.times))) {
            if (classes && hf_core_is_hidden(classes, job.key))
                continue;
            if (count < JOB_METRICS_MAX)
                to[count] = job;
            count++;
        }
    }
    return count;
}

void job_metrics_print_times(const struct shard_list *shards,
                             const struct hf_core_classes *classes,
                             struct hf_buf *to)
{
#define AT(member) offsetof(struct hf_job_times, member)
    static const struct family families[] = {
        {"job_start_timestamp_seconds", AT(started_ms),
         "When a listed or expected job last started."},
        {"job_success_timestamp_seconds", AT(success_ms),
         "When it last succeeded."},
        {"job_duration_seconds", AT(ran_ms), "How long its last run took."},
        {"job_usual_duration_seconds", AT(usual_ms),
         "The median of its last three successes."},
    };
#undef AT
    struct sample *jobs = malloc(JOB_METRICS_MAX * sizeof(*jobs));
    size_t count, shown;

    if (!jobs) {
        to->failed = HF_ERR_NOMEM;
        return;
    }
    count = gather(shards, classes, jobs);
    shown = MIN(count, JOB_METRICS_MAX);
    for (size_t i = 0; i < sizeof(families) / sizeof(*families); i++) {
        metrics_head(to, families[i].name, "gauge", families[i].help);
        for (size_t j = 0; j < shown; j++)
            print_time(&families[i], &jobs[j], to);
    }
    metrics_one(to, "jobs_without_times", "gauge",
                "Listed or expected jobs beyond the first 5,000.",
                count - shown);
    free(jobs);
}
