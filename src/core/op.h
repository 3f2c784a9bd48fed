/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Operations, and the state of the core that they share. An operation is a
 * small state machine that handles one request. Each kind of operation has a
 * table of handlers in a file op_*.c. core.c implements the functions declared
 * here. Private to the core.
 *
 * To "fail the operation" is to answer FAILED with an error and to end the
 * operation, as hf_op_fail does. An operation that has ended must not send
 * anything more; its memory stays valid until the next step.
 *
 * If the client has gone, op->request is NULL. The operation may then continue,
 * for example to release a key that it may have acquired. An arbiter leaves
 * such a hold to its session; see hf_acquire_granted.
 *
 * A row is a waiter's record in the queue of a key, and a path is the key of a
 * record in the store.
 */
#ifndef HF_CORE_OP_H
#define HF_CORE_OP_H

#include "base/timers.h"
#include "core/access/quota.h"
#include "core/core.h"
#include "core/cron/cron_expiry.h"
#include "core/epoch/seal.h"
#include "core/job/job_index.h"
#include "core/job/job_store.h"
#include "core/job/lost_share.h"
#include "core/lock/wait_queues.h"
#include "core/memo.h"
#include "core/record.h"
#include "core/txn.h"

struct hf_core;
struct hf_op;

/* The handlers of one kind of operation. */
struct hf_op_kind {
    const char *name; /* shown in the trace */
    /* `size` is the size of this kind's member of hf_op.u. hf_op_new zeroes
     * that member, except for its last `unset` bytes. Those bytes are skipped
     * because each newly touched memory page makes a grant slower. */
    size_t size;
    size_t unset;
    /* Start the operation. If it had to wait for the epoch (core/epoch/seal.h),
     * this is called again when the epoch is known. */
    void (*start)(struct hf_op *op);
    /* Handle the store's answer. If the store has not answered in time, the
     * outcome is UNKNOWN. */
    void (*answer)(struct hf_op *op, struct hf_send *send);
    /* Called at the time that was given to hf_op_wake_at. May be NULL if the
     * operation sets no timer. */
    void (*timer)(struct hf_op *op);
    /* Called when the client has gone; op->request is already NULL. An
     * operation that only reads can use hf_op_end here. If this is NULL, the
     * operation continues. */
    void (*gone)(struct hf_op *op);
};

/*
 * Declare hf_op_NAME for each row of request.def. Several rows may name the
 * same operation, so declarations repeat.
 */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
#define HF_REQUEST(name, op, ...) extern const struct hf_op_kind hf_op_##op;
#include "api/request.def"
#undef HF_REQUEST
#pragma GCC diagnostic pop
/*
 * Reads the epoch record (seal.c). The core starts it by itself, without a
 * request.
 */
extern const struct hf_op_kind hf_op_seal;

/*
 * Both constants are for op_enrollment.c, which keeps the records of join
 * tokens and enrolled hosts. The first is the size of the path of such a
 * record. Each write of such a record also examines up to HF_ENROLLMENT_SWEPT
 * of these records, and deletes those that expired long ago.
 */
enum { HF_ENROLLMENT_PATH_SIZE = 96, HF_ENROLLMENT_SWEPT = 4 };

/* The number of records that one sweep examines (core/job/job_sweep.h). */
enum { HF_JOBS_SWEPT = HF_JOB_COPIES_MAX };

/* A release passes the key to at most this many shared waiters. */
enum { HF_HANDOFF_MAX = 6 };

/*
 * The number of holds that a renewal can read in one branch of a transaction.
 * Further holds need extra reads (txn.h). The other three actions of the branch
 * read the epoch record, the session record, and the record that says whether
 * operators have revoked the session.
 */
enum { HF_RENEW_PAGE = HF_STORE_ACTIONS_MAX - 3 };

/* The state of an ACQUIRE; see core/lock/acquire.h. */
struct hf_acquire {
    struct hf_waiter *waiter; /* NULL until the client has to wait */
    struct hf_session_ref session;
    struct hf_admission quota;
    bool prepared;
    /* A try (the transaction that puts our hold if the key is free) normally
     * reads the key's records if it fails, to show what blocks us. This is set
     * if the last try was sent without those reads. */
    bool skips_reads;
    bool has_tried;
    bool waits;   /* The key was not free, and the client wants to wait. */
    bool has_key; /* The key was granted, and the client has been told. */
    int64_t since_wall_ms;
    struct hf_value holder_value;
    struct hf_value session_value;
    uint8_t grant[HF_GRANT_ID_SIZE];
    enum hf_mode mode;
    /* The epoch, the revision of its record, and the identity of the store,
     * that the last write was conditional on. If the outcome of that write is
     * unknown and the epoch or the identity has changed since, the operation
     * answers LOST and does not try again; see handle_settlement. */
    uint32_t epoch;
    uint64_t epoch_revision;
    struct hf_store_identity identity;
    /* We retry whenever we find that the epoch record has changed. This is the
     * newest revision of that record that we have found in this way; see
     * hf_acquire_handle_stale. */
    uint64_t epoch_seen;
    /* The revision at which our row in the queue was last changed; 0 if we have
     * no row. */
    uint64_t wait_revision;
    uint64_t wait_created; /* the revision that created our row */
    /* The store's revision at our last read. A watch starts there. */
    uint64_t read_revision;
    /* For each side of the transaction (then and otherwise), the index of its
     * first read. */
    size_t reads_at[2];
    struct hf_time until;
    bool is_far_back; /* More rows are ahead of ours than fit into `ahead`. */
    bool saw_free;    /* The last read found nothing that blocks us. */
    bool only_reads;  /* The last poll only reads, so it cannot take the key. */
    /* The store could not carry out our last request. So the waiter sleeps
     * until its next poll without watching its row. */
    bool skips_watch;
    unsigned retries;
    /* A new waiter polls at short intervals at first. This counts those
     * polls. */
    uint8_t early_polls;
    /* The number of rows in `ahead`. */
    uint8_t ahead_count;
    /* The grant ids of the rows that must be gone before it is our turn, oldest
     * first. */
    uint8_t ahead[HF_AHEAD_MAX][HF_GRANT_ID_SIZE];
    /* Room for the paths of the rows in `ahead` while a transaction uses them.
     * The state ADOPT keeps its two paths here instead. */
    char rows[HF_AHEAD_MAX][HF_PATH_SIZE];
    /* Room for the path of the record that says that the client has withdrawn
     * this request; see op_withdraw.c. */
    char withdrawn[HF_PATH_SIZE];
    /* In the state ADOPT: the session in which an earlier copy of the request
     * got the key, and the revision of its hold. */
    struct hf_session_ref adopted;
    uint64_t adopted_revision;
};

/* The state of a RELEASE; see op_release.c. */
struct hf_release {
    struct hf_hold_ref hold;
    struct hf_session_ref session;
    bool last;
    /* The hold was found in the cache of grants (core/memo.h), and was not read
     * from the store. The transaction that deletes the hold then reads nothing
     * if its conditions fail. A separate read finds out why they failed. */
    bool skips_reads;
    /* A read has shown that the hold belongs to the client. */
    bool is_verified;
    bool has_no_session_record;
    hf_lease_id lease; /* the lease of the hold */
    /* The outcome of an earlier try was unknown. */
    bool unsure;
    struct hf_store_identity expect; /* the store that issued the token */
    unsigned retries;
    size_t next_count;
    /* An array of HF_HANDOFF_MAX, allocated when it is first needed. */
    struct hf_next_holder *next_holders;
    /* The hold, and how its job ended. */
    struct hf_hold_info run;
    /* The job's record is to say that this run has ended. */
    bool ends_run;
    /* The store cannot take the job's record, so it is left as it is. */
    bool skips_job;
    /* The transaction puts the record of the job, with no unfinished run. */
    bool leaves_job_idle;
    struct hf_job job; /* what op->job.value encodes; last, and not zeroed */
};

/* A waiter to which a release passes the key. */
struct hf_next_holder {
    char path[HF_PATH_SIZE]; /* its row in the queue */
    char hold[HF_PATH_SIZE]; /* the hold or share that it gets */
    uint64_t revision;
    hf_lease_id lease;
    struct hf_value value;
    struct hf_holder who; /* what `value` encodes */
};

/* The state of FORCE, APPROVE and FORCE_LIST; see op_force.c. */
struct hf_force_state {
    struct hf_force record;
    struct hf_value value;
    hf_lease_id lease; /* the lease of a new force request */
    /* The revision of the epoch record, and the identity of the store, at the
     * time when the hold was read. */
    uint64_t epoch_revision;
    struct hf_store_identity identity;
    bool unsure; /* The outcome of an earlier write was unknown. */
    unsigned retries;
    /* The path of the hold or share that is to be ended. */
    const char *hold;
    /* Shares are read in pages; the next page begins after this path. */
    char after[HF_PATH_SIZE];
    char request[HF_PATH_SIZE];
    char event[HF_PATH_SIZE];
    char revoked[HF_PATH_SIZE];
    char forced[HF_PATH_SIZE];
};

/* The state of LIST and SHOW; see op_list.c. */
struct hf_list_state {
    /* The leases of the listed records are read one at a time. This is the
     * index of the current record in the answer. */
    size_t next;
    char cursor[HF_CURSOR_SIZE];
    /* The cursor as a full path, once for each kind of record. */
    char after[HF_HOLD_KINDS][HF_PATH_SIZE];
};

/* One operation. Only the member of `u` for its kind is allocated. */
struct hf_op {
    /* The deadline for the store's answer, or the time given to hf_op_wake_at.
     * It is the first member, so that a pointer to the timer can be cast to a
     * pointer to the operation. */
    struct hf_timer timer;
    const struct hf_op_kind *kind;
    struct hf_core *core;
    struct hf_request *request; /* NULL once the client has gone */
    struct hf_op *next;
    /* The pointer in the list that points to this operation. */
    struct hf_op **from;
    int state; /* a value of the enum in the operation's file */
    bool waits_for_epoch;
    bool is_unchecked; /* The request has not passed hf_access_admits yet. */
    /* The store request has timed out and was cancelled; see core.c. */
    bool is_late;
    bool ended;
    struct hf_txn txn;
    struct hf_paths paths; /* set by hf_op_paths or hf_op_prefixes */
    struct hf_stored_job job;
    union {
        struct hf_acquire acquire;
        struct hf_release release;
        struct hf_list_state listing;
        struct hf_force_state force;
        /* The TTL that SESSION_OPEN asked for. The store may grant a longer
         * one. */
        int64_t open_ttl_ms;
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
            /* The epoch record under which the request was admitted. */
            uint64_t epoch_revision;
            unsigned retries;
        } not_started;
        struct {
            struct hf_value action;
            unsigned retries;
        } expect;
        struct {
            bool lists[HF_JOB_STATES]; /* the states that are listed */
            bool has_reread_seal;
            struct hf_index_wait wait;
            size_t capacity;          /* of the answer's list */
            char cursor[HF_KEY_SIZE]; /* the next key to examine */
        } job_list;
        struct {
            struct hf_index_wait wait;
            size_t next; /* the job of the list whose record is marked next */
            unsigned retries;
            char paths[HF_CRON_PARTS_MAX][HF_CRON_PATH_SIZE];
        } cron_sync;
        struct hf_index_wait cron_hosts;
        struct {
            char key[HF_KEY_SIZE];        /* of the job that is changed */
            char path[HF_CRON_PATH_SIZE]; /* of the list that is changed */
            uint64_t revision; /* of the record, as the index had it */
        } cron_expiry;
        struct {
            char after[HF_KEY_SIZE]; /* the last key that was loaded */
            size_t next;             /* the entry whose lease is checked */
            /* The share whose lease is checked, and its path. */
            struct hf_lost_share share;
            char share_path[HF_PATH_SIZE];
        } job_loader;
        struct hf_lost_share lost_share;
        struct {
            unsigned retries;
        } output;
        struct {
            int64_t now_ms; /* for a sweep: the time by which records expire */
            char paths[HF_JOB_COPIES_MAX][HF_PATH_SIZE];
        } job_batch;
        struct {
            struct hf_value value;
            struct hf_value epoch;
        } map;
        struct {
            struct hf_value value;
            struct hf_value epoch;
            struct hf_value action;
            struct hf_value past;
            unsigned retries;
        } freeze;
        struct {
            struct hf_value value; /* the encoded join token */
            struct hf_value host;
            struct hf_value action;
            unsigned retries;
            char token_path[HF_ENROLLMENT_PATH_SIZE];
            char host_path[HF_ENROLLMENT_PATH_SIZE];
            char after[HF_ENROLLMENT_PATH_SIZE];
            char swept[HF_ENROLLMENT_SWEPT][HF_ENROLLMENT_PATH_SIZE];
        } enrollment;
        struct {
            /*
             * The answer has a row for each namespace. This many rows still
             * need their usage read from the store.
             */
            size_t left;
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
            /* The longest remaining time of any lease in the store. */
            int64_t longest_ms;
            struct hf_time leases_end;
            size_t next;
            size_t count;
            hf_lease_id *leases;
            /* The path after which the next page of sessions begins; "" after
             * the last page. */
            char after[HF_PATH_SIZE];
            unsigned retries;
            bool is_ours; /* This operation has sealed the store. */
        } epoch;
        struct {
            struct hf_time sent_at;
            unsigned retries;
            /* A hash of the session, its holds and the version of its lease
             * (hf_memo_digest). It is cached if the renewal succeeds; 0 caches
             * nothing. */
            uint64_t digest;
            /* The index of the first hold in the current read. */
            size_t first;
            char revoked[HF_PATH_SIZE];
            char forced[HF_PATH_SIZE];
            char paths[HF_RENEW_PAGE][HF_PATH_SIZE];
        } renew;
    } u;
};

enum { HF_REVOKED_MAX = 32 };

/* The state of one core. */
struct hf_core {
    struct hf_core_options options;
    const struct hf_core_classes *classes;
    /* The list of operations, except those in `blocked`. */
    struct hf_op *ops;
    /* The list of operations that wait for the epoch to be read. */
    struct hf_op *blocked;
    size_t op_count;         /* the number of operations in both lists */
    struct hf_timers timers; /* the timers of the operations */
    struct hf_queues queues;
    /* An array of HF_REFUSALS_SETS, allocated at the first refusal. */
    struct hf_refusals_set *refusals;
    /* Operations that have ended in this step. The next step frees them. */
    struct hf_op *to_free;
    struct hf_seal seal;
    struct hf_memo memo;
    struct hf_job_index jobs;
    struct hf_lost_shares lost_shares;
    struct hf_cron_expiry cron_expiry;
    struct {
        bool is_running;
        struct hf_time next_at;    /* No sweep starts before this time. */
        char cursor[HF_PATH_SIZE]; /* The next sweep begins after this path. */
    } job_sweep;
    /* These two members limit the fraction of time that WATCH requests spend on
     * decoding changes; see op_watch.c. */
    struct hf_time watch_at;
    struct hf_time decoding_until;
    /* The last record of a join token or enrolled host that was checked for
     * expiry. The next check continues after it. */
    char enrollment_swept[HF_ENROLLMENT_PATH_SIZE];
    /* The namespaces with a quota, the most recently used first. */
    struct hf_space *spaces;
    /* A ring buffer of the most recent leases whose renewal was refused because
     * operators revoked their session; see op_renew.c. */
    hf_lease_id revoked[HF_REVOKED_MAX];
    unsigned revoked_count;
    struct hf_time now;
    struct hf_wall wall;
    /* The output of the current step. */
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

/*
 * Create an operation without starting it. `request` is NULL for an internal
 * operation. Returns NULL if out of memory.
 */
struct hf_op *hf_op_new(struct hf_core *core, const struct hf_op_kind *kind,
                        struct hf_request *request);

/*
 * Call kind->start. If op->is_unchecked is set, the request must pass
 * hf_access_admits first.
 */
void hf_op_start(struct hf_op *op);

/*
 * Set op->paths for this key, session and grant id. `session` and `grant` may
 * be NULL. The paths are stored in the operation.
 */
void hf_op_paths(struct hf_op *op, const char *key, const char *session,
                 const uint8_t grant[HF_GRANT_ID_SIZE]);

/* Set op->paths to the prefixes for all keys that start with `prefix`. */
void hf_op_prefixes(struct hf_op *op, const char *prefix);

/*
 * Reset the operation's store request, make it a request of this kind for
 * `lease` (0 for LEASE_GRANT), and return it. The caller sets any other input,
 * and then sends op->txn.send.
 */
struct hf_store_request *hf_op_lease_request(struct hf_op *op,
                                             enum hf_store_kind kind,
                                             hf_lease_id lease);

/*
 * In an arbiter, get a fixed-term lease, which is never renewed and outlives
 * its client. The answer goes to kind->answer.
 */
void hf_op_grant_fixed_lease(struct hf_op *op, int64_t ttl_ms);

/* Revoke a lease of any kind. The answer goes to kind->answer. */
void hf_op_revoke_lease(struct hf_op *op, hf_lease_id lease);

/* Send a request to the store, and set the deadline for its answer. */
void hf_op_send(struct hf_op *op, struct hf_send *send);

/*
 * Send a request without a deadline, as a watch needs. `op` is NULL for the
 * watch of a wait queue.
 */
void hf_send(struct hf_core *core, struct hf_op *op, struct hf_send *send);

/* Cancel a store request. Does nothing if the request is not outstanding. */
void hf_send_cancel(struct hf_core *core, struct hf_send *send);

/*
 * Have kind->timer called at `at`. The operation must have no outstanding store
 * request, because the deadline of that request uses the same timer.
 */
void hf_op_wake_at(struct hf_op *op, struct hf_time at);

/*
 * Put the operation on the list of those that are started again when the epoch
 * is known, or take it off that list.
 */
void hf_op_block(struct hf_op *op);
void hf_op_unblock(struct hf_op *op);

/*
 * Answer the client, unless it has gone, and set op->request to NULL. The
 * operation continues.
 */
void hf_op_reply(struct hf_op *op, enum hf_answer answer);

/* Answer FAILED with a formatted or a given error, and end the operation. */
void hf_op_fail(struct hf_op *op, enum hf_err code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void hf_op_fail_with(struct hf_op *op, const struct hf_error *error);

/* Return whether the store has committed the operation's request. If not, fail
 * the operation. */
bool hf_op_is_committed(struct hf_op *op);

/*
 * Guess from the store's cache whether a record exists at this path, or below
 * it if the path is a prefix. Returns true if the store has no cache. The guess
 * may be wrong. So use it only to save work, for example to decide whether to
 * read a key before trying to write it.
 */
bool hf_op_may_exist(const struct hf_op *op, const char *path);

/*
 * Guess whether the key has so many waiters that reading its queue is
 * expensive. The guess uses the store's cache and `queue`, which lists this
 * core's own waiters for the key. `queue` may be NULL.
 */
bool hf_op_is_crowded(const struct hf_op *op,
                      const struct hf_wait_queue *queue);

/*
 * End the operation: cancel its store request and its timer, and free it in the
 * next step. The client must have been answered, or have gone.
 */
void hf_op_end(struct hf_op *op);

/* Call hf_op_reply, and then hf_op_end. */
void hf_op_finish(struct hf_op *op, enum hf_answer answer);

#endif
