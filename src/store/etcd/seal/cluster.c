/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which cluster is this, and may it be used? A round of questions finds that
 * out, and seal.c judges the answers. Requests wait for the round on a new
 * connection, after an election, and when the record of the store has changed.
 * Other rounds run beside them. See docs/internals/etcd-seal.md.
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

#define ROUND_EVERY hf_span_ms(5000)
/* Longer than it takes to try each member. */
#define REFUSAL_LASTS hf_span_ms(10000)
/* Less than a request waits, so that an outage is known as one by then. */
#define QUORUM_LASTS hf_span_ms(4000)
/* Much less than the five minutes of history that compaction leaves. */
#define HEARTBEAT_EVERY hf_span_ms(60000)
/* How long requests wait for the other members. One of them may be frozen. */
#define AGREE_LIMIT hf_span_ms(300)

/* Enough for the longest key, or for the record of the store. */
enum { QUESTION_SIZE = 16 * HF_BUILD_OP };

/* If requests wait for this round, try another member. */
static void give_up(struct hf_etcd *etcd, const char *why)
{
    etcd->round.step = HF_STEP_NONE;
    if (!etcd->is_ready && hf_grpc_connection(etcd->grpc) == etcd->connection)
        hf_grpc_leave(etcd->grpc, why, etcd->now);
}

static void refuse(struct hf_etcd *etcd, enum hf_err code, const char *why)
{
    (void)hf_error_set(&etcd->round.refusal, code, "%s", why);
    etcd->round.refusal_ends = hf_time_add(etcd->now, REFUSAL_LASTS);
    give_up(etcd, why);
}

const struct hf_error *hf_etcd_refusal(const struct hf_etcd *etcd)
{
    const struct hf_etcd_round *round = &etcd->round;

    if (etcd->is_ready || !round->refusal.code ||
        hf_time_reached(round->refusal_ends, etcd->now))
        return NULL;
    return &round->refusal;
}

/* ---- questions ----------------------------------------------------------- */

static void ask(struct hf_etcd *etcd, enum hf_etcd_step step, const char *path,
                const ProtobufCMessage *message)
{
    struct hf_etcd_round *round = &etcd->round;
    bool writes = step == HF_STEP_BIND || step == HF_STEP_HEARTBEAT;

    round->step = step;
    round->task =
        hf_task_new(etcd, writes ? HF_TASK_BIND : HF_TASK_CHECK, path);
    if (round->task)
        (void)hf_task_once(etcd, round->task, message);
    else
        give_up(etcd, "no memory for a question");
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
    ProtobufCBinaryData heartbeat = hf_build_lease_key(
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
    } else if (step == HF_STEP_HEARTBEAT) {
        op = hf_build_put(build, heartbeat, (ProtobufCBinaryData){0, NULL}, 0);
    } else {
        txn->success[txn->n_success++] = hf_build_range(build, heartbeat);
        op = hf_build_range(build, store);
    }
    txn->success[txn->n_success++] = op;
    return txn;
}

static void ask_txn(struct hf_etcd *etcd, enum hf_etcd_step step)
{
    struct hf_build build = {.etcd = etcd, .left = QUESTION_SIZE};
    void *memory = NULL;

    build.at = hf_etcd_alloc(&memory, build.left);
    if (build.at)
        ask(etcd, step, "/etcdserverpb.KV/Txn", &build_txn(&build, step)->base);
    else
        give_up(etcd, "no memory for a question");
    hf_etcd_free(&memory);
}

/*
 * A member tells its status and its members as it knows them, however far it
 * lags. So a linearizable read comes first, which makes it catch up. A read
 * need only show what was acknowledged before it was sent.
 */
static void ask_first(struct hf_etcd *etcd)
{
    etcd->round.revision_seen = etcd->revision;
    etcd->round.commit = etcd->last_seen.memory.commit;
    etcd->round.is_commit_lost = false;
    ask_txn(etcd, HF_STEP_FIRST);
}

void hf_etcd_greet(struct hf_etcd *etcd)
{
    Hf__AuthenticateRequest message;
    struct hf_error error;

    etcd->connection = hf_grpc_connection(etcd->grpc);
    etcd->is_ready = etcd->round.needs_login = false;
    hf_etcd_agree_stop(etcd);
    if (!etcd->user) {
        ask_status(etcd, HF_STEP_VERSION);
        return;
    }
    if (hf_etcd_read_password(etcd, &error))
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "kept the old password: %.300s", error.text);
    (void)hf_grpc_set_token(etcd->grpc, "");
    hf__authenticate_request__init(&message);
    message.name = etcd->user;
    message.password = etcd->password;
    ask(etcd, HF_STEP_LOGIN, "/etcdserverpb.Auth/Authenticate", &message.base);
}

void hf_etcd_doubt(struct hf_etcd *etcd)
{
    etcd->connection = 0;
    etcd->is_ready = false;
}

void hf_etcd_bar_late_writes(struct hf_etcd *etcd)
{
    /* A full etcd takes no put, neither this one nor a late one. */
    if (etcd->has_alarm)
        return;
    etcd->round.needs_barrier = true;
    if (etcd->is_ready)
        hf_etcd_doubt(etcd);
}

bool hf_etcd_identify(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    if (kv && (uint64_t)kv->mod_revision == etcd->identity_revision)
        return true;
    if (etcd->is_ready)
        hf_etcd_doubt(etcd);
    return false;
}

/* ---- versions ------------------------------------------------------------ */

/* From which patch on each line of etcd is good, and from which on it works. */
static const struct {
    unsigned int minor;
    unsigned int good;
    unsigned int works;
} versions[] = {{4, 1000, 42}, {5, 33, 28}, {6, 14, 9}, {7, 1, 1}};

enum judgement { GOOD, WORKS, UNSAFE };

/* Read "3.6.14" or "3.7.0-rc.1". */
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

static enum judgement judge_version(const char *version)
{
    unsigned long is[3];

    if (!read_version(version, is))
        return UNSAFE;
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
        if (is[0] == 3 && is[1] == versions[i].minor)
            return is[2] >= versions[i].good    ? GOOD
                   : is[2] >= versions[i].works ? WORKS
                                                : UNSAFE;
    }
    return is[0] > 3 || (is[0] == 3 && is[1] > 7) ? GOOD : UNSAFE;
}

bool hf_etcd_is_safe_version(const char *version)
{
    return judge_version(version) != UNSAFE;
}

static void check_version(struct hf_etcd *etcd,
                          const Hf__StatusResponse *answer)
{
    enum judgement judgement = judge_version(answer->version);
    char text[400];

    if (judgement == UNSAFE && !etcd->allow_unsafe) {
        snprintf(text, sizeof(text),
                 "etcd %.40s can grant a lock twice; use 3.5.33, 3.6.14, 3.7.1 "
                 "or later, or --allow-unsafe-etcd for a trial",
                 answer->version);
        etcd->is_unusable = true;
        give_up(etcd, text);
        return;
    }
    if (judgement != GOOD) {
        snprintf(text, sizeof(text),
                 judgement == UNSAFE
                     ? "etcd %.40s can grant a lock twice: use it for trials "
                       "only"
                     : "etcd %.40s has known faults in its access control: "
                       "please update it",
                 answer->version);
        snprintf(etcd->notice, sizeof(etcd->notice), "%s", text);
    }
    ask_first(etcd);
}

/* ---- answers ------------------------------------------------------------- */

static void login(struct hf_etcd *etcd, const Hf__AuthenticateResponse *answer)
{
    if (answer && hf_grpc_set_token(etcd->grpc, answer->token))
        ask_status(etcd, HF_STEP_VERSION);
    else
        give_up(etcd, "no answer to the password");
}

static bool is_corrupt(const Hf__StatusResponse *answer)
{
    for (size_t i = 0; i < answer->n_errors; i++) {
        if (strstr(answer->errors[i], "CORRUPT"))
            return true;
    }
    return false;
}

/* etcd takes no write now. The seal follows when the alarm is off. */
void hf_etcd_found_corrupt(struct hf_etcd *etcd)
{
    static const char why[] = "corruption: etcd has raised its alarm CORRUPT";

    etcd->is_ready = false;
    refuse(etcd, HF_ERR_SUSPENDED, why);
    hf_etcd_seal(etcd, "%s", why);
}

static void status(struct hf_etcd *etcd, const Hf__StatusResponse *answer)
{
    if (!answer || !answer->leader || answer->is_learner) {
        give_up(etcd, !answer              ? "its status cannot be read"
                      : answer->is_learner ? "it is a learner"
                                           : "it has no leader");
    } else if (is_corrupt(answer)) {
        hf_etcd_found_corrupt(etcd);
    } else if (etcd->round.step == HF_STEP_VERSION) {
        check_version(etcd, answer);
    } else {
        etcd->round.applied = (int64_t)answer->applied_index;
        ask_members(etcd);
    }
}

static void members(struct hf_etcd *etcd, const Hf__MemberListResponse *answer)
{
    if (!answer || !answer->header || !answer->n_members ||
        answer->n_members > HF_ETCD_MEMBERS_MAX) {
        give_up(etcd, "its list of members cannot be read");
        return;
    }
    etcd->cluster = answer->header->cluster_id;
    etcd->member_count = 0;
    for (size_t i = 0; i < answer->n_members; i++) {
        if (!answer->members[i]->is_learner)
            etcd->members[etcd->member_count++].id = answer->members[i]->id;
    }
    ask_txn(etcd, etcd->round.commit.revision ? HF_STEP_COMMIT : HF_STEP_LAST);
}

static uint64_t changed_at(const Hf__RangeResponse *range)
{
    return range->n_kvs ? (uint64_t)range->kvs[0]->mod_revision : 0;
}

static bool shows(const Hf__RangeResponse *range,
                  const struct hf_etcd_commit *commit)
{
    return changed_at(range) == commit->revision &&
           range->kvs[0]->value.len >= commit->size &&
           hf_etcd_hash(0, range->kvs[0]->value.data, (size_t)commit->size) ==
               commit->hash;
}

static void compare_members(struct hf_etcd *etcd)
{
    etcd->round.step = HF_STEP_AGREE;
    etcd->round.at = hf_time_add(etcd->now, AGREE_LIMIT);
    hf_etcd_agree_start(etcd);
}

/* Without a state file, each start would leave another key behind. */
static bool is_heartbeat_due(const struct hf_etcd *etcd)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    return etcd->last_seen.file &&
           memory->commit.revision > memory->heartbeat &&
           (!memory->heartbeat ||
            hf_time_reached(etcd->round.heartbeat_at, etcd->now));
}

static void conclude(struct hf_etcd *etcd, const Hf__TxnResponse *answer)
{
    struct hf_etcd_round *round = &etcd->round;
    uint64_t revision = (uint64_t)answer->header->revision;
    struct hf_error error;

    /* The applied index was read between two revisions. The later one gives a
     * bound that is safe to record, the earlier one that is safe to check. */
    etcd->log_ahead = round->applied - answer->header->revision;
    switch (hf_etcd_judge(etcd, hf_etcd_identity_in(answer), &error)) {
    case HF_VERDICT_ERROR:
        give_up(etcd, error.text);
        return;
    case HF_VERDICT_WRITE:
        etcd->is_ready = false;
        ask_txn(etcd, HF_STEP_BIND);
        return;
    case HF_VERDICT_USE:
        break;
    }
    round->refusal.code = HF_ERR_OK;
    round->passed_on = etcd->connection;
    round->term = round->first_term;
    if (revision > etcd->revision)
        etcd->revision = revision;
    if (is_heartbeat_due(etcd)) {
        round->heartbeat_at = hf_time_add(etcd->now, HEARTBEAT_EVERY);
        ask_txn(etcd, HF_STEP_HEARTBEAT);
    } else {
        compare_members(etcd);
    }
}

static void txn(struct hf_etcd *etcd, const Hf__TxnResponse *answer)
{
    struct hf_etcd_round *round = &etcd->round;
    const Hf__RangeResponse *first =
        answer ? hf_etcd_range_at(answer, 0) : NULL;
    const Hf__RangeResponse *record =
        answer ? hf_etcd_range_at(answer, 1) : NULL;

    round->quorum_until = hf_time_add(etcd->now, QUORUM_LASTS);
    if (!answer || !answer->header) {
        give_up(etcd, "its answer cannot be read");
    } else if (round->step == HF_STEP_BIND) {
        round->needs_barrier = false;
        ask_first(etcd); /* whoever has written it */
    } else if (round->step == HF_STEP_HEARTBEAT) {
        etcd->last_seen.memory.heartbeat = (uint64_t)answer->header->revision;
        etcd->last_seen.is_dirty = true;
        compare_members(etcd);
    } else if (round->step == HF_STEP_COMMIT && first) {
        round->is_commit_lost = !shows(first, &round->commit);
        ask_txn(etcd, HF_STEP_LAST);
    } else if (!first || !record) {
        give_up(etcd, "its data cannot be read");
    } else if (round->step == HF_STEP_FIRST) {
        round->revision = (uint64_t)answer->header->revision;
        round->first_term = answer->header->raft_term;
        round->heartbeat = changed_at(first);
        round->changed = changed_at(record);
        ask_status(etcd, HF_STEP_STATUS);
    } else if (changed_at(record) != round->changed) {
        ask_first(etcd); /* the record is newer than the other answers */
    } else {
        conclude(etcd, answer);
    }
}

static void go_on(struct hf_etcd *etcd, struct hf_rpc *call, void **memory)
{
    enum hf_etcd_step step = etcd->round.step;

    etcd->is_unusable |= call->status == HF_RPC_INVALID_ARGUMENT ||
                         call->status == HF_RPC_PERMISSION_DENIED;
    if (call->end != HF_RPC_ANSWERED)
        give_up(etcd, "it does not answer");
    else if (step == HF_STEP_COMMIT && call->status == HF_RPC_OUT_OF_RANGE)
        ask_txn(etcd, HF_STEP_LAST); /* compacted, or in the future */
    else if (step == HF_STEP_HEARTBEAT && call->status != HF_RPC_OK)
        compare_members(etcd); /* a full cluster must still take releases */
    else if (call->status == HF_RPC_RESOURCE_EXHAUSTED && etcd->has_alarm)
        refuse(etcd, HF_ERR_NOSPACE, etcd->status.no_grants);
    else if (call->status != HF_RPC_OK)
        give_up(etcd, call->why);
    else if (step == HF_STEP_LOGIN)
        login(etcd, hf_etcd_unpack(call, &hf__authenticate_response__descriptor,
                                   memory));
    else if (step == HF_STEP_VERSION || step == HF_STEP_STATUS)
        status(etcd,
               hf_etcd_unpack(call, &hf__status_response__descriptor, memory));
    else if (step == HF_STEP_MEMBERS)
        members(etcd, hf_etcd_unpack(
                          call, &hf__member_list_response__descriptor, memory));
    else
        txn(etcd, hf_etcd_unpack(call, &hf__txn_response__descriptor, memory));
}

void hf_etcd_greet_answer(struct hf_etcd *etcd, struct hf_task *answered)
{
    /* Otherwise a newer round has begun, or is about to. */
    if (answered == etcd->round.task && etcd->connection)
        go_on(etcd, &answered->call, &answered->memory);
    if (answered == etcd->round.task)
        etcd->round.task = NULL;
    hf_task_free(answered);
}

/* ---- time ---------------------------------------------------------------- */

struct hf_time hf_etcd_round_tend(struct hf_etcd *etcd)
{
    struct hf_etcd_round *round = &etcd->round;
    struct hf_time at = hf_etcd_agree_tend(etcd);
    bool is_due = hf_time_reached(round->at, etcd->now);

    if (!etcd->connection)
        return at;
    if (round->step == HF_STEP_AGREE &&
        (is_due || !hf_etcd_agree_is_running(etcd))) {
        round->step = HF_STEP_NONE;
        round->at = hf_time_add(etcd->now, ROUND_EVERY);
        etcd->is_ready = true;
        etcd->has_news |= etcd->waiting.first != NULL;
    } else if (round->step == HF_STEP_NONE && is_due) {
        round->at = hf_time_add(etcd->now, ROUND_EVERY);
        if (round->needs_login)
            hf_etcd_greet(etcd);
        else
            ask_first(etcd);
    }
    return round->task ? at : hf_time_min(at, round->at);
}
