/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the next version of the rules from files; see proposal.h. */
#include "arbiter/policy/proposal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

const struct hf_policy_in *proposal_sent_with(const struct hf_request *request)
{
    const struct hf_policy_in *in = &request->in.policy;

    return policy_is_apply(request) && (in->has_folder || in->webhooks) ? in
                                                                        : NULL;
}

enum hf_err proposal_read_own_files(const struct policy *policy,
                                    struct policy_document *to,
                                    struct hf_error *error)
{
    struct arbiter_platform *platform = policy->context->platform;

    return platform->ops->read_policy_files(platform, NULL, to, error);
}

/* ---- webhooks ------------------------------------------------------------ */

/*
 * The webhooks are secrets, and so are copied neither into folders nor into the
 * files of other servers. Files without the setting therefore keep them, except
 * that of a class that is gone: another team may later get its name. Returns
 * false if out of memory.
 */
static bool keep_webhooks(const struct policy_document *current,
                          struct policy_document *files)
{
    const struct hf_webhooks *old = &current->webhooks;
    struct hf_webhooks *kept = &files->webhooks;

    if (!files->omits_notify)
        return true;
    *kept = *old;
    kept->channel_count = 0;
    kept->channels = calloc(old->channel_count + 1, sizeof(*kept->channels));
    for (size_t i = 0; kept->channels && i < old->channel_count; i++) {
        if (policy_document_class(files, old->channels[i].class_name))
            kept->channels[kept->channel_count++] = old->channels[i];
    }
    files->has_sent_webhooks = current->has_sent_webhooks;
    return kept->channels != NULL;
}

/* An arbiter without etcd has no other files. If its own had the webhooks, then
 * their removal is meant. */
static bool must_keep_webhooks(const struct policy *policy,
                               const struct policy_document *current)
{
    return policy->context->is_on_etcd || current->has_sent_webhooks;
}

static enum hf_err check_channels(const struct policy_document *next,
                                  struct hf_error *error)
{
    for (size_t i = 0; i < next->webhooks.channel_count; i++) {
        const char *name = next->webhooks.channels[i].class_name;

        if (!policy_document_class(next, name))
            return hf_error_set(error, HF_ERR_CONFIG,
                                "notify names the class %s, which the policy "
                                "does not have; for the problems of no team, "
                                "write everything_else",
                                name);
    }
    return HF_ERR_OK;
}

/* ---- the next version ---------------------------------------------------- */

/* Turn `next`, which has only webhooks, into the present rules with those. */
static enum hf_err keep_all_else(const struct policy *policy,
                                 struct policy_document *next,
                                 struct hf_error *error)
{
    struct policy_document sent = *next;

    if (!policy->current.version)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "there is no policy yet; name a folder too");
    *next = (struct policy_document){.version = 0};
    if (policy_document_copy(&policy->current, next, error)) {
        *next = sent;
        return error->code;
    }
    free(next->webhooks.channels);
    next->webhooks = sent.webhooks;
    next->has_sent_webhooks = true;
    return HF_ERR_OK;
}

static enum hf_err read_proposal(const struct policy *policy,
                                 struct proposal proposal,
                                 struct policy_document *next,
                                 struct hf_error *error)
{
    struct arbiter_platform *platform = policy->context->platform;
    const struct policy_document *current = &policy->current;

    if (platform->ops->read_policy_files(platform, proposal.sent, next, error))
        return error->code;
    if (proposal.sent && !proposal.sent->has_folder)
        return keep_all_else(policy, next, error);
    if (next->omission.code && !proposal.is_start) {
        *error = next->omission;
        return error->code;
    }
    if (next->omission.code)
        context_log(policy->context, ARBITER_WARNING, "%s",
                    next->omission.text);
    if (current->version && (policy->context->is_on_etcd || proposal.sent) &&
        policy_document_check_complete(current, next, error))
        return error->code;
    if ((proposal.sent || must_keep_webhooks(policy, current)) &&
        !keep_webhooks(current, next))
        return policy_no_memory(error);
    return HF_ERR_OK;
}

enum hf_err proposal_prepare(struct policy *policy, struct proposal proposal,
                             struct policy_document *next,
                             struct hf_policy_out *out, struct hf_error *error)
{
    const struct policy_document *current = &policy->current;
    /* If no policy has been applied yet, `current` only holds what the local
     * files said at the start. In that case we compare the next policy with
     * `none`, which has no rules. */
    const struct policy_document none = {0};

    if (read_proposal(policy, proposal, next, error) ||
        check_channels(next, error))
        return error->code;
    /* Once the policy has these settings, it keeps them, even if all are empty.
     * Otherwise what is left in some arbiter's file would count again. */
    next->access.has_proxies |= arbiter_access_is_set(&current->access) &&
                                (!proposal.sent || proposal.sent->has_folder);
    next->version = current->version + 1;
    next->at_ms = MAX(policy->context->wall.ns / 1000000,
                      MAX(current->at_ms, policy->barrier_ms) + 1);
    snprintf(next->by, sizeof(next->by), "%s", proposal.by);
    if (!policy_document_compare(current->version ? current : &none, next, out))
        return policy_no_memory(error);
    out->version = out->count ? next->version : current->version;
    return HF_ERR_OK;
}

/* ---- stale files --------------------------------------------------------- */

static bool has_same_rules(const struct policy_document *a,
                           const struct policy_document *b)
{
    struct hf_policy_out changes = {0};
    bool is_same = policy_document_compare(a, b, &changes) && !changes.count;

    free(changes.items);
    return is_same;
}

void proposal_note_stale_files(struct policy *policy,
                               const struct policy_document *adopted)
{
    struct policy_document files = {0};
    struct policy_document rules = *adopted;
    struct hf_error ignored;

    if (policy->current.version && has_same_rules(&policy->current, adopted))
        return;
    /* New webhooks alone outdate only files that have the setting. */
    rules.webhooks = policy->current.webhooks;
    if (proposal_read_own_files(policy, &files, &ignored)) {
        policy->has_stale_files = true;
    } else if (!policy->current.version || !files.omits_notify ||
               !has_same_rules(&policy->current, &rules)) {
        /* An apply cannot undo these two by leaving them out. */
        files.access.has_proxies |= arbiter_access_is_set(&adopted->access);
        policy->has_stale_files =
            !keep_webhooks(adopted, &files) || !has_same_rules(adopted, &files);
    }
    policy_document_clear(&files);
}

/* Refuse an apply that may undo another. An apply without changes shows that
 * the files are current again. */
static enum hf_err check_files_are_current(struct policy *policy,
                                           const struct hf_request *apply,
                                           struct hf_error *error)
{
    if (!policy->has_stale_files)
        return HF_ERR_OK;
    if (!apply->out.policy.count) {
        policy->has_stale_files = false;
        policy->is_unsaved = true;
    } else if (!apply->in.policy.force) {
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "policy %" PRIu64
            " was applied on another server or from a folder, and this "
            "server's files may undo it, so nothing was changed. "
            "Edit that folder, or get one with \"arbiter export FOLDER\", and "
            "run \"lockctl policy apply FOLDER\"; "
            "or see the changes with --dry-run --force, and insist with "
            "--force",
            policy->current.version);
    }
    return HF_ERR_OK;
}

/* ---- objections ---------------------------------------------------------- */

static enum hf_err check_objections(const struct policy *policy,
                                    const struct shard *home,
                                    struct hf_request *apply,
                                    struct hf_error *error)
{
    const struct hf_class *list[HF_CLASSES_MAX];
    const struct hf_core_classes next = {.list = list,
                                         .count = policy->next.class_count};
    const struct hf_policy_in *in = &apply->in.policy;
    struct hf_policy_out *out = &apply->out.policy;

    for (size_t i = 0; i < next.count; i++)
        list[i] = &policy->next.classes[i];
    /* Every cluster has all lists. */
    if (hf_core_object(hf_service_core(home->service), &next, out, error))
        return in->force ? HF_ERR_OK : error->code;
    if (!out->objection_count || in->force || in->dry_run)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "nothing was changed; %.120s: %.220s. See all %" PRIu64
                        " objections with --dry-run, or insist with --force",
                        out->objections->subject, out->objections->why,
                        out->objection_total);
}

enum hf_err proposal_check(struct policy *policy, const struct shard *home,
                           struct hf_request *apply, struct hf_error *error)
{
    if (policy->next.public_file)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "all users can read the webhook in %s, so nothing "
                            "was changed; give that file to the group "
                            "holdfast-arbiter, with mode 640",
                            policy->next.public_file);
    if (!proposal_sent_with(apply) &&
        check_files_are_current(policy, apply, error))
        return error->code;
    if (!apply->out.policy.count || !policy->current.version)
        return HF_ERR_OK;
    return check_objections(policy, home, apply, error);
}
