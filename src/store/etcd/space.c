/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps room in etcd for renewals. They are writes, so a database that reaches
 * its quota costs every job its lock. From 80 % on, and while etcd's alarm is
 * raised, nothing new is put on a lease.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "store/etcd/state.h"

enum { PERCENT_MAX = 80, MIB = 1024 * 1024 };
#define ASK_EVERY hf_span_ms(2000)
#define QUOTA_DEFAULT (INT64_C(2048) * MIB) /* that of etcd */

static const char alarm_text[] =
    "etcd is out of space (alarm NOSPACE), so no lock is granted or renewed; "
    "compact and defragment it, then run \"etcdctl alarm disarm\"";

/* `why` is empty if there is room. */
static void note(struct hf_etcd *etcd, const char *why)
{
    if (strcmp(etcd->no_space, why) == 0)
        return;
    snprintf(etcd->no_space, sizeof(etcd->no_space), "%s", why);
    snprintf(etcd->notice, sizeof(etcd->notice), "%s",
             why[0] ? why : "etcd has space again");
}

/* Free pages of the file do not count: etcd fills them before it grows. */
static void judge(struct hf_etcd *etcd, const Hf__StatusResponse *status)
{
    int64_t quota = status->db_size_quota > 0 ? status->db_size_quota
                    : etcd->quota_bytes       ? etcd->quota_bytes
                                              : QUOTA_DEFAULT;
    char why[sizeof(etcd->no_space)] = "";

    etcd->is_history_full = status->db_size_in_use >= quota / 2 ||
                            status->db_size_in_use >= etcd->history_bytes;
    for (size_t i = 0; i < status->n_errors; i++) {
        if (strstr(status->errors[i], "NOSPACE")) {
            note(etcd, alarm_text);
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
    note(etcd, why);
}

void hf_etcd_space_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__StatusResponse *status = NULL;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        status = hf_etcd_unpack(&task->call, &hf__status_response__descriptor,
                                &task->memory);
    if (status)
        judge(etcd, status);
    hf_task_free(task);
}

struct hf_time hf_etcd_space_tend(struct hf_etcd *etcd)
{
    Hf__StatusRequest message;
    struct hf_task *task;

    if (!hf_time_reached(etcd->space_at, etcd->now))
        return etcd->space_at;
    etcd->space_at = hf_time_add(etcd->now, ASK_EVERY);
    hf__status_request__init(&message);
    task = hf_task_new(etcd, HF_TASK_SPACE, "/etcdserverpb.Maintenance/Status",
                       false);
    if (task)
        (void)hf_task_once(etcd, task, &message.base);
    return etcd->space_at;
}

void hf_etcd_space_hear(struct hf_etcd *etcd, const struct hf_rpc *call)
{
    if (call->end == HF_RPC_ANSWERED &&
        call->status == HF_RPC_RESOURCE_EXHAUSTED &&
        strstr(call->why, "database space exceeded"))
        note(etcd, alarm_text);
}

static bool puts_on_lease(const struct hf_action *actions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (actions[i].kind == HF_DO_PUT && actions[i].lease)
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

        if (puts_on_lease(branch->then, branch->then_count) ||
            puts_on_lease(branch->otherwise, branch->otherwise_count))
            return true;
    }
    return false;
}

bool hf_etcd_space_refuses(struct hf_etcd *etcd, struct hf_task *task)
{
    if (!etcd->no_space[0] || !needs_space(etcd, task->request))
        return false;
    (void)hf_error_set(&task->request->error, HF_ERR_NOSPACE, "%s",
                       etcd->no_space);
    hf_task_answer(etcd, task, HF_OUTCOME_FAILED);
    return true;
}
