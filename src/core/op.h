/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operation handles one request; it is a small state machine. Each kind has
 * a table of functions in a file op_*.c. Private to the core.
 *
 * Every handler may call hf_op_send, hf_send_cancel, hf_op_reply and hf_op_end.
 * If the client has gone (request is NULL), the operation continues until it
 * has released everything that it may have acquired.
 */
#ifndef HF_CORE_OP_H
#define HF_CORE_OP_H

#include "base/hash_table.h"
#include "base/timers.h"
#include "core/core.h"
#include "core/record.h"
#include "core/txn.h"

struct hf_core;
struct hf_op;

/*
 * wait_queues.c: the keys that clients of this service wait for, each with its
 * waiters in the order of the queue in the store. Only the first of them looks
 * after the key; see op_wait.c. A waiter is small, because there may be very
 * many: while it sleeps it has no operation.
 */

enum { HF_AHEAD_MAX = 6 };

/* A key that somebody waits for. */
struct hf_wait_queue {
    const char *key;         /* first, so that a key alone can be compared */
    struct hf_waiter *first; /* those that have a position, in order */
    struct hf_waiter *last;
    size_t count;         /* of its waiters, with a position or without */
    struct hf_send watch; /* on the row of the first waiter */
    char *row;            /* the path of that row, */
    char *row_grant;      /* which ends with the grant id */
    struct hf_wait_queue *buried; /* the next in queues->graveyard */
};

struct hf_waiter {
    struct hf_timer timer; /* first */
    struct hf_wait_queue *queue;
    struct hf_waiter *next;
    struct hf_waiter *prev;
    uint64_t created; /* revision that created its row; gives its position */
    uint8_t grant[HF_GRANT_ID_SIZE];
    bool placed;
    bool asleep; /* it has no operation; what follows is valid */
    bool deep;
    uint8_t ahead_count;
    uint8_t early_polls;
    uint8_t crowd;
    enum hf_mode mode;
    struct hf_request *request; /* NULL: its client has gone */
    struct hf_request_box *box; /* if it has one, `request` may have moved */
    struct hf_session_ref session;
    int64_t since_wall_ms;
    struct hf_time until;
    uint64_t wait_revision;
    uint64_t looked_at;
    uint8_t ahead[HF_AHEAD_MAX][HF_GRANT_ID_SIZE];
};

/* Starts zeroed. */
struct hf_queues {
    void *tree;  /* the wait queues, by key */
    size_t keys; /* how many there are */
    size_t waiters;
    size_t asleep;           /* of them */
    struct hf_timers timers; /* of the waiters that sleep */
    struct hf_wait_queue *graveyard;
};

/* The wait queue that this watch belongs to. */
static inline struct hf_wait_queue *
hf_wait_queue_of_watch(struct hf_send *watch)
{
    return (struct hf_wait_queue *)((char *)watch -
                                    offsetof(struct hf_wait_queue, watch));
}

/* NULL: nobody here waits for this key. */
struct hf_wait_queue *hf_queues_find(const struct hf_queues *queues,
                                     const char *key);
/* Create a waiter for this key, without a position. NULL if out of memory. */
struct hf_waiter *hf_queues_add(struct hf_queues *queues, const char *key);
/* Give the waiter its position among those of this service. */
void hf_queues_position(struct hf_waiter *waiter, uint64_t created);
/* Take its position away. */
void hf_queues_displace(struct hf_waiter *waiter);
/* Free the waiter. If it was the last one, its wait queue is no longer found,
 * and freed by hf_queues_bury: its watch may still have to be cancelled. */
void hf_queues_remove(struct hf_queues *queues, struct hf_waiter *waiter);
void hf_queues_bury(struct hf_queues *queues);
/* Free everything. */
void hf_queues_clear(struct hf_queues *queues);

/*
 * freeze.c: freezes are prefixes below which nothing is granted for a while.
 * One record lists them all. The core reads it together with the epoch record,
 * and each change of it puts that one again; see docs/internals/limits.md.
 */

#define HF_PATH_FREEZES HF_PATH_ROOT "freezes"

/* Starts zeroed. The owner frees `list`. */
struct hf_freezes {
    uint32_t version;
    struct hf_freeze *list;
    size_t count;
};

/* Replace *freezes with the record, which may be NULL. One that cannot be
 * parsed freezes all keys. Errors: NOMEM; *freezes is then unchanged. */
enum hf_err hf_freezes_decode(const struct hf_record *found,
                              struct hf_freezes *freezes,
                              struct hf_error *error);
/* Errors: NOMEM, USAGE (they do not fit into a record). */
enum hf_err hf_freezes_encode(const struct hf_freezes *freezes,
                              struct hf_value *to);

/* Is the key in op->paths frozen, as of the epoch record that the core knows?
 */
bool hf_is_frozen(const struct hf_op *op);
/* If the key of the request is frozen: FROZEN, with who, why and until when. */
enum hf_err hf_freeze_check(const struct hf_op *op, struct hf_error *error);
/* The request has failed with its `error`. If that would start a job without a
 * lock (quorum_loss: open) although its key is frozen, say that instead. */
void hf_freeze_stay_closed(struct hf_op *op);

/*
 * memo.c: what a shared service remembers so that it need not read the store.
 * It is bounded, and to forget something only costs a read.
 */

/* A hold that this service has put. */
struct hf_memo_grant {
    uint64_t name; /* a hash of the store, the path and the token */
    struct hf_value holder;
    bool has_session_record;
};

/* A set of digests. It has at least the last 100,000 that were added. */
struct hf_memo_set {
    struct hf_table recent;
    struct hf_table older;
};

/* Starts zeroed. */
struct hf_memo {
    struct hf_memo_grant *grants;
    struct hf_holder_cache *holders;
    struct hf_memo_set renewals;
    struct hf_memo_set finished;
};

/* An ACQUIRE has put its hold. Takes over its `holder_value`. Neither the
 * release nor the first renewal then has to read the hold. */
void hf_memo_put_grant(struct hf_op *op);
/* NULL: unknown. Valid until the next hf_memo_put_grant. */
const struct hf_memo_grant *hf_memo_grant(const struct hf_core *core,
                                          const char *path, uint64_t token);
/* NULL: the service is not shared, or there is no memory. */
struct hf_holder_cache *hf_memo_holders(struct hf_core *core);

/* Stands for "all holds of this renewal exist, and the session is not revoked,
 * as long as the lease has this version". 0 if `version` is. */
uint64_t hf_memo_digest(const struct hf_core *core, const char *session,
                        const struct hf_renew_in *renew, uint64_t version);
void hf_memo_put_renewal(struct hf_memo *memo, uint64_t digest);
bool hf_memo_has_renewal(struct hf_memo *memo, uint64_t digest);

/* The job of this grant has told its result, so any further request for the
 * grant is a late copy. Only a shared service remembers that. */
void hf_memo_put_finished(struct hf_core *core, const char *key,
                          const uint8_t grant[HF_GRANT_ID_SIZE]);
bool hf_memo_is_finished(const struct hf_core *core, const char *key,
                         const uint8_t grant[HF_GRANT_ID_SIZE]);

void hf_memo_clear(struct hf_memo *memo);

/*
 * quota.c: quotas: may a namespace have another hold or waiter? The store
 * counts its records, and the core adds the writes that it has admitted since;
 * see docs/internals/limits.md.
 */

/* Namespaces that the core remembers, unless more are being asked for. */
enum { HF_SPACES_MAX = 512 };
/* The reads that count one namespace: holds, shares, waiters, minimum holds. */
enum { HF_COUNT_READS = 4, HF_COUNT_PATH_SIZE = 16 + HF_NAMESPACE_SIZE };

/* A namespace in which a class with a quota was used. */
struct hf_space {
    struct hf_space *next; /* was used less recently */
    char name[HF_NAMESPACE_SIZE];
    char class_name[HF_CLASS_NAME_SIZE]; /* that used it last */
    size_t users;                        /* operations that point here */
    /* Writes of holds and of waiters: admitted, and of those, answered. */
    uint64_t admitted[2];
    uint64_t answered[2];
    /* The last count, and `answered` when it was sent. */
    uint64_t counted[2];
    uint64_t in_count[2];
    struct hf_time counted_at;
    struct hf_time paid_until; /* each admission adds 1 s / rate */
    uint64_t refused;
    char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE];
};

/* The part of an ACQUIRE that concerns its quota. */
struct hf_admission {
    struct hf_space *space; /* NULL: no quota applies */
    int64_t limits[HF_QUOTA_KINDS];
    uint64_t answered[2]; /* of the space, when the count was sent */
    uint64_t *pending;    /* which of them our write will raise, or NULL */
    size_t counts_at;     /* index of the first counting read; 0: none */
    unsigned recounts;
    bool has_paid; /* its part of the rate */
};

/* Find or create the namespace of the key, which may free one without users.
 * NULL if out of memory. */
struct hf_space *hf_space_use(struct hf_core *core, const char *key,
                              const struct hf_class *class);
void hf_spaces_clear(struct hf_core *core);
/* Add the reads that count a namespace; they use `paths`. Returns their index
 * for hf_space_counted, which sets the number of holds and of waiters. */
size_t hf_space_count(struct hf_txn *txn, const char *name,
                      char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE]);
void hf_space_counted(const struct hf_txn *txn, size_t at, uint64_t used[2]);

/* For other requests than ACQUIRE: take a part of the rate of the namespace.
 * False: the operation has failed and ended. */
bool hf_quota_pay(struct hf_op *op, const struct hf_class *class);

/* ---- for ACQUIRE; without a quota they do nothing ---- */

/* False: the operation has failed and ended. */
bool hf_quota_begin(struct hf_op *op, const struct hf_class *class);
/* Add the counting reads to a transaction that only reads. */
void hf_quota_count(struct hf_op *op);
/* After that: may a record be put? `kind` is HOLDS or WAITERS. False: the
 * operation has failed and ended, or will start again. */
bool hf_quota_admits(struct hf_op *op, enum hf_quota_kind kind);
void hf_quota_end(struct hf_op *op);

struct hf_op_kind {
    const char *name; /* in the trace */
    /*
     * Size of its member of hf_op.u, and how many bytes at the end of that need
     * not be zeroed. Operations use no more memory than they need, because each
     * page that is touched makes a grant slower.
     */
    size_t size;
    size_t unset;
    /* Start the operation. Called again when the epoch is known, if
     * hf_seal_need had to wait for it. */
    void (*start)(struct hf_op *op);
    /* The store has answered. After a timeout the outcome is UNKNOWN. */
    void (*answer)(struct hf_op *op, struct hf_send *send);
    /* The time of hf_op_wake_at was reached. NULL if it is never called. */
    void (*timer)(struct hf_op *op);
    /* The client has gone; op->request is already NULL. hf_op_end will do for
     * an operation that only reads. NULL: it goes on. */
    void (*gone)(struct hf_op *op);
};

/* Several requests may have the same operation. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
#define HF_REQUEST(name, op, ...) extern const struct hf_op_kind hf_op_##op;
#include "api/request.def"
#undef HF_REQUEST
#pragma GCC diagnostic pop
extern const struct hf_op_kind hf_op_seal; /* internal, without a request */

/* op_enrollment.c: the size of its paths, and how many records each of its
 * writes checks for being long expired. */
enum { HF_ENROLLMENT_PATH_SIZE = 96, HF_ENROLLMENT_SWEPT = 4 };

enum { HF_HANDOFF_MAX = 6 };
/* Holds that one read of a renewal checks, beside three other records. */
enum { HF_RENEW_PAGE = HF_STORE_ACTIONS_MAX - 3 };
struct hf_renew_branches; /* op_renew.c */

struct hf_acquire {
    struct hf_waiter *waiter; /* NULL until the client has to wait */
    struct hf_session_ref session;
    struct hf_admission quota;
    bool prepared;
    bool is_blind; /* the try that was sent reads nothing if it fails */
    bool has_tried;
    bool waits;   /* the key was not free, and the client wants to wait */
    bool has_key; /* it was granted, and the client knows it */
    int64_t since_wall_ms;
    struct hf_value holder_value;
    struct hf_value session_value;
    uint8_t grant[HF_GRANT_ID_SIZE];
    enum hf_mode mode;
    /* The epoch record and the store for which the last put was sent. While its
     * outcome is unknown, nothing is put under another epoch. */
    uint64_t epoch_revision;
    struct hf_store_identity identity;
    uint64_t epoch_seen;    /* newest epoch record that caused a retry */
    uint64_t wait_revision; /* of our row in the queue; 0: none */
    uint64_t wait_created;  /* revision that created the row */
    uint64_t looked_at;     /* revision of the last read; watch from here */
    /* Of the duplicate window that the last read has found, if we may pass it;
     * and of the one that the last try has expected. 0: none. */
    uint64_t window_revision;
    uint64_t tried_window_revision;
    /* The lease for our minimum hold is in one of these, or in none. */
    hf_lease_id fixed_lease; /* for the next transaction */
    hf_lease_id sent_lease;  /* in the transaction that is on its way */
    hf_lease_id used_lease;  /* in one that has granted the key, or may have */
    size_t reads_at[2];      /* index of the first read on each side */
    struct hf_time until;
    bool deep;       /* more rows are ahead of ours than fit into `ahead` */
    bool saw_free;   /* the last read found nothing in our way */
    bool only_reads; /* the look that was sent cannot take the key */
    bool deaf;       /* the last look failed: wait without a watch */
    uint8_t crowd;   /* further seconds between polls, if the queue is long */
    unsigned retries;
    uint8_t early_polls;                           /* made so far */
    uint8_t ahead_count;                           /* rows ahead of ours */
    uint8_t ahead[HF_AHEAD_MAX][HF_GRANT_ID_SIZE]; /* whose, oldest first */
    char rows[HF_AHEAD_MAX][HF_PATH_SIZE]; /* their paths, in a transaction */
    char withdrawn[HF_PATH_SIZE];          /* the same; see op_withdraw.c */
    /* While it adopts the grant of another session. */
    struct hf_session_ref adopted;
    uint64_t adopted_revision;
};

struct hf_release {
    struct hf_hold_ref hold;
    struct hf_session_ref session;
    bool last;
    bool is_blind; /* nothing was read, and the try reads nothing if it fails */
    bool is_verified; /* a read has shown that the hold is the client's */
    bool has_no_session_record;
    bool sweeps;
    hf_lease_id lease;               /* of the hold */
    bool unsure;                     /* the outcome of a try was unknown */
    struct hf_store_identity expect; /* the store that the token is from */
    unsigned retries;
    uint64_t window_revision; /* of the duplicate window that was read, or 0 */
    size_t next_count;
    struct hf_next_holder
        *next_holders; /* HF_HANDOFF_MAX of them; allocated when needed */
    struct hf_result result;
    struct hf_value
        ran; /* see core/last_run.h; without text: none is written */
    char ran_path[HF_PATH_SIZE];
    char (*stale)[HF_PATH_SIZE]; /* paths to sweep; allocated when needed */
};

/* A waiter that gets the key next. */
struct hf_next_holder {
    char path[HF_PATH_SIZE]; /* its row in the queue */
    char hold[HF_PATH_SIZE]; /* the hold or share that it gets */
    uint64_t revision;
    hf_lease_id lease;
    struct hf_value value;
};

struct hf_forcing {
    struct hf_force record;
    struct hf_value value;
    hf_lease_id lease; /* of a new request */
    /* The epoch record and the store for which the hold was read. */
    uint64_t epoch_revision;
    struct hf_store_identity identity;
    bool unsure; /* the outcome of a write was unknown */
    unsigned retries;
    const char *hold;         /* paths */
    char after[HF_PATH_SIZE]; /* the shares are read in pages */
    char request[HF_PATH_SIZE];
    char event[HF_PATH_SIZE];
    char revoked[HF_PATH_SIZE];
    char forced[HF_PATH_SIZE];
    uint64_t min_hold_revision; /* if only that is left of the hold */
};

struct hf_looking {
    size_t next;               /* index of the info whose lease is being read */
    char ran[2][HF_PATH_SIZE]; /* prefixes in two periods */
    char cursor[HF_CURSOR_SIZE];
    char after[HF_MIN_HOLD + 1][HF_PATH_SIZE]; /* as a path of each kind */
};

struct hf_op {
    struct hf_timer timer; /* first; for the answer, or hf_op_wake_at */
    const struct hf_op_kind *kind;
    struct hf_core *core;
    struct hf_request *request; /* NULL once the client has gone */
    struct hf_op *next;
    struct hf_op **from; /* the pointer that leads here */
    int state;           /* each file has its own enum */
    bool waits_for_epoch;
    bool is_unchecked; /* hf_policy_admits has not agreed yet */
    bool is_late;      /* its request was not answered in time */
    bool ended;
    struct hf_txn txn;
    struct hf_paths paths; /* hf_op_paths */
    union {
        struct hf_acquire acquire;
        struct hf_release release;
        struct hf_looking looking;
        struct hf_forcing force;
        int64_t open_ttl_ms; /* as asked for; a store may give more */
        struct {
            hf_lease_id lease;
            struct hf_time give_up_at;
            char adopted[HF_PATH_SIZE];
            char abandoned[HF_PATH_SIZE];
        } close;
        struct {
            hf_lease_id lease;
            unsigned retries;
            uint8_t grant[HF_GRANT_ID_SIZE];
            char path[HF_PATH_SIZE];
        } withdraw;
        struct {
            struct hf_value value;
            char path[HF_PATH_SIZE];
            unsigned retries;
        } not_started;
        struct {
            struct hf_value value;
            char path[HF_PATH_SIZE];
            char own[HF_PATH_SIZE];
            char forgotten[32];
            struct hf_value action;
            char ran[2][HF_PATH_SIZE];
            char hold[HF_PATH_SIZE];
            unsigned retries;
        } expect;
        struct {
            struct hf_value value;
            struct hf_value epoch;
        } map;
        struct {
            struct hf_value value;
            struct hf_value epoch;
            struct hf_value action;
            unsigned retries;
        } freeze;
        struct {
            struct hf_value value; /* of the token */
            struct hf_value host;
            struct hf_value action;
            unsigned retries;
            char token_path[HF_ENROLLMENT_PATH_SIZE];
            char host_path[HF_ENROLLMENT_PATH_SIZE];
            char after[HF_ENROLLMENT_PATH_SIZE];
            char swept[HF_ENROLLMENT_SWEPT][HF_ENROLLMENT_PATH_SIZE];
        } enrollment;
        struct {
            size_t left; /* rows that have not been counted */
            char paths[HF_COUNT_READS][HF_COUNT_PATH_SIZE];
        } quota;
        struct {
            struct hf_value value;
            unsigned retries;
            struct hf_store_identity identity;
        } seal;
        struct {
            struct hf_value value;
            struct hf_epoch_record record;
            struct hf_store_identity identity;
            uint64_t revision;
            int64_t longest_ms; /* of the leases that the store has */
            struct hf_time leases_end;
            size_t next;
            size_t count;
            hf_lease_id *leases;
            char after[HF_PATH_SIZE]; /* more sessions follow this one; or "" */
            unsigned retries;
            bool is_ours; /* the seal was put by this operation */
        } epoch;
        struct {
            struct hf_time sent_at;
            unsigned retries;
            uint64_t digest; /* see hf_memo_digest; 0: remember nothing */
            size_t first;    /* of the holds that are being read */
            struct hf_renew_branches *more; /* allocated; NULL for few holds */
            char revoked[HF_PATH_SIZE];
            char forced[HF_PATH_SIZE];
            char paths[HF_RENEW_PAGE][HF_PATH_SIZE];
        } renew;
    } u;
};

/* What the core knows about the epoch. */
struct hf_seal {
    bool known;
    bool sealed;
    struct hf_error why; /* if sealed or failed */
    uint32_t epoch;
    uint64_t revision; /* of the record */
    struct hf_store_identity identity;
    struct hf_op *reading;
    bool failed;               /* it could not be read; see `why` */
    struct hf_map_record map;  /* read together with the epoch */
    struct hf_freezes freezes; /* the same */
    struct hf_stamp stamp;     /* of the epoch record */
};

enum { HF_REVOKED_MAX = 32 };

struct hf_core {
    struct hf_core_options options;
    const struct hf_core_classes *classes;
    struct hf_op *ops;       /* those that do not wait for the epoch */
    struct hf_op *blocked;   /* those that do */
    size_t op_count;         /* of both */
    struct hf_timers timers; /* of the operations */
    struct hf_queues queues;
    struct hf_refusals_set
        *refusals;           /* all sets; NULL until the first refusal */
    struct hf_op *graveyard; /* ended in this step; freed in the next */
    struct hf_seal seal;
    struct hf_memo memo;
    struct hf_time sweep_at; /* look for old results again; see op_release.c */
    struct hf_time watch_at; /* decode the next changes; see op_watch.c */
    struct hf_time decoding_until;
    char enrollment_swept[HF_ENROLLMENT_PATH_SIZE]; /* the last path so far */
    struct hf_space *spaces; /* the most recently used first */
    /* The last leases that renewals have found revoked; see op_renew.c. */
    hf_lease_id revoked[HF_REVOKED_MAX];
    unsigned revoked_count;
    struct hf_time now;
    struct hf_wall wall;
    /* Output of this step. */
    struct hf_buf trace;
    bool is_traced;
    bool trace_was_read;
    size_t capacity;
    struct hf_store_request **cancels;
    size_t cancel_count;
    struct hf_store_request **sends;
    size_t send_count;
    struct hf_request **replies;
    size_t reply_count;
};

/* Create an operation, at the head of the list. NULL if out of memory. */
struct hf_op *hf_op_new(struct hf_core *core, const struct hf_op_kind *kind,
                        struct hf_request *request);
/* Call kind->start, after hf_policy_admits if the operation is unchecked. */
void hf_op_start(struct hf_op *op);
/* Set op->paths; they are valid as long as the operation. */
void hf_op_paths(struct hf_op *op, const char *key, const char *session,
                 const uint8_t grant[HF_GRANT_ID_SIZE]);
/* Set op->paths to the prefixes for all keys that start with `prefix`. */
void hf_op_prefixes(struct hf_op *op, const char *prefix);
/* Empty the store request of the operation, and make it one of this kind for
 * this lease, which is 0 for a LEASE_GRANT. The caller sets the rest, and sends
 * op->txn.send. */
struct hf_store_request *hf_op_lease_request(struct hf_op *op,
                                             enum hf_store_kind kind,
                                             hf_lease_id lease);
/* The two steps to a lease that is never renewed and outlives its client. The
 * answers come on op->txn.send. Without the second step, a store on this
 * machine would end the lease with the process that has got it. */
void hf_op_grant_fixed_lease(struct hf_op *op, int64_t ttl_ms);
void hf_op_start_fixed_lease(struct hf_op *op, hf_lease_id lease);
/* End a lease of any kind. The answer comes in the same way. */
void hf_op_revoke_lease(struct hf_op *op, hf_lease_id lease);
/* Revoke a lease without waiting for the answer. If that fails, the lease ends
 * when its time is over. Does nothing if `lease` is 0. */
void hf_core_discard_lease(struct hf_core *core, hf_lease_id lease);
/* Send a request, with a deadline for the answer. */
void hf_op_send(struct hf_op *op, struct hf_send *send);
/* The same without a deadline, for a watch. `op` is NULL if it belongs to a
 * wait queue of core->queues. */
void hf_send(struct hf_core *core, struct hf_op *op, struct hf_send *send);
/* Does nothing if the store does not have it. */
void hf_send_cancel(struct hf_core *core, struct hf_send *send);
/* Have kind->timer called. Not while an answer is due. */
void hf_op_wake_at(struct hf_op *op, struct hf_time at);
/* Start the operation again when the epoch is known; or no longer. */
void hf_op_block(struct hf_op *op);
void hf_op_unblock(struct hf_op *op);
/* Answer the client, if it is still there. */
void hf_op_reply(struct hf_op *op, enum hf_answer answer);
void hf_op_fail(struct hf_op *op, enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void hf_op_fail_with(struct hf_op *op, const struct hf_error *error);
/* Note in one line what was decided, and why. Costs nothing if nobody asks. */
void hf_trace(struct hf_op *op, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* A guess: might the store have this path, or one with this prefix? */
bool hf_op_may_exist(const struct hf_op *op, const char *path);
/* A guess: is the queue of its key costly to read? `queue` has the waiters of
 * this core, and may be NULL; the store may know of more. */
bool hf_op_is_crowded(const struct hf_op *op,
                      const struct hf_wait_queue *queue);
/* End the operation: cancel its requests, and free it after this step. */
void hf_op_end(struct hf_op *op);
/* hf_op_reply, and then hf_op_end. */
void hf_op_finish(struct hf_op *op, enum hf_answer answer);

/* ---- op_list.c ---- */

/* An ACQUIRE is about to be answered with BUSY: count it (api/refusals.h). */
void hf_list_count_refusal(const struct hf_op *op);

/* ---- seal.c ---- */

/*
 * Is the epoch known and not sealed? If it is sealed, the operation has failed
 * and ended. If it is not known yet, the operation will be started again later.
 */
bool hf_seal_need(struct hf_op *op);
/* The same for operations that only read: the store may be sealed. */
bool hf_seal_known(struct hf_op *op);
/* Forget the epoch, so that the next hf_seal_need or hf_seal_known reads it. */
void hf_seal_forget(struct hf_core *core);
/* Is this epoch record, read with other records, the one that we know? */
bool hf_seal_agrees(const struct hf_core *core, const struct hf_record *record);
/* The same, or was it only put again since, for a freeze or a move? That is
 * enough for a hold that exists, but not for a new one. */
bool hf_seal_continues(const struct hf_core *core,
                       const struct hf_record *record);

/* ---- age.c ---- */

/* Record that the hold or wait begins now. */
void hf_since_now(const struct hf_core *core, struct hf_holder *who);
/* Set info->age_ms. */
void hf_since_age(const struct hf_core *core, struct hf_hold_info *info);

/* ---- policy.c ---- */

/* In a shared service: a session id that proves who opened the session. */
void hf_policy_name_session(const struct hf_op *op, hf_lease_id lease,
                            int64_t ttl_ms, char id[HF_SESSION_ID_SIZE]);
/*
 * The grant id for the record of an ACQUIRE. In a shared service it depends on
 * the identity, too: records can be seen by everybody, and their paths contain
 * it, so nobody may choose that of somebody else.
 */
void hf_policy_name_grant(const struct hf_op *op,
                          const uint8_t asked[HF_GRANT_ID_SIZE],
                          uint8_t grant[HF_GRANT_ID_SIZE]);
/* Put into a record what the transport knows about the client. */
void hf_policy_name_holder(const struct hf_op *op, struct hf_holder *who);
/* Set `is_of_other` and `is_foreign` in the records of an answer. */
void hf_policy_mark_foreign(const struct hf_op *op, struct hf_records *records);
/* Was this session opened with the identity and secret of the request? Always
 * true in a service that is not shared. */
bool hf_policy_owns(const struct hf_op *op, const char *session);
/* Has a shared service opened this session before the epoch that the core
 * knows? */
bool hf_policy_is_of_earlier_epoch(const struct hf_core *core,
                                   const char *session);
/* Has it therefore ended? A store that keeps its own epoch can raise that and
 * keep its sessions, so there the record of the session tells. */
bool hf_policy_has_outlived_epoch(const struct hf_core *core,
                                  const char *session);
/* Is the client a known person? May that person ask for this force-release,
 * or approve it? False: the operation has failed and ended. */
bool hf_policy_allows_person(struct hf_op *op);
bool hf_policy_allows_force(struct hf_op *op, const struct hf_force *force);
/* May the client freeze or thaw the prefix of its request? False: the operation
 * has failed and ended. */
bool hf_policy_allows_freeze(struct hf_op *op);
/* Is the client root, or an operator of any class? */
bool hf_policy_is_any_operator(const struct hf_op *op);
/* May the client retire the job of its key? False: the operation has failed and
 * ended. Unless hf_policy_may_retire_any, it must also have run that job. */
bool hf_policy_allows_forget(struct hf_op *op);
/* Is the client root, or an operator of a class that may lock its key? */
bool hf_policy_may_retire_any(const struct hf_op *op);
/* NULL if there is no such class. */
const struct hf_class *hf_policy_find_class(const struct hf_core *core,
                                            const char *name);
/* False for a class that is unknown. */
bool hf_policy_is_fenced(const struct hf_op *op, const char *class_name);
/* Is the key of the request valid? False: it has failed and ended. */
bool hf_policy_has_valid_key(struct hf_op *op);
/* The class of the request. NULL: the operation has failed and ended. */
const struct hf_class *hf_policy_class(struct hf_op *op);
/* Does the shard map let the key have a new holder or waiter in this store? The
 * epoch must be known. False: the operation has failed and ended. */
bool hf_policy_allows_here(struct hf_op *op);
/* For an ACQUIRE in a shared service: the policy may have changed since it was
 * admitted. False: the operation has failed and ended. */
bool hf_policy_still_allows(struct hf_op *op);
/* May the client learn anything about this key? NULL: about every key. */
bool hf_policy_shows(const struct hf_op *op, const char *key);
/* May it learn all rules of all classes? A change of the policy tells them. */
bool hf_policy_shows_rules(const struct hf_op *op);
/* May it see the waiver of this class, and the keys that the class reserves? */
bool hf_policy_shows_class(const struct hf_op *op,
                           const struct hf_class *class);
/* The same for the key of the request. False: the operation has failed and
 * ended. */
bool hf_policy_allows_look(struct hf_op *op);
/* May the client learn about all keys with this prefix? */
bool hf_policy_shows_all(const struct hf_op *op, const char *prefix);
/* The check that each request passes before it starts: its session, and what
 * the column RULES of request.def names. False: the operation has ended, or
 * will be started again when the epoch is known. */
bool hf_policy_admits(struct hf_op *op);

/* ---- op_wait.c ---- */

/* A waiter that sleeps: its time has come, its client has gone, or the store
 * has answered the watch of its wait queue. */
void hf_wait_wake(struct hf_core *core, struct hf_waiter *waiter);
void hf_wait_gone(struct hf_core *core, struct hf_request *request);
void hf_wait_changed(struct hf_core *core, struct hf_wait_queue *queue);
/* The ACQUIRE ends: free its waiter, and let the next one look after the key.
 */
void hf_wait_over(struct hf_op *op);

/* ---- queue.c ---- */

/*
 * Set acquire->ahead to the rows that must be gone before the owner of the row
 * `mine` may get the key: all rows ahead for an exclusive waiter, the exclusive
 * ones for a shared waiter. `rows` is the head of the queue, oldest first.
 */
void hf_queue_ahead(struct hf_acquire *acquire, const char *mine,
                    enum hf_mode mode, const struct hf_action_result *rows);
/* Set release->next holders to the waiters that get the key next, with their
 * encoded holds: the head of the queue and, if it is shared, the shared waiters
 * that directly follow it, at most HF_HANDOFF_MAX. There are none if the head
 * needs a minimum hold, or if memory runs out; the waiters then find the free
 * key when they poll. */
void hf_queue_next_holders(struct hf_op *op,
                           const struct hf_action_result *rows);

/*
 * action.c: the record "action": what an operator did, where no hold shows it.
 * It is put in the same transaction as the change, and the next action
 * overwrites it. No decision depends on it: WATCH reports it, and so it gets
 * into the trail.
 */

#define HF_PATH_ACTION HF_PATH_ROOT "action"

/* Who did it, and to which prefix, is taken from the request. `kind` is
 * HF_EVENT_FROZEN or a later one. Errors: NOMEM. */
enum hf_err hf_action_encode(const struct hf_op *op, enum hf_event_kind kind,
                             const char *why, struct hf_value *to);
bool hf_action_is_news(const struct hf_change *change);
/* Fills all of `event`. Errors: USAGE (it is no such record), NOMEM. */
enum hf_err hf_action_decode(const struct hf_record *record,
                             struct hf_event *event);

#endif
