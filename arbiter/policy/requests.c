/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the requests about the policy, and answers those that need no round. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arbiter/policy/state.h"

enum hf_err policy_add_revocation(struct policy *policy,
                                  struct hf_revocation *revocation,
                                  struct hf_error *error)
{
    const struct arbiter_context *context = policy->context;

    /* A proxy may forward the certificates of any CA. */
    revocation->is_own_ca =
        context->platform->ca && policy->current.version &&
        !policy_access(context, &policy->current)->proxies[0] &&
        strncmp(revocation->identity, "cert:", strlen("cert:")) == 0;
    return revocations_add(policy->revocations, revocation, error);
}

void policy_cover_enrollment(const struct policy *policy,
                             struct hf_revocation *revocation)
{
    struct hf_revocation known;

    if (revocations_find(policy->revocations, revocation->identity, &known) &&
        known.is_replacement)
        revocation->at_ms = MAX(revocation->at_ms, known.at_ms + 1);
}

/* Handle a REVOKE request. The revocation takes effect at this arbiter
 * immediately, even if the store is unreachable. */
static enum hf_err handle_revoke(struct policy *policy,
                                 struct hf_request *request)
{
    struct hf_revocation *revocation = &request->out.revocation;
    const char *identity = request->in.policy.identity;

    if (!arbiter_is_certificate_name(identity, strlen(identity)))
        return hf_error_set(&request->error, HF_ERR_USAGE,
                            "\"%.64s\" is not the exact name in a certificate; "
                            "use HOST, cert:NAME or spiffe://ID",
                            identity);
    memcpy(revocation->identity, identity, sizeof(revocation->identity));
    snprintf(revocation->by, sizeof(revocation->by), "%s",
             request->caller.identity);
    revocation->at_ms = policy->context->wall.ns / 1000000;
    policy_cover_enrollment(policy, revocation);
    if (request->in.policy.dry_run)
        return HF_ERR_OK;
    if (policy_add_revocation(policy, revocation, &request->error))
        return request->error.code;
    context_log(policy->context, ARBITER_NOTICE, "%s has revoked %s",
                revocation->by, identity);
    return HF_ERR_OK;
}

static enum hf_err copy_webhooks(const struct hf_webhooks *from,
                                 struct hf_webhooks *to, struct hf_error *error)
{
    struct hf_class_webhook *channels =
        calloc(from->channel_count + 1, sizeof(*channels));

    if (!channels)
        return policy_no_memory(error);
    for (size_t i = 0; i < from->channel_count; i++)
        channels[i] = from->channels[i];
    *to = *from;
    to->channels = channels;
    return HF_ERR_OK;
}

/* This needs no store, so that the notifier can report the loss of the store.
 */
static void answer_notifier(struct policy *policy, struct hf_request *request)
{
    const struct hf_notifier_in *in = &request->in.notifier;

    if (!in->is_test) {
        policy->notifier.at = policy->context->now;
        policy->notifier.has_command = in->has_command;
        memcpy(policy->notifier.undelivered, in->undelivered, HF_NOTE_SIZE);
    }
    request->answer = copy_webhooks(&policy->current.webhooks,
                                    &request->out.webhooks, &request->error)
                          ? HF_ANSWER_FAILED
                          : HF_ANSWER_DONE;
    hf_request_push(&policy->answered, request);
}

const struct notifier_report *policy_notifier(const struct policy *policy)
{
    return &policy->notifier;
}

static void note_copier(struct copier_report *report, const char *sink,
                        const struct hf_copier_in *in, struct hf_time now)
{
    if (!*sink || strcmp(sink, in->sink) != 0)
        return;
    report->at = now;
    if (in->was_complete)
        report->complete_at.ns = now.ns - hf_duration_ms(in->behind_ms).ns;
    memcpy(report->trouble, in->trouble, sizeof(report->trouble));
}

static void answer_copier(struct policy *policy, struct hf_request *request)
{
    const struct hf_audit_sinks *sinks = &policy->current.sinks;
    struct hf_time now = policy->context->now;

    note_copier(&policy->audit, sinks->audit, &request->in.copier, now);
    note_copier(&policy->archive, sinks->archive, &request->in.copier, now);
    request->out.sinks = *sinks;
    request->answer = HF_ANSWER_DONE;
    hf_request_push(&policy->answered, request);
}

const struct copier_report *policy_audit(const struct policy *policy)
{
    return &policy->audit;
}

const struct copier_report *policy_archive(const struct policy *policy)
{
    return &policy->archive;
}

bool policy_take(struct policy *policy, struct hf_request *request,
                 const struct shard *shard)
{
    if (request->kind == HF_REQUEST_COPIER) {
        answer_copier(policy, request);
        return true;
    }
    if (request->kind == HF_REQUEST_NOTIFIER) {
        answer_notifier(policy, request);
        return true;
    }
    if (request->kind == HF_REQUEST_REVOKE &&
        (handle_revoke(policy, request) || request->in.policy.dry_run)) {
        request->answer =
            request->error.code ? HF_ANSWER_FAILED : HF_ANSWER_DONE;
        hf_request_push(&policy->answered, request);
        return true;
    }
    if (request->kind == HF_REQUEST_POLICY_CHECK)
        request->in.policy.dry_run = request->in.policy.has_folder = true;
    if (request->kind != HF_REQUEST_REVOKE && !policy_is_apply(request) &&
        (request->kind != HF_REQUEST_EPOCH_ADVANCE ||
         !policy->context->is_on_etcd ||
         (shard != policy_home(policy) && policy->current.version)))
        return false;
    hf_request_push(&policy->waiting, request);
    return true;
}

void policy_revoke_earlier(struct policy *policy, struct hf_request *request)
{
    const struct hf_host *host = &request->out.enrollment.host;
    struct hf_revocation revocation = {.at_ms = host->issued_ms - 1,
                                       .is_replacement = true};

    snprintf(revocation.identity, HF_IDENTITY_SIZE, "cert:%s", host->name);
    if (request->kind == HF_REQUEST_HOST_ENROLL)
        snprintf(revocation.by, HF_IDENTITY_SIZE, "join token %s", host->token);
    else
        snprintf(revocation.by, HF_IDENTITY_SIZE, "%s",
                 request->caller.identity);
    if (policy_add_revocation(policy, &revocation, &request->error)) {
        request->answer = HF_ANSWER_FAILED;
        hf_request_push(&policy->answered, request);
    } else {
        hf_request_push(&policy->waiting, request);
    }
}

struct hf_request *policy_next_done(struct policy *policy, bool *goes_on)
{
    struct hf_request_queue *queue =
        policy->to_submit.first ? &policy->to_submit : &policy->answered;

    *goes_on = queue == &policy->to_submit;
    return hf_request_remove(queue, queue->first);
}
