/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks what a transaction does to the leases that this handle knows: which
 * lease records it creates or deletes, and which keys it attaches. Only for
 * src/store/etcd; state.h explains the other terms.
 *
 * A transaction consists of branches, each with its own conditions, `then`
 * actions and `otherwise` actions.
 */
#ifndef HF_STORE_ETCD_TXN_TXN_USE_H
#define HF_STORE_ETCD_TXN_TXN_USE_H

#include "store/etcd/task.h"

/*
 * One use of a lease by a transaction. If several branches put the first keys
 * on a lease, `branch` is HF_USE_BY_MANY, and the outermost transaction creates
 * the lease record.
 */
#define HF_USE_BY_MANY SIZE_MAX
struct hf_etcd_use {
    hf_lease_id lease;
    size_t branch;     /* the index of the branch, or HF_USE_BY_MANY */
    bool is_otherwise; /* the use is in `otherwise`, not in `then` */
    enum hf_etcd_use_kind {
        HF_USE_PUT,   /* puts keys on the lease */
        HF_USE_OPEN,  /* puts the first keys, and creates the record */
        HF_USE_CLOSE, /* deletes the last keys, and the record */
        /* Changes the keys in a way that the client of the lease must learn
         * of. */
        HF_USE_DISTURB,
        /* Only timekeeper.c uses the last two kinds, to expire and to adopt a
         * lease. */
        HF_USE_EXPIRE,
        HF_USE_ADOPT
    } kind;
    /* For CLOSE and DISTURB: the revision at which this handle wrote the lease
     * record, as known when the transaction was sent. 0 if this handle was not
     * running the timer of the lease. */
    uint64_t own_revision;
    /* For CLOSE: the index of the operation that deletes the lease record. */
    size_t index;
};

/*
 * Fill in task->uses from the task's request. Returns false if the request has
 * to wait, because another transaction is creating or deleting the record of
 * one of its leases, or because memory ran out.
 */
bool hf_etcd_uses_find(struct hf_etcd *etcd, struct hf_task *task);
/* Mark the leases in task->uses as used by a transaction in flight. A use of
 * the kind HF_USE_DISTURB is not counted as in flight. */
void hf_etcd_uses_begin(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Update the leases after the transaction has ended. `answer` is etcd's answer
 * if the transaction was executed. If `answer` is NULL, the transaction was not
 * executed or, with `is_unknown`, may have been.
 */
void hf_etcd_uses_end(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnResponse *answer, bool is_unknown);

#endif
