/* SPDX-License-Identifier: Apache-2.0 */
/* Building the messages for etcd, and reading its answers. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_PB_H
#define HF_STORE_ETCD_PB_H

#include "store/etcd/task.h"

void *hf_etcd_alloc(void **memory, size_t size);
void hf_etcd_free(void **memory);
/* Take the next message of the call, into `memory`. NULL: there is none, or it
 * is broken. */
void *hf_etcd_unpack(struct hf_rpc *call,
                     const ProtobufCMessageDescriptor *type, void **memory);

/* Build requests in memory that was allocated before. */
struct hf_build {
    const struct hf_etcd *etcd;
    char *at;
    size_t left;
};
/* Begin a message of at most `size` bytes, which lasts until the next call.
 * False: no memory. */
bool hf_build_begin(struct hf_etcd *etcd, struct hf_build *build, size_t size);
/* The same for a transaction of `count` small operations, which is executed
 * only if the record of the store is unchanged. NULL: no memory. */
Hf__TxnRequest *hf_build_guarded(struct hf_etcd *etcd, struct hf_build *build,
                                 size_t count);
/* Send it as the call of the task. With NULL, the call fails. */
void hf_task_send_txn(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnRequest *txn);
/* The answer of a guarded transaction. NULL: the call has failed; if that is
 * because the store has changed, it counts as UNSENT. */
const Hf__TxnResponse *hf_task_guarded_answer(struct hf_etcd *etcd,
                                              struct hf_task *task);
/* Is the key "PREFIX" "area" and 16 hex digits? */
bool hf_etcd_id_of(const struct hf_etcd *etcd, const Hf__KeyValue *kv,
                   const char *area, uint64_t *id);
/* A read of all keys of an area. */
Hf__Op *hf_build_area(struct hf_build *build, const char *area);
void *hf_build_take(struct hf_build *build, size_t size);
/* "PREFIX" "area" "name" */
ProtobufCBinaryData hf_build_key(struct hf_build *build, const char *area,
                                 struct hf_bytes name);
/* What follows all keys that begin with `key`. */
ProtobufCBinaryData hf_build_end(struct hf_build *build,
                                 ProtobufCBinaryData key);
ProtobufCBinaryData hf_build_lease_key(struct hf_build *build, const char *area,
                                       hf_lease_id lease);
Hf__Op *hf_build_range(struct hf_build *build, ProtobufCBinaryData key);
Hf__Op *hf_build_put(struct hf_build *build, ProtobufCBinaryData key,
                     ProtobufCBinaryData value, hf_lease_id lease);
Hf__Op *hf_build_delete(struct hf_build *build, ProtobufCBinaryData key);
/* With room for so many compares and operations. */
Hf__TxnRequest *hf_build_txn(struct hf_build *build, size_t compares,
                             size_t successes, size_t failures);
Hf__Op *hf_build_txn_op(struct hf_build *build, Hf__TxnRequest *txn);
/* Add to a transaction, which must have the room. */
void hf_build_if(struct hf_build *build, Hf__TxnRequest *txn,
                 ProtobufCBinaryData key, Hf__CompareTarget target,
                 Hf__CompareResult result, uint64_t revision);
/* The bytes that one operation, or one compare, needs at most. */
enum { HF_BUILD_OP = 512 };

#endif
