/* SPDX-License-Identifier: Apache-2.0 */
/* Polls for the jobs that have problems; see job_poll.h. */
#include "arbiter/shard/job_poll.h"

#include <string.h>

#include <stdlib.h>

#define POLL_EVERY hf_duration_ms(2000)

void job_poll_tick(struct job_poll *poll, struct hf_service *service,
                   const struct arbiter_context *context)
{
    if (!hf_time_reached(job_poll_wake_at(poll), context->now))
        return;
    poll->request = (struct hf_request){
        .kind = HF_REQUEST_JOB_LIST,
        .caller = {.identity = "arbiter", .sees_all = true},
        .in.jobs = {.limit = JOB_POLL_MAX, .is_poll = true},
    };
    memcpy(poll->request.in.jobs.states, hf_job_problems,
           strlen(hf_job_problems));
    poll->is_submitted = true;
    poll->next_at = hf_time_add(context->now, POLL_EVERY);
    hf_service_submit(service, &poll->request, context->now, context->wall);
}

struct hf_time job_poll_wake_at(const struct job_poll *poll)
{
    return poll->is_submitted ? HF_TIME_NEVER : poll->next_at;
}

bool job_poll_handle_answer(struct job_poll *poll,
                            const struct hf_request *request)
{
    if (request != &poll->request)
        return false;
    if (request->answer == HF_ANSWER_DONE) {
        free(poll->problems.items);
        poll->problems = request->out.jobs;
        poll->request.out.jobs.items = NULL;
        poll->failures = 0;
    } else {
        poll->failures++;
    }
    hf_request_clear(&poll->request);
    poll->is_submitted = false;
    return true;
}

void job_poll_clear(struct job_poll *poll)
{
    hf_request_clear(&poll->request);
    free(poll->problems.items);
    *poll = (struct job_poll){.is_submitted = false};
}
