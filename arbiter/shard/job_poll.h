/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Polls a shard's lock service for the jobs that have problems, so that
 * /metrics can answer from memory. This is not part of the health probe,
 * because the first answer takes seconds if there are many jobs, although the
 * store is well.
 */
#ifndef ARBITER_SHARD_JOB_POLL_H
#define ARBITER_SHARD_JOB_POLL_H

#include "arbiter/platform/context.h"
#include "service/service.h"

/* The most jobs of one shard that get a time series. */
enum { JOB_POLL_MAX = 1000 };

/* Initialize it with zeros. */
struct job_poll {
    /* The last answer; its now_ms is 0 until there is one. It stays while the
     * store cannot be read, so that an outage ends no alert. */
    struct hf_jobs_out problems;
    unsigned int failures; /* how many polls have failed since that answer */
    struct hf_request request;
    bool is_submitted;
    struct hf_time next_at;
};

/* Submit the request if it is due. */
void job_poll_tick(struct job_poll *poll, struct hf_service *service,
                   const struct arbiter_context *context);
/* Return when job_poll_tick must be called next. */
struct hf_time job_poll_wake_at(const struct job_poll *poll);
/* Offer a request that the service has answered. Returns true if it was ours.
 */
bool job_poll_handle_answer(struct job_poll *poll,
                            const struct hf_request *request);
/* Free the answers. Close the service first. */
void job_poll_clear(struct job_poll *poll);

#endif
