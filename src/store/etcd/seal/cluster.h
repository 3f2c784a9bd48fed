/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rounds of checks. A round is a series of calls that finds out which cluster
 * the handle is connected to, and whether that cluster has lost data. If it
 * has, the store is sealed. Only for src/store/etcd; state.h explains the other
 * terms.
 *
 * The canary is the key heartbeat/NAME, with which a handle detects that the
 * cluster was rolled back to older data. A handle that has a local state file
 * writes its canary about once a minute, provided that it has made other puts
 * in the meantime.
 */
#ifndef HF_STORE_ETCD_SEAL_CLUSTER_H
#define HF_STORE_ETCD_SEAL_CLUSTER_H

#include "store/etcd/seal/cluster_id.h"
#include "store/etcd/seal/roster.h"
#include "store/etcd/seal/seal.h"

/*
 * The state of the current round, and what remains known from earlier rounds.
 */
struct hf_etcd_round {
    enum hf_etcd_step {
        HF_STEP_NONE,
        HF_STEP_LOGIN,
        HF_STEP_VERSION,
        HF_STEP_FIRST, /* read the store record and our canary key */
        HF_STEP_STATUS,
        HF_STEP_MEMBERS,
        HF_STEP_COMMIT, /* read our last put, at its revision */
        HF_STEP_LAST,   /* read HF_LEFT_OUT_KEY, and the store record again */
        HF_STEP_BIND,   /* write the store record, and begin again */
        HF_STEP_CANARY,
        HF_STEP_AGREE
    } step;
    struct hf_task *task; /* the call in flight, or NULL */
    /* In HF_STEP_NONE, when the next round begins. In HF_STEP_AGREE, when to
     * stop waiting for the comparison of the members. */
    struct hf_time at;
    struct hf_time canary_at;
    /* Until this time, etcd is assumed to have a quorum, because it has
     * recently answered one of the transactions of a round. */
    struct hf_time quorum_until;
    bool needs_login;
    /* The next round must write the store record again. Transactions that are
     * still in flight then fail, because they require that record to be
     * unchanged; see hf_etcd_bar_late_writes. */
    bool needs_barrier;
    /* The error that requests get because an alarm of etcd has stopped the last
     * round, and the time until which that error applies. The code is HF_ERR_OK
     * if there is no such error. */
    struct hf_error refusal;
    struct hf_time refusal_ends;
    /* The connection on which the last successful round ran. */
    uint64_t passed_on;
    uint64_t term; /* the Raft term of that round */
    struct hf_etcd_other_ids other_ids;
    /* The handle has met an older cluster of the store (split_brain.h), and
     * has not yet noted that in the newer one. */
    bool has_split_brain;
    /* Unless a round ends before this time, the next one waits longer for the
     * comparison of the members. */
    struct hf_time absent_at;

    /* The newest revision and our last put, as known when the round began. */
    uint64_t revision_seen;
    struct hf_etcd_commit commit;
    /* What the calls of this round have returned. */
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t revision; /* etcd's revision at the first read */
    uint64_t first_term;
    uint64_t changed; /* the revision of the store record, or 0 */
    uint64_t canary;  /* the revision of our canary key, or 0 */
    int64_t applied;  /* the applied index of etcd's Raft log */
    bool is_commit_lost;
    /* The contents of the store record that HF_STEP_BIND writes. */
    struct hf_store_identity identity;
    bool is_unused;
    int64_t restored_at_ms;
    int64_t met_at_ms;
    struct hf_etcd_seal seal;
    struct hf_roster roster;
};

/*
 * Begin a round that includes the login and the check of etcd's version, as a
 * new connection needs. Requests wait until it has passed.
 */
void hf_etcd_round_start(struct hf_etcd *etcd);
/* Handle the answer to a call of a round, and free the task. */
void hf_etcd_round_answer(struct hf_etcd *etcd, struct hf_task *answered);
/*
 * Returns whether the store record `kv` from an answer still has the revision
 * that the handle knows. If the revision differs or `kv` is NULL, this returns
 * false, and requests wait for a new round of checks.
 */
bool hf_etcd_check_identity(struct hf_etcd *etcd, const Hf__KeyValue *kv);
/* Handle etcd's CORRUPT alarm: stop using the cluster, and seal the store. */
void hf_etcd_found_corrupt(struct hf_etcd *etcd);
/*
 * If an alarm of etcd keeps the handle from using the cluster, return the error
 * for requests, NOSPACE or SUSPENDED. Otherwise return NULL.
 */
const struct hf_error *hf_etcd_refusal(const struct hf_etcd *etcd);
/*
 * Hold back all requests until a new round of checks has succeeded.
 */
void hf_etcd_require_round(struct hf_etcd *etcd);
/*
 * Make sure that etcd cannot execute a write that was sent earlier and is still
 * unanswered. To that end, the next round writes the store record again, and
 * further requests wait for that round. Every writing transaction requires the
 * store record to have the revision that the handle knew when it sent the
 * transaction, so the earlier transactions then fail. This function does
 * nothing while etcd has its NOSPACE alarm, because etcd then accepts no put.
 */
void hf_etcd_bar_late_writes(struct hf_etcd *etcd);
/*
 * Begin or continue a round if that is due. Returns when to call this function
 * again.
 */
struct hf_time hf_etcd_round_tick(struct hf_etcd *etcd);

#endif
