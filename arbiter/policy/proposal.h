/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the next version of the rules from files, and decides whether it may be
 * applied. Private to this folder.
 */
#ifndef ARBITER_POLICY_PROPOSAL_H
#define ARBITER_POLICY_PROPOSAL_H

#include "arbiter/policy/state.h"

/* Who proposes which files. */
struct proposal {
    const char *by; /* an identity, or "arbiter" */
    /* The files that a client has sent, or NULL for this server's own. */
    const struct hf_policy_in *sent;
    /* Only the start accepts an omission in a class file, so that an upgrade
     * does not stop the jobs of that class. */
    bool is_start;
};

/* Return the input of a request if it has files, or else NULL. */
const struct hf_policy_in *proposal_sent_with(const struct hf_request *request);

/* Read this server's files into the empty `to`, which the caller clears.
 * Errors: those of the platform's read_policy_files. */
enum hf_err proposal_read_own_files(const struct policy *policy,
                                    struct policy_document *to,
                                    struct hf_error *error);

/* Build the next version in the empty `next`, and list its differences from the
 * present one in `out`. The caller frees out->items and clears `next`. Errors:
 * those of read_policy_files; CONFIG for a setting that is missing. */
enum hf_err proposal_prepare(struct policy *policy, struct proposal proposal,
                             struct policy_document *next,
                             struct hf_policy_out *out, struct hf_error *error);

/*
 * Check what only a person is refused, since nothing may keep an arbiter from
 * starting. `apply` has the differences of policy->next, and gets the
 * objections to it, by the lists in `home`. Those are an error only if it is
 * neither forced nor a dry run. Errors: CONFIG, and those of hf_core_object.
 */
enum hf_err proposal_check(struct policy *policy, const struct shard *home,
                           struct hf_request *apply, struct hf_error *error);

/* `adopted` is about to come into force, and is not from our files. Note
 * whether they have its rules, because later we could not tell what they lack
 * from an edit. */
void proposal_note_stale_files(struct policy *policy,
                               const struct policy_document *adopted);

#endif
