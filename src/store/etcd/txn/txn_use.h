/* SPDX-License-Identifier: Apache-2.0 */
/* What a transaction means for the leases of this handle. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_TXN_TXN_USE_H
#define HF_STORE_ETCD_TXN_TXN_USE_H

#include "store/etcd/task.h"

/* How a transaction uses a lease. */
#define HF_USE_BY_MANY SIZE_MAX
struct hf_etcd_use {
    hf_lease_id lease;
    size_t branch;     /* BY_MANY: the whole transaction creates the record */
    bool is_otherwise; /* on that side */
    enum hf_etcd_use_kind {
        HF_USE_PUT,     /* puts keys on it */
        HF_USE_OPEN,    /* the same, and creates its record */
        HF_USE_CLOSE,   /* deletes its last keys, and its record */
        HF_USE_DISTURB, /* see struct hf_branch */
        HF_USE_EXPIRE,  /* these two are for timekeeper.c */
        HF_USE_ADOPT
    } kind;
    uint64_t kept; /* CLOSE, DISTURB: of the lease, when this was sent */
    size_t index;  /* CLOSE: where the answer says whether it did */
};

/* Find out how the transaction uses leases. False: it has to wait. */
bool hf_etcd_uses_find(struct hf_etcd *etcd, struct hf_task *task);
/* It is on its way. */
void hf_etcd_uses_begin(struct hf_etcd *etcd, struct hf_task *task);
/* It was answered. `answer` NULL: not executed, or (`is_unsure`) unknown. */
void hf_etcd_uses_end(struct hf_etcd *etcd, struct hf_task *task,
                      const Hf__TxnResponse *answer, bool is_unsure);

#endif
