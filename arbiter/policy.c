/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/fields.h"
#include "arbiter/arbiter.h"
#include "arbiter/paths.h"
#include "arbiter/store.h"
#include "base/file.h"
#include "core/record.h"

#define EVERY hf_span_ms(1000)
/* Less than a request may queue (admission.c). */
#define AWAIT_LIMIT hf_span_ms(4000)

/* The first cluster of the coord tier has the policy. Both lists are sorted. */
static struct hf_service *home(const struct arbiter *arbiter)
{
    for (size_t i = 0; i < arbiter->shard_count; i++) {
        const struct hf_map_config *config = &arbiter->shards[i].config;

        if (hf_map_lists(config->map.coord, config->name))
            return arbiter->shards[i].service;
    }
    return arbiter->shards->service;
}

static enum hf_err no_memory(struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the policy");
}

/* ---- the state file ------------------------------------------------------ */

static void *write_file(void *data)
{
    struct arbiter_policy *policy = data;

    policy->errnum = hf_file_write(AT_FDCWD, policy->path, &policy->saving,
                                   0600, HF_FILE_DURABLE);
    return NULL;
}

/* A slow disk must delay no renewal, so a thread writes, unless `waits`. */
static void save(struct arbiter_policy *policy, bool waits)
{
    struct policy_document copy = policy->current;

    if (policy->has_writer &&
        (waits ? pthread_join(policy->writer, NULL)
               : pthread_tryjoin_np(policy->writer, NULL)))
        return;
    policy->has_writer = false;
    if (policy->is_unsaved && policy->path[0]) {
        copy.ttl_max_ms = policy->ttl_max_ms;
        hf_buf_reset(&policy->saving);
        (void)hf_field_encode(policy_document_fields, &copy, &policy->saving);
        policy->has_writer = !waits && !pthread_create(&policy->writer, NULL,
                                                       write_file, policy);
        if (!policy->has_writer)
            (void)write_file(policy);
    }
    policy->is_unsaved = false;
    if (policy->has_writer || !policy->errnum)
        return;
    arbiter_log(ARBITER_WARNING,
                "cannot write %s: %s; a restore of the store may bring back an "
                "older policy, and revoked hosts",
                policy->path, strerror(policy->errnum));
    policy->errnum = 0;
}

static enum hf_err load(struct arbiter_policy *policy,
                        const struct arbiter_options *options,
                        struct hf_error *error)
{
    const char *folder = options->etcd_state;
    const char *path = policy->path;
    char database[PATH_MAX];
    char former[PATH_MAX];
    int errnum;

    if (arbiter_cluster(options)) {
        if (!folder || !*folder)
            return HF_ERR_OK;
        snprintf(policy->path, PATH_MAX, "%s/policy.json", folder);
    } else if (arbiter_database(options, database, error)) {
        return error->code;
    } else {
        snprintf(policy->path, PATH_MAX, "%.4080s.policy", database);
    }
    errnum = hf_file_read(AT_FDCWD, path, &policy->saving);
    /* An arbiter that moves to etcd keeps its CA, so also its revocations. */
    if (errnum == ENOENT && arbiter_cluster(options)) {
        snprintf(former, PATH_MAX, "%s/lock.db.policy", folder);
        path = former;
        errnum = hf_file_read(AT_FDCWD, path, &policy->saving);
    }
    if (errnum == ENOENT || errnum == ENOTDIR)
        return HF_ERR_OK;
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot read %s", path);
    if (policy_document_decode(&policy->saving, &policy->current, error))
        return hf_error_wrap(error,
                             "%s is damaged or too new; you can remove it if "
                             "the store has lost no data",
                             path);
    if (path == former) { /* its rules were never applied to this store */
        policy->current.version = 0;
        policy->current.at_ms = 0;
    }
    return HF_ERR_OK;
}

/* ---- what is in force ---------------------------------------------------- */

/* Give the core the classes of `current`. */
static void publish(struct arbiter *arbiter)
{
    struct arbiter_policy *policy = &arbiter->policy;
    const struct policy_document *current = &policy->current;

    for (size_t i = 0; i < current->class_count; i++) {
        arbiter->classes.list[i] = &current->classes[i];
        policy->ttl_max_ms =
            MAX(policy->ttl_max_ms, current->classes[i].ttl_max_ms);
    }
    arbiter->classes.known.count = current->class_count;
}

/* Move all but the revocations of `from` into force, and clear it. */
static void install(struct arbiter *arbiter, struct policy_document *from)
{
    struct policy_document *current = &arbiter->policy.current;
    struct policy_document old = *current;

    *current = *from;
    current->revocations = old.revocations;
    current->revocation_count = old.revocation_count;
    old.revocations = from->revocations;
    *from = old;
    policy_document_clear(from);
    publish(arbiter);
    arbiter->policy.is_unsaved = true;
    if (!arbiter->server)
        return; /* the store may still turn out to belong to somebody else */
    /* An arbiter with its own database waits for the disk anyway, and must have
     * saved a longer TTL before it grants one. */
    save(&arbiter->policy, !arbiter->has_cluster);
    arbiter_log(ARBITER_NOTICE, "policy %" PRIu64 " of %s is in force",
                current->version, current->by);
}

static enum hf_err revoke_all(struct arbiter *arbiter,
                              const struct hf_revocation *list, size_t count,
                              struct hf_error *error)
{
    int changed = policy_document_revoke(&arbiter->policy.current, list, count);

    if (changed > 0) {
        arbiter->policy.is_unsaved = true;
        arbiter_dismiss_revoked(arbiter);
    }
    return changed < 0 ? no_memory(error) : HF_ERR_OK;
}

static enum hf_err encode(struct arbiter_policy *policy,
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
    return err ? no_memory(error) : HF_ERR_OK;
}

/* Make `next` the successor of `current`, from the files. The caller frees
 * out->items, and clears `next`. */
static enum hf_err prepare(struct arbiter *arbiter, const char *by,
                           struct policy_document *next,
                           struct hf_policy_out *out, struct hf_error *error)
{
    const struct policy_document *current = &arbiter->policy.current;
    /* The rules of version 0 are only a guess. */
    const struct policy_document none = {.revocations = current->revocations,
                                         .revocation_count =
                                             current->revocation_count};

    if (policy_document_read(arbiter->sys, arbiter->options, next, error))
        return error->code;
    next->version = current->version + 1;
    next->at_ms =
        MAX(arbiter->sys->wall(arbiter->sys).ns / 1000000, current->at_ms + 1);
    snprintf(next->by, sizeof(next->by), "%s", by);
    if (policy_document_revoke(next, current->revocations,
                               current->revocation_count) < 0 ||
        !policy_document_compare(current->version ? current : &none, next, out))
        return no_memory(error);
    out->version = out->count ? next->version : current->version;
    return HF_ERR_OK;
}

enum hf_err arbiter_policy_reload(struct arbiter *arbiter,
                                  struct hf_error *error)
{
    struct policy_document next = {0};
    struct hf_policy_out out = {0};
    enum hf_err err = prepare(arbiter, "arbiter", &next, &out, error);

    if (!err && out.count) {
        install(arbiter, &next);
        arbiter->policy.is_wanted = true;
    }
    policy_document_clear(&next);
    free(out.items);
    return err;
}

enum hf_err arbiter_policy_open(struct arbiter *arbiter, int64_t *ttl_max_ms,
                                struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
    struct policy_document *current = &policy->current;
    enum hf_err err;

    hf_buf_init(&policy->text, POLICY_BYTES_MAX);
    hf_buf_init(&policy->head, HF_STORE_VALUE_BYTES_MAX);
    hf_buf_init(&policy->saving, HF_FIELD_BYTES_MAX);
    hf_classes_init(&arbiter->classes, arbiter->sys, NULL);
    err = load(policy, arbiter->options, error);
    *ttl_max_ms = current->ttl_max_ms;
    current->ttl_max_ms = 0;
    if (!err && !arbiter->has_cluster)
        err = arbiter_policy_reload(arbiter, error);
    /* Or a bad file would cost all jobs their locks at the next restart. */
    if (err == HF_ERR_CONFIG && current->version) {
        arbiter_log(ARBITER_ERROR, "kept the old classes: %s", error->text);
        err = HF_ERR_OK;
    }
    /* Until there is a policy, the files say which keys are hidden. */
    if (!err && !current->classes)
        err = policy_document_read(arbiter->sys, arbiter->options, current,
                                   error);
    publish(arbiter);
    policy->is_unsaved |= current->version && *ttl_max_ms != policy->ttl_max_ms;
    *ttl_max_ms = MAX(*ttl_max_ms, policy->ttl_max_ms);
    return err;
}

/* ---- a round ------------------------------------------------------------- */

static void send(struct arbiter *arbiter, int stage, size_t action_count)
{
    struct arbiter_policy *policy = &arbiter->policy;
    bool writes = stage == POLICY_WRITE;

    hf_store_request_clear(&policy->request);
    policy->branch = (struct hf_branch){.conditions = &policy->condition,
                                        .condition_count = writes,
                                        .then = policy->actions,
                                        .then_count = action_count};
    policy->request = (struct hf_store_request){.kind = HF_STORE_TXN,
                                                .branches = &policy->branch,
                                                .branch_count = 1,
                                                .by_operator = writes};
    if (writes)
        policy->request.expect = policy->identity;
    policy->stage = stage;
    hf_service_aside(home(arbiter), &policy->request, arbiter->now);
}

static void read_head(struct arbiter *arbiter)
{
    arbiter->policy.actions[0] = (struct hf_action){
        .kind = HF_DO_GET, .key = hf_bytes_of(HF_POLICY_HEAD_PATH)};
    send(arbiter, POLICY_HEAD, 1);
}

/* `error` is NULL if all went well. */
static void finish(struct arbiter *arbiter, const struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
    struct hf_request *request = policy->serving;

    if (error && error->code == HF_ERR_DAMAGED &&
        policy->trouble.code != HF_ERR_DAMAGED)
        arbiter_log(ARBITER_ERROR, "%s", error->text);
    if (!request || !error)
        policy->trouble = error ? *error : (struct hf_error){0};
    policy_document_clear(&policy->next);
    policy->checked_at = policy->began_at;
    policy->stage = POLICY_IDLE;
    policy->serving = NULL;
    if (!request)
        return;
    request->answer = error ? HF_ANSWER_FAILED : HF_ANSWER_DONE;
    if (error)
        request->error = *error;
    if (error && request->kind == HF_REQUEST_REVOKE)
        (void)hf_error_wrap(&request->error,
                            "it is revoked only at this arbiter so far, which "
                            "goes on trying to store that");
    /* Only the first epoch needs the policy; nothing else may keep a sealed
     * store closed. */
    arbiter_resume(arbiter, request,
                   request->kind == HF_REQUEST_EPOCH_ADVANCE &&
                       (!error || !request->in.advance.name[0]));
}

/* The head says who has changed what, for the audit trail. */
static enum hf_err encode_head(struct arbiter *arbiter,
                               const struct policy_document *document)
{
    struct arbiter_policy *policy = &arbiter->policy;
    struct hf_policy_head head = {.version = document->version,
                                  .at_ms = arbiter->wall.ns / 1000000};
    struct hf_policy_out out = {0};
    bool is_whole = policy_document_compare(&policy->stored, document, &out);
    size_t size = 0;

    snprintf(head.by, sizeof(head.by), "%s",
             policy->serving ? policy->serving->caller.identity : "arbiter");
    for (size_t i = 0; i < out.count && size < sizeof(head.what); i++) {
        const struct hf_policy_change *change = &out.items[i];

        size += (size_t)snprintf(head.what + size, sizeof(head.what) - size,
                                 "%s%s %s%s%s: %s", i ? "; " : "", change->kind,
                                 change->name, change->field[0] ? " " : "",
                                 change->field, change->after);
    }
    if (size >= sizeof(head.what))
        memcpy(head.what + sizeof(head.what) - sizeof("..."), "...", 3);
    free(out.items);
    hf_buf_reset(&policy->head);
    return is_whole
               ? hf_field_encode(hf_policy_head_fields, &head, &policy->head)
               : HF_ERR_NOMEM;
}

static enum hf_err write_all(struct arbiter *arbiter,
                             const struct policy_document *document,
                             struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
    const struct hf_buf *text = &policy->text;

    if (encode_head(arbiter, document))
        return no_memory(error);
    for (size_t i = 0; i < POLICY_PARTS_MAX; i++) {
        size_t at = MIN(i * HF_STORE_VALUE_BYTES_MAX, text->size);
        size_t size = MIN(text->size - at, HF_STORE_VALUE_BYTES_MAX);

        snprintf(policy->paths[i], POLICY_PATH_SIZE,
                 HF_POLICY_PATH "part-%02zu", i);
        policy->actions[i] =
            (struct hf_action){.kind = size ? HF_DO_PUT : HF_DO_DELETE,
                               .key = hf_bytes_of(policy->paths[i]),
                               .value = {text->data + at, size}};
    }
    policy->actions[POLICY_PARTS_MAX] =
        (struct hf_action){.kind = HF_DO_PUT,
                           .key = hf_bytes_of(HF_POLICY_HEAD_PATH),
                           .value = {policy->head.data, policy->head.size}};
    policy->condition = (struct hf_condition){
        .kind = policy->head_revision ? HF_IF_UNCHANGED : HF_IF_ABSENT,
        .key = hf_bytes_of(HF_POLICY_HEAD_PATH),
        .revision = policy->head_revision};
    send(arbiter, POLICY_WRITE, POLICY_PARTS_MAX + 1);
    return HF_ERR_OK;
}

/* Does the store lack something that is in force here? */
static bool is_behind(const struct arbiter_policy *policy)
{
    const struct policy_document *current = &policy->current;

    for (size_t i = 0; i < current->revocation_count; i++) {
        const struct hf_revocation *stored = policy_document_revocation(
            &policy->stored, current->revocations[i].identity);

        if (!stored || stored->at_ms < current->revocations[i].at_ms)
            return true;
    }
    return current->at_ms != policy->stored.at_ms;
}

/* The store was read: write to it, or finish. */
static enum hf_err decide(struct arbiter *arbiter, struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
    const struct policy_document *document = &policy->current;
    struct hf_request *request = policy->serving;
    bool applies = request && request->kind == HF_REQUEST_POLICY_APPLY;
    bool is_dry = applies && request->in.policy.dry_run;
    struct hf_policy_out out = {0};
    enum hf_err err = HF_ERR_OK;

    policy_document_clear(&policy->next);
    if (applies || (request && request->kind == HF_REQUEST_EPOCH_ADVANCE &&
                    !document->version))
        err = prepare(arbiter, request->caller.identity, &policy->next, &out,
                      error);
    if (out.count)
        document = &policy->next;
    else
        policy_document_clear(&policy->next);
    if (applies) {
        hf_request_clear(request);
        request->out.policy = out;
    } else {
        free(out.items);
    }
    if (err)
        return err;
    /* A revocation that waits for its round is written in its sender's name. */
    if (document == &policy->next ||
        (is_behind(policy) && (request || !policy->asked.first))) {
        err = encode(policy, document, error);
        if (err || !is_dry)
            return err ? err : write_all(arbiter, document, error);
    }
    finish(arbiter, NULL);
    return HF_ERR_OK;
}

static uint64_t hash_of(const struct hf_action_result *found)
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE] = {0};

    return found->record_count ? hf_siphash(key, found->records->value.data,
                                            found->records->value.size)
                               : 0;
}

/* The head comes first, since its path is the lowest. */
static enum hf_err take_parts(struct arbiter *arbiter,
                              const struct hf_action_result *found,
                              struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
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
    policy->head_hash = 1; /* of no head: after an error, read all again */
    if (revoke_all(arbiter, stored.revocations, stored.revocation_count, error))
        return error->code;
    if (arbiter->has_cluster && stored.at_ms > policy->current.at_ms) {
        if (policy_document_decode(&policy->text, &copy, error))
            return error->code;
        install(arbiter, &copy);
    }
    /* With its own database the files count, also without the state file. */
    if (stored.at_ms != policy->current.at_ms &&
        stored.version >= policy->current.version && !arbiter->has_cluster) {
        policy->current.version = stored.version + 1;
        policy->is_unsaved = true;
    }
    policy->head_hash = hash_of(found);
    return HF_ERR_OK;
}

static enum hf_err take_answer(struct arbiter *arbiter, struct hf_error *error)
{
    struct arbiter_policy *policy = &arbiter->policy;
    const struct hf_store_request *answer = &policy->request;
    const struct hf_action_result *found = policy->branch.results;

    if (answer->outcome == HF_OUTCOME_FAILED ||
        answer->outcome == HF_OUTCOME_UNKNOWN) {
        *error = answer->error;
        return hf_error_wrap(error, "%s",
                             policy->stage != POLICY_WRITE
                                 ? "cannot read the policy"
                             : answer->outcome == HF_OUTCOME_FAILED
                                 ? "cannot write the policy"
                                 : "the policy may or may not have been "
                                   "written, so run this again");
    }
    if (answer->outcome == HF_OUTCOME_REFUSED || !policy->branch.held) {
        read_head(arbiter); /* somebody else was quicker */
        return HF_ERR_OK;
    }
    if (policy->stage == POLICY_WRITE) {
        if (policy->next.at_ms > policy->current.at_ms)
            install(arbiter, &policy->next);
        finish(arbiter, NULL);
        return HF_ERR_OK;
    }
    policy->identity = answer->identity;
    policy->head_revision = found->record_count ? found->records->changed : 0;
    if (policy->stage == POLICY_HEAD && hash_of(found) != policy->head_hash) {
        policy->actions[0] =
            (struct hf_action){.kind = HF_DO_RANGE,
                               .key = hf_bytes_of(HF_POLICY_PATH),
                               .value = hf_bytes_of(""),
                               .limit = POLICY_PARTS_MAX + 1};
        send(arbiter, POLICY_PARTS, 1);
        return HF_ERR_OK;
    }
    if (policy->stage == POLICY_PARTS && take_parts(arbiter, found, error))
        return error->code;
    return decide(arbiter, error);
}

struct hf_time arbiter_policy_tick(struct arbiter *arbiter)
{
    struct arbiter_policy *policy = &arbiter->policy;
    struct hf_error error;
    struct hf_time due;

    if (policy->stage != POLICY_IDLE && !hf_service_has_aside(home(arbiter)) &&
        take_answer(arbiter, &error))
        finish(arbiter, &error);
    if (policy->is_unsaved || policy->has_writer)
        save(policy, !arbiter->has_cluster);
    if (policy->stage != POLICY_IDLE)
        return HF_TIME_NEVER; /* the store wakes us */
    due = hf_time_add(policy->began_at, EVERY);
    if (!policy->asked.first && policy->began_at.ns &&
        !hf_time_reached(due, arbiter->now) && !policy->is_wanted)
        return due;
    policy->is_wanted = false;
    policy->began_at = arbiter->now;
    policy->serving = hf_request_remove(&policy->asked, policy->asked.first);
    read_head(arbiter);
    return arbiter->now;
}

void arbiter_policy_close(struct arbiter *arbiter)
{
    struct arbiter_policy *policy = &arbiter->policy;

    /* An arbiter that has failed to start may not be the owner of the file. */
    if (policy->began_at.ns)
        save(policy, true);
    hf_store_request_clear(&policy->request);
    policy_document_clear(&policy->current);
    policy_document_clear(&policy->stored);
    policy_document_clear(&policy->next);
    hf_buf_clear(&policy->text);
    hf_buf_clear(&policy->head);
    hf_buf_clear(&policy->saving);
}

/* ---- requests ------------------------------------------------------------ */

/* It is in force here at once, even if the store is away. */
static enum hf_err take_revocation(struct arbiter *arbiter,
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
    revocation->at_ms = arbiter->wall.ns / 1000000;
    if (request->in.policy.dry_run)
        return HF_ERR_OK;
    if (revoke_all(arbiter, revocation, 1, &request->error))
        return request->error.code;
    arbiter_log(ARBITER_NOTICE, "%s has revoked %s", revocation->by, identity);
    return HF_ERR_OK;
}

bool arbiter_policy_take(struct arbiter *arbiter, struct hf_request *request,
                         const struct hf_service *service)
{
    if (request->kind == HF_REQUEST_REVOKE &&
        (take_revocation(arbiter, request) || request->in.policy.dry_run)) {
        request->answer =
            request->error.code ? HF_ANSWER_FAILED : HF_ANSWER_DONE;
        arbiter_resume(arbiter, request, false);
        return true;
    }
    if (request->kind != HF_REQUEST_REVOKE &&
        request->kind != HF_REQUEST_POLICY_APPLY &&
        (request->kind != HF_REQUEST_EPOCH_ADVANCE || !arbiter->has_cluster ||
         (service != home(arbiter) && arbiter->policy.current.version)))
        return false;
    hf_request_push(&arbiter->policy.asked, request);
    return true;
}

bool arbiter_policy_await(struct arbiter *arbiter,
                          const struct hf_exchange *exchange)
{
    struct arbiter_policy *policy = &arbiter->policy;
    bool has_copy = policy->current.version != 0;
    struct hf_time asked_at = exchange->asked_at;
    struct hf_time since =
        has_copy && policy->began_at.ns ? policy->began_at : asked_at;
    enum hf_request_kind kind;

    /* With a copy, only the first round is worth the wait. */
    if ((has_copy ? policy->checked_at.ns != 0
                  : policy->checked_at.ns >= asked_at.ns) ||
        hf_time_reached(hf_time_add(since, AWAIT_LIMIT), arbiter->now) ||
        !arbiter_store_is_connected(arbiter->has_cluster,
                                    hf_service_store(home(arbiter))))
        return false;
    kind = hf_wire_kind(exchange->request);
    if (kind == HF_REQUEST_COUNT ||
        (hf_request_rows[kind].priority == HF_PRIORITY_URGENT &&
         hf_request_rows[kind].sender != HF_SENDER_PERSON))
        return false;
    policy->is_wanted |= policy->began_at.ns < asked_at.ns;
    return true;
}

enum hf_err arbiter_policy_need(const struct arbiter *arbiter,
                                struct hf_error *error)
{
    const struct arbiter_policy *policy = &arbiter->policy;
    const struct hf_store_checks *checks;

    if (policy->current.version)
        return HF_ERR_OK;
    checks = hf_service_store(home(arbiter))->traits.checks;
    if (policy->trouble.code)
        *error = policy->trouble;
    else if (!policy->checked_at.ns)
        (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "cannot read the policy: etcd has not answered yet");
    else if (checks && checks->failed[0])
        (void)hf_error_set(error, HF_ERR_SEALED, "sealed: failed check %s",
                           checks->failed);
    else
        (void)hf_error_set(
            error, HF_ERR_SEALED,
            "sealed: the store has no epoch record or no policy; "
            "if it is new, run lockctl cluster init, otherwise "
            "lockctl policy apply");
    return error->code;
}
