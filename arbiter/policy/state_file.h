/* SPDX-License-Identifier: Apache-2.0 */
/* The local copy of the policy. Private to this folder. */
#ifndef ARBITER_POLICY_STATE_FILE_H
#define ARBITER_POLICY_STATE_FILE_H

#include "arbiter/policy/state.h"

/* Read the saved rules into policy->current, and the saved revocations. Errors:
 * CONFIG, DAMAGED, NOMEM. */
enum hf_err state_file_load(struct policy *policy,
                            const struct policy_files *files,
                            struct hf_error *error);
/* Write the rules if they have changed. This waits for the disk only if
 * `blocks` is set, because a slow disk must not delay renewals. A failure is
 * logged. */
void state_file_save_rules(struct policy *policy, bool blocks);
/* The same for the rules and the revocations. */
void state_file_save(struct policy *policy, bool blocks);

#endif
