/* SPDX-License-Identifier: Apache-2.0 */
/* The unit of work of the etcd store: a call to etcd, or a request of the user.
 * Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_TASK_H
#define HF_STORE_ETCD_TASK_H

#include <etcd.pb-c.h>

#include "store/etcd/grpc/rpc.h"
#include "store/store.h"

struct hf_etcd;

enum hf_task_kind {
    HF_TASK_TXN,        /* for a request: a transaction */
    HF_TASK_RENEW,      /* read or write the records of many leases */
    HF_TASK_END,        /* for a request: delete the record of a lease */
    HF_TASK_TIMERS,     /* end or adopt the leases whose timers have run out */
    HF_TASK_REVOKE,     /* revoke a backing lease */
    HF_TASK_BACKING,    /* grant a backing lease */
    HF_TASK_KEEP,       /* keep backing leases alive */
    HF_TASK_HAND_OVER,  /* write how much time leases have left */
    HF_TASK_BEAT,       /* our heartbeat */
    HF_TASK_BEAT_GRANT, /* grant the etcd lease for it */
    HF_TASK_PEER,       /* ask for the heartbeat of another handle */
    HF_TASK_SWEEP,      /* one page of the sweep */
    HF_TASK_LOOKUP,     /* read the records that deletes have removed */
    HF_TASK_SPACE,      /* how full is the database? */
    HF_TASK_WATCH,      /* the stream of all watches */
    HF_TASK_GUARD,      /* before a compaction: is it still our store? */
    HF_TASK_COMPACT,    /* forget old changes */
    HF_TASK_CHECK,      /* a question of cluster.c */
    HF_TASK_BIND        /* one that writes */
};

/*
 * One call to etcd, or one request of the user, which may wait for a call. For
 * an outstanding request, `link` points to its task.
 */
struct hf_task {
    struct hf_rpc call; /* first */
    enum hf_task_kind kind;
    struct hf_store_request *request; /* NULL: none, or cancelled */
    struct hf_task *next;             /* in a list */
    struct hf_time since;
    void *memory;      /* what was read; goes to the request with the answer */
    uint64_t revision; /* of the answer; 0: it does not come from etcd */
    hf_lease_id lease;
    uint64_t peer;     /* PEER: its name */
    uint64_t kept;     /* a renewal: `kept` of its lease when it arrived */
    size_t index;      /* and its operation in the common transaction */
    bool is_reading;   /* it changes nothing, so it may be asked again */
    bool is_flat;      /* see txn.c */
    bool is_split;     /* the reads of all branches come first, see txn.c */
    bool is_wrapped;   /* its branches are children of one child */
    bool has_failed;   /* a condition of the whole has, see txn.c */
    bool is_compared;  /* a renewal: by a condition, not by a read */
    uint32_t narrowed; /* a bit for each read; see hf_etcd_narrow */
    bool is_wide;      /* ask for longer lists, see txn.c */
    bool is_chore;     /* a revocation that counts in `revokes` */
    size_t cost;       /* of one that counts in `revoking` instead */
    enum hf_task_probe {
        HF_PROBE_NOT,
        HF_PROBE_AGAIN,  /* read who the store is, then start again */
        HF_PROBE_COMMIT, /* or answer the request as COMMITTED */
        HF_PROBE_REFUSE  /* or as REFUSED (LEASE) */
    } probe;
    size_t branch_count;
    struct hf_etcd_use *uses; /* of leases */
    size_t use_count;
    struct hf_task *members; /* RENEW: the requests */
};

struct hf_task_list {
    struct hf_task *first;
    struct hf_task **end;
};

struct hf_task *hf_task_new(struct hf_etcd *etcd, enum hf_task_kind kind,
                            const char *path);
/* Make it ready for another call. */
void hf_task_reset(struct hf_task *task, enum hf_task_kind kind,
                   const char *path);
void hf_task_free(struct hf_task *task);
void hf_task_append(struct hf_task_list *list, struct hf_task *task);
struct hf_task *hf_task_take(struct hf_task_list *list);
/* Start the call. */
void hf_task_send(struct hf_etcd *etcd, struct hf_task *task);
/* Start the request from the beginning; nothing was executed. */
void hf_task_again(struct hf_etcd *etcd, struct hf_task *task);
/* Is the store still the one that the request expects? */
bool hf_task_is_expected(const struct hf_etcd *etcd,
                         const struct hf_task *task);
/* Send a message and let it be the only one. False: no memory. */
bool hf_task_once(struct hf_etcd *etcd, struct hf_task *task,
                  const ProtobufCMessage *message);
/* Hand the request to the user. Frees nothing; the task is in a list then. */
void hf_task_answer(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_outcome outcome);
/* REFUSED, or COMMITTED if `refusal` is NOT. */
void hf_task_refuse(struct hf_etcd *etcd, struct hf_task *task,
                    enum hf_refusal refusal);
/* The call has failed: FAILED or UNKNOWN, as its end says. */
void hf_task_fail(struct hf_etcd *etcd, struct hf_task *task,
                  const struct hf_rpc *call);
/* This is the revision of the answer to `task`. */
void hf_etcd_see(struct hf_etcd *etcd, struct hf_task *task,
                 const Hf__Header *header);

#endif
