/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creating tasks, sending their calls, and answering their requests. See
 * task.h.
 */
#include "store/etcd/task.h"

#include <stdlib.h>
#include <string.h>

#include "store/etcd/pb.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/state.h"
#include "store/etcd/txn/txn_use.h"

void hf_task_reset(struct hf_task *task, enum hf_task_kind kind,
                   const char *path)
{
    hf_rpc_clear(&task->call);
    hf_rpc_init(&task->call, path, false);
    hf_etcd_free(&task->memory);
    task->kind = kind;
    task->revision = 0;
}

struct hf_task *hf_task_new(struct hf_etcd *etcd, enum hf_task_kind kind,
                            const char *path)
{
    struct hf_task *task = calloc(1, sizeof(*task));

    if (!task)
        return NULL;
    hf_rpc_init(&task->call, path, false);
    task->kind = kind;
    task->since = etcd->now;
    return task;
}

void hf_task_free(struct hf_task *task)
{
    if (!task)
        return;
    hf_rpc_clear(&task->call);
    hf_etcd_free(&task->memory);
    free(task->uses);
    free(task);
}

void hf_task_append(struct hf_task_list *list, struct hf_task *task)
{
    task->next = NULL;
    *list->end = task;
    list->end = &task->next;
}

struct hf_task *hf_task_take(struct hf_task_list *list)
{
    struct hf_task *task = list->first;

    if (!task)
        return NULL;
    list->first = task->next;
    if (!list->first)
        list->end = &list->first;
    task->next = NULL;
    return task;
}

void hf_task_send(struct hf_etcd *etcd, struct hf_task *task)
{
    etcd->calls += !task->call.is_stream;
    hf_grpc_start(etcd->grpc, &task->call, etcd->now);
}

bool hf_task_send_message(struct hf_etcd *etcd, struct hf_task *task,
                          const ProtobufCMessage *message)
{
    bool is_packed = hf_rpc_pack(&task->call, message);

    task->call.is_out_over = true;
    hf_task_send(etcd, task);
    return is_packed;
}

/* ---- answers ------------------------------------------------------------- */

void hf_task_answer(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_outcome outcome)
{
    struct hf_store_request *request = task->request;

    if (!request) {
        hf_task_free(task);
        return;
    }
    request->outcome = outcome;
    request->memory = task->memory;
    task->memory = NULL;
    hf_task_append(&etcd->answered, task);
}

static void answer_with_revision(struct hf_etcd *etcd, struct hf_task *task,
                                 enum hf_outcome outcome,
                                 enum hf_refusal refusal)
{
    if (task->request) {
        task->request->refusal = refusal;
        task->request->revision =
            task->revision ? task->revision : etcd->revision;
        task->request->identity = etcd->identity;
    }
    hf_task_answer(etcd, task, outcome);
}

void hf_task_complete(struct hf_etcd *etcd, struct hf_task *task)
{
    answer_with_revision(etcd, task, HF_OUTCOME_COMMITTED, HF_REFUSED_NOT);
}

void hf_task_refuse(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_refusal refusal)
{
    answer_with_revision(etcd, task, HF_OUTCOME_REFUSED, refusal);
}

/*
 * Return the outcome of a request whose call has failed, and set *err to its
 * error code.
 */
static enum hf_outcome outcome_of_failure(const struct hf_task *task,
                                          const struct hf_rpc *call,
                                          enum hf_err *err)
{
    *err = HF_ERR_UNAVAILABLE;
    if (call->out.failed) {
        *err = call->out.failed;
        return HF_OUTCOME_FAILED;
    }
    if (call->end == HF_RPC_UNSENT)
        return HF_OUTCOME_FAILED;
    if (call->end == HF_RPC_ANSWERED) {
        switch (call->status) {
        case HF_RPC_INVALID_ARGUMENT:
            *err = HF_ERR_USAGE;
            return HF_OUTCOME_FAILED;
        case HF_RPC_PERMISSION_DENIED:
            *err = HF_ERR_DENIED;
            return HF_OUTCOME_FAILED;
        case HF_RPC_UNIMPLEMENTED:
        case HF_RPC_UNAUTHENTICATED:
            return HF_OUTCOME_FAILED;
        case HF_RPC_RESOURCE_EXHAUSTED:
            /* etcd may return this status even though it has executed the
             * request, so the outcome of a write is unknown. */
            *err = strstr(call->why, "too many requests") ? HF_ERR_SUSPENDED
                                                          : HF_ERR_NOSPACE;
            break;
        case HF_RPC_DATA_LOSS:
            *err = HF_ERR_SUSPENDED;
            break;
        default:
            break;
        }
    }
    return task->is_reading ? HF_OUTCOME_FAILED : HF_OUTCOME_UNKNOWN;
}

void hf_task_fail(struct hf_etcd *etcd, struct hf_task *task,
                  const struct hf_rpc *call)
{
    enum hf_err err;
    enum hf_outcome outcome = outcome_of_failure(task, call, &err);

    if (task->use_count)
        hf_etcd_uses_end(etcd, task, NULL, outcome == HF_OUTCOME_UNKNOWN);
    if (task->request)
        (void)hf_error_set(&task->request->error, err, "%s",
                           call->why[0] ? call->why
                                        : "the answer of etcd is damaged");
    hf_task_answer(etcd, task, outcome);
}

void hf_etcd_note_header(struct hf_etcd *etcd, struct hf_task *task,
                         const Hf__Header *header)
{
    task->revision = (uint64_t)header->revision;
    if (task->revision > etcd->revision)
        etcd->revision = task->revision;
    if (etcd->is_ready && header->raft_term > etcd->round.term)
        /* A new leader may have different data, so check the cluster again. */
        hf_etcd_require_round(etcd);
}

bool hf_task_is_expected(const struct hf_etcd *etcd, const struct hf_task *task)
{
    const struct hf_store_identity *expect =
        task->request ? &task->request->expect : NULL;

    return !expect || !expect->epoch_min ||
           (expect->epoch_min == etcd->identity.epoch_min &&
            !memcmp(expect->id, etcd->identity.id, sizeof(expect->id)));
}

void hf_task_retry(struct hf_etcd *etcd, struct hf_task *task)
{
    if (!task->request) {
        hf_task_free(task);
        return;
    }
    hf_task_append(&etcd->waiting, task);
    etcd->recheck_waiting = true;
}
