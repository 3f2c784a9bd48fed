/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes, searches and compares policy documents; see document.h. */
#include "arbiter/policy/document.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/fnv.h"
#include "service/class_file.h"
#include "service/classes.h"

/* Unknown fields in a class are an error. An older arbiter must not ignore a
 * rule that a newer arbiter has written. */
static const struct hf_field class_fields[] = {
    HF_CLASS_FIELDS,
    HF_CLASS_MEMBER("one_per_host", one_per_host, BOOL),
    HF_FIELD_END,
};
static const struct hf_field member_fields[] = {
    HF_FIELD(struct arbiter_member, identity, TEXT, ALWAYS),
    HF_FIELD(struct arbiter_member, person, TEXT, OPTIONAL),
    HF_FIELD(struct arbiter_member, is_reader, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field revocation_fields[] = {
    HF_FIELD(struct hf_revocation, identity, TEXT, ALWAYS),
    HF_FIELD(struct hf_revocation, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_revocation, at_ms, I64, ALWAYS),
    HF_FIELD_END,
};

#define LIST(items, count, of)                                                 \
    HF_FIELD_LIST_AS(#items, struct policy_document, items, count, OPTIONAL, of)
#define ACCESS(member, kind)                                                   \
    HF_FIELD_AS(#member, struct policy_document, access.member, kind, OPTIONAL)
const struct hf_field policy_document_fields[] = {
    HF_FIELD(struct policy_document, version, U64, ALWAYS),
    HF_FIELD(struct policy_document, at_ms, I64, ALWAYS),
    HF_FIELD(struct policy_document, by, TEXT, ALWAYS),
    LIST(classes, class_count, class_fields),
    ACCESS(has_oidc, BOOL),
    ACCESS(has_kubernetes, BOOL),
    ACCESS(has_proxies, BOOL),
    ACCESS(proxies, TEXT),
    HF_FIELD_LIST_AS("issuers", struct policy_document, access.issuers,
                     access.issuer_count, OPTIONAL, arbiter_issuer_fields),
    HF_FIELD_AS("webhook", struct policy_document, webhooks.everything_else,
                TEXT, OPTIONAL),
    HF_FIELD_LIST_AS("channels", struct policy_document, webhooks.channels,
                     webhooks.channel_count, OPTIONAL, hf_class_webhook_fields),
    HF_FIELD(struct policy_document, has_sent_webhooks, BOOL, OPTIONAL),
    HF_FIELD_AS("audit", struct policy_document, sinks.audit, TEXT, OPTIONAL),
    HF_FIELD_AS("archive", struct policy_document, sinks.archive, TEXT,
                OPTIONAL),
    LIST(members, member_count, member_fields),
    LIST(revocations, revocation_count, revocation_fields),
    HF_FIELD(struct policy_document, ttl_max_ms, I64, OPTIONAL),
    HF_FIELD(struct policy_document, has_stale_files, BOOL, OPTIONAL),
    HF_FIELD_END,
};

/* Compare two struct hf_class or two struct arbiter_member by name. Both
 * structs begin with their name as an array of char. */
static int by_name(const void *left, const void *right)
{
    return strcmp(left, right);
}

static const void *find_by_name(const char *name, const void *list,
                                size_t count, size_t size)
{
    return count ? bsearch(name, list, count, size, by_name) : NULL;
}

void policy_document_clear(struct policy_document *document)
{
    free(document->classes);
    free(document->access.issuers);
    free(document->members);
    free(document->webhooks.channels);
    memset(document, 0, sizeof(*document));
}

enum hf_err policy_document_decode(const struct hf_buf *text,
                                   struct policy_document *to,
                                   struct hf_error *error)
{
    enum hf_err err =
        hf_field_decode(policy_document_fields, text->size ? text->data : "",
                        text->size, to, error);

    free(to->revocations);
    to->revocations = NULL;
    to->revocation_count = 0;
    if (!err && (to->class_count > HF_CLASSES_MAX ||
                 to->access.issuer_count > ARBITER_ISSUERS_MAX)) {
        policy_document_clear(to);
        err =
            hf_error_set(error, HF_ERR_DAMAGED, "too many classes or issuers");
    }
    if (err == HF_ERR_USAGE)
        err = error->code = HF_ERR_DAMAGED;
    return err;
}

enum hf_err policy_document_copy(const struct policy_document *from,
                                 struct policy_document *to,
                                 struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_FIELD_BYTES_MAX);
    enum hf_err err =
        hf_field_encode(policy_document_fields, from, &text)
            ? hf_error_set(error, HF_ERR_NOMEM, "out of memory for the policy")
            : policy_document_decode(&text, to, error);

    hf_buf_clear(&text);
    return err;
}

bool policy_document_fill(struct policy_document *to,
                          const struct hf_core_classes *classes,
                          struct arbiter_member *members, size_t member_count)
{
    to->members = members;
    to->member_count = member_count;
    to->classes = calloc(classes->count, sizeof(*to->classes));
    if (!to->classes)
        return false;
    for (; to->class_count < classes->count; to->class_count++)
        to->classes[to->class_count] = *classes->list[to->class_count];
    qsort(to->classes, to->class_count, sizeof(*to->classes), by_name);
    if (member_count)
        qsort(to->members, member_count, sizeof(*to->members), by_name);
    return true;
}

/* ---- the difference ------------------------------------------------------ */

/* Append one change to `to`, unless `before` and `after` are equal. Returns
 * false if out of memory. */
static bool add_change(struct hf_policy_out *to, const char *kind,
                       const char *name, const char *field, const char *before,
                       const char *after)
{
    struct hf_policy_change *change;

    if (strcmp(before, after) == 0)
        return true;
    change = reallocarray(to->items, to->count + 1, sizeof(*change));
    if (!change)
        return false;
    to->items = change;
    change += to->count++;
    snprintf(change->kind, sizeof(change->kind), "%s", kind);
    snprintf(change->name, sizeof(change->name), "%s", name);
    snprintf(change->field, sizeof(change->field), "%s", field);
    snprintf(change->before, sizeof(change->before), "%s", before);
    snprintf(change->after, sizeof(change->after), "%s", after);
    return true;
}

bool policy_describe_revocation(const struct hf_revocation *revocation,
                                struct hf_policy_out *to)
{
    char state[HF_CLASS_TEMPLATE_SIZE];

    snprintf(state, sizeof(state), "%s by %.200s",
             revocation->is_replacement ? "replaced" : "revoked",
             revocation->by);
    return add_change(to, "identity", revocation->identity, "certificates",
                      "valid", state);
}

/* Append the fields in which two versions of a class differ. `before` is NULL
 * for a new class, which is then compared with the default values. */
static bool compare_class(const struct hf_class *before,
                          const struct hf_class *after,
                          struct hf_policy_out *to)
{
    struct hf_class plain;
    struct hf_error error;
    bool is_complete =
        before ||
        (add_change(to, "class", after->name, "", "absent", "present") &&
         !hf_class_parse(after->name, "", "{}", 2, &plain, NULL, &error));

    for (const struct hf_class_field *field = hf_class_fields;
         is_complete && field->path; field++) {
        struct hf_buf old, new;

        hf_buf_init(&old, 1024);
        hf_buf_init(&new, 1024);
        is_complete =
            !hf_class_field_print(field, before ? before : &plain, &old) &&
            !hf_class_field_print(field, after, &new) &&
            add_change(to, "class", after->name, field->path, old.data,
                       new.data);
        hf_buf_clear(&old);
        hf_buf_clear(&new);
    }
    return is_complete;
}

/* Append the changes to one identity. Either `before` or `after` may be
 * NULL. */
static bool compare_member(const char *identity,
                           const struct arbiter_member *before,
                           const struct arbiter_member *after,
                           struct hf_policy_out *to)
{
    return add_change(to, "identity", identity, "person",
                      before && before->person[0] ? before->person : "(none)",
                      after && after->person[0] ? after->person : "(none)") &&
           add_change(to, "identity", identity, "reader",
                      before && before->is_reader ? "true" : "false",
                      after && after->is_reader ? "true" : "false");
}

/* Append the change of one setting. A value that is too long to show, such as a
 * certificate, is shown by its size and a hash. */
static bool compare_setting(const char *name, const char *field,
                            const char *before, const char *after,
                            struct hf_policy_out *to)
{
    const char *const values[2] = {before, after};
    char shown[2][HF_CLASS_TEMPLATE_SIZE];

    for (size_t i = 0; i < 2; i++) {
        size_t size = strlen(values[i]);

        if (size < sizeof(shown[i]))
            snprintf(shown[i], sizeof(shown[i]), "%s",
                     size ? values[i] : "(none)");
        else
            snprintf(shown[i], sizeof(shown[i]), "(%zu bytes, %016" PRIx64 ")",
                     size, hf_fnv(HF_FNV_START, values[i], size));
    }
    return add_change(to, "setting", name, field, shown[0], shown[1]);
}

/* Append the changes to one issuer. Either `before` or `after` may be NULL. */
static bool compare_issuer(const struct arbiter_issuer *before,
                           const struct arbiter_issuer *after,
                           struct hf_policy_out *to)
{
    const struct arbiter_issuer *issuer = after ? after : before;
    char name[HF_IDENTITY_SIZE] = "oidc";

    if (issuer->name[0])
        snprintf(name, sizeof(name), "kubernetes.%s", issuer->name);
    for (const struct hf_field *field = arbiter_issuer_fields; field->name;
         field++) {
        if (strcmp(field->name, "name") != 0 &&
            !compare_setting(name, arbiter_issuer_setting(issuer, field),
                             arbiter_issuer_text(before, field),
                             arbiter_issuer_text(after, field), to))
            return false;
    }
    return true;
}

/* The changes go into the trail, which hosts can read. So they say nothing
 * about the address. */
static bool compare_webhook(const char *class_name, const char *before,
                            const char *after, struct hf_policy_out *to)
{
    return strcmp(before, after) == 0 ||
           compare_setting("notify", class_name, *before ? "(an address)" : "",
                           *after ? "(a new address)" : "", to);
}

static const char *webhook_of(const struct hf_webhooks *webhooks,
                              const char *class_name)
{
    for (size_t i = 0; i < webhooks->channel_count; i++) {
        if (strcmp(webhooks->channels[i].class_name, class_name) == 0)
            return webhooks->channels[i].webhook;
    }
    return "";
}

static bool compare_webhooks(const struct hf_webhooks *before,
                             const struct hf_webhooks *after,
                             struct hf_policy_out *to)
{
    bool is_complete = compare_webhook("", before->everything_else,
                                       after->everything_else, to);

    for (size_t i = 0; is_complete && i < before->channel_count; i++) {
        const struct hf_class_webhook *old = &before->channels[i];

        if (!*webhook_of(after, old->class_name))
            is_complete =
                compare_webhook(old->class_name, old->webhook, "", to);
    }
    for (size_t i = 0; is_complete && i < after->channel_count; i++) {
        const struct hf_class_webhook *new = &after->channels[i];

        is_complete = compare_webhook(new->class_name,
                                      webhook_of(before, new->class_name),
                                      new->webhook, to);
    }
    return is_complete;
}

static const char *source_of(const struct arbiter_access *access)
{
    return arbiter_access_is_set(access) ? "the policy" : "each arbiter.yaml";
}

static bool compare_access(const struct arbiter_access *before,
                           const struct arbiter_access *after,
                           struct hf_policy_out *to)
{
    bool is_complete =
        compare_setting("oidc, kubernetes, proxies", "source",
                        source_of(before), source_of(after), to) &&
        compare_setting("proxies", "", before->proxies, after->proxies, to);

    for (size_t i = 0; is_complete && i < before->issuer_count; i++)
        if (!arbiter_access_issuer(after, before->issuers[i].name))
            is_complete = compare_issuer(&before->issuers[i], NULL, to);
    for (size_t i = 0; is_complete && i < after->issuer_count; i++)
        is_complete = compare_issuer(
            arbiter_access_issuer(before, after->issuers[i].name),
            &after->issuers[i], to);
    return is_complete;
}

const struct hf_class *
policy_document_class(const struct policy_document *document, const char *name)
{
    return find_by_name(name, document->classes, document->class_count,
                        sizeof(*document->classes));
}

bool policy_document_renames_keys(const struct policy_document *document,
                                  const struct hf_class *class)
{
    const struct hf_class *own = policy_document_class(document, class->name);

    return own && hf_class_key_digest(own) != hf_class_key_digest(class);
}

static const struct arbiter_member *
member_in(const struct policy_document *document,
          const struct arbiter_member *like)
{
    return find_by_name(like->identity, document->members,
                        document->member_count, sizeof(*like));
}

bool policy_document_compare(const struct policy_document *before,
                             const struct policy_document *after,
                             struct hf_policy_out *to)
{
    bool is_complete = true;

    for (size_t i = 0; is_complete && i < before->class_count; i++)
        if (!policy_document_class(after, before->classes[i].name))
            is_complete = add_change(to, "class", before->classes[i].name, "",
                                     "present", "absent");
    for (size_t i = 0; is_complete && i < after->class_count; i++)
        is_complete =
            compare_class(policy_document_class(before, after->classes[i].name),
                          &after->classes[i], to);
    for (size_t i = 0; is_complete && i < before->member_count; i++)
        if (!member_in(after, &before->members[i]))
            is_complete = compare_member(before->members[i].identity,
                                         &before->members[i], NULL, to);
    for (size_t i = 0; is_complete && i < after->member_count; i++)
        is_complete = compare_member(after->members[i].identity,
                                     member_in(before, &after->members[i]),
                                     &after->members[i], to);
    return is_complete && compare_access(&before->access, &after->access, to) &&
           compare_setting("audit", "", before->sinks.audit, after->sinks.audit,
                           to) &&
           compare_setting("archive", "", before->sinks.archive,
                           after->sinks.archive, to) &&
           compare_webhooks(&before->webhooks, &after->webhooks, to);
}

static enum hf_err refuse_omission(const char *setting, const char *empty,
                                   struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_CONFIG,
                        "the policy has the setting %s, but these files "
                        "do not, so nothing was changed. Get "
                        "the present files with \"arbiter export FOLDER\"; or, "
                        "to remove the setting, write \"%s: %s\"",
                        setting, setting, empty);
}

enum hf_err
policy_document_check_complete(const struct policy_document *current,
                               const struct policy_document *next,
                               struct hf_error *error)
{
    if (arbiter_access_issuer(&current->access, "") && !next->access.has_oidc)
        return refuse_omission("oidc", "{}", error);
    if (arbiter_access_admits_pods(&current->access) &&
        !next->access.has_kubernetes)
        return refuse_omission("kubernetes", "{}", error);
    if (current->access.proxies[0] && !next->access.has_proxies)
        return refuse_omission("proxies", "[]", error);
    if (current->sinks.audit[0] && next->omits_audit)
        return refuse_omission("audit", "off", error);
    if (current->sinks.archive[0] && next->omits_archive)
        return refuse_omission("archive", "off", error);
    for (size_t i = 0; i < current->member_count; i++) {
        if (current->members[i].person[0] && next->omits_persons)
            return refuse_omission("persons", "{}", error);
        if (current->members[i].is_reader && next->omits_readers)
            return refuse_omission("readers", "[]", error);
    }
    return HF_ERR_OK;
}
