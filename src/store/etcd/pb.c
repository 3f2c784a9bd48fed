/* SPDX-License-Identifier: Apache-2.0 */
/* Building protobuf messages for etcd, and unpacking its answers. See pb.h. */
#include "store/etcd/pb.h"

#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"

/* ---- memory -------------------------------------------------------------- */

/*
 * The arena has the same form as the `memory` of a store request, so a task can
 * hand its arena over to the request together with the answer.
 */
void *hf_etcd_alloc(void **memory, size_t size)
{
    struct hf_store_request owner;
    void *block;

    owner.memory = *memory;
    block = hf_store_alloc(&owner, size);
    *memory = owner.memory;
    return block;
}

void hf_etcd_free(void **memory)
{
    struct hf_store_request owner;

    owner.memory = *memory;
    hf_store_request_clear(&owner);
    *memory = NULL;
}

/* ---- bytes --------------------------------------------------------------- */

/*
 * The allocator for unpacking a message. It has a limit, because a short
 * message with many empty submessages would unpack to a very large struct.
 */
struct arena {
    void **memory;
    size_t left;
};

static void *arena_alloc(void *data, size_t size)
{
    struct arena *arena = data;

    if (size > arena->left)
        return NULL;
    arena->left -= size;
    return hf_etcd_alloc(arena->memory, size);
}

static void arena_free(void *data, void *block)
{
    (void)data;
    (void)block;
}

void *hf_etcd_unpack(struct hf_rpc *call,
                     const ProtobufCMessageDescriptor *type, void **memory)
{
    struct arena arena = {.memory = memory};
    ProtobufCAllocator allocator = {arena_alloc, arena_free, &arena};
    const uint8_t *data;
    size_t size;

    if (!hf_rpc_take(call, &data, &size))
        return NULL;
    arena.left = 40 * size + 4096;
    return protobuf_c_message_unpack(type, &allocator, size, data);
}

/* ---- building ------------------------------------------------------------ */

bool hf_build_begin(struct hf_etcd *etcd, struct hf_build *build, size_t size)
{
    if (size > etcd->scratch_size) {
        free(etcd->scratch);
        etcd->scratch = malloc(size);
        etcd->scratch_size = etcd->scratch ? size : 0;
    }
    *build = (struct hf_build){.etcd = etcd, .at = etcd->scratch, .left = size};
    return build->at != NULL;
}

void *hf_build_take(struct hf_build *build, size_t size)
{
    char *at = build->at;

    size = (size + 15) / 16 * 16;
    hf_assert(size <= build->left);
    build->at += size;
    build->left -= size;
    return memset(at, 0, size);
}

static ProtobufCBinaryData join(struct hf_build *build, const char *area,
                                const char *name, size_t size)
{
    size_t prefix_size = strlen(build->etcd->prefix);
    size_t area_size = strlen(area);
    char *key = hf_build_take(build, prefix_size + area_size + size + 1);

    memcpy(key, build->etcd->prefix, prefix_size);
    memcpy(key + prefix_size, area, area_size);
    if (size)
        memcpy(key + prefix_size + area_size, name, size);
    return (ProtobufCBinaryData){prefix_size + area_size + size,
                                 (uint8_t *)key};
}

ProtobufCBinaryData hf_build_key(struct hf_build *build, const char *area,
                                 struct hf_bytes name)
{
    return join(build, area, name.data, name.size);
}

ProtobufCBinaryData hf_build_lease_key(struct hf_build *build, const char *area,
                                       hf_lease_id lease)
{
    char name[17];

    hf_hex_number(lease, 16, name);
    return join(build, area, name, 16);
}

ProtobufCBinaryData hf_build_end(struct hf_build *build,
                                 ProtobufCBinaryData key)
{
    uint8_t *end = hf_build_take(build, key.len);
    size_t size = key.len;

    memcpy(end, key.data, key.len);
    /* This loop ends, because the store's prefix contains a byte other than
     * 0xff. */
    while (end[size - 1] == 0xff)
        size--;
    end[size - 1]++;
    return (ProtobufCBinaryData){size, end};
}

static Hf__Op *op_new(struct hf_build *build, Hf__Op__IsCase is)
{
    Hf__Op *op = hf_build_take(build, sizeof(*op));

    hf__op__init(op);
    op->is_case = is;
    return op;
}

Hf__Op *hf_build_range(struct hf_build *build, ProtobufCBinaryData key)
{
    Hf__Op *op = op_new(build, HF__OP__IS_RANGE);

    op->range = hf_build_take(build, sizeof(*op->range));
    hf__range_request__init(op->range);
    op->range->key = key;
    return op;
}

Hf__Op *hf_build_put(struct hf_build *build, ProtobufCBinaryData key,
                     ProtobufCBinaryData value, hf_lease_id lease)
{
    Hf__Op *op = op_new(build, HF__OP__IS_PUT);

    op->put = hf_build_take(build, sizeof(*op->put));
    hf__put_request__init(op->put);
    op->put->key = key;
    op->put->value = value;
    op->put->lease = (int64_t)(lease >> 16);
    return op;
}

Hf__Op *hf_build_delete(struct hf_build *build, ProtobufCBinaryData key)
{
    Hf__Op *op = op_new(build, HF__OP__IS_DELETE);

    op->delete_ = hf_build_take(build, sizeof(*op->delete_));
    hf__delete_request__init(op->delete_);
    op->delete_->key = key;
    return op;
}

Hf__TxnRequest *hf_build_txn(struct hf_build *build, size_t compares,
                             size_t successes, size_t failures)
{
    Hf__TxnRequest *txn = hf_build_take(build, sizeof(*txn));

    hf__txn_request__init(txn);
    txn->compare = hf_build_take(build, compares * sizeof(*txn->compare));
    txn->success = hf_build_take(build, successes * sizeof(*txn->success));
    txn->failure = hf_build_take(build, failures * sizeof(*txn->failure));
    return txn;
}

Hf__Op *hf_build_txn_op(struct hf_build *build, Hf__TxnRequest *txn)
{
    Hf__Op *op = op_new(build, HF__OP__IS_TXN);

    op->txn = txn;
    return op;
}

void hf_build_if(struct hf_build *build, Hf__TxnRequest *txn,
                 ProtobufCBinaryData key, Hf__CompareTarget target,
                 Hf__CompareResult result, uint64_t revision)
{
    Hf__Compare *compare = hf_build_take(build, sizeof(*compare));

    hf__compare__init(compare);
    compare->key = key;
    compare->target = target;
    compare->result = result;
    if (target == HF__COMPARE_TARGET__COMPARE_CREATE) {
        compare->with_case = HF__COMPARE__WITH_CREATE_REVISION;
        compare->create_revision = (int64_t)revision;
    } else {
        compare->with_case = HF__COMPARE__WITH_MOD_REVISION;
        compare->mod_revision = (int64_t)revision;
    }
    txn->compare[txn->n_compare++] = compare;
}

Hf__Op *hf_build_area(struct hf_build *build, const char *area)
{
    Hf__Op *op = hf_build_range(build, join(build, area, "", 0));

    op->range->range_end = hf_build_end(build, op->range->key);
    return op;
}

bool hf_etcd_id_of(const struct hf_etcd *etcd, const Hf__KeyValue *kv,
                   const char *area, uint64_t *id)
{
    size_t skip = strlen(etcd->prefix);
    size_t size = strlen(area);

    return kv->key.len == skip + size + 16 &&
           memcmp(kv->key.data + skip, area, size) == 0 &&
           hf_hex_u64((const char *)kv->key.data + skip + size, id);
}

/* ---- the transactions of the store itself -------------------------------- */

Hf__TxnRequest *hf_build_guarded(struct hf_etcd *etcd, struct hf_build *build,
                                 size_t count)
{
    Hf__TxnRequest *txn;

    if (!hf_build_begin(etcd, build,
                        (count + 2) * 6 * (HF_BUILD_OP + strlen(etcd->prefix))))
        return NULL;
    txn = hf_build_txn(build, count + 1, count, 0);
    hf_build_if(build, txn, join(build, "store", "", 0),
                HF__COMPARE_TARGET__COMPARE_MOD,
                HF__COMPARE_RESULT__COMPARE_EQUAL, etcd->identity_revision);
    return txn;
}

void hf_task_send_txn(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnRequest *txn)
{
    hf_task_reset(task, task->kind, "/etcdserverpb.KV/Txn");
    if (txn)
        (void)hf_rpc_pack(&task->call, &txn->base);
    else
        task->call.out.failed = HF_ERR_NOMEM;
    task->call.is_out_over = true;
    hf_task_send(etcd, task);
}

const Hf__TxnResponse *hf_task_guarded_answer(struct hf_etcd *etcd,
                                              struct hf_task *task)
{
    const Hf__TxnResponse *answer = NULL;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__txn_response__descriptor,
                                &task->memory);
    if (!answer || !answer->header)
        return NULL;
    hf_etcd_note_header(etcd, task, answer->header);
    if (answer->succeeded)
        return answer;
    if (!task->is_compared)
        (void)hf_etcd_check_identity(etcd, NULL);
    task->call.end = HF_RPC_UNSENT;
    return NULL;
}
