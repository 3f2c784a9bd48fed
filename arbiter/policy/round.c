/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A "round" reads the policy from the store and, if necessary, writes it;
 * docs/internals/policy.md has the steps. In the store, the rules are split
 * into several records, the "parts". One more record, the "head", describes the
 * last change.
 *
 * Before an apply writes changed classes, it announces them with a "barrier" in
 * each cluster, which stops grants in those classes until the new policy is
 * written (announce.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/fields.h"
#include "arbiter/policy/announce.h"
#include "arbiter/policy/proposal.h"
#include "arbiter/policy/state_file.h"
#include "core/record.h"

#define ROUND_EVERY hf_duration_ms(1000)
/* If a "policy apply" has written its barrier, but after this time has still
 * not written its policy, we assume that its arbiter has died. */
#define BARRIER_LIMIT hf_duration_ms(20000)

static enum hf_err encode_document(struct policy *policy,
                                   const struct policy_document *document,
                                   struct hf_error *error)
{
    enum hf_err err;

    hf_buf_reset(&policy->text);
    err = hf_field_encode(policy_document_fields, document, &policy->text);
    if (err == HF_ERR_USAGE)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the policy has more than %d bytes; remove classes "
                            "or persons",
                            POLICY_BYTES_MAX);
    return err ? policy_no_memory(error) : HF_ERR_OK;
}

static void send_txn(struct policy *policy, int stage, size_t action_count)
{
    bool writes = stage == POLICY_WRITE || stage == POLICY_APPEND;

    hf_store_request_clear(&policy->request);
    policy->branches[0] = (struct hf_branch){.conditions = &policy->condition,
                                             .condition_count = writes,
                                             .then = policy->actions,
                                             .then_count = action_count};
    policy->request = (struct hf_store_request){.kind = HF_STORE_TXN,
                                                .branches = policy->branches,
                                                .branch_count = 1,
                                                .by_operator = writes};
    if (stage == POLICY_APPEND) {
        policy->branches[1] = policy->branches[0];
        policy->branches[1].then = policy->log_actions;
        policy->branches[1].then_count = policy->log_action_count;
        policy->request.branch_count = 2;
    }
    if (writes)
        policy->request.expect = policy->identity;
    policy->stage = stage;
    hf_service_submit_direct(policy_home(policy)->service, &policy->request,
                             policy->context->now);
}

static void read_head(struct policy *policy)
{
    policy->actions[0] = (struct hf_action){
        .kind = HF_DO_GET, .key = hf_bytes_of(HF_POLICY_HEAD_PATH)};
    send_txn(policy, POLICY_HEAD, 1);
}

static void read_revocations(struct policy *policy)
{
    revocations_prepare_read(policy->revocations, policy->actions);
    send_txn(policy, POLICY_REVOCATIONS, REVOCATIONS_READ_ACTIONS);
}

static void read_parts(struct policy *policy)
{
    policy->actions[0] = (struct hf_action){.kind = HF_DO_RANGE,
                                            .key = hf_bytes_of(HF_POLICY_PATH),
                                            .value = hf_bytes_of(""),
                                            .limit = POLICY_PARTS_MAX + 1};
    send_txn(policy, POLICY_PARTS, 1);
}

/* End the current round, and complete the request that it has handled, if any.
 * `error` is NULL on success. */
static void finish_round(struct policy *policy, const struct hf_error *error)
{
    struct hf_request *request = policy->serving;

    if (error && error->code == HF_ERR_DAMAGED &&
        policy->last_error.code != HF_ERR_DAMAGED)
        context_log(policy->context, ARBITER_ERROR, "%s", error->text);
    if (!request || !error)
        policy->last_error = error ? *error : (struct hf_error){0};
    policy_document_clear(&policy->next);
    policy->checked_at = policy->began_at;
    if (!error)
        policy->read_at = policy->began_at;
    policy->stage = POLICY_IDLE;
    policy->serving = NULL;
    if (request == &policy->reload && error)
        context_log(policy->context, ARBITER_ERROR, "kept the old classes: %s",
                    error->text);
    if (!request || request == &policy->reload)
        return;
    request->answer = error ? HF_ANSWER_FAILED : HF_ANSWER_DONE;
    if (error)
        request->error = *error;
    if (error && request->kind == HF_REQUEST_REVOKE)
        (void)hf_error_wrap(&request->error,
                            "it is revoked only at this arbiter so far, which "
                            "goes on trying to store that");
    /*
     * An EPOCH_ADVANCE raises the epoch, which may be needed to make the store
     * usable again after a loss of data. So submit the request to its shard
     * even if reading or writing the policy has failed. The exception is a
     * request with a `name`: it initializes a new cluster, which needs a stored
     * policy.
     */
    if (request->kind == HF_REQUEST_EPOCH_ADVANCE &&
        (!error || !request->in.advance.name[0]))
        hf_request_push(&policy->to_submit, request);
    else
        hf_request_push(&policy->answered, request);
}

/* Encode the head record. It says who has changed what, for the audit trail. */
static enum hf_err encode_head(struct policy *policy, uint64_t version,
                               const struct hf_policy_out *changes)
{
    struct hf_policy_head head = {.version = version,
                                  .at_ms = policy->context->wall.ns / 1000000};
    size_t size = 0;

    snprintf(head.by, sizeof(head.by), "%s",
             policy->serving ? policy->serving->caller.identity : "arbiter");
    for (size_t i = 0; i < changes->count && size < sizeof(head.what); i++) {
        const struct hf_policy_change *change = &changes->items[i];

        size += (size_t)snprintf(head.what + size, sizeof(head.what) - size,
                                 "%s%s %s%s%s: %s", i ? "; " : "", change->kind,
                                 change->name, change->field[0] ? " " : "",
                                 change->field, change->after);
    }
    if (size >= sizeof(head.what))
        memcpy(head.what + sizeof(head.what) - sizeof("..."), "...", 3);
    hf_buf_reset(&policy->head);
    return hf_field_encode(hf_policy_head_fields, &head, &policy->head);
}

/* Write the encoded head, on condition that the stored head is unchanged. With
 * `has_parts`, write the encoded document too. */
static void send_write(struct policy *policy, int stage, bool has_parts)
{
    const struct hf_buf *text = &policy->text;
    size_t part_count = has_parts ? POLICY_PARTS_MAX : 0;

    for (size_t i = 0; i < part_count; i++) {
        size_t at = MIN(i * HF_STORE_VALUE_BYTES_MAX, text->size);
        size_t size = MIN(text->size - at, HF_STORE_VALUE_BYTES_MAX);

        snprintf(policy->paths[i], POLICY_PATH_SIZE,
                 HF_POLICY_PATH "part-%02zu", i);
        policy->actions[i] =
            (struct hf_action){.kind = size ? HF_DO_PUT : HF_DO_DELETE,
                               .key = hf_bytes_of(policy->paths[i]),
                               .value = {text->data + at, size}};
    }
    policy->actions[part_count] =
        (struct hf_action){.kind = HF_DO_PUT,
                           .key = hf_bytes_of(HF_POLICY_HEAD_PATH),
                           .value = {policy->head.data, policy->head.size}};
    policy->condition = (struct hf_condition){
        .kind = policy->head_revision ? HF_IF_UNCHANGED : HF_IF_ABSENT,
        .key = hf_bytes_of(HF_POLICY_HEAD_PATH),
        .revision = policy->head_revision};
    send_txn(policy, stage, part_count + 1);
}

static enum hf_err write_policy(struct policy *policy,
                                const struct policy_document *document,
                                struct hf_error *error)
{
    struct hf_policy_out changes = {0};
    bool is_encoded =
        policy_document_compare(&policy->stored, document, &changes) &&
        !encode_head(policy, document->version, &changes);

    free(changes.items);
    if (!is_encoded)
        return policy_no_memory(error);
    send_write(policy, POLICY_WRITE, true);
    return HF_ERR_OK;
}

/* Append one record to the log of revocations. The stored rules stay as they
 * are. Their document is written only if the store has none,
 * because a head must not exist without it. */
static enum hf_err append_revocations(struct policy *policy,
                                      struct hf_error *error)
{
    bool has_parts = !policy->head_revision;
    struct hf_policy_out changes = {0};
    bool is_encoded;

    if (has_parts && encode_document(policy, &policy->stored, error))
        return error->code;
    policy->log_action_count = revocations_prepare_write(
        policy->revocations, policy->log_actions, &changes);
    is_encoded = policy->log_action_count &&
                 !encode_head(policy, policy->stored.version, &changes);
    free(changes.items);
    if (!is_encoded)
        return policy_no_memory(error);
    policy->head_hash = HEAD_UNREAD;
    send_write(policy, POLICY_APPEND, has_parts);
    return HF_ERR_OK;
}

/* Does the store lack the version of the rules that is in force here? */
static bool is_store_behind(const struct policy *policy)
{
    return policy->current.at_ms != policy->stored.at_ms;
}

/*
 * A "policy apply" has announced its change with a barrier (announce.h), which
 * blocks grants in the changed classes. But it has not written its policy
 * within BARRIER_LIMIT. So write the current rules again, with a later time
 * than the barrier's, to let keys of these classes be granted again.
 *
 * The "policy apply" may still be running, and may write its policy at the same
 * time. Both writes are a compare-and-swap on the head record, so only one of
 * them succeeds.
 */
static enum hf_err overtake_barrier(struct policy *policy,
                                    struct hf_error *error)
{
    if (policy_document_copy(&policy->current, &policy->next, error))
        return error->code;
    policy->next.at_ms = policy->barrier_ms + 1;
    if (encode_document(policy, &policy->next, error))
        return error->code;
    return write_policy(policy, &policy->next, error);
}

static bool has_stale_barrier(const struct policy *policy)
{
    return policy->current.version &&
           policy->barrier_ms > policy->current.at_ms &&
           hf_time_reached(policy->barrier_expires, policy->context->now);
}

static enum hf_err begin_announcement(struct policy *policy, bool is_dry,
                                      struct hf_error *error)
{
    policy->announcement =
        announcement_new(policy->context, policy->shards, &policy->current,
                         &policy->next, is_dry);
    if (!policy->announcement)
        return policy_no_memory(error);
    policy->stage = POLICY_ANNOUNCE;
    return HF_ERR_OK;
}

static void continue_announcement(struct policy *policy)
{
    struct hf_error error;

    if (!announcement_step(policy->announcement, &error))
        return;
    if (error.code && announcement_has_barrier(policy->announcement)) {
        policy->barrier_ms = MAX(policy->barrier_ms, policy->next.at_ms);
        policy->barrier_expires = policy->context->now;
        policy->is_round_wanted = true;
    }
    announcement_free(policy->announcement);
    policy->announcement = NULL;
    if (!error.code && policy->serving->in.policy.dry_run)
        finish_round(policy, NULL);
    else if (error.code || encode_document(policy, &policy->next, &error) ||
             write_policy(policy, &policy->next, &error))
        finish_round(policy, &error);
}

/* Build policy->next from the files of the request that is being served. An
 * apply gets the differences as its answer. */
static enum hf_err propose(struct policy *policy, bool *has_changes,
                           struct hf_error *error)
{
    struct hf_request *request = policy->serving;
    bool is_reload = request == &policy->reload;
    const struct proposal proposal = {.by = request->caller.identity,
                                      .sent = proposal_sent_with(request),
                                      .is_start = is_reload &&
                                                  policy->is_reload_of_start};
    struct hf_policy_out out = {0};
    enum hf_err err =
        proposal_prepare(policy, proposal, &policy->next, &out, error);

    *has_changes = out.count > 0;
    if (!policy_is_apply(request)) {
        free(out.items);
        return err;
    }
    hf_request_clear(request);
    request->out.policy = out;
    return err || is_reload
               ? err
               : proposal_check(policy, policy_home(policy), request, error);
}

/* The stored policy has been read. Decide whether the round announces a change,
 * writes the policy, or is finished. */
static enum hf_err decide_after_read(struct policy *policy,
                                     struct hf_error *error)
{
    const struct policy_document *document = &policy->current;
    struct hf_request *request = policy->serving;
    bool applies = policy_is_apply(request);
    bool is_dry = applies && request->in.policy.dry_run;
    bool has_changes = false;
    enum hf_err err;

    policy_document_clear(&policy->next);
    if ((applies || (request && request->kind == HF_REQUEST_EPOCH_ADVANCE &&
                     !document->version)) &&
        propose(policy, &has_changes, error))
        return error->code;
    if (has_changes)
        document = &policy->next;
    else
        policy_document_clear(&policy->next);
    /* The report must arrive even if a class with such lines is in use. */
    if (is_dry && request->out.policy.objection_count &&
        !request->in.policy.force) {
        finish_round(policy, NULL);
        return HF_ERR_OK;
    }
    if (applies && document == &policy->next && policy->current.version) {
        if (encode_document(policy, document, error))
            return error->code;
        return begin_announcement(policy, is_dry, error);
    }
    if (!request && has_stale_barrier(policy))
        return overtake_barrier(policy, error);
    if (document == &policy->next || is_store_behind(policy)) {
        err = encode_document(policy, document, error);
        if (err)
            return err;
        if (!is_dry)
            return write_policy(policy, document, error);
    }
    finish_round(policy, NULL);
    return HF_ERR_OK;
}

/* Everything has been read. Store the revocations that the store lacks, and
 * then go on to the rules. */
static enum hf_err store_revocations(struct policy *policy,
                                     struct hf_error *error)
{
    struct hf_request *request = policy->serving;

    /* The round may have found an enrollment that was unknown until now. */
    if (request && request->kind == HF_REQUEST_REVOKE) {
        policy_cover_enrollment(policy, &request->out.revocation);
        if (policy_add_revocation(policy, &request->out.revocation, error))
            return error->code;
    }
    if (!revocations_has_unstored(policy->revocations) ||
        (policy_is_apply(request) && request->in.policy.dry_run))
        return decide_after_read(policy, error);
    /*
     * A periodic round, which handles no request, does not bring the store up
     * to date while a request is queued. That request may be a revocation,
     * which is already in force in memory. If this round stored the revocation,
     * the head record would name the arbiter as the author, and not the
     * request's sender.
     */
    if (request || !policy->waiting.first)
        return append_revocations(policy, error);
    finish_round(policy, NULL);
    return HF_ERR_OK;
}

static uint64_t hash_of(const struct hf_action_result *found)
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE] = {0};

    return found->record_count ? hf_siphash(key, found->records->value.data,
                                            found->records->value.size)
                               : 0;
}

/*
 * Decode the stored policy from the records that were read. On etcd, also put
 * the stored rules into force if they are newer than the current rules. The
 * first record is the head, because its path sorts first.
 */
static enum hf_err handle_parts(struct policy *policy,
                                const struct hf_action_result *found,
                                struct hf_error *error)
{
    struct policy_document stored = {0};
    struct policy_document copy = {0};

    hf_buf_reset(&policy->text);
    for (size_t i = 1; i < found->record_count; i++)
        (void)hf_buf_add(&policy->text, found->records[i].value.data,
                         found->records[i].value.size);
    if (found->record_count &&
        policy_document_decode(&policy->text, &stored, error))
        return hf_error_wrap(error, "the policy in the store is damaged or too "
                                    "new; see arbiter(8)");
    policy_document_clear(&policy->stored);
    policy->stored = stored;
    if (policy->context->is_on_etcd && stored.at_ms > policy->current.at_ms) {
        if (policy_document_decode(&policy->text, &copy, error))
            return error->code;
        proposal_note_stale_files(policy, &copy);
        policy_install(policy, &copy);
    }
    /* If the arbiter has its own database, its class files always override the
     * stored policy. So if the two policies differ, make the current version
     * higher than the stored version. The current version can be too low if,
     * for example, the state file was lost and versions began again at 1. */
    if (stored.at_ms != policy->current.at_ms &&
        stored.version >= policy->current.version &&
        !policy->context->is_on_etcd) {
        policy->current.version = stored.version + 1;
        policy->is_unsaved = true;
    }
    /* If the head has changed meanwhile, the log may have too. */
    if (hash_of(found) == policy->new_head_hash)
        policy->head_hash = policy->new_head_hash;
    return HF_ERR_OK;
}

static enum hf_err handle_head(struct policy *policy,
                               const struct hf_action_result *found,
                               struct hf_error *error)
{
    /* A write is conditional on this revision, so it fails if anything changes
     * during the reads that follow. */
    policy->identity = policy->request.identity;
    policy->head_revision = found->record_count ? found->records->changed : 0;
    policy->new_head_hash = hash_of(found);
    if (policy->new_head_hash == policy->head_hash)
        return store_revocations(policy, error);
    policy->head_hash = HEAD_UNREAD;
    read_revocations(policy);
    return HF_ERR_OK;
}

/* The revocations are read before the rules, because a new arbiter begins to
 * grant as soon as it has rules. */
static enum hf_err handle_revocations(struct policy *policy,
                                      const struct hf_action_result *found,
                                      struct hf_error *error)
{
    bool has_more;

    if (revocations_handle_read(policy->revocations, found, &has_more, error))
        return error->code;
    if (has_more)
        read_revocations(policy);
    else
        read_parts(policy);
    return HF_ERR_OK;
}

/* An apply has written policy->next. */
static void note_source(struct policy *policy)
{
    if (proposal_sent_with(policy->serving))
        proposal_note_stale_files(policy, &policy->next);
    else
        policy->has_stale_files = false;
}

static enum hf_err handle_answer(struct policy *policy, struct hf_error *error)
{
    const struct hf_store_request *answer = &policy->request;
    const struct hf_action_result *found = policy->branches[0].results;

    if (answer->outcome == HF_OUTCOME_FAILED ||
        answer->outcome == HF_OUTCOME_UNKNOWN) {
        *error = answer->error;
        if (policy->stage != POLICY_WRITE && policy->stage != POLICY_APPEND)
            return hf_error_wrap(error, "cannot read the policy");
        if (answer->outcome == HF_OUTCOME_FAILED)
            return hf_error_wrap(error, "cannot write the policy");
        return hf_error_wrap(error, "the policy may or may not have been "
                                    "written, so run this again");
    }
    if (answer->outcome == HF_OUTCOME_REFUSED || !policy->branches[0].held) {
        /* Another writer was faster, so start the round again. */
        read_head(policy);
        return HF_ERR_OK;
    }
    if (policy->stage == POLICY_WRITE) {
        if (policy_is_apply(policy->serving) && policy->next.version)
            note_source(policy);
        if (policy->next.at_ms > policy->current.at_ms)
            policy_install(policy, &policy->next);
        finish_round(policy, NULL);
        return HF_ERR_OK;
    }
    if (policy->stage == POLICY_APPEND) {
        read_head(policy);
        return HF_ERR_OK;
    }
    if (policy->stage == POLICY_HEAD)
        return handle_head(policy, found, error);
    if (policy->stage == POLICY_REVOCATIONS)
        return handle_revocations(policy, found, error);
    if (handle_parts(policy, found, error))
        return error->code;
    return store_revocations(policy, error);
}

/* Check the shards for a new barrier. A barrier means that a new policy has
 * been written or is about to be, so we read the policy at once. */
static void note_barriers(struct policy *policy)
{
    for (size_t i = 0; i < policy->shards->count; i++) {
        int64_t at_ms = hf_service_barrier(policy->shards->at[i].service).at_ms;

        if (at_ms <= policy->barrier_ms)
            continue;
        policy->barrier_ms = at_ms;
        policy->barrier_expires =
            hf_time_add(policy->context->now, BARRIER_LIMIT);
        policy->is_round_wanted |= at_ms > policy->current.at_ms;
    }
}

/* Return the request for the next round to handle, or NULL if there is none. */
static struct hf_request *next_request(struct policy *policy)
{
    if (!policy->wants_reload)
        return hf_request_remove(&policy->waiting, policy->waiting.first);
    policy->wants_reload = false;
    policy->reload.kind = HF_REQUEST_POLICY_APPLY;
    policy->reload.caller.identity = "arbiter";
    return &policy->reload;
}

struct hf_time policy_tick(struct policy *policy)
{
    struct hf_error error;
    struct hf_time due;

    note_barriers(policy);
    if (policy->stage != POLICY_IDLE && policy->stage != POLICY_ANNOUNCE &&
        !hf_service_has_direct(policy_home(policy)->service) &&
        handle_answer(policy, &error))
        finish_round(policy, &error);
    if (policy->stage == POLICY_ANNOUNCE)
        continue_announcement(policy);
    state_file_save(policy, !policy->context->is_on_etcd);
    if (policy->stage != POLICY_IDLE)
        return HF_TIME_NEVER; /* the store's answer will wake the loop */
    due = hf_time_add(policy->began_at, ROUND_EVERY);
    if (!policy->waiting.first && policy->began_at.ns &&
        !hf_time_reached(due, policy->context->now) && !policy->is_round_wanted)
        return due;
    policy->is_round_wanted = false;
    policy->began_at = policy->context->now;
    policy->serving = next_request(policy);
    read_head(policy);
    return policy->context->now;
}
