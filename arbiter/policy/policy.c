/* SPDX-License-Identifier: Apache-2.0 */
/* Opens and closes the policy, and tells what is in force; see policy.h. */
#include "arbiter/policy/policy.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/wire.h"
#include "arbiter/config/config.h"
#include "arbiter/policy/announce.h"
#include "arbiter/policy/proposal.h"
#include "arbiter/policy/state_file.h"

/* The policy may be outdated if the last successful round began this long ago.
 */
#define FRESH_LIMIT hf_duration_ms(3000)
/* How long a request may stay in the queue of admission control while the
 * policy is being read from the store. This is less than QUEUE_LIMIT in
 * admission.c, because a request that has been queued for QUEUE_LIMIT is
 * refused. */
#define AWAIT_LIMIT hf_duration_ms(4000)

/*
 * Return the shard that keeps the policy. It is the first shard whose cluster
 * is in the "coord" tier, which is the group of clusters that serves lock keys
 * by default. The shards are sorted by name, so all arbiters choose the same
 * cluster.
 */
const struct shard *policy_home(const struct policy *policy)
{
    for (size_t i = 0; i < policy->shards->count; i++) {
        const struct shard *shard = &policy->shards->at[i];

        if (hf_map_list_contains(shard->config.map.coord, shard->config.name))
            return shard;
    }
    return &policy->shards->at[0];
}

/* Make the classes of `current` visible to the lock service. */
static void publish_classes(struct policy *policy)
{
    const struct policy_document *current = &policy->current;

    for (size_t i = 0; i < current->class_count; i++) {
        policy->classes.list[i] = &current->classes[i];
        policy->ttl_max_ms =
            MAX(policy->ttl_max_ms, current->classes[i].ttl_max_ms);
    }
    policy->classes.known.count = current->class_count;
    policy->classes.known.at_ms = current->at_ms;
    policy->classes.known.ttl_max_ms = policy_ttl_max_ms(policy);
}

static bool find_revocation(const void *revocations, const char *identity,
                            struct hf_revocation *to)
{
    return revocations_find(revocations, identity, to);
}

static struct copier_report empty_report(const struct arbiter_context *context)
{
    return (struct copier_report){.at = context->now,
                                  .complete_at = context->now};
}

/* Put `from` into force. Clears `from`. */
void policy_install(struct policy *policy, struct policy_document *from)
{
    struct policy_document *current = &policy->current;
    struct policy_document old = *current;

    if (strcmp(old.sinks.audit, from->sinks.audit) != 0)
        policy->audit = empty_report(policy->context);
    if (strcmp(old.sinks.archive, from->sinks.archive) != 0)
        policy->archive = empty_report(policy->context);
    *current = *from;
    *from = old;
    policy_document_clear(from);
    publish_classes(policy);
    policy->is_unsaved = true;
    if (!policy->shards->count)
        /* No store is open yet. Do not write the state file, because another
         * arbiter may already be running with the same database and state
         * file. */
        return;
    /* An arbiter without etcd waits until the state file is on disk, as it does
     * for every write to its database. If that database is lost, the maximum
     * TTL in the state file tells the arbiter how long old leases may still
     * run. So a new maximum must be on disk before a lease is granted with that
     * TTL. */
    state_file_save_rules(policy, !policy->context->is_on_etcd);
    context_log(policy->context, ARBITER_NOTICE,
                "policy %" PRIu64 " of %s is in force", current->version,
                current->by);
}

static enum hf_err reload(struct policy *policy, bool is_start,
                          struct hf_error *error)
{
    struct policy_document next = {0};
    struct hf_policy_out out = {0};
    const struct proposal own = {.by = "arbiter", .is_start = is_start};
    enum hf_err err;

    if (policy->has_stale_files) {
        context_log(policy->context, ARBITER_NOTICE,
                    "policy %" PRIu64 " is from a folder, so this server's "
                    "files are not applied; see lockctl policy apply",
                    policy->current.version);
        return HF_ERR_OK;
    }
    err = proposal_prepare(policy, own, &next, &out, error);
    if (!err && out.count) {
        policy->is_reload_of_start = is_start;
        policy->wants_reload =
            policy->current.version &&
            announcement_needs_check(&policy->current, &next);
        if (!policy->wants_reload)
            policy_install(policy, &next);
        policy->is_round_wanted = true;
    }
    policy_document_clear(&next);
    free(out.items);
    return err;
}

enum hf_err policy_reload(struct policy *policy, struct hf_error *error)
{
    return reload(policy, false, error);
}

static enum hf_err set_up(struct policy *policy,
                          const struct policy_files *files,
                          struct hf_error *error)
{
    struct policy_document *current = &policy->current;
    enum hf_err err = state_file_load(policy, files, error);

    policy->saved_ttl_max_ms = current->ttl_max_ms;
    current->ttl_max_ms = 0;
    policy->has_stale_files = current->version && current->has_stale_files;
    current->has_stale_files = false;
    if (!err && !policy->context->is_on_etcd)
        err = reload(policy, true, error);
    /* Start with the saved policy if the files have an error. Otherwise a typo
     * in a file would keep the arbiter from restarting, and all jobs would lose
     * their locks. */
    if (err == HF_ERR_CONFIG && current->version) {
        context_log(policy->context, ARBITER_ERROR, "kept the old classes: %s",
                    error->text);
        err = HF_ERR_OK;
    }
    /*
     * If there is no saved policy, take the classes from the local class files
     * for the time being. They are not in force, because the version stays 0.
     * But we need them to know which keys a class reserves for certain clients,
     * because those keys must be hidden from all other clients.
     */
    if (!err && !current->classes)
        err = proposal_read_own_files(policy, current, error);
    publish_classes(policy);
    policy->is_unsaved |=
        current->version && policy->saved_ttl_max_ms != policy->ttl_max_ms;
    return err;
}

static void close_file(struct hf_durable_file *file)
{
    if (file)
        file->ops->close(file);
}

void policy_files_close(const struct policy_files *files)
{
    close_file(files->state);
    close_file(files->former);
    close_file(files->revocations);
    close_file(files->former_revocations);
}

enum hf_err policy_open(const struct arbiter_context *context,
                        const struct shard_list *shards,
                        const struct policy_files *files,
                        struct policy **opened, struct hf_error *error)
{
    struct policy *policy = calloc(1, sizeof(*policy));
    enum hf_err err;

    *opened = policy;
    if (!policy) {
        policy_files_close(files);
        return policy_no_memory(error);
    }
    policy->context = context;
    policy->shards = shards;
    policy->file = files->state;
    policy->revocations_file = files->revocations;
    policy->revocations = revocations_new(context);
    policy->notifier.at = context->now;
    policy->audit = policy->archive = empty_report(context);
    policy->head_hash = HEAD_UNREAD;
    policy->classes.known.list = policy->classes.list;
    policy->classes.known.find_revocation = find_revocation;
    policy->classes.known.revocations = policy->revocations;
    hf_buf_init(&policy->text, POLICY_BYTES_MAX);
    hf_buf_init(&policy->head, HF_STORE_VALUE_BYTES_MAX);
    err = policy->revocations ? set_up(policy, files, error)
                              : policy_no_memory(error);
    close_file(files->former);
    close_file(files->former_revocations);
    return err;
}

const struct policy_document *policy_current(const struct policy *policy)
{
    return &policy->current;
}

const struct arbiter_access *
policy_access(const struct arbiter_context *context,
              const struct policy_document *document)
{
    return arbiter_access_is_set(&document->access) ? &document->access
                                                    : context->options->access;
}

const struct hf_classes *policy_classes(const struct policy *policy)
{
    return &policy->classes;
}

int64_t policy_ttl_max_ms(const struct policy *policy)
{
    return MAX(policy->saved_ttl_max_ms, policy->ttl_max_ms);
}

const struct revocations *policy_revocations(const struct policy *policy)
{
    return policy->revocations;
}

bool policy_take_new_revocations(struct policy *policy)
{
    return revocations_take_news(policy->revocations);
}

void policy_close(struct policy *policy)
{
    if (!policy)
        return;
    /* Save only if this arbiter has at least begun to read the policy from the
     * store. An arbiter that failed to start must not overwrite the state file,
     * which another, running arbiter may be using. */
    if (policy->began_at.ns)
        state_file_save(policy, true);
    announcement_free(policy->announcement);
    hf_request_clear(&policy->reload);
    hf_store_request_clear(&policy->request);
    policy_document_clear(&policy->current);
    policy_document_clear(&policy->stored);
    policy_document_clear(&policy->next);
    hf_buf_clear(&policy->text);
    hf_buf_clear(&policy->head);
    close_file(policy->file);
    close_file(policy->revocations_file);
    revocations_free(policy->revocations);
    free(policy);
}

bool policy_must_wait(struct policy *policy, const struct hf_exchange *exchange)
{
    bool has_copy = policy->current.version != 0;
    struct hf_time asked_at = exchange->asked_at;
    struct hf_time since =
        has_copy && policy->began_at.ns ? policy->began_at : asked_at;
    bool has_read = has_copy ? policy->checked_at.ns != 0
                             : policy->checked_at.ns >= asked_at.ns;
    enum hf_request_kind kind;

    /*
     * Decide which round the request must wait for. If a policy is in force,
     * for example from the state file, requests wait only until the arbiter's
     * first round has completed. If no policy is in force, a request waits for
     * a round that began after the request arrived, because a policy may just
     * have been applied at another arbiter.
     */
    if (has_read ||
        hf_time_reached(hf_time_add(since, AWAIT_LIMIT),
                        policy->context->now) ||
        !shard_is_connected(policy_home(policy)))
        return false;
    kind = hf_wire_kind(exchange->request);
    if (kind == HF_REQUEST_COUNT ||
        (hf_request_rows[kind].priority == HF_PRIORITY_URGENT &&
         hf_request_rows[kind].sender != HF_SENDER_PERSON))
        return false;
    policy->is_round_wanted |= policy->began_at.ns < asked_at.ns;
    return true;
}

enum hf_err policy_check_fresh(const struct policy *policy,
                               struct hf_error *error)
{
    struct hf_time now = policy->context->now;

    if (shard_check_contact(policy_home(policy), now, error))
        return error->code;
    if (policy->context->is_on_etcd &&
        (policy->last_error.code ||
         hf_time_reached(hf_time_add(policy->read_at, FRESH_LIMIT), now)))
        return hf_error_set(
            error, HF_ERR_SUSPENDED,
            "this arbiter does not know that class, but its policy may be "
            "outdated (%s); check the name, or ask another arbiter",
            policy->last_error.code ? policy->last_error.text : "etcd is slow");
    return HF_ERR_OK;
}

enum hf_err policy_require(const struct policy *policy, struct hf_error *error)
{
    const struct hf_store_checks *checks;

    if (policy->current.version)
        return HF_ERR_OK;
    checks = shard_traits(policy_home(policy))->checks;
    if (policy->last_error.code)
        *error = policy->last_error;
    else if (!policy->checked_at.ns)
        (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "cannot read the policy: etcd has not answered yet");
    else if (checks && checks->failed[0])
        (void)hf_error_set(error, HF_ERR_SEALED, "sealed: failed check %s",
                           checks->failed);
    else
        (void)hf_error_set(
            error, HF_ERR_SEALED,
            "sealed: the store has no epoch record or no "
            "policy; " HF_EMPTY_CLUSTER_ADVICE
            "NAME; if only the policy is missing, run lockctl policy apply");
    return error->code;
}
