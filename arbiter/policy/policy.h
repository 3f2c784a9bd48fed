/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy that this arbiter enforces: the lock classes, the people and the
 * revoked identities. This module reads the policy from the store every second,
 * keeps a copy in a state file, and writes the policy back if the store has
 * lost it. One such cycle is called a round. Lease renewals never wait for a
 * round. See docs/internals/policy.md.
 */
#ifndef ARBITER_POLICY_POLICY_H
#define ARBITER_POLICY_POLICY_H

#include "arbiter/platform/context.h"
#include "arbiter/policy/document.h"
#include "arbiter/policy/revocations.h"
#include "arbiter/shard/shard.h"
#include "base/durable_file.h"
#include "service/classes.h"

struct policy;

/* The files that hold the arbiter's local copy of the policy. Each may be
 * NULL. */
struct policy_files {
    struct hf_durable_file *state;
    /* The copy that this arbiter saved while it still used its own database,
     * before it moved to etcd. This copy is read only if `state` does not
     * exist, and only its revocations stay in force. */
    struct hf_durable_file *former;
    /* The same two files for the revocations. */
    struct hf_durable_file *revocations;
    struct hf_durable_file *former_revocations;
};

/* Close those of the files that are not NULL. */
void policy_files_close(const struct policy_files *files);

/*
 * Read the state file. If the arbiter has its own database, or has no saved
 * classes, read the class files too. The shards need not be open yet. The
 * policy takes ownership of the `files`. `context` and `shards` must outlive
 * it. Call policy_close on *policy even after an error. Errors: CONFIG,
 * DAMAGED, DENIED, NOMEM.
 */
enum hf_err policy_open(const struct arbiter_context *context,
                        const struct shard_list *shards,
                        const struct policy_files *files,
                        struct policy **policy, struct hf_error *error);
/* Save the state file and free the policy. Close the shards first. `policy` may
 * be NULL. */
void policy_close(struct policy *policy);
/*
 * Read the class files again and put them into force. Call this only in an
 * arbiter with its own SQLite database. It does nothing while the policy is
 * from a folder. If the files change how a class derives the lock key of a job,
 * they are put into force only by the next round. If that class then has locks,
 * the round keeps the old classes and logs an error. The errors are those of
 * the platform's read_policy_files, and CONFIG for an omission in a class file.
 * They leave the policy unchanged.
 */
enum hf_err policy_reload(struct policy *policy, struct hf_error *error);
/* Advance the current round, or begin a round if one is due. Call this in every
 * step of the arbiter. Returns the latest time at which it must be called
 * again. */
struct hf_time policy_tick(struct policy *policy);

/* Return the policy that is in force, and its classes. A version of 0 means
 * that there is no policy yet. Both pointers stay valid until policy_close, and
 * their contents are updated in place. */
const struct policy_document *policy_current(const struct policy *policy);
const struct hf_classes *policy_classes(const struct policy *policy);
/* Return the issuers and proxies that count under this policy, valid until the
 * next round. If the policy has never had any,
 * they are those with which this arbiter was started. */
const struct arbiter_access *
policy_access(const struct arbiter_context *context,
              const struct policy_document *document);
/* Return the revocations that are in force; valid until policy_close. */
const struct revocations *policy_revocations(const struct policy *policy);
/* Return the shard that holds the policy. */
const struct shard *policy_home(const struct policy *policy);
/* Return the longest TTL that a running job may have, under the current policy
 * or an earlier one. */
int64_t policy_ttl_max_ms(const struct policy *policy);
/* Check that a policy is in force. If none is, the error says why: SEALED (the
 * store has not been initialized, or may have lost data), or the error from
 * reading the store. */
enum hf_err policy_require(const struct policy *policy, struct hf_error *error);
/* Check that no other arbiter can have changed the policy unnoticed more than
 * 3 s ago. Errors: SUSPENDED, and those of shard_check_contact. */
enum hf_err policy_check_fresh(const struct policy *policy,
                               struct hf_error *error);
/* Should this request stay in the queue of admission control, because the store
 * may hold a policy that this arbiter has not read yet? A request waits for at
 * most 4 s, and a renewal never waits. */
bool policy_must_wait(struct policy *policy,
                      const struct hf_exchange *exchange);
/* Return whether any identity has been revoked since the last call. */
bool policy_take_new_revocations(struct policy *policy);

/* What `lockctl notify` on this server said when it last asked for the webhook.
 */
struct notifier_report {
    struct hf_time at; /* the start of the arbiter, if it has never asked */
    /* These are as in struct hf_notifier_in. */
    bool has_command;
    char undelivered[HF_NOTE_SIZE];
};
const struct notifier_report *policy_notifier(const struct policy *policy);

/* What lockaudit on this server has said about one sink of the policy. Both
 * times begin when the arbiter starts, or when the setting changes. */
struct copier_report {
    struct hf_time at;
    struct hf_time complete_at;      /* when the sink last had all changes */
    char trouble[HF_ERROR_TEXT_MAX]; /* as in struct hf_copier_in */
};
/* Return the reports about the settings "audit" and "archive". */
const struct copier_report *policy_audit(const struct policy *policy);
const struct copier_report *policy_archive(const struct policy *policy);

/*
 * If this module has to handle the request, take the request over and return
 * true; policy_next_done later returns the request. Otherwise return false.
 * `shard` is the store to which the request was routed.
 *
 * The module handles POLICY_APPLY, POLICY_CHECK, REVOKE, COPIER and NOTIFIER.
 * On etcd it also takes an EPOCH_ADVANCE, which is needed, for example, to put
 * a new or restored cluster into service. It does so if `shard` holds the
 * policy or if there is no policy yet. The EPOCH_ADVANCE is only delayed, until
 * a round has tried to bring the stored policy up to date.
 */
bool policy_take(struct policy *policy, struct hf_request *request,
                 const struct shard *shard);
/*
 * Take over a HOST_ENROLL or HOST_RECORD that has recorded a new enrollment,
 * and revoke all certificates of that name that began before the new one.
 * policy_next_done returns the request when the revocation is stored, or with
 * the answer FAILED.
 */
void policy_revoke_earlier(struct policy *policy, struct hf_request *request);
/* Return the next request that the policy has finished with, or NULL. If
 * *goes_on is false, the request contains its answer. If it is true, the caller
 * must now submit the request to its shard. */
struct hf_request *policy_next_done(struct policy *policy, bool *goes_on);

#endif
