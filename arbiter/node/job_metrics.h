/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the samples of the metrics about jobs. `to` records a failure. */
#ifndef ARBITER_NODE_JOB_METRICS_H
#define ARBITER_NODE_JOB_METRICS_H

#include "arbiter/dispatch/dispatch.h"

/* Print holdfast_jobs, for each shard whose jobs have been read. */
void job_metrics_print_totals(const struct shard_list *shards,
                              struct hf_buf *to);

/* Print holdfast_job_failures. It leaves out the keys that `classes` hide,
 * unless that is NULL, and returns how many it has left out. */
uint64_t job_metrics_print_problems(const struct shard_list *shards,
                                    const struct hf_core_classes *classes,
                                    struct hf_buf *to);
/* Print the samples of holdfast_cron_hosts. */
void job_metrics_print_hosts(const struct shard_list *shards,
                             struct hf_buf *to);
/* Append the times of the first JOB_METRICS_MAX jobs that are listed or
 * expected, with their headers. `classes` is as above. */
enum { JOB_METRICS_MAX = 5000 };
void job_metrics_print_times(const struct shard_list *shards,
                             const struct hf_core_classes *classes,
                             struct hf_buf *to);

#endif
