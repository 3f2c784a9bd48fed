/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy as one value: classes, persons, readers and revoked identities.
 * It has the same JSON in the store and in the state file. policy.c keeps it up
 * to date; docs/internals/policy.md explains both.
 */
#ifndef ARBITER_POLICY_DOCUMENT_H
#define ARBITER_POLICY_DOCUMENT_H

#include "api/request.h"

#include "arbiter/config/persons.h"
#include "base/field.h"
#include "core/core.h"

/* The JSON is cut into records, which one transaction writes with a head. */
enum {
    POLICY_PARTS_MAX = HF_STORE_ACTIONS_MAX - 1,
    POLICY_BYTES_MAX = POLICY_PARTS_MAX * HF_STORE_VALUE_BYTES_MAX
};

/* Starts zeroed. The lists are on the heap, sorted by their first member. */
struct policy_document {
    /* Of the last apply. Of two documents, that with the higher `at_ms` has the
     * newer rules, because a restore can make versions repeat. */
    uint64_t version; /* 0: nothing was ever applied */
    int64_t at_ms;
    char by[HF_IDENTITY_SIZE];
    struct hf_class *classes; /* with the built-in ones */
    size_t class_count;
    struct arbiter_member *members;
    size_t member_count;
    /* No apply changes these, and none is ever removed. */
    struct hf_revocation *revocations;
    size_t revocation_count;
    /* Only in the state file: the longest ttl.max since the arbiter began. */
    int64_t ttl_max_ms;
};

extern const struct hf_field policy_document_fields[];

void policy_document_clear(struct policy_document *document);
/* `to` is empty, also after an error. Errors: DAMAGED, NOMEM. */
enum hf_err policy_document_decode(const struct hf_buf *text,
                                   struct policy_document *to,
                                   struct hf_error *error);
/* Fill an empty document with copies of the classes, and with `members`, which
 * it takes over. False: out of memory; clear the document then. */
bool policy_document_fill(struct policy_document *to,
                          const struct hf_core_classes *classes,
                          struct arbiter_member *members, size_t member_count);

/* NULL if it has no class of this name. */
const struct hf_class *
policy_document_class(const struct policy_document *document, const char *name);
/* Does the document have a class of this name that names its keys otherwise? */
bool policy_document_names_otherwise(const struct policy_document *document,
                                     const struct hf_class *class);
/* NULL if the identity was never revoked. Case does not matter. */
const struct hf_revocation *
policy_document_revocation(const struct policy_document *document,
                           const char *identity);
/* Add those that it lacks, or has with an earlier time. Returns how many that
 * were, or -1 if out of memory. */
int policy_document_revoke(struct policy_document *document,
                           const struct hf_revocation *list, size_t count);

/* Append to `to` what `after` has changed. False: out of memory. */
bool policy_document_compare(const struct policy_document *before,
                             const struct policy_document *after,
                             struct hf_policy_out *to);

#endif
