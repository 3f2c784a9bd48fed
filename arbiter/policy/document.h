/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy as a single value: the lock classes, which identities belong to
 * which person, and the identities with read-only access. The store and the
 * arbiter's state file hold it in the same JSON format. round.c keeps it up to
 * date; see docs/internals/policy.md.
 */
#ifndef ARBITER_POLICY_DOCUMENT_H
#define ARBITER_POLICY_DOCUMENT_H

#include "api/request.h"

#include "arbiter/config/access.h"
#include "arbiter/config/persons.h"
#include "base/field.h"
#include "core/core.h"

/* In the store, the JSON is split into parts, and each part is one record. A
 * further record, the head, describes the last change. All these records must
 * be written in one transaction. So the maximum number of actions in a
 * transaction limits the size of the policy. */
enum {
    POLICY_PARTS_MAX = HF_STORE_ACTIONS_MAX - 1,
    POLICY_BYTES_MAX = POLICY_PARTS_MAX * HF_STORE_VALUE_BYTES_MAX
};

/* Initialize a document with zeros. Its arrays are on the heap, and are sorted
 * by name or identity. */
struct policy_document {
    /* The version, time and author of the last "policy apply". To find the
     * newer of two documents, compare `at_ms`: after a restore of the store,
     * version numbers can repeat. */
    uint64_t version; /* 0 if no policy has ever been applied */
    int64_t at_ms;
    char by[HF_IDENTITY_SIZE];
    struct hf_class *classes; /* including the built-in classes */
    size_t class_count;
    struct arbiter_member *members;
    size_t member_count;
    /* The document was read from files that lack this setting. Not saved. */
    bool omits_persons;
    bool omits_readers;
    bool omits_notify;
    bool omits_audit;
    bool omits_archive;
    /* The first omission in its class files (api/class.h). Not saved. */
    struct hf_error omission;
    /* The file with its webhook, if all users can read that; or NULL. Borrowed,
     * and not saved. */
    const char *public_file;
    struct hf_audit_sinks sinks;
    struct hf_webhooks webhooks;
    bool has_sent_webhooks; /* They are from no server's own file. */
    struct arbiter_access access;
    /* Release 0.10.0 stored a second copy of the revocations (revocations.h)
     * here. policy_document_decode accepts that copy, and discards it. */
    struct hf_revocation *revocations;
    size_t revocation_count;
    /* The largest ttl.max of any class since the arbiter started. This is saved
     * only in the state file, not in the store. */
    int64_t ttl_max_ms;
    /* This policy is from a folder or from another server, and our files
     * differed from it. This too is saved only in the state file. */
    bool has_stale_files;
};

/* The JSON format of a document, for hf_field_encode. */
extern const struct hf_field policy_document_fields[];

/* Free the arrays, and leave the document empty. */
void policy_document_clear(struct policy_document *document);
/* Decode JSON into the empty document `to`, which is still empty after an
 * error. Errors: DAMAGED, NOMEM. */
enum hf_err policy_document_decode(const struct hf_buf *text,
                                   struct policy_document *to,
                                   struct hf_error *error);
/* Make the empty document `to` a copy of what is saved of `from`. Errors:
 * NOMEM, DAMAGED. */
enum hf_err policy_document_copy(const struct policy_document *from,
                                 struct policy_document *to,
                                 struct hf_error *error);
/* Fill an empty document with copies of the classes, and with `members`, which
 * the document takes over. Returns false if out of memory; the caller must then
 * clear the document. */
bool policy_document_fill(struct policy_document *to,
                          const struct hf_core_classes *classes,
                          struct arbiter_member *members, size_t member_count);

/* Return the class with this name, or NULL. */
const struct hf_class *
policy_document_class(const struct policy_document *document, const char *name);
/*
 * Return whether a job could get a different key under `class` than under the
 * document's class of the same name. That is so if the two classes differ in a
 * setting that determines the key, such as the key template
 * (hf_class_key_digest). Returns false if the document has no class of that
 * name.
 */
bool policy_document_renames_keys(const struct policy_document *document,
                                  const struct hf_class *class);

/* Append a change that describes `revocation` to `to`. Returns false if out of
 * memory. */
bool policy_describe_revocation(const struct hf_revocation *revocation,
                                struct hf_policy_out *to);
/* Append the differences between `before` and `after` to `to`. Returns false if
 * out of memory. */
bool policy_document_compare(const struct policy_document *before,
                             const struct policy_document *after,
                             struct hf_policy_out *to);
/*
 * Check that `next` mentions each setting that has a value in `current`. A file
 * that does not is probably that of the wrong server, and applying it would
 * shut out all clients that depend on the setting. Error: CONFIG.
 */
enum hf_err
policy_document_check_complete(const struct policy_document *current,
                               const struct policy_document *next,
                               struct hf_error *error);

#endif
