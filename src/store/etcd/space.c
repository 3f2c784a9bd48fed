/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps etcd from filling up; see space.h. A full etcd accepts no put, but even
 * locks that are already held can need one. When a client switches to another
 * arbiter, that arbiter must put the lease record to renew the client's lease.
 * To leave room for those puts, a user's transaction with a put is refused once
 * 80 % of the quota is used, unless an operator has asked for that transaction.
 */
#include "store/etcd/space.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "store/etcd/pb.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/watch/watch.h"

enum { PERCENT_MAX = 80, MIB = 1024 * 1024 };
/* So many periods give etcd's own compaction, if it is on, the time to run. */
enum { REFUSALS_MAX = 4 };
#define ASK_EVERY hf_duration_ms(2000)
#define COMPACT_EVERY hf_duration_ms(5 * 60 * 1000)
#define COMPACT_HALF_FULL hf_duration_ms(60 * 1000)
#define QUOTA_DEFAULT (INT64_C(2048) * MIB) /* etcd's default */

static const char alarm_text[] =
    "etcd is out of space (alarm NOSPACE), so no lock is granted; "
    "compact and defragment it, then run \"etcdctl alarm disarm\"";

/*
 * Record why no locks can be granted, and log it if the reason has changed.
 * `why` is empty if there is enough space.
 */
static void set_no_grants(struct hf_etcd *etcd, const char *why)
{
    etcd->has_alarm = why == alarm_text;
    if (strcmp(etcd->status.no_grants, why) == 0)
        return;
    snprintf(etcd->status.no_grants, sizeof(etcd->status.no_grants), "%s", why);
    snprintf(etcd->notice, sizeof(etcd->notice), "%s",
             why[0] ? why : "etcd has space again");
}

static int64_t quota_of(const struct hf_etcd *etcd,
                        const Hf__StatusResponse *status)
{
    if (status->db_size_quota > 0)
        return status->db_size_quota;
    return etcd->quota_bytes ? etcd->quota_bytes : QUOTA_DEFAULT;
}

/*
 * Update the store's status from the answer to a Status call. Free pages in
 * etcd's file do not count as used, because etcd fills them before it grows the
 * file.
 */
static void update_status(struct hf_etcd *etcd,
                          const Hf__StatusResponse *status)
{
    int64_t quota = quota_of(etcd, status);
    char why[sizeof(etcd->status.no_grants)] = "";

    snprintf(etcd->status.version, sizeof(etcd->status.version), "%s",
             status->version);
    etcd->status.bytes_used = (uint64_t)status->db_size_in_use;
    etcd->status.bytes_quota = (uint64_t)quota;
    etcd->is_half_full = status->db_size_in_use >= quota / 2;
    for (size_t i = 0; i < status->n_errors; i++) {
        if (strstr(status->errors[i], "NOSPACE")) {
            set_no_grants(etcd, alarm_text);
            return;
        }
    }
    if (status->db_size_in_use >= quota / 100 * PERCENT_MAX)
        snprintf(why, sizeof(why),
                 "etcd has used %d %% of its quota of %" PRId64
                 " MiB, so no new lock is granted; compact it, or raise its "
                 "--quota-backend-bytes%s",
                 PERCENT_MAX, quota / MIB,
                 status->db_size_quota > 0 ? ""
                                           : " and the arbiter's --etcd-quota");
    set_no_grants(etcd, why);
}

void hf_etcd_space_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__StatusResponse *status = NULL;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        status = hf_etcd_unpack(&task->call, &hf__status_response__descriptor,
                                &task->memory);
    if (status)
        update_status(etcd, status);
    hf_task_free(task);
}

static struct hf_duration compaction_period(const struct hf_etcd *etcd)
{
    if (etcd->compact_every.ns)
        return etcd->compact_every;
    return etcd->is_half_full ? COMPACT_HALF_FULL : COMPACT_EVERY;
}

void hf_etcd_guard_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    uint64_t to = hf_task_guarded_answer(etcd, task) ? etcd->compact_now : 0;
    Hf__CompactRequest message;

    hf_task_free(task);
    if (!to)
        return;
    task = hf_task_new(etcd, HF_TASK_COMPACT, "/etcdserverpb.KV/Compact");
    if (!task)
        return;
    hf__compact_request__init(&message);
    message.revision = (int64_t)to;
    (void)hf_task_send_message(etcd, task, &message.base);
}

static void note_compacted(struct hf_etcd *etcd)
{
    etcd->compact_refusals = 0;
    etcd->status.no_compaction = NULL;
}

/* Read at a revision that the first refused compaction would have removed. */
static void ask_for_history(struct hf_etcd *etcd)
{
    struct hf_task *task =
        hf_task_new(etcd, HF_TASK_HISTORY, "/etcdserverpb.KV/Range");
    Hf__RangeRequest message;

    if (!task)
        return;
    hf__range_request__init(&message);
    message.key.data = (uint8_t *)etcd->prefix;
    message.key.len = strlen(etcd->prefix);
    message.revision = (int64_t)etcd->refused_revision - 1;
    (void)hf_task_send_message(etcd, task, &message.base);
}

void hf_etcd_history_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    if (task->call.end == HF_RPC_ANSWERED &&
        task->call.status == HF_RPC_OUT_OF_RANGE)
        note_compacted(etcd);
    hf_task_free(task);
}

static void note_refusal(struct hf_etcd *etcd, const char *why)
{
    if (strcmp(etcd->compact_refusal, why) != 0)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "etcd refuses to compact its history: %s; if that lasts, see "
                 "\"etcd is full\" in operations.md",
                 why);
    snprintf(etcd->compact_refusal, sizeof(etcd->compact_refusal), "%s", why);
    if (!etcd->compact_refusals)
        etcd->refused_revision = etcd->compact_now;
    if (++etcd->compact_refusals >= REFUSALS_MAX)
        etcd->status.no_compaction = etcd->compact_refusal;
    ask_for_history(etcd);
}

/*
 * A failed compaction needs no retry, because the next one covers it.
 * OUT_OF_RANGE means that another arbiter was faster.
 */
void hf_etcd_compact_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const struct hf_rpc *call = &task->call;

    if (call->end == HF_RPC_ANSWERED &&
        (call->status == HF_RPC_OK || call->status == HF_RPC_OUT_OF_RANGE)) {
        etcd->compact_refusal[0] = '\0';
        note_compacted(etcd);
    } else if (call->end == HF_RPC_ANSWERED) {
        note_refusal(etcd, call->why);
    }
    hf_task_free(task);
}

/*
 * Compact up to this revision, unless it is 0. The compaction itself is sent by
 * hf_etcd_guard_answer, after etcd has confirmed that the key PREFIX/store is
 * unchanged. It is skipped while this handle's watches are interrupted, because
 * they will need the history to catch up.
 */
static void start_compaction(struct hf_etcd *etcd, uint64_t revision)
{
    struct hf_task *task = NULL;
    struct hf_build build;
    Hf__TxnRequest *txn;

    if (!revision || hf_etcd_watch_is_behind(etcd))
        return;
    etcd->compact_now = revision;
    txn = hf_build_guarded(etcd, &build, 1);
    if (txn)
        task = hf_task_new(etcd, HF_TASK_GUARD, "");
    if (task)
        hf_task_send_txn(etcd, task, txn);
}

/*
 * Compact by age if that is due, and return when it is due next. Each time,
 * this function notes the current revision, and compacts up to the revision
 * that it noted the time before. So the changes of the last period are kept.
 */
static struct hf_time compact_by_age(struct hf_etcd *etcd)
{
    struct hf_duration every = compaction_period(etcd);

    if (!etcd->compacted_at.ns)
        etcd->compacted_at = etcd->now;
    if (!hf_time_reached(hf_time_add(etcd->compacted_at, every), etcd->now))
        return hf_time_add(etcd->compacted_at, every);
    etcd->compacted_at = etcd->now;
    start_compaction(etcd, etcd->compact_to);
    etcd->compact_to = etcd->revision;
    return hf_time_add(etcd->now, every);
}

static void compact_by_size(struct hf_etcd *etcd)
{
    const struct hf_retention_mark now = {
        .at = etcd->now, .revision = etcd->revision, .changes = etcd->changes};
    uint64_t revision =
        hf_retention_step(&etcd->retention, now, hf_etcd_watch_slowest(etcd),
                          etcd->attached.count + etcd->leases.count);

    /* After a refusal, try only once in a period; see REFUSALS_MAX. */
    if (!etcd->compact_refusal[0])
        start_compaction(etcd, revision);
}

struct hf_time hf_etcd_space_tick(struct hf_etcd *etcd)
{
    Hf__StatusRequest message;
    struct hf_task *task;

    if (!hf_time_reached(etcd->space_at, etcd->now))
        return hf_time_min(etcd->space_at, compact_by_age(etcd));
    etcd->space_at = hf_time_add(etcd->now, ASK_EVERY);
    hf__status_request__init(&message);
    task = hf_task_new(etcd, HF_TASK_SPACE, "/etcdserverpb.Maintenance/Status");
    if (task)
        (void)hf_task_send_message(etcd, task, &message.base);
    compact_by_size(etcd);
    return hf_time_min(etcd->space_at, compact_by_age(etcd));
}

void hf_etcd_space_note_call(struct hf_etcd *etcd, const struct hf_rpc *call)
{
    if (call->end == HF_RPC_ANSWERED &&
        call->status == HF_RPC_RESOURCE_EXHAUSTED &&
        strstr(call->why, "database space exceeded"))
        set_no_grants(etcd, alarm_text);
}

static bool has_put(const struct hf_action *actions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (actions[i].kind == HF_DO_PUT)
            return true;
    }
    return false;
}

static bool needs_space(const struct hf_etcd *etcd,
                        const struct hf_store_request *request)
{
    if (request->kind != HF_STORE_TXN)
        return request->kind == HF_STORE_LEASE_GRANT && !etcd->backing_count;
    for (size_t i = 0; i < request->branch_count; i++) {
        const struct hf_branch *branch = &request->branches[i];

        if (has_put(branch->then, branch->then_count) ||
            has_put(branch->otherwise, branch->otherwise_count))
            return true;
    }
    return false;
}

bool hf_etcd_space_refuses(struct hf_etcd *etcd, struct hf_task *task)
{
    if (!etcd->status.no_grants[0] || !needs_space(etcd, task->request) ||
        (task->request->by_operator && !etcd->has_alarm))
        return false;
    (void)hf_error_set(&task->request->error, HF_ERR_NOSPACE, "%s",
                       etcd->status.no_grants);
    hf_task_answer(etcd, task, HF_OUTCOME_FAILED);
    return true;
}
