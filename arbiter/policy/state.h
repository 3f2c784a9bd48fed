/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files of this folder share about the policy (policy.h). The "rules"
 * are the policy without its revocations, which have records and a file of
 * their own (revocations.h). Private to this folder.
 */
#ifndef ARBITER_POLICY_STATE_H
#define ARBITER_POLICY_STATE_H

#include "arbiter/policy/policy.h"

enum { POLICY_PATH_SIZE = 32 };
/* A value of head_hash that makes the next round read everything. */
enum { HEAD_UNREAD = 1 };

struct policy {
    const struct arbiter_context *context;
    const struct shard_list *shards;
    struct hf_classes classes;       /* points to the classes of `current` */
    struct policy_document current;  /* in force, unless its version is 0 */
    struct policy_document stored;   /* what the last read of the store found */
    struct policy_document next;     /* the policy that an apply is writing */
    struct hf_request_queue waiting; /* from policy_take, waiting for a round */
    struct hf_request_queue answered;
    /* Requests that must next be submitted to their shard. */
    struct hf_request_queue to_submit;
    struct revocations *revocations;
    /* If the reloaded class files change how a class derives the lock key of a
     * job, or remove a class, the reload is carried out by this internal
     * POLICY_APPLY request; see policy_reload. */
    struct hf_request reload;
    bool wants_reload;
    bool is_reload_of_start; /* The last reload was that of the start. */
    struct notifier_report notifier;
    struct copier_report audit;
    struct copier_report archive;

    /* The stage of the current round. A round reads the head record, reads the
     * new revocations and all parts if the head has changed, and may then write
     * the policy. */
    enum {
        POLICY_IDLE,
        POLICY_HEAD,
        POLICY_REVOCATIONS,
        POLICY_PARTS,
        POLICY_APPEND, /* writes revocations, and then begins again */
        POLICY_ANNOUNCE,
        POLICY_WRITE
    } stage;
    struct announcement *announcement; /* for the policy in `next` */
    /* The request that the current round handles, or NULL. */
    struct hf_request *serving;
    bool is_round_wanted; /* begin the next round without waiting */
    struct hf_time began_at;
    struct hf_time checked_at; /* `began_at` of the last completed round */
    struct hf_time read_at;    /* the same for the last round that succeeded */
    /* The error of the last periodic round that failed. (A round that handles a
     * request reports its error to that request instead.) Any successful round
     * resets the code to OK. */
    struct hf_error last_error;
    /* The revision of the head record of `stored`, or 0 if the store has no
     * policy. */
    uint64_t head_revision;
    /* A hash of that head record. It detects a change even after a restore of
     * the store, when revisions repeat. */
    uint64_t head_hash;
    uint64_t new_head_hash; /* becomes head_hash when everything is read */
    struct hf_store_identity identity;
    struct hf_store_request request;
    /* The second branch has the actions for the log of revocations. */
    struct hf_branch branches[2];
    struct hf_action log_actions[REVOCATIONS_WRITE_ACTIONS_MAX];
    size_t log_action_count;
    struct hf_condition condition;
    struct hf_action actions[1 + POLICY_PARTS_MAX];
    char paths[POLICY_PARTS_MAX][POLICY_PATH_SIZE];
    struct hf_buf text;
    struct hf_buf head;

    /* A "policy apply" writes a barrier to announce a new policy (announce.h).
     * These members are the timestamp of the newest barrier that we have seen,
     * and the time at which to stop waiting for the announced policy. */
    int64_t barrier_ms;
    struct hf_time barrier_expires;

    struct hf_durable_file *file;             /* the state file, or NULL */
    struct hf_durable_file *revocations_file; /* may be NULL */
    /* the largest ttl.max of any class since the arbiter started */
    int64_t ttl_max_ms;
    int64_t saved_ttl_max_ms; /* ttl_max_ms from the arbiter's previous run */
    bool has_stale_files;     /* as in struct policy_document */
    bool is_unsaved;
    bool is_saving;
};

static inline bool policy_is_apply(const struct hf_request *request)
{
    return request && (request->kind == HF_REQUEST_POLICY_APPLY ||
                       request->kind == HF_REQUEST_POLICY_CHECK);
}

static inline enum hf_err policy_no_memory(struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the policy");
}

/* policy.c: put `from` into force, and clear it. */
void policy_install(struct policy *policy, struct policy_document *from);

/* requests.c: put a revocation into force at this arbiter. A later round stores
 * it. Errors: those of revocations_add. */
enum hf_err policy_add_revocation(struct policy *policy,
                                  struct hf_revocation *revocation,
                                  struct hf_error *error);
/* Make an operator's revocation cover the identity's latest enrollment, even if
 * that was dated by an arbiter whose clock is ahead of ours. */
void policy_cover_enrollment(const struct policy *policy,
                             struct hf_revocation *revocation);

#endif
