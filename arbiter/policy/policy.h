/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy that this arbiter obeys: classes, persons and revoked identities.
 * It reads the policy in the store every second, keeps a copy in a state file,
 * and writes back what the store has lost. No renewal waits for any of that.
 * See docs/internals/policy.md.
 */
#ifndef ARBITER_POLICY_POLICY_H
#define ARBITER_POLICY_POLICY_H

#include "arbiter/platform/context.h"
#include "arbiter/policy/document.h"
#include "arbiter/shard/shard.h"
#include "base/durable_file.h"
#include "service/classes.h"

struct policy;

/* Where the arbiter keeps its copy. Either file may be NULL. */
struct policy_files {
    struct hf_durable_file *state;
    /* Read if `state` does not exist: the copy from the time when the arbiter
     * had its own database. Only its revocations stay in force. */
    struct hf_durable_file *former;
};

void policy_files_close(const struct policy_files *files);

/*
 * Read the state file and the files of the policy; the stores are not needed
 * yet. The policy takes over both files. `context` and `shards` must outlive
 * it. Close *policy also after an error.
 * Errors: CONFIG, DAMAGED, DENIED, NOMEM.
 */
enum hf_err policy_open(const struct arbiter_context *context,
                        const struct shard_list *shards,
                        const struct policy_files *files,
                        struct policy **policy, struct hf_error *error);
/* Close the shards first. `policy` may be NULL. */
void policy_close(struct policy *policy);
/* For an arbiter with its own database: the files are in force from now on.
 * If they rename the keys of a class, they are applied in the next round
 * instead, which logs a refusal if that class is in use. Errors: those of
 * read_policy_files; then nothing has changed. */
enum hf_err policy_reload(struct policy *policy, struct hf_error *error);
/* Call this in each step of the arbiter. Returns when to call it again. */
struct hf_time policy_tick(struct policy *policy);

/* What is in force, unless its version is 0. Both pointers are valid until the
 * policy is closed; what they point to changes in place. */
const struct policy_document *policy_current(const struct policy *policy);
const struct hf_classes *policy_classes(const struct policy *policy);
/* The shard that has the policy. */
const struct shard *policy_home(const struct policy *policy);
/* The longest TTL that a running job may have got from any policy so far. */
int64_t policy_ttl_max_ms(const struct policy *policy);
/* Is there a policy? Errors: SEALED, and those of the store. */
enum hf_err policy_need(const struct policy *policy, struct hf_error *error);
/* Should a request stay in its queue, because the store may have a policy that
 * this arbiter has yet to read? For 4 s at most, and never a renewal. */
bool policy_must_wait(struct policy *policy,
                      const struct hf_exchange *exchange);
/* Has an identity been revoked since the last call? */
bool policy_take_new_revocations(struct policy *policy);

/*
 * Take over a POLICY_APPLY, a REVOKE, or an EPOCH_ADVANCE that must find the
 * policy in the store; policy_next_done returns it. `shard` is where the
 * request is going. False: the policy has nothing to do with this request.
 */
bool policy_take(struct policy *policy, struct hf_request *request,
                 const struct shard *shard);
/* A request that the policy is done with, or NULL. It has its answer, unless
 * *goes_on is set: then submit it to its shard. */
struct hf_request *policy_next_done(struct policy *policy, bool *goes_on);

#endif
