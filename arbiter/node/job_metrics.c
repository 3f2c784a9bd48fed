/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the metrics about jobs; see job_metrics.h. */
#include "arbiter/node/job_metrics.h"

#include <inttypes.h>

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
