/* SPDX-License-Identifier: Apache-2.0 */
/* A round of questions that finds out which cluster this is, and whether it may
 * be used. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_SEAL_CLUSTER_H
#define HF_STORE_ETCD_SEAL_CLUSTER_H

#include "store/etcd/seal/roster.h"
#include "store/etcd/seal/seal.h"

/* One round of the questions of cluster.c. */
struct hf_etcd_round {
    enum hf_etcd_step {
        HF_STEP_NONE,
        HF_STEP_LOGIN,
        HF_STEP_VERSION,
        HF_STEP_FIRST, /* read the record of the store, and our heartbeat */
        HF_STEP_STATUS,
        HF_STEP_MEMBERS,
        HF_STEP_COMMIT, /* read our last put, at its revision */
        HF_STEP_LAST,   /* read the record again */
        HF_STEP_BIND,   /* write it, and begin again */
        HF_STEP_HEARTBEAT,
        HF_STEP_AGREE
    } step;
    struct hf_task *task; /* the question that is on its way */
    struct hf_time at;    /* NONE: begin the next round; AGREE: stop waiting */
    struct hf_time heartbeat_at;
    /* Until then a quorum counts as present, since one has answered a round. */
    struct hf_time quorum_until;
    bool needs_login;
    bool needs_barrier; /* see hf_etcd_bar_late_writes */
    /* Why the last round has failed although etcd answered, and until when that
     * counts. Code OK: it has not. */
    struct hf_error refusal;
    struct hf_time refusal_ends;
    uint64_t passed_on; /* the connection of the last good round */
    uint64_t term;      /* and its Raft term */

    /* What was known when it began. */
    uint64_t revision_seen;
    struct hf_etcd_commit commit;
    /* What it has found. */
    uint64_t revision; /* of the first read */
    uint64_t first_term;
    uint64_t changed;   /* revision of the record, or 0 */
    uint64_t heartbeat; /* revision of our heartbeat, or 0 */
    int64_t applied;    /* index in etcd's log */
    bool is_commit_lost;
    /* What BIND writes. */
    struct hf_store_identity identity;
    struct hf_etcd_seal seal;
    struct hf_roster roster;
};

/* Ask the first questions on a new connection. */
void hf_etcd_greet(struct hf_etcd *etcd);
/* etcd has answered a question of the round. Frees the task. */
void hf_etcd_greet_answer(struct hf_etcd *etcd, struct hf_task *answered);
/* An answer shows the store's record; NULL: there is none. False: it is not
 * the one that is known, and everything has to be checked again. */
bool hf_etcd_identify(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/* etcd has said that its alarm CORRUPT is raised. */
void hf_etcd_found_corrupt(struct hf_etcd *etcd);
/* Does an alarm of etcd keep the handle from using it? Then NOSPACE or
 * SUSPENDED says so; otherwise the result is NULL. */
const struct hf_error *hf_etcd_refusal(const struct hf_etcd *etcd);
/* Send no request until everything has been checked again. */
void hf_etcd_doubt(struct hf_etcd *etcd);
/* Write the record of the store again before any further request is sent. Every
 * transaction compares that record, so those that are still on their way fail.
 */
void hf_etcd_bar_late_writes(struct hf_etcd *etcd);
/* Do what is due, and return when to call this again. */
struct hf_time hf_etcd_round_tend(struct hf_etcd *etcd);

#endif
