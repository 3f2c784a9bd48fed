/* SPDX-License-Identifier: Apache-2.0 */
/* The gRPC methods of the model of etcd, and the encoding of their messages. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/etcd/history.h"

static const struct {
    const char *path;
    const ProtobufCMessageDescriptor *request;
} methods[ETCD_METHODS] = {
    [ETCD_RANGE] = {"/etcdserverpb.KV/Range", &hf__range_request__descriptor},
    [ETCD_TXN] = {"/etcdserverpb.KV/Txn", &hf__txn_request__descriptor},
    [ETCD_COMPACT] = {"/etcdserverpb.KV/Compact",
                      &hf__compact_request__descriptor},
    [ETCD_LEASE_GRANT] = {"/etcdserverpb.Lease/LeaseGrant",
                          &hf__lease_grant_request__descriptor},
    [ETCD_LEASE_REVOKE] = {"/etcdserverpb.Lease/LeaseRevoke",
                           &hf__lease_revoke_request__descriptor},
    [ETCD_LEASE_KEEP_ALIVE] = {"/etcdserverpb.Lease/LeaseKeepAlive",
                               &hf__lease_keep_alive__descriptor},
    [ETCD_LEASE_TIME_TO_LIVE] = {"/etcdserverpb.Lease/LeaseTimeToLive",
                                 &hf__lease_time_to_live_request__descriptor},
    [ETCD_WATCH] = {"/etcdserverpb.Watch/Watch",
                    &hf__watch_request__descriptor},
    [ETCD_STATUS] = {"/etcdserverpb.Maintenance/Status",
                     &hf__status_request__descriptor},
    [ETCD_MEMBER_LIST] = {"/etcdserverpb.Cluster/MemberList",
                          &hf__member_list_request__descriptor},
};

enum etcd_method etcd_method_of(const char *path)
{
    enum etcd_method method = ETCD_RANGE;

    while (method < ETCD_METHODS && strcmp(methods[method].path, path) != 0)
        method++;
    return method;
}

const char *etcd_path_of(enum etcd_method method)
{
    return methods[method].path;
}

struct etcd_request etcd_request_decode(enum etcd_method method,
                                        const void *bytes, size_t size)
{
    struct etcd_request request = {
        method,
        protobuf_c_message_unpack(methods[method].request, NULL, size, bytes)};

    hf_assert(request.message);
    return request;
}

void etcd_request_clear(struct etcd_request *request)
{
    protobuf_c_message_free_unpacked(request->message, NULL);
    request->message = NULL;
}

/*
 * Return the strongest access that any of these operations needs. etcd treats
 * every nested transaction as a write.
 */
static enum etcd_access access_of_ops(Hf__Op *const *ops, size_t count)
{
    enum etcd_access access = ETCD_LOCAL;

    for (size_t i = 0; i < count; i++) {
        if (ops[i]->is_case != HF__OP__IS_RANGE)
            return ETCD_WRITE;
        if (!ops[i]->range->serializable)
            access = ETCD_READ;
    }
    return access;
}

enum etcd_access etcd_access_of(const struct etcd_request *request)
{
    const Hf__RangeRequest *range = (const void *)request->message;
    const Hf__TxnRequest *txn = (const void *)request->message;
    enum etcd_access success, failure;

    switch (request->method) {
    case ETCD_RANGE:
        return range->serializable ? ETCD_LOCAL : ETCD_READ;
    case ETCD_TXN:
        success = access_of_ops(txn->success, txn->n_success);
        failure = access_of_ops(txn->failure, txn->n_failure);
        return success > failure ? success : failure;
    case ETCD_COMPACT:
    case ETCD_LEASE_GRANT:
    case ETCD_LEASE_REVOKE:
        return ETCD_WRITE;
    case ETCD_LEASE_KEEP_ALIVE:
    case ETCD_LEASE_TIME_TO_LIVE:
        /* Only the leader knows the remaining time of a lease. */
        return ETCD_READ;
    default:
        return ETCD_LOCAL;
    }
}

void etcd_frame(const ProtobufCMessage *message, struct hf_buf *to)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = history_alloc(5 + size);

    for (int i = 0; i < 4; i++)
        bytes[1 + i] = (uint8_t)(size >> (24 - 8 * i));
    (void)protobuf_c_message_pack(message, bytes + 5);
    hf_assert(!hf_buf_add(to, bytes, 5 + size));
    free(bytes);
}
