/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for building protobuf messages for etcd and for unpacking its
 * answers. Only for src/store/etcd.
 *
 * All the store's keys except the store record consist of PREFIX, an area such
 * as "kv/" or "lease/", and a name. hf_build_begin and hf_build_guarded reserve
 * a buffer. The other hf_build_* functions allocate from that buffer, so they
 * cannot fail; they assert that it is large enough.
 */
#ifndef HF_STORE_ETCD_PB_H
#define HF_STORE_ETCD_PB_H

#include "store/etcd/task.h"

/*
 * Allocate `size` zeroed bytes in the arena `*memory`, which starts as NULL.
 * Returns NULL if memory ran out.
 */
void *hf_etcd_alloc(void **memory, size_t size);
/* Free the whole arena, and set `*memory` to NULL. */
void hf_etcd_free(void **memory);
/*
 * Take the next received message of the call and unpack it as `type` into the
 * arena `*memory`. Returns NULL if there is no message or it cannot be
 * unpacked.
 */
void *hf_etcd_unpack(struct hf_rpc *call,
                     const ProtobufCMessageDescriptor *type, void **memory);

/* The unused rest of the buffer in which a message is being built. */
struct hf_build {
    const struct hf_etcd *etcd;
    char *at;
    size_t left;
};
/*
 * Begin a message that needs at most `size` bytes. It is built in the handle's
 * scratch buffer, so it is valid only until the next message is begun. Returns
 * false if memory ran out.
 */
bool hf_build_begin(struct hf_etcd *etcd, struct hf_build *build, size_t size);
/*
 * Begin a guarded transaction with room for `count` small operations. etcd
 * executes a guarded transaction only if the store record is unchanged since
 * this handle last checked it. Returns NULL if memory ran out.
 */
Hf__TxnRequest *hf_build_guarded(struct hf_etcd *etcd, struct hf_build *build,
                                 size_t count);
/*
 * Send `txn` as the call of `task`. If `txn` is NULL, because it could not be
 * built, the call ends as unsent.
 */
void hf_task_send_txn(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnRequest *txn);
/*
 * Return etcd's answer to the transaction of `task`, which was built with
 * hf_build_guarded, or NULL if the call has failed. If the transaction's
 * conditions have failed, nothing was executed; the result is then NULL and the
 * call is marked as HF_RPC_UNSENT.
 */
const Hf__TxnResponse *hf_task_guarded_answer(struct hf_etcd *etcd,
                                              struct hf_task *task);
/*
 * Returns whether the key of `kv` is in `area` and has a name of 16 hex digits.
 * If so, *id is set to that number.
 */
bool hf_etcd_id_of(const struct hf_etcd *etcd, const Hf__KeyValue *kv,
                   const char *area, uint64_t *id);
/* Build a read of all keys in `area`. */
Hf__Op *hf_build_area(struct hf_build *build, const char *area);
/* Take `size` zeroed bytes from the buffer. */
void *hf_build_take(struct hf_build *build, size_t size);
/* Build the key that consists of the store's prefix, `area` and `name`. */
ProtobufCBinaryData hf_build_key(struct hf_build *build, const char *area,
                                 struct hf_bytes name);
/*
 * Build the range_end for the prefix `key`: the first key that sorts after all
 * keys with that prefix.
 */
ProtobufCBinaryData hf_build_end(struct hf_build *build,
                                 ProtobufCBinaryData key);
/* Build a key in `area` whose name is the lease id in 16 hex digits. */
ProtobufCBinaryData hf_build_lease_key(struct hf_build *build, const char *area,
                                       hf_lease_id lease);
/* Build a read of one key. The caller may set range_end to read more. */
Hf__Op *hf_build_range(struct hf_build *build, ProtobufCBinaryData key);
/*
 * Build a put. Unless `lease` is 0, the key is attached to an etcd lease.
 * `lease` is one of our own lease ids, from which the id of that etcd lease is
 * derived (see lease/lease.h).
 */
Hf__Op *hf_build_put(struct hf_build *build, ProtobufCBinaryData key,
                     ProtobufCBinaryData value, hf_lease_id lease);
/* Build a delete of one key. */
Hf__Op *hf_build_delete(struct hf_build *build, ProtobufCBinaryData key);
/*
 * Build an empty transaction with room for the given numbers of compares,
 * success operations and failure operations.
 */
Hf__TxnRequest *hf_build_txn(struct hf_build *build, size_t compares,
                             size_t successes, size_t failures);
/*
 * Wrap `txn` in an operation, so that it can be nested in another transaction.
 */
Hf__Op *hf_build_txn_op(struct hf_build *build, Hf__TxnRequest *txn);
/*
 * Add a compare of the key's create revision or modification revision to `txn`,
 * which must have room for it.
 */
void hf_build_if(struct hf_build *build, Hf__TxnRequest *txn,
                 ProtobufCBinaryData key, Hf__CompareTarget target,
                 Hf__CompareResult result, uint64_t revision);
/* The most bytes that one operation or one compare needs in the buffer. */
enum { HF_BUILD_OP = 512 };

#endif
