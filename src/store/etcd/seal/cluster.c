/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A round is a series of calls that checks whether the etcd cluster has lost
 * data, for example by a rollback to an older snapshot; see cluster.h. This
 * file makes the calls, and seal.c evaluates their answers. Requests must wait
 * for a round to pass in three cases: the connection is new, a Raft election
 * has taken place, or the store record has changed. The periodic rounds run
 * alongside the requests. See docs/internals/etcd-seal.md.
 *
 * Each handle remembers its own last acknowledged put, normally in a local
 * state file. A handle with such a file also rewrites a key of its own from
 * time to time, the canary key, whose revision would fall in a rollback. If a
 * check fails, the store is sealed.
 */
#include "store/etcd/seal/cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/etcd/credentials.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/compare_members.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/seal/seal.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"

#define ROUND_EVERY hf_duration_ms(5000)
/*
 * If etcd's NOSPACE or CORRUPT alarm aborts a round of checks, requests fail
 * with an error that names the alarm. They do so until a round passes or this
 * time is over. The time is long enough to try each member.
 */
#define REFUSAL_LASTS hf_duration_ms(10000)
/*
 * How long etcd is assumed to have a quorum after it has answered a transaction
 * of a round. This only selects the error for a request that has waited too
 * long for a round to pass (fail_waiting in etcd.c). If a quorum is assumed,
 * the error is "etcd is slow"; otherwise it says that etcd is unavailable.
 *
 * This time is shorter than the time that a request waits (WAIT_LIMIT in
 * etcd.c). So if etcd has answered nothing during the whole wait, the request
 * gets the second error.
 */
#define QUORUM_LASTS hf_duration_ms(4000)
/*
 * How often the canary key (see cluster.h) is written. A round normally detects
 * a rollback by reading our last put at its revision. That is impossible once
 * etcd has compacted that revision. The canary key then still reveals a
 * rollback, but only one that goes back to before the key was last written. So
 * this period must be much less than the five minutes of history that
 * compaction normally leaves.
 */
#define CANARY_EVERY hf_duration_ms(60000)
/*
 * How long requests wait while the data of the etcd members is compared
 * (compare_members.c). There must be a limit, because a member may hang and
 * never answer.
 */
#define AGREE_LIMIT hf_duration_ms(300)
/*
 * The limit for a handle that has just started, has been sealed, or has passed
 * no round for ABSENCE. The store may have been restored elsewhere meanwhile,
 * which only the comparison shows.
 */
#define AGREE_LIMIT_AFTER_ABSENCE hf_duration_ms(2000)
#define ABSENCE hf_duration_ms(20000)
/*
 * The same while the name of a member is being looked up for the first time.
 * With its defaults, the resolver answers or gives up within 30 s.
 */
#define AGREE_LIMIT_WITH_LOOKUP hf_duration_ms(35000)

/*
 * The buffer for building one call. It is enough for the longest key, or for
 * the store record.
 */
enum { CALL_BUFFER_SIZE = 16 * HF_BUILD_OP };

/*
 * Abort the round of checks. If the handle may not send requests until a round
 * has passed, also switch to another member.
 */
static void abort_round(struct hf_etcd *etcd, const char *why)
{
    etcd->round.step = HF_STEP_NONE;
    if (!etcd->is_ready && hf_grpc_connection(etcd->grpc) == etcd->connection)
        hf_grpc_leave(etcd->grpc, why, etcd->now);
}

static void abort_for_alarm(struct hf_etcd *etcd, enum hf_err code,
                            const char *why)
{
    (void)hf_error_set(&etcd->round.refusal, code, "%s", why);
    etcd->round.refusal_ends = hf_time_add(etcd->now, REFUSAL_LASTS);
    abort_round(etcd, why);
}

const struct hf_error *hf_etcd_refusal(const struct hf_etcd *etcd)
{
    const struct hf_etcd_round *round = &etcd->round;

    if (etcd->is_ready || !round->refusal.code ||
        hf_time_reached(round->refusal_ends, etcd->now))
        return NULL;
    return &round->refusal;
}

/* ---- calls --------------------------------------------------------------- */

static void ask(struct hf_etcd *etcd, enum hf_etcd_step step, const char *path,
                const ProtobufCMessage *message)
{
    struct hf_etcd_round *round = &etcd->round;
    bool writes = step == HF_STEP_BIND || step == HF_STEP_CANARY;

    round->step = step;
    round->task =
        hf_task_new(etcd, writes ? HF_TASK_BIND : HF_TASK_CHECK, path);
    if (round->task)
        (void)hf_task_send_message(etcd, round->task, message);
    else
        abort_round(etcd, "no memory for a question");
}

static void ask_status(struct hf_etcd *etcd, enum hf_etcd_step step)
{
    Hf__StatusRequest message;

    hf__status_request__init(&message);
    ask(etcd, step, "/etcdserverpb.Maintenance/Status", &message.base);
}

static void ask_members(struct hf_etcd *etcd)
{
    Hf__MemberListRequest message;

    hf__member_list_request__init(&message);
    ask(etcd, HF_STEP_MEMBERS, "/etcdserverpb.Cluster/MemberList",
        &message.base);
}

static const Hf__TxnRequest *build_txn(struct hf_build *build,
                                       enum hf_etcd_step step)
{
    const struct hf_etcd_round *round = &build->etcd->round;
    const struct hf_bytes none = {0};
    ProtobufCBinaryData store = hf_build_key(build, "store", none);
    ProtobufCBinaryData canary = hf_build_lease_key(
        build, "heartbeat/", build->etcd->last_seen.memory.name);
    Hf__TxnRequest *txn = hf_build_txn(build, 1, 2, 0);
    Hf__Op *op;

    if (step == HF_STEP_COMMIT) {
        op =
            hf_build_range(build, hf_build_key(build, round->commit.key, none));
        op->range->revision = (int64_t)round->commit.revision;
    } else if (step == HF_STEP_BIND) {
        hf_build_if(build, txn, store, HF__COMPARE_TARGET__COMPARE_MOD,
                    HF__COMPARE_RESULT__COMPARE_EQUAL, round->changed);
        op = hf_build_put(build, store, hf_etcd_identity_value(build, 0), 0);
    } else if (step == HF_STEP_CANARY) {
        op = hf_build_put(build, canary, (ProtobufCBinaryData){0, NULL}, 0);
    } else if (step == HF_STEP_LAST) {
        txn->success[txn->n_success++] =
            hf_build_range(build, hf_build_key(build, HF_LEFT_OUT_KEY, none));
        op = hf_build_range(build, store);
    } else {
        txn->success[txn->n_success++] = hf_build_range(build, canary);
        op = hf_build_range(build, store);
    }
    txn->success[txn->n_success++] = op;
    return txn;
}

static void ask_txn(struct hf_etcd *etcd, enum hf_etcd_step step)
{
    struct hf_build build = {.etcd = etcd, .left = CALL_BUFFER_SIZE};
    void *memory = NULL;

    build.at = hf_etcd_alloc(&memory, build.left);
    if (build.at)
        ask(etcd, step, "/etcdserverpb.KV/Txn", &build_txn(&build, step)->base);
    else
        abort_round(etcd, "no memory for a question");
    hf_etcd_free(&memory);
}

/*
 * Send the first read of a round. The round later asks the member for its
 * status and for the member list, and a member answers those calls from its
 * local state, however far it lags. This read is linearizable, so the member
 * must catch up before it answers.
 *
 * The round will check that etcd still has the newest known revision and our
 * last put. Requests may go on during the round and advance both, so this
 * function copies them before it sends the read. A write that is acknowledged
 * later may be missing from the answer to the read, and would be mistaken for
 * lost data.
 */
static void ask_first(struct hf_etcd *etcd)
{
    etcd->round.revision_seen = etcd->revision;
    etcd->round.commit = etcd->last_seen.memory.commit;
    etcd->round.is_commit_lost = false;
    ask_txn(etcd, HF_STEP_FIRST);
}

void hf_etcd_round_start(struct hf_etcd *etcd)
{
    Hf__AuthenticateRequest message;
    struct hf_error error;

    etcd->connection = hf_grpc_connection(etcd->grpc);
    etcd->is_ready = etcd->round.needs_login = false;
    hf_etcd_comparison_stop(etcd);
    if (!etcd->user) {
        ask_status(etcd, HF_STEP_VERSION);
        return;
    }
    if (hf_etcd_read_password(etcd, &error))
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "kept the old password: %.300s", error.text);
    (void)hf_grpc_set_auth_token(etcd->grpc, "");
    hf__authenticate_request__init(&message);
    message.name = etcd->user;
    message.password = etcd->password;
    ask(etcd, HF_STEP_LOGIN, "/etcdserverpb.Auth/Authenticate", &message.base);
}

void hf_etcd_require_round(struct hf_etcd *etcd)
{
    etcd->connection = 0;
    etcd->is_ready = false;
}

void hf_etcd_bar_late_writes(struct hf_etcd *etcd)
{
    /* The writes in flight are stopped by a put of the store record, because
     * they require that record to be unchanged. While etcd has its NOSPACE
     * alarm, it would refuse that put. But it then also refuses the puts of the
     * transactions in flight, so there is nothing to do. */
    if (etcd->has_alarm)
        return;
    etcd->round.needs_barrier = true;
    if (etcd->is_ready)
        hf_etcd_require_round(etcd);
}

bool hf_etcd_check_identity(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    if (kv && (uint64_t)kv->mod_revision == etcd->identity_revision)
        return true;
    if (etcd->is_ready)
        hf_etcd_require_round(etcd);
    return false;
}

/* ---- versions ------------------------------------------------------------ */

/*
 * For each minor version of etcd 3: the first patch release without known
 * problems (`good`), and the first that is safe for locks (`works`).
 */
static const struct {
    unsigned int minor;
    unsigned int good;
    unsigned int works;
} versions[] = {{4, 1000, 42}, {5, 33, 28}, {6, 14, 9}, {7, 1, 1}};

enum rating { GOOD, WORKS, UNSAFE };

/* Parse a version such as "3.6.14" or "3.7.0-rc.1" into three numbers. */
static bool read_version(const char *text, unsigned long to[3])
{
    for (size_t i = 0; i < 3; i++) {
        char *end;

        if (*text < '0' || *text > '9')
            return false;
        to[i] = strtoul(text, &end, 10);
        if (i < 2 && *end != '.')
            return false;
        text = end + 1;
    }
    return true;
}

static enum rating rate_version(const char *version)
{
    unsigned long parts[3];

    if (!read_version(version, parts))
        return UNSAFE;
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
        if (parts[0] != 3 || parts[1] != versions[i].minor)
            continue;
        if (parts[2] >= versions[i].good)
            return GOOD;
        return parts[2] >= versions[i].works ? WORKS : UNSAFE;
    }
    return parts[0] > 3 || (parts[0] == 3 && parts[1] > 7) ? GOOD : UNSAFE;
}

bool hf_etcd_is_safe_version(const char *version)
{
    return rate_version(version) != UNSAFE;
}

static void check_version(struct hf_etcd *etcd,
                          const Hf__StatusResponse *answer)
{
    enum rating rating = rate_version(answer->version);
    char text[400];

    if (rating == UNSAFE && !etcd->allow_unsafe) {
        snprintf(text, sizeof(text),
                 "etcd %.40s can grant a lock twice; use 3.5.33, 3.6.14, 3.7.1 "
                 "or later, or --allow-unsafe-etcd for a trial",
                 answer->version);
        etcd->is_unusable = true;
        abort_round(etcd, text);
        return;
    }
    if (rating == UNSAFE)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "etcd %.40s can grant a lock twice: use it for trials only",
                 answer->version);
    else if (rating == WORKS)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "etcd %.40s has known faults in its access control: "
                 "please update it",
                 answer->version);
    ask_first(etcd);
}

/* ---- answers ------------------------------------------------------------- */

static void handle_login(struct hf_etcd *etcd,
                         const Hf__AuthenticateResponse *answer)
{
    if (answer && hf_grpc_set_auth_token(etcd->grpc, answer->token))
        ask_status(etcd, HF_STEP_VERSION);
    else
        abort_round(etcd, "no answer to the password");
}

static bool is_corrupt(const Hf__StatusResponse *answer)
{
    for (size_t i = 0; i < answer->n_errors; i++) {
        if (strstr(answer->errors[i], "CORRUPT"))
            return true;
    }
    return false;
}

/*
 * etcd accepts no write while its CORRUPT alarm is raised. So the fact that the
 * store is sealed (see seal.h) is saved in the state file now, and is written
 * to etcd after the alarm has been cleared.
 */
void hf_etcd_found_corrupt(struct hf_etcd *etcd)
{
    static const char why[] = "corruption: etcd has raised its alarm CORRUPT";

    etcd->is_ready = false;
    abort_for_alarm(etcd, HF_ERR_SUSPENDED, why);
    hf_etcd_seal(etcd, "%s", why);
}

/* Note who has answered, and compare that with the cluster that we remember.
 * If we remember none, seal.c compares it with the store record. */
static enum hf_err identify_member(struct hf_etcd *etcd,
                                   const Hf__Header *header,
                                   struct hf_error *error)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    etcd->round.cluster_id = header->cluster_id;
    etcd->round.member_id = header->member_id;
    if (!memory->cluster)
        return HF_ERR_OK;
    return hf_etcd_check_cluster_id(etcd, memory->cluster, memory->members,
                                    error);
}

static void handle_status(struct hf_etcd *etcd,
                          const Hf__StatusResponse *answer)
{
    struct hf_error error;

    if (!answer || !answer->header) {
        abort_round(etcd, "its status cannot be read");
    } else if (answer->is_learner) {
        abort_round(etcd, "it is a learner");
    } else if (!answer->leader) {
        abort_round(etcd, "it has no leader");
    } else if (identify_member(etcd, answer->header, &error)) {
        abort_round(etcd, error.text);
    } else if (is_corrupt(answer)) {
        hf_etcd_found_corrupt(etcd);
    } else if (etcd->round.step == HF_STEP_VERSION) {
        check_version(etcd, answer);
    } else {
        etcd->round.applied = (int64_t)answer->applied_index;
        ask_members(etcd);
    }
}

/* Write the names of the voting members, as hf_etcd_servers describes them. */
static void list_names(const Hf__MemberListResponse *answer,
                       char to[HF_ETCD_SERVERS_SIZE])
{
    size_t size = 0;

    to[0] = '\0';
    for (size_t i = 0; i < answer->n_members; i++) {
        const Hf__Member *member = answer->members[i];
        char url[128];

        /* A member that was added has no name until it has started. */
        if (member->is_learner || !member->name[0])
            continue;
        snprintf(url, sizeof(url), "https://%s:2380", member->name);
        size += (size_t)snprintf(to + size, HF_ETCD_SERVERS_SIZE - size, "%s%s",
                                 size ? "," : "", member->name);
        if (size >= HF_ETCD_SERVERS_SIZE || member->n_peer_urls != 1 ||
            strcmp(member->peer_urls[0], url) != 0) {
            to[0] = '\0';
            return;
        }
    }
}

static void handle_members(struct hf_etcd *etcd,
                           const Hf__MemberListResponse *answer)
{
    if (!answer || !answer->header || !answer->n_members ||
        answer->n_members > HF_ETCD_MEMBERS_MAX) {
        abort_round(etcd, "its list of members cannot be read");
        return;
    }
    etcd->cluster = answer->header->cluster_id;
    etcd->member_count = 0;
    for (size_t i = 0; i < answer->n_members; i++) {
        if (!answer->members[i]->is_learner)
            etcd->members[etcd->member_count++].id = answer->members[i]->id;
    }
    list_names(answer, etcd->member_names);
    ask_txn(etcd, etcd->round.commit.revision ? HF_STEP_COMMIT : HF_STEP_LAST);
}

static uint64_t changed_at(const Hf__RangeResponse *range)
{
    return range->n_kvs ? (uint64_t)range->kvs[0]->mod_revision : 0;
}

/*
 * Returns whether a read has found the put `commit`, with the same revision and
 * value.
 */
static bool shows_commit(const Hf__RangeResponse *range,
                         const struct hf_etcd_commit *commit)
{
    return changed_at(range) == commit->revision &&
           range->kvs[0]->value.len >= commit->size &&
           hf_etcd_hash(0, range->kvs[0]->value.data, (size_t)commit->size) ==
               commit->hash;
}

static void compare_members(struct hf_etcd *etcd)
{
    bool was_absent = hf_time_reached(etcd->round.absent_at, etcd->now) &&
                      !etcd->checks.failed[0];
    struct hf_duration limit = AGREE_LIMIT;

    etcd->round.step = HF_STEP_AGREE;
    hf_etcd_comparison_start(etcd);
    if (was_absent)
        limit = hf_etcd_comparison_awaits_lookup(etcd)
                    ? AGREE_LIMIT_WITH_LOOKUP
                    : AGREE_LIMIT_AFTER_ABSENCE;
    etcd->round.at = hf_time_add(etcd->now, limit);
}

/*
 * A handle without a state file writes no canary key. Such a handle has no
 * lasting name, so each start would leave another key behind in etcd.
 */
static bool is_canary_due(const struct hf_etcd *etcd)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    return etcd->last_seen.file && memory->commit.revision > memory->canary &&
           (!memory->canary ||
            hf_time_reached(etcd->round.canary_at, etcd->now));
}

static void conclude_round(struct hf_etcd *etcd, const Hf__TxnResponse *answer)
{
    struct hf_etcd_round *round = &etcd->round;
    uint64_t revision = (uint64_t)answer->header->revision;
    struct hf_error error;

    /* Compute how far etcd's applied Raft index is ahead of its revision. The
     * difference is saved whenever the store record is written. If a later
     * round finds a smaller difference, seal.c reports a restore.
     *
     * The round has read the revision, then the index, and then the revision
     * again. Writes may have happened in between, so the exact difference is
     * unknown. The value to be saved is computed here from the second revision,
     * so it can only be too low. The value that seal.c checks is computed from
     * the first revision, so it can only be too high. Neither error can cause a
     * false alarm. */
    etcd->log_ahead = round->applied - answer->header->revision;
    switch (hf_etcd_evaluate_round(etcd, hf_etcd_last_read(answer), &error)) {
    case HF_ETCD_VERDICT_ERROR:
        abort_round(etcd, error.text);
        return;
    case HF_ETCD_VERDICT_WRITE:
        etcd->is_ready = false;
        ask_txn(etcd, HF_STEP_BIND);
        return;
    case HF_ETCD_VERDICT_USE:
        break;
    }
    round->refusal.code = HF_ERR_OK;
    round->other_ids.count = 0;
    hf_grpc_stop_avoiding(etcd->grpc, etcd->cluster);
    round->passed_on = etcd->connection;
    round->term = round->first_term;
    if (!etcd->checks.failed[0] && !etcd->last_seen.memory.is_unused)
        memcpy(etcd->servers, etcd->member_names, sizeof(etcd->servers));
    if (revision > etcd->revision)
        etcd->revision = revision;
    if (is_canary_due(etcd)) {
        round->canary_at = hf_time_add(etcd->now, CANARY_EVERY);
        ask_txn(etcd, HF_STEP_CANARY);
    } else {
        compare_members(etcd);
    }
}

static void handle_txn(struct hf_etcd *etcd, const Hf__TxnResponse *answer)
{
    struct hf_etcd_round *round = &etcd->round;
    const Hf__RangeResponse *first =
        answer ? hf_etcd_range_at(answer, 0) : NULL;
    const Hf__RangeResponse *record =
        answer ? hf_etcd_range_at(answer, 1) : NULL;

    round->quorum_until = hf_time_add(etcd->now, QUORUM_LASTS);
    if (!answer || !answer->header) {
        abort_round(etcd, "its answer cannot be read");
    } else if (round->step == HF_STEP_BIND) {
        round->needs_barrier = false;
        /* Begin the round again, to check the new store record. It does not
         * matter whether our write has succeeded or another handle has written
         * the record first. */
        ask_first(etcd);
    } else if (round->step == HF_STEP_CANARY) {
        etcd->last_seen.memory.canary = (uint64_t)answer->header->revision;
        etcd->last_seen.is_dirty = true;
        compare_members(etcd);
    } else if (round->step == HF_STEP_COMMIT && first) {
        round->is_commit_lost = !shows_commit(first, &round->commit);
        ask_txn(etcd, HF_STEP_LAST);
    } else if (!first || !record) {
        abort_round(etcd, "its data cannot be read");
    } else if (round->step == HF_STEP_FIRST) {
        round->revision = (uint64_t)answer->header->revision;
        round->first_term = answer->header->raft_term;
        round->canary = changed_at(first);
        round->changed = changed_at(record);
        ask_status(etcd, HF_STEP_STATUS);
    } else if (changed_at(record) != round->changed) {
        /* The store record has changed during the round, so the other answers
         * may be outdated. */
        ask_first(etcd);
    } else {
        hf_etcd_follow_left_out(etcd, first->n_kvs ? first->kvs[0] : NULL);
        conclude_round(etcd, answer);
    }
}

static void handle_answer(struct hf_etcd *etcd, struct hf_rpc *call,
                          void **memory)
{
    enum hf_etcd_step step = etcd->round.step;

    etcd->is_unusable |= call->status == HF_RPC_INVALID_ARGUMENT ||
                         call->status == HF_RPC_PERMISSION_DENIED;
    if (call->end != HF_RPC_ANSWERED)
        abort_round(etcd, "it does not answer");
    else if (step == HF_STEP_COMMIT && call->status == HF_RPC_OUT_OF_RANGE)
        /* etcd cannot read at the revision of our last put, so skip that check.
         * There are two possible causes, and check_memory in seal.c has another
         * check for each. If etcd has compacted that revision, the check of the
         * canary key can still reveal a rollback. If etcd has not reached that
         * revision, it has been rolled back, and the check of its current
         * revision fails. */
        ask_txn(etcd, HF_STEP_LAST);
    else if (step == HF_STEP_CANARY && call->status != HF_RPC_OK)
        /* The put of the canary key has failed, perhaps because etcd is full.
         * Continue anyway, because clients must still be able to release locks
         * on a full cluster. */
        compare_members(etcd);
    else if (call->status == HF_RPC_RESOURCE_EXHAUSTED && etcd->has_alarm)
        abort_for_alarm(etcd, HF_ERR_NOSPACE, etcd->status.no_grants);
    else if (call->status != HF_RPC_OK)
        abort_round(etcd, call->why);
    else if (step == HF_STEP_LOGIN)
        handle_login(
            etcd, hf_etcd_unpack(call, &hf__authenticate_response__descriptor,
                                 memory));
    else if (step == HF_STEP_VERSION || step == HF_STEP_STATUS)
        handle_status(
            etcd,
            hf_etcd_unpack(call, &hf__status_response__descriptor, memory));
    else if (step == HF_STEP_MEMBERS)
        handle_members(
            etcd, hf_etcd_unpack(call, &hf__member_list_response__descriptor,
                                 memory));
    else
        handle_txn(etcd,
                   hf_etcd_unpack(call, &hf__txn_response__descriptor, memory));
}

void hf_etcd_round_answer(struct hf_etcd *etcd, struct hf_task *answered)
{
    /* Ignore the answer if a newer round has begun or is about to begin. */
    if (answered == etcd->round.task && etcd->connection)
        handle_answer(etcd, &answered->call, &answered->memory);
    if (answered == etcd->round.task)
        etcd->round.task = NULL;
    hf_task_free(answered);
}

/* ---- time ---------------------------------------------------------------- */

struct hf_time hf_etcd_round_tick(struct hf_etcd *etcd)
{
    struct hf_etcd_round *round = &etcd->round;
    struct hf_time at = hf_etcd_comparison_tick(etcd);
    bool is_due = hf_time_reached(round->at, etcd->now);

    if (!etcd->connection)
        return at;
    if (round->step == HF_STEP_AGREE &&
        (is_due || !hf_etcd_comparison_is_running(etcd))) {
        round->step = HF_STEP_NONE;
        round->at = hf_time_add(etcd->now, ROUND_EVERY);
        round->absent_at = etcd->checks.failed[0]
                               ? etcd->now
                               : hf_time_add(etcd->now, ABSENCE);
        etcd->is_ready = true;
        etcd->recheck_waiting |= etcd->waiting.first != NULL;
    } else if (round->step == HF_STEP_NONE && is_due) {
        round->at = hf_time_add(etcd->now, ROUND_EVERY);
        if (round->needs_login)
            hf_etcd_round_start(etcd);
        else
            ask_first(etcd);
    }
    return round->task ? at : hf_time_min(at, round->at);
}
