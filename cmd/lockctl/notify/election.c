/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the server that posts; see election.h. */
#include "cmd/lockctl/notify/election.h"

#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "client/call.h"

/* The lock has the default TTL of this class. */
#define LOCK_CLASS "default"

/* Returns the answer. The caller clears the request. */
static enum hf_answer call(const struct election *election,
                           struct hf_request *request)
{
    struct lockctl *ctl = election->ctl;

    return hf_call(&ctl->sys, ctl->transport, request, NULL) ? HF_ANSWER_FAILED
                                                             : request->answer;
}

static enum notify_holder acquire(struct election *election)
{
    struct hf_request request = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = LOCK_CLASS,
                                 .key = HF_NOTIFY_KEY};
    struct hf_acquire_in *in = &request.in.acquire;
    struct hf_sys *sys = &election->ctl->sys;

    in->mode = HF_EXCLUSIVE;
    in->holder = (struct hf_holder){.pid = (uint32_t)getpid(),
                                    .program = "lockctl",
                                    .note = "posts the notifications"};
    snprintf(in->holder.host, sizeof(in->holder.host), "%s", election->server);
    if (sys->random(sys, in->grant, sizeof(in->grant)) == 0 &&
        call(election, &request) == HF_ANSWER_GRANTED) {
        election->session = request.session;
        election->token = request.out.acquire.token;
    }
    hf_request_clear(&request);
    return election->token ? HOLDER_SELF : HOLDER_UNKNOWN;
}

/* Sets *token to that of the holder, or to 0. Returns false after an error. */
static bool read_holder(const struct election *election, uint64_t *token)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .key = HF_NOTIFY_KEY};
    bool is_read = call(election, &show) != HF_ANSWER_FAILED;

    *token = 0;
    for (size_t i = 0; is_read && i < show.out.records.info_count; i++)
        *token = MAX(*token, show.out.records.infos[i].token);
    hf_request_clear(&show);
    return is_read;
}

enum notify_holder election_run(struct election *election)
{
    struct hf_request renew = {.kind = HF_REQUEST_RENEW,
                               .session = election->session};
    struct hf_sys *sys = &election->ctl->sys;
    uint64_t token;

    if (!read_holder(election, &token))
        return HOLDER_UNKNOWN;
    if (token && token == election->token) {
        /* If renewals fail, a later round finds that the lock is gone. */
        (void)call(election, &renew);
        hf_request_clear(&renew);
        return HOLDER_SELF;
    }
    election->token = 0;
    if (token)
        return HOLDER_OTHER;
    return hf_time_reached(election->abstains_until, sys->steady(sys))
               ? acquire(election)
               : HOLDER_UNKNOWN;
}

void election_resign(struct election *election)
{
    struct hf_request release = {
        .kind = HF_REQUEST_RELEASE,
        .key = HF_NOTIFY_KEY,
        .session = election->session,
        .in.hold = {.mode = HF_EXCLUSIVE,
                    .token = election->token,
                    .last = true},
    };
    struct hf_request end = {.kind = HF_REQUEST_SESSION_CLOSE,
                             .session = election->session};

    if (election->token && call(election, &release) != HF_ANSWER_FAILED)
        (void)call(election, &end);
    hf_request_clear(&release);
    hf_request_clear(&end);
    election->token = 0;
}
